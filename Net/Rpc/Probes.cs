using Fastblock.Native.Base;
using Fastblock.Net.Proto;

namespace Fastblock.Net.Rpc;

/// <summary>The answer of every server to a probe.</summary>
internal static class Probes
{
    /// <summary>Largest padding: several packets at every MTU in use.</summary>
    public const int PaddingBytes = (int)(64 * Units.KiB);

    public static ControlReply Answer(ProbeRequest request) => request.Padding.Length > PaddingBytes
        ? ControlCodec.Reply(ControlStatus.StatusInvalid, $"a probe has at most {PaddingBytes} bytes")
        : new ControlReply { ProbeResult = new ProbeResult { Padding = request.Padding } };
}
