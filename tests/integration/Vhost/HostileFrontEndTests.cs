using System;
using System.IO;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Vhost.Block;
using Fastblock.Roles.Vhost.Memory;
using Fastblock.Roles.Vhost.Session;
using Fastblock.Tests.Unit.Vhost;
using Xunit;

namespace Fastblock.Tests.Integration.Vhost;

/// <summary>Goal: a front end that talks nonsense is sent away or refused, and the next one finds its disk as it was.
/// Method: a table of wrong messages, then noise; after each a guest uses the disk.</summary>
public sealed class HostileFrontEndTests
{
    private static readonly GuestRegionPlace Good = GuestRig.Places[0];

    private sealed record Case(string Name, Action<FrontEnd, GuestRig> Do)
    {
        /// <summary>The front end has gone already.</summary>
        public bool EndsItself => Name is "half a header" or "a payload that never comes";
    }

    private static readonly Case[] Cases =
    [
        new("no message at all", (f, _) => f.SendRaw("GET / HTTP/1.1\r\n\r\n"u8)),
        new("half a header", (f, _) =>
        {
            f.SendRaw([1, 0, 0, 0, 1]);
            f.Dispose();
        }),
        new("another version", (f, _) => f.SendRaw(FrontEnd.Message(1, 2, 0, []))),
        new("the longest payload", (f, _) => f.SendRaw(FrontEnd.Message(5, 1, uint.MaxValue, []))),
        new("a payload that never comes", (f, _) =>
        {
            f.SendRaw(FrontEnd.Message(5, 1, 264, []));
            f.Dispose();
        }),
        new("an unknown request", (f, _) => f.Send(999, [])),
        new("more descriptors than there may be",
            (f, r) => f.Send(5, GuestSession.MemoryTable(), [.. Enumerable.Repeat(r.Fd, 20)])),
        new("features that were not offered", (f, _) => f.Send(2, GuestSession.Words(ulong.MaxValue))),
        new("protocol features that were not offered", (f, _) => f.Send(16, GuestSession.Words(ulong.MaxValue))),
        new("no features at all", (f, _) => f.Send(2, [])),
        new("a memory table without regions that it counts", (f, r) => f.Send(5, GuestSession.Words(8), r.Fd)),
        new("a memory table of too many regions", (f, _) => f.Send(5, GuestSession.Words(uint.MaxValue))),
        new("fewer descriptors than regions", (f, r) => f.Send(5, GuestSession.MemoryTable(), r.Fd)),
        new("memory of a socket", (f, _) => AddRegion(f, Good, SocketFd())),
        new("a log in a file that can shrink", (f, _) => f.Send(6, GuestSession.Words(4096, 0), FileFd())),
        new("memory behind the end of its file",
            (f, r) => AddRegion(f, Good with { FileOffset = GuestRig.Bytes }, r.Fd)),
        new("memory longer than its file", (f, r) => AddRegion(f, Good with { SizeBytes = 1UL << 40 }, r.Fd)),
        new("memory of no bytes", (f, r) => AddRegion(f, Good with { SizeBytes = 0 }, r.Fd)),
        new("memory at half a page", (f, r) => AddRegion(f, Good with { FileOffset = 512 }, r.Fd)),
        new("memory that wraps in the file",
            (f, r) => AddRegion(f, Good with { FileOffset = ulong.MaxValue - 4095 }, r.Fd)),
        new("memory that wraps in the guest",
            (f, r) => AddRegion(f, Good with { GuestAddress = ulong.MaxValue - 4095 }, r.Fd)),
        new("memory that wraps in the process",
            (f, r) => AddRegion(f, Good with { UserAddress = ulong.MaxValue - 4095 }, r.Fd)),
        new("memory over other memory", (f, r) =>
        {
            AddRegion(f, Good, r.Fd);
            AddRegion(f, Good with { GuestAddress = Good.GuestAddress + 4096 }, r.Fd);
        }),
        new("memory without a descriptor", (f, _) => f.Send(37, [.. new byte[8], .. GuestSession.Region(Good)])),
        new("memory removed that is not there", (f, _) => f.Send(38, [.. new byte[8], .. GuestSession.Region(Good)])),
        new("a queue that is not there", (f, _) => f.Send(8, GuestSession.Pair(BlkDevice.MaxQueues, 16))),
        new("the last possible queue", (f, _) => f.Send(11, GuestSession.Pair(uint.MaxValue, 0))),
        new("a ring of no places", (f, _) => f.Send(8, GuestSession.Pair(0, 0))),
        new("a ring too long", (f, _) => f.Send(8, GuestSession.Pair(0, 32768))),
        new("a kick before anything else", (f, _) => Kick(f)),
        new("a ring of three", (f, r) => Ring(f, r, 3, RingDriver.DescriptorsAt)),
        new("a ring outside of the memory", (f, r) => Ring(f, r, 16, -4096)),
        new("a ring at an odd place", (f, r) => Ring(f, r, 16, 1)),
        new("a ring across the end of the memory", (f, r) => Ring(f, r, 16, GuestRig.RegionBytes - 64)),
        new("kicks by nothing", (f, _) => f.Send(12, GuestSession.Words(0))),
        new("calls by nothing", (f, _) => f.Send(13, GuestSession.Words(0))),
        new("calls by a file", (f, _) => f.Send(13, GuestSession.Words(0), FileFd())),
        new("kicks by a file", (f, _) => f.Send(12, GuestSession.Words(0), FileFd())),
        new("half a question for the configuration", (f, _) => f.Send(24, GuestSession.Pair(0, 60))),
        new("another capacity", (f, _) => f.Send(25, [.. GuestSession.Pair(0, 8), 0, 0, 0, 0, 1, 2, 3, 4, 5, 6, 7, 8])),
        new("an in-flight area for nobody", (f, _) => f.Send(31, new byte[20])),
        new("an in-flight area too short",
            (f, _) => f.Send(32, [.. GuestSession.Words(4096, 0), 64, 0, 0, 4], SharedFile.TryCreate("short", 4096))),
        new("a log without a descriptor", (f, _) => f.Send(6, GuestSession.Words(4096, 0))),
        new("a log behind the end of its file", (f, r) => f.Send(6, GuestSession.Words(1UL << 40, 0), r.Fd)),
    ];

