using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Files;

/// <summary>The locks by which QEMU's programs share a disk. A lock of byte 100 + N says that its holder uses right N.
/// A lock of byte 200 + N denies that right to all others. A file system without locks refuses nothing.</summary>
internal static unsafe class QemuLocks
{
    private const int Uses = 100, Denies = 200, Read = 0, Write = 1;

    /// <summary>Refuses a file that QEMU may write to, and keeps QEMU from writing until the file is closed.</summary>
    public static void KeepWritersOut(InputFile file)
    {
        if (file.IsPipe) { return; }
        FileLock denial = new() { Type = Libc.F_RDLCK, Start = Denies + Write, Length = 1 };
        _ = Libc.fcntl(file.Fd, Libc.F_OFD_SETLK, &denial);
        if (!IsLocked(file.Fd, Uses + Write)) { return; }
        throw new OperatorException(ExitCode.WrongState, $"{file.Name} is locked by QEMU or another program that may "
            + "write to it, so a copy would mix several moments: stop its guest first");
    }

    /// <summary>Refuses to overwrite a file or a device that QEMU has open.</summary>
    public static void RequireUnused(string path)
    {
        int fd = Libc.open(path, Libc.O_RDONLY | Libc.O_CLOEXEC, 0);
        if (fd < 0) { return; }
        using OpenFile file = new(fd, path);
        if (!IsLocked(fd, Uses + Read) && !IsLocked(fd, Uses + Write)) { return; }
        throw new OperatorException(ExitCode.WrongState,
            $"{path} is locked by QEMU or another program, which would lose its disk: stop its guest first");
    }

    private static bool IsLocked(int fd, int at)
    {
        FileLock other = new() { Type = Libc.F_WRLCK, Start = at, Length = 1 };
        return Libc.fcntl(fd, Libc.F_OFD_GETLK, &other) == 0 && other.Type != Libc.F_UNLCK;
    }
}
