using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Pg;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.Backups;

/// <summary>Brings single plans, images and series in line with each other, within one transaction of the
/// upkeep.</summary>
internal sealed class SeriesCare(MonFacts facts, SeriesTargets targets, MonChanges changes, LeaderTime now)
{
    private readonly SeriesWriter _writer = new(facts, changes);
    private readonly SeriesViews _views = new(facts, targets);

    /// <summary>The series that this transaction makes, which the table does not show yet; looked up only.</summary>
    private readonly HashSet<(ulong Repo, ulong Image, ulong Group)> _made = [];

    private BackupTable Table => facts.Store.Backups;

    /// <summary>Deletes the plan if its target is gone, and makes the series of a group's plan.</summary>
    public void Tend(PlanRecord plan)
    {
        if (!targets.Exists(plan)) { changes.Delete(BackupKeys.Plan(plan.Id)); }
        else if (plan.Group != 0 && Table.FindSeries(plan.Repo, 0, plan.Group) is null)
        {
            Make(plan.Repo, 0, plan.Group);
        }
    }

    /// <summary>Makes the series that plans want for an image, and removes the snapshots that no series names.
    /// </summary>
    /// <param name="concerned">Gets the series of the image.</param>
    public void TendImage(ulong id, SortedSet<ulong> concerned)
    {
        foreach (ulong repo in Table.Repos.Keys)
        {
            if (Table.FindSeries(repo, id, 0) is { } series) { _ = concerned.Add(series.Id); }
            else if (targets.FindImage(id) is { Unfinished: null }) { Make(repo, id, 0); }
        }
        concerned.UnionWith(facts.Map.Snapshots.Of(id, 0).Select(one => one.HeldBy).Where(series => series != 0));
        // After 'mon recover' the record of a standby may be old or lost, and its base is its only consistent state.
        if (targets.FindImage(id) is { IsStandby: true }) { return; }
        _writer.Release(id, one => !SeriesWriter.Names(Table.Series.GetValueOrDefault(one.HeldBy), one));
    }

    /// <summary>Deletes the series if its target is gone, revokes the job of a silent worker, and follows the plan.
    /// </summary>
    public void Tend(SeriesRecord old)
    {
        if (!targets.Exists(old))
        {
            _writer.Delete(old);
            return;
        }
        bool runs = facts.Workers.HasTurn(old, old.Turn, now.Nanos);
        SeriesRecord series = runs ? old.Clone() : _views.WithUsableWaiting(old);
        if (!runs) { series.Worker = ByteString.Empty; }
        if (series.Role is SeriesRole.Primary) { FollowPlan(series); }
        if (!series.Equals(old)) { changes.Put(series); }
    }

    /// <summary>Lets go of the snapshots when the plan has ended, or the volume was deleted.</summary>
    private void FollowPlan(SeriesRecord series)
    {
        bool wasPlanned = series.Planned;
        series.Planned = targets.PlanOf(series) is not null;
        bool isEmptied = targets.FindImage(series.Image) is { IsEmptied: true } || targets.ImagesOf(series).Count == 0;
        bool hasPlanEnded = wasPlanned && !series.Planned;
        bool mustLetGo = isEmptied ? BackupTable.HeldBy(series).Any() : hasPlanEnded;
        if (mustLetGo)
        {
            series.Base = null;
            series.Worker = ByteString.Empty;
            SeriesReset.DropWaiting(series, held => isEmptied || !held.Asked);
            SeriesReset.ClearTrouble(series);
        }
        if (series is { Planned: false, Worker.IsEmpty: true })
        {
            // No later backup would replace these.
            SeriesReset.DropWaiting(series, held => !held.Asked);
            if (series.Base is { } old && old.Images.Any(id => KeepsRemovedParent(id, old.Id))) { series.Base = null; }
        }
        // A job fails when its image goes to the trash, and no later one would clear that.
        bool isNeverRepeated = series.TroubleKind switch
        {
            JobKind.Backup => targets.WhyIdle(series) is not null,
            JobKind.Verify => targets.FindImage(series.Image) is { IsNamed: false },
            _ => false,
        };
        if (isNeverRepeated) { SeriesReset.ClearTrouble(series); }
    }

    /// <summary>True for a snapshot of a clone that was flattened later, and whose parent is removed.</summary>
    private bool KeepsRemovedParent(ulong id, ulong snapshot) => targets.FindImage(id) is { FlattenedAt: > 0 } image
        && image.AncestorsOf(snapshot).Any(ancestor => targets.FindImage(ancestor.Image) is null);

    private bool HasRoomForSeries()
    {
        if (Table.Series.Count + _made.Count >= BackupLimits.Series) { return false; }
        (long recordBytes, long logBytes, _) = facts.SmallestStore();
        return recordBytes <= RecordBudget.FullFrom(logBytes);
    }

    /// <summary>Makes a series if a plan covers the target, and that has something to back up.</summary>
    private void Make(ulong repo, ulong image, ulong group)
    {
        SeriesRecord target = new() { Repo = repo, Image = image, Group = group };
        if (targets.PlanOf(target) is null || targets.WhyIdle(target) is not null) { return; }
        if (!HasRoomForSeries()) { return; }
        if (!_made.Add((repo, image, group))) { return; }
        changes.Put(new SeriesRecord(_writer.New(repo, image, group, now.WallMillis)) { Planned = true });
    }
}
