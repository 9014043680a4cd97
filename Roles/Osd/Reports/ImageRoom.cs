using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Reports;

/// <summary>Counts the room of images in the PGs that a shard leads.</summary>
internal sealed class ImageRoom(ObjectStore store)
{
    /// <summary>Number of reports over which one count of all images is spread.</summary>
    private const uint Rounds = 10;

    private readonly List<ImageUsage> _usage = [];
    private ImageSums _counting = new();
    private ImageBytes[] _largest = [];
    private uint _round;

    /// <summary>Counts a part of the PGs, and returns the largest images of the last complete count.</summary>
    public ImageBytes[] CountOn(IEnumerable<PgId> led)
    {
        foreach (PgId pg in led.Where(one => one.Number % Rounds == _round))
        {
            store.GetUsage(pg, _usage);
            foreach (ImageUsage one in _usage) { _counting.Add(one.Image.Value, one.UsedBytes, one.KeptBytes); }
        }
        if (++_round < Rounds) { return _largest; }
        _largest = [.. _counting.Largest.Take(ClusterLimits.MaxLargestImages)];
        (_counting, _round) = (new ImageSums(), 0);
        return _largest;
    }

    /// <summary>Answers a question for one image. The sum over all OSDs counts each PG once.</summary>
    public ImageUsageResult Count(IEnumerable<PgId> led, ImageId image)
    {
        ImageUsageResult result = new();
        SortedDictionary<ulong, long> kept = [];
        foreach (PgId pg in led)
        {
            result.Pgs.Add(pg.Value);
            store.GetUsage(pg, _usage);
            foreach (ImageUsage one in _usage.Where(one => one.Image == image))
            {
                result.AllocatedBytes += one.UsedBytes;
                result.Objects += (ulong)one.Objects;
            }
            store.History.Catalog.AddKeptBytes(new ImageKey(pg, image), kept);
        }
        result.Kept.AddRange(kept.Select(one => new StampUsage { Stamp = one.Key, Bytes = one.Value }));
        return result;
    }

    /// <summary>Answers a question for several images, with the figures that each would have alone.</summary>
    public ImageUsageResult Count(IEnumerable<PgId> led, IEnumerable<ulong> images)
    {
        HashSet<ulong> wanted = [.. images.Take(ClusterLimits.MaxImagesAsked)];
        ImageUsageResult result = new() { HasSums = Previous.Knows };
        SortedDictionary<ulong, long> kept = [];
        ImageSums sums = new();
        foreach (PgId pg in led)
        {
            result.Pgs.Add(pg.Value);
            store.GetUsage(pg, _usage);
            foreach (ImageUsage one in _usage.Where(one => wanted.Contains(one.Image.Value)))
            {
                kept.Clear();
                store.History.Catalog.AddKeptBytes(new ImageKey(pg, one.Image), kept);
                sums.Add(one.Image.Value, one.UsedBytes, kept.Values.Sum());
            }
        }
        result.Images.AddRange(sums.Largest);
        return result;
    }
}
