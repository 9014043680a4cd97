using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Cli.Snapshots;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Backups;

/// <summary><c>fastblock backup plan add|ls|rm</c>.</summary>
internal static class PlanCommand
{
    private const long HourMillis = 3_600_000;
    private const string DefaultKeep = "last=24,daily=30,monthly=12";

    private static readonly Argument<string> Target =
        CopyOptions.Named("POOL|POOL/NAME", "An image, or a pool for each of its present and future images.");

    private static readonly Option<string?> Every =
        PeriodText.Option("--every", "The period, at least 10s. By default 1h.");

    private static readonly Option<string[]> Keep = new("--keep")
    {
        Description = "Backups that stay: counts for last, hourly, daily, weekly, monthly and yearly. By default "
            + $"{DefaultKeep}.",
        HelpName = "RULE",
    };

    private static readonly Option<string?> VerifyEvery =
        PeriodText.Option("--verify-every", "Period in which all backups are read back; 0 = never. By default 30d.");

    private static readonly Option<string?> Refresh = PeriodText.Option("--refresh",
        "Upload data again at this age, so that a bucket's lock covers it. By default 0 = never.");

    public static Command Create()
    {
        ManualCommand add = new("add", "Add a plan, or change the given options of the one with this target and "
            + "repository. --rate holds for all its images together; 0 = no limit.",
            "fastblock backup plan add vol --to nas",
            "fastblock backup plan add vol --to nas --at 02:30 --time-zone Europe/Paris --keep daily=30",
            "fastblock backup plan add vol/db --group --to safe --every 15m --keep last=8,daily=30 --rate 20M")
        {
            Target, BackupCommand.Group, BackupCommand.To, Every, PlanTime.At, PlanTime.Zone, Keep,
            CopyOptions.StoredRate, VerifyEvery, Refresh,
        };
        ManualCommand list = new("ls", "List the plans.", "fastblock backup plan ls");
        list.Aliases.Add("list");
        ManualCommand remove = new("rm", "Remove the plans of a target. Their backups stay, and no longer expire.",
            "fastblock backup plan rm vol --to nas") { Target, BackupCommand.Group, BackupCommand.To };
        return new ManualCommand("plan", "Let the workers make backups regularly, and remove old ones.")
        {
            add.Does(parsed => SnapSession.Run(parsed, session => AddAsync(session, parsed))),
            list.Does(parsed => ClusterSession.Run(parsed, ListAsync)),
            remove.Does(parsed => SnapSession.Run(parsed, session => RemoveAsync(session, parsed))),
        };
    }

    private static async ReactorTask AddAsync(SnapSession session, ParseResult parsed)
    {
        BackupSetupResult setup = await BackupQueries.SetupAsync(session.Cluster);
        (PlanRecord plan, string name) = (await FindAsync(session, parsed), parsed.GetRequiredValue(Target));
        RepoRecord repo = BackupQueries.RepoOf(setup, parsed.GetValue(BackupCommand.To)).Record;
        PlanRules? old = setup.Plans.Select(one => one.Record).FirstOrDefault(one =>
            (one.Repo, one.Pool, one.Image, one.Group) == (repo.Id, plan.Pool, plan.Image, plan.Group))?.Rules;
        (plan.Repo, plan.Rules) = (repo.Id, RulesOf(parsed, old));
        if (plan.Rules.TimeZone.Length > 0 && !session.Cluster.Mon.Map.Cluster!.HasOwnLevel)
        {
            // An older monitor would drop it without a word.
            throw new OperatorException(ExitCode.WrongState, "--at needs a cluster whose upgrade is complete");
        }
        _ = await session.Cluster.AskAsync(new() { PlanChange = new() { Plan = plan } },
            $"the plan of '{name}' was not set");
        Notice.Tell(BackupQueries.WhyNoWorker(setup, repo));
        PlanEstimate? estimate = await PlanEstimate.TryMakeAsync(session.Cluster, plan);
        CommandOutput.PrintObject(session.Json, json =>
        {
            WriteFields(json, plan, name, repo.Name);
            estimate?.WriteFields(json);
        }, $"plan of '{name}' set: to {repo.Name} every {PeriodOf(plan.Rules)}, keeping "
            + $"{ScheduleCommand.Format(plan.Rules.Keep)}{estimate?.Describe(isNew: old is null)}");
    }

