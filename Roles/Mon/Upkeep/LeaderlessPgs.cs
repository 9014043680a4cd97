using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Upkeep;

/// <summary>Notes how long PGs have had no leader. It changes no records: commands ask it whether a majority is
/// lost.</summary>
internal sealed class LeaderlessPgs(MonFacts facts)
{
    /// <summary>Time after which a PG without a leader counts as without a majority: a present majority elects a leader
    /// within a second. The group's log may then name other members than the reported ones, and those may be
    /// lost.</summary>
    private const long LeaderlessNanos = 30 * Units.NanosPerSecond;

    /// <summary>PGs without a known leader, and the time since when; valid for <see cref="_notedOf"/>.</summary>
    private readonly SortedDictionary<ulong, long> _since = [];

    private long _notedOf = -1;

    private ClusterMap Map => facts.Map;
    private WorkSteps Steps => facts.Steps;

    /// <summary>True if the PG has had enough time to elect a leader, but has none.</summary>
    public bool Contains(PgInfo pg, long nowNanos, long forNanos = LeaderlessNanos) =>
        _since.TryGetValue(pg.Id.Value, out long since) && nowNanos - since >= forNanos;

    public async ReactorTask NoteAsync(long nowNanos)
    {
        if (_notedOf != facts.SinceNanos) { _since.Clear(); }
        _notedOf = facts.SinceNanos;
        foreach (PgInfo pg in Map.Pgs)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            if (KnowsLeader(pg))
            {
                _ = _since.Remove(pg.Id.Value);
            }
            else
            {
                _ = _since.TryAdd(pg.Id.Value, nowNanos);
            }
        }
    }

    private bool KnowsLeader(PgInfo pg)
    {
        IReadOnlyList<PgMember> holders = pg.Holders;
        for (int i = 0; i < holders.Count; i++)
        {
            bool isUp = Map.TryGetOsd(holders[i].Osd, out OsdInfo? osd) && osd.Up;
            if (isUp && facts.RoleOf(pg, holders[i]) is PgRole.Leader or PgRole.Follower) { return true; }
        }
        return false;
    }
}
