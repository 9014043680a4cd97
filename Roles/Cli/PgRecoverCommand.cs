using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Globalization;
using System.IO;
using System.Linq;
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

/// <summary><c>fastblock pg recover</c>: lets PGs that have lost their majority for good continue from one replica. The
/// command checks, asks the user, checks again and acts. The monitors decide what is allowed
/// (docs/design/failures.md, "A lost majority").</summary>
internal static class PgRecoverCommand
{
    /// <summary>Maximum wait for an OSD's answer about its replica. An OSD that does not answer must not
    /// use up the command's time.</summary>
    private const long ReplicaPatienceNanos = 3 * Units.NanosPerSecond;

    private const long PollNanos = 200 * Units.NanosPerMilli;

    public static Command Create()
    {
        Argument<string[]> targets = new("PG")
        {
            Description = "As POOL-ID.NUMBER (number in hex).",
            Arity = ArgumentArity.ZeroOrMore,
        };
        Option<bool> all = new("--all")
        {
            Description = "Every PG without a majority, without a leader for 5 s, or with a diverged replica "
                + "(or, with --clear-mark, marked).",
        };
        Option<bool> accept = new("--accept-data-loss")
        {
            Description = "Do it. Without it only what there is and what would be done is shown.",
        };
        Option<string?> from = new("--from")
        {
            Description = "The OSD whose replica is to count; by default the one that has most.",
            HelpName = "ID",
        };
        Option<bool> damaged = new("--damaged")
        {
            Description = "Go on from a damaged replica where no whole one is left. "
                + "What cannot be read there is an I/O error until it is written again. "
                + "For named PGs that still serve: accept the blocks whose checksums all replicas have lost.",
        };
        Option<bool> discard = new("--discard")
        {
            Description = "Give up the replicas that have diverged, with the writes that only they have.",
        };
        Option<bool> yes = new("--yes") { Description = "Do not ask. Needed where there is no terminal." };
        Option<bool> clear = new("--clear-mark")
        {
            Description = "Only take away the mark 'recovered with accepted data loss'.",
        };
        ManualCommand recover = new("recover",
            "Let PGs whose majority is lost for good continue from one replica, or begin again when none is left. What that "
                + "replica lacks is lost.",
            "fastblock pg recover 1.2f", "fastblock pg recover 1.2f --accept-data-loss",
            "fastblock pg recover --all --accept-data-loss --yes", "fastblock pg recover --all --clear-mark",
            "fastblock pg recover 1.2f --discard --accept-data-loss");
        recover.Arguments.Add(targets);
        foreach (Option option in (Option[])[all, accept, from, damaged, discard, yes, clear])
        {
            recover.Options.Add(option);
        }
        return recover.Does(parsed =>
        {
            List<PgId> pgs = [];
            foreach (string text in parsed.GetValue(targets) ?? []) { pgs.Add(PgCommand.ParsePg(text)); }
            if (parsed.GetValue(all) == (pgs.Count > 0))
            {
                throw new OperatorException(ExitCode.Usage, "give PGs, or --all");
            }
            bool discards = parsed.GetValue(discard);
            if (discards && (parsed.GetValue(from) is not null || parsed.GetValue(damaged) || parsed.GetValue(clear)))
            {
                throw new OperatorException(ExitCode.Usage,
                    "--discard goes with none of --from, --damaged and --clear-mark");
            }
            if (parsed.GetValue(clear)) { return ClusterSession.Run(parsed, session => ClearAsync(session, pgs)); }
            bool accepts = parsed.GetValue(accept);
            bool asks = accepts && !parsed.GetValue(yes);
            if (asks && Console.IsInputRedirected)
            {
                throw new OperatorException(ExitCode.Usage,
                    "there is no terminal to ask for a confirmation: nothing was done; --yes does it without asking");
            }
            uint? wanted = parsed.GetValue(from) is { } name ? OsdName.Parse(name) : null;
            if (parsed.GetValue(damaged) && wanted is null && pgs.Count > 0 && PgSalvage.Fits(parsed, pgs))
            {
                return PgSalvage.Run(parsed, pgs, accepts, asks);
            }
            return Run(parsed, pgs, new Wish(wanted, parsed.GetValue(damaged), discards), accepts, asks);
        });
    }

    /// <summary>The operator's choice: the options --from, --damaged and --discard.</summary>
    private readonly record struct Wish(uint? From, bool TakesDamaged, bool Discards);

