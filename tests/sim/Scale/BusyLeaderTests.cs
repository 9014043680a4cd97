using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Mon;
using Fastblock.Tests.Sim.World;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Sim.Scale;

/// <summary>Goal: commands share commits, and renewals share a request that waits for none. Method: one monitor, which
/// gets many requests at once.</summary>
public sealed class BusyLeaderTests : IDisposable
{
    private const ControlStatus Ok = ControlStatus.StatusOk, Refused = ControlStatus.StatusPermission;

    private static readonly ByteString Owner = UuidBytes.ToBytes(MonWorld.Store(77));

    private readonly MonWorld _world = new(1, mons: 1) { HasKeys = true, Options = new() };
    private RenewalBatcher? _batcher;

    public BusyLeaderTests()
    {
        _world.StartAll();
        _ = _world.BootOsd();
        _world.NewPool(pgs: 4);
        _world.Sim.RunFor(10 * Units.NanosPerSecond);
    }

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Each_command_of_a_shared_commit_has_its_own_id_and_event()
    {
        ControlReply[] made = CreateAll(Enumerable.Range(0, 100).Select(i => $"i{i}"));
        Assert.Equal(100, made.Select(reply => reply.ImageCreateResult.Id).Distinct().Count());
        Assert.InRange(made.Select(reply => reply.Revision).Distinct().Count(), 1, 20);
        Assert.Equal(100, _world.Ask(new() { Events = new() }).EventsResult.Events.Count(one => one.Image != 0));
    }

    [Fact]
    public void A_name_is_given_once() =>
        Assert.Equal(3, CreateAll(["a", "b", "b", "c", "b", "c"]).Count(reply => reply.Status is Ok));

    [Fact]
    public void A_quota_holds_for_simultaneous_creations()
    {
        _ = _world.Ask(new() { PoolQuota = new() { Name = "vol", MaxProvisionedBytes = 3 * Units.MiB } });
        Assert.Equal(3, CreateAll(["a", "b", "c", "d", "e", "f"]).Count(reply => reply.Status is Ok));
    }

    [Fact]
    public void Renewals_pass_a_commit_that_hangs()
    {
        ImageRenewRequest[] renewals = [Own("a"), Own("b"), new(Own("c")) { Generation = 0 }];
        _ = Renew(renewals); // a reader begins singly
        _world.Mons[0].Host.Disks[0].Faults = new DiskFaults { IsHung = true };
        List<ControlReply> stuck = _world.Begin(Create("d"));
        _world.Sim.RunFor(10 * Units.NanosPerMilli);
        long requests = _world.Leader!.Server!.Counters.Requests;
        Assert.Equal([Ok, Ok, Ok], Renew(renewals));
        Assert.Equal([Ok], Renew(renewals[..1]));
        Assert.Equal((2, 0), (_world.Leader.Server.Counters.Requests - requests, stuck.Count));
    }

    [Fact]
    public void A_renewal_during_a_takeover_leaves_the_new_owner_alive()
    {
        ImageRenewRequest old = Own("a");
        ControlRequest Acquire(uint client) => new()
        {
            ImageAcquire = new()
            {
                Image = old.Image,
                Instance = UuidBytes.ToBytes(MonWorld.Store(client)),
                TakeOver = client == 1,
            },
        };
        List<ControlReply> taken = _world.Begin(Acquire(1));
        Assert.Equal([Ok], Renew([old]));
        _world.Require(() => taken.Count > 0, "the takeover");
        Assert.Equal(ErrorCode.InUse, _world.Ask(Acquire(2)).Code);
    }

    [Fact]
    public void A_client_has_four_acquisitions_under_way()
    {
        ControlReply[] made = CreateAll(Enumerable.Range(0, 50).Select(i => $"i{i}"));
        _world.Mons[0].Host.Disks[0].Faults = new DiskFaults { IsHung = true };
        long requests = _world.Leader!.Server!.Counters.Requests;
        List<ControlReply>[] boxes = Array.ConvertAll(made,
            one => _world.Begin(new() { ImageAcquire = new() { Image = one.ImageCreateResult.Id, Instance = Owner } }));
        _world.Sim.RunFor(100 * Units.NanosPerMilli);
        Assert.Equal(4, _world.Leader.Server.Counters.Requests - requests);
        _world.Mons[0].Host.Disks[0].Faults = new DiskFaults();
        _world.Require(() => Array.TrueForAll(boxes, box => box is [{ Status: Ok }]), "all grants", seconds: 2);
    }

