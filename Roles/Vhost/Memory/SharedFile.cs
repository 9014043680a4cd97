using System;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;

namespace Fastblock.Roles.Vhost.Memory;

/// <summary>Maps files that other processes share. An access to a page that is gone raises SIGBUS. So a file must be
/// sealed, or its mapping needs a <see cref="FaultTrap"/>. docs/design/front-ends.md,
/// "Guest memory may vanish".</summary>
internal static unsafe class SharedFile
{
    /// <summary>One page: 4 KiB on x86-64; 4, 16 or 64 KiB on arm64.</summary>
    private static int GuardBytes => Environment.SystemPageSize;

    /// <summary>Maps [offset, offset + bytes) of a file whose pages cannot vanish.</summary>
    /// <param name="map">Start of the bytes, to be passed to <see cref="Unmap"/>.</param>
    /// <returns>Null, or the reason for the failure for a log line.</returns>
    public static string? TryMap(int fd, ulong offset, ulong bytes, out byte* map)
    {
        map = null;
        return TryExamine(fd, offset, bytes, out MemoryFile file)
            ?? (file.MayLosePages ? "its file is not a sealed memfd" : TryMapPages(fd, offset, bytes, file, out map));
    }

    /// <summary>Checks that a file lies in memory and has [offset, offset + bytes).</summary>
    /// <returns>Null, or the reason why the file cannot be used.</returns>
    public static string? TryExamine(int fd, ulong offset, ulong bytes, out MemoryFile file)
    {
        file = default;
        if (bytes == 0 || offset % (ulong)GuardBytes != 0 || offset > long.MaxValue || bytes > long.MaxValue - offset)
        {
            return $"a stretch of {bytes} bytes at offset {offset} cannot be mapped";
        }
        // Only files of tmpfs and hugetlbfs answer this. Other calls, like a page fault, could wait for a file server.
        int seals = Libc.fcntl(fd, Libc.F_GET_SEALS, null);
        if (seals < 0)
        {
            return "its file is neither on tmpfs nor on hugetlbfs; use memory-backend-memfd, or a mem-path in "
                + "/dev/shm or /dev/hugepages";
        }
        long* system = stackalloc long[Libc.StatfsBytes / sizeof(long)];
        if (Libc.fstatfs(fd, system) != 0 || Libc.fstat(fd, out FileStatus status) != 0)
        {
            return $"its file cannot be looked at: {ErrnoText.Of(Libc.LastErrno)}";
        }
        bool isHuge = system[0] != Libc.TMPFS_MAGIC;
        file = new MemoryFile(status.Device, status.Inode, isHuge ? (ulong)system[1] : (ulong)GuardBytes, isHuge,
            IsSealed: (seals & Libc.F_SEAL_SHRINK) != 0);
        return (ulong)status.SizeBytes < offset + bytes
            ? $"its file has {status.SizeBytes} bytes, and {offset + bytes} are needed" : null;
    }

    /// <summary>Maps a range for reading and writing, with an inaccessible page on either side. A faulty access then
    /// ends this process instead of reaching another guest. Huge pages must be mapped whole.</summary>
    /// <inheritdoc cref="TryMap"/>
    public static string? TryMapPages(int fd, ulong offset, ulong bytes, MemoryFile file, out byte* map)
    {
        map = null;
        // A huge page needs an address that is a multiple of its size. The room for finding one is given back.
        nuint guarded = GuardedBytes(bytes), slack = (nuint)file.PageBytes - (nuint)GuardBytes;
        byte* room = (byte*)Libc.mmap(null, guarded + slack,
            Libc.PROT_NONE, Libc.MAP_PRIVATE | Libc.MAP_ANONYMOUS | Libc.MAP_NORESERVE, -1, 0);
        if (room == Libc.MAP_FAILED) { return $"there is no address space for it: {ErrnoText.Of(Libc.LastErrno)}"; }
        nuint before = (nuint)(Units.RoundUp((long)room + GuardBytes, (long)file.PageBytes) - GuardBytes - (long)room);
        byte* all = room + before;
        if (before > 0) { _ = Libc.munmap(room, before); }
        if (before < slack) { _ = Libc.munmap(all + guarded, slack - before); }
        void* at = Libc.mmap(all + GuardBytes, (nuint)bytes, Libc.PROT_READ_WRITE,
            Libc.MAP_SHARED | Libc.MAP_NORESERVE | Libc.MAP_FIXED, fd, (long)offset);
        if (at != Libc.MAP_FAILED)
        {
            map = (byte*)at;
            return null;
        }
        Errno error = Libc.LastErrno;
        _ = Libc.munmap(all, guarded);
        return $"its file cannot be mapped: {ErrnoText.Of(error)}";
    }

    public static void Unmap(byte* map, ulong bytes) => _ = Libc.munmap(map - GuardBytes, GuardedBytes(bytes));

    /// <summary>Creates a file that other processes can map in this way.</summary>
    /// <returns>Its descriptor, or -1.</returns>
    public static int TryCreate(string name, long bytes)
    {
        int fd = Libc.memfd_create(name, Libc.MFD_CLOEXEC | Libc.MFD_ALLOW_SEALING);
        if (fd < 0) { return -1; }
        int seals = Libc.F_SEAL_SHRINK | Libc.F_SEAL_GROW | Libc.F_SEAL_SEAL;
        if (Libc.ftruncate(fd, bytes) == 0 && Libc.fcntl(fd, Libc.F_ADD_SEALS, (void*)seals) == 0) { return fd; }
        _ = Libc.close(fd);
        return -1;
    }

    private static nuint GuardedBytes(ulong bytes) =>
        (nuint)(Units.RoundUp((long)bytes, GuardBytes) + (2 * GuardBytes));
}
