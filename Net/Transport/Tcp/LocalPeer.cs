using System.Runtime.InteropServices;
using Fastblock.Native.Linux;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>Tells peers on this machine from others.</summary>
internal static unsafe class LocalPeer
{
    private const int SO_PEERCRED = 17;

    [StructLayout(LayoutKind.Sequential)]
    private struct Credentials
    {
        public int Pid;
        public uint User;
        public uint Group;
    }

    /// <summary>Returns the process that has connected to a unix socket.</summary>
    /// <returns>0 = the process runs in another container and cannot be seen from here.</returns>
    public static int PidOf(int socket)
    {
        Credentials peer = default;
        uint bytes = (uint)sizeof(Credentials);
        return Libc.getsockopt(socket, Libc.SOL_SOCKET, SO_PEERCRED, &peer, ref bytes) == 0 ? peer.Pid : 0;
    }

    /// <summary>True if the peer certainly is a process of this machine: it came over a unix socket or the loopback
    /// device. A peer that has already ended the connection has no address, but may have left bytes to
    /// read.</summary>
    public static bool IsBehind(int fd)
    {
        SocketAddress own = default;
        SocketAddress peer = default;
        uint ownBytes = SocketAddress.MaxBytes;
        uint peerBytes = SocketAddress.MaxBytes;
        if (Libc.getsockname(fd, &own, ref ownBytes) != 0) { return false; }
        if (own.Family == Libc.AF_UNIX) { return true; }
        if (own.Family is not (Libc.AF_INET or Libc.AF_INET6) || Libc.getpeername(fd, &peer, ref peerBytes) != 0)
        {
            return false;
        }
        System.Net.IPAddress address = peer.ToInternet().Address;
        return System.Net.IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);
    }
}
