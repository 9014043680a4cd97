using System;
using System.Diagnostics.CodeAnalysis;
using System.IO;
using System.Runtime.InteropServices;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;

namespace Fastblock.Storage.Device;

/// <summary>An open file or block device, locked against every other process. One per disk, shared by the
/// <see cref="UringDevice"/>s of all reactors that work on it. Thread-safe after opening.</summary>
internal sealed unsafe class UringFile : IDeviceFile
{
    private const nuint BLKSSZGET = 0x1268;
    private const nuint BLKROGET = 0x125E;

    private int _fd;

    private UringFile(int fd, string path, long sizeBytes, bool isDirect, bool isBlockDevice)
    {
        _fd = fd;
        Path = path;
        SizeBytes = sizeBytes;
        Cache = isDirect ? null : new PageCache(fd);
        IsBlockDevice = isBlockDevice;
    }

    public string Path { get; }

    /// <summary>Size in bytes, whole blocks only.</summary>
    public long SizeBytes { get; }

    /// <summary>Says of a file what the lack of O_DIRECT costs.</summary>
    public static string CachedText => "is on a file system without O_DIRECT, so its OSD is slower";

    public static string CachedAdvice => "use a disk, or a file on ext4 or XFS";

    /// <summary>False when the file system refuses O_DIRECT: I/O then goes through the page cache, which is worth one
    /// log line. Durability is the same.</summary>
    public bool IsDirect => Cache is null;

    internal PageCache? Cache { get; }

    public bool IsBlockDevice { get; }

    /// <summary>True for a file on tmpfs.</summary>
    public bool IsInMemory { get; private init; }

    /// <summary>False for a disk whose writes are durable without a flush. A file system may always have something to
    /// flush, except tmpfs with O_DIRECT.</summary>
    public bool HasWriteCache { get; private init; }

    /// <inheritdoc cref="IBlockDevice.GainsByPrewrites"/>
    public bool GainsByPrewrites => PrewriteFd >= 0;

    /// <summary>The file, opened a second time; -1 = it takes no prewrites. Linux reports a failed write-back once to
    /// each open file, and the sync of a prewrite must not take that report from a flush.</summary>
    internal int PrewriteFd { get; private init; }

    public string Kind => IsDirect ? "O_DIRECT" : "the page cache: this file system has no O_DIRECT";

    public IBlockDevice On(Reactor reactor) => new UringDevice(reactor, this);

    internal int Fd => _fd;

    /// <summary>True if the file system has refused a write for lack of space, and no write has found space
    /// since.</summary>
    internal bool IsWithoutRoom
    {
        get =>
        Volatile.Read(ref _isWithoutRoom); set => Volatile.Write(ref _isWithoutRoom, value);
    }

    private bool _isWithoutRoom;

    /// <summary>The error of a failed prewrite. The disk may have lost other writes from its cache during that sync, so
    /// all later writes and flushes get this error.</summary>
    internal Errno FailedSync
    {
        get => _failedSync;
        set => _failedSync = value;
    }

    private volatile Errno _failedSync;

    /// <summary>True if a block device is smaller than it was. The kernel gives a disk that was pulled the size 0, and
    /// answers writes to it with "no space".</summary>
    internal bool HasShrunk => IsBlockDevice && SizeOf(_fd, isBlockDevice: true) < SizeBytes;

    /// <summary>True if the whole file was allocated when it was opened. The space was reserved on purpose, so none of
    /// it is given back.</summary>
    internal bool IsReserved { get; private init; }

    /// <inheritdoc cref="IBlockDevice.MeasureSize"/>
    public long MeasureSize() => SizeOf(_fd, IsBlockDevice) / Units.BlockBytes * Units.BlockBytes;

    /// <inheritdoc cref="IBlockDevice.MeasureRoom"/>
    public DeviceRoom MeasureRoom()
    {
        DeviceRoom room = IsBlockDevice ? default : FileRoom.Measure(_fd, SizeBytes);
        return IsWithoutRoom ? room with { WantedBytes = Math.Max(room.WantedBytes, Units.BlockBytes), FreeBytes = 0 }
            : room;
    }

