using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Backups;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Google.Protobuf;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Backups;

/// <summary>Decides which plans exist. <see cref="BackupUpkeep"/> makes their series.</summary>
internal sealed class PlanCommands(MonFacts facts, SeriesTargets targets)
{
    private BackupTable Table => facts.Store.Backups;

    public MonVerdict Change(PlanChangeRequest request, long wallMillis)
    {
        PlanRecord plan = PlanRecord.Parser.WithDiscardUnknownFields(true).ParseFrom(request.Plan?.ToByteArray() ?? []);
        if (plan is { Image: not 0, Group: not 0 }) { return Invalid("a plan has one target"); }
        if (request.Remove) { return Remove(plan); }
        if (!Table.Repos.ContainsKey(plan.Repo)) { return RepoCommands.NoSuchRepo($"with id {plan.Repo}"); }
        if (!targets.Exists(plan))
        {
            return Refuse(ControlStatus.StatusNotFound, "the target of the plan does not exist");
        }
        PlanRules rules = plan.Rules ?? new PlanRules();
        if ((WhyWrong(rules) ?? WhyNotNew(rules)) is { } wrong) { return Invalid(wrong); }
        plan.Pool = targets.FindImage(plan.Image)?.Pool.Value
            ?? facts.Map.Snapshots.Groups.GetValueOrDefault(plan.Group)?.Pool ?? plan.Pool;
        PlanRecord? old = Table.FindPlan(plan.Repo, plan.Pool, plan.Image, plan.Group);
        if (old is null && WhyNoRoom() is { } full) { return full; }
        plan.Id = old?.Id ?? facts.Store.Revision + 1;
        plan.CreatedMs = old?.CreatedMs ?? wallMillis;
        MonChanges changes = RepoCommands.BeginChange(facts.Store);
        changes.Put(plan);
        return Do(changes);
    }

    private MonVerdict Remove(PlanRecord asked)
    {
        List<PlanRecord> plans = [.. Table.Repos.Keys.Where(repo => asked.Repo == 0 || repo == asked.Repo)
            .Select(repo => Table.FindPlan(repo, asked.Pool, asked.Image, asked.Group)).OfType<PlanRecord>()];
        MonChanges changes = RepoCommands.BeginChange(facts.Store);
        plans.ForEach(plan => changes.Delete(BackupKeys.Plan(plan.Id)));
        return plans.Count > 0 ? Do(changes) : Refuse(ControlStatus.StatusNotFound,
            "there is no such plan. For that of a pool or group, name the pool or group");
    }

    private MonVerdict? WhyNoRoom() => Table.Plans.Count < BackupLimits.Plans ? SeriesCommands.WhyNoRoom(facts)
        : Refuse(ControlStatus.StatusFailed,
            $"the cluster has {BackupLimits.Plans} plans, which is the limit: give plans to whole pools");

    /// <summary>Judges what a promotion takes over all the same, since its volume would otherwise have no plan.
    /// </summary>
    private static string? WhyNotNew(PlanRules rules)
    {
        long kept = KeepRules.CountsOf(rules.Keep).Sum(count => (long)count);
        if (kept > BackupLimits.KeptBackups)
        {
            return $"the counts of --keep add up to {kept}, and the limit is {BackupLimits.KeptBackups}: keep older "
                + "backups by the hour or day, as in last=1440,hourly=168";
        }
        return rules.TimeZone.Length == 0 || TimeOfDay.FindZone(rules.TimeZone) is not null ? null
            : "the monitors do not know that time zone: install the package tzdata on their hosts, or use UTC";
    }

    public string? WhyWrong(PlanRules rules)
    {
        long least = facts.Options.Backups.LeastPeriodMillis;
        if (!IsPeriod(rules.EveryMs) || !IsPeriodOrZero(rules.VerifyMs) || !IsPeriodOrZero(rules.RefreshMs))
        {
            return $"each period of a plan is {PeriodText.Format(least)} to 100 years";
        }
        if (rules.BytesPerSecond < 0) { return "the rate of a plan is not negative"; }
        bool keepsNone = KeepRules.CountsOf(rules.Keep ?? new KeepRule()).All(count => count == 0);
        return keepsNone ? "a plan must keep at least one backup" : TimeOfDay.WhyWrong(rules);

        bool IsPeriod(long millis) => millis >= least && millis <= ClusterLimits.MaxKeepMillis;
        bool IsPeriodOrZero(long millis) => millis == 0 || IsPeriod(millis);
    }
}
