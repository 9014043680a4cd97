using Fastblock.Native.Base;
using Fastblock.Native.Linux;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>The kernel's view of the traffic of a TCP connection.</summary>
/// <param name="HasUnread">True if received bytes wait in the kernel.</param>
/// <param name="SilentNanos">Time since bytes last arrived.</param>
/// <param name="SentBytes">At least all bytes that the kernel has taken for sending.</param>
/// <param name="AcknowledgedBytes">Those of them that the peer's host has acknowledged.</param>
internal readonly record struct TcpProgress(bool HasUnread, long SilentNanos, long SentBytes, long AcknowledgedBytes)
{
    /// <summary>Timeouts in a row after which a host counts as unreachable. They take at least 6 s.</summary>
    private const int MaxTimeouts = 5;

    private const nuint SIOCOUTQ = 0x5411, SIOCINQ = 0x541B;

    // struct tcp_info, up to tcpi_snd_wnd
    private const int InfoBytes = 232, RetransmitsAt = 2, WindowProbesAt = 3, LastDataReceivedAt = 52,
        BytesAcknowledgedAt = 120, SendWindowAt = 228;

    /// <summary>True if the peer's host has no room for more bytes, because its program does not read.</summary>
    public bool IsPeerFull { get; init; }

    /// <summary>True if the peer's host has ignored several attempts to reach it.</summary>
    public bool IsUnreachable { get; init; }

    /// <summary>Asks the kernel. Returns null for a unix socket.</summary>
    public static unsafe TcpProgress? Of(int socket)
    {
        int unacknowledged = 0, unread = 0;
        long* info = stackalloc long[InfoBytes / sizeof(long)];
        uint bytes = InfoBytes;

        // In this order, an acknowledgement in between makes the sum too large, not too small.
        if (Libc.ioctl(socket, SIOCOUTQ, &unacknowledged) != 0 || Libc.ioctl(socket, SIOCINQ, &unread) != 0
            || Libc.getsockopt(socket, Libc.IPPROTO_TCP, Libc.TCP_INFO, info, ref bytes) != 0 || bytes < InfoBytes)
        {
            return null;
        }
        long acknowledged = info[BytesAcknowledgedAt / sizeof(long)];
        long silentMillis = ((uint*)info)[LastDataReceivedAt / sizeof(uint)];
        return new TcpProgress(unread > 0, silentMillis * Units.NanosPerMilli, acknowledged + unacknowledged,
            acknowledged)
        {
            IsPeerFull = ((uint*)info)[SendWindowAt / sizeof(uint)] == 0 && ((byte*)info)[WindowProbesAt] == 0,
            IsUnreachable = byte.Max(((byte*)info)[RetransmitsAt], ((byte*)info)[WindowProbesAt]) >= MaxTimeouts,
        };
    }
}
