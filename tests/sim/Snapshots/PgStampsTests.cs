using System;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.Harness;
using Xunit;
using static Fastblock.Tests.Unit.Client.ChangeGateTests;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>Goal: the stamps that a leader logs put each change into the right snapshots, whatever its client knows.
/// Method: one shard, whose map and client the test plays. Each write fills block 0 with its sequence.</summary>
public sealed class PgStampsTests : IDisposable
{
    private readonly OneShard _world = new(21);
    private readonly OneClient _client;
    private ulong _epoch = 30;
    private ulong _tag = 100;

    public PgStampsTests()
    {
        _client = new OneClient(_world);
        Assert.Equal(DataStatus.Ok, Write(1));
    }

    private PgReplica Pg => _world.Shard!.Pgs[0];
    private ulong Applied => Pg.Sessions.Find(OneClient.Image.Id)!.Stamp;

    public void Dispose() => _world.Dispose();

    [Fact]
    public void The_first_stamp_outlasts_a_power_cut()
    {
        Show(Taken(20));
        Assert.Equal(DataStatus.Ok, Write(2));
        _world.CutPower();
        _world.Start();
        _world.Require(() => Pg.IsServing, "the PG serves");
        Assert.Equal(20UL, Applied);
    }

    [Fact]
    public void A_change_without_a_stamp_follows_the_snapshots_of_the_map()
    {
        Show(Taken(20));
        _ = Write(2);
        Assert.True(Read(20) == 1, "the snapshot has a later write");
    }

    [Fact]
    public void A_late_write_does_not_change_what_was_read()
    {
        Show(Taken(20));
        Assert.Equal(1, Read(20));
        Show(ImageSnapshots.None); // as with a next leader whose map is old
        _ = Write(2);
        Show(Taken(20));
        Assert.True(Read(20) == 1, "the snapshot has changed");
    }

    /// <summary>A writer that the map names may have changes on their way, until this PG has closed its session.
    /// </summary>
    [Theory]
    [InlineData(false, 1, DataStatus.Again)]
    [InlineData(true, 1, DataStatus.Ok)]
    [InlineData(true, 2, DataStatus.Again)]
    public void A_snapshot_is_served_at_once_only_after_its_last_writer(bool isClosed, ulong newest, object expected)
    {
        if (isClosed) { Assert.Equal(DataStatus.Ok, Ask(_client.Close)); }
        _client.Generation = newest;
        Show(Taken(20));
        _client.Generation = 0;
        Assert.Equal(expected, Ask((shard, tag) => _client.Read(shard, tag, 1), stamp: 20));
        _world.Require(() => Applied == 20, "the stamp is logged in any case");
    }

    [Fact]
    public void A_read_before_the_last_writer_is_noticed() => Defect.MustBeNoticed(SabotageKind.UnopenedWriterIgnored,
        "Again", () => A_snapshot_is_served_at_once_only_after_its_last_writer(true, 2, DataStatus.Again));

    [Fact]
    public void A_merge_that_is_overtaken_by_a_read_of_a_snapshot_stays_out_of_it()
    {
        _world.Do(shard =>
        {
            _world.Disk.Faults = new DiskFaults { SlowFactor = 10_000 };
            _client.Write(shard, 2, Units.SectorBytes);
            _world.Disk.Faults = new DiskFaults();
        });
        Show(Taken(20));
        Assert.Equal(1, Read(20));
        _world.Require(() => _client.Answers.ContainsKey(3), "the merge ends");
        Assert.True(Read(20) == 1, "the snapshot has changed");
    }

    /// <summary>The owner has not raised its stamp yet, so its answered write belongs to the snapshot.</summary>
    [Fact]
    public void An_early_reader_keeps_no_write_out()
    {
        Show(Raising(20) with { Hold = 0 });
        _ = Read(20);
        _ = Write(2);
        Show(Taken(20));
        Assert.True(Read(20) == 2, "the snapshot lacks a write");
    }

    [Fact]
    public void A_leader_that_ignores_its_map_is_noticed() => Defect.MustBeNoticed(SabotageKind.TakenIgnored,
        "a later write", A_change_without_a_stamp_follows_the_snapshots_of_the_map);

    [Fact]
    public void A_read_without_a_stamp_is_noticed() => Defect.MustBeNoticed(SabotageKind.SnapshotReadWithoutStamp,
        "has changed", A_late_write_does_not_change_what_was_read);

