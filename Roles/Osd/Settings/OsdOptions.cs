using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Storage.Log;

namespace Fastblock.Roles.Osd.Settings;

/// <summary>Settings of an OSD, apart from its device. The simulator uses tiny limits.</summary>
internal sealed record OsdOptions
{
    /// <summary>Monitors to ask first; others are learned from the map.</summary>
    public required IReadOnlyList<NetAddress> Mons { get; init; }

    /// <inheritdoc cref="MonClientOptions.Names"/>
    public MonNames? MonNames { get; init; }

    /// <summary>Addresses to listen on; port 0 = any. Clients connect to the first, other OSDs to the second. There is
    /// one listener if they are equal.</summary>
    public required NetAddress PublicAddress { get; init; }
    public required NetAddress ClusterAddress { get; init; }

    /// <summary>Highest ports to try while those of the addresses are taken; 0 = no others.</summary>
    public ushort PublicLastPort { get; init; }
    public ushort ClusterLastPort { get; init; }

    /// <summary>Failure domains, sent to the monitors at boot; empty = the monitors' own record holds.</summary>
    public string Host { get; init; } = "";
    public string Rack { get; init; } = "";

    /// <summary>Full name of this machine; empty = not reported.</summary>
    public string Machine { get; init; } = "";

    /// <summary>The physical disk; null = not known.</summary>
    public DiskRecord? Disk { get; init; }

    /// <summary>True on a block device, which other programs of the machine search for their signatures.</summary>
    public bool IsOnBlockDevice { get; init; }

    /// <summary>Null = the device's own lock keeps other machines out.</summary>
    public DiskClaim? Claim { get; init; }

    /// <summary>Class that the disk seems to have. It counts unless the OSD has one.</summary>
    public string DeviceClass { get; init; } = "";

    /// <summary>Source of the OSD's key. Null = the OSD knows no keys.</summary>
    public ISecretSource? Secrets { get; init; }

    /// <summary>True to believe monitors with other keys than in the last map, until they have sent a newer
    /// one.</summary>
    public bool TakesNewMonitors { get; init; }

    /// <summary>Tells by the OSD's id whether this one start is like one with <see cref="TakesNewMonitors"/>.</summary>
    public Func<uint, bool> TakesNewMonitorsOnce { get; init; } = _ => false;

    /// <summary>True if this start takes the room that was added to the device.</summary>
    public bool Grows { get; init; }

    /// <summary>True if the OSD should run in a shared process, and has one of its own.</summary>
    public bool HasFallenBack { get; init; }

    /// <summary>True if everybody who reaches this OSD can read its metrics.</summary>
    public bool HasOpenMetrics { get; init; }

    /// <summary>Most memory that the process can use, and whether that is its machine's limit; 0 = unknown.</summary>
    public (long Bytes, bool IsOfMachine) Memory { get; init; }

    /// <summary>Returns the place of this OSD's metrics, or null if it serves none.</summary>
    public Func<MetricsTarget?>? Metrics { get; init; }

    /// <summary>Adds a line for each peer whose I/O waits for RDMA; null = there are none.</summary>
    public Action<ICollection<string>>? ListWithoutRdma { get; init; }

    public long HeartbeatNanos { get; init; } = 500 * Units.NanosPerMilli;

    /// <summary>Time after which an OSD that does not answer this one is reported to the monitors.</summary>
    public long PeerSilentNanos { get; init; } = 5 * Units.NanosPerSecond;

    /// <summary>Time to wait for the monitors' greeting before anything is written to the device, which may belong to
    /// another cluster. 0 = no wait. The OSD starts even if no monitor answers.</summary>
    public long GreetFirstNanos { get; init; }

    /// <summary>Interval of reports on PGs in which nothing but commit indexes and space has changed.</summary>
    public long FullReportNanos { get; init; } = 5 * Units.NanosPerSecond;

    /// <summary>Maximum number of pending client operations in one shard; clients must retry further ones.</summary>
    public int MaxOps { get; init; } = 4096;

    /// <summary>Maximum bytes of data that are read, or wait to be sent, for one client connection. Half of what the
    /// connection holds: answers without data always find room.</summary>
    public int MaxAnswerBytes { get; init; } = NetLimits.MaxAnswerBytes;

