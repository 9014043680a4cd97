using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Backups;

/// <summary>Writes series into a transaction. One rule frees their snapshots: a held snapshot that its series does not
/// name is removed. The upkeep removes those that cannot go in the same transaction.</summary>
internal sealed class SeriesWriter(MonFacts facts, MonChanges changes)
{
    /// <summary>Returns a primary with a new id, which is not put yet.</summary>
    public SeriesRecord New(ulong repo, ulong image, ulong group, long wallMillis) => new()
    {
        Id = changes.Take(BackupKeys.NextSeries, first: facts.Store.Revision + 1),
        Repo = repo,
        Image = image,
        Group = group,
        State = new SeriesState(),
        CreatedMs = wallMillis,
    };

    /// <summary>Puts a changed copy of a series. Call it after the transaction's other changes of images.</summary>
    public void Put(SeriesRecord series)
    {
        changes.Put(series);
        ReleaseAll(series.Id, series);
    }

    public void Delete(SeriesRecord series)
    {
        changes.Delete(BackupKeys.Series(series.Id));
        ReleaseAll(series.Id, null);
    }

    /// <summary>True if the series still needs the snapshot.</summary>
    public static bool Names(SeriesRecord? series, SnapshotRecord snapshot) => series is not null
        && BackupTable.HeldBy(series).Any(held => held.Id == snapshot.Id && held.Images.Contains(snapshot.Image));

    /// <summary>Removes held snapshots of an image, unless they have to stay for now, or the transaction has made them
    /// ordinary ones.</summary>
    public void Release(ulong id, Func<SnapshotRecord, bool> isFree)
    {
        ulong[] free = [.. facts.Map.Snapshots.Of(id, 0)
            .Where(one => one.HeldBy != 0 && isFree(one))
            .Select(one => one.Id)
            .Where(one => changes.Entries.GetValueOrDefault(MapKeys.Snapshot(id, one)) is null)];
        if (free.Length == 0 || changes.NewestImage(id) is not { } image) { return; }
        // A rollback may be reading the snapshot.
        if (image.Unfinished?.Kind is UnfinishedKind.Rollback) { return; }
        if (RestoredStore.WhyKeepsAll(facts.Store) is not null) { return; }
        if (LockWitnesses.WhyNotRemove(facts, image.Id) is not null) { return; }
        changes.PutWithout(image, free);
    }

    /// <param name="changed">The new record of the series; null = it is deleted.</param>
    private void ReleaseAll(ulong id, SeriesRecord? changed)
    {
        if (!facts.Store.Backups.Series.TryGetValue(id, out SeriesRecord? old)) { return; }
        // A rejoin leaves snapshots that the record does not name, and the upkeep spares standbys.
        foreach (ulong image in BackupTable.HeldBy(old).SelectMany(held => held.Images)
            .Union(old.Members.Select(member => member.Image)))
        {
            Release(image, one => one.HeldBy == id && !Names(changed, one));
        }
    }
}
