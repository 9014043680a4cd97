using Fastblock.Native.Linux;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>The kernel's view of the traffic of a TCP connection.</summary>
/// <param name="HasBacklog">True if so many received bytes wait in the kernel that the peer may be unable to send its
/// rest. Linux closes the window only when over half of the buffer is used.</param>
/// <param name="SentBytes">At least all bytes that the kernel has taken for sending.</param>
/// <param name="AcknowledgedBytes">Those of them that the peer's host has acknowledged.</param>
internal readonly record struct TcpProgress(bool HasBacklog, long SentBytes, long AcknowledgedBytes)
{
    /// <summary>Timeouts in a row, and silence, after which a host counts as unreachable.</summary>
    private const int MaxTimeouts = 5, MaxSilentMillis = 5000;

    private const nuint SIOCOUTQ = 0x5411;
    private const int SO_MEMINFO = 55; // begins with the used and the whole size of the receive buffer

    // struct tcp_info, up to tcpi_snd_wnd
    private const int InfoBytes = 232, RetransmitsAt = 2, WindowProbesAt = 3, LastAcknowledgementAt = 56,
        BytesAcknowledgedAt = 120, SegmentsInAt = 140, SendWindowAt = 228;

    /// <summary>True if the peer's host has no room for more bytes, because its program does not read.</summary>
    public bool IsPeerFull { get; init; }

    /// <summary>Number of segments from the peer's host, with or without data. It wraps around.</summary>
    public uint ReceivedSegments { get; init; }

    public bool HasUnacknowledged => SentBytes > AcknowledgedBytes;

    /// <summary>True if the peer's host has ignored several attempts to reach it.</summary>
    public bool IsUnreachable { get; init; }

    /// <summary>True if the peer's host has shown since an earlier look that its socket is open. A closed socket sends
    /// a reset at new bytes, or at once if it has unread ones. So any segment of a full peer will do, but not its
    /// silence: its host may have crashed. The caller checks for the reset.</summary>
    public bool ShowsPeerSince(TcpProgress before) =>
        AcknowledgedBytes > before.SentBytes || IsPeerFull && ReceivedSegments != before.ReceivedSegments;

    /// <summary>Asks the kernel. Returns null for a unix socket.</summary>
    public static unsafe TcpProgress? Of(int socket)
    {
        int unacknowledged = 0;
        uint* memory = stackalloc uint[2];
        long* info = stackalloc long[InfoBytes / sizeof(long)];
        uint bytes = InfoBytes, memoryBytes = 2 * sizeof(uint);

        // In this order, an acknowledgement in between makes the sum too large, not too small.
        if (Libc.ioctl(socket, SIOCOUTQ, &unacknowledged) != 0
            || Libc.getsockopt(socket, Libc.IPPROTO_TCP, Libc.TCP_INFO, info, ref bytes) != 0 || bytes < InfoBytes
            || Libc.getsockopt(socket, Libc.SOL_SOCKET, SO_MEMINFO, memory, ref memoryBytes) != 0)
        {
            return null;
        }
        long acknowledged = info[BytesAcknowledgedAt / sizeof(long)];
        long silentMillis = ((uint*)info)[LastAcknowledgementAt / sizeof(uint)];
        return new TcpProgress(memory[0] > memory[1] / 5 * 2, acknowledged + unacknowledged, acknowledged)
        {
            IsPeerFull = ((uint*)info)[SendWindowAt / sizeof(uint)] == 0,
            ReceivedSegments = ((uint*)info)[SegmentsInAt / sizeof(uint)],
            IsUnreachable = byte.Max(((byte*)info)[RetransmitsAt], ((byte*)info)[WindowProbesAt]) >= MaxTimeouts
                && silentMillis >= MaxSilentMillis,
        };
    }
}
