using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Life;

/// <summary>The monitors as a witness of positions, and their marks of old copies and diverged replicas.</summary>
public sealed class RestoredOsdTests
{
    private readonly MonFixture _mon = new MonFixture(shards: 2).WithOsds(3).WithPool(pgs: 1);

    private PgInfo Pg => _mon.Map.Pgs.Single();

    [Fact]
    public void Positions_replace_only_those_that_the_OSD_has_seen()
    {
        Assert.Equal(At(run: 7, 10), Offer(At(run: 7, 10), replaces: new OsdPositions()));
        Assert.Equal(At(run: 7, 20), Offer(At(run: 7, 20), replaces: At(run: 7, 10)));
        // a reverted machine that has written on
        Assert.Equal(At(run: 7, 20), Offer(At(run: 7, 30), replaces: At(run: 7, 10)));
        OsdPositions oneShard = new() { Shards = { new ShardPosition { Run = 7, Batch = 40 } } };
        Assert.Equal(At(run: 7, 20), Offer(oneShard, replaces: At(run: 7, 20)));
    }

    [Fact]
    public void A_new_run_is_stored_at_once_and_its_progress_now_and_then()
    {
        _ = Offer(At(run: 7, 10), replaces: new OsdPositions());
        Settle();
        _ = Offer(At(run: 7, 20), replaces: At(run: 7, 10));
        Assert.False(_mon.Tick());
        _mon.Now += 10 * Units.NanosPerSecond;
        _mon.ReportAll();
        Settle();
        Assert.Equal(At(run: 7, 20), OfNewLeader());
        _ = Offer(At(run: 8, 21), replaces: At(run: 7, 20));
        Settle();
        Assert.Equal(At(run: 8, 21), OfNewLeader());
    }

    [Fact]
    public void The_positions_of_a_removed_OSD_are_forgotten()
    {
        _ = _mon.WithOsds(1);
        OsdHeartbeatRequest beat = _mon.HeartbeatOf(3);
        (beat.Positions, beat.ReplacesPositions) = (At(run: 7, 10), new OsdPositions());
        Assert.NotEmpty(_mon.Do(new ControlRequest { OsdHeartbeat = beat }).OsdHeartbeatResult.Positions.Shards);
        _ = _mon.Do(new ControlRequest { OsdStop = new() { Id = 3, DeviceUuid = beat.DeviceUuid, Boots = 1 } });
        _ = _mon.Do(new ControlRequest { OsdMark = new() { Ids = { 3u } } });
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(new ControlRequest { OsdRemove = new() { Id = 3 } }).Status);
        Settle();
        Assert.Empty(_mon.Facts.Witness.Of(new OsdId(3)).Shards);
    }

    [Fact]
    public void The_warning_lasts_until_it_is_cleared_and_comes_again_with_the_next_copy()
    {
        TellRestored(line: 1);
        _mon.Facts.Reset(_mon.Now);
        Assert.True(_mon.HasHealth("OSD_RESTORED"));
        _ = _mon.Do(new ControlRequest { OsdMark = new OsdMarkRequest { ClearRestored = { 1u } } });
        TellRestored(line: 1);
        Assert.False(_mon.HasHealth("OSD_RESTORED"));
        Assert.All(_mon.Map.Osds, osd => Assert.True(osd.In));
        TellRestored(line: 2);
        Assert.True(_mon.HasHealth("OSD_RESTORED"));
    }

    [Fact]
    public void A_discard_does_not_count_for_a_replica_that_diverges_later()
    {
        TellDiverged(id: 5);
        _ = _mon.Do(new ControlRequest { PgRecover = new PgRecoverRequest { Pg = Pg.Id.Value, Discard = true } });
        TellDiverged(id: 5);
        Assert.False(_mon.HasHealth("PG_DIVERGED"));
        TellDiverged(id: 6);
        Assert.True(_mon.HasHealth("PG_DIVERGED"));
        Assert.Equal((6UL, false), Pg.Diverged.Select(replica => (replica.Id, replica.IsDiscarded)).Single());
    }

    [Fact]
    public void The_OSD_of_a_diverged_replica_is_not_removed_unasked()
    {
        OsdHeartbeatRequest beat = TellDiverged(id: 5);
        OsdStopRequest stop = new() { Id = beat.Id, DeviceUuid = beat.DeviceUuid, Boots = beat.Boots };
        _ = _mon.Do(new ControlRequest { OsdStop = stop });
        Assert.True(_mon.HasHealth("PG_DIVERGED"));
        OsdRemoveRequest remove = new() { Id = beat.Id, Force = true };
        Assert.Contains("diverged", _mon.Do(new ControlRequest { OsdRemove = remove }).Text,
            StringComparison.Ordinal);
        remove.AllowDataLoss = true;
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(new ControlRequest { OsdRemove = remove }).Status);
        Assert.False(_mon.HasHealth("PG_DIVERGED"));
    }

    private static OsdPositions At(ulong run, ulong batch) => new()
    {
        Shards = { new ShardPosition { Run = run, Batch = batch }, new ShardPosition { Run = run + 100, Batch = 1 } },
    };

    private OsdPositions Offer(OsdPositions positions, OsdPositions replaces)
    {
        OsdHeartbeatRequest beat = _mon.HeartbeatOf(1);
        (beat.Positions, beat.ReplacesPositions) = (positions, replaces);
        return _mon.Do(new ControlRequest { OsdHeartbeat = beat }).OsdHeartbeatResult.Positions;
    }

    private OsdPositions OfNewLeader()
    {
        _mon.Facts.Reset(_mon.Now);
        return _mon.Do(new ControlRequest { OsdBoot = MonFixture.BootOf(1) }).OsdBootResult.Positions;
    }

    private void TellRestored(uint line)
    {
        OsdHeartbeatRequest beat = _mon.HeartbeatOf(1);
        beat.Restored = line;
        _ = _mon.Do(new ControlRequest { OsdHeartbeat = beat });
        Settle();
    }

    /// <summary>A follower reports its replica as diverged.</summary>
    private OsdHeartbeatRequest TellDiverged(ulong id)
    {
        OsdHeartbeatRequest beat = _mon.HeartbeatOf((Pg.PreferredLeader.Value + 1) % 3);
        (beat.Pgs[0].Role, beat.Pgs[0].Aside, beat.Pgs[0].AsideId) = (PgRole.Lost, PgAside.Diverged, id);
        _ = _mon.Do(new ControlRequest { OsdHeartbeat = beat });
        Settle();
        return beat;
    }

    private void Settle()
    {
        for (int i = 0; _mon.Tick(); i++) { Assert.InRange(i, 0, 10); }
    }
}
