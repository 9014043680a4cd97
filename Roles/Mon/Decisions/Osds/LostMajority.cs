using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Mon.Upkeep;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Osds;

/// <summary>
/// Decides how a PG continues after it has permanently lost its majority (docs/design/failures.md, "A lost majority").
/// The operator lets it continue from one replica, or begin again empty, as a new incarnation. The decision is one
/// change of the PG's record. The OSDs derive the rest of the work from that record.</summary>
internal sealed class LostMajority(MonFacts facts, LeaderlessPgs leaderless, PgMaker pgMaker)
{
    private ClusterMap Map => facts.Map;

    public async ReactorTask<MonVerdict> RecoverAsync(PgRecoverRequest request, long nowNanos, long wallMillis)
    {
        if (!Map.TryGetPg(new PgId(request.Pg), out PgInfo? pg))
        {
            return Refuse(ControlStatus.StatusNotFound, $"there is no pg {new PgId(request.Pg)}");
        }
        if (request.ClearMark) { return ClearMark(pg); }
        PgRecoverResult result = new() { AloneSinceMs = pg.AloneSinceMillis, Keeper = pg.Keeper?.Value ?? 0 };
        foreach (PgMember member in DataHolders.Of(pg)) { result.Members.Add(Describe(pg, member, nowNanos)); }
        result.UnderWay = pg.Recovery is { IsPending: true } && !IsPendingInVain(pg);
        result.Refusal = result.UnderWay ? "" : WhyNot(pg, result, request.Damaged, nowNanos);
        result.Empty = result.Refusal.Length == 0 && !result.UnderWay && IsNothingLeft(result);
        ControlReply reply = new() { PgRecoverResult = result };
        if (request.CheckOnly) { return Answer(reply); }
        if (request.Discard) { return Discard(pg); }
        if (result.UnderWay)
        {
            return IsSameWish(pg, request) ? Answer(reply) : Refuse(ControlStatus.StatusWrongState, UnderWayText(pg));
        }
        if (result.Refusal.Length > 0) { return Refuse(ControlStatus.StatusWrongState, result.Refusal); }
        MonChanges changes = new(facts.Store);
        if (request.Empty)
        {
            if (!result.Empty)
            {
                return Refuse(ControlStatus.StatusWrongState, "a replica is left, it is not begun again");
            }
            return await pgMaker.TryMakeAnewAsync(changes, [pg], without: null, wallMillis) ? Do(changes, reply)
                : Refuse(ControlStatus.StatusWrongState, "no OSD is in that could hold it");
        }
        PgRecoverMember? chosen = Find(result, request.From);
        if (result.Damaged ? chosen is not { HasReplica: true, Up: true } : chosen is not { Whole: true, Up: true })
        {
            string kind = result.Damaged ? "" : "complete ";
            return Refuse(ControlStatus.StatusWrongState, $"osd.{request.From} has no {kind}replica of it");
        }
        if (HasDiverged(pg) && chosen!.Aside is not PgAside.Diverged && facts.LeaderStat(pg) is not null)
        {
            return Refuse(ControlStatus.StatusWrongState,
                $"it has a leader, and osd.{request.From} has not diverged: --discard gives the other side up");
        }
        GoOnFrom(changes, pg, new OsdId(request.From), result.Damaged, wallMillis);
        return Do(changes, reply);
    }

    /// <summary>Gives the diverged replicas up. Their OSDs then treat them like those of an old copy.</summary>
    private MonVerdict Discard(PgInfo pg)
    {
        MonChanges changes = new(facts.Store);
        List<DivergedReplica> discarded = [];
        foreach (DivergedReplica replica in pg.Diverged)
        {
            discarded.Add(replica.IsRestored ? replica : replica with { IsDiscarded = true });
        }
        if (HasDiverged(pg)) { changes.Put(pg with { Diverged = discarded }); }
        return Do(changes);
    }

    private bool HasDiverged(PgInfo pg) => pg.Undecided(Map).Count > 0;

