using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Worker.Jobs;

/// <summary>What a worker's jobs need of their process, or of the simulator. Belongs to one reactor.</summary>
/// <param name="Links">Their options have the same instance as <paramref name="Mon"/>.</param>
/// <param name="OpenStore">May throw an <see cref="OperatorException"/>.</param>
internal sealed record WorkerContext(MonClient Mon, OsdLinks Links, Log Log, Func<RepoAccess, IObjectStore> OpenStore)
{
    public required string Host { get; init; }

    /// <summary>Names the process as a client of images.</summary>
    public required string Description { get; init; }

    public int MaxJobs { get; init; } = 16;

    /// <summary>Null = the load of the host does not count.</summary>
    public BusyHostPace? BusyHost { get; init; }

    public RepoOptions Repos { get; init; } = new();

    public long PollNanos { get; init; } = Units.NanosPerSecond;

    /// <summary>Longest wait for the monitors, or for the OSDs of an image.</summary>
    public long TimeoutNanos { get; init; } = 60 * Units.NanosPerSecond;

    /// <summary>Time for which a repository that has answered is taken to work.</summary>
    public long ProbeNanos { get; init; } = 60 * Units.NanosPerSecond;

    /// <summary>Age at which an unchanged image gets a new backup, which notices if files have vanished.</summary>
    public long RenewMillis { get; init; } = 86_400_000;

    /// <summary>Least pause between two looks at the cluster's description, and at those of followed ones.</summary>
    public long DescribeNanos { get; init; } = 5 * Units.NanosPerSecond;

    /// <summary>Age at which an unchanged description is read back, which notices if it is lost.</summary>
    public long DescriptionCheckNanos { get; init; } = 3600 * Units.NanosPerSecond;

    public long CheckpointNanos { get; init; } = 60 * Units.NanosPerSecond;

    /// <summary>Time after which a verification makes way for other jobs.</summary>
    public long SliceNanos { get; init; } = 300 * Units.NanosPerSecond;

    /// <summary>Difference of clocks from which no backup expires.</summary>
    public long MaxSkewMillis { get; init; } = 600_000;

    public JobCounters Counters { get; } = new();

    public Reactor Reactor => Links.Reactor;

    public MonCalls Calls => new(Mon, TimeoutNanos);
}
