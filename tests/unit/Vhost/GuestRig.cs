using System;
using System.IO;
using Fastblock.Native.Linux;
using Fastblock.Roles.Vhost.Memory;
using Xunit;

namespace Fastblock.Tests.Unit.Vhost;

/// <summary>The memory of a guest, from the guest's side. It is given to the device in two regions that touch in the
/// guest's addresses and nowhere else.</summary>
internal sealed unsafe class GuestRig : IDisposable
{
    public const int RegionBytes = 4 << 20;
    public const int Bytes = 2 * RegionBytes;
    public const ulong Physical = 0x4000_0000;

    /// <summary>Addresses in the process that runs the guest; the second region is elsewhere.</summary>
    private static readonly ulong[] User = [0x7F00_0000_0000, 0x7E00_0000_0000];

    private readonly byte* _memory;

    public GuestRig() : this(SharedFile.TryCreate("guest", Bytes)) { }

    /// <param name="fd">A file of <see cref="Bytes"/> in memory, now owned by the rig.</param>
    public GuestRig(int fd)
    {
        Fd = fd;
        Assert.Null(SharedFile.TryExamine(Fd, 0, Bytes, out MemoryFile file));
        Assert.Null(SharedFile.TryMapPages(Fd, 0, Bytes, file, out byte* memory));
        _memory = memory;
    }

    public int Fd { get; }

    /// <summary>Returns a guest whose memory is a file in /dev/shm, which may shrink.</summary>
    public static GuestRig InFile()
    {
        string path = $"/dev/shm/fastblock-test-{Guid.NewGuid():N}";
        File.WriteAllBytes(path, []);
        int fd = Libc.open(path, Libc.O_RDWR | Libc.O_CLOEXEC, 0);
        File.Delete(path);
        Assert.Equal(0, Libc.ftruncate(fd, Bytes));
        return new GuestRig(fd);
    }

    public static GuestRegionPlace[] Places =>
    [
        new(Physical, RegionBytes, User[0], 0),
        new(Physical + RegionBytes, RegionBytes, User[1], RegionBytes),
    ];

    public GuestMemory Share()
    {
        GuestMemory memory = new();
        foreach (GuestRegionPlace place in Places) { Assert.Null(memory.TryAdd(Fd, in place)); }
        return memory;
    }

    public byte* At(int offset) => _memory + offset;

    public Span<byte> Span(int offset, int length) => new(_memory + offset, length);

    public static ulong PhysicalOf(int offset) => Physical + (ulong)offset;

    public static ulong UserOf(int offset) => User[offset / RegionBytes] + (ulong)(offset % RegionBytes);

    public void Dispose()
    {
        SharedFile.Unmap(_memory, Bytes);
        // The mappings of servers that a test has killed stay.
        _ = Libc.fallocate(Fd, Libc.FALLOC_FL_KEEP_SIZE | Libc.FALLOC_FL_PUNCH_HOLE, 0, Bytes);
        _ = Libc.close(Fd);
    }
}
