using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Restores;
using Xunit;
using static Fastblock.Tests.Sim.Forks.ForkBench;

namespace Fastblock.Tests.Sim.Forks;

/// <summary>Goal: a split loses no write and no replica, whatever a replica misses of it. Method: a
/// <see cref="ForkBench"/> is stopped at the moment in question.</summary>
public sealed class ForkTests
{
    [Fact]
    public void Each_half_serves_its_own_objects_and_knows_the_old_requests()
    {
        using ForkBench bench = new(osds: 3);
        bench.Write(Given);
        bench.Split(2);
        Assert.Contains(bench.Leader.Lines!, line => line.Contains("serves after a pause", StringComparison.Ordinal));

        Assert.Equal(DataStatus.WrongPg, bench.Answer(bench.Send(bench.Leader, 0, DataOp.Read, Given)));
        Assert.Equal(DataStatus.WrongPg, bench.Answer(bench.Send(bench.LeaderOf(1), 1, DataOp.Write, Kept)));
        Assert.Equal(DataStatus.WrongPg,
            bench.Answer(bench.Send(bench.Followers[0], 0, DataOp.Read, Given, flags: DataFlags.AnyReplica)));
        Assert.Equal(DataStatus.Ok, bench.Answer(bench.Send(bench.LeaderOf(1), 1, DataOp.Write, Given, Given + 1)));
        bench.RequireRest();
    }

    [Fact]
    public void A_follower_without_the_map_logs_a_split()
    {
        using ForkBench bench = new(osds: 3);
        OsdNode deaf = bench.Followers[0];
        bench.World.Network.Cut(bench.Mons[0].Host, deaf.Host);
        bench.SplitUntilLogged(deaf);
        Assert.False(OnePg.ShardOf(deaf).Map.TryGetPg(Id(1), out _));
    }

