using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;

namespace Fastblock.Roles.Vhost.Memory;

/// <summary>A range of a guest's memory, mapped once for all cores of this process. Unmapped when
/// the last core releases it.</summary>
internal sealed unsafe class GuestMapping
{
    private readonly byte* _map;
    private readonly ulong _bytes;
    private FaultTrap? _trap;
    private int _fd = -1;
    private int _users = 1;

    private GuestMapping(byte* map, ulong bytes)
    {
        _map = map;
        _bytes = bytes;
    }

    public byte* Start { get; private init; }

    public MemoryFile File { get; private init; }

    /// <summary>Size that the file needs for this range.</summary>
    public long EndBytes { get; private init; }

    /// <summary>Maps a range for one user; the descriptor stays the caller's.</summary>
    /// <param name="loss">Belongs to the guest. Made for its first file that may lose pages.</param>
    /// <returns>Null, or the reason for the failure.</returns>
    public static string? TryMap(int fd, ulong offset, ulong bytes, ref MemoryLoss? loss, out GuestMapping? mapping)
    {
        mapping = null;
        if (SharedFile.TryExamine(fd, offset, bytes, out MemoryFile file) is string unfit) { return unfit; }
        ulong lead = offset % file.PageBytes;
        ulong whole = (ulong)Units.RoundUp((long)(lead + bytes), (long)file.PageBytes);
        if (SharedFile.TryMapPages(fd, offset - lead, whole, file, out byte* map) is string whyNot) { return whyNot; }
        GuestMapping made = new(map, whole) { Start = map + lead, File = file, EndBytes = (long)(offset + bytes) };
        if (file.MayLosePages && !made.TryGuard(fd, loss ??= new MemoryLoss()))
        {
            Errno error = Libc.LastErrno;
            made.Release();
            return $"its file cannot be watched: {ErrnoText.Of(error)}";
        }
        mapping = made;
        return null;
    }

    /// <summary>Asks the kernel for the size of a file that may shrink unnoticed.</summary>
    public long ReadFileBytes() => Libc.fstat(_fd, out FileStatus status) == 0 ? status.SizeBytes : 0;

    /// <summary>Adds a user, while another one still has the mapping.</summary>
    public GuestMapping Retain()
    {
        _ = Interlocked.Increment(ref _users);
        return this;
    }

    public void Release()
    {
        if (Interlocked.Decrement(ref _users) > 0) { return; }
        _trap?.Remove();
        if (_fd >= 0) { _ = Libc.close(_fd); }
        SharedFile.Unmap(_map, _bytes);
    }

    private bool TryGuard(int fd, MemoryLoss loss)
    {
        if (File.MayShrinkUnnoticed && (_fd = Libc.fcntl(fd, Libc.F_DUPFD_CLOEXEC, null)) < 0) { return false; }
        _trap = FaultTrap.TrySet(_map, _bytes, loss);
        return _trap is not null;
    }
}
