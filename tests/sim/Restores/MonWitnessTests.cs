using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Reports;
using Fastblock.Roles.Osd.Restores;
using Fastblock.Storage.Label;
using Fastblock.Tests.Sim.Cluster;
using Xunit;

namespace Fastblock.Tests.Sim.Restores;

/// <summary>A running shard judges the positions that the monitors show: the test plays the monitors.</summary>
public sealed class MonWitnessTests
{
    [Theory]
    [InlineData(10, false)] // a new leader, with an older position
    [InlineData(20, false)]
    [InlineData(30, false)] // the offer whose answer was lost
    [InlineData(25, true)] // told in a time that the machine has lost with its memory
    [InlineData(40, true)]
    public void Only_a_position_that_this_process_never_told_makes_it_a_copy(ulong shown, bool isCopy)
    {
        using OneShard world = new(seed: 1);
        world.Start();
        world.PutPool();
        MonWitness witness = new();
        witness.Add(world.Shard!, world.Shard!.Copies);
        witness.OnAnswer(new OsdPositions(), ReportAt(world, 20));
        witness.OnAnswer(Beat(witness, ReportAt(world, 20)).Positions, ReportAt(world, 20));
        OsdPositions answer = Beat(witness, ReportAt(world, 30)).Positions.Clone();
        Assert.Equal(answer, Beat(witness, ReportAt(world, 50)).Positions);

        answer.Shards[0].Batch = shown;
        world.Do(_ => witness.OnAnswer(answer, ReportAt(world, 50)));
        world.Sim.RunFor(Units.NanosPerSecond);
        world.CutPower();
        world.Start();

        Assert.Equal(isCopy ? PgAside.Restored : PgAside.None, world.Shard!.Pgs[0].Aside.Reason);
        Assert.Equal(isCopy ? 1U : 0U, Beat(witness, ReportAt(world, 60)).Restored);
    }

    [Fact]
    public void The_line_outlasts_an_older_version()
    {
        using OneShard world = new(seed: 1);
        world.Start();
        world.PutPool();
        world.Do(shard => shard.Copies.OnCopy(line: 3));
        world.Sim.RunFor(Units.NanosPerSecond);

        world.Do(shard => _ = shard.Layout.UpdateAsync(static old => old with { Runs = null }));
        world.Sim.RunFor(Units.NanosPerSecond);
        world.Restart();

        ShardRuns runs = world.Shard!.Copies.Own.Runs;
        Assert.Equal((1, 3U, 3U), (runs.Count, runs.Line, runs.Restored));
    }

    private static OsdHeartbeatRequest Beat(MonWitness witness, ShardReport?[] reports)
    {
        OsdHeartbeatRequest beat = new();
        witness.AddTo(beat, reports);
        return beat;
    }

    private static ShardReport?[] ReportAt(OneShard world, ulong batch) =>
    [
        new(0, true, [], 0, 0, 0)
        {
            Runs = world.Shard!.Copies.Own.Runs,
            Position = world.Shard.Copies.Own.Now with { Batch = batch },
        },
    ];
}
