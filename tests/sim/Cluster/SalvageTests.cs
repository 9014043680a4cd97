using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Goal: a PG whose only replica lost a part of its log goes on with what is readable, and never with wrong
/// data. Method: see <see cref="SalvageWorld"/>.</summary>
public sealed class SalvageTests
{
    private const int Seeds = 24;

    [Fact]
    [Reaches("osd: blocks that may be lost marked")]
    [Reaches("osd: large write lost to another object")]
    [Reaches("osd: replica without its records opened again")]
    public void A_pg_goes_on_from_its_only_replica_after_damage_to_the_log()
    {
        for (ulong seed = 1; seed <= Seeds; seed++) { Run(seed); }
    }

    [Fact]
    public void A_lost_block_that_reads_as_zeros_is_noticed()
    {
        Sabotage.Use(SabotageKind.LostBlocksUnmarked);
        try
        {
            bool isNoticed = false;
            for (ulong seed = 1; seed <= Seeds && !isNoticed; seed++)
            {
                try { Run(seed); }
                catch (SimFailure failure)
                {
                    isNoticed = failure.Message.Contains("never written there", System.StringComparison.Ordinal);
                }
            }
            Assert.True(isNoticed);
        }
        finally { Sabotage.Use(SabotageKind.None); }
    }

    /// <summary>The records of objects and what the log's cleaner copies are in there, too.</summary>
    [Fact]
    public void No_single_block_of_the_log_costs_anything()
    {
        for (ulong seed = 31; seed < 36; seed++)
        {
            using SalvageWorld world = new(seed);
            world.Work(200);
            world.World.Do(shard => shard.SharedLog.CleanOnce());
            world.World.Sim.RunFor(2 * Units.NanosPerSecond);
            world.DamageSingly();
            Assert.True(!world.IsDamaged, string.Join("\n", world.World.LogLines));
            Assert.Equal((0, 0), world.Check(world.ReadAll()));
        }
    }

    /// <summary>The replica is damaged at work, so it has applied its entries before. All of them are readable.
    /// </summary>
    [Fact]
    public void A_move_home_during_the_salvage_keeps_the_newest_blocks()
    {
        using SalvageWorld world = new(41);
        world.Overwrite(times: 50);
        world.Restart(kill: true); // entries in the log's cache would be applied without a pause
        world.World.Disk.Faults.ReadDelayNanos = Units.NanosPerMilli;
        world.World.Do(shard =>
        {
            shard.Host.OnEntryLost(OneShard.Pg, 1);
            MoveAsync(shard).Forget();
        });
        world.Recover(crashes: 0);
        Dictionary<(uint, int), uint?> read = world.ReadAll();
        Assert.True(read[(0, 0)] is not null && world.Check(read).Old == 0, "the block has lost its newest contents");
        world.CheckStore();

        static async ReactorTask MoveAsync(OsdShard shard)
        {
            await shard.Reactor.Delay(25 * Units.NanosPerMilli);
            _ = await shard.Mover.MoveHomeInTurnAsync(OneShard.Pg);
        }
    }

    [Fact]
    public void Older_blocks_that_move_home_are_noticed() => Defect.MustBeNoticed(SabotageKind.SalvagedOverNewerBlocks,
        "newest contents", A_move_home_during_the_salvage_keeps_the_newest_blocks);

    [Fact]
    public void Reads_that_fail_now_and_then_cost_no_entry()
    {
        for (ulong seed = 53; seed < 57; seed++)
        {
            Assert.True(Salvage(seed, isFlaky: false).SequenceEqual(Salvage(seed, isFlaky: true)),
                "failed reads have changed the contents");
        }

        static Dictionary<(uint, int), uint?> Salvage(ulong seed, bool isFlaky)
        {
            using SalvageWorld world = new(seed);
            world.Work(100);
            world.Damage();
            if (!world.IsDamaged) { return []; }
            int reads = 0;
            world.World.Disk.Faults.FailsRead = _ => isFlaky && ++reads < 20 && reads % 3 == 0;
            world.Recover(crashes: 0);
            world.World.Disk.Faults.FailsRead = null;
            return world.ReadAll();
        }
    }

    [Fact]
    public void An_entry_that_is_given_up_at_once_is_noticed() => Defect.MustBeNoticed(SabotageKind.SalvageReadsOnce,
        "changed the contents", Reads_that_fail_now_and_then_cost_no_entry);

    [Fact]
    public void Objects_are_saved_although_the_log_has_lost_their_whole_group()
    {
        for (ulong seed = 61; seed < 69; seed++)
        {
            using SalvageWorld world = new(seed);
            world.Work(100);
            uint zeros = Crc32C.Compute(new byte[Units.BlockBytes]);
            KeyValuePair<(uint, int), uint?>[] stored = [.. world.ReadAll().Where(block => block.Value != zeros)];
            world.LoseGroup();
            world.World.Sim.RunFor(3 * Units.NanosPerSecond);
            Assert.True(world.World.Reports[^1].Pgs.Single() is { Remains: true, Incarnation: 7 }, "nothing is left");
            world.Recover(crashes: (int)(seed % 4));
            Assert.Equal(stored, world.ReadAll().Where(block => block.Value is not null));
            world.Work(60);
            world.Restart(kill: true);
            Assert.Equal(0, world.Check(world.ReadAll()).Old);
            world.CheckStore();
        }
    }

