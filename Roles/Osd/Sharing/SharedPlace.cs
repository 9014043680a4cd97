using System.Globalization;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Osd.Sharing;

/// <summary>The settings that the OSDs of one process have in common.</summary>
/// <param name="FileSystem">Device number of the file system with their files; 0 = they have none. A file system may
/// block a thread even within io_uring while its disk hangs, so it shares no thread with other disks.</param>
internal sealed record SharedPlace(ulong Mask, ulong FileSystem, string Folder)
{
    public static SharedPlace Of(ulong mask, string device, string folder) => new(mask,
        Libc.stat(device, out FileStatus file) == 0 && file.IsRegularFile ? file.Device : 0, folder);

    public static SharedPlace Parse(string? text) =>
        text?.Split(':', 3) is [string mask, string number, { Length: > 0 } folder]
        && ulong.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out ulong fileSystem)
            ? new SharedPlace(CoreMask.Parse(mask), fileSystem, folder)
            : throw new OperatorException(ExitCode.Usage, "osd shared: OSDs start this command: set osd.shared_dir");

    public override string ToString() => $"0x{Mask:x}:{FileSystem}:{Folder}";
}
