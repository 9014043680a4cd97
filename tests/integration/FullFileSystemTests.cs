using System;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.Integration;

/// <summary>A sparse file on a small file system that something else fills.</summary>
[Collection("kernel")]
public sealed class FullFileSystemTests : IDisposable
{
    private const long DeviceBytes = 64 * Units.MiB;

    private readonly TempDirectory _directory = new();
    private bool _isMounted;

    private string Mount => _directory.File("fs");

    public void Dispose()
    {
        if (_isMounted) { _ = Shell.Run("umount", Mount); }
        _directory.Dispose();
    }

    [Needs("mount", "umount", "mkfs.ext4")]
    public void A_write_without_room_waits_for_it_and_what_was_reserved_does_not()
    {
        Shell.RunOrSkip("unshare", "--mount", "mount", "-t", "tmpfs", "none", Path.GetTempPath());
        MakeFileSystem(32);
        using UringRig rig = new();
        string path = Path.Combine(Mount, "device");
        Assert.Equal(Errno.None, UringFile.TryCreate(path, DeviceBytes));
        Assert.Equal(Errno.None, UringFile.TryOpen(path, out UringFile? file, out _));
        using UringFile opened = file!;
        UringDevice device = new(rig.Reactor, opened);
        Assert.InRange(device.MeasureRoom().MissingBytes, DeviceBytes - (32 * Units.MiB), DeviceBytes);

        Assert.Equal(Errno.NoSpace, device.Reserve(0, DeviceBytes / 2));
        Assert.Equal(Errno.None, device.Reserve(0, 8 * Units.MiB));
        string ballast = Path.Combine(Mount, "ballast");
        Fill(ballast);
        Assert.Equal(Errno.None, device.Reserve(0, 8 * Units.MiB)); // it has that already

        using AlignedMemory block = new(2 * Units.BlockBytes);
        block.Span(0, Units.BlockBytes).Fill(7);
        ReactorTask<Errno> waiting = block.Request(IoKind.Write, 16 * Units.MiB, 0, Units.BlockBytes).RunAsync(device);
        rig.Until(() => device.WithoutRoom > 0 || waiting.IsCompleted);
        Assert.False(waiting.IsCompleted);
        Assert.Equal(0, device.MeasureRoom().FreeBytes);
        Assert.True(device.MeasureRoom().IsScarce);
        Assert.Equal(Errno.None, rig.Run(block.Request(IoKind.Write, 4 * Units.MiB, Units.BlockBytes,
            Units.BlockBytes, durable: true).RunAsync(device)));
        Assert.False(waiting.IsCompleted);

        File.Delete(ballast);
        Assert.Equal(Errno.None, rig.Run(waiting));
        Assert.Equal(0, device.WithoutRoom);
        Assert.True(device.MeasureRoom().FreeBytes > 0);
        block.Span(0, Units.BlockBytes).Clear();
        Assert.Equal(Errno.None,
            rig.Run(block.Request(IoKind.Read, 16 * Units.MiB, 0, Units.BlockBytes).RunAsync(device)));
        Assert.Equal(7, block.Span(0, Units.BlockBytes)[100]);
    }

    [Needs("mount", "umount", "mkfs.ext4")]
    public void A_write_that_failed_for_lack_of_room_would_be_noticed() => _ = Defect.MustBeNoticed(
        SabotageKind.FullFileSystemFails, "Expected: False",
        A_write_without_room_waits_for_it_and_what_was_reserved_does_not);

    [Needs("mount", "umount", "mkfs.ext4")]
    public void A_file_that_was_reserved_whole_stays_so_when_parts_of_it_are_discarded()
    {
        Shell.RunOrSkip("unshare", "--mount", "mount", "-t", "tmpfs", "none", Path.GetTempPath());
        MakeFileSystem(32);
        string path = Path.Combine(Mount, "device");
        Shell.Run("fallocate", "-l", "16M", path).Ok();
        using UringRig rig = new();
        Assert.Equal(Errno.None, UringFile.TryOpen(path, out UringFile? file, out _));
        using UringFile opened = file!;
        UringDevice device = new(rig.Reactor, opened);
        Assert.Equal(Errno.None, rig.Run(device.DiscardAsync(0, 8 * (int)Units.MiB)));
        Assert.Equal(default, device.MeasureRoom());
    }

    [Needs("mount", "umount", "mkfs.ext4")]
    public void A_prewrite_fills_holes_and_reserved_ranges_once_and_does_not_wait_for_room()
    {
        const int Piece = Prewriter.PieceBytes;
        MakeFileSystem(32);
        using UringRig rig = new();
        string path = Path.Combine(Mount, "device");
        Assert.Equal(Errno.None, UringFile.TryCreate(path, DeviceBytes));
        Assert.Equal(Errno.None, UringFile.TryOpen(path, out UringFile? file, out _));
        using UringFile opened = file!;
        UringDevice device = new(rig.Reactor, opened);
        Assert.Equal(Errno.None, device.Reserve(0, Piece));
        foreach (long at in (long[])[0, Piece])
        {
            Assert.False(FileRoom.IsWritten(opened.Fd, at, Piece));
            Assert.True(Prewrite(at) && FileRoom.IsWritten(opened.Fd, at, Piece));
        }
        long written = device.ReadDiskStats()!.Value.WrittenBytes;
        Assert.True(written >= 2 * Piece && Prewrite(0));
        Assert.InRange(device.ReadDiskStats()!.Value.WrittenBytes - written, 0, Piece - 1);

        Fill(Path.Combine(Mount, "ballast"));
        Assert.False(Prewrite(2 * Piece));
        Assert.Equal((0, Errno.None), (device.WithoutRoom, rig.Run(device.FlushAsync())));

        bool Prewrite(long at) => rig.Run(new Prewriter(rig.Reactor, device).RunAsync(at, Piece));
    }

