using System;
using Fastblock.Native.Base;
using Fastblock.Net.Transport;

namespace Fastblock.Raft.Host;

/// <summary>Identity of a <see cref="RaftHost"/>, and its limits. The simulator sets them tiny.</summary>
internal sealed record RaftHostOptions
{
    /// <summary>This node's number: OSD or monitor id.</summary>
    public required NodeId Self { get; init; }

    /// <summary>Uuid of this node's device or monitor store, by which the other members know it.</summary>
    public required Guid Instance { get; init; }

    /// <summary>Osd or Mon; peers of another role are refused.</summary>
    public required PeerRole Role { get; init; }

    public required Guid Cluster { get; init; }
    public ushort Shard { get; init; }

    /// <summary>Hello.Features of this node's connections.</summary>
    public HelloFeatures Features { get; init; }

    /// <summary>Keys of this node and its peers, by which connections are renewed; null = it knows no keys.</summary>
    public IPeerKeys? Keys { get; init; }

    /// <summary>Time without a leader after which a follower campaigns: 1 to 1.5 times this value. A leader without a
    /// majority steps down after this value. The map may give more (<see cref="RaftHost.SetElectionTimeout"/>), never
    /// less: leases rest on it. The same on every node of the cluster.</summary>
    public long ElectionTimeoutNanos { get; init; } = 500 * Units.NanosPerMilli;

    /// <summary>Interval of the merged heartbeats between two shards. A quarter of the
    /// election timeout or less.</summary>
    public long HeartbeatNanos { get; init; } = 100 * Units.NanosPerMilli;

    /// <summary>Maximum drift between two clocks within one election timeout; leases are shorter by it.</summary>
    public long DriftNanos { get; init; } = 25 * Units.NanosPerMilli;

    /// <inheritdoc cref="RaftConfig.Lease"/>
    public bool Lease { get; init; } = true;

    /// <inheritdoc cref="RaftConfig.ClockMayStop"/>
    public bool ClockMayStop { get; init; }

    /// <summary>True if the host logs the ends of its groups; see <see cref="EndsWriter"/>.</summary>
    public bool LogsEnds { get; init; }

    /// <inheritdoc cref="RaftConfig.AnnouncesCommits"/>
    public bool AnnouncesCommits { get; init; }

    /// <summary>Entries and bytes in flight to one follower of one group.</summary>
    public int WindowEntries { get; init; } = 256;
    public int WindowBytes { get; init; } = (int)(4 * Units.MiB);

    /// <summary>Entries and bytes that a leader may propose beyond the commit index. After that,
    /// TryPropose returns Again.</summary>
    public int MaxUncommittedEntries { get; init; } = 2048;
    public long MaxUncommittedBytes { get; init; } = 32 * Units.MiB;

    /// <summary>Delay before a lost connection is made again; doubles up to <see cref="ReconnectLastNanos"/>.</summary>
    public long ReconnectFirstNanos { get; init; } = 20 * Units.NanosPerMilli;
    public long ReconnectLastNanos { get; init; } = 500 * Units.NanosPerMilli;
}
