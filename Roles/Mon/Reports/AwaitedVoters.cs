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
    /// <summary>Returns the voters that are down, if the PG would go on once they are back or removed.</summary>
    public static List<PgMember> Of(MonFacts facts, PgInfo pg)
    {
        if (pg.Recovery is { IsPending: true } || facts.LeaderStat(pg) is not null) { return []; }
        IReadOnlyList<PgMember> outgoing = pg.Reported?.Outgoing ?? [];
        List<PgMember> voters = [.. pg.Voters.Union(outgoing)];
        List<PgMember> present = voters.FindAll(
            voter => facts.IsUp(voter) && facts.StatOf(pg, voter) is { Whole: true, Role: PgRole.Candidate });
        if (!present.Exists(voter => facts.StatOf(pg, voter)!.InDoubt)) { return []; }
        bool hasMajority = IsMajority(present, pg.Voters) && (outgoing.Count == 0 || IsMajority(present, outgoing));
        bool mayGetPermit = voters.Count == 2 && pg.MayGoAlone(present[0]);
        if (!hasMajority && !mayGetPermit) { return []; }
        return voters.FindAll(voter => !facts.IsUp(voter) && !facts.IsGivenUp(pg, voter));
    }

    /// <summary>Returns the details of <see cref="HealthCode.OsdAwaited"/>.</summary>
    public static async ReactorTask<List<string>> ListAsync(MonFacts facts)
    {
        SortedDictionary<uint, int> waiting = [];
        foreach (PgInfo pg in facts.Map.Pgs)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            foreach (PgMember voter in Of(facts, pg))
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

    private static bool IsMajority(List<PgMember> present, IReadOnlyList<PgMember> voters) =>
        voters.Count(present.Contains) > voters.Count / 2;
}
