using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;

namespace Fastblock.Roles.Mon.Backups;

/// <summary>Describes a series to commands and to workers.</summary>
internal sealed class SeriesViews(MonFacts facts, SeriesTargets targets)
{
    private readonly Lateness _lateness = new(facts, targets);

    public SeriesStatus StatusOf(SeriesRecord series, LeaderTime now)
    {
        bool runs = facts.Workers.HasTurn(series, series.Turn, now.Nanos);
        return new SeriesStatus
        {
            Record = series,
            Name = SeriesTargets.NameOf(facts.Map, series),
            Repo = facts.Store.Backups.Repos.GetValueOrDefault(series.Repo)?.Name ?? "",
            Rules = targets.RulesOf(series),
            Grouped = targets.IsGrouped(series.Repo, series.Image),
            Unchecked = targets.IsUnchecked(series),
            Running = runs ? series.Job : JobKind.None,
            Progress = facts.Workers.JobOf(series, now.Nanos)?.Progress,
            Host = runs ? facts.Workers.Find(series.Worker)?.Host ?? "" : "",
            Late = _lateness.WhyLate(series, now) ?? "",
            Unverified = _lateness.WhyUnverified(series, now) ?? "",
        };
    }

    /// <summary>Describes a job to its worker, which learns only of the snapshots that it can use.</summary>
    public JobOrder OrderOf(SeriesRecord series, LeaderTime now)
    {
        SeriesRecord usable = WithUsableWaiting(series);
        if (!IsUsable(usable.Base)) { usable.Base = null; }
        return new JobOrder
        {
            Kind = series.Job,
            Series = usable,
            Repo = facts.Store.Backups.Repos.GetValueOrDefault(series.Repo),
            Rules = targets.RulesOf(series),
            Name = SeriesTargets.NameOf(facts.Map, series),
            NowMs = now.WallMillis,
        };
    }

    /// <summary>Returns a copy without the waiting snapshots that no job can use.</summary>
    public SeriesRecord WithUsableWaiting(SeriesRecord series)
    {
        SeriesRecord copy = series.Clone();
        copy.Waiting.Clear();
        // A single image rests while it is in the trash, but a group goes on without its former member.
        copy.Waiting.AddRange(series.Waiting.Where(held => IsUsable(held)
            && (series.Group == 0 || held.Images.All(id => targets.FindImage(id) is { IsNamed: true }))));
        return copy;
    }

    /// <summary>True if all the snapshots exist, and no recovery may have changed them.</summary>
    public bool IsUsable(HeldSnapshots? held) => held is not null && held.Images.All(image => IsUsable(image, held.Id));

    private bool IsUsable(ulong image, ulong id)
    {
        if (facts.Map.Snapshots.Find(new ImageId(image), id) is not { } snapshot) { return false; }
        return !UnsafeBases.Contain(facts.Map, snapshot) || Sabotage.Is(SabotageKind.UnsafeBaseUsed);
    }
}
