using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Images;

/// <summary><c>fastblock image du POOL</c>: everything that takes room in a pool, and what each removal frees.
/// --timeout holds for each round of questions.</summary>
internal sealed class PoolUsageCommand(ClusterSession session, PoolInfo pool)
{
    /// <summary>Time for each shard's figures. The list is needed most when OSDs are in trouble.</summary>
    private const long AnswerNanos = 5 * Units.NanosPerSecond;

    private readonly ImageSums _sums = new();
    private readonly CloneCounts _clones = new(session);

    /// <summary>For each image with clones, the bytes of its snapshots in the order of their ids.</summary>
    private readonly Dictionary<ImageId, (ulong[] Ids, long[] Bytes)> _parents = [];
    private int _missing;

    private ClusterMap Map => session.Mon.Map;

    public static async ReactorTask<ExitCode> RunAsync(ClusterSession session, string name) =>
        await new PoolUsageCommand(session, ImageShowCommands.FindPool(session, await session.MapAsync(), name))
            .ListAsync();

    private async ReactorTask<ExitCode> ListAsync()
    {
        await _clones.AskAsync(new FindRequest { Pool = pool.Name });
        List<ImageInfo> images = [.. Map.Images.Where(one => one.Pool == pool.Id)];
        ILookup<bool, ImageInfo> byClones = images.ToLookup(one => ClonesOf(one) > 0);
        foreach (ImageInfo[] some in byClones[false].Chunk(ClusterLimits.MaxImagesAsked))
        {
            await AskAllAsync(some);
        }
        foreach (ImageInfo image in byClones[true].Concat(ParentsElsewhere(images)))
        {
            _parents[image.Id] = (image.Snapshots.Live, await AskAsync(image));
        }
        _ = ImageShowCommands.WarnOfMissing(session, pool, _missing);
        CommandOutput.PrintList(session.Json, images.OrderByDescending(TotalOf).ThenBy(one => one.Id.Value),
            (json, image) =>
            {
                json.WriteString("image", $"{pool.Name}/{image.Name}");
                json.WriteNumber("id", image.Id.Value);
                json.WriteString("state", ImageShowCommands.StateOf(image));
                json.WriteNumber("provisioned_bytes", image.SizeBytes);
                json.WriteNumber("used_bytes", _sums.Of(image.Id.Value).AllocatedBytes);
                json.WriteNumber("snapshots", image.Snapshots.Count);
                json.WriteNumber("snapshot_bytes", _sums.Of(image.Id.Value).SnapshotBytes);
                json.WriteNumber("clones", ClonesOf(image));
                json.WriteNumber("frees_bytes", FreedBy(image));
                json.WriteNumber("pgs_missing", _missing);
            }, new TextTable("NAME", ">ID", "STATE", ">PROVISIONED", ">USED", ">SNAPSHOTS", ">IN SNAPSHOTS", ">CLONES",
                ">FREES"), image =>
            [
                $"{pool.Name}/{image.Name}", $"{image.Id.Value}", ImageShowCommands.StateOf(image),
                SizeText.Format(image.SizeBytes), SizeText.Format(_sums.Of(image.Id.Value).AllocatedBytes),
                $"{image.Snapshots.Count}", SizeText.Format(_sums.Of(image.Id.Value).SnapshotBytes),
                $"{ClonesOf(image)}", SizeText.Format(FreedBy(image)),
            ]);
        return _missing > 0 ? ExitCode.Failed : ExitCode.Ok;
    }

    /// <summary>Returns the ancestors in other pools that only clones keep. A limited key gets none: it cannot count
    /// their other clones.</summary>
    private List<ImageInfo> ParentsElsewhere(List<ImageInfo> images) => MapKeys.HidesImages(session.Mon.View) ? [] :
    [
        .. images.SelectMany(image => image.Ancestors).Select(link => link.Image).Distinct()
            .Select(id => Map.TryGetImage(new ImageId(id), out ImageInfo? parent) ? parent : null).OfType<ImageInfo>()
            .Where(parent => parent.Pool != pool.Id && parent.Snapshots.Hidden.Length > 0),
    ];

    private async ReactorTask AskAllAsync(ImageInfo[] images)
    {
        List<ImageUsageResult> answers = [];
        ImageUsageRequest request = new() { Image = images[0].Id.Value };
        request.Images.AddRange(images.Select(one => one.Id.Value));
        session.RenewTimeout();
        int missing = await ImageShowCommands.AskUsageAsync(session, pool, request, answers.Add, AnswerNanos);
        answers.ForEach(one => _sums.Add(one.Images));
        _missing = Math.Max(_missing, missing);
    }

    /// <returns>The bytes of each snapshot.</returns>
    private async ReactorTask<long[]> AskAsync(ImageInfo image)
    {
        long[] bytes = new long[image.Snapshots.Live.Length];
        session.RenewTimeout();
        if (!Map.TryGetPool(image.Pool, out PoolInfo? its)) { return bytes; }
        _missing = Math.Max(_missing, await ImageShowCommands.AskUsageAsync(session, its,
            new ImageUsageRequest { Image = image.Id.Value }, usage =>
            {
                _sums.Add(image.Id.Value, usage.AllocatedBytes, usage.Kept.Sum(one => one.Bytes));
                SnapshotText.AddUsage(image.Snapshots.Live, bytes, usage);
            }, AnswerNanos));
        return bytes;
    }

    /// <summary>Counts the room that surely comes back when an image goes with its snapshots.</summary>
    private long FreedBy(ImageInfo image)
    {
        if (ClonesOf(image) > 0) { return UnneededOf(image, leaving: 0); }
        long bytes = TotalOf(image);
        while (image.Ancestors is [{ } link, ..] && Map.TryGetImage(new ImageId(link.Image), out ImageInfo? parent)
            && parent.Snapshots.Hidden.Contains(link.Snapshot)
            && _clones.Of(parent.Id, link.Snapshot) == 1)
        {
            if (!parent.IsRetired || ClonesOf(parent) > 1) { return bytes + UnneededOf(parent, link.Snapshot); }
            bytes += TotalOf(parent);
            image = parent;
        }
        return bytes;
    }

    /// <summary>Counts the oldest snapshots of a parent that go. The blocks of later ones may pass to one that
    /// stays.</summary>
    /// <param name="leaving">The only snapshot that goes; 0 = all without clones.</param>
    private long UnneededOf(ImageInfo parent, ulong leaving) =>
        !_parents.TryGetValue(parent.Id, out (ulong[] Ids, long[] Bytes) snapshots) ? 0
        : snapshots.Bytes.TakeWhile((_, i) => leaving != 0 ? snapshots.Ids[i] == leaving
            : _clones.Of(parent.Id, snapshots.Ids[i]) == 0).Sum();

    private long TotalOf(ImageInfo image) => ImageSums.TotalOf(_sums.Of(image.Id.Value));

    private int ClonesOf(ImageInfo image) => image.Snapshots.Live.Sum(id => _clones.Of(image.Id, id));
}
