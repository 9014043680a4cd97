using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.State;

/// <summary>The records of one split. A split that has begun is never withdrawn: the child may have served.</summary>
internal static class PgForks
{
    /// <summary>Puts the child's record. The parent's leader then logs the split.</summary>
    /// <param name="isNew">False if the child exists already, and may have had permits.</param>
    public static void Begin(MonChanges changes, PoolInfo pool, PgInfo parent, ulong incarnation, bool isNew = true)
    {
        PgRange range = pool.RangeOf(parent).Child;
        changes.Put(parent with
        {
            Id = new PgId(pool.Id, range.Number),
            Depth = range.Depth,
            State = PgState.Forking,
            Incarnation = incarnation,
            Members = parent.IsSettled ? parent.Members : parent.Voters,
            Reported = null,
            Diverged = [],
            Permit = isNew && pool.HasPairs ? new PgPermit() : null,
        });
    }

    /// <summary>Ends the PG's split, if it has one, by putting the record of the other half.</summary>
    /// <returns>The depth that the PG's own record must get in the same transaction.</returns>
    public static int Complete(MonChanges changes, ClusterMap map, PgInfo pg)
    {
        if (map.ParentOfForking(pg) is { } parent && !changes.Has(MapKeys.Pg(parent.Id)))
        {
            changes.Put(parent with { Depth = pg.Depth });
        }
        if (map.ForkingChildOf(pg) is not { } child) { return pg.Depth; }
        if (!changes.Has(MapKeys.Pg(child.Id))) { changes.Put(child with { State = PgState.Active }); }
        return child.Depth;
    }

    /// <summary>Returns the parent whose condition counts for a forking PG. Null for other PGs, and for a child in
    /// trouble of its own: it has an incomplete replica, and no leader.</summary>
    public static PgInfo? StandIn(MonFacts facts, PgInfo pg) =>
        facts.Map.ParentOfForking(pg) is { } parent && !IsStranded(facts, pg) ? parent : null;

    private static bool IsStranded(MonFacts facts, PgInfo pg) => facts.LeaderStat(pg) is null
        && pg.Members.Any(member => facts.StatOf(pg, member) is { Role: PgRole.Lost or PgRole.CatchingUp });

    /// <summary>Returns the ancestor whose replica may still have the PG's objects, because the member has missed the
    /// split. Such a member reports nothing of the PG, not even its loss.</summary>
    public static PgInfo? FindUnsplit(MonFacts facts, PgInfo pg, PgMember member)
    {
        if (facts.OldStatOf(pg, member) is not null || !(pg.IsReported(member) || pg.SecondCopy == member)
            || !facts.Map.TryGetPool(pg.Id.Pool, out PoolInfo? pool))
        {
            return null;
        }
        for (uint number = pg.Id.Number; number >= pool.FirstPgCount;)
        {
            number = PgRange.ParentOf(number);
            if (facts.Map.TryGetPg(new PgId(pool.Id, number), out PgInfo? ancestor)
                && (facts.StatOf(ancestor, member) ?? facts.OldStatOf(ancestor, member))
                    is { Durable: true } or { Remains: true })
            {
                // A replaced member that votes in the ancestor has made the split, and has deleted the child since.
                return pg.IsReported(member) || !Votes(facts, ancestor, member) ? ancestor : null;
            }
        }
        return null;
    }

    private static bool Votes(MonFacts facts, PgInfo pg, PgMember member) => facts.LeaderStat(pg) is not null
        && PgMembership.Contains(pg.Voters, member)
        && facts.StatOf(pg, member) is { Role: PgRole.Leader or PgRole.Follower };
}
