using System;
using Fastblock.Net.Proto;

namespace Fastblock.Net.Rpc;

/// <summary>The answer of a monitor that is older than a request. Commands recognise it by its words, also those of
/// released versions, so the words must stay.</summary>
internal static class UnknownRequest
{
    private const string Words = "does not know the command";

    public static ControlReply Reply() =>
        ControlCodec.Reply(ControlStatus.StatusInvalid, $"this monitor {Words}: it may be older than the program");

    public static bool Is(ControlReply reply) =>
        reply.Status is ControlStatus.StatusInvalid && reply.Text.Contains(Words, StringComparison.Ordinal);
}
