using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf.Collections;

namespace Fastblock.Roles.Client.Backups.Format;

/// <summary>The checked index of a layer.</summary>
/// <param name="Frames">Ascending; their hulls do not overlap.</param>
/// <param name="Data">The blocks of the frames.</param>
/// <param name="Covered">These, and the blocks that it records as zeros.</param>
internal sealed record ZoneLayer(LayerRef Ref, List<LayerFrame> Frames, BlockSet Data, BlockSet Covered)
{
    /// <summary>The blocks of <see cref="Data"/> that come from each ancestor of an encrypted clone.</summary>
    public List<BlockSet> Inherited { get; } = [];

    /// <returns>Null if the index breaks a rule of the format.</returns>
    public static ZoneLayer? Decode(LayerRef layer, LayerIndex index, RepoOptions options)
    {
        ZoneLayer result = new(layer, [], new BlockSet(options.ZoneBlocks), new BlockSet(options.ZoneBlocks));
        int end = 0, mostBytes = options.FrameBlocks * Units.BlockBytes;
        foreach (FrameRef frame in index.Frames)
        {
            if (!FormatRules.IsValid(frame.Blob, layer, mostBytes)
                || DecodeRuns(frame.Runs, end, options) is not [_, ..] runs)
            {
                return null;
            }
            result.Frames.Add(new LayerFrame(frame.Blob, runs));
            if (result.Frames[^1].PlainBytes > mostBytes) { return null; }
            foreach (BlockRun run in runs) { result.Data.Add(run); }
            end = runs[^1].End;
        }
        if (DecodeRuns(index.Zeros, 0, options) is not { } zeros || zeros.Any(result.Data.HasAny)) { return null; }
        foreach (BlockRun run in zeros) { result.Covered.Add(run); }
        result.Covered.Add(result.Data);
        return result.TryAddInherited(index, options) ? result : null;
    }

    /// <param name="end">End of the run before.</param>
    public static IEnumerable<uint> EncodeRuns(IEnumerable<BlockRun> runs, int end)
    {
        foreach (BlockRun run in runs)
        {
            yield return (uint)(run.Start - end);
            yield return (uint)run.Count;
            end = run.End;
        }
    }

    private bool TryAddInherited(LayerIndex index, RepoOptions options)
    {
        if (index.Inherited.Count > ClusterLimits.MaxAncestors) { return false; }
        BlockSet open = Data;
        foreach (InheritedRuns inherited in index.Inherited)
        {
            if (DecodeRuns(inherited.Runs, 0, options) is not { } runs || !runs.All(open.HasAll)) { return false; }
            Inherited.Add(new BlockSet(options.ZoneBlocks));
            foreach (BlockRun run in runs) { Inherited[^1].Add(run); }
            open = open.Without(Inherited[^1]);
        }
        return true;
    }

    private static BlockRun[]? DecodeRuns(RepeatedField<uint> numbers, long end, RepoOptions options)
    {
        if (numbers.Count % 2 != 0) { return null; }
        BlockRun[] runs = new BlockRun[numbers.Count / 2];
        for (int i = 0; i < runs.Length; i++)
        {
            long start = end + numbers[2 * i];
            end = start + numbers[(2 * i) + 1];
            if (end == start || end > options.ZoneBlocks) { return null; }
            runs[i] = new BlockRun((int)start, (int)end);
        }
        return runs;
    }
}