    /// <summary>Duration from which a client's operation gets a line in the log; 0 = none does.</summary>
    public long SlowOpNanos { get; init; } = Units.NanosPerSecond;

    /// <summary>Time of a device, or round trip to an OSD, below which it is never an outlier; 0 = only a device
    /// that takes seconds is one.</summary>
    public long OutlierNanos { get; init; } = 20 * Units.NanosPerMilli;

    /// <summary>Time that busy images may add to the requests of others, before they have to take turns; 0 = no fair
    /// shares.</summary>
    public long ShareDelayNanos { get; init; } = 250 * Units.NanosPerMicro;

    public long ElectionTimeoutNanos { get; init; } = 500 * Units.NanosPerMilli;
    public long RaftHeartbeatNanos { get; init; } = 100 * Units.NanosPerMilli;

    /// <inheritdoc cref="Fastblock.Raft.RaftConfig.Lease"/>
    public bool Lease { get; init; } = true;

    /// <inheritdoc cref="Fastblock.Raft.RaftConfig.ClockMayStop"/>
    public bool ClockMayStop { get; init; }

    /// <summary>Time in which every object is scrubbed once; 0 = only on request.</summary>
    public long ScrubIntervalNanos { get; init; } = 7 * 24 * 3600 * Units.NanosPerSecond;

    /// <summary>Rate at which a shard reads for scrubs.</summary>
    public long ScrubBytesPerSecond { get; init; } = 32 * Units.MiB;

    /// <inheritdoc cref="Fastblock.Storage.Objects.ObjectStoreOptions.CrcCacheBytes"/>
    public long ChecksumCacheBytes { get; init; } = 64 * Units.MiB;

    /// <summary>Lower limit of a shard's reserve, which new data never takes.</summary>
    public long LeastReserveBytes { get; init; } = 4 * Units.MiB;

    /// <inheritdoc cref="Fastblock.Storage.Objects.ObjectStoreOptions.IdleNanos"/>
    public long IdleNanos { get; init; } = 10 * Units.NanosPerSecond;

    /// <inheritdoc cref="Fastblock.Storage.Objects.ObjectStoreOptions.IdleRequestsPerSecond"/>
    public int IdleRequestsPerSecond { get; init; } = 200;

    /// <inheritdoc cref="Fastblock.Storage.Objects.ObjectStoreOptions.MoveObjects"/>
    public int MoveObjects { get; init; } = 64;

    /// <inheritdoc cref="Fastblock.Storage.Objects.ObjectStoreOptions.EarlyBlocksMax"/>
    public int EarlyBlocksMax { get; init; } = 1024;

    /// <summary>Maximum number of state transfers that all shards together take part in at the same time, as
    /// leader and again as follower.</summary>
    public int MaxRecoveries { get; init; } = 3;

    /// <summary>Rate at which a shard may always copy for state transfers, however busy it is.</summary>
    public long RecoveryFloorBytesPerSecond { get; init; } = 8 * Units.MiB;

    /// <summary>Percentage by which clients' operations may take longer while a shard copies.</summary>
    public int RecoverySlowdownPercent { get; init; } = 25;

    public DiskLogOptions Log { get; init; } = new();

    /// <summary>Returns these options with the settings that can change at run time.</summary>
    public OsdOptions With(OsdConfig osd) => this with
    {
        ScrubIntervalNanos = osd.ScrubIntervalHours * 3600L * Units.NanosPerSecond,
        ScrubBytesPerSecond = osd.ScrubMibPerSecond * Units.MiB,
        SlowOpNanos = osd.SlowOpMillis * Units.NanosPerMilli,
        OutlierNanos = osd.OutlierMillis * Units.NanosPerMilli,
        ShareDelayNanos = osd.ShareDelayMicros * Units.NanosPerMicro,
        MaxRecoveries = osd.MaxRecoveries,
        RecoveryFloorBytesPerSecond = osd.RecoveryMinMibPerSecond * Units.MiB,
        RecoverySlowdownPercent = osd.RecoverySlowdownPercent,
    };
}
