using System;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Storage.Device;
using Microsoft.Win32.SafeHandles;

namespace Fastblock.Storage.Label;

/// <summary>Reads the label of a file or block device that a server may have open. It takes no lock, needs no
/// io_uring, and blocks.</summary>
internal static class LabelPeek
{
    /// <returns>The error of opening the device. The result tells about errors of reading.</returns>
    public static Errno TryRead(string path, out LabelResult result)
    {
        LabelChoice choice = new();
        result = choice.Result();
        int fd = Open(path);
        if (fd < 0) { return Libc.LastErrno; }
        using SafeFileHandle file = new(fd, ownsHandle: true);
        if (Libc.fstat(fd, out FileStatus status) != 0 || !(status.IsRegularFile || status.IsBlockDevice))
        {
            return Errno.Invalid;
        }
        long bytes = UringFile.SizeOf(fd, status.IsBlockDevice) / Units.BlockBytes * Units.BlockBytes;
        if (bytes < 2 * HeaderBlock.AreaBytes) { return Errno.None; }
        using AlignedMemory memory = new(HeaderBlock.BlockBytes);
        Span<byte> block = memory.Span(0, HeaderBlock.BlockBytes);
        for (int copy = 0; copy < LabelFormat.Copies; copy++)
        {
            long offset = LabelFormat.CopyOffset(copy, bytes);
            choice.Add(Read(fd, block, offset), block, offset);
        }
        result = choice.Result();
        return Errno.None;
    }

    /// <summary>Finds the data of another program on a device with a label. Such a program overwrites only some
    /// copies of the label.</summary>
    /// <returns>Null if there is none, or the device cannot be read.</returns>
    /// <param name="ownBytes">Size of the device by its label. Room that was added beyond it has the remains of its
    /// earlier user, which say nothing about this device.</param>
    public static ForeignData? OtherUseOf(string path, long? ownBytes = null)
    {
        int fd = Open(path);
        if (fd < 0) { return null; }
        using SafeFileHandle file = new(fd, ownsHandle: true);
        using AlignedMemory memory = new(2 * OtherUse.HeadBytes);
        Span<byte> head = memory.Span(0, OtherUse.HeadBytes), tail = memory.Span(head.Length, head.Length);
        if (Libc.fstat(fd, out FileStatus status) != 0 || Read(fd, head, 0) is not Errno.None) { return null; }
        long bytes = UringFile.SizeOf(fd, status.IsBlockDevice), from = OtherUse.TailOffset(bytes);
        if (from >= ownBytes) { return OtherUse.Find(head, [], bytes); }
        bool hasTail = from >= head.Length && ReadSome(fd, tail, from) == bytes - from;
        return OtherUse.Find(head, hasTail ? tail[..(int)(bytes - from)] : [], bytes);
    }

    /// <summary>Returns the size of a device, whole blocks only; 0 if it cannot be opened.</summary>
    public static long SizeOf(string path)
    {
        int fd = Open(path);
        if (fd < 0) { return 0; }
        using SafeFileHandle file = new(fd, ownsHandle: true);
        return Libc.fstat(fd, out FileStatus status) != 0 ? 0
            : UringFile.SizeOf(fd, status.IsBlockDevice) / Units.BlockBytes * Units.BlockBytes;
    }

    private static int Open(string path)
    {
        // The page cache may be older than the disk, and its pages would slow down a server's direct writes.
        const int Flags = Libc.O_RDONLY | Libc.O_CLOEXEC | Libc.O_NONBLOCK;
        int fd = Libc.open(path, Flags | Libc.O_DIRECT, 0);
        return fd < 0 && Libc.LastErrno is Errno.Invalid ? Libc.open(path, Flags, 0) : fd;
    }

    private static Errno Read(int fd, Span<byte> block, long offset) =>
        ReadSome(fd, block, offset) == block.Length ? Errno.None : Errno.Io;

    /// <summary>Does not use RandomAccess, which ignores the offset if a file was opened with O_NONBLOCK.</summary>
    /// <returns>The bytes that were read; -1 after an error.</returns>
    private static unsafe long ReadSome(int fd, Span<byte> block, long offset)
    {
        fixed (byte* start = block)
        {
            IoVector vector = new() { Base = start, Length = (nuint)block.Length };
            return Libc.preadv(fd, &vector, 1, offset);
        }
    }
}
