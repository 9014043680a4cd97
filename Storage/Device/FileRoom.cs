using System;
using System.Buffers.Binary;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;

namespace Fastblock.Storage.Device;

/// <summary>Measures and reserves the space that a file system has for a sparse file.</summary>
internal static unsafe class FileRoom
{
    private const nuint FS_IOC_FIEMAP = 0xC020660B;
    private const int ExtentBytes = 56;
    private const int HeadBytes = 32;
    private const int ExtentsAtOnce = 64;
    private const uint LastExtent = 1;
    private const uint UnwrittenExtent = 0x800;
    private const long EXT4_SUPER_MAGIC = 0xEF53;
    private const long XFS_SUPER_MAGIC = 0x58465342;

    /// <inheritdoc cref="ReadBoot"/>
    internal static readonly Lazy<ulong> Boot = new(ReadBoot);

    /// <param name="sizeBytes">Full size of the file.</param>
    public static DeviceRoom Measure(int fd, long sizeBytes)
    {
        if (Libc.fstat(fd, out FileStatus status) != 0 || !TryRead(fd, out long free, out _)) { return default; }
        long wanted = sizeBytes - (status.Sectors * Units.SectorBytes);
        DeviceRoom room = wanted <= 0 ? default
            : new DeviceRoom(wanted, free, unchecked((status.Device * 0x9E37_79B9_7F4A_7C15) ^ Boot.Value) | 1);
        return room with { IsScarce = free < sizeBytes / 10 };
    }

    /// <summary>Allocates storage for a range that must always be writable, without changing its contents.</summary>
    /// <returns>None; NoSpace = that would take more than half of what is left; NotSupported =
    /// the file system cannot do it.</returns>
    public static Errno Reserve(int fd, long sizeBytes, long offsetBytes, long lengthBytes)
    {
        if (!TryRead(fd, out long free, out bool isMemory)) { return Errno.NotSupported; }
        // Reserved memory is lost to the whole machine. That pays only once the file may not fit.
        if (isMemory && Measure(fd, sizeBytes).MissingBytes == 0) { return Errno.None; }
        long missing = lengthBytes - Allocated(fd, offsetBytes, lengthBytes);
        if (missing <= 0) { return Errno.None; }
        // A file in memory does not tell whether it has the range already.
        if (missing > free / 2) { return isMemory ? Errno.None : Errno.NoSpace; }
        if (Libc.fallocate(fd, Libc.FALLOC_FL_KEEP_SIZE, offsetBytes, lengthBytes) == 0) { return Errno.None; }
        return Libc.LastErrno is Errno.NoSpace or Errno.QuotaExceeded ? Errno.NoSpace : Errno.NotSupported;
    }

    public static bool IsInMemory(int fd) => TypeOf(fd) == Libc.TMPFS_MAGIC;

    /// <summary>True if the file system changes no metadata when a block is written again.</summary>
    public static bool OverwritesInPlace(int fd) => TypeOf(fd) is EXT4_SUPER_MAGIC or XFS_SUPER_MAGIC;

    /// <summary>True if the range has neither holes nor storage that is only reserved.</summary>
    public static bool IsWritten(int fd, long offsetBytes, long lengthBytes) =>
        Allocated(fd, offsetBytes, lengthBytes, without: UnwrittenExtent) == lengthBytes;

    private static long TypeOf(int fd)
    {
        long* status = stackalloc long[Libc.StatfsBytes / sizeof(long)];
        return Libc.fstatfs(fd, status) == 0 ? status[0] : 0;
    }

    private static bool TryRead(int fd, out long freeBytes, out bool isMemory)
    {
        byte* bytes = stackalloc byte[Libc.StatfsBytes];
        (freeBytes, isMemory) = (0, false);
        if (Libc.fstatfs(fd, bytes) != 0) { return false; }
        ReadOnlySpan<byte> status = new(bytes, Libc.StatfsBytes);
        if (BinaryPrimitives.ReadInt64LittleEndian(status[16..]) == 0) { return false; } // it has no size, like ramfs
        isMemory = BinaryPrimitives.ReadInt64LittleEndian(status) == Libc.TMPFS_MAGIC;
        long block = BinaryPrimitives.ReadInt64LittleEndian(status[72..]);
        if (block <= 0) { block = BinaryPrimitives.ReadInt64LittleEndian(status[8..]); }
        long available = BinaryPrimitives.ReadInt64LittleEndian(status[32..]);
        freeBytes = available <= 0 || block <= 0 ? 0
            : available > long.MaxValue / block ? long.MaxValue : available * block;
        return true;
    }

    /// <summary>Bytes of the range that have storage, written or not; 0 where the file system does not tell.</summary>
    /// <param name="without">Flags of the extents that do not count.</param>
    private static long Allocated(int fd, long offsetBytes, long lengthBytes, uint without = 0)
    {
        byte* buffer = stackalloc byte[HeadBytes + (ExtentsAtOnce * ExtentBytes)];
        Span<byte> head = new(buffer, HeadBytes);
        long end = offsetBytes + lengthBytes;
        long allocated = 0;
        for (long at = offsetBytes; at < end;)
        {
            head.Clear();
            BinaryPrimitives.WriteInt64LittleEndian(head, at);
            BinaryPrimitives.WriteInt64LittleEndian(head[8..], end - at);
            BinaryPrimitives.WriteInt32LittleEndian(head[24..], ExtentsAtOnce);
            if (Libc.ioctl(fd, FS_IOC_FIEMAP, buffer) != 0) { return 0; }
            int count = BinaryPrimitives.ReadInt32LittleEndian(head[20..]);
            if (count is <= 0 or > ExtentsAtOnce) { break; }
            bool isLast = false;
            for (int i = 0; i < count; i++)
            {
                ReadOnlySpan<byte> extent = new(buffer + HeadBytes + (i * ExtentBytes), ExtentBytes);
                long from = Math.Max(at, BinaryPrimitives.ReadInt64LittleEndian(extent));
                long to = Math.Min(end, BinaryPrimitives.ReadInt64LittleEndian(extent)
                    + BinaryPrimitives.ReadInt64LittleEndian(extent[16..]));
                uint flags = BinaryPrimitives.ReadUInt32LittleEndian(extent[40..]);
                isLast = (flags & LastExtent) != 0 || to <= at;
                allocated += (flags & without) == 0 ? Math.Max(0, to - from) : 0;
                at = Math.Max(at, to);
            }
            if (isLast) { break; }
        }
        return allocated;
    }

    /// <summary>Reads a number that tells machines apart, because they number their file systems alike.</summary>
    private static ulong ReadBoot()
    {
        try
        {
            return Guid.TryParse(File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim(), out Guid boot)
                ? BinaryPrimitives.ReadUInt64LittleEndian(boot.ToByteArray()) : 0;
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }
}
