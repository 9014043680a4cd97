using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Cluster.Scenarios;

/// <summary>One or two of three OSDs have a smaller device than the other. Clients write all over images that fit on no
/// small one until they are told that there is no space; a small OSD is away for a while, so that the others get ahead
/// of it; then everything is trimmed. After that every replica must have all of the log, however full its device was
/// when it came by: a trim makes room only where it arrives, and with two small OSDs nothing is committed without one
/// of them. In one of four seeds the small OSD is a fourth one, which becomes full while PGs move to it.</summary>
internal sealed partial class SmallOsdScenario(SimWorld world) : ClusterScenario(world, Shape)
{
    private int _zeroPercent = 5;
    private bool _wasOneAway;

    public override int ZeroPercent => _zeroPercent;

    /// <summary>At the end little may be left: it must fit on the small ones.</summary>
    public override int ZeroSectors(int drawn) => _zeroPercent < 80 ? drawn : 32 * drawn;

    private static ClusterDraw Shape(ClusterDraw draw) => draw.WithSmallEntries() with
    {
        Osds = 3,
        Replicas = 3,
        Shards = 1,
        PgCount = IsOneAdded(draw) || IsFlooded(draw) ? 4 : Math.Min(draw.PgCount, 4),
        Images = 1,
        ObjectBytes = 4u << 20,
        ImageBytes = 48 * Units.MiB,
        LogBytes = 24 * Units.MiB,
        MaxOps = 4096,
        Depth = IsFlooded(draw) ? 64 : 4 + draw.Depth,
        PauseMillis = IsFlooded(draw) ? 300 : draw.PauseMillis,
        LeastReserveBytes = IsFlooded(draw) ? 768 * Units.KiB : draw.LeastReserveBytes,
        MaxSectors = IsFlooded(draw) ? 8 : 250, // large writes would leave the client no buffer for answers
        ReadPercent = 20,
        TakeOverPerMillion = 0,
        KillClients = false,
        EmptyOneOsd = false,
        LossyFrames = false,
        SmallOsds = IsOneAdded(draw) ? 0 : 1 + (draw.Depth % 2),
        SmallDiskBytes = (38 + draw.Depth) * Units.MiB,
    };

    private static bool IsOneAdded(ClusterDraw draw) => draw.Depth % 4 == 0;

    /// <summary>True if two OSDs are small, and the writes under way need more than their reserve.</summary>
    private static bool IsFlooded(ClusterDraw draw) => draw.Depth % 4 == 3;

    protected override void BeginWork()
    {
        // Leaders hear late that one is full: only its grants limit what is on its way by then.
        for (int i = 0; i < Draw.SmallOsds; i++) { SlowDown(Osds[i], Millis(50, 150)); }
        WatchSmallOnes();
        base.BeginWork();
    }

    private void WatchSmallOnes() => World.Schedule(10 * Units.NanosPerMilli, () =>
    {
        // A splitter may strike, too. The others then need a small one, whatever it has granted.
        if (_wasOneAway || Draw.SmallOsds == 0 || !Osds.All(osd => osd.IsStarted)) { return; }
        for (int i = 0; i < Draw.SmallOsds; i++)
        {
            Require(!OnePg.ShardOf(Osds[i]).Objects.IsOverbooked, "an OSD that answers got more than it has room for");
        }
        WatchSmallOnes();
    });

    /// <summary>Anywhere: every write takes a unit of its own.</summary>
    public override long HotSpot(ImageHistory image, int spot) => World.Prng.Between(0, image.SectorCount - 1);

    protected override void MakeTrouble()
    {
        if (Draw.SmallOsds > 0) { LetSmallOnesFallBehind(); } else { FillOneThatIsAdded(); }
        _zeroPercent = 80; // nothing but discards and reads from now on
        World.RunFor(Millis(6000, 8000));
        Await("what is left fits on the small ones", IsLittleLeft, 60 * Units.NanosPerSecond, State);
    }

    /// <summary>True if a small OSD can hold the data of the large one beside half its reserve, which a replica that
    /// catches up leaves free.</summary>
    private bool IsLittleLeft()
    {
        if (Draw.SmallOsds == 0) { return true; }
        if (!Osds[0].IsStarted || !Osds[^1].IsStarted) { return false; }
        OsdShard small = OnePg.ShardOf(Osds[0]);
        return OnePg.ShardOf(Osds[^1]).Objects.HeldBytes
            <= small.Objects.HeldBytes + small.Objects.Budget.AvailableBytes - (small.Space.ReserveBytes / 2);
    }

    private void LetSmallOnesFallBehind()
    {
        World.RunFor(Millis(1000, 4000));
        for (int i = 0; i < Draw.SmallOsds; i++) { SlowDown(Osds[i], 0); }
        _wasOneAway = true;
        OsdNode small = Osds[World.Prng.Below(Draw.SmallOsds)];
        bool isKilled = World.Prng.Below(2) == 0;
        if (!isKilled) { World.Network.Isolate(small.Host); } else if (small.Host.IsRunning) { small.Host.Kill(); }
        World.RunFor(Millis(500, 15_000)); // in the end the monitors know that it is down
        if (!isKilled) { World.Network.HealAll(); } else if (!small.Host.IsRunning) { small.Start(); }
        World.RunFor(Millis(1000, 3000));
    }

    private void SlowDown(OsdNode small, long nanos)
    {
        foreach (OsdNode other in Osds)
        {
            if (other == small) { continue; }
            World.Network.SlowDown(other.Host, small.Host, nanos);
            World.Network.SlowDown(small.Host, other.Host, nanos);
        }
    }

    private long Millis(int from, int to) => World.Prng.Between(from, to) * Units.NanosPerMilli;
}
