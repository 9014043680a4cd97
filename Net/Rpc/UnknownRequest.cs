using System;
using Fastblock.Net.Proto;

namespace Fastblock.Net.Rpc;

/// <summary>The answer of a monitor that is older than a request. The commands of the next release recognise it by its
/// words, so the words must stay.</summary>
internal static class UnknownRequest
{
    private const string Words = "does not know the command";

    public static ControlReply Reply() =>
        ControlCodec.Reply(ControlStatus.StatusInvalid, $"this monitor {Words}: it may be older than the program");

    /// <summary>Turns that answer into the refusal of all that needs an upgrade. Other replies stay.</summary>
    public static ControlReply Explain(ControlReply reply)
    {
        bool isUnknown =
            reply.Status is ControlStatus.StatusInvalid && reply.Text.Contains(Words, StringComparison.Ordinal);
        return !isUnknown ? reply : ControlCodec.Reply(ControlStatus.StatusWrongState,
            "the leading monitor is too old for this: upgrade the monitors; 'fastblock versions' lists them",
            ErrorCode.UpgradeNeeded);
    }
}
