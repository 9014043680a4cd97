using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>Counts the clones of each snapshot in a map. It follows from the records of images, and is never
/// stored.</summary>
internal sealed class CloneIndex
{
    private readonly SortedDictionary<(ulong Image, ulong Snapshot), int> _children = [];
    private readonly SortedDictionary<(uint Pool, uint Ancestors), int> _poolLinks = [];
    private readonly SortedSet<ulong> _hiding = [];

    /// <summary>Pools with clones, each with a pool from which they inherit. Replaced when it changes.</summary>
    public (uint Pool, uint Ancestors)[] PoolLinks { get; private set; } = [];

    /// <summary>Images that are retired, or have hidden snapshots.</summary>
    public IReadOnlyCollection<ulong> Hiding => _hiding;

    /// <summary>Counts the images whose parent the snapshot is. Each of them keeps it for its own clones.</summary>
    public int CountChildren(ImageId image, ulong snapshot) => _children.GetValueOrDefault((image.Value, snapshot));

    /// <summary>Takes the change of one record; null = there is none.</summary>
    public void Replace(ImageInfo? old, ImageInfo? now)
    {
        if (IsHiding(old)) { _ = _hiding.Remove(old!.Id.Value); }
        if (IsHiding(now)) { _ = _hiding.Add(now!.Id.Value); }
        Count(now, 1);
        Count(old, -1);
    }

    private static bool IsHiding(ImageInfo? image) => image is { IsRetired: true } or { Snapshots.Hidden.Length: > 0 };

    private void Count(ImageInfo? image, int step)
    {
        if (image?.Ancestors is not [{ } parent, ..]) { return; }
        Add(_children, (parent.Image, parent.Snapshot), step);
        foreach (AncestorRecord one in image.Ancestors)
        {
            if (one.Pool != image.Pool.Value) { Add(_poolLinks, (image.Pool.Value, one.Pool), step); }
        }
        if (_poolLinks.Count != PoolLinks.Length) { PoolLinks = [.. _poolLinks.Keys]; }
    }

    private static void Add<T>(SortedDictionary<T, int> counts, T key, int step) where T : notnull
    {
        int count = counts.GetValueOrDefault(key) + step;
        if (count == 0) { _ = counts.Remove(key); } else { counts[key] = count; }
    }
}
