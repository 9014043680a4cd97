using System.Collections.Generic;
using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli;

/// <summary><c>fastblock pg scrub</c>: asks the PGs' leaders to compare all replicas now.</summary>
internal static class PgScrubCommand
{
    private const long PollNanos = 200 * Units.NanosPerMilli;

    /// <summary>Time by which the reports of followers may lag behind their leader's.</summary>
    private const long ReportsNanos = Units.NanosPerSecond;

    public static Command Create()
    {
        Argument<string?> target = new("PG")
        {
            Description = "A PG as POOL-ID.NUMBER (number in hex).",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Option<bool> all = new("--all") { Description = "Every PG of every pool." };
        Option<bool> wait = new("--wait") { Description = "Wait until it is done, at most --timeout." };
        ManualCommand scrub = new("scrub",
            "Read and compare all replicas of a PG now, and repair what is damaged. It continues in the background.",
            "fastblock pg scrub 1.2f", "fastblock pg scrub --all --wait --timeout 3600");
        scrub.Arguments.Add(target);
        scrub.Options.Add(all);
        scrub.Options.Add(wait);
        return scrub.Does(parsed =>
        {
            string? text = parsed.GetValue(target);
            if (parsed.GetValue(all) == text is not null)
            {
                throw new OperatorException(ExitCode.Usage, "give one PG, or --all");
            }
            PgId? pg = text is null ? null : PgCommand.ParsePg(text);
            bool waits = parsed.GetValue(wait);
            return ClusterSession.Run(parsed, session => RunAsync(session, pg, waits));
        });
    }

    private static async ReactorTask<ExitCode> RunAsync(ClusterSession session, PgId? pg, bool waits)
    {
        ClusterMap map = await session.LayoutAsync();
        if (pg is { } one && !map.TryGetPg(one, out _))
        {
            throw new OperatorException(ExitCode.NotFound, $"there is no PG {one}{session.Mon.Unseen("--may admin")}");
        }
        SortedDictionary<ulong, PgStatus> before = await StatsAsync(session, pg);
        List<string> refused = [];
        foreach (PgStatus status in new List<PgStatus>(before.Values))
        {
            if (pg is null && status.State == "forking" && before.Remove(status.Pg)) { continue; }
            string? why = await AskAsync(session, map, status);
            if (why is not null) { refused.Add($"pg {new PgId(status.Pg)}: {why}"); }
        }
        int begun = before.Count - refused.Count;
        if (refused.Count > 0)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"{begun} PGs are scrubbed now, not {string.Join("; ", refused)}");
        }
        if (!waits)
        {
            PrintBegun(session, before.Count);
            return ExitCode.Ok;
        }
        while (session.LeftNanos > PollNanos)
        {
            await session.Reactor.Delay(PollNanos);
            SortedDictionary<ulong, PgStatus> now = await StatsAsync(session, pg);
            int done = 0;
            foreach ((ulong id, PgStatus status) in now)
            {
                NoteNew(before, status);
                done += before.TryGetValue(id, out PgStatus? old) && HasEnded(old, status) ? 1 : 0;
                if (old is not null && IsForgotten(old, status) && await AskAsync(session, map, status) is null)
                {
                    old.Term = status.Term;
                }
            }
            if (done < int.Max(before.Count, now.Count)) { continue; }
            if (session.LeftNanos > 2 * ReportsNanos)
            {
                await session.Reactor.Delay(ReportsNanos);
                now = await StatsAsync(session, pg);
            }
            (ulong repairs, ulong damaged, ulong unrepairable) = Sum(before, now.Values);
            Print(session, done, repairs, damaged, unrepairable);
            return unrepairable > 0 ? ExitCode.Failed : ExitCode.Ok;
        }
        throw new OperatorException(ExitCode.Timeout,
            "the scrub continues in the background; 'fastblock pg ls' shows how far it is");
    }

    /// <summary>Sums the repairs since the start, and what is left. An OSD that restarts forgets its repairs.</summary>
    internal static (ulong Repairs, ulong Damaged, ulong Unrepairable) Sum(SortedDictionary<ulong, PgStatus> before,
        IEnumerable<PgStatus> now)
    {
        (ulong repairs, ulong damaged, ulong unrepairable) = (0, 0, 0);
        foreach (PgStatus status in now)
        {
            repairs += status.Repairs - ulong.Min(status.Repairs, before.GetValueOrDefault(status.Pg)?.Repairs ?? 0);
            damaged += status.DamagedBlocks;
            unrepairable += status.Unrepairable;
        }
        return (repairs, damaged, unrepairable);
    }

    /// <summary>Adds a PG that a split has made since the start, as one whose leader has yet to be asked.</summary>
    internal static void NoteNew(SortedDictionary<ulong, PgStatus> before, PgStatus now)
    {
        if (now.HasLeader && !before.ContainsKey(now.Pg)) { before.Add(now.Pg, new PgStatus(now) { Term = 0 }); }
    }

    /// <summary>True if a pass has ended since <paramref name="before"/>. Only a leader can tell: without one the
    /// monitors know of no pass at all.</summary>
    internal static bool HasEnded(PgStatus before, PgStatus now) => now.HasLeader && now.ScrubbedMs > before.ScrubbedMs;

    /// <summary>True if a new leader has to be asked: a pass ends with the leadership.</summary>
    internal static bool IsForgotten(PgStatus before, PgStatus now) =>
        now.HasLeader && now.Term != before.Term && !HasEnded(before, now);

    internal static async ReactorTask<SortedDictionary<ulong, PgStatus>> StatsAsync(ClusterSession session, PgId? pg)
    {
        ControlReply reply = await session.AskAsync(
            new ControlRequest { PgStats = new PgStatsRequest { Pool = pg?.Pool.Value ?? 0 } }, "pg scrub");
        SortedDictionary<ulong, PgStatus> stats = [];
        foreach (PgStatus status in reply.PgStatsResult.Pgs)
        {
            if (pg is null || status.Pg == pg.Value.Value) { stats[status.Pg] = status; }
        }
        return stats;
    }

    /// <returns>Null, or the reason why the PG's leader does not start a pass.</returns>
    internal static async ReactorTask<string?> AskAsync(ClusterSession session, ClusterMap map, PgStatus status,
        bool salvages = false)
    {
        if (!status.HasLeader || !map.TryGetOsd(new OsdId(status.Leader), out OsdInfo? osd) || osd.PublicAddress is null
            || !map.TryGetPg(new PgId(status.Pg), out PgInfo? info))
        {
            return "it has no leader now";
        }
        ControlReply reply = await OsdCall.AskAsync(
            session, NodeKeys.NameOf(PeerRole.Osd, status.Leader), osd.PublicAddress,
            new ControlRequest { PgScrub = new PgScrubRequest { Pg = status.Pg, Salvages = salvages } },
            (ushort)map.ShardOf(info, osd.Id));
        if (reply.Status is ControlStatus.StatusPermission) { ClusterSession.Require(reply, "pg scrub"); }
        if (salvages && reply.PgScrubResult is { Salvages: false }) { return "its leader runs an older release"; }
        return reply.Status is ControlStatus.StatusOk ? null
            : reply.Text.Length > 0 ? reply.Text : reply.Status.ToString();
    }

    private static void PrintBegun(ClusterSession session, int pgs) =>
        CommandOutput.Print(session.Json, json => WriteBegun(json, pgs), output => output.WriteLine(BegunText(pgs)));

    internal static string BegunText(int pgs) =>
        $"the scrub of {pgs} PGs has begun: 'fastblock pg ls' shows how far it is, 'fastblock health' what it "
        + $"finds; --wait waits for its end";

    private static void WriteBegun(Utf8JsonWriter json, int pgs)
    {
        json.WriteStartObject();
        json.WriteNumber("pgs", pgs);
        json.WriteNumber("repairs", 0);
        json.WriteNumber("damaged_blocks", 0);
        json.WriteNumber("unrepairable", 0);
        json.WriteBoolean("done", false);
        json.WriteEndObject();
    }

    private static void Print(ClusterSession session, int pgs, ulong repairs, ulong damaged, ulong unrepairable) =>
        CommandOutput.Print(session.Json, json =>
    {
        json.WriteStartObject();
        json.WriteNumber("pgs", pgs);
        json.WriteNumber("repairs", repairs);
        json.WriteNumber("damaged_blocks", damaged);
        json.WriteNumber("unrepairable", unrepairable);
        json.WriteBoolean("done", true);
        json.WriteEndObject();
    }, output => output.WriteLine(string.Create(CultureInfo.InvariantCulture,
        $"{pgs} PGs; {repairs} repairs; {damaged} damaged blocks are not repaired yet, {unrepairable} cannot be")));
}
