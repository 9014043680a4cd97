using System.Runtime.InteropServices;
using Fastblock.Native.Linux;
using IPAddress = System.Net.IPAddress;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>Asks the kernel who is at the other end of a socket.</summary>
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
    public static int PidOf(int socket) => CredentialsOf(socket)?.Pid ?? 0;

    /// <summary>Returns the user at the other end of a unix socket or of a TCP connection, as the kernel names
    /// it.</summary>
    /// <returns>Null for a peer in another machine or network namespace, for one that has closed its TCP connection,
    /// and for all peers over TCP if the kernel lacks the module tcp_diag.</returns>
    public static uint? UserOf(int socket) =>
        IsUnix(socket) ? CredentialsOf(socket)?.User : SocketOwner.OfPeer(socket);

    /// <summary>True if the kernel names root or the user of this process as the peer. Both could read the keys of
    /// this process anyway.</summary>
    public static bool IsRootOrOwnUser(int socket) => UserOf(socket) is uint user && IsRootOrOwn(user);

    public static bool IsRootOrOwn(uint user) => user == 0 || user == Libc.geteuid();

    public static bool IsUnix(int socket)
    {
        SocketAddress own = default;
        uint bytes = SocketAddress.MaxBytes;
        return Libc.getsockname(socket, &own, ref bytes) == 0 && own.Family == Libc.AF_UNIX;
    }

    /// <returns>Null for a unix socket, and for a connection that has ended.</returns>
    public static IPAddress? AddressOf(int socket)
    {
        SocketAddress peer = default;
        uint bytes = SocketAddress.MaxBytes;
        if (Libc.getpeername(socket, &peer, ref bytes) != 0 || peer.Family is not (Libc.AF_INET or Libc.AF_INET6))
        {
            return null;
        }
        IPAddress address = peer.ToInternet().Address;
        return address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
    }

    private static Credentials? CredentialsOf(int socket)
    {
        Credentials peer = default;
        uint bytes = (uint)sizeof(Credentials);
        return Libc.getsockopt(socket, Libc.SOL_SOCKET, SO_PEERCRED, &peer, ref bytes) == 0 ? peer : null;
    }
}