    private MonVerdict ClearMark(PgInfo pg)
    {
        if (pg.Recovery is null) { return Answer(new ControlReply()); }
        if (pg.Recovery.IsPending) { return Refuse(ControlStatus.StatusWrongState, UnderWayText(pg)); }
        if (pg.Recovery.From is not null && facts.LeaderStat(pg) is not { RepeatsFreeing: false })
        {
            // The mark tells the PG's leader that there is something to free, and to keep clients away from it.
            return Refuse(ControlStatus.StatusAgain,
                $"pg {pg.Id} has no leader, or is still freeing what was removed or cut without its replica");
        }
        MonChanges changes = new(facts.Store);
        changes.Put(pg with { Recovery = null });
        return Do(changes);
    }

    private static string UnderWayText(PgInfo pg) =>
        $"pg {pg.Id} is becoming a new incarnation: osd.{pg.Recovery!.From!.Value.Osd.Value} has to be up for it";

    private static bool IsSameWish(PgInfo pg, PgRecoverRequest request) =>
        !request.Empty && pg.Recovery!.From!.Value.Osd.Value == request.From;

    private void GoOnFrom(MonChanges changes, PgInfo pg, OsdId osd, bool isDamaged, long wallMillis)
    {
        List<PgMember> left = [];
        PgMember from = default;
        foreach (PgMember member in DataHolders.Of(pg))
        {
            if (member.Osd == osd) { from = member; } else if (!facts.IsGivenUp(pg, member)) { left.Add(member); }
        }
        changes.DoubtSnapshots(pg.Id.Pool);
        bool isAgain = pg.Recovery is { IsPending: true };
        changes.Put(new PgInfo
        {
            Id = pg.Id,
            Members = [from],
            Incarnation = changes.Take(StoreKeys.NextIncarnation, first: 1),
            Shard = pg.Shard,
            Depth = PgForks.Complete(changes, Map, pg),
            State = PgState.Active,
            PreferredLeader = osd,
            Recovery = new PgRecovery(wallMillis, isAgain ? pg.Recovery!.FromIncarnation : pg.Incarnation)
            {
                From = from,
                IsPending = true,
                IsDamaged = isDamaged,
                Left = left,
                NextImage = Band.LeastIdOf(facts.Store.Counter(StoreKeys.NextImage)),
            },
        });
    }

    /// <summary>True if a pending recovery waits in vain: its replica is gone for good, or no longer usable.</summary>
    private bool IsPendingInVain(PgInfo pg) => pg.Recovery is { IsPending: true, From: { } from }
        && (facts.IsGivenUp(pg, from)
            || (!pg.Recovery.IsDamaged && facts.OldStatOf(pg, from) is { Role: PgRole.Lost, Whole: false }));

    private PgRecoverMember Describe(PgInfo pg, PgMember member, long nowNanos)
    {
        PgRecoverMember described = new()
        {
            Osd = member.Osd.Value,
            Voter = PgMembership.Contains(pg.Voters, member)
                || PgMembership.Contains(pg.Reported?.Outgoing ?? [], member),
            GivenUp = facts.IsGivenUp(pg, member),
        };
        if (pg.Undecided(Map).Contains(member)) { described.Aside = PgAside.Diverged; }
        else if (facts.OldStatOf(pg, member) is { Aside: PgAside.Restored }) { described.Aside = PgAside.Restored; }
        if (described.GivenUp || !Map.TryGetOsd(member.Osd, out OsdInfo? osd)) { return described; }
        PgStat? stat = facts.OldStatOf(pg, member);
        described.Up = osd.Up;
        described.SilentMs = osd.Up ? 0 : facts.SilenceNanos(osd.Id, nowNanos) / Units.NanosPerMilli;
        described.HasReplica = stat is not null;
        described.Whole = stat is { Whole: true, Durable: true, Role: not (PgRole.Lost or PgRole.CatchingUp) }
            or { Whole: true, Aside: not PgAside.None };
        described.PublicAddress = osd.PublicAddress?.ToString() ?? "";
        return described;
    }

