using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Storage.Objects;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Cluster.Scenarios;

/// <summary>One replica after the other is made to hold wrong contents that match their checksums
/// (<see cref="WrongCopy"/>). First under load, at an OSD that only follows: what the repair does meets writes of the
/// same blocks. Then without clients, at any OSD, leaders among them, while others die and come back. Each time a scrub
/// must make all replicas the same, with the contents that clients wrote.</summary>
internal sealed class DifferenceScenario : ClusterScenario
{
    private readonly OsdNode _follower;
    private bool _isOver;
    private int _made;

    public DifferenceScenario(SimWorld world) : base(world, Shape)
    {
        _follower = Osds[world.Prng.Below(Osds.Count)];
    }

    /// <summary>A difference counts only when the object keeps still for two marks: so clients rest, and then all of
    /// them write at once. A repair is slow enough to meet that.</summary>
    public override bool IsQuiet => World.Now % (600 * Units.NanosPerMilli) > 200 * Units.NanosPerMilli;

    /// <summary>Wrong contents with the right checksums are right for whoever reads them there.</summary>
    public override bool MayReadFollowers => false;

    public override long ScrubBytesPerSecond => 2 * Units.MiB;

    public override string Describe() => $"{base.Describe()}; {_made} wrong copies";

    private static ClusterDraw Shape(ClusterDraw draw) => draw.WithSmallEntries() with
    {
        Replicas = 3,
        EmptyOneOsd = false,
        LossyFrames = false,
        TroubleNanos = Math.Min(draw.TroubleNanos, 8 * Units.NanosPerSecond),
    };

    protected override void MakeTrouble()
    {
        World.RunFor(4 * Units.NanosPerSecond); // each PG is led by whom the map wants
        MakeWrongSoon();
        RewriteSoon();
        World.RunFor(Draw.TroubleNanos);
        _isOver = true;
    }

    /// <summary>Only where the OSD does not lead, nor ever will: a leader's wrong
    /// contents are given to clients.</summary>
    private void MakeWrongSoon() => World.Schedule(World.Prng.Between(50, 700) * Units.NanosPerMilli, () =>
    {
        if (_isOver) { return; }
        // A move may make the OSD a leader, and copy its wrong contents to a new member.
        bool isSettled = Leaders().TrueForAll(one => one.Pg.Info is { IsSettled: true });
        foreach ((OsdNode osd, PgReplica pg) in isSettled ? Leaders() : [])
        {
            if (osd == _follower || pg.Info is null || pg.Info.PreferredLeader.Value != osd.Id) { continue; }
            if (World.Prng.Below(Leaders().Count) == 0) { MakeWrong(_follower, pg.Id); }
            RequestScrub(osd, pg);
        }
        MakeWrongSoon();
    });

    /// <summary>Blocks that clients write at this moment are logged once more as they are: whatever comes when,
    /// that must change nothing.</summary>
    private void RewriteSoon() => World.Schedule(World.Prng.Between(1, 20) * Units.NanosPerMilli, () =>
    {
        if (_isOver) { return; }
        RewriteSoon();
        List<(OsdNode Osd, PgReplica Pg)> leaders = Leaders();
        if (IsQuiet || leaders.Count == 0) { return; }
        (OsdNode osd, PgReplica pg) = leaders[World.Prng.Below(leaders.Count)];
        foreach (OsdShard shard in osd.Server!.Shards)
        {
            if (!shard.TryGetPg(pg.Id, out PgReplica? its) || its != pg) { continue; }
            osd.Host.Process!.Seats[shard.Index].Do(() =>
            {
                List<(ObjectId Object, int Block, BlockSource Place)> logged = WrongCopy.ListLogged(shard, pg);
                if (logged.Count == 0) { return; }
                (ObjectId target, int block, BlockSource place) = logged[World.Prng.Below(logged.Count)];
                pg.Writes.RewriteAsync(target, block, new BlockRewrite(place.Crc, [shard.Identity.Id])).Forget();
            });
        }
    });

    private void MakeWrong(OsdNode osd, PgId id)
    {
        foreach (OsdShard shard in osd.Server!.Shards)
        {
            if (!shard.TryGetPg(id, out PgReplica? pg) || pg.Group is not { IsRecovering: false }) { continue; }
            osd.Host.Process!.Seats[shard.Index].Do(() =>
            {
                string what = WrongCopy.Make(World.Prng, osd.Disk, shard, pg);
                if (what.Length == 0) { return; }
                _made++;
                Note(osd.Host, $"wrong copy in pg {id}: {what}");
            });
        }
    }

    protected override void Settle()
    {
        EndWork();
        RequireRepair();
        for (int round = 0; round < 3; round++)
        {
            OsdNode wrong = Osds[World.Prng.Below(Osds.Count)];
            foreach ((_, PgReplica pg) in Leaders())
            {
                if (World.Prng.Below(2) == 0) { MakeWrong(wrong, pg.Id); }
            }
            World.RunFor(Units.NanosPerMilli);
            // The checksum pages then say the same as the wrong contents, and a restart does not help.
            if (World.Prng.Below(2) == 0) { BringHome(wrong); }
            if (World.Prng.Below(2) == 0)
            {
                KillSoon(Osds[World.Prng.Below(Osds.Count)]);
                ScrubAll();
                World.RunFor(3 * Units.NanosPerSecond); // it may have come too late for that
            }
            RequireRepair();
        }
        ReadAllBack();
        AwaitEqualReplicas();
    }

    /// <summary>In the middle of scrubs and repairs.</summary>
    private void KillSoon(OsdNode osd) => World.Schedule(World.Prng.Between(1, 1500) * Units.NanosPerMilli, () =>
    {
        osd.Host.Kill();
        World.Schedule(World.Prng.Between(1, 1000) * Units.NanosPerMilli, osd.Start);
    });

    /// <summary>A scrub compares those who vote when it reaches an object. So first the PGs are where the map wants
    /// them: a wrong copy in a replica that is still joining would be found by the next pass only.</summary>
    private void RequireRepair()
    {
        Await("every PG where it should be", () => Leaders().Count == Draw.PgCount
            && Leaders().TrueForAll(one => one.Pg.Info is { IsSettled: true }), 60 * Units.NanosPerSecond, State);
        ScrubAll();
        AwaitEqualReplicas();
        foreach (OsdShard shard in Shards())
        {
            foreach (PgReplica pg in shard.Pgs)
            {
                Require(shard.Scrubs.DifferentIn(pg.Id) == 0,
                    $"osd.{shard.Identity.Id.Value} still says that replicas of pg {pg.Id} differ");
            }
        }
    }
}