    [Needs("mount", "umount", "mkfs.ext4", "chattr")]
    public void After_a_prewrite_has_had_an_error_no_write_or_flush_of_any_shard_succeeds()
    {
        MakeFileSystem(32);
        using UringRig rig = new();
        string path = Path.Combine(Mount, "device");
        Assert.Equal(Errno.None, UringFile.TryCreate(path, DeviceBytes));
        Assert.Equal(Errno.None, UringFile.TryOpen(path, out UringFile? file, out _));
        using UringFile opened = file!;
        UringDevice one = new(rig.Reactor, opened), other = new(rig.Reactor, opened);
        Shell.RunOrSkip("chattr", "+i", path);
        Assert.False(rig.Run(new Prewriter(rig.Reactor, one).RunAsync(0, Prewriter.PieceBytes)));
        _ = Shell.Run("chattr", "-i", path).Ok();

        using AlignedMemory block = new(Units.BlockBytes);
        Assert.Equal(Errno.NotPermitted, rig.Run(other.FlushAsync()));
        Assert.Equal(Errno.NotPermitted, rig.Run(block.Request(IoKind.Write, 0, 0, Units.BlockBytes).RunAsync(other)));
        Assert.Equal(Errno.None, rig.Run(block.Request(IoKind.Read, 0, 0, Units.BlockBytes).RunAsync(other)));
    }

    [Needs("mount", "umount", "mkfs.ext4")]
    public unsafe void A_request_that_outlives_its_process_keeps_the_file_locked()
    {
        MakeFileSystem(32);
        string path = Path.Combine(Mount, "device");
        Assert.Equal(Errno.None, UringFile.TryCreate(path, DeviceBytes));
        foreach (bool isPrewrite in (bool[])[false, true])
        {
            Assert.Equal(Errno.None, UringFile.TryOpen(path, out UringFile? file, out _));
            // A second descriptor keeps the open file, as a request in flight does.
            int late = Libc.fcntl(isPrewrite ? file!.PrewriteFd : file!.Fd, Libc.F_DUPFD_CLOEXEC, null);
            file.Dispose();
            Assert.Equal(Errno.Busy, UringFile.TryOpen(path, out _, out _));
            Assert.Equal(Errno.Busy, UringFile.TryOpen(path, out _, out _, isReadOnly: true));
            Assert.Equal(0, Libc.close(late));
            // Another test's child process has all descriptors until it starts its program.
            Shell.Until("the lock to end", () => UringFile.TryOpen(path, out file, out _) is Errno.None);
            file.Dispose();
        }
    }

    [Needs("mount", "umount")]
    public void A_write_that_fills_a_tmpfs_halfway_through_goes_on_when_there_is_room()
    {
        const int Bytes = 64 * Units.BlockBytes;
        _ = Directory.CreateDirectory(Mount);
        Shell.RunOrSkip("mount", "-t", "tmpfs", "-o", $"size={2 * Bytes}", "none", Mount);
        _isMounted = true;
        string path = Path.Combine(Mount, "device"), ballast = Path.Combine(Mount, "ballast");
        File.WriteAllBytes(ballast, new byte[Bytes + (Bytes / 2)]);
        using UringRig rig = new();
        Assert.Equal(Errno.None, UringFile.TryCreate(path, DeviceBytes));
        Assert.Equal(Errno.None, UringFile.TryOpen(path, out UringFile? file, out _));
        using UringFile opened = file!;
        UringDevice device = new(rig.Reactor, opened);
        Assert.True(opened.IsInMemory && !device.GainsByPrewrites && device.ReadDiskStats() is null);

        using AlignedMemory memory = new(2 * Bytes);
        new Random(1).NextBytes(memory.Span(0, Bytes));
        ReactorTask<Errno> write = memory.Request(IoKind.Write, Units.MiB, 0, Bytes, durable: true).RunAsync(device);
        rig.Until(() => device.WithoutRoom > 0 || write.IsCompleted);
        Assert.False(write.IsCompleted);
        File.Delete(ballast);
        Assert.Equal(Errno.None, rig.Run(write));
        Assert.Equal(Errno.None, rig.Run(memory.Request(IoKind.Read, Units.MiB, Bytes, Bytes).RunAsync(device)));
        Assert.True(memory.Span(0, Bytes).SequenceEqual(memory.Span(Bytes, Bytes)));
    }

    private void MakeFileSystem(int mib)
    {
        string image = _directory.File("image");
        using (FileStream made = File.Create(image)) { made.SetLength(mib * Units.MiB); }
        Shell.Run("mkfs.ext4", "-q", "-m", "0", image).Ok();
        _ = Directory.CreateDirectory(Mount);
        Shell.RunOrSkip("mount", "-o", "loop", image, Mount);
        _isMounted = true;
    }

    /// <summary>Until nothing more fits when all of it has found its place: a file system sets more aside for what it
    /// has not written yet than that will take.</summary>
    private static void Fill(string path)
    {
        using FileStream file = new(path, FileMode.Create, FileAccess.Write, FileShare.None, bufferSize: 0);
        byte[] block = new byte[Units.BlockBytes];
        long before = -1;
        while (file.Length > before)
        {
            before = file.Length;
            try
            {
                while (true) { file.Write(block); }
            }
            catch (IOException)
            {
                file.Flush(flushToDisk: true);
            }
        }
    }
}
