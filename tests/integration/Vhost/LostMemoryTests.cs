using System;
using System.Buffers.Binary;
using System.Threading;
using System.Threading.Tasks;
using Fastblock.Native.Linux;
using Fastblock.Roles.Vhost.Block;
using Fastblock.Roles.Vhost.Memory;
using Fastblock.Roles.Vhost.Session;
using Fastblock.Tests.Unit.Vhost;
using Xunit;

namespace Fastblock.Tests.Integration.Vhost;

/// <summary>Goal: a guest whose memory vanishes loses its disk, and nothing else is lost. The disk gets no bytes that
/// the guest has not written. Method: its file shrinks at each step of a request, beside another guest.</summary>
public sealed class LostMemoryTests
{
    private const byte Old = 0x11;
    private const int HugePageBytes = 2 << 20;

    [Fact]
    public void A_guest_with_its_memory_in_a_file_uses_its_disk()
    {
        using VhostRig device = new();
        using GuestRig rig = GuestRig.InFile();
        SplitDriver driver = new(rig, 64, hasEventIndex: true);
        using GuestSession guest = new(device.SocketPath, rig, driver, driver.FirstBase);
        GuestLoad load = new(rig, driver, VhostRig.ImageBytes, seed: 7);
        while (load.Done < 1000) { load.Step(guest); }
        load.Drain(guest);
        Assert.True(load.Model.AsSpan().SequenceEqual(device.Image.Data.AsSpan(0, VhostRig.ImageBytes)));
        Assert.Equal("", device.Log);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(0, true)]
    [InlineData(DoomedGuest.DataAt + 4096, false)]
    [InlineData(DoomedGuest.DataAt + DoomedGuest.DataBytes - 100, false)] // no page is gone, so there is no signal
    public void A_write_whose_data_is_gone_does_not_reach_the_disk(int fileBytes, bool isPacked)
    {
        using VhostRig good = new();
        using VhostRig device = new(beside: good);
        using Neighbour neighbour = new(good);
        using DoomedGuest guest = new(device.SocketPath, isPacked);
        Hold(device, guest, BlkType.Write);
        guest.Shrink(fileBytes);
        Finish(device, guest);
        Assert.Contains(MemoryLoss.Text, device.Log, StringComparison.Ordinal);
        neighbour.MustGoOn();
        neighbour.Finish();
        Assert.Equal("", good.Log);
    }

    /// <summary>The data is copied when the ring stops, here on another core than that of the session.</summary>
    [Fact]
    public void A_write_that_outlives_its_guest_is_not_done_with_zeros()
    {
        using VhostRig device = new(queue: 1);
        using DoomedGuest guest = new(device.SocketPath, queue: 1);
        Hold(device, guest, BlkType.Write);
        guest.Shrink(DoomedGuest.DataAt);
        guest.Session.FrontEnd.Dispose();
        device.Until(() => device.Sessions == 0, "the session to end");
        Finish(device, guest: null);
    }

    [Fact]
    public void A_read_into_memory_that_is_gone_is_not_answered_and_the_guest_does_not_resume()
    {
        using VhostRig device = new();
        using DoomedGuest guest = new(device.SocketPath);
        Hold(device, guest, BlkType.Read);
        guest.Shrink(DoomedGuest.DataAt);
        Finish(device, guest);
        Assert.False(guest.Session.Driver.TryTake(out _, out _));

        using FrontEnd again = new(device.SocketPath);
        again.Send((uint)UserRequest.SetInflightFd, [.. GuestSession.Words(4096, 0), 1, 0, 64, 0],
            guest.Session.Inflight);
        again.UntilClosed();
        Assert.Contains("its guest has lost memory before", device.Log, StringComparison.Ordinal);
    }

    /// <summary>With zeros for its flags, the range would be valid.</summary>
    [Fact]
    public void A_range_that_is_gone_in_part_zeroes_nothing()
    {
        using VhostRig device = new();
        using DoomedGuest guest = new(device.SocketPath);
        device.On(() => device.Image.Data.AsSpan().Fill(Old));
        Span<byte> range = guest.Rig.Span(DoomedGuest.DataAt - 12, 16);
        BinaryPrimitives.WriteInt64LittleEndian(range, 8);
        BinaryPrimitives.WriteInt32LittleEndian(range[8..], 8);
        guest.Shrink(DoomedGuest.DataAt);
        guest.Submit(BlkType.WriteZeroes, 0, DoomedGuest.DataAt - 12, 16);
        Finish(device, guest);
    }

