using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Vhost.Memory;
using Fastblock.Roles.Vhost.Session;
using Fastblock.Roles.Vhost.Virtio;
using Fastblock.Tests.Unit.Kit;
using Fastblock.Tests.Unit.Vhost;
using Xunit;

namespace Fastblock.Tests.Integration.Vhost;

/// <summary>A front end and a guest of our own against the device, over a real socket with real eventfds; each on its
/// own thread, as in production.</summary>
public sealed unsafe class VhostSessionTests
{
    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 0)]
    [InlineData(true, 1)]
    public void A_guest_uses_its_disk_and_sleeps_in_between(bool isPacked, int queue)
    {
        using VhostRig device = new(queue: queue);
        using GuestRig rig = new();
        RingDriver driver = DriverOf(rig, isPacked);
        using GuestSession guest = new(device.SocketPath, rig, driver, driver.FirstBase, queue: queue);
        GuestLoad load = new(rig, driver, VhostRig.ImageBytes, seed: 41);
        while (load.Done < 3000) { load.Step(guest); }
        load.Drain(guest);
        for (int pause = 0; pause < 2; pause++)
        {
            device.On(() => device.Image.IsStuck = true);
            for (int i = 0; i < 8; i++) { _ = load.TrySubmit(); }
            guest.KickIfNeeded();
            device.Until(() => device.Image.Pending > 0, "requests to be under way");
            uint ringBase = guest.StopRing(meanwhile: () => device.On(() =>
            {
                device.Image.IsStuck = false;
                device.Image.Kick();
            }));
            load.Reap();
            Assert.Equal(0, load.InFlight); // all that was asked for has been waited for
            guest.StartRing(ringBase);
        }
        while (load.Done < 3500) { load.Step(guest); }
        load.Drain(guest);
        Assert.True(load.Model.AsSpan().SequenceEqual(device.Image.Data.AsSpan(0, VhostRig.ImageBytes)));
    }

    /// <summary>What was under way when the connection was lost has ended before the next one begins, and
    /// the guest gets every answer.</summary>
    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public void A_front_end_that_comes_back_finds_its_requests(bool isPacked, int queue)
    {
        using VhostRig device = new(queue: queue);
        using GuestRig rig = new();
        RingDriver driver = DriverOf(rig, isPacked);
        GuestLoad load = new(rig, driver, VhostRig.ImageBytes, seed: 51);
        int inflight = -1;
        uint ringBase = driver.FirstBase;
        for (int life = 0; life < 20; life++)
        {
            using GuestSession guest = new(device.SocketPath, rig, driver, ringBase, inflight, queue);
            inflight = guest.Inflight;
            for (int i = 0; i < 30; i++) { load.Step(guest); }
            load.Drain(guest);
            device.On(() => device.Image.IsStuck = true);
            for (int i = 0; i < 200; i++) { _ = load.TrySubmit(); }
            guest.KickIfNeeded();
            if (life % 2 == 0) { device.Until(() => device.Image.Pending > 0, "requests to be under way"); }
            guest.FrontEnd.Dispose();
            device.Until(() => device.Sessions == 0, "the session to end");
            device.On(() =>
            {
                device.Image.IsStuck = false;
                device.Image.Kick();
            });
            ringBase = 0; // QEMU does not know it either
        }
        using GuestSession last = new(device.SocketPath, rig, driver, ringBase, inflight, queue);
        load.Drain(last);
        Assert.True(load.Model.AsSpan().SequenceEqual(device.Image.Data.AsSpan(0, VhostRig.ImageBytes)));
        _ = Libc.close(inflight);
    }

    [Fact]
    public void The_guest_hears_of_a_new_size()
    {
        using VhostRig device = new();
        using GuestRig rig = new();
        RingDriver driver = DriverOf(rig, isPacked: false);
        using GuestSession guest = new(device.SocketPath, rig, driver, driver.FirstBase);
        Assert.Equal(VhostRig.ImageBytes / 512, Capacity(guest));
        int backend = ListenTo(guest);
        device.On(() =>
        {
            device.Device.SizeBytes = VhostRig.ImageBytes / 2;
            device.Session!.OnConfigChanged();
        });
        Assert.True(Hears(backend, 20_000));
        Assert.Equal(VhostRig.ImageBytes / 1024, Capacity(guest));
        _ = Libc.close(backend);
    }

    /// <summary>QEMU forgets what it is told while no driver runs.</summary>
    [Fact]
    public void A_guest_that_was_paused_hears_of_a_new_size_when_it_goes_on()
    {
        using VhostRig device = new();
        using GuestRig rig = new();
        RingDriver driver = DriverOf(rig, isPacked: false);
        using GuestSession guest = new(device.SocketPath, rig, driver, driver.FirstBase);
        int backend = ListenTo(guest);
        Assert.Equal(VhostRig.ImageBytes / 512, Capacity(guest));
        uint ringBase = guest.StopRing();
        device.On(() =>
        {
            device.Device.SizeBytes = VhostRig.ImageBytes / 2;
            device.Session!.OnConfigChanged();
        });
        Assert.False(Hears(backend, 1500)); // a device that stands still says nothing
        guest.StartRing(ringBase);
        Assert.True(Hears(backend, 20_000));
        _ = Libc.close(backend);
    }

    [Fact]
    public void A_guest_that_does_not_kick_is_served()
    {
        using VhostRig device = new();
        using GuestRig rig = new();
        RingDriver driver = DriverOf(rig, isPacked: false);
        using GuestSession guest = new(device.SocketPath, rig, driver, driver.FirstBase, isPolled: true);
        GuestLoad load = new(rig, driver, VhostRig.ImageBytes, seed: 75);
        for (int i = 0; i < 50; i++)
        {
            load.Step(guest);
            load.Drain(guest);
        }
        Assert.True(load.Done > 50);
    }

    /// <summary>A ring runs when it is started and enabled, whichever comes first, and
    /// a reset takes both back.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_ring_runs_when_it_is_enabled(int queue)
    {
        using VhostRig device = new(queue: queue);
        using GuestRig rig = new();
        RingDriver driver = DriverOf(rig, isPacked: false);
        using GuestSession guest = new(device.SocketPath, rig, driver, driver.FirstBase, queue: queue);
        GuestLoad load = new(rig, driver, VhostRig.ImageBytes, seed: 76);
        uint ringBase = guest.StopRing();

        // Disabled by StopRing, and asked for something.
        Assert.True(load.TrySubmit());
        guest.DescribeRing(ringBase);
        Assert.Equal(0ul, guest.FrontEnd.Ask(UserRequest.SetVringKick, GuestSession.Words((ulong)queue), guest.KickFd));
        Assert.Equal(0ul, guest.FrontEnd.Ask(UserRequest.SetVringCall, GuestSession.Words((ulong)queue), guest.CallFd));
        guest.Kick();
        Assert.Equal(0, RunningRings(device));
        guest.Enable();
        load.Drain(guest);

        // Without protocol features no message enables a ring: the features do.
        ringBase = guest.StopRing();
        guest.DescribeRing(ringBase);
        Assert.Equal(0ul, guest.FrontEnd.Ask(UserRequest.SetVringKick, GuestSession.Words((ulong)queue), guest.KickFd));
        Assert.Equal(0, RunningRings(device));
        VirtioFeatures features = VirtioFeatures.Version1 | VirtioFeatures.EventIndex
            | VirtioFeatures.IndirectDescriptors;
        Assert.Equal(0ul, guest.FrontEnd.Ask(UserRequest.SetFeatures, GuestSession.Words((ulong)features)));
        Assert.Equal(1, RunningRings(device));
        Assert.True(load.TrySubmit());
        load.Drain(guest);

        ringBase = guest.StopRing();
        Assert.Equal(0ul, guest.FrontEnd.Ask(UserRequest.ResetDevice, []));
        guest.DescribeRing(ringBase);
        Assert.Equal(0ul, guest.FrontEnd.Ask(UserRequest.SetVringKick, GuestSession.Words((ulong)queue), guest.KickFd));
        Assert.Equal(0, RunningRings(device));
    }

    /// <summary>Only the last of "started" and "enabled" needs all the others.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_ring_may_be_described_in_any_order(bool isPacked)
    {
        using VhostRig device = new();
        using GuestRig rig = new();
        RingDriver driver = DriverOf(rig, isPacked);
        using GuestSession guest = new(device.SocketPath, rig, driver, driver.FirstBase);
        GuestLoad load = new(rig, driver, VhostRig.ImageBytes, seed: 77);
        Prng prng = new(78);
        for (int round = 0; round < 60; round++)
        {
            uint ringBase = guest.StopRing();
            VirtRingSetup setup = driver.Setup(ringBase);
            ulong[] address = [0, setup.Descriptors, setup.DeviceArea, setup.DriverArea, 0];
            List<(UserRequest Request, byte[] Payload, int[] Descriptors)> messages =
            [
                (UserRequest.SetMemoryTable, GuestSession.MemoryTable(), [rig.Fd, rig.Fd]),
                (UserRequest.SetVringNum, GuestSession.Pair(0, (uint)setup.Size), []),
                (UserRequest.SetVringBase, GuestSession.Pair(0, ringBase), []),
                (UserRequest.SetVringAddress, GuestSession.Words(address), []),
                (UserRequest.SetVringCall, GuestSession.Words(0), [guest.CallFd]),
            ];
            bool startsLast = prng.Below(2) == 0;
            (UserRequest, byte[], int[]) kick = (UserRequest.SetVringKick, GuestSession.Words(0), [guest.KickFd]);
            (UserRequest, byte[], int[]) enable = (UserRequest.SetVringEnable, GuestSession.Pair(0, 1), []);
            messages.Add(startsLast ? enable : kick);
            for (int i = messages.Count - 1; i > 0; i--)
            {
                int other = prng.Below(i + 1);
                (messages[i], messages[other]) = (messages[other], messages[i]);
            }
            messages.Add(startsLast ? kick : enable);
            foreach ((UserRequest request, byte[] payload, int[] descriptors) in messages)
            {
                Assert.Equal(0ul, guest.FrontEnd.Ask(request, payload, descriptors));
            }
            load.Step(guest);
            load.Drain(guest);
        }
        Assert.True(load.Model.AsSpan().SequenceEqual(device.Image.Data.AsSpan(0, VhostRig.ImageBytes)));
    }

    /// <summary>QEMU keeps the connection when a device is removed, and the next one that
    /// uses it says everything again.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Another_device_may_follow_on_the_same_connection(int queue)
    {
        using VhostRig device = new(queue: queue);
        using GuestRig rig = new();
        RingDriver driver = DriverOf(rig, isPacked: false);
        using GuestSession guest = new(device.SocketPath, rig, driver, driver.FirstBase, queue: queue);
        GuestLoad load = new(rig, driver, VhostRig.ImageBytes, seed: 71);
        for (int life = 0; life < 3; life++)
        {
            for (int i = 0; i < 50; i++) { load.Step(guest); }
            load.Drain(guest);
            uint ringBase = guest.StopRing();
            guest.FrontEnd.Send((uint)UserRequest.SetOwner, []);
            foreach (GuestRegionPlace place in GuestRig.Places)
            {
                Assert.Equal(0ul, guest.FrontEnd.Ask(UserRequest.AddMemoryRegion,
                    [.. new byte[8], .. GuestSession.Region(place)], rig.Fd));
            }
            guest.StartRing(ringBase);
        }
        for (int i = 0; i < 50; i++) { load.Step(guest); }
        load.Drain(guest);
        Assert.True(load.Model.AsSpan().SequenceEqual(device.Image.Data.AsSpan(0, VhostRig.ImageBytes)));
    }

    /// <summary>A guest that is moved to another host must be told of every page that the disk writes.</summary>
    [Fact]
    public void Pages_that_are_written_are_noted_while_a_guest_moves()
    {
        using VhostRig device = new();
        using GuestRig rig = new();
        RingDriver driver = DriverOf(rig, isPacked: false);
        using GuestSession guest = new(device.SocketPath, rig, driver, driver.FirstBase);
        ulong bytes = (GuestRig.Physical + GuestRig.Bytes) / 4096 / 8;
        int fd = SharedFile.TryCreate("log", (long)bytes);
        guest.FrontEnd.Send((uint)UserRequest.SetLogBase, GuestSession.Words(bytes, 0), fd);
        Assert.Equal(0ul, guest.FrontEnd.ReceiveU64(UserRequest.SetLogBase));
        Assert.Equal(0ul, guest.FrontEnd.Ask(UserRequest.SetFeatures, GuestSession.Words(
            (ulong)(VirtioFeatures.Version1 | VirtioFeatures.ProtocolFeatures | VirtioFeatures.LogAll))));
        VirtRingSetup setup = driver.Setup(0);
        Assert.Equal(0ul, guest.FrontEnd.Ask(UserRequest.SetVringAddress,
            GuestSession.Words(1UL << 32, setup.Descriptors, setup.DeviceArea, setup.DriverArea, 0)));

        const int At = 2 << 20;
        rig.Span(At, 16).Clear(); // a read of sector 0
        Assert.True(driver.TryAdd(0, [(At, 16, false), (At + 4096, 8192, true), (At + (5 * 4096), 1, true)]));
        guest.KickIfNeeded();
        while (!driver.TryTake(out _, out _))
        {
            if (driver.TrySleep()) { guest.WaitForCall(); }
        }

        Assert.Null(SharedFile.TryMap(fd, 0, bytes, out byte* log));
        bool IsMarked(int offset) =>
            (log[GuestRig.PhysicalOf(offset) / 4096 / 8] >> (int)(GuestRig.PhysicalOf(offset) / 4096 % 8) & 1) != 0;
        foreach (int written in (int[])[At + 4096, At + 8192, At + (5 * 4096), RingDriver.DeviceAt])
        {
            Assert.True(IsMarked(written), $"0x{written:x}");
        }
        foreach (int other in (int[])[At, At + (3 * 4096), At + (4 * 4096), At + (6 * 4096)])
        {
            Assert.False(IsMarked(other), $"0x{other:x}");
        }
        SharedFile.Unmap(log, bytes);
        Assert.Equal(0, device.GivenBack);
        _ = guest.StopRing();
        Assert.Equal(1, device.GivenBack);
        _ = Libc.close(fd);
    }

    /// <summary>QEMU takes a region away before it gives it back with another size, while rings run in it.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_region_may_go_and_come_back_under_a_ring(int queue)
    {
        using VhostRig device = new(queue: queue);
        using GuestRig rig = new();
        RingDriver driver = DriverOf(rig, isPacked: false);
        using GuestSession guest = new(device.SocketPath, rig, driver, driver.FirstBase, queue: queue);
        GuestLoad load = new(rig, driver, VhostRig.ImageBytes, seed: 61);
        byte[] region = [.. new byte[8], .. GuestSession.Region(GuestRig.Places[0])];
        for (int i = 0; i < 50; i++)
        {
            load.Step(guest);
            load.Drain(guest); // a guest does not use memory that is not there
            Assert.Equal(0ul, guest.FrontEnd.Ask(UserRequest.RemoveMemoryRegion, region));
            Assert.Equal(0ul, guest.FrontEnd.Ask(UserRequest.AddMemoryRegion, region, rig.Fd));
        }
        Assert.True(load.Done > 100);
    }

    /// <summary>The other host is told nothing of requests under way: the answer that lets the
    /// guest go has to wait for them.</summary>
    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    [KnownFault]
    public void A_guest_does_not_move_before_its_last_requests_have_ended(bool isPacked, int queue)
    {
        using VhostRig device = new(queue: queue) { DrainNanos = Units.NanosPerMilli };
        using GuestRig rig = new();
        RingDriver driver = DriverOf(rig, isPacked);
        using GuestSession guest = new(device.SocketPath, rig, driver, driver.FirstBase, queue: queue);
        GuestLoad load = new(rig, driver, VhostRig.ImageBytes, seed: 81);
        GetStuck(device, guest, load);
        guest.BeginMove();
        _ = guest.StopRing(meanwhile: () =>
        {
            device.Until(() => device.Log.Contains("cannot move yet", StringComparison.Ordinal),
                "the time of other guests to be over");
            Assert.Equal(0, device.GivenBack);
            GoOn(device);
        });
        load.Reap();
        Assert.Equal(0, load.InFlight);
        Assert.Equal(1, device.GivenBack);
    }

    /// <summary>Its monitor ends, or the disk is taken away: the move has failed, and the guest finds its
    /// requests when it comes back.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_move_that_waits_can_be_given_up(bool isDiskTaken)
    {
        using VhostRig device = new() { DrainNanos = Units.NanosPerMilli };
        using GuestRig rig = new();
        RingDriver driver = DriverOf(rig, isPacked: false);
        GuestLoad load = new(rig, driver, VhostRig.ImageBytes, seed: 82);
        int inflight;
        using (GuestSession guest = new(device.SocketPath, rig, driver, driver.FirstBase))
        {
            inflight = guest.Inflight;
            GetStuck(device, guest, load);
            guest.BeginMove();
            guest.FrontEnd.Send((uint)UserRequest.GetVringBase, GuestSession.Pair(0, 0));
            device.Until(() => device.Log.Contains("cannot move yet", StringComparison.Ordinal), "the device to wait");
            if (isDiskTaken) { device.On(() => device.Session!.Close()); } else { guest.FrontEnd.Dispose(); }
            device.Until(() => device.Sessions == 0, "the session to end");
        }
        Assert.Equal(0, device.GivenBack);
        GoOn(device);
        using GuestSession again = new(device.SocketPath, rig, driver, 0, inflight);
        load.Drain(again);
        Assert.True(load.Model.AsSpan().SequenceEqual(device.Image.Data.AsSpan(0, VhostRig.ImageBytes)));
        _ = Libc.close(inflight);
    }

    /// <summary>The cluster does not answer, the guest is stopped and uses its memory for something else: what is
    /// written later is what it had asked for.</summary>
    [Fact]
    public void A_write_that_outlives_its_guest_writes_what_it_was_given()
    {
        using VhostRig device = new() { DrainNanos = Units.NanosPerMilli };
        using GuestRig rig = new();
        RingDriver driver = DriverOf(rig, isPacked: false);
        using GuestSession guest = new(device.SocketPath, rig, driver, driver.FirstBase);
        device.On(() => device.Image.IsStuck = true);
        const int At = 2 << 20;
        rig.Span(At, 16).Clear();
        rig.Span(At, 1)[0] = 1;
        rig.Span(At + 4096, 4096).Fill(0xAB);
        Assert.True(driver.TryAdd(0, [(At, 16, false), (At + 4096, 4096, false), (At + 8192, 1, true)]));
        guest.KickIfNeeded();
        device.Until(() => device.Image.Pending == 1, "the write to be under way");
        _ = guest.StopRing(); // it gives up waiting for it after a while
        rig.Span(At + 4096, 4096).Fill(0xCD);
        device.On(() =>
        {
            device.Image.IsStuck = false;
            device.Image.Kick();
        });
        device.Until(() => device.Device.Orphans == 0, "the write to end");
        Assert.Equal(-1, device.Image.Data.AsSpan(0, 4096).IndexOfAnyExcept((byte)0xAB));
    }

    /// <summary>The guest may go on at another host, which then repeats the request.</summary>
    [Fact]
    public void A_guest_of_a_shared_image_stops_only_after_its_requests()
    {
        using VhostRig device = new() { DrainNanos = Units.NanosPerMilli };
        device.Share();
        using GuestRig rig = new();
        RingDriver driver = DriverOf(rig, isPacked: false);
        using GuestSession guest = new(device.SocketPath, rig, driver, driver.FirstBase);
        device.On(() => device.Image.IsStuck = true);
        const int At = 2 << 20;
        rig.Span(At, 16).Clear();
        rig.Span(At, 1)[0] = 1;
        Assert.True(driver.TryAdd(0, [(At, 16, false), (At + 4096, 4096, false), (At + 8192, 1, true)]));
        guest.KickIfNeeded();
        device.Until(() => device.Image.Pending == 1, "the write to be under way");
        Thread cluster = new(() =>
        {
            Thread.Sleep(300);
            device.On(() => device.Image.IsStuck = false);
            device.On(device.Image.Kick);
        });
        _ = guest.StopRing(cluster.Start);
        int left = device.Device.Orphans;
        cluster.Join();
        Assert.Equal(0, left);
    }

    /// <summary>A page fault in such a file could hold up all disks of the core.</summary>
    [Fact]
    public void Memory_of_another_file_system_is_refused()
    {
        using VhostRig device = new();
        using FrontEnd front = new(device.SocketPath);
        front.Send((uint)UserRequest.SetProtocolFeatures, GuestSession.Words((ulong)UserFeatures.ReplyAck));
        int fd = Libc.open("/proc/version", Libc.O_CLOEXEC, 0);
        Assert.Equal(1ul, front.Ask(UserRequest.SetMemoryTable, GuestSession.MemoryTable(), fd, fd));
        Assert.Contains("memory-backend-memfd", device.Log, StringComparison.Ordinal);
        _ = Libc.close(fd);
    }

    /// <summary>Requests are under way, and the cluster does not answer.</summary>
    private static void GetStuck(VhostRig device, GuestSession guest, GuestLoad load)
    {
        device.On(() => device.Image.IsStuck = true);
        for (int i = 0; i < 8; i++) { _ = load.TrySubmit(); }
        guest.KickIfNeeded();
        device.Until(() => device.Image.Pending > 0, "requests to be under way");
    }

    private static int RunningRings(VhostRig device)
    {
        int rings = -1;
        device.On(() => rings = device.Session!.Describe().Rings);
        return rings;
    }

    private static void GoOn(VhostRig device) => device.On(() =>
    {
        device.Image.IsStuck = false;
        device.Image.Kick();
    });

    private static RingDriver DriverOf(GuestRig rig, bool isPacked) =>
        isPacked ? new PackedDriver(rig, 64, hasEventIndex: true) : new SplitDriver(rig, 64, hasEventIndex: true);

    /// <summary>Gives the device a connection for messages of its own.</summary>
    private static int ListenTo(GuestSession guest)
    {
        int* pair = stackalloc int[2];
        Assert.Equal(0, socketpair(Libc.AF_UNIX, Libc.SOCK_STREAM, 0, pair));
        Assert.Equal(0ul, guest.FrontEnd.Ask(UserRequest.SetBackendFd, [], pair[1]));
        _ = Libc.close(pair[1]);
        return pair[0];
    }

    /// <summary>Whether the device says that the configuration has changed.</summary>
    private static bool Hears(int backend, int milliseconds)
    {
        PollRequest poll = new() { Fd = backend, Events = (short)Libc.POLLIN };
        if (Libc.poll(&poll, 1, milliseconds) == 0) { return false; }
        uint* message = stackalloc uint[3];
        Assert.Equal(12, Libc.read(backend, message, 12));
        Assert.Equal((2u, 1u, 0u), (message[0], message[1], message[2]));
        return true;
    }

    private static long Capacity(GuestSession guest)
    {
        byte[] ask = new byte[12 + 60];
        ask[4] = 60;
        guest.FrontEnd.Send((uint)UserRequest.GetConfig, ask);
        byte[] config = guest.FrontEnd.Receive(UserRequest.GetConfig, out _);
        Assert.Equal(ask.Length, config.Length);
        return BinaryPrimitives.ReadInt64LittleEndian(config.AsSpan(12));
    }

    [System.Runtime.InteropServices.DllImport("libc")]
    private static extern int socketpair(int domain, int type, int protocol, int* pair);
}
