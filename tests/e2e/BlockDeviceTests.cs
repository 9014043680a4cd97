using System;
using System.Globalization;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.IoUring;
using Fastblock.Storage.Device;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>What only a real block device does.</summary>
[Collection(E2eCollection.Name)]
public sealed class BlockDeviceTests
{
    [Needs("losetup")]
    public void A_block_device_hears_what_is_not_needed_any_more()
    {
        using TempDirectory directory = new();
        string path = directory.File("disk");
        using (FileStream disk = File.Create(path)) { disk.Write(new byte[8 << 20].AsSpan()); }
        Shell.RunOrSkip("sh", "-c", "losetup --detach $(losetup --find --show \"$0\")", path);
        string name = Shell.Run("losetup", "--find", "--show", path).Ok().Output.Trim();
        try
        {
            using UringRig rig = new(new UringOptions());
            Assert.True(UringFile.TryOpen(name, out UringFile? file, out string whyNot) == Errno.None, whyNot);
            using UringFile open = file!;
            UringDevice device = new(rig.Reactor, open);
            Assert.Equal(Errno.None, rig.Run(device.DiscardAsync(1 << 20, 4 << 20)));
            Assert.Equal(Errno.None, rig.Run(device.FlushAsync()));
            Assert.InRange(long.Parse(Shell.Run("stat", "--format", "%b", path).Ok().Output,
                CultureInfo.InvariantCulture) * 512, 1, 5 << 20);
        }
        finally
        {
            Shell.Run("losetup", "--detach", name).Ok();
        }
    }

    [Needs("losetup")]
    public void A_write_protected_disk_opens_only_for_reading()
    {
        using TempDirectory directory = new();
        string path = directory.File("disk");
        File.WriteAllBytes(path, new byte[Units.MiB]);
        Shell.RunOrSkip("sh", "-c", "losetup --detach $(losetup --find --show \"$0\")", path);
        string name = Shell.Run("losetup", "--read-only", "--find", "--show", path).Ok().Output.Trim();
        try
        {
            Assert.Equal(Errno.ReadOnly, UringFile.TryOpen(name, out _, out string whyNot));
            Assert.StartsWith($"{name} is write-protected", whyNot, StringComparison.Ordinal);
            Assert.Equal(Errno.None, UringFile.TryOpen(name, out UringFile? file, out _, isReadOnly: true));
            file!.Dispose();
        }
        finally
        {
            Shell.Run("losetup", "--detach", name).Ok();
        }
    }
}