    /// <inheritdoc cref="IBlockDevice.Reserve"/>
    public Errno Reserve(long offsetBytes, long lengthBytes) =>
        IsBlockDevice ? Errno.None : FileRoom.Reserve(_fd, SizeBytes, offsetBytes, lengthBytes);

    /// <summary>Opens and locks an existing file or device. A file must already have its size.</summary>
    /// <param name="whyNot">Explanation for the operator after a failure: what, where and what to do.</param>
    /// <param name="isReadOnly">True if the kernel must refuse writes.</param>
    /// <param name="isBeside">True to take no lock, for the blocks that a running server only watches.</param>
    /// <param name="isCached">True to do without O_DIRECT, even if the file system has it.</param>
    public static Errno TryOpen(string path, [NotNullWhen(true)] out UringFile? file, out string whyNot,
        bool isReadOnly = false, bool isBeside = false, bool isCached = false)
    {
        file = null;
        bool isDirect = !isCached;
        int fd = Open(path, isReadOnly, isBeside, ref isDirect, out bool isBlockDevice, out Errno error);
        if (fd < 0)
        {
            whyNot = error switch
            {
                Errno.NotFound => $"{path} does not exist",
                Errno.Busy => $"{path} is in use: mounted, or held by another process",
                Errno.AccessDenied or Errno.NotPermitted =>
                    $"{path} may not be opened for reading{(isReadOnly ? "" : " and writing")} by this user"
                    + (error is Errno.NotPermitted ? ": it may be immutable ('lsattr'), or barred by a sandbox" : ""),
                Errno.Invalid => $"{path} is neither a regular file nor a block device",
                _ => $"{path} could not be opened: {ErrnoText.Of(error)}",
            };
            return error;
        }
        FileLock whole = new() { Type = isReadOnly ? Libc.F_RDLCK : Libc.F_WRLCK };
        if (!isBeside && Libc.fcntl(fd, Libc.F_OFD_SETLK, &whole) != 0)
        {
            error = Libc.LastErrno is Errno.Again or Errno.AccessDenied ? Errno.Busy : Libc.LastErrno;
            _ = Libc.close(fd);
            whyNot = error is Errno.Busy
                ? $"{path} is in use by another fastblock process: stop that one first ('fuser' names it)"
                : $"{path} could not be locked: {ErrnoText.Of(error)}";
            return error;
        }
        if (isBlockDevice && !isReadOnly && IsWriteProtected(fd))
        {
            _ = Libc.close(fd);
            whyNot = $"{path} is write-protected: see 'blockdev --getro' and 'dmesg'";
            return Errno.ReadOnly;
        }
        if (isBlockDevice && WhyNotSectors(SectorBytesOf(fd)) is { } sectors)
        {
            _ = Libc.close(fd);
            whyNot = $"{path} {sectors}";
            return Errno.NotSupported;
        }
        long size = SizeOf(fd, isBlockDevice);
        if (size < Units.BlockBytes)
        {
            _ = Libc.close(fd);
            whyNot = $"{path} has only {size} bytes, less than one block: give it a size first";
            return Errno.Invalid;
        }
        bool isInMemory = !isBlockDevice && FileRoom.IsInMemory(fd);
        file = new UringFile(fd, path, size / Units.BlockBytes * Units.BlockBytes, isDirect, isBlockDevice)
        {
            IsReserved = !isBlockDevice && Libc.fstat(fd, out FileStatus status) == 0
                && status.Sectors * Units.SectorBytes >= size,
            IsInMemory = isInMemory,
            HasWriteCache = !isDirect || !(isBlockDevice ? WritesThrough(fd) : isInMemory),
            PrewriteFd = !isBlockDevice && isDirect && !isReadOnly && !isBeside && FileRoom.OverwritesInPlace(fd)
                ? OpenForPrewrites(fd) : -1,
        };
        whyNot = "";
        return Errno.None;
    }