    private static ExitCode Run(ParseResult parsed, List<PgId> pgs, Wish wish, bool accepts, bool asks)
    {
        List<PgRecoverPlan> plans = [];
        bool json = parsed.GetValue(CommonOptions.Json);
        uint? silent = null;
        ExitCode looked = ClusterSession.Run(parsed, async session =>
        {
            (List<PgId> chosen, silent) = await ChosenAsync(session, pgs, wish);
            foreach (PgId pg in chosen) { plans.Add(await PlanAsync(session, pg, wish)); }
            return ExitCode.Ok;
        });
        if (looked is not ExitCode.Ok) { return looked; }
        if (plans.Count == 0) { RequireAllHeard(silent); }
        int ready = plans.FindAll(plan => plan.IsReady).Count;
        for (List<PgRecoverPlan> round = [.. plans]; round.Count > 0;)
        {
            // Shown before the question. With --json the result is one document on stdout, so the user
            // reads the table on stderr.
            if (!json || asks) { PgRecoverTable.Write(round, json ? Console.Error : Console.Out); }
            int count = round.FindAll(plan => plan.IsReady).Count;
            if (!accepts || count == 0) { break; }
            if (asks && !Confirm(count, wish))
            {
                throw new OperatorException(ExitCode.Usage, plans.Exists(plan => plan.IsDone)
                    ? "not confirmed: only the PGs before these were recovered" : "not confirmed: nothing was done");
            }
            (List<PgRecoverPlan> parents, round) = (round, []);
            _ = ClusterSession.Run(parsed, async session =>
            {
                ClusterMap map = await session.LayoutAsync();
                List<PgId> waiting = plans.FindAll(plan => plan is { Outcome: null, Refusal.Length: > 0 })
                    .ConvertAll(plan => plan.Pg);
                if (pgs.Count == 0)
                {
                    waiting.AddRange(map.Pgs.Where(pg => pg.State is PgState.Forking).Select(pg => pg.Id));
                }
                foreach (PgRecoverPlan plan in parents) { await DoAsync(session, plan); }
                foreach (PgId pg in waiting.Distinct().Where(pg => IsSplitFrom(map, pg, parents, waiting)))
                {
                    round.Add(await PlanChildAsync(session, pg, wish));
                    _ = plans.RemoveAll(plan => plan.Pg == pg);
                    plans.Add(round[^1]);
                }
                return ExitCode.Ok;
            });
        }
        CommandOutput.Print(json, document => PgRecoverTable.WriteJson(document, plans),
            output => PgRecoverTable.WriteOutcome(plans, output));
        ExitCode code = ExitCode.Ok;
        // an unknown outcome counts more than a refusal
        foreach (PgRecoverPlan plan in plans) { code = plan.Code > code ? plan.Code : code; }
        if (code is not ExitCode.Ok) { return code; }
        if (!accepts && ready > 0)
        {
            throw new OperatorException(ExitCode.Usage, "nothing was done: --accept-data-loss does it");
        }
        RequireAllHeard(silent);
        return ExitCode.Ok;
    }

    /// <summary>Fails if the search may have missed PGs.</summary>
    private static void RequireAllHeard(uint? silent)
    {
        if (silent is not { } osd) { return; }
        throw new OperatorException(ExitCode.WrongState,
            $"osd.{osd} counts as up, but has not reported since the command began, so its PGs may have lost their "
                + "majority unnoticed; ask again when it reports or is marked down");
    }

    private static bool Confirm(int pgs, Wish wish)
    {
        TextWriter terminal = Console.Error;
        string lost = wish.Discards ? "only the diverged replicas have" : "the others had and these replicas lack";
        terminal.Write(string.Create(CultureInfo.InvariantCulture,
            $"What {lost} is lost forever, for {pgs} {(pgs == 1 ? "PG" : "PGs")}. Type 'yes' to go on: "));
        terminal.Flush();
        return Console.In.ReadLine()?.Trim() == "yes";
    }

    private static async ReactorTask<PgRecoverSearch.Result> ChosenAsync(ClusterSession session, List<PgId> pgs,
        Wish wish)
    {
        ClusterMap map = await session.LayoutAsync();
        if (pgs.Count > 0) { return new(pgs); }
        if (!wish.Discards) { return await PgRecoverSearch.FindAsync(session.Mon, session.Reactor, session.LeftNanos); }
        List<PgId> diverged = [];
        foreach (PgInfo pg in map.Pgs)
        {
            if (pg.Undecided(map).Count > 0) { diverged.Add(pg.Id); }
        }
        return new(diverged);
    }