    /// <summary>Returns the reason why the PG has to wait. Strict: every missing member that may return must first
    /// return or be given up. It may know more than the present ones.</summary>
    /// <param name="takesDamaged">True if the operator lets the PG continue from a damaged replica
    /// when there is no whole one.</param>
    private string WhyNot(PgInfo pg, PgRecoverResult result, bool takesDamaged, long nowNanos)
    {
        if (pg.State is PgState.Creating) { return "it is being made: it holds nothing yet"; }
        if (Map.ParentOfForking(pg) is { } parent
            && !pg.Members.Any(member => facts.StatOf(pg, member) is { Durable: true } or { Remains: true }))
        {
            return $"it is still a part of pg {parent.Id}: recover that";
        }
        if (nowNanos - facts.SinceNanos < 2 * facts.Options.OsdDownAfterNanos)
        {
            return "the leading monitor is new and has not heard everybody yet; ask again in a moment";
        }
        foreach (PgMember member in DataHolders.Of(pg))
        {
            if (facts.IsGivenUp(pg, member)) { continue; }
            bool isKnown = Map.TryGetOsd(member.Osd, out OsdInfo? osd)
                && facts.TryGetReport(member.Osd, out OsdReport? report) && report!.HasStats;
            if (!osd!.Up)
            {
                return $"osd.{member.Osd.Value} is down and may come back with more than the others have: start it, "
                    + $"or give it up with 'fastblock osd rm {member.Osd.Value} --force --allow-data-loss'";
            }
            if (!isKnown) { return $"osd.{member.Osd.Value} has not reported its replicas yet; ask again in a moment"; }
            if (!HasDiverged(pg) && facts.OldStatOf(pg, member) is { Role: PgRole.Leader or PgRole.Follower })
            {
                return $"it has a leader, as osd.{member.Osd.Value} says: nothing is to be recovered";
            }
        }
        if (!HasDiverged(pg) && HasMajority(pg) && !leaderless.Contains(pg, nowNanos))
        {
            return "a majority is up and will elect a leader by itself; if it has none in half a minute, ask again";
        }
        foreach (PgMember member in DataHolders.Of(pg))
        {
            if (!facts.IsUp(member) || PgForks.FindUnsplit(facts, pg, member) is not { } ancestor) { continue; }
            return $"osd.{member.Osd.Value} has missed a split, and keeps it in pg {ancestor.Id}: ask again when that "
                + "PG is recovered";
        }
        bool hasReplica = false;
        bool hasWhole = false;
        uint last = 0;
        foreach (PgRecoverMember member in result.Members)
        {
            hasWhole |= member.Whole;
            if (!member.HasReplica) { continue; }
            hasReplica = true;
            last = member.Osd;
        }
        if (!hasReplica || hasWhole) { return ""; }
        result.Damaged = takesDamaged;
        return takesDamaged ? ""
            : $"no complete replica is left, only parts of one, on osd.{last}; "
                + $"'fastblock pg recover {pg.Id} --damaged' says what can be saved of it; "
                + "to begin again, empty, give it up, too: stop it, then "
                + $"'fastblock osd rm {last} --force --allow-data-loss'";
    }

    private static bool IsNothingLeft(PgRecoverResult result)
    {
        foreach (PgRecoverMember member in result.Members)
        {
            if (member.HasReplica) { return false; }
        }
        return true;
    }

    /// <summary>True if a majority is left, of both sets of voters while there are two.</summary>
    private bool HasMajority(PgInfo pg)
    {
        if (pg.Recovery is { IsPending: true }) { return false; }
        IReadOnlyList<PgMember> outgoing = pg.Reported?.Outgoing ?? [];
        return HasMajority(pg, pg.Voters) && (outgoing.Count == 0 || HasMajority(pg, outgoing));
    }

    private bool HasMajority(PgInfo pg, IReadOnlyList<PgMember> voters)
    {
        int able = 0;
        for (int i = 0; i < voters.Count; i++)
        {
            if (!facts.IsGivenUp(pg, voters[i]) && facts.StatOf(pg, voters[i]) is not { Role: PgRole.Lost }) { able++; }
        }
        return able > voters.Count / 2;
    }

    private static PgRecoverMember? Find(PgRecoverResult result, uint osd)
    {
        foreach (PgRecoverMember member in result.Members)
        {
            if (member.Osd == osd) { return member; }
        }
        return null;
    }
}
