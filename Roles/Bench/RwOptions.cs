using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Bench.Measure;

namespace Fastblock.Roles.Bench;

/// <summary>Options of one `bench rw` run.</summary>
internal sealed record RwOptions
{
    public RwMode Mode { get; init; } = RwMode.RandWrite;
    public int BlockBytes { get; init; } = Units.BlockBytes;

    /// <summary>Share of the writes in <see cref="RwMode.RandRw"/>.</summary>
    public int WritePercent { get; init; } = 50;

    /// <summary>Number of images, named IMAGE-1 and so on; null = the one that the command names.</summary>
    public int? Images { get; init; }

    /// <summary>Number of I/Os in flight on each image.</summary>
    public int QueueDepth { get; init; } = 32;

    public long DurationNanos { get; init; } = 10 * Units.NanosPerSecond;

    /// <summary>True to check every byte: each read during the run, and all written
    /// blocks once more at the end.</summary>
    public bool Verify { get; init; }

    /// <summary>True to write the whole range first, so that reads find data.</summary>
    public bool Fill { get; init; }

    /// <summary>Size of the range; 0 = the whole image.</summary>
    public long RangeBytes { get; init; }

    public long FirstBlock { get; init; }

    /// <summary>Cores that work in addition to the one that runs the command.</summary>
    public IReadOnlyList<int> MoreCores { get; init; } = [];

    public ulong Seed { get; init; } = 1;

    /// <summary>Processes whose CPU time counts; empty = all processes of this executable on this machine.</summary>
    public IReadOnlyList<int> CpuOf { get; init; } = [];

    /// <summary>Returns the options of one of several cores: an equal part of the range
    /// and of the I/Os in flight.</summary>
    /// <param name="blocks">Blocks of the whole range.</param>
    public RwOptions PartOf(int core, int cores, long blocks) => this with
    {
        FirstBlock = blocks / cores * core,
        RangeBytes = blocks / cores * BlockBytes,
        QueueDepth = (QueueDepth + core) / cores,
    };

    /// <summary>Returns the options of one of several images: offsets and contents of its own.</summary>
    public RwOptions OfImage(int index) => this with { Seed = Seed ^ ((ulong)index << 40) };

    public bool Writes => Mode is RwMode.RandWrite or RwMode.Write or RwMode.RandRw;
    public bool IsRandom => Mode is RwMode.RandWrite or RwMode.RandRead or RwMode.RandRw;
}
