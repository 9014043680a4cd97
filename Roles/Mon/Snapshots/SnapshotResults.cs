using System;
using System.Collections.Generic;
using System.Collections.Immutable;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Snapshots;

/// <summary>Writes the last step of rounds into one transaction: the snapshots, the outcome of each command, and the
/// removals of each schedule. So a repeated command takes no second snapshot, and only a success removes old
/// ones.</summary>
internal sealed class SnapshotResults(MonFacts facts, MonChanges changes, LeaderTime now)
{
    public MonChanges Changes => changes;

    public LeaderTime Now => now;

    /// <summary>Number of new snapshots.</summary>
    public int Added { get; private set; }

    private OpenSnapshots Open => field ??= new OpenSnapshots(facts, now.Nanos);

    public void Add(SnapshotJob job, ulong id)
    {
        foreach (SnapshotName part in job.Parts)
        {
            ImageInfo image = changes.NewestImage(part.Image)!;
            ImageSnapshots before = image.Snapshots.WithoutRound();
            changes.Put(image with { Snapshots = before with { Stamp = id, Taken = id, Live = [.. before.Live, id] } });
            SnapshotRecord snapshot = new()
            {
                Image = part.Image,
                Id = id,
                Name = part.Name,
                SizeBytes = image.SizeBytes,
                CreatedMs = now.WallMillis,
                Creator = job.Asker.Name,
                Group = job.Group?.Id ?? 0,
                Members = (uint)(job.Group?.Images.Count ?? 0),
                Schedule = job.Schedule?.Id ?? 0,
                HeldBy = job.Hold?.SeriesId ?? 0,
            };
            _ = facts.Map.TryGetPool(image.Pool, out PoolInfo? pool);
            long locked = Math.Min(job.Schedule?.LockMs ?? 0, pool?.MaxLockMillis ?? 0);
            if (locked > 0) { facts.Locks.Lock(snapshot, locked, changes, now); }
            changes.Put(snapshot);
            changes.PutLabels(part.Image, id, job.Labels);
            Added++;
        }
        if (job.Schedule is not null)
        {
            Expire(job.Schedule, job.Parts[0].Image);
            return;
        }
        job.Hold?.Add(changes, id, now.WallMillis);
        if (job.Hold is { IsAsked: false }) { return; }
        changes.RememberOutcome(job.Asker.Instance, job.Asker.Sequence, job.Asker.Name,
            new ControlReply { SnapshotListResult = new() { Id = id } }, facts.CountKeptOutcomes());
    }

    private void Expire(ScheduleRecord schedule, ulong image)
    {
        if (RestoredStore.WhyKeepsAll(facts.Store) is not null) { return; }
        Retention retention = new(schedule.Keep);
        _ = retention.Keeps(now.WallMillis);
        ImmutableList<SnapshotRecord> all = facts.Map.Snapshots.Of(image, schedule.Group);
        List<SnapshotRecord> gone = [];
        for (int end = all.Count, start, left = MonLimits.SnapshotsExpired; end > 0 && left > 0; end = start)
        {
            SnapshotRecord last = all[end - 1];
            start = schedule.Group == 0 ? end - 1 : SnapshotTable.IndexAfter(all, last.Id - 1);
            if (last.Schedule != schedule.Id || retention.Keeps(last.CreatedMs)) { continue; }
            ImmutableList<SnapshotRecord> moment = all.GetRange(start, end - start);
            if (moment.Exists(one => facts.Locks.IsLocked(one, now) || Open.MayBeHeld(one) || IsInOtherRound(one)))
            {
                continue;
            }
            if (moment.Exists(one => LockWitnesses.WhyNotRemove(facts, new ImageId(one.Image)) is not null)) { break; }
            gone.AddRange(moment);
            left--;
        }
        foreach (IGrouping<ulong, SnapshotRecord> of in gone.GroupBy(one => one.Image))
        {
            if (changes.NewestImage(of.Key) is { } info) { changes.PutWithout(info, of.Select(one => one.Id)); }
        }
    }

    /// <summary>True for a former member of a group whose own round may write its record in this transaction.</summary>
    private bool IsInOtherRound(SnapshotRecord snapshot) => !changes.Has(MapKeys.Image(new ImageId(snapshot.Image)))
        && changes.NewestImage(snapshot.Image) is { Snapshots.IsInRound: true };
}