    [Fact]
    public void A_slow_leader_gets_one_acquisition_at_a_time_until_it_is_fast_again()
    {
        ControlReply[] made = CreateAll(Enumerable.Range(0, 24).Select(i => $"i{i}"));
        Assert.Equal([4, 1, 4], [SentDuringHang(..4, 1500), SentDuringHang(4..14, 100), SentDuringHang(14.., 100)]);

        long SentDuringHang(Range images, long millis)
        {
            _world.Mons[0].Host.Disks[0].Faults = new DiskFaults { IsHung = true };
            long before = _world.Leader!.Server!.Counters.Requests;
            List<ControlReply>[] boxes = Array.ConvertAll(made[images], one =>
                _world.Begin(new() { ImageAcquire = new() { Image = one.ImageCreateResult.Id, Instance = Owner } }));
            _world.Sim.RunFor(millis * Units.NanosPerMilli);
            long sent = _world.Leader.Server.Counters.Requests - before;
            _world.Mons[0].Host.Disks[0].Faults = new DiskFaults();
            _world.Require(() => Array.TrueForAll(boxes, box => box is [{ Status: Ok }]), "all grants", seconds: 2);
            return sent;
        }
    }

    [Fact]
    public void Many_opens_share_their_question_for_the_newest_map()
    {
        (long requests, int done) = (_world.Leader!.Server!.Counters.Requests, 0);
        for (int i = 0; i < 100; i++) { _world.Seat.Do(() => CatchUpAsync().Start()); }
        _world.Require(() => done == 100, "all answers", seconds: 1);

        // The first four were sent before the other callers began, and so do not count for them.
        Assert.InRange(_world.Leader.Server.Counters.Requests - requests, 5, 8);

        async ReactorTask CatchUpAsync()
        {
            if (await _world.Client.CatchUpAsync(Units.NanosPerSecond) is Ok) { done++; }
        }
    }

    [Fact]
    public void Only_a_single_renewal_ends_an_owner() => Assert.Equal([Ok, Ok, Refused],
        Renew([Own("a"), Own("of-several-writers", shares: true), new(Own("c")) { Generation = 1 }]));

    [Fact]
    public void An_owner_that_a_batch_ends_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.FastRenewalFences, "Equal", Only_a_single_renewal_ends_an_owner);

    [Fact]
    public void Each_renewal_of_a_batch_needs_its_right()
    {
        ImageRenewRequest[] renewals = [Own("a"), Own("b"), new(Own("c")) { Generation = 0 }];
        (SimSeat, MonClient) vm = MonKeysTests.NewClient(_world, "vm", 0,
            new() { Level = AuthLevel.Write, Pool = "vol", Image = "a" },
            new() { Level = AuthLevel.Read, Pool = "vol", Image = "b" });
        _ = Renew(renewals, vm);
        Assert.Equal([Ok, Refused, Refused], Renew(renewals, vm));
    }

    private static ControlRequest Create(string name) =>
        new() { ImageCreate = new() { Pool = "vol", Name = name, SizeBytes = Units.MiB } };

    private ControlReply[] CreateAll(IEnumerable<string> names)
    {
        List<List<ControlReply>> boxes = [.. names.Select(name => _world.Begin(Create(name)))];
        _world.Require(() => boxes.TrueForAll(box => box.Count > 0), "all answers");
        return [.. boxes.Select(box => box[0])];
    }

    /// <param name="shares">True for one of several writers, whose renewals no batch grants.</param>
    private ImageRenewRequest Own(string name, bool shares = false)
    {
        ulong id = _world.Ask(Create(name)).ImageCreateResult.Id;
        if (shares) { Assert.Equal(Ok, _world.Ask(new() { ImageWriters = new() { Image = id, Writers = 2 } }).Status); }
        ImageAcquireRequest acquire = new() { Image = id, Instance = Owner, Shares = shares };
        ulong generation = _world.Ask(new() { ImageAcquire = acquire }).ImageAcquireResult.Generation;
        return new() { Image = id, Instance = Owner, Generation = generation };
    }

    private List<ControlStatus> Renew(ImageRenewRequest[] renewals, (SimSeat, MonClient)? asker = null)
    {
        (SimSeat seat, MonClient client) = asker ?? (_world.Seat, _world.Client);
        RenewalBatcher batcher = _batcher ??= new(seat.Reactor, client);
        List<ControlStatus> outcomes = [];
        seat.Do(() => RunAsync().Start());
        _world.Require(() => outcomes.Count == renewals.Length, "the renewals");
        return outcomes;

        async ReactorTask RunAsync()
        {
            long deadline = seat.Reactor.NowNanos + Units.NanosPerSecond;
            foreach (ReactorTask<ControlReply> reply in
                Array.ConvertAll(renewals, one => batcher.RenewAsync(one, deadline, mayShare: true)))
            {
                outcomes.Add((await reply).Status);
            }
        }
    }
}