    /// <summary>Creates a file of <paramref name="sizeBytes"/> without allocating its blocks, for mkfs; fails with
    /// Exists if there is one. The file and its name are durable on return.</summary>
    public static Errno TryCreate(string path, long sizeBytes)
    {
        int fd = Libc.open(path, Libc.O_RDWR | Libc.O_CREAT | Libc.O_EXCL | Libc.O_CLOEXEC, 0x1B0); // rw-rw----
        if (fd < 0) { return Libc.LastErrno; }
        Errno error = Libc.ftruncate(fd, sizeBytes) != 0 || Libc.fsync(fd) != 0 ? Libc.LastErrno : Errno.None;
        _ = Libc.close(fd);
        if (error is Errno.None) { return SyncDirectoryOf(path); }
        _ = Libc.unlink(path);
        return error;
    }

    /// <summary>Makes creations, renames and deletions in the directory of <paramref name="path"/> durable.</summary>
    public static Errno SyncDirectoryOf(string path)
    {
        string directory = System.IO.Path.GetDirectoryName(System.IO.Path.GetFullPath(path)) ?? "/";
        int fd = Libc.open(directory, Libc.O_RDONLY | Libc.O_CLOEXEC, 0);
        if (fd < 0) { return Libc.LastErrno; }
        Errno error = Libc.fsync(fd) != 0 ? Libc.LastErrno : Errno.None;
        _ = Libc.close(fd);
        return error;
    }

    /// <summary>Tells a block device that the range is no longer needed. Blocks for as long as the device takes. For a
    /// file, io_uring punches holes instead.</summary>
    public Errno Discard(long offsetBytes, long lengthBytes)
    {
        Invariant.Require(IsBlockDevice);
        ulong* range = stackalloc ulong[2] { (ulong)offsetBytes, (ulong)lengthBytes };
        return Libc.ioctl(_fd, Libc.BLKDISCARD, range) == 0 ? Errno.None : Libc.LastErrno;
    }

    /// <summary>Closes and unlocks; no request may be in flight.</summary>
    public void Dispose()
    {
        if (_fd < 0) { return; }
        Cache?.Dispose();
        if (GainsByPrewrites) { _ = Libc.close(PrewriteFd); }
        _ = Libc.close(_fd);
        _fd = -1;
    }

    /// <param name="bytes">Size of a logical sector, the smallest unit that a disk reads and writes.</param>
    /// <returns>Null if the disk can be used, otherwise the reason why not.</returns>
    internal static string? WhyNotSectors(int bytes) => bytes <= Units.BlockBytes ? null
        : $"has sectors of {bytes} bytes, and fastblock reads and writes blocks of {Units.BlockBytes}: format the "
            + $"disk with sectors of {Units.BlockBytes} or 512 bytes ('nvme format --lbaf'), or use another one";

    /// <summary>Opens a locked file again, and hands the lock of its first byte over. A request in flight outlives its
    /// process, and keeps only the locks of its own open file. Late zeros must not hit a successor's data.</summary>
    /// <returns>-1 after a failure.</returns>
    private static int OpenForPrewrites(int fd)
    {
        int second = Libc.open($"/proc/self/fd/{fd}", Libc.O_RDWR | Libc.O_DIRECT | Libc.O_CLOEXEC, 0);
        if (second < 0) { return second; }
        FileLock release = new() { Type = Libc.F_UNLCK, Length = 1 }, take = new() { Type = Libc.F_WRLCK, Length = 1 };
        if (Libc.fcntl(fd, Libc.F_OFD_SETLK, &release) == 0 && Libc.fcntl(second, Libc.F_OFD_SETLK, &take) == 0)
        {
            return second;
        }
        _ = Libc.close(second);
        return -1;
    }

