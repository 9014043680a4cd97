using System;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.Integration;

/// <summary>Goal: the page cache hides no bad disk. The disk is a loop device that can store only one block.</summary>
[Collection("kernel")]
public sealed class PageCacheTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly UringRig _rig = new();
    private readonly AlignedMemory _block = new(Units.BlockBytes);
    private UringFile? _file;
    private string? _loop;
    private bool _isMounted;

    private string Mount => _directory.File("fs");
    private string Medium => Path.Combine(Mount, "medium");

    public void Dispose()
    {
        _rig.Dispose();
        _file?.Dispose();
        _block.Dispose();
        if (_loop is not null) { _ = Shell.Run("losetup", "--detach", _loop); }
        if (_isMounted) { _ = Shell.Run("umount", "--lazy", Mount); }
        _directory.Dispose();
    }

    [Needs("mount", "umount", "losetup")]
    public void A_failed_write_back_reaches_the_shard_that_flushes_second()
    {
        UringDevice one = Open(), other = new(_rig.Reactor, _file!);
        Assert.Equal(Errno.None, _rig.Run(Write(one, Units.MiB, durable: false)));
        Assert.NotEqual(Errno.None, _rig.Run(other.FlushAsync()));
        Assert.Equal(Errno.Io, _rig.Run(one.FlushAsync()));
        Assert.Equal(Errno.Io, _rig.Run(Write(one, 0, durable: true)));
    }

    [Needs("mount", "umount", "losetup")]
    public void Reads_come_to_see_damage_beneath_the_cache()
    {
        UringDevice device = Open();
        using (FileStream medium = File.OpenWrite(Medium)) { medium.WriteByte(9); }
        for (int tries = 0; _block.Span(0, 1)[0] != 9; tries++)
        {
            Assert.True(tries < 600, "the cache hides the damage");
            Assert.Equal(Errno.None, _rig.Run(ReadLaterAsync()));
        }

        async ReactorTask<Errno> ReadLaterAsync()
        {
            await _rig.Reactor.Delay(100 * Units.NanosPerMilli);
            return await _block.Request(IoKind.Read, 0, 0, Units.BlockBytes).RunAsync(device);
        }
    }

    [Needs("mount", "umount")]
    public void A_file_system_without_a_size_is_not_full()
    {
        MakeMedium("-t", "ramfs", "none");
        using FileStream file = File.OpenRead(Medium);
        Assert.Equal(0, FileRoom.Measure((int)file.SafeFileHandle.DangerousGetHandle(), 4 * Units.MiB).MissingBytes);
    }

    /// <summary>In Linux 6.18, ext4 refuses such sectors. XFS takes them, and wants 300 MiB.</summary>
    [Needs("mount", "umount", "losetup", "mkfs.xfs")]
    public void A_new_sparse_file_over_large_sectors_uses_the_cache()
    {
        string disk = _directory.File("disk");
        Assert.Equal(Errno.None, UringFile.TryCreate(disk, 320 * Units.MiB));
        Shell.RunOrSkip("sh", "-c", "losetup --detach $(losetup -b 8192 --find --show \"$0\")", disk);
        _loop = Shell.Run("losetup", "-b", "8192", "--find", "--show", disk).Ok().Output.Trim();
        Shell.RunOrSkip("mkfs.xfs", "-q", "-b", "size=8192", "-s", "size=8192", _loop);
        MakeMedium(_loop);
        Assert.True(UringFile.IsCached(Medium));
    }

    private void MakeMedium(params string[] fileSystem)
    {
        _ = Directory.CreateDirectory(Mount);
        Shell.RunOrSkip("mount", [.. fileSystem, Mount]);
        _isMounted = true;
        Assert.Equal(Errno.None, UringFile.TryCreate(Medium, 4 * Units.MiB));
    }

    private ReactorTask<Errno> Write(UringDevice device, long offset, bool durable) =>
        _block.Request(IoKind.Write, offset, 0, Units.BlockBytes, durable).RunAsync(device);

    private UringDevice Open()
    {
        MakeMedium("-t", "tmpfs", "-o", "size=4k", "none");
        Shell.RunOrSkip("sh", "-c", "losetup --detach $(losetup --find --show \"$0\")", Medium);
        _loop = Shell.Run("losetup", "--find", "--show", Medium).Ok().Output.Trim();
        Assert.Equal(Errno.None, UringFile.TryOpen(_loop, out _file, out _, isCached: true));
        UringDevice device = new(_rig.Reactor, _file!);
        _block.Span(0, Units.BlockBytes).Fill(7);
        Assert.Equal(Errno.None, _rig.Run(Write(device, 0, durable: true)));
        return device;
    }
}
