using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Pg.Splits;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Checks;

/// <summary>No replica is gone from a device that was never emptied while its group counts on it. The checker looks at
/// the replicas and their leaders. The OSD's own list of what it has lost can accuse it, but never excuse it.</summary>
internal sealed class LostReplicaChecker(IReadOnlyList<OsdNode> osds)
{
    private const long PatienceNanos = Units.NanosPerSecond;

    /// <summary>The incarnation of each durable replica that was ever seen.</summary>
    private readonly Dictionary<(OsdNode Osd, PgId Pg), ulong> _had = [];

    /// <summary>A leader below these was deposed, although it may not know.</summary>
    private readonly Dictionary<PgId, (ulong Incarnation, ulong Term)> _newest = [];

    private readonly List<RaftGroup> _leaders = [];
    private Dictionary<(OsdNode Osd, PgId Pg), long> _since = [];

    /// <summary>Looks at all OSDs; called often.</summary>
    public void Check(long nowNanos)
    {
        LookAtReplicas();
        Dictionary<(OsdNode Osd, PgId Pg), long> missing = [];
        foreach (RaftGroup leader in _leaders)
        {
            bool isNewest = _newest[leader.Id] == (leader.Config.Incarnation, leader.Term.Value);
            if (!isNewest && _leaders.Exists(other => other.Id == leader.Id && other.Term > leader.Term)) { continue; }
            foreach (OsdNode osd in osds)
            {
                if (!osd.IsStarted || osd.IsDamaged || osd.WasEmptied || !Lacks(osd, leader, isNewest)) { continue; }
                long since = missing[(osd, leader.Id)] = _since.GetValueOrDefault((osd, leader.Id), nowNanos);
                if (nowNanos - since < PatienceNanos) { continue; }
                throw new SimFailure(
                    $"{osd.Host.Name} has no replica of pg {leader.Id}, and its group counts on it: {leader.Members}");
            }
        }
        _since = missing;
    }

    private void LookAtReplicas()
    {
        _leaders.Clear();
        foreach (OsdNode osd in osds.Where(osd => osd.IsStarted))
        {
            foreach (PgReplica pg in osd.Server!.Shards.SelectMany(shard => shard.Pgs))
            {
                if (pg.Group is not { } group) { continue; }
                if (pg.IsDurable) { _had[(osd, pg.Id)] = group.Config.Incarnation; }
                if (group is not { IsLeader: true, IsReady: true }) { continue; }
                _leaders.Add(group);
                (ulong, ulong) reign = (group.Config.Incarnation, group.Term.Value);
                if (reign.CompareTo(_newest.GetValueOrDefault(pg.Id)) > 0) { _newest[pg.Id] = reign; }
            }
        }
    }

    /// <summary>True if the OSD has no replica, and the group counts on one.</summary>
    /// <param name="isNewest">False if the leader is only the newest of those that run.</param>
    private bool Lacks(OsdNode osd, RaftGroup leader, bool isNewest)
    {
        NodeId id = new(osd.Id!.Value);
        if (!leader.Members.IsMember(id)) { return false; }
        if (osd.Server!.Shards.Any(shard => shard.IsLost(leader.Id))) { return true; }
        if (!isNewest) { return false; }
        foreach (OsdShard shard in osd.Server.Shards)
        {
            if (shard.TryGetPg(leader.Id, out _) || PgSplits.TryFindAncestor(shard, leader.Id, out _)) { return false; }
        }
        PgMember member = new(new OsdId(id.Value), osd.Device);
        bool isReported = false, isTarget = false;
        foreach (OsdShard shard in osd.Server.Shards)
        {
            // The operator has removed the OSD. Its groups name it until they have replaced it.
            if (!shard.Map.TryGetOsd(member.Osd, out _)) { return false; }
            // This OSD may know before the leader that the PG was removed, or made anew.
            if (!shard.Map.TryGetPg(leader.Id, out PgInfo? pg) || pg.Incarnation != leader.Config.Incarnation)
            {
                return false;
            }
            isReported |= pg.State is PgState.Active && pg.IsReported(member);
            isTarget |= pg.IsTarget(member);
        }
        if (leader.Members.IsVoter(id))
        {
            return isReported || _had.GetValueOrDefault((osd, leader.Id)) == leader.Config.Incarnation;
        }
        // A move may be called off while the leader adds the learner. Then that must never have known of it.
        return (isReported && isTarget)
            || (leader.TryGetProgress(id, out LogIndex match, out _) && match >= leader.MembersIndex);
    }
}
