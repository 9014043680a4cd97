using System.Text;
using Fastblock.Native.Base;

namespace Fastblock.Native.Linux;

/// <summary>The unix datagram socket at which a service manager listens to its services: sd_notify(3).</summary>
internal static unsafe class NotifySocket
{
    private const int SOCK_DGRAM = 2;

    /// <summary>Sends one message. Blocks while the manager's queue is full.</summary>
    /// <param name="name">A path, or an abstract name after an at sign.</param>
    public static Errno Send(string name, string message)
    {
        bool isAbstract = name.StartsWith('@');
        SocketAddress address = default;
        uint addressBytes = address.SetUnix(isAbstract ? $"\0{name[1..]}" : name);
        if (addressBytes == 0) { return Errno.Invalid; }
        if (isAbstract) { addressBytes--; } // a final zero would be a part of the name
        int fd = Libc.socket(Libc.AF_UNIX, SOCK_DGRAM | Libc.SOCK_CLOEXEC, 0);
        if (fd < 0) { return Libc.LastErrno; }
        byte[] bytes = Encoding.UTF8.GetBytes(message);
        Errno error;
        // SAFETY: the kernel has copied the bytes when write returns.
        fixed (byte* start = bytes)
        {
            error = Libc.connect(fd, &address, addressBytes) != 0 || Libc.write(fd, start, (nuint)bytes.Length) < 0
                ? Libc.LastErrno : Errno.None;
        }
        _ = Libc.close(fd);
        return error;
    }
}
