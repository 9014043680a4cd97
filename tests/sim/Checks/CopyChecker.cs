using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Checks;

/// <summary>No false alarm: only a device that was put back or emptied is taken for an old copy, and no replica
/// diverges unless some device was put back, or it has missed its move and a recovery of the monitors.</summary>
internal static class CopyChecker
{
    public static void Check(IReadOnlyList<OsdNode> osds)
    {
        bool isAnyRestored = osds.Any(osd => osd.WasRestored);
        foreach (OsdNode osd in osds.Where(osd => osd.IsStarted && !osd.WasRestored))
        {
            foreach (OsdShard shard in osd.Server!.Shards)
            {
                if (!osd.WasEmptied && !osd.MayHaveLostTail
                    && (shard.Copies.Own.Runs.Line > 0 || shard.Copies.Own.IsLeaving))
                {
                    throw new SimFailure($"{osd.Host.Name} is taken for an old copy, and is none");
                }
                PgReplica? diverged = shard.Pgs.Find(pg =>
                    pg.Aside.Reason is PgAside.Diverged && !osd.MovedBeforeRecovery.Contains(pg.Id));
                if (!isAnyRestored && diverged is not null)
                {
                    throw new SimFailure($"{osd.Host.Name}: pg {diverged.Id} has diverged, and no device is a copy");
                }
            }
        }
    }
}
