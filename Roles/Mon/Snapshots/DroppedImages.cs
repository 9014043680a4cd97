using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.Snapshots;

/// <summary>The images that 'mon recover' drops, because only the old store has them. Each stays in the map as a
/// removed image, so that the PGs free its space. One that cannot be freed at once is retired, and follows later: it
/// has a lock, is the ancestor of such an image, or too many images wait to be freed.</summary>
/// <param name="copy">The map that the monitors adopt.</param>
/// <param name="isLocked">Tells whether a snapshot of the store is locked now.</param>
internal sealed class DroppedImages(ClusterMap copy, MonStore store, Predicate<SnapshotRecord> isLocked)
{
    /// <param name="records">The records of the new map.</param>
    /// <param name="deleted">Gets the keys of other records that go, each with null.</param>
    public async ReactorTask AddToAsync(SortedDictionary<string, byte[]> records, List<(string, byte[]?)> deleted,
        WorkSteps steps)
    {
        ClusterMap old = store.Map;
        HashSet<ulong> spared = [.. old.Images.Where(one => old.Snapshots.Of(one.Id).Exists(isLocked))
            .SelectMany(one => one.Ancestors.Select(older => older.Image).Append(one.Id.Value))]; // looked up only
        int freeing = copy.Freeing.Count;
        // The highest ids come first: this store has made those, while the lost monitors have freed the others.
        foreach (ImageInfo image in old.Images.Reverse())
        {
            if (steps.IsDue()) { await steps.RestAsync(); }
            if (!IsDropped(image)) { continue; }
            ImageInfo removed = image.EndWriters() with
            {
                State = ImageState.Ready,
                IsRetired = true,
                IsShrinking = false,
                Snapshots = image.Snapshots.WithoutRound(),
                Attachments = ImageAttachments.None,
                Trash = null,
                Unfinished = null,
                StandbyOf = 0,
            };
            if (spared.Contains(image.Id.Value))
            {
                Spare(removed, records);
                continue;
            }
            removed = removed with { Snapshots = removed.Snapshots with { Live = [], Hidden = [] }, Ancestors = [] };
            if (freeing++ < MonLimits.ImagesFreeing)
            {
                removed = removed with { State = ImageState.Purging, IsRetired = false };
            }
            records[MapKeys.Image(image.Id)] = removed.ToBytes();
            if (image.Encryption is not null) { deleted.Add((MapKeys.ImageKey(image.Id), null)); }
        }
    }

    private bool IsDropped(ImageInfo image) => !copy.TryGetImage(image.Id, out _) && copy.TryGetPool(image.Pool, out _);

    /// <summary>Keeps an image with its snapshots and keys, so that a mistaken recovery defeats no lock.</summary>
    private void Spare(ImageInfo image, SortedDictionary<string, byte[]> records)
    {
        if (!Array.TrueForAll(image.Ancestors, Survives)) { image = image with { Ancestors = [] }; }
        records[MapKeys.Image(image.Id)] = image.ToBytes();
        foreach (SnapshotRecord snapshot in store.Map.Snapshots.Of(image.Id))
        {
            SnapshotRecord alone = new(snapshot) { Group = 0, Members = 0, Schedule = 0 };
            records[MapKeys.Snapshot(alone.Image, alone.Id)] = alone.ToByteArray();
        }
        // A lock ends only while the uptime is counted.
        if (store.TryGet(MapKeys.Uptime, out StoreValue uptime)) { _ = records.TryAdd(MapKeys.Uptime, uptime.Bytes); }
    }

    private bool Survives(AncestorRecord ancestor) => copy.TryGetImage(new(ancestor.Image), out ImageInfo? kept)
        ? kept.Snapshots.IsKept(ancestor.Snapshot) : copy.TryGetPool(new PoolId(ancestor.Pool), out _);
}
