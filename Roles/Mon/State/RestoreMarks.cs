using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.State;

/// <summary>Brings restored devices and diverged replicas from the heartbeats into the map. There they outlast a
/// leading monitor, and an OSD that is down. OSDs repeat their news, so none is lost with a transaction.</summary>
internal sealed class RestoreMarks(MonFacts facts)
{
    /// <summary>Time after an OSD's boot from which a leader's report proves that the PG works without it.</summary>
    private const long ProofNanos = 2 * Units.NanosPerSecond;

    private readonly SortedDictionary<uint, uint> _restored = [];
    private readonly SortedDictionary<(ulong Pg, uint Osd), PgStat> _replicas = [];

    /// <inheritdoc cref="MonFacts.Reset"/>
    public void Reset()
    {
        _restored.Clear();
        _replicas.Clear();
    }

    /// <summary>Notes where a heartbeat differs from the map.</summary>
    public void Take(OsdInfo osd, OsdHeartbeatRequest request)
    {
        if (request.Restored != osd.RestoredLine) { _restored[osd.Id.Value] = request.Restored; }
        foreach (PgStat stat in request.Pgs)
        {
            if (facts.Map.TryGetPg(new PgId(stat.Pg), out PgInfo? pg)
                && (pg.Diverged.Count > 0 || IsListed(pg, new PgMember(osd.Id, osd.Device), stat)))
            {
                _replicas[(stat.Pg, osd.Id.Value)] = stat;
            }
        }
    }

    /// <summary>Changes the records that the transaction has not changed yet. The others follow in later
    /// ticks.</summary>
    public void Store(MonChanges changes)
    {
        foreach ((uint id, uint line) in new List<KeyValuePair<uint, uint>>(_restored))
        {
            if (changes.Has(MapKeys.Osd(new OsdId(id)))) { continue; }
            _ = _restored.Remove(id);
            if (!facts.Map.TryGetOsd(new OsdId(id), out OsdInfo? osd) || osd.RestoredLine == line) { continue; }
            changes.Put(osd with { RestoredLine = line, IsRestored = osd.IsRestored || line > osd.RestoredLine });
        }
        int left = MonLimits.PgsPerTransaction;
        foreach (((ulong id, uint osd), PgStat stat) in new List<KeyValuePair<(ulong, uint), PgStat>>(_replicas))
        {
            if (left == 0) { return; }
            if (changes.Has(MapKeys.Pg(new PgId(id)))) { continue; }
            _ = _replicas.Remove((id, osd));
            if (!facts.Map.TryGetPg(new PgId(id), out PgInfo? pg)
                || !facts.Map.TryGetOsd(new OsdId(osd), out OsdInfo? holder)
                || (Follow(pg, new PgMember(holder.Id, holder.Device), stat) ?? GiveUpSilent(pg)) is not { } diverged)
            {
                continue;
            }
            changes.Put(pg with { Diverged = diverged });
            left--;
        }
    }

    private static bool IsListed(PgInfo pg, PgMember member, PgStat stat) => stat.Aside switch
    {
        PgAside.Diverged => stat.Incarnation == pg.Incarnation,
        PgAside.Restored when pg.Recovery is { IsPending: true } pending =>
            stat.Incarnation == pending.FromIncarnation && member != pending.From
            && !PgMembership.Contains(pending.Left, member),
        PgAside.Restored => stat.Incarnation == pg.Incarnation && !pg.IsReported(member),
        _ => false,
    };

    /// <summary>True if the PG has had a leader with a majority since the OSD's boot.</summary>
    private bool WorksWithout(PgInfo pg, OsdId osd) =>
        facts.LeaderStat(pg, out OsdId leader)?.MembersSeen.Count >= pg.Majority
        && facts.OsdReports.Of(leader).StatsNanos >= facts.OsdReports.Of(osd).BootedNanos + ProofNanos;

    /// <summary>Gives up the spare replicas of OSDs that are down: these report no more, and could not be
    /// removed.</summary>
    /// <returns>The PG's listed replicas; null = they are the same.</returns>
    private List<DivergedReplica>? GiveUpSilent(PgInfo pg)
    {
        List<DivergedReplica> replicas = [.. pg.Diverged];
        int at = replicas.FindIndex(known => known is { IsRestored: true, IsDiscarded: false }
            && !facts.IsUp(known.Member) && WorksWithout(pg, known.Member.Osd));
        if (at < 0) { return null; }
        replicas[at] = replicas[at] with { IsDiscarded = true };
        return replicas;
    }

    /// <returns>The PG's listed replicas after a member's report; null = they are the same.</returns>
    private List<DivergedReplica>? Follow(PgInfo pg, PgMember member, PgStat stat)
    {
        List<DivergedReplica> replicas = [.. pg.Diverged];
        bool isListed = IsListed(pg, member, stat), isRestored = stat.Aside is PgAside.Restored;
        bool isSpare = isRestored && WorksWithout(pg, member.Osd);
        if (isListed && replicas.Exists(known =>
            known.Member == member && known.Id == stat.AsideId && (known.IsDiscarded || !isSpare)))
        {
            return null;
        }
        bool wasListed = replicas.RemoveAll(known => known.Member == member) > 0;
        if (!isListed) { return wasListed ? replicas : null; }
        if (replicas.Count >= RaftLimits.MaxMembers && replicas.RemoveAll(known => known.IsDiscarded) == 0)
        {
            return null;
        }
        replicas.Add(new DivergedReplica(member, stat.AsideId, isSpare, isRestored));
        return replicas;
    }
}