    /// <summary>True if the kernel sends the disk no flushes. The answer only chooses the faster of two safe ways to
    /// write.</summary>
    private static bool WritesThrough(int fd)
    {
        try
        {
            string? disk = System.IO.Path.GetFileName(new FileInfo($"/proc/self/fd/{fd}").LinkTarget);
            string own = $"/sys/class/block/{disk}/queue/write_cache";
            // A partition has no queue of its own. Its folder lies in that of its disk.
            string? folder = System.IO.Path.GetDirectoryName(
                Directory.ResolveLinkTarget($"/sys/class/block/{disk}", returnFinalTarget: true)?.FullName);
            return File.ReadAllText(File.Exists(own) ? own : $"{folder}/queue/write_cache").Trim() == "write through";
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>Linux opens such a disk for writing, and fails the writes.</summary>
    private static bool IsWriteProtected(int fd)
    {
        int isProtected = 0;
        return Libc.ioctl(fd, BLKROGET, &isProtected) == 0 && isProtected != 0;
    }

    private static int SectorBytesOf(int fd)
    {
        int bytes = 0;
        return Libc.ioctl(fd, BLKSSZGET, &bytes) == 0 ? bytes : 0;
    }

    /// <summary>True if a read of one block is refused. On a disk with larger sectors, the file system opens files with
    /// O_DIRECT but refuses to read a single block.</summary>
    private static bool RefusesBlocks(int fd)
    {
        void* block = NativeMemory.AlignedAlloc(Units.BlockBytes, Units.BlockBytes);
        bool isRefused = Libc.read(fd, block, Units.BlockBytes) < 0 && Libc.LastErrno is Errno.Invalid;
        NativeMemory.AlignedFree(block);
        return isRefused || DirectAlignmentOf(fd) > Units.BlockBytes; // the read of a hole never reaches the disk
    }

    /// <returns>0 if Linux does not tell.</returns>
    private static uint DirectAlignmentOf(int fd)
    {
        const int EmptyPath = 0x1000, WantsAlignment = 0x2000, Words = 64, OffsetAlignmentAt = 39;
        uint* status = stackalloc uint[Words];
        byte path = 0;
        return Libc.statx(fd, &path, EmptyPath, WantsAlignment, status) == 0 && (status[0] & WantsAlignment) != 0
            ? status[OffsetAlignmentAt] : 0;
    }

    private static int Open(string path, bool isReadOnly, bool isBeside, ref bool isDirect, out bool isBlockDevice,
        out Errno error)
    {
        isBlockDevice = false;
        error = Errno.None;
        int probe = Libc.open(path, Libc.O_RDONLY | Libc.O_CLOEXEC | Libc.O_NONBLOCK, 0);
        if (probe < 0)
        {
            error = Libc.LastErrno;
            return -1;
        }
        int statResult = Libc.fstat(probe, out FileStatus status);
        _ = Libc.close(probe);
        if (statResult != 0 || !(status.IsRegularFile || status.IsBlockDevice))
        {
            error = Errno.Invalid;
            return -1;
        }
        isBlockDevice = status.IsBlockDevice;
        // O_EXCL without O_CREAT claims a block device for this process alone. On a regular file it would be undefined.
        int flags = (isReadOnly ? Libc.O_RDONLY : Libc.O_RDWR) | Libc.O_CLOEXEC
            | (isBlockDevice && !isBeside ? Libc.O_EXCL : 0);
        int fd = Libc.open(path, flags | (isDirect ? Libc.O_DIRECT : 0), 0);
        bool isRefused = fd < 0 && Libc.LastErrno is Errno.Invalid;
        if (fd >= 0 && !isBlockDevice && RefusesBlocks(fd))
        {
            _ = Libc.close(fd);
            isRefused = true;
        }
        if (isRefused)
        {
            isDirect = false;
            fd = Libc.open(path, flags, 0);
        }
        if (fd < 0) { error = Libc.LastErrno; }
        return fd;
    }

    /// <summary>True if a file can be opened, but only through the page cache.</summary>
    public static bool IsCached(string path)
    {
        bool isDirect = true;
        int fd = Open(path, isReadOnly: true, isBeside: true, ref isDirect, out _, out _);
        if (fd >= 0) { _ = Libc.close(fd); }
        return fd >= 0 && !isDirect;
    }

    internal static long SizeOf(int fd, bool isBlockDevice)
    {
        if (isBlockDevice)
        {
            ulong bytes = 0;
            return Libc.ioctl(fd, Libc.BLKGETSIZE64, &bytes) == 0 ? (long)bytes : 0;
        }
        return Libc.fstat(fd, out FileStatus status) == 0 ? status.SizeBytes : 0;
    }
}
