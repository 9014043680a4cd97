using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>Measures how replicas are being filled, and finds those that make no progress. The numbers are those of the
/// last tick, and are not replicated.</summary>
internal sealed class RecoveryProgress(MonFacts facts)
{
    private readonly RecoveryMeter _meter = new();
    private readonly RecoveryWatch _watch = new();

    /// <summary>Time until which each OSD counts as blocked. Otherwise the next PGs would stall there too.</summary>
    private readonly Dictionary<uint, long> _blocked = [];
    private long _measuredNanos;
    private long _since = -1;

    private ClusterMap Map => facts.Map;
    private WorkSteps Steps => facts.Steps;

    public long BytesPerSecond => _meter.BytesPerSecond;

    /// <summary>True if any voter needs a state transfer.</summary>
    public bool HasLackingVoters { get; private set; }

    /// <inheritdoc cref="RecoveryWatch.Stalled"/>
    public IReadOnlyCollection<(ulong Pg, uint Osd)> Stalled => _watch.Stalled;

    public bool IsStalled(PgInfo pg, PgMember member) => _watch.IsStalled(pg.Id.Value, member.Osd.Value);

    /// <inheritdoc cref="RecoveryWatch.HasStalled"/>
    public bool HasStalled(OsdId osd) => _watch.HasStalled(osd.Value);

    /// <summary>True if a copy to the OSD has stalled of late, and its leader could not connect there.</summary>
    public bool IsBlocked(OsdId osd) => _blocked.TryGetValue(osd.Value, out long until) && _measuredNanos < until;

    /// <summary>Measures every replica that is being filled.</summary>
    public async ReactorTask MeasureAsync(long nowNanos)
    {
        if (_since != facts.SinceNanos)
        {
            // This monitor has begun to lead, or has paused, so its old numbers say nothing.
            _since = facts.SinceNanos;
            _meter.Reset(nowNanos);
            _watch.Reset();
            _blocked.Clear();
        }
        HasLackingVoters = false;
        foreach (PgInfo pg in Map.Pgs)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            MeasureVoters(pg, nowNanos);
            if (!pg.IsSettled) { MeasureNewcomers(pg, nowNanos); }
        }
        _meter.EndRound(nowNanos);
        _watch.EndRound(nowNanos);
        _measuredNanos = nowNanos;
        foreach ((ulong id, uint osd) in _watch.Stalled)
        {
            if (!Map.TryGetPg(new PgId(id), out PgInfo? pg)) { continue; }
            if (facts.LeaderStat(pg, out OsdId leader) is null) { continue; }
            if (facts.TryGetReport(leader, out OsdReport? report) && report!.SilentPeers.Contains(osd))
            {
                _blocked[osd] = nowNanos + RecoveryWatch.StalledNanos;
            }
        }
    }

    /// <summary>True if a voter of the PG was away for so long that it is being filled.</summary>
    public bool IsCatchingUp(PgInfo pg)
    {
        if (facts.LeaderStat(pg) is not { Lacking.Count: > 0 } leader) { return false; }
        foreach (PgMember voter in WithLeftBehind(pg))
        {
            if (LackOf(leader, voter) is not null) { return true; }
        }
        return false;
    }

    /// <summary>Returns the bytes to copy to a voter that is up, as its leader counts them; null if the log has
    /// everything it needs.</summary>
    public long? LackOf(PgStat? leader, PgMember voter)
    {
        if (leader is not { Lacking.Count: > 0 } || !facts.IsUp(voter)) { return null; }
        foreach (MemberLack lack in leader.Lacking)
        {
            if (lack.Osd == voter.Osd.Value) { return Math.Max(0, lack.Bytes); }
        }
        return null;
    }

    private static IReadOnlyList<PgMember> WithLeftBehind(PgInfo pg) =>
        pg.HasLeftBehind ? [.. pg.Voters, .. pg.Members.Where(pg.IsLeftBehind)] : pg.Voters;

    private void MeasureNewcomers(PgInfo pg, long nowNanos)
    {
        foreach (PgMember member in pg.Members)
        {
            if (PgMembership.Contains(pg.Voters, member) || pg.IsLeftBehind(member)) { continue; }
            PgStat? stat = facts.StatOf(pg, member);
            long usedBytes = stat?.UsedBytes ?? 0;
            _meter.See(pg.Id.Value, member.Osd.Value, usedBytes);
            if (!ShouldGrow(pg, member, stat)) { continue; }
            _watch.See(pg.Id.Value, member.Osd.Value, usedBytes, stat?.Applied ?? 0, nowNanos);
        }
    }

    /// <summary>True if a newcomer that makes no progress is to count as stalled.</summary>
    private bool ShouldGrow(PgInfo pg, PgMember member, PgStat? stat)
    {
        // OSDs that are down or full, and PGs without a leader, have health codes of their own.
        if (!Map.TryGetOsd(member.Osd, out OsdInfo? osd) || !osd.Up || osd.Full) { return false; }
        if (facts.LeaderStat(pg) is not { } leader) { return false; }
        // A member that has everything, or whose backfill the leader has put off, only waits for others.
        bool hasEverything = stat is not null && stat.Applied >= leader.Commit;
        return !hasEverything && !leader.PutOff.Contains(member.Osd.Value);
    }

    /// <summary>Measures the voters that need entries no longer in the log of the PG's leader. They are being filled,
    /// too.</summary>
    private void MeasureVoters(PgInfo pg, long nowNanos)
    {
        if (facts.LeaderStat(pg) is not { } leader) { return; }
        foreach (PgMember voter in WithLeftBehind(pg))
        {
            ulong id = pg.Id.Value;
            uint osd = voter.Osd.Value;
            if (LackOf(leader, voter) is not { } lack)
            {
                // The voter got the rest since the last tick. Or the leader is new, and does not know yet what the
                // voter lacks.
                if (_meter.HasLacked(id, osd) && leader.MembersSeen.Contains(osd)) { _meter.See(id, osd, 0); }
                continue;
            }
            HasLackingVoters = true;
            _meter.See(id, osd, -lack);
            bool mayGrow = Map.TryGetOsd(voter.Osd, out OsdInfo? info) && !info.Full && !leader.PutOff.Contains(osd);
            if (mayGrow) { _watch.See(id, osd, -lack, facts.StatOf(pg, voter)?.Applied ?? 0, nowNanos); }
        }
    }
}
