using System;
using System.IO;
using System.Linq;
using System.Net.Sockets;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Osd.Sharing;

/// <summary>The folder in which stand-ins find their shared process. A socket's name covers all that the two must have
/// in common. So after an upgrade, each restarted OSD moves from the old process to a new one.</summary>
internal sealed class SharedFolder : IDisposable
{
    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
    private const uint OthersBits = 0x3F;
    private const int ConnectMillis = 1000;

    private readonly int _fd;

    /// <summary>Path of the process's files without their endings. It is short enough for a socket.</summary>
    private readonly string _stem;
    private FileStream? _lock;
    private Socket? _listener;

    /// <summary>Makes the folder if it is missing. Only its permissions keep other users out.</summary>
    public SharedFolder(SharedPlace place)
    {
        Place = place;
        if (!place.Folder.StartsWith('/') || place.Folder.Any(char.IsControl))
        {
            throw new OperatorException(ExitCode.Usage, $"'{place.Folder}' is not the absolute path of a folder");
        }
        try { _ = Directory.CreateDirectory(place.Folder, Private); }
        catch (IOException failure)
        {
            string why = failure is DirectoryNotFoundException || File.Exists(place.Folder)
                ? "a part of its path is not a folder"
                : failure is PathTooLongException ? "its name is too long" : ErrnoText.Of((Errno)failure.HResult);
            throw new OperatorException(ExitCode.Usage, $"the folder {place.Folder} cannot be made: {why}");
        }
        _fd = Libc.open(place.Folder, Libc.O_PATH | Libc.O_CLOEXEC, 0);
        if (Libc.fstat(_fd, out FileStatus status) != 0 || status.Owner != Libc.geteuid()
            || (status.Mode & OthersBits) != 0)
        {
            Dispose();
            throw new OperatorException(ExitCode.Permission,
                $"{place.Folder} must belong to the OSD's user, with mode 0700");
        }
        string common = string.Join(' ', IdentityOf("/proc/self/exe"), IdentityOf("/proc/self/ns/net"),
            IdentityOf("."), HostName.Full, place.FileSystem);
        _stem = $"/proc/self/fd/{_fd}/0x{place.Mask:x}-{Crc32C.Compute(Encoding.UTF8.GetBytes(common)):x8}";
    }

    public SharedPlace Place { get; }

    /// <summary>Output of a process that no service manager has started.</summary>
    public string LogFile => Path.Combine(Place.Folder, "shared.log");

    private string SocketFile => $"{_stem}.sock";

    /// <returns>Null if no process listens.</returns>
    public StandInLink? TryConnect()
    {
        Socket socket = NewSocket();
        try
        {
            socket.SendTimeout = ConnectMillis;
            socket.Connect(new UnixDomainSocketEndPoint(SocketFile));
            return new StandInLink(socket);
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }
    }

    /// <returns>Null if another process was quicker. This folder owns the socket.</returns>
    public Socket? TryListen()
    {
        try
        {
            _lock = new FileStream($"{_stem}.lock", FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
        }
        catch (IOException taken) when (taken.HResult == (int)Errno.Again)
        {
            return null;
        }
        File.Delete(SocketFile);
        _listener = NewSocket();
        _listener.Bind(new UnixDomainSocketEndPoint(SocketFile));
        _listener.Listen();
        return _listener;
    }

    /// <summary>Leaves further stand-ins to another process.</summary>
    public void StopListening()
    {
        _listener?.Dispose(); // deletes its file
        _lock?.Dispose();
        (_listener, _lock) = (null, null);
    }

    public void Dispose()
    {
        StopListening();
        _ = Libc.close(_fd);
    }

    private static Socket NewSocket() => new(AddressFamily.Unix, SocketType.Seqpacket, ProtocolType.Unspecified);

    private static string IdentityOf(string path) =>
        Libc.stat(path, out FileStatus status) == 0 ? $"{status.Device}:{status.Inode}" : "";
}
