using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Problems of PGs: missing replicas, damage, data that was given up.</summary>
internal sealed partial class HealthReport
{
    private async ReactorTask CheckPgsAsync(HealthResult result, long nowNanos)
    {
        await _planner.Goals.UpdateAsync();
        Dictionary<PgHealth, List<string>> found = new()
        {
            [PgHealth.Creating] = [],
            [PgHealth.Clean] = [],
            [PgHealth.Misplaced] = [],
            [PgHealth.Recovering] = [],
            [PgHealth.Degraded] = [],
            [PgHealth.Inactive] = [],
            [PgHealth.Unknown] = [],
            [PgHealth.NoQuorum] = [],
        };
        SortedDictionary<uint, int> lost = [], restored = [];
        List<string> diverged = [];
        foreach (PgInfo pg in Map.Pgs)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            PgHealth health = _conditions.HealthOf(pg, nowNanos);
            if (health is PgHealth.Degraded or PgHealth.Inactive && upkeep.Planned.Explains(pg, nowNanos))
            {
                health = pg.IsSettled ? PgHealth.Misplaced : PgHealth.Recovering;
            }
            bool lacksOne = health is PgHealth.Degraded or PgHealth.NoQuorum or PgHealth.Inactive;
            found[health].Add(lacksOne && found[health].Count < MonLimits.DetailsListed ? $"pg {pg.Id}{MissingIn(pg)}"
                : $"pg {pg.Id}");
            foreach (PgMember member in pg.Holders)
            {
                if (facts.StatOf(pg, member) is not { Role: PgRole.Lost, Aside: not PgAside.Diverged } stat
                    || (stat is { Durable: false, Aside: PgAside.None } && pg.IsLearner(member)))
                {
                    continue;
                }
                // An old copy of a device has nothing of the PGs that came to it later.
                bool isOfCopy = stat.Aside is PgAside.Restored || (stat is { Durable: false, Remains: false }
                    && Map.TryGetOsd(member.Osd, out OsdInfo? holder) && holder.IsRestored);
                SortedDictionary<uint, int> counts = isOfCopy ? restored : lost;
                counts[member.Osd.Value] = counts.GetValueOrDefault(member.Osd.Value) + 1;
            }
            if (pg.Diverged.Count > 0 && pg.Undecided(Map) is { Count: > 0 } kept)
            {
                diverged.Add($"pg {pg.Id}: kept on {string.Join(", ", kept.ConvertAll(on => $"osd.{on.Osd.Value}"))}");
            }
        }
        AddItem(result, HealthCode.OsdAwaited, await AwaitedVoters.ListAsync(facts));
        AddItem(result, HealthCode.PgNoQuorum, found[PgHealth.NoQuorum]);
        AddItem(result, HealthCode.PgInactive, found[PgHealth.Inactive]);
        AddItem(result, HealthCode.PgUnknown, found[PgHealth.Unknown]);
        AddItem(result, HealthCode.PgDegraded, found[PgHealth.Degraded]);
        AddItem(result, HealthCode.PgAlone, await PairHealth.OfKeepersAsync(facts));
        AddItem(result, HealthCode.NoTieBreaker, PairHealth.OfTieBreaker(Map));
        AddItem(result, HealthCode.PgCreating, found[PgHealth.Creating]);
        AddItem(result, HealthCode.PgRecovering, found[PgHealth.Recovering]);
        AddItem(result, HealthCode.PgMisplaced, found[PgHealth.Misplaced]);
        AddItem(result, HealthCode.PoolTooFewDomains, _planner.Goals.CrampedPools);
        List<string> lostOn = [];
        foreach (KeyValuePair<uint, int> osd in lost) { lostOn.Add($"osd.{osd.Key}: {osd.Value} PGs"); }
        AddItem(result, HealthCode.OsdLostData, lostOn);
        AddItem(result, HealthCode.PgDiverged, diverged);
        CheckRestored(result, restored);
    }

    /// <param name="waiting">Number of replicas that are set aside, by OSD.</param>
    private void CheckRestored(HealthResult result, SortedDictionary<uint, int> waiting)
    {
        List<string> restored = [];
        foreach (OsdInfo osd in Map.Osds)
        {
            if (!osd.IsRestored) { continue; }
            restored.Add(waiting.TryGetValue(osd.Id.Value, out int count)
                ? $"osd.{osd.Id.Value}: {count} replicas take no part" : $"osd.{osd.Id.Value}");
        }
        AddItem(result, HealthCode.OsdRestored, restored);
    }

    /// <summary>Lists the OSDs that a PG misses, and why: ": osd.1 is down, osd.2 is not reached by
    /// osd.0". Empty if it misses none.</summary>
    private string MissingIn(PgInfo pg)
    {
        PgStat? leader = facts.LeaderStat(pg, out OsdId leaderId);
        List<string> missing = [];
        foreach (PgMember voter in pg.Voters)
        {
            string why = !Map.TryGetOsd(voter.Osd, out _) ? "was removed"
                : !facts.IsUp(voter) ? "is down"
                : facts.StatOf(pg, voter) is { Aside: PgAside.Restored } ? "has an old copy"
                : facts.StatOf(pg, voter) is { Aside: PgAside.Diverged } ? "has diverged"
                : facts.StatOf(pg, voter) is { Role: PgRole.Lost } ? "has lost its replica"
                : leader is null || leader.MembersSeen.Contains(voter.Osd.Value) ? ""
                : upkeep.Votes.IsMissedBy(voter.Osd, leaderId) ? $"is not reached by osd.{leaderId.Value}"
                : "lacks the newest data";
            if (why.Length > 0) { missing.Add($"osd.{voter.Osd.Value} {why}"); }
        }
        foreach (PgMember behind in pg is { Permit: not null, Voters.Count: 1 } ? pg.Reported?.Learners ?? [] : [])
        {
            missing.Add($"osd.{behind.Osd.Value} {(facts.IsUp(behind) ? "lacks the newest data" : "is down")}");
        }
        if (Map.TryGetPool(pg.Id.Pool, out PoolInfo? pool) && pg.Voters.Count < pool.Replicas && missing.Count == 0)
        {
            missing.Add($"only {pg.Voters.Count} of its {pool.Replicas} replicas have an OSD yet");
        }
        return missing.Count > 0 ? $": {string.Join(", ", missing)}" : "";
    }

    private void CheckRecovery(HealthResult result)
    {
        List<string> stalled = [];
        foreach ((ulong pg, uint osd) in _planner.Progress.Stalled)
        {
            stalled.Add($"pg {new PgId(pg)} to osd.{osd}");
        }
        AddItem(result, HealthCode.RecoveryStalled, stalled);
    }

    private async ReactorTask CheckDamageAsync(HealthResult result)
    {
        List<string> damaged = [];
        List<string> unrepairable = [];
        foreach (PgInfo pg in Map.Pgs)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            (ulong bad, ulong hopeless) = _conditions.DamageOf(pg);
            if (bad > hopeless) { damaged.Add($"pg {pg.Id}: {bad - hopeless} blocks"); }
            if (hopeless > 0) { unrepairable.Add($"pg {pg.Id}: {hopeless} blocks or objects"); }
        }
        AddItem(result, HealthCode.PgDamaged, damaged);
        AddItem(result, HealthCode.ObjectUnrepairable, unrepairable);
    }

    private void CheckRecovered(HealthResult result)
    {
        List<string> lost = [];
        foreach (PgInfo pg in Map.Pgs)
        {
            if (pg.Recovery is not { } recovery) { continue; }
            string from = recovery.From is { } member ? $"from osd.{member.Osd.Value}" : "as a new, empty PG";
            string damage = recovery.IsDamaged ? ", which was damaged" : "";
            string at = WallTime.Format(recovery.AtMillis);
            lost.Add(
                $"pg {pg.Id}: recovered with accepted data loss at {at}, "
                    + $"{from}{damage}{(recovery.IsPending ? ", under way" : "")}");
        }
        AddItem(result, HealthCode.PgDataLossAccepted, lost);
    }
}
