using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Files;

/// <summary>The kernel's exclusive claim of a block device, which mounts, swap, LVM and RAID also take. Unlike a file,
/// a device does not show afterwards that it has changed.</summary>
internal static class DeviceClaim
{
    /// <summary>Refuses a device that the kernel uses, and prevents its mounting until the file is closed.</summary>
    public static void KeepMountsOut(InputFile file)
    {
        if (!file.IsDevice) { return; }
        // The descriptor names the device even if it came as stdin.
        int fd = Libc.open($"/proc/self/fd/{file.Fd}", Libc.O_RDONLY | Libc.O_EXCL | Libc.O_CLOEXEC, 0);
        if (fd >= 0)
        {
            _ = file.Keep(new OpenFile(fd, file.Name));
            return;
        }
        // A user who may not open the device itself can still read an inherited descriptor.
        if (Libc.LastErrno != Errno.Busy) { return; }
        throw new OperatorException(ExitCode.WrongState, $"{file.Name} is mounted or in use by LVM, RAID or another "
            + "program, so a copy could mix several moments: end that use ('lsblk' shows it), or import a snapshot "
            + "of the device");
    }
}
