using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Objects.History;

namespace Fastblock.Roles.Osd.Pg.Snapshots;

/// <summary>Tells a shard's object store which snapshots the map lists. The store keeps everything for an image until
/// it has been told.</summary>
internal sealed class SnapshotLists(PgShard shard)
{
    private const long RetryNanos = 100 * Units.NanosPerMilli;

    /// <summary>The lists whose epochs are not durable yet, by image.</summary>
    private readonly Dictionary<ulong, LiveSnapshots> _waiting = [];

    private bool _isRunning;

    private SnapshotCatalog Catalog => shard.Objects.History.Catalog;

    /// <summary>False if rows were left out by a newer map. A snapshot that this map lists may then be incomplete.
    /// </summary>
    public bool IsMapCurrent =>
        shard.Map.Epoch.Value >= Catalog.Epoch || Sabotage.Is(SabotageKind.SnapshotServedByOlderMap);

    /// <summary>True if this replica has every row that the snapshot needs, apart from damage.</summary>
    public bool IsLive(ImageId id, ulong snapshot) => IsMapCurrent && shard.Map.TryGetImage(id, out ImageInfo? image)
        && image.State != ImageState.Purging && Of(image).IsLive(snapshot);

    /// <returns>Null if the image has never had a snapshot, or if the map is too old.</returns>
    public LiveSnapshots? Find(ImageId id) =>
        IsMapCurrent && shard.Map.TryGetImage(id, out ImageInfo? image) && image.Snapshots.Stamp != 0
            ? Of(image) : null;

    public void OnMapChanged(MapDelta delta)
    {
        foreach (ImageId id in delta.Images) { Look(id); }
        if (delta.Full)
        {
            foreach (ulong id in new List<ulong>(Catalog.Images)) { Look(new ImageId(id)); }
            foreach (ImageInfo image in shard.Map.Images) { Look(image.Id); }
        }
        if (_waiting.Count > 0 && !_isRunning) { RunAsync().Start(); }
    }

    private static LiveSnapshots Of(ImageInfo image) =>
        new(image.Changed.Value, image.Snapshots.Stamp, image.Snapshots.Live);

    private void Look(ImageId id)
    {
        _ = _waiting.Remove(id.Value);
        if (!shard.Map.TryGetImage(id, out ImageInfo? image)) { Catalog.Forget(id.Value); }
        else if (!Catalog.LiveOf(id.Value).IsSame(image.Snapshots.Stamp, image.Snapshots.Live))
        {
            _waiting[id.Value] = Of(image);
        }
    }

    private async ReactorTask RunAsync()
    {
        _isRunning = true;
        while (_waiting.Count > 0)
        {
            // No write competes with a round, and its steps share one record.
            await shard.Reactor.Delay(RetryNanos);
            if (shard.Objects.IsDisposed || shard.Host.Failure != Errno.None) { return; }
            ulong epoch = 0;
            foreach (LiveSnapshots live in _waiting.Values) { epoch = Math.Max(epoch, live.Epoch); }
            if (await Catalog.RaiseEpochAsync(epoch) != Errno.None) { continue; }
            foreach ((ulong image, LiveSnapshots live) in _waiting)
            {
                if (live.Epoch <= epoch && _waiting.Remove(image)) { Catalog.Follow(image, live); }
            }
            shard.Objects.History.Trimmer.Look();
        }
        _isRunning = false;
    }
}
