using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.Snapshots;

/// <summary>The snapshots after 'mon recover'. The images of an OSD's copy say which ones live. The copy may lack their
/// records, if its log is small.</summary>
internal static class RecoveredSnapshots
{
    /// <summary>Counts the live snapshots whose names, sizes and locks the copy does not have.</summary>
    public static int CountMissing(ClusterMap copy) =>
        copy.Images.Sum(image => Math.Max(0, image.Snapshots.Count - copy.Snapshots.Of(image.Id).Count));

    /// <summary>Changes the records of a copy, so that each live snapshot has one, and no other has.</summary>
    /// <param name="old">The map of the monitors' store.</param>
    /// <param name="revision">Above all ids so far.</param>
    public static async ReactorTask CompleteAsync(SortedDictionary<string, byte[]> records, ClusterMap copy,
        ClusterMap old, ulong revision, WorkSteps steps)
    {
        // Changes after the copy's epoch are lost. One may have removed a snapshot, whose blocks are freed by now.
        foreach (PoolInfo pool in copy.Pools)
        {
            records[MapKeys.Pool(pool.Id)] = (pool with { RecoveredAt = revision }).ToBytes();
        }
        foreach (string key in copy.Snapshots.Keys(_ => true))
        {
            if (steps.IsDue()) { await steps.RestAsync(); }
            if (MapKeys.TryParseSnapshot(key, out _, out _)) { _ = records.Remove(key); }
        }
        foreach (ImageInfo image in copy.Images)
        {
            if (steps.IsDue(1 + image.Snapshots.Count)) { await steps.RestAsync(); }
            // Another lost change may have given the image an owner. Leaders are its gates until it is closed again.
            ImageSnapshots live = image.Snapshots.WithoutRound();
            ImageWriters writers = image.Writers with { StraysUpTo = image.OwnerGeneration };
            records[MapKeys.Image(image.Id)] =
                (image with { Snapshots = live, Writers = writers, ClosedGeneration = ulong.MaxValue }).ToBytes();
            SortedSet<string> names = new(StringComparer.Ordinal);
            for (int i = live.Live.Length - 1; i >= 0; i--)
            {
                ulong id = live.Live[i];
                if (!live.IsReadable(id)) { continue; }
                SnapshotRecord snapshot = (copy.Snapshots.Find(image.Id, id) ?? old.Snapshots.Find(image.Id, id))
                    ?.Clone() ?? new() { Image = image.Id.Value, Id = id, SizeBytes = image.SizeBytes };
                if (snapshot.Name.Length == 0 || !names.Add(snapshot.Name)) { snapshot.Name = $"recovered-{id}"; }
                records[MapKeys.Snapshot(snapshot.Image, id)] = snapshot.ToByteArray();
            }
        }
    }
}