    /// <summary>Options that are left out stay as they are: a default could expire backups.</summary>
    private static PlanRules RulesOf(ParseResult parsed, PlanRules? old)
    {
        (uint minutes, string zone) = PlanTime.Of(parsed, old);
        return new PlanRules
        {
            EveryMs = PeriodText.Of(parsed, Every) ?? old?.EveryMs ?? (zone.Length > 0 ? 24 * HourMillis : HourMillis),
            AtMinutes = minutes,
            TimeZone = zone,
            Keep = parsed.GetValue(Keep) is { Length: > 0 } keep ? ScheduleCommand.ParseKeep(string.Join(',', keep))
                : old?.Keep ?? ScheduleCommand.ParseKeep(DefaultKeep),
            BytesPerSecond = CopyOptions.StoredRateOf(parsed) ?? old?.BytesPerSecond ?? 0,
            VerifyMs = PeriodText.Of(parsed, VerifyEvery) ?? old?.VerifyMs ?? (30 * 24 * HourMillis),
            RefreshMs = PeriodText.Of(parsed, Refresh) ?? old?.RefreshMs ?? 0,
        };
    }

    private static string PeriodOf(PlanRules rules) => PeriodText.Format(rules.EveryMs)
        + (PlanTime.ClockOf(rules) is { } clock ? $" at {clock} {rules.TimeZone}" : "");

    private static async ReactorTask RemoveAsync(SnapSession session, ParseResult parsed)
    {
        (PlanRecord plan, string name) = (await FindAsync(session, parsed), parsed.GetRequiredValue(Target));
        if (parsed.GetValue(BackupCommand.To) is { } repo)
        {
            plan.Repo = BackupQueries.RepoOf(await BackupQueries.SetupAsync(session.Cluster), repo).Record.Id;
        }
        _ = await session.Cluster.AskAsync(new() { PlanChange = new() { Plan = plan, Remove = true } },
            $"the plan of '{name}' was not removed");
        CommandOutput.PrintObject(session.Json, json => json.WriteString("removed", name),
            $"plan of '{name}' removed: its backups stay");
    }

    /// <summary>Returns a plan that has only its target.</summary>
    private static async ReactorTask<PlanRecord> FindAsync(SnapSession session, ParseResult parsed)
    {
        (string name, bool isGroup) = (parsed.GetRequiredValue(Target), parsed.GetValue(BackupCommand.Group));
        ImageSpec? spec = ScheduleCommand.ParseTarget(name, isGroup);
        PlanRecord plan = new() { Pool = session.PoolOf(spec?.Pool ?? name).Value };
        if (spec is not null) { (plan.Image, plan.Group) = await session.FindAsync(spec, isGroup, "--read"); }
        return plan;
    }

    private static async ReactorTask<ExitCode> ListAsync(ClusterSession session)
    {
        BackupSetupResult setup = await BackupQueries.SetupAsync(session);
        Dictionary<ulong, string> repos = setup.Repos.ToDictionary(one => one.Record.Id, one => one.Record.Name);
        CommandOutput.PrintList(session.Json, setup.Plans, (json, one) =>
        {
            WriteFields(json, one.Record, one.Target, repos[one.Record.Repo]);
            json.WriteNumber("series", one.Series);
            json.WriteNumber("late_series", one.Late);
        },
        new TextTable("KIND", "TARGET", "REPO", ">EVERY", "KEEP", ">RATE", ">VERIFY", ">REFRESH", ">SERIES", ">LATE"),
        one => [KindOf(one.Record), one.Target, repos[one.Record.Repo], .. CellsOf(one.Record.Rules), $"{one.Series}",
            $"{one.Late}"]);
        return ExitCode.Ok;
    }

    private static string[] CellsOf(PlanRules rules) =>
    [
        PeriodOf(rules), ScheduleCommand.Format(rules.Keep),
        rules.BytesPerSecond == 0 ? "-" : $"{SizeText.Format(rules.BytesPerSecond)}/s",
        rules.VerifyMs == 0 ? "-" : PeriodText.Format(rules.VerifyMs),
        rules.RefreshMs == 0 ? "-" : PeriodText.Format(rules.RefreshMs),
    ];

    private static void WriteFields(Utf8JsonWriter json, PlanRecord plan, string target, string repo)
    {
        json.WriteString("kind", KindOf(plan));
        json.WriteString("target", target);
        json.WriteString("repo", repo);
        json.WriteNumber("every_ms", plan.Rules.EveryMs);
        json.WriteString("at", PlanTime.ClockOf(plan.Rules) ?? "");
        json.WriteString("time_zone", plan.Rules.TimeZone);
        json.WriteString("keep", ScheduleCommand.Format(plan.Rules.Keep));
        json.WriteNumber("bytes_per_second", plan.Rules.BytesPerSecond);
        json.WriteNumber("verify_every_ms", plan.Rules.VerifyMs);
        json.WriteNumber("refresh_ms", plan.Rules.RefreshMs);
    }

    private static string KindOf(PlanRecord plan) => plan.Group != 0 ? "group" : plan.Image != 0 ? "image" : "pool";
}