    /// <summary>Collects what the monitors know of the PG, and what each of its OSDs reports.</summary>
    private static async ReactorTask<PgRecoverPlan> PlanAsync(ClusterSession session, PgId pg, Wish wish)
    {
        PgRecoverRequest look = new() { Pg = pg.Value, CheckOnly = true, Damaged = wish.TakesDamaged };
        ControlReply reply = await session.AskAsync(new ControlRequest { PgRecover = look }, "pg recover");
        PgRecoverPlan plan = new(pg, reply.PgRecoverResult);
        ClusterMap map = session.Mon.Map;
        ControlRequest question = new() { PgReplica = new PgReplicaRequest { Pg = pg.Value } };
        foreach (PgRecoverMember member in plan.Members)
        {
            if (!member.Up || member.GivenUp || !NetAddress.TryParse(member.PublicAddress, 0, out NetAddress? address))
            {
                continue;
            }
            int shard = map.TryGetPg(pg, out PgInfo? info) ? map.ShardOf(info, new OsdId(member.Osd)) : 0;
            ControlReply answer = await OsdCall.AskAsync(session, NodeKeys.NameOf(PeerRole.Osd, member.Osd), address,
                question, (ushort)shard, Math.Min(ReplicaPatienceNanos, session.LeftNanos / 2));
            if (answer.PgReplicaResult is { } replica) { plan.Replicas[member.Osd] = replica; }
        }
        if (wish.Discards) { plan.ChooseDiscard(); } else { plan.Choose(wish.From); }
        return plan;
    }

    /// <summary>True if an ancestor of the PG now continues from a replica, which may have missed the split.</summary>
    internal static bool IsSplitFrom(ClusterMap map, PgId pg, List<PgRecoverPlan> parents, List<PgId> waiting)
    {
        while (map.TryGetPool(pg.Pool, out PoolInfo? pool) && pg.Number >= pool.FirstPgCount)
        {
            pg = new PgId(pg.Pool, PgRange.ParentOf(pg.Number));
            if (parents.Exists(plan => plan.Pg == pg && plan is { IsDone: true, From: not null })) { return true; }
            if (waiting.Contains(pg)) { return false; } // its turn comes after that nearer ancestor
        }
        return false;
    }

    /// <summary>Plans for a PG once its OSDs have forked it, or when the command's time runs out.</summary>
    private static async ReactorTask<PgRecoverPlan> PlanChildAsync(ClusterSession session, PgId pg, Wish wish)
    {
        while (true)
        {
            PgRecoverPlan plan = await PlanAsync(session, pg, wish);
            if (!plan.AwaitsReplica || session.LeftNanos < ReplicaPatienceNanos) { return plan; }
            await session.Reactor.Delay(PollNanos);
        }
    }

    private static async ReactorTask DoAsync(ClusterSession session, PgRecoverPlan plan)
    {
        if (!plan.IsReady) { return; }
        PgRecoverRequest request = new()
        {
            Pg = plan.Pg.Value,
            From = plan.Discards ? uint.MaxValue : plan.From ?? 0,
            Empty = plan.From is null && !plan.Discards,
            Discard = plan.Discards,
            Damaged = plan.IsDamaged,
        };
        plan.End(await session.Calls.TryAsync(new ControlRequest { PgRecover = request }));
    }

    private static async ReactorTask<ExitCode> ClearAsync(ClusterSession session, List<PgId> pgs)
    {
        ClusterMap map = await session.LayoutAsync();
        if (pgs.Count == 0)
        {
            foreach (PgInfo pg in map.Pgs)
            {
                if (pg.Recovery is { IsPending: false }) { pgs.Add(pg.Id); }
            }
        }
        List<PgId> cleared = [];
        List<string> refused = [];
        ExitCode code = ExitCode.Ok;
        for (int i = 0; i < pgs.Count; i++)
        {
            // A PG that is not ready yet must not use up the time of the PGs after it.
            long patience = Math.Min(session.LeftNanos,
                Math.Max(ReplicaPatienceNanos, session.LeftNanos / (pgs.Count - i)));
            ControlRequest request = new() { PgRecover = new PgRecoverRequest { Pg = pgs[i].Value, ClearMark = true } };
            ControlReply reply = await session.Calls.Within(patience).TryAsync(request);
            if (reply.Status is ControlStatus.StatusOk)
            {
                cleared.Add(pgs[i]);
                continue;
            }
            refused.Add($"pg {pgs[i]}: {reply.Text}");
            code = ClusterSession.CodeOf(reply.Status);
        }
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteStartArray("cleared");
            foreach (PgId pg in cleared) { json.WriteStringValue(pg.ToString()); }
            json.WriteEndArray();
            json.WriteEndObject();
        }, output =>
        {
            foreach (PgId pg in cleared) { output.WriteLine($"pg {pg}: the mark is gone"); }
        });
        return refused.Count == 0 ? ExitCode.Ok
            : throw new OperatorException(code, $"the mark stays: {string.Join("; ", refused)}");
    }
}
