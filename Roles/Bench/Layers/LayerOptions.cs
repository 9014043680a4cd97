using System.Collections.Generic;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Bench.Measure;

namespace Fastblock.Roles.Bench.Layers;

/// <summary>Options of one run of a layer bench.</summary>
internal sealed record LayerOptions
{
    /// <summary>Number of operations in flight.</summary>
    public int QueueDepth { get; init; } = 1;

    /// <summary>Bytes of one operation.</summary>
    public int BlockBytes { get; init; } = Units.BlockBytes;

    public long DurationNanos { get; init; } = 3 * Units.NanosPerSecond;

    /// <summary>Wait strategy of the reactors. The latency at depth 1 depends on it
    /// more than on anything else.</summary>
    public WaitStrategy Poll { get; init; } = WaitStrategy.Adaptive;

    /// <summary>Cores of the reactors, used in turn; empty = one after the other.</summary>
    public IReadOnlyList<int> Cores { get; init; } = [];

    /// <summary>Kind of operation, for the layers that read and write.</summary>
    public RwMode Mode { get; init; } = RwMode.RandWrite;

    /// <summary>`mem:SIZE` or a path.</summary>
    public string Device { get; init; } = "mem:1G";

    /// <summary>Size of a file that is created for the run.</summary>
    public long FileBytes { get; init; } = Units.GiB;

    /// <summary>True if existing data at the path may be destroyed.</summary>
    public bool Overwrite { get; init; }

    /// <summary>Keys for the connections; null = plain ones.</summary>
    public BenchKeys? Keys { get; init; }

    /// <summary>Address of this machine on which both ends talk.</summary>
    public IPAddress Address { get; init; } = IPAddress.Loopback;

    public bool UsesRdma { get; init; }

    public ulong Seed { get; init; } = 1;
}
