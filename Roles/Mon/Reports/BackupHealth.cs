using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Backups;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Finds the problems of backups and mirrors, for one report.</summary>
/// <param name="view">Other volumes appear without their names and reasons.</param>
internal sealed class BackupHealth(MonFacts facts, SeriesTargets targets, MapView view, LeaderTime now)
{
    /// <summary>Time for which a folder that was given up is reported. No job looks at it again.</summary>
    private const long LostMillis = 86_400_000;

    private readonly Lateness _lateness = new(facts, targets);
    private readonly List<(HealthCode Code, List<string> Details)> _found = [];

    /// <summary>The repositories that have work, and a series of each that has a warning.</summary>
    private readonly SortedSet<ulong> _needed = [];
    private readonly SortedDictionary<ulong, SeriesRecord> _warned = [];

    private BackupTable Table => facts.Store.Backups;

    public async ReactorTask<List<(HealthCode Code, List<string> Details)>> FindAsync()
    {
        if (!facts.Map.Cluster!.Has(ClusterFlag.Sites)) { return _found; }
        if (facts.Store.TryGet(BackupKeys.Lost, out _))
        {
            Add(HealthCode.BackupSetupLost, "the monitors were recovered from OSDs, which store none of them");
        }
        if (Table.Series.Count >= BackupLimits.Series)
        {
            Add(HealthCode.BackupLate, $"new volumes get no backups: the cluster has {BackupLimits.Series} series, "
                + "which is the limit");
        }
        foreach (SeriesRecord series in Table.Series.Values)
        {
            if (facts.Steps.IsDue(4 + series.Members.Count)) { await facts.Steps.RestAsync(); }
            Check(series);
        }
        foreach (ImageInfo image in facts.Map.Images)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (image.IsStandby) { Check(image); }
        }
        foreach (RepoRecord repo in Table.Repos.Values) { Check(repo); }
        foreach (string zone in Table.Plans.Values.Select(plan => plan.Rules.TimeZone).Distinct())
        {
            if (zone.Length == 0 || TimeOfDay.FindZone(zone) is not null) { continue; }
            Add(HealthCode.BackupLate, "the leading monitor lacks the time zone of a plan, which runs by UTC "
                + "meanwhile: install the package tzdata there, and restart it");
        }
        return _found;
    }

    private void Check(SeriesRecord series)
    {
        SeriesState state = series.State;
        if (_lateness.WhyLate(series, now) is { } why)
        {
            string last = state.ProtectedMs != 0 ? $"last backup {WallTime.Format(state.ProtectedMs)}"
                : state.Backups > 0 ? "no intact backup" : "no backup yet";
            Add(series.Role is SeriesRole.Standby ? HealthCode.MirrorLate : HealthCode.BackupLate, series,
                $"{last}; {why}");
        }
        else if (IsFailing(series)) { Add(HealthCode.BackupFailing, series, series.Trouble); }
        // Only a backup renews what a primary knows of its standbys.
        if (series.State.Standbys.Count > 0 && IsScheduled(series))
        {
            Add(HealthCode.MirrorLate, series, StandbyText.DescribeLate(series));
        }
        if (series.Role is SeriesRole.Promoting && !series.Members.Any(member =>
            targets.FindImage(member.Image) is { } image && facts.ImageUsers.IsOwnerAlive(image, now.Nanos)))
        {
            Add(HealthCode.MirrorLate, series, "'mirror promote' or 'mirror rm' was interrupted: repeat it");
        }
        Add(HealthCode.BackupDamaged, series, state.Damage);
        Add(HealthCode.BackupDamaged, series, long.Abs(now.WallMillis - state.LostMs) < LostMillis ? state.Lost : "");
        Add(HealthCode.BackupUnverified, series, _lateness.WhyUnverified(series, now) ?? "");
        Add(HealthCode.BackupDiffers, series, state.Differs);
        Add(HealthCode.MirrorSplit, series, state.Split);
        if (state.Warning.Length > 0) { _ = _warned.TryAdd(series.Repo, series); }
        if (!_needed.Contains(series.Repo) && HasWork(series)) { _ = _needed.Add(series.Repo); }
    }

    /// <summary>True for a failed job that will be repeated. Verifications have their own code.</summary>
    private bool IsFailing(SeriesRecord series)
    {
        if (!_lateness.HasOwnTrouble(series) || series.TroubleKind is JobKind.Verify) { return false; }
        return series.TroubleKind is not JobKind.Backup || HasWork(series);
    }

    private bool IsScheduled(SeriesRecord series) =>
        targets.RulesOf(series) is not null && targets.WhyIdle(series) is null;

    private bool HasWork(SeriesRecord series) => series.Role is SeriesRole.Standby or SeriesRole.Demoting
        || series.Waiting.Count + series.Removals.Count > 0 || series.State.Verifying is not null
        || targets.IsUnchecked(series) || IsScheduled(series);

    private void Check(ImageInfo standby)
    {
        if (Table.Series.GetValueOrDefault(standby.StandbyOf) is { Role: not SeriesRole.Primary }) { return; }
        Add(HealthCode.MirrorLate, !view.Sees(standby.Pool, standby.Id) ? $"image {standby.Id.Value}"
            : $"{facts.Map.FullName(standby.Id)}: the monitors have lost its mirror: 'fastblock mirror rm --force' "
                + "frees the image");
    }

    private void Check(RepoRecord repo)
    {
        SeriesRecord? failed = facts.JobPauses.FailureOf(repo.Id)?.Series;
        if ((failed ?? _warned.GetValueOrDefault(repo.Id)) is { } series)
        {
            Add(HealthCode.RepoFailing,
                $"repository {repo.Name}{(IsSeen(series) ? $": {failed?.Trouble ?? series.State.Warning}" : "")}");
        }
        else if (facts.Workers.WhyNotDescribed(repo, now.Nanos) is { } why)
        {
            Add(HealthCode.RepoFailing, $"repository {repo.Name}{(view.SeesAll ? $": {why}" : "")}");
        }
        if ((_needed.Contains(repo.Id) || repo.Followed.Count > 0) && facts.Workers.HasHeardAll(now.Nanos)
            && !facts.Workers.Alive(now.Nanos).Any(worker => worker.Serves(repo)))
        {
            Add(HealthCode.NoWorker, $"repository {repo.Name}{(repo.Host.Length > 0 ? $", on {repo.Host}" : "")}");
        }
    }

    /// <summary>A series without images is seen by those who see all pools.</summary>
    private bool IsSeen(SeriesRecord series) => targets.ImagesOf(series).DefaultIfEmpty().All(id =>
        targets.FindImage(id) is { } image ? view.Sees(image.Pool, image.Id) : view.SeesWhole(new PoolId(0)));

    /// <param name="text">Empty = there is no such problem.</param>
    private void Add(HealthCode code, SeriesRecord series, string text)
    {
        if (text.Length == 0) { return; }
        Add(code, !IsSeen(series) ? $"series {series.Id}" : $"{SeriesTargets.NameOf(facts.Map, series)} in repository "
            + $"{Table.Repos.GetValueOrDefault(series.Repo)?.Name}: {text}");
    }

    private void Add(HealthCode code, string detail)
    {
        if (_found.Find(one => one.Code == code).Details is { } details) { details.Add(detail); }
        else { _found.Add((code, [detail])); }
    }
}