    [Fact]
    public void A_write_that_is_logged_behind_the_split_changes_nothing()
    {
        using ForkBench bench = new(osds: 1);
        bench.SplitUntilLogged(bench.Leader);
        Assert.Equal(DataStatus.WrongPg, bench.Answer(bench.Send(bench.Leader, 0, DataOp.Write, Given)));
        bench.CutPowerAndCheck(bench.Leader);
        bench.Leader.Start();
        bench.RequireRest();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_power_cut_after_any_request_to_the_device_loses_nothing(bool lendsPages)
    {
        int resumed = 0;
        for ((int requests, bool isOver) = (1, false); !isOver; requests++)
        {
            using ForkBench bench = new(osds: 1, lendsPages);
            OsdNode osd = bench.Leader;
            long end = osd.Disk.ServedCount + requests;
            bench.BeginSplit(2);
            bench.Until("the cut is due",
                () => (isOver = On(osd, 1) is { IsServing: true }) || osd.Disk.ServedCount >= end);
            bench.CutPowerAndCheck(osd);
            osd.Start();
            resumed += bench.WasUnfinished ? 1 : 0;
            _ = bench.LeaderOf(1);
            bench.Write(Given);
            bench.RequireAllWritten();
            bench.CutPowerAndCheck(osd);
        }
        Assert.True(resumed > 0, "no cut has met an unfinished fork");
    }

    [Fact]
    public void A_child_clears_the_end_of_a_cut_before_its_pool_has_doubled()
    {
        using ForkBench bench = new(osds: 3);
        ImageAcquireRequest owner = new()
        {
            Image = 1,
            Instance = UuidBytes.ToBytes(bench.ClusterUuid),
        };
        _ = bench.Admin.Command("acquire", new ControlRequest { ImageAcquire = owner }); // else nothing is cut
        _ = bench.Admin.Command("release",
            new ControlRequest { ImageRelease = new() { Image = 1, Instance = owner.Instance, Generation = 1 } });
        bench.Followers[0].Host.Kill(); // the monitors wait a while for its child
        bench.BeginSplit(2);
        _ = bench.LeaderOf(1);
        foreach (long bytes in (long[])[(Given * ObjectBytes) + Units.SectorBytes, (Given + 1) * ObjectBytes])
        {
            ImageResizeRequest resize = new() { Pool = "vol", Name = "image0", SizeBytes = bytes, AllowShrink = true };
            _ = bench.Admin.Command("image resize", new ControlRequest { ImageResize = resize });
        }
        Assert.True(bench.Read(Given).Count(value => value != 0) == Units.SectorBytes, "the cut has left data");
    }

    /// <summary>The leader is gone when the follower returns, so both PGs need it.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_replica_that_needs_a_state_transfer_forks_first(bool hasEntry)
    {
        using ForkBench bench = new(osds: 3);
        OsdNode late = bench.Followers[0];
        bench.TurnLogsOver();
        if (hasEntry)
        {
            bench.SplitUntilLogged(late);
            bench.Until("the follower has the entry", () => On(late, 0)!.Group is { } own
                && own.VotesAs.Index == own.LastIndex);
        }
        late.Host.Kill();
        bench.Split(2);
        bench.TurnLogsOver();
        bench.Leader.Host.Kill();
        late.Start();
        bench.Until("the follower forks", () => On(late, 1) is not null);
        Assert.Equal(hasEntry, !On(late, 1)!.Group!.IsRecovering);
        Assert.False(late.Lines!.Exists(line => line.Contains("should hold a replica", StringComparison.Ordinal)),
            "the child was reported as lost");
        bench.Write(Given);
        bench.Leader.Start();
        bench.RequireRest();
        Assert.InRange(OnePg.ShardOf(late).Counters.RecoveredObjects, 1, 2);
    }

    [Fact]
    public void A_replica_that_joins_repeats_no_split_and_one_that_was_replaced_goes()
    {
        using ForkBench bench = new(osds: 4);
        OsdNode gone = bench.Followers[0], spare = bench.Osds.Single(osd => On(osd, 0) is null);
        gone.Host.Kill();
        bench.Split(2);
        _ = bench.Admin.Command("osd out", new ControlRequest { OsdMark = new() { Ids = { gone.Id!.Value } } });
        bench.Until("the spare OSD joins", () => On(spare, 0) is { IsWhole: true } pg
            && pg.Group!.Members.IsVoter(OnePg.ShardOf(spare).Self));
        Assert.False(spare.Lines!.Exists(line => line.Contains("has split off", StringComparison.Ordinal)),
            "a new replica has forked");
        bench.Split(8);
        gone.Start();
        bench.Until("the old replica is deleted",
            () => gone.IsStarted && OnePg.ShardOf(gone) is { Pgs.Count: 0, Objects.HeldBytes: 0 });
        bench.RequireRest();
    }

    [Fact]
    public void A_survivor_that_missed_the_split_continues_both_halves()
    {
        using ForkBench bench = new(osds: 3);
        OsdNode survivor = bench.Followers[0];
        bench.World.RunFor(Units.NanosPerSecond);
        survivor.Host.Kill();
        bench.Split(2);
        foreach (OsdNode osd in (OsdNode[])[bench.Leader, bench.Followers[1]]) { osd.Host.Kill(); }
        survivor.Start();
        foreach (OsdNode osd in bench.Osds.Where(osd => osd != survivor))
        {
            _ = bench.Admin.Command("osd rm",
                new ControlRequest { OsdRemove = new() { Id = osd.Id!.Value, Force = true, AllowDataLoss = true } });
        }
        for (uint pg = 0; pg < 2; pg++)
        {
            _ = bench.Admin.Command("pg recover",
                new ControlRequest { PgRecover = new() { Pg = Id(pg).Value, From = survivor.Id!.Value } });
            _ = bench.LeaderOf(pg);
        }
        bench.RequireAllWritten();
        bench.CutPowerAndCheck(survivor);
    }

    [Fact]
    public void A_follower_without_room_gets_its_child_from_the_others()
    {
        using ForkBench bench = new(osds: 3, lendsPages: false);
        OsdNode full = bench.Followers[0];
        Fill(full);
        bench.Split(2);
        bench.Until("the follower forks", () => On(full, 1) is { IsDurable: true });
        Assert.True(On(full, 1)!.Group!.IsRecovering);
        bench.CutPowerAndCheck(full);
        full.Start();
        bench.RequireRest();
    }

    [Fact]
    public void A_lone_replica_without_room_serves_and_splits_later()
    {
        using ForkBench bench = new(osds: 1, lendsPages: false);
        Fill(bench.Leader);
        bench.BeginSplit(2);
        bench.World.RunFor(3 * Units.NanosPerSecond);
        bench.RequireAllWritten();
        bench.CutPowerAndCheck(bench.Leader);
        bench.Leader.Start();
        _ = bench.LeaderOf(1);
        bench.RequireRest();
    }

    /// <summary>Two OSDs and the monitor go back to before the splits. The third OSD comes late.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Replicas_that_have_split_and_diverged_can_be_chosen_or_given_up(bool areChosen)
    {
        using ForkBench bench = new(osds: 3);
        List<ISimNode> restored = [.. bench.Followers, bench.Mons[0]];
        bench.World.RunFor(Units.NanosPerSecond);
        List<byte[]?[]> copies = restored.ConvertAll(node => node.Host.Disks[0].Copy());
        bench.Split(4);
        if (areChosen) { bench.Write(Given); }
        bench.World.RunFor(3 * Units.NanosPerSecond); // the witnesses hear of it
        bench.Admin.Stop();
        bench.Leader.Host.CutPower();
        foreach ((ISimNode node, byte[]?[] copy) in restored.Zip(copies))
        {
            node.Host.CutPower();
            node.Host.Disks[0].PutBack(copy);
            if (node is OsdNode osd) { osd.WasRestored = true; }
        }
        restored.ForEach(node => node.Start());
        bench.World.RunFor(8 * Units.NanosPerSecond);
        bench.Leader.Start();
        RestoreOperator admin = new(bench);
        admin.AwaitCode("PG_DIVERGED");
        admin.AwaitMonitors();
        bench.World.RunFor(10 * Units.NanosPerSecond);
        if (areChosen) { admin.Recover(bench.Leader); } else { admin.Discard(); }
        admin.AwaitHealth(areChosen ? ["PG_DATA_LOSS_ACCEPTED"] : []);
        bench.Admin.Start();
        bench.Until("the map arrives", () => bench.Admin.Map.PgCount > 0);
        bench.RequireRest();
    }

    [Fact]
    public void A_pool_that_is_removed_during_a_fork_leaves_nothing()
    {
        using ForkBench bench = new(osds: 3);
        OsdNode slow = bench.Followers[0];
        bench.BeginSplit(2);
        bench.Until("the fork is recorded",
            () => ForkRecord.TryLoad(OnePg.ShardOf(slow).Kv, Id(0), out ForkRecord record) && record.Child is not null);
        slow.Disk.Faults.IsHung = true;
        _ = bench.Admin.Command("image rm",
            new ControlRequest { ImageRemove = new() { Pool = "vol", Name = "image0" } });
        _ = bench.Admin.Command("pool rm", new ControlRequest { PoolRemove = new() { Name = "vol" } });
        bench.Until("the OSD has heard of it", () => !OnePg.ShardOf(slow).Map.TryGetPool(Id(0).Pool, out PoolInfo? _));
        slow.Disk.Faults.IsHung = false;
        bench.Until("nothing is left", () => bench.Osds.Select(OnePg.ShardOf)
            .All(shard => shard is { Pgs.Count: 0, Objects.HeldBytes: 0 } && shard.Kv.DataBytesOf((byte)'p') == 0));
    }

    [Fact]
    public void These_tests_notice_the_defects()
    {
        Action halves = Each_half_serves_its_own_objects_and_knows_the_old_requests;
        _ = Defect.MustBeNoticed(SabotageKind.SplitServesOldRange, "WrongPg", halves);
        _ = Defect.MustBeNoticed(SabotageKind.ForkWithoutSessions, "UnknownSession", halves);
        _ = Defect.MustBeNoticed(SabotageKind.WriteBehindSplit, "WrongPg",
            A_write_that_is_logged_behind_the_split_changes_nothing);
        _ = Defect.MustBeNoticed(SabotageKind.CutByPoolCount, "has left data",
            A_child_clears_the_end_of_a_cut_before_its_pool_has_doubled);
        _ = Defect.MustBeNoticed(SabotageKind.JoinUnderParent, "reported as lost",
            () => A_replica_that_needs_a_state_transfer_forks_first(hasEntry: false));
        _ = Defect.MustBeNoticed(SabotageKind.TransferDropsChild, "the follower forks",
            () => A_replica_that_needs_a_state_transfer_forks_first(hasEntry: false));
        _ = Defect.MustBeNoticed(SabotageKind.JoinerForks, "has forked",
            A_replica_that_joins_repeats_no_split_and_one_that_was_replaced_goes);
    }
}
