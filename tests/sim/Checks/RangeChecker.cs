using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Checks;

/// <summary>At most one group serves an object. No shard has two replicas that cover it, and no leader covers what an
/// earlier one has split off. A child has one leader in each term.</summary>
internal sealed class RangeChecker(IReadOnlyList<OsdNode> osds)
{
    private readonly LeaderChecker _leaders = new();

    /// <summary>For each incarnation, the greatest depth of a leader and the index at which it was first seen.
    /// </summary>
    private readonly Dictionary<ulong, (int Depth, ulong Applied)> _deepest = [];

    /// <summary>Looks at all OSDs; called often.</summary>
    public void Check()
    {
        foreach (OsdNode osd in osds)
        {
            foreach (OsdShard shard in osd.IsStarted ? osd.Server!.Shards : [])
            {
                foreach (PgReplica pg in shard.Pgs) { Check(osd, shard, pg); }
            }
        }
    }

    private void Check(OsdNode osd, OsdShard shard, PgReplica pg)
    {
        if (pg.Group is not { } group) { return; }
        for (uint number = pg.Id.Number; number > 0;)
        {
            number = PgRange.ParentOf(number);
            if (shard.Map.TryGetPool(pg.Id.Pool, out _) && shard.TryGetPg(new(pg.Id.Pool, number), out PgReplica? above)
                && above.Group is not null && above.Range.Covers(pg.Id.Number))
            {
                throw new SimFailure($"{osd.Host.Name} has pg {pg.Id}, which its pg {above.Id} still covers");
            }
        }
        if (!group.IsLeader || !group.IsReady || pg.Info is null) { return; }
        ulong life = Mix.Pair(pg.Id.Value, group.Config.Incarnation);
        _leaders.OnLeader(life, group.Term.Value, osd.Id!.Value);
        (int depth, ulong applied) = _deepest.GetValueOrDefault(life);
        if (pg.Range.Depth > depth) { _deepest[life] = (pg.Range.Depth, group.Applied.Value); }
        else if (pg.Range.Depth < depth && group.Applied.Value > applied)
        {
            throw new SimFailure($"{osd.Host.Name} leads pg {pg.Id} with depth {pg.Range.Depth}, after {depth}");
        }
    }
}
