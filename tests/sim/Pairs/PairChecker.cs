using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Restores;

namespace Fastblock.Tests.Sim.Pairs;

/// <summary>A PG has one leader in each term, and never two replicas that each commit alone. A leader has all that
/// earlier ones have committed. This holds also where no client looks.</summary>
internal sealed class PairChecker(ClusterScenario scenario)
{
    private readonly LeaderChecker _leaders = new();

    /// <summary>The newest commit of each incarnation.</summary>
    private readonly Dictionary<ulong, LogEnd> _committed = [];

    public void Watch() => scenario.World.Schedule(50 * Units.NanosPerMilli, () =>
    {
        Look();
        Watch();
    });

    public void Look()
    {
        HashSet<ulong> alone = [];
        foreach (OsdNode osd in scenario.Osds.Where(osd => osd.IsStarted))
        {
            foreach (RaftGroup group in RestoreOperator.ReplicasOf(osd).Select(pg => pg.Group!))
            {
                if (group.IsReady) { Check(osd, group, alone); }
            }
        }
    }

    private void Check(OsdNode osd, RaftGroup leader, HashSet<ulong> alone)
    {
        ulong incarnation = leader.Config.Incarnation;
        _leaders.OnLeader(incarnation, leader.Term.Value, osd.Id!.Value);
        if (leader.Members is { Voters: [NodeId only], IsJoint: false } && only.Value == osd.Id
            && !alone.Add(incarnation))
        {
            throw new SimFailure($"pg {leader.Id} has two leaders that each commit alone");
        }
        LogEnd newest = _committed.GetValueOrDefault(incarnation);
        if (leader.Term < newest.Term) { return; }
        if (leader.Commit < newest.Index || (leader.TryGetTerm(newest.Index, out Term term) && term != newest.Term))
        {
            throw new SimFailure($"pg {leader.Id}: its leader {osd.Host.Name} lacks the committed entry {newest}");
        }
        _committed[incarnation] = new LogEnd(leader.Term, leader.Commit);
    }
}