    [Fact]
    public void A_stamp_from_the_arrival_is_noticed() => Defect.MustBeNoticed(SabotageKind.StampChosenOnArrival,
        "has changed", A_merge_that_is_overtaken_by_a_read_of_a_snapshot_stays_out_of_it);

    [Fact]
    public void A_read_within_the_round_is_noticed() => Defect.MustBeNoticed(SabotageKind.SnapshotReadBeforeTaken,
        "lacks a write", An_early_reader_keeps_no_write_out);

    [Fact]
    public void A_stamp_beyond_the_map_counts_only_without_monitors()
    {
        Show(Taken(20));
        _world.Shard!.OnHeartbeat(long.MaxValue);
        _client.Epoch = new Epoch(99);
        Assert.Equal((DataStatus.Ok, 20UL), (Write(2, stamp: 25), Applied)); // the map knows that there is no 25
        Assert.Equal((DataStatus.Again, 20UL), (Write(3, stamp: 99), Applied));
        _world.Shard.OnHeartbeat(long.MinValue);
        Assert.Equal((DataStatus.Ok, 99UL), (Write(3, stamp: 99), Applied));
    }

    [Theory]
    [InlineData(15, 99, DataStatus.NoSuchSnapshot)]
    [InlineData(25, 30, DataStatus.NoSuchSnapshot)]
    [InlineData(90, 99, DataStatus.Again)]
    public void Only_a_map_that_can_know_denies_a_snapshot(ulong id, ulong asked, object status)
    {
        Show(Taken(20));
        Assert.Equal(status, Pg.Stamps.Admit(OneClient.Image.Id, id, new Epoch(asked)));
    }

    [Fact]
    public void A_leader_holds_new_changes_until_it_has_logged_the_stamp()
    {
        Show(Holding(20) with { LeadersHold = true });
        AwaitReport(GateStep.Held);
        Assert.Equal((DataStatus.Ok, DataStatus.Again, 1), (Write(1), Write(2), Read(0)));
        Show(Raising(20) with { LeadersHold = true });
        AwaitReport(GateStep.Raised);
        Assert.Equal((20UL, DataStatus.Ok), (Applied, Write(2)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_hold_that_ran_out_or_never_began_is_broken(bool hasBegun)
    {
        if (hasBegun)
        {
            Show(Holding(20) with { LeadersHold = true });
            AwaitReport(GateStep.Held);
            Assert.Equal(DataStatus.Again, Write(2));
            _world.Sim.RunFor(Units.NanosPerSecond);
            Assert.Equal(DataStatus.Ok, Write(2));
        }
        Show(Raising(20) with { LeadersHold = true });
        _world.Sim.RunFor(Units.NanosPerSecond);
        Assert.Equal(GateStep.Broken, _world.GateReports[^1].Step);
    }

    private void AwaitReport(GateStep step) => _world.Require(() => _world.GateReports.Exists(
        report => (report.Id, report.Step, report.Term) == (20, step, Pg.Group!.Term.Value)), $"the report {step}");

    private void Show(ImageSnapshots snapshots) => _world.Do(shard => OneClient.PutImage(shard,
        OneClient.Image with { Snapshots = snapshots, OwnerGeneration = _client.Generation }, _epoch++));

    private DataStatus Write(ulong sequence, ulong stamp = 0) =>
        Ask((shard, tag) => _client.Write(shard, sequence, Units.BlockBytes, tag: tag), stamp);

    /// <returns>The first byte; -1 if the PG does not serve the snapshot.</returns>
    private int Read(ulong snapshot)
    {
        for (int attempt = 0; attempt < 100; attempt++)
        {
            DataStatus status = Ask((shard, tag) => _client.Read(shard, tag, 1), snapshot);
            if (status == DataStatus.Ok) { return _client.LastData[0]; }
            _world.Sim.RunFor(Units.NanosPerMilli);
        }
        return -1;
    }

    private DataStatus Ask(Action<OsdShard, ulong> send, ulong stamp = 0)
    {
        _client.Stamp = stamp;
        _world.Do(shard => send(shard, ++_tag));
        _world.Require(() => _client.Answers.ContainsKey(_tag), "the request is answered");
        return _client.Answers[_tag];
    }
}
