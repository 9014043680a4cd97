using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Tests.Sim.Cluster.Scenarios;

/// <summary>A small OSD joins three large ones, is to hold as much as they do, and becomes full on the way. What moves
/// to it must be left where it is; when everything has been trimmed, it gets its share after all.</summary>
internal sealed partial class SmallOsdScenario
{
    /// <summary>The monitors look every 200 ms, and their leader is never away here.</summary>
    private const long PatienceNanos = 2 * Units.NanosPerSecond;

    /// <summary>PGs on their way to a full OSD, and since when.</summary>
    private readonly Dictionary<PgId, (PgMember To, long SinceNanos)> _movesInVain = [];

    private AdminNode? _operator;

    private void FillOneThatIsAdded()
    {
        World.RunFor(Millis(0, 1000));
        OsdNode added = new(this, Osds.Count);
        AddOsd(added);
        added.Start();
        _operator = new AdminNode(this, "operator");
        _operator.Start();
        Await("the new OSD is there", () => added.IsStarted, 10 * Units.NanosPerSecond, State);
        // By its size it would get little.
        ulong weight = (ulong)(Osds[0].DiskBytes / Units.MiB);
        _ = _operator.Command("osd reweight",
            new ControlRequest { OsdReweight = new OsdReweightRequest { Id = added.Id!.Value, Weight = weight } });
        WatchMoves(_operator.Map);
        World.RunFor(Millis(4000, 10_000));
    }

    /// <summary>A full OSD takes nothing more, so that a move to it would never end.</summary>
    private void WatchMoves(ClusterMap map) => World.Schedule(20 * Units.NanosPerMilli, () =>
    {
        foreach (PgInfo pg in map.Pgs)
        {
            if (FullNewcomer(map, pg) is { } full)
            {
                _ = _movesInVain.TryAdd(pg.Id, (full, World.Now));
                Require(World.Now - _movesInVain[pg.Id].SinceNanos < PatienceNanos,
                    $"pg {pg.Id} is still to move to osd.{full.Osd.Value}, which is full");
            }
            else { _ = _movesInVain.Remove(pg.Id); }
        }
        WatchMoves(map);
    });

    private static PgMember? FullNewcomer(ClusterMap map, PgInfo pg)
    {
        foreach (PgMember member in pg.Members)
        {
            if (!PgMembership.Contains(pg.Voters, member) && map.TryGetOsd(member.Osd, out OsdInfo? osd) && osd.Full)
            {
                return member;
            }
        }
        return null;
    }

    protected override void Settle()
    {
        if (_operator is not null)
        {
            for (int i = 0; !IsInPlace(); i++)
            {
                Require(i < 200, $"not every PG is where it should be: {State()}");
                World.RunFor(500 * Units.NanosPerMilli);
            }
            _operator.Stop();
        }
        base.Settle();
    }

    private bool IsInPlace()
    {
        StatusResult? status = _operator!.Try(new ControlRequest { Status = new StatusRequest() })?.StatusResult;
        return status is { Recovery: { PgsMoving: 0, PgsWaiting: 0 } } && status.PgsClean == AllPgs;
    }
}