    public static TheoryData<string> Names() => [.. Cases.Select(one => one.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_wrong_message_ends_its_session_and_no_other(string name)
    {
        using VhostRig device = new();
        using GuestRig rig = new();
        using FrontEnd front = new(device.SocketPath);
        Case wrong = Cases.Single(one => one.Name == name);
        wrong.Do(front, rig);
        if (!wrong.EndsItself) { front.UntilClosed(); }
        device.Until(() => device.Sessions == 0, "the session to end");
        UseDisk(device);
    }

    [Theory]
    [InlineData(250, 60)]
    [InlineData(0, uint.MaxValue)]
    [InlineData(uint.MaxValue, 1)]
    public void Configuration_that_is_not_there_has_no_bytes(uint offset, uint size)
    {
        using VhostRig device = new();
        using FrontEnd front = new(device.SocketPath);
        front.Send((uint)UserRequest.GetConfig, [.. GuestSession.Pair(offset, size), 0, 0, 0, 0]);
        Assert.Empty(front.Receive(UserRequest.GetConfig, out _));
        front.Send((uint)UserRequest.GetConfig, [.. GuestSession.Pair(0, 60), 0, 0, 0, 0, .. new byte[60]]);
        Assert.Equal(72, front.Receive(UserRequest.GetConfig, out _).Length);
    }

    /// <summary>Messages that exist, with contents that are almost right.</summary>
    [Fact]
    public void Noise_from_a_front_end_hurts_nobody_else()
    {
        using VhostRig device = new();
        MakeNoise(device, new Prng(91), 40_000);
        device.Until(() => device.Sessions == 0, "all sessions to end");
        UseDisk(device);
    }

    private static void MakeNoise(VhostRig device, Prng prng, int rounds)
    {
        using GuestRig rig = new();
        for (int round = 0; round < rounds; round++)
        {
            // Unlike a controller, the rig serves all connections at once, each with a descriptor of this process.
            if (round % 200 == 199) { device.Until(() => device.Sessions == 0, "the sessions so far to end"); }
            using FrontEnd front = new(device.SocketPath);
            if (prng.Below(2) == 0) { front.Send(5, GuestSession.MemoryTable(), rig.Fd, rig.Fd); }
            for (int i = 0; i < 20; i++)
            {
                ulong[] words = new ulong[prng.Below(8)];
                for (int k = 0; k < words.Length; k++)
                {
                    words[k] = prng.Below(5) switch
                    {
                        0 => (ulong)prng.Below(4),
                        1 => GuestRig.UserOf(prng.Below(GuestRig.Bytes)),
                        2 => 1UL << prng.Below(64),
                        3 => (ulong)prng.Below(1024) << 32,
                        _ => prng.Next(),
                    };
                }
                // An answer that nobody reads would wait for ever: those few bytes always fit.
                int[] descriptors = [.. Enumerable.Repeat(rig.Fd, prng.Below(3))];
                front.Send((uint)prng.Below(42), GuestSession.Words(words), descriptors);
            }
            front.Dispose();
        }
    }

    /// <summary>All that a guest and its monitor can do wrong, again and again, while another disk of the same core
    /// works: that one does not notice.</summary>
    [Fact]
    public void A_disk_is_used_while_the_one_beside_it_gets_nonsense()
    {
        using VhostRig good = new();
        using VhostRig bad = new(beside: good);
        using Neighbour neighbour = new(good);
        for (int round = 0; round < 3; round++)
        {
            foreach (Case one in Cases)
            {
                using GuestRig rig = new();
                using FrontEnd front = new(bad.SocketPath);
                one.Do(front, rig);
                if (!one.EndsItself) { front.UntilClosed(); }
            }
            neighbour.MustGoOn();
            foreach (HostileRing ring in HostileRings.Split) { Break(bad, ring, isPacked: false); }
            foreach (HostileRing ring in HostileRings.Packed) { Break(bad, ring, isPacked: true); }
            neighbour.MustGoOn();
            MakeNoise(bad, new Prng((ulong)round), 1000);
            neighbour.MustGoOn();
        }
        bad.Until(() => bad.Sessions == 0, "all sessions to end");
        neighbour.Finish();
        Assert.Equal("", good.Log);
        UseDisk(bad);
    }

    private static void Break(VhostRig device, HostileRing ring, bool isPacked)
    {
        using GuestRig rig = new();
        RingDriver driver = isPacked ? new PackedDriver(rig, 64, hasEventIndex: true)
            : new SplitDriver(rig, 64, hasEventIndex: true);
        using GuestSession guest = new(device.SocketPath, rig, driver, driver.FirstBase);
        ring.Do(driver, rig);
        guest.Kick();
        if (ring.End == HostileEnd.DiskStops)
        {
            guest.FrontEnd.UntilClosed();
            return;
        }
        while (!driver.TryTake(out _, out _))
        {
            if (driver.TrySleep()) { guest.WaitForCall(); }
        }
    }

    private static void UseDisk(VhostRig device)
    {
        using GuestRig rig = new();
        SplitDriver driver = new(rig, 64, hasEventIndex: true);
        using GuestSession guest = new(device.SocketPath, rig, driver, driver.FirstBase);
        Assert.True(
            driver.TryAdd(7, [(1 << 20, 16, false), ((1 << 20) + 4096, 4096, true), ((1 << 20) + 8192, 1, true)]));
        guest.KickIfNeeded();
        int token;
        while (!driver.TryTake(out token, out _))
        {
            if (driver.TrySleep()) { guest.WaitForCall(); }
        }
        Assert.Equal(7, token);
        Assert.Equal(0, rig.Span((1 << 20) + 8192, 1)[0]);
    }

    private static void AddRegion(FrontEnd front, GuestRegionPlace place, int fd) =>
        front.Send(37, [.. new byte[8], .. GuestSession.Region(place)], fd);

    private static void Kick(FrontEnd front)
    {
        front.Send(18, GuestSession.Pair(0, 1));
        front.Send(12, GuestSession.Words(0), Libc.eventfd(0, Libc.EFD_CLOEXEC));
    }

    private static void Ring(FrontEnd front, GuestRig rig, uint size, int descriptorsAt)
    {
        front.Send(5, GuestSession.MemoryTable(), rig.Fd, rig.Fd);
        front.Send(8, GuestSession.Pair(0, size));
        ulong descriptors = unchecked(GuestRig.UserOf(0) + (ulong)descriptorsAt);
        front.Send(9, GuestSession.Words(0, descriptors, GuestRig.UserOf(RingDriver.DeviceAt),
            GuestRig.UserOf(RingDriver.DriverAt), 0));
        Kick(front);
    }

    private static int SocketFd() => Libc.socket(Libc.AF_UNIX, Libc.SOCK_STREAM | Libc.SOCK_CLOEXEC, 0);

    private static int FileFd()
    {
        string path = Path.GetTempFileName();
        File.WriteAllBytes(path, new byte[GuestRig.Bytes]);
        int fd = Libc.open(path, Libc.O_RDWR | Libc.O_CLOEXEC, 0);
        File.Delete(path);
        return fd;
    }
}
