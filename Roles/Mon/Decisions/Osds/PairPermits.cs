using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Osds;

/// <summary>Decides which of two replicas may go on alone (docs/design/pairs.md).</summary>
internal sealed class PairPermits(MonFacts facts)
{
    /// <summary>The host that asks first is preferred for this many election timeouts. So it gets the permits for all
    /// PGs that one failure has stopped.</summary>
    private const int FavourTimeouts = 4;

    /// <summary>The failure domain that has asked first. If a cut link gave each side half of the PGs, no image would
    /// work on either.</summary>
    private (OsdInfo? Osd, long UntilNanos) _favoured = (null, long.MinValue);

    private ClusterMap Map => facts.Map;

    public MonVerdict Grant(PairPermitRequest request, long nowNanos, long wallMillis)
    {
        if (request.Wanted.Count > PgPermit.MaxAtOnce || request.Wanted.Any(one => one.Term >= RaftLimits.MaxNumber))
        {
            return Invalid($"a request has at most {PgPermit.MaxAtOnce} permits, with valid terms");
        }
        if (!Map.TryGetOsd(new OsdId(request.Osd), out OsdInfo? osd) || !osd.Up || MayBeOldCopy(request))
        {
            return WrongState($"osd.{request.Osd} is not up, or its device may be an old copy");
        }
        if (PermitRules.AreInDoubt(facts.Store)) { return WrongState("the monitors may have forgotten a permit"); }
        MonChanges changes = new(facts.Store);
        PairPermitResult result = new();
        foreach (PairPermit wanted in request.Wanted)
        {
            if (!Map.TryGetPg(new PgId(wanted.Pg), out PgInfo? pg) || pg.Incarnation != wanted.Incarnation)
            {
                continue;
            }
            if (!Map.TryGetPool(pg.Id.Pool, out PoolInfo? pool) || !pool.AllowsPermits) { continue; }
            bool isGrantedAlready = changes.Has(MapKeys.Pg(pg.Id));
            if (isGrantedAlready || MustYield(pg, osd, pool.FailureDomain, nowNanos)) { continue; }
            PgMember asker = new(osd.Id, osd.Device);
            if (PermitRules.Grant(pg, asker, wanted, wallMillis) is not { } permit) { continue; }
            if (permit != pg.Permit && pg.Keeper != osd.Id && FindLeaving(pg, osd.Id) is { } leaving)
            {
                permit = permit with { Left = leaving };
            }
            if (permit != pg.Permit) { changes.Put(pg with { Permit = permit }); }
            result.Granted.Add(wanted);
        }
        if (!changes.IsEmpty && nowNanos >= _favoured.UntilNanos)
        {
            long timeout = Math.Max(Map.Cluster!.ElectionMillis * Units.NanosPerMilli,
                facts.Options.ElectionTimeoutNanos);
            _favoured = (osd, nowNanos + (FavourTimeouts * timeout));
        }
        return Do(changes, new ControlReply { PairPermitResult = result });
    }

    /// <summary>Finds the running voter that a move replaces. It must keep its copy, since the newcomer may be the one
    /// that has failed.</summary>
    private PgMember? FindLeaving(PgInfo pg, OsdId asker)
    {
        foreach (PgMember member in pg.Holders)
        {
            if (member.Osd != asker && !pg.IsTarget(member) && !pg.IsLearner(member) && facts.IsUp(member))
            {
                return member;
            }
        }
        return null;
    }

    /// <summary>True unless the shard has come at least as far as the monitors remember, in the same run.</summary>
    private bool MayBeOldCopy(PairPermitRequest request)
    {
        OsdPositions all = facts.Witness.Of(new OsdId(request.Osd));
        if (request.Shard >= all.Shards.Count || request.Position is not { } own) { return true; }
        ShardPosition known = all.Shards[(int)request.Shard];
        return (known.Line, known.Run) != (own.Line, own.Run) || known.Batch > own.Batch;
    }

    /// <summary>True if the PG's other voter runs in the favoured failure domain, and may still ask.</summary>
    private bool MustYield(PgInfo pg, OsdInfo asker, FailureDomain domain, long nowNanos)
    {
        if (nowNanos >= _favoured.UntilNanos || pg.Keeper is not null) { return false; }
        return pg.Voters.Any(voter => voter.Osd != asker.Id && Map.TryGetOsd(voter.Osd, out OsdInfo? other) && other.Up
            && PlannerInput.DomainOf(other, domain) == PlannerInput.DomainOf(_favoured.Osd!, domain));
    }
}
