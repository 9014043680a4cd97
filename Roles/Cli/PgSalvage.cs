using System;
using System.Collections.Generic;
using System.CommandLine;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli;

/// <summary><c>fastblock pg recover --damaged</c> for PGs that serve: their leaders accept the blocks whose checksums
/// all replicas have lost (docs/design/failures.md, "A damaged replica").</summary>
internal static class PgSalvage
{
    /// <summary>True if each PG has a leader, and blocks without a good copy.</summary>
    public static bool Fits(ParseResult parsed, List<PgId> pgs)
    {
        bool fits = false;
        _ = ClusterSession.Run(parsed, async session =>
        {
            SortedDictionary<ulong, PgStatus> stats = await PgScrubCommand.StatsAsync(session, pg: null);
            fits = pgs.TrueForAll(pg => stats.GetValueOrDefault(pg.Value) is { HasLeader: true, Unrepairable: > 0 });
            return ExitCode.Ok;
        });
        return fits;
    }

    public static ExitCode Run(ParseResult parsed, List<PgId> pgs, bool accepts, bool asks)
    {
        if (!accepts)
        {
            throw new OperatorException(ExitCode.Usage, "nothing was done: blocks that have lost only their checksums "
                + "can be salvaged, but may have older data; --accept-data-loss does it");
        }
        if (asks)
        {
            Console.Error.Write("Salvaged blocks may have older data. Type 'yes' to go on: ");
            if (Console.In.ReadLine()?.Trim() != "yes")
            {
                throw new OperatorException(ExitCode.Usage, "not confirmed: nothing was done");
            }
        }
        return ClusterSession.Run(parsed, session => BeginAsync(session, pgs));
    }

    private static async ReactorTask<ExitCode> BeginAsync(ClusterSession session, List<PgId> pgs)
    {
        ClusterMap map = await session.LayoutAsync();
        SortedDictionary<ulong, PgStatus> stats = await PgScrubCommand.StatsAsync(session, pg: null);
        List<string> refused = [];
        foreach (PgId pg in pgs)
        {
            PgStatus status = stats.GetValueOrDefault(pg.Value) ?? new PgStatus();
            if (await PgScrubCommand.AskAsync(session, map, status, salvages: true) is { } why)
            {
                refused.Add($"pg {pg}: {why}");
            }
        }
        if (refused.Count > 0)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"{pgs.Count - refused.Count} PGs are salvaged now, not {string.Join("; ", refused)}");
        }
        CommandOutput.PrintObject(session.Json, json => json.WriteNumber("salvaging", pgs.Count),
            "the salvage has begun with a scrub, which needs all replicas: 'fastblock pg ls' shows how far it is; "
                + "repeat the command if the PG's leader changes meanwhile; blocks that stay unreadable must be restored");
        return ExitCode.Ok;
    }
}