    [Fact]
    public void Objects_that_count_for_nothing_are_noticed() => Defect.MustBeNoticed(
        SabotageKind.ObjectsWithoutLogIgnored, "nothing is left",
        Objects_are_saved_although_the_log_has_lost_their_whole_group);

    [Fact]
    public void A_snapshot_has_errors_or_older_data_but_no_newer_data_and_no_false_zeros()
    {
        int[] snapshots = [1, 2, 3, 4];
        int old = 0;
        for (ulong seed = 71; seed < 71 + Seeds; seed++)
        {
            using SalvageWorld world = new(seed);
            world.Work(100);
            foreach (int _ in snapshots)
            {
                world.TakeSnapshot();
                world.Work(50);
            }
            world.Damage();
            if (!world.IsDamaged) { continue; }
            world.Recover(crashes: (int)(seed % 4));
            List<Dictionary<(uint, int), uint?>> read = [.. snapshots.Select(world.ReadAll)];
            foreach (int id in snapshots) { old += world.Check(read[id - 1], id).Old; }
            world.Work(60);
            world.Restart(kill: true);
            Assert.All(snapshots, id => Assert.Empty(world.ReadAll(id).Except(read[id - 1])));
            world.CheckStore();
        }
        Assert.True(old > 0, "no seed shows the known fault of older data");
    }

    [Fact]
    public void False_zeros_in_a_snapshot_are_noticed() => Defect.MustBeNoticed(SabotageKind.LostBlockKeptAsHole,
        "never written there", A_snapshot_has_errors_or_older_data_but_no_newer_data_and_no_false_zeros);

    /// <param name="isLogged">True if the log has the cut, and has lost only what followed.</param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Blocks_beyond_a_lost_cut_are_errors_and_not_zeros(bool isLogged)
    {
        for (ulong seed = 1; seed <= 6; seed++)
        {
            using SalvageWorld world = new(seed);
            for (uint obj = 0; obj < 3; obj++) { world.Change(PgOpKind.Write, obj, first: 0, blocks: 32); }
            int snapshot = seed % 2 == 0 ? 1 : 0, edge = isLogged ? 0 : 10;
            if (snapshot > 0) { world.TakeSnapshot(); }
            world.Overwrite(times: 1);
            if (isLogged) { world.Cut(objects: 1); }
            world.World.Do(shard => shard.Host.OnEntryLost(OneShard.Pg, 1));
            world.World.Sim.RunFor(Units.NanosPerSecond);
            world.CutInMapBytes = (4 * Units.MiB) + (edge * Units.BlockBytes) + (isLogged ? 0 : Units.SectorBytes);
            world.Recover(crashes: (int)(seed % 4));
            world.Restart(kill: true);
            world.World.Sim.RunFor(Units.NanosPerSecond);
            const int All = SalvageWorld.Objects * SalvageWorld.BlocksUsed;
            Assert.Equal((All - 32 - edge, 0), world.Check(world.ReadAll()));
            if (snapshot > 0) { Assert.Equal((All - 96, 0), world.Check(world.ReadAll(snapshot), snapshot)); }
            world.Change(PgOpKind.Write, obj: 3, first: 0, blocks: 1);
            Assert.NotNull(world.ReadAll()[(3, 0)]);
            world.CheckStore();
        }
    }

    /// <summary>The sessions know of three entries behind the log's end. The salvage runs twice.</summary>
    [Fact]
    public void A_lost_tail_is_logged_once()
    {
        using SalvageWorld world = new(1);
        world.Overwrite(times: 2);
        world.World.Do(shard =>
        {
            shard.Host.OnEntryLost(OneShard.Pg, 1);
            world.Pg.Sessions.SkipTo(world.Pg.Group!.LastIndex.Value + 3);
            SalvageAsync().Forget();
        });
        world.World.Sim.RunFor(Units.NanosPerSecond);
        world.Recover(crashes: 0);
        Assert.Contains("entries (3)", Assert.Single(world.World.LogLines,
            line => line.Contains("skips", System.StringComparison.Ordinal)), System.StringComparison.Ordinal);

        async ReactorTask SalvageAsync() => _ = await world.Pg.SalvageAsync();
    }

    private static void Run(ulong seed)
    {
        using SalvageWorld world = new(seed);
        world.Work(300);
        for (int round = 0; round < 2; round++)
        {
            world.Damage();
            if (world.IsDamaged) { break; }
            world.Work(20); // nothing was lost
        }
        if (!world.IsDamaged) { return; }
        world.Recover(crashes: (int)(seed % 4));
        Dictionary<(uint, int), uint?> read = world.ReadAll();
        _ = world.Check(read);
        world.CheckStore();
        world.Settle(read);
        world.Work(60);
        Assert.Equal(0, world.Check(world.ReadAll()).Old);
        world.Restart(kill: true);
        Assert.Equal(0, world.Check(world.ReadAll()).Old);
        world.CheckStore();
    }
}
