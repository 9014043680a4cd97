using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Scrub;

/// <summary>The lost ranges' part in a scrub. Each image that has some within a mark gets a line. The records of equal
/// replicas differ, since each takes trimmed objects out of its ranges in its own time. So the digest covers the
/// objects of the PG for which a range still holds.</summary>
internal sealed class LostRangeScrub(PgShard shard, PgReplica pg)
{
    /// <summary>Maximum number of lines for one mark. The last one covers all further images.</summary>
    private const int MaxLines = 128;

    /// <summary>The digests of the images that differed at the mark before; null = the difference is reported.
    /// </summary>
    private readonly Dictionary<ImageId, ulong[]?> _suspects = [];

    /// <summary>A replica that differs from the majority. The leader comes first, since it supplies the others.
    /// </summary>
    private OsdId? _odd;

    /// <summary>Makes this replica's lines, in the step that applies the mark.</summary>
    /// <param name="stored">The stored objects within the mark, in order.</param>
    /// <param name="areAll">False if that list is cut short. The lines then have version 0, and do not count.</param>
    public void Look(ScrubMark mark, List<ObjectVersion> stored, bool areAll, List<ScrubLine> lines)
    {
        List<LostImage> images = shard.Objects.LostRanges.Of(pg.Id);
        images.Sort(static (a, b) => a.Key.Image.CompareTo(b.Key.Image));
        foreach (LostImage image in images)
        {
            List<(uint First, uint End)> runs = RunsOf(image, mark, stored);
            if (runs.Count == 0) { continue; }
            ulong digest = image.Key.Image;
            foreach ((uint first, uint end) in runs) { digest = Mix.Fold(digest, ((ulong)first << 32) | end); }
            ObjectId name = new(new ImageId(image.Key.Image), runs[0].First);
            if (lines.Count == MaxLines) { lines[^1] = lines[^1] with { Digest = Mix.Fold(lines[^1].Digest, digest) }; }
            else { lines.Add(new ScrubLine(name, areAll ? 1UL : 0, digest, ScrubLine.OfLostRanges)); }
        }
    }

    /// <summary>Leader: takes these lines out of the results of a mark, and compares them.</summary>
    /// <param name="different">Gets the first lost object of each image that differs at two marks in a row.</param>
    /// <returns>True if another mark has to confirm a difference.</returns>
    public bool Compare(SortedDictionary<uint, List<ScrubLine>> results, List<DamagedBlock> different, Log log)
    {
        List<uint> osds = [.. results.Keys];
        bool again = false;
        foreach (ScrubLine?[] lines in TakeLines(results).Values)
        {
            ObjectId first = Array.Find(lines, static line => line is not null)!.Value.Object;
            ulong[] digests = Array.ConvertAll(lines, static line => line?.Digest ?? 0);
            bool isKnown = Array.TrueForAll(lines, static line => line?.Version != 0)
                && shard.Map.TryGetImage(first.Image, out ImageInfo? image) && image.State is ImageState.Ready;
            if (!isKnown || !digests.AsSpan().ContainsAnyExcept(digests[0])) { continue; }
            if (_suspects.TryGetValue(first.Image, out ulong[]? before) && before is null) { continue; }
            bool isConfirmed = digests.AsSpan().SequenceEqual(before);
            _suspects[first.Image] = isConfirmed ? null : digests;
            again |= !isConfirmed;
            if (!isConfirmed) { continue; }
            shard.Counters.ScrubDifferences++;
            different.Add(new DamagedBlock(pg.Id, first, 0));
            string found = string.Join(", ", osds.ConvertAll(osd => $"osd.{osd} has {digests[osds.IndexOf(osd)]:x16}"));
            log.Error($"pg {pg.Id} image {first.Image.Value}: the replicas differ in their lost ranges: {found}");
            int model = Array.FindIndex(digests, digest => digests.AsSpan().Count(digest) * 2 > digests.Length);
            for (int i = 0; model >= 0 && i < digests.Length && _odd != shard.Identity.Id; i++)
            {
                if (digests[i] != digests[model]) { _odd = new OsdId(osds[i]); }
            }
        }
        return again;
    }

    /// <summary>Leader: has one replica that differs from the majority take a state transfer. That replaces its ranges,
    /// and copies no object that is up to date.</summary>
    /// <returns>True if a transfer follows.</returns>
    public async ReactorTask<bool> TryAlignAsync(Log log)
    {
        if (_odd is not { } osd || !pg.IsServing) { return false; }
        Errno status = osd == shard.Identity.Id ? pg.Group!.GiveUpState()
            : (await shard.Repairs.AskAsync(pg, osd, RepairOp.TakeState, default, 0)).Status;
        if (status is not Errno.None) { return false; }
        shard.OnRepaired(pg.Id, differences: 1);
        log.Info($"pg {pg.Id}: osd.{osd.Value} gets the lost ranges that most replicas have");
        return true;
    }

    /// <summary>Returns the runs of the PG's objects within a mark for which a range holds. Each begins and ends at an
    /// object of the PG, or at the mark's end, so equal sets give equal runs.</summary>
    private List<(uint First, uint End)> RunsOf(LostImage image, ScrubMark mark, List<ObjectVersion> stored)
    {
        List<(uint First, uint End)> runs = [];
        ImageId id = new(image.Key.Image);
        uint from = mark.After is { } after ? IndexBehind(after, id) : 0;
        uint to = mark.UpTo is { } last ? IndexBehind(last, id) : ObjectId.MaskBit;
        if (from >= to || !pg.Range.Meets(id)) { return runs; }
        List<ObjectVersion> changed = stored.FindAll(obj => obj.Object.Image == id && obj.Version > image.Version);
        for (int place = 0, next = 0; place < image.RangeCount; place++)
        {
            (uint first, uint end) = image.RangeAt(place);
            (first, end) = (Math.Max(first, from), Math.Min(end, Math.Min(to, image.EndIn(snapshot: 0))));
            for (; next < changed.Count && changed[next].Object.Index < end; next++)
            {
                Add(first, changed[next].Object.Index);
                first = Math.Max(first, changed[next].Object.Index + 1);
            }
            Add(first, end);
        }
        return runs;

        void Add(uint first, uint end)
        {
            if (first >= end || (first = NextOwn(first)) >= end) { return; }
            if (runs.Count > 0 && runs[^1].End == first) { runs[^1] = (runs[^1].First, NextOwn(end)); }
            else { runs.Add((first, NextOwn(end))); }
        }

        uint NextOwn(uint index)
        {
            while (index < to && !pg.Range.Covers(new ObjectId(id, index))) { index++; }
            return index;
        }
    }

    /// <summary>Returns the lowest index of an image that comes after an object. Masks are in no range.</summary>
    private static uint IndexBehind(ObjectId obj, ImageId image) => image.Value > obj.Image.Value ? 0
        : image.Value < obj.Image.Value || obj.IsMask ? ObjectId.MaskBit : obj.Index + 1;

    private static SortedDictionary<ulong, ScrubLine?[]> TakeLines(SortedDictionary<uint, List<ScrubLine>> results)
    {
        SortedDictionary<ulong, ScrubLine?[]> images = [];
        int replica = 0;
        foreach (List<ScrubLine> lines in results.Values)
        {
            foreach (ScrubLine line in lines.FindAll(static line => line.IsOfLostRanges))
            {
                _ = images.TryAdd(line.Object.Image.Value, new ScrubLine?[results.Count]);
                images[line.Object.Image.Value][replica] = line;
            }
            _ = lines.RemoveAll(static line => line.IsOfLostRanges);
            replica++;
        }
        return images;
    }
}
