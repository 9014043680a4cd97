using System;
using System.IO;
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
            choice.Add(Read(file, block, offset), block, offset);
        }
        result = choice.Result();
        return Errno.None;
    }

    /// <summary>Finds the signature of another program on a device with a label. Such a program overwrites only some
    /// copies of the label.</summary>
    /// <returns>Null if there is none, or the device cannot be read.</returns>
    public static ForeignData? OtherUseOf(string path)
    {
        const int Bytes = 2 * HeaderBlock.AreaBytes;
        int fd = Open(path);
        if (fd < 0) { return null; }
        using SafeFileHandle file = new(fd, ownsHandle: true);
        using AlignedMemory memory = new(Bytes);
        Span<byte> head = memory.Span(0, Bytes);
        return Read(file, head, 0) is Errno.None ? ForeignData.FindSignature(head) : null;
    }

    private static int Open(string path)
    {
        // The page cache may be older than the disk, and its pages would slow down a server's direct writes.
        const int Flags = Libc.O_RDONLY | Libc.O_CLOEXEC | Libc.O_NONBLOCK;
        int fd = Libc.open(path, Flags | Libc.O_DIRECT, 0);
        return fd < 0 && Libc.LastErrno is Errno.Invalid ? Libc.open(path, Flags, 0) : fd;
    }

    private static Errno Read(SafeFileHandle file, Span<byte> block, long offset)
    {
        try
        {
            return RandomAccess.Read(file, block, offset) == block.Length ? Errno.None : Errno.Io;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return Errno.Io;
        }
    }
}