    /// <summary>A host without free huge pages loses the first one that is touched. Both outcomes need a mapping of
    /// whole pages.</summary>
    [Fact]
    public unsafe void Huge_pages_are_mapped_from_any_offset_and_may_be_missing()
    {
        const uint HugePages = 4 | (21 << 26); // MFD_HUGETLB, of 2 MiB
        const int Offset = HugePageBytes + 8192;
        int fd = Libc.memfd_create("huge", Libc.MFD_CLOEXEC | Libc.MFD_ALLOW_SEALING | HugePages);
        if (fd < 0) { return; } // a kernel without hugetlbfs
        Assert.Equal(0, Libc.ftruncate(fd, 4 * HugePageBytes));
        Assert.Equal(0, Libc.fcntl(fd, Libc.F_ADD_SEALS, (void*)Libc.F_SEAL_SHRINK));
        GuestMemory memory = new();
        Assert.Null(memory.TryAdd(fd, new GuestRegionPlace(0, HugePageBytes, 0, Offset)));
        Assert.True(memory.MayBeLost);
        Assert.True(memory.TryFind(0, out GuestRegion? region));
        Assert.Equal(8192, (long)region.At(0, 1) % HugePageBytes);
        *region.At(HugePageBytes - 1, 1) = 1;
        Assert.Equal(0, Libc.fstat(fd, out FileStatus status));
        Assert.Equal(status.Sectors == 0, memory.IsLost);
        memory.Clear();
        _ = Libc.close(fd);
    }

    [Fact]
    public void A_new_table_of_memory_does_not_hide_that_a_file_has_shrunk()
    {
        using GuestRig rig = GuestRig.InFile();
        GuestMemory memory = rig.Share();
        Assert.Equal(0, Libc.ftruncate(rig.Fd, GuestRig.Bytes - 1));
        memory.Clear();
        Assert.False(memory.WasIntact());
    }

    [Fact]
    public void Sealed_memory_is_not_watched()
    {
        using GuestRig rig = new();
        GuestMemory memory = rig.Share();
        Assert.False(memory.MayBeLost);
        memory.Clear();
    }

    /// <summary>The runtime stops threads for collections with signals, and walks their stacks.</summary>
    [Fact]
    public async Task Faults_on_several_threads_meet_collections()
    {
        Task[] threads = [Task.Run(Lose), Task.Run(Lose), Task.Run(Lose)];
        Task all = Task.WhenAll(threads);
        while (!all.IsCompleted)
        {
            GC.Collect(0);
            Thread.Sleep(1);
        }
        await all;

        static void Lose()
        {
            byte[] bytes = new byte[16384];
            for (int i = 0; i < 1000; i++)
            {
                using GuestRig rig = GuestRig.InFile();
                GuestMemory memory = rig.Share();
                Assert.True(memory.WasIntact());
                Assert.Equal(0, Libc.ftruncate(rig.Fd, 0));
                // Short copies are managed code, long ones are libc's.
                Assert.True(memory.TryRead(GuestRig.Physical, bytes.AsSpan(0, i % 2 == 0 ? 16 : bytes.Length)));
                Assert.True(memory.IsLost);
                memory.Clear();
            }
        }
    }

    /// <summary>Brings a request to the image, which holds it.</summary>
    private static void Hold(VhostRig device, DoomedGuest guest, BlkType type)
    {
        device.On(() =>
        {
            device.Image.Data.AsSpan().Fill(Old);
            device.Image.IsStuck = true;
        });
        guest.Submit(type, sector: 8);
        device.Until(() => device.Image.Pending == 1, "the request");
    }

    /// <summary>Lets the image go on. The session must end, and the image must be as it was.</summary>
    private static void Finish(VhostRig device, DoomedGuest? guest)
    {
        device.On(() =>
        {
            device.Image.IsStuck = false;
            device.Image.Kick();
        });
        guest?.Session.FrontEnd.UntilClosed();
        device.Until(() => device.Sessions == 0 && device.Image.Pending == 0, "the session to end");
        Assert.Equal(-1, device.Image.Data.AsSpan().IndexOfAnyExcept(Old));
    }
}
