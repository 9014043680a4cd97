using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Finds the OSDs that PGs wait for only because a replica is in doubt (docs/design/log.md, "Doubts").
/// </summary>
internal static class AwaitedVoters
{
    /// <summary>True if a PG waits for the OSD, and complete replicas go on once it is removed.</summary>
    public static bool IsOnlyAwaited(MonFacts facts, PgInfo pg, OsdId osd) =>
        Of(facts, pg, IsCompleteCandidate).Exists(voter => voter.Osd == osd);

    /// <summary>Returns the details of <see cref="HealthCode.OsdAwaited"/>.</summary>
    public static async ReactorTask<List<string>> ListAsync(MonFacts facts)
    {
        SortedDictionary<uint, int> waiting = [];
        foreach (PgInfo pg in facts.Map.Pgs)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            foreach (PgMember voter in Of(facts, pg, static stat => IsCompleteCandidate(stat) || stat.InDoubt))
            {
                waiting[voter.Osd.Value] = waiting.GetValueOrDefault(voter.Osd.Value) + 1;
            }
        }
        List<string> lines = [];
        foreach ((uint id, int pgs) in waiting)
        {
            if (!facts.Map.TryGetOsd(new OsdId(id), out OsdInfo? osd)) { continue; }
            lines.Add($"osd.{id} on {osd.Host}: {pgs} PGs");
        }
        return lines;
    }

    /// <summary>Returns the voters that are down, if only doubts keep the others from going on.</summary>
    /// <param name="votes">Tells which of the running replicas count.</param>
    private static List<PgMember> Of(MonFacts facts, PgInfo pg, Predicate<PgStat> votes)
    {
        if (pg.Recovery is { IsPending: true } || facts.LeaderStat(pg) is not null) { return []; }
        IReadOnlyList<PgMember> outgoing = pg.Reported?.Outgoing ?? [];
        List<PgMember> voters = [.. pg.Voters.Union(outgoing)];
        List<PgMember> present = voters.FindAll(Votes);
        if (!present.Exists(voter => facts.StatOf(pg, voter)!.InDoubt)) { return []; }
        bool hasTarget = !MayHaveMoved(facts, pg) || IsMajority(pg.Members, Votes);
        bool hasMajority = IsMajority(pg.Voters, Votes) && (outgoing.Count == 0 || IsMajority(outgoing, Votes));
        bool mayGetPermit = voters.Count == 2 && pg.MayGoAlone(present[0]);
        if (!hasTarget || !(hasMajority || mayGetPermit)) { return []; }
        return voters.FindAll(voter => !facts.IsUp(voter) && !facts.IsGivenUp(pg, voter));

        bool Votes(PgMember member) => facts.IsUp(member) && facts.StatOf(pg, member) is { } stat && votes(stat);
    }

    /// <summary>True if the target may be in force, under a leader that did not live to report it.</summary>
    private static bool MayHaveMoved(MonFacts facts, PgInfo pg)
    {
        if (pg.IsSettled) { return false; }
        ulong reported = pg.Reported!.Index;
        bool isNewerSeen =
            pg.Holders.Any(member => facts.IsUp(member) && facts.StatOf(pg, member)?.ConfigIndex > reported);
        // The newer configuration may have been in the doubtful batch. Then only the new members know of it.
        bool isLearnerAway = pg.Reported.Learners.Any(learner => !facts.IsUp(learner) && !facts.IsGivenUp(pg, learner));
        return isNewerSeen || isLearnerAway;
    }

    private static bool IsCompleteCandidate(PgStat stat) => stat is { Whole: true, Role: PgRole.Candidate };

    private static bool IsMajority(IReadOnlyList<PgMember> voters, Func<PgMember, bool> counts) =>
        voters.Count(counts) > voters.Count / 2;
}
