using System;
using System.Buffers.Binary;
using System.Net;

namespace Fastblock.Native.Linux;

/// <summary>Finds the user at the other end of a TCP connection within this machine, by sock_diag(7).</summary>
internal static unsafe class SocketOwner
{
    private const int AF_NETLINK = 16, SOCK_DGRAM = 2, NETLINK_SOCK_DIAG = 4;
    private const byte SOCK_DIAG_BY_FAMILY = 20, NLM_F_REQUEST = 1, TCP_ESTABLISHED = 1;
    private const byte TCP_FIN_WAIT1 = 4, TCP_FIN_WAIT2 = 5;

    /// <summary>Sizes of nlmsghdr, inet_diag_req_v2 and inet_diag_msg.</summary>
    private const int HeaderBytes = 16, RequestBytes = 56, AnswerBytes = 72;

    /// <param name="fd">A connected socket of TCP.</param>
    /// <returns>Null if the user is unknown. That includes a closed peer, which the kernel may show as
    /// root's.</returns>
    public static uint? OfPeer(int fd)
    {
        SocketAddress own = default, peer = default;
        uint ownBytes = SocketAddress.MaxBytes, peerBytes = SocketAddress.MaxBytes;
        if (Libc.getsockname(fd, &own, ref ownBytes) != 0 || Libc.getpeername(fd, &peer, ref peerBytes) != 0
            || peer.Family is not (Libc.AF_INET or Libc.AF_INET6))
        {
            return null;
        }
        Span<byte> message = stackalloc byte[1024];
        WriteRequest(message, (byte)peer.Family, peer.ToInternet(), own.ToInternet());
        if (Exchange(message) < HeaderBytes + AnswerBytes || message[4] != SOCK_DIAG_BY_FAMILY) { return null; }
        ReadOnlySpan<byte> answer = message[HeaderBytes..];
        bool hasInode = BinaryPrimitives.ReadUInt32LittleEndian(answer[68..]) != 0;
        // A peer that has only ended its sending side still has its socket.
        bool isConnected = answer[1] is TCP_ESTABLISHED or TCP_FIN_WAIT1 or TCP_FIN_WAIT2;
        return isConnected && hasInode ? BinaryPrimitives.ReadUInt32LittleEndian(answer[64..]) : null;
    }

    private static void WriteRequest(Span<byte> message, byte family, IPEndPoint from, IPEndPoint to)
    {
        message.Clear();
        (message[0], message[4], message[6]) = (HeaderBytes + RequestBytes, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST);
        Span<byte> request = message.Slice(HeaderBytes, RequestBytes);
        (request[0], request[1], request[4]) = (family, Libc.IPPROTO_TCP, 1 << TCP_ESTABLISHED);
        BinaryPrimitives.WriteUInt16BigEndian(request[8..], (ushort)from.Port);
        BinaryPrimitives.WriteUInt16BigEndian(request[10..], (ushort)to.Port);
        _ = from.Address.TryWriteBytes(request[12..], out _);
        _ = to.Address.TryWriteBytes(request[28..], out _);
        request[48..].Fill(0xFF); // any cookie
    }

    /// <summary>Replaces the request by the answer, which the kernel makes within the write.</summary>
    private static nint Exchange(Span<byte> message)
    {
        int fd = Libc.socket(AF_NETLINK, SOCK_DGRAM | Libc.SOCK_CLOEXEC | Libc.SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
        if (fd < 0) { return -1; }
        // SAFETY: both calls stay within the span, and have ended when they return.
        fixed (byte* start = message)
        {
            nint bytes = Libc.write(fd, start, HeaderBytes + RequestBytes) < 0 ? -1
                : Libc.read(fd, start, (nuint)message.Length);
            _ = Libc.close(fd);
            return bytes;
        }
    }
}
