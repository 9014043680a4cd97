using System;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;

namespace Fastblock.Roles.Vhost.Memory;

/// <summary>Maps files that other processes share. If such a file is truncated, any access to its mapping ends this
/// process, by a signal that managed code cannot catch. So only files that cannot shrink are accepted.
/// docs/decisions/guest-memory.md.</summary>
internal static unsafe class SharedFile
{
    /// <summary>One page: 4 KiB on x86-64; 4, 16 or 64 KiB on arm64.</summary>
    private static int GuardBytes => Environment.SystemPageSize;

    /// <summary>Maps [offset, offset + bytes) for reading and writing, with an inaccessible page on either side. A
    /// faulty access then ends this process instead of reaching another guest.</summary>
    /// <param name="map">Start of the bytes, to be passed to <see cref="Unmap"/>.</param>
    /// <returns>Null, or the reason for the failure for a log line.</returns>
    public static string? TryMap(int fd, ulong offset, ulong bytes, out byte* map)
    {
        map = null;
        if (bytes == 0 || offset % (ulong)GuardBytes != 0 || offset > long.MaxValue || bytes > long.MaxValue - offset)
        {
            return $"a stretch of {bytes} bytes at offset {offset} cannot be mapped";
        }
        if (WhyNotSafe(fd) is string unsafeFile) { return unsafeFile; }
        if (Libc.fstat(fd, out FileStatus status) != 0)
        {
            return $"its file cannot be looked at: {ErrnoText.Of(Libc.LastErrno)}";
        }
        if ((ulong)status.SizeBytes < offset + bytes)
        {
            return $"its file has {status.SizeBytes} bytes, and {offset + bytes} are needed";
        }
        byte* all = (byte*)Libc.mmap(null, GuardedBytes(bytes),
            Libc.PROT_NONE, Libc.MAP_PRIVATE | Libc.MAP_ANONYMOUS | Libc.MAP_NORESERVE, -1, 0);
        if (all == Libc.MAP_FAILED) { return $"there is no room for it: {ErrnoText.Of(Libc.LastErrno)}"; }
        void* at = Libc.mmap(all + GuardBytes, (nuint)bytes, Libc.PROT_READ_WRITE,
            Libc.MAP_SHARED | Libc.MAP_NORESERVE | Libc.MAP_FIXED, fd, (long)offset);
        if (at != Libc.MAP_FAILED)
        {
            map = (byte*)at;
            return null;
        }
        Errno error = Libc.LastErrno;
        _ = Libc.munmap(all, GuardedBytes(bytes));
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

    private static string? WhyNotSafe(int fd)
    {
        int seals = Libc.fcntl(fd, Libc.F_GET_SEALS, null);
        if (seals < 0 || (seals & Libc.F_SEAL_SHRINK) == 0)
        {
            return "its file could shrink while it is in use; give the guest memory that cannot: -object "
                + "memory-backend-memfd,share=on (sealed unless seal=off)";
        }
        byte* status = stackalloc byte[Libc.StatfsBytes];
        bool isSharedMemory = Libc.fstatfs(fd, status) == 0 && *(long*)status == Libc.TMPFS_MAGIC;
        return isSharedMemory ? null
            : "its file is on hugetlbfs, where a page may be gone when it is needed; leave hugetlb=on away, the "
                + "kernel makes huge pages by itself (/sys/kernel/mm/transparent_hugepage/shmem_enabled)";
    }
}
