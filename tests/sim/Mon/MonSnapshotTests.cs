using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Mon;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Mon.Backups;
using Fastblock.Tests.Unit.Mon.Snapshots;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>Rounds on three monitors. The world's client owns two images, and answers as their gates.</summary>
public sealed class MonSnapshotTests
{
    [Fact]
    public void A_round_needs_no_tick_and_no_repeated_request()
    {
        using MonWorld world = Start(seed: 1, tickNanos: 3600 * Units.NanosPerSecond);
        _ = world.Ask(SnapFixture.Create("first", 1)); // waits until all monitors are known
        world.RequireConverged();
        MonServer leader = world.Leader!.Server!;
        (ulong revision, long requests) = (leader.Store.Revision, leader.Counters.Requests);
        ControlReply reply = world.Ask(SnapFixture.Create("s", 1, 2));
        Assert.Equal((revision + 1, revision + 3), (reply.SnapshotListResult.Id, reply.Revision));
        Assert.Equal(3, leader.Counters.Requests - requests); // the command, "held" and "raised"
    }

    /// <summary>The leader dies when it has applied this many steps, before the command has its answer.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_request_that_is_repeated_after_a_change_of_leader_takes_one_snapshot(int steps)
    {
        for (ulong seed = 1; seed <= 3; seed++)
        {
            using MonWorld world = Start(seed, new MonOptions().TickNanos);
            world.KeepOsdReporting();
            MonNode first = world.Leader!;
            ControlRequest request = SnapFixture.Create("s", 1, 2);
            List<ControlReply> replies = world.Begin(request);
            world.Require(() => first.Server!.Store.Map.Images.First().Snapshots is var of
                && (of.Taken > 0 ? 3 : of.IsRaising ? 2 : of.IsHolding ? 1 : 0) == steps, $"step {steps}");
            first.CutPower();
            Assert.Empty(replies);
            world.Require(() => replies.Count > 0, "the answer");
            Assert.Equal(ControlStatus.StatusOk, replies[0].Status);
            first.Start();
            world.RequireConverged();
            ClusterMap map = first.Server!.Store.Map;
            Assert.All(map.Images, image => Assert.Equal([replies[0].SnapshotListResult.Id], image.Snapshots.Live));
            Assert.Equal(2, map.Snapshots.Count);
        }
    }

    [Fact]
    public void The_job_of_a_plan_goes_on_under_another_leader()
    {
        using MonWorld world = Start(seed: 3, new MonOptions().TickNanos);
        world.KeepOsdReporting();
        ulong repo = world.Ask(SeriesFixture.NewRepo("vault")).Revision;
        PlanRecord plan = new() { Repo = repo, Image = 1, Rules = SeriesFixture.Rules() };
        Assert.Equal("", world.Ask(new() { PlanChange = new() { Plan = plan } }).Text);
        MonNode first = world.Leader!;
        world.Require(() => first.Server!.Store.Backups.Series.Count == 1, "the series");
        WorkPollRequest poll = new() { Worker = Gates.Instance, MaxJobs = 1 };
        SeriesRecord job = world.Ask(new() { WorkPoll = poll }).WorkPollResult.Jobs.Single().Series;
        List<ControlReply> replies = world.Begin(new() { SeriesSnapshot = new() { Series = job.Id, Turn = job.Turn } });
        world.Require(() => first.Server!.Store.Map.Snapshots.Count == 1, "the snapshot");
        first.CutPower();
        world.Require(() => replies.Count > 0, "the answer");
        JobDone done = new() { State = new(), Snapshot = replies[0].SnapshotListResult.Id };
        Assert.Equal("", world.Ask(new() { JobStep = new() { Series = job.Id, Turn = job.Turn, Done = done } }).Text);
        first.Start();
        world.RequireConverged();
        Assert.Equal(done.Snapshot, first.Server!.Store.Backups.Series[job.Id].Base.Id);
        Assert.Equal([done.Snapshot], first.Server.Store.Map.Images.First().Snapshots.Live);
    }

    private static MonWorld Start(ulong seed, long tickNanos)
    {
        MonWorld world = new(seed, mons: 3);
        world.Options = world.Options with { TickNanos = tickNanos };
        world.StartAll();
        _ = world.BootOsd();
        world.NewPool(pgs: 4);
        _ = world.Ask(world.Heartbeat());
        for (ulong id = 1; id <= 2; id++)
        {
            _ = world.Ask(new() { ImageCreate = new() { Pool = "vol", Name = $"i{id}", SizeBytes = Units.MiB } });
            ImageAcquireRequest own =
                new() { Image = id, Instance = Gates.Instance };
            Assert.Equal(ControlStatus.StatusOk, world.Ask(new() { ImageAcquire = own }).Status);
        }
        world.Client.AddListener(new Gates(world.Client));
        return world;
    }

    private sealed class Gates(MonClient client) : IMapListener
    {
        public static ByteString Instance { get; } = UuidBytes.ToBytes(MonWorld.Store(9));

        public void OnMapChanged(ClusterMap map, MapDelta delta) => AnswerAsync(map).Start();

        private async ReactorTask AnswerAsync(ClusterMap map)
        {
            GatesRequest request = new() { Instance = Instance };
            request.Reports.AddRange(map.Images.Where(image => image.Snapshots.IsInRound).Select(image => new GateReport
            {
                Image = image.Id.Value,
                Id = Math.Max(image.Snapshots.Hold, image.Snapshots.Stamp),
                Step = image.Snapshots.IsHolding ? GateStep.Held : GateStep.Raised,
                Generation = image.OwnerGeneration,
            }));
            if (request.Reports.Count == 0) { return; }
            _ = await client.RequestAsync(new() { Gates = request }, Units.NanosPerSecond);
        }
    }
}
