using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Shared.Settings;

/// <summary>Section [osd]: one OSD.</summary>
internal sealed record OsdConfig
{
    /// <summary>File, block device or disk of SPDK with the data, made by `osd mkfs`.</summary>
    public string Device { get; init; } = "";

    /// <summary>Address for clients.</summary>
    public string PublicAddress { get; init; } = "127.0.0.1:0";

    /// <summary>Address for other OSDs; empty = the public address.</summary>
    public string ClusterAddress { get; init; } = "";

    /// <summary>Cores that run reactors, as bits; 0 = one reactor that the kernel may place.</summary>
    public ulong CoreMask { get; init; }

    /// <summary>Folder in which OSDs find their shared process; empty = each has its own.</summary>
    public string SharedDir { get; init; } = "";

    public WaitStrategy Poll { get; init; } = WaitStrategy.Adaptive;

    /// <summary>Time for which an adaptive reactor spins after its last work.</summary>
    public int SpinMicros { get; init; } = 200;

    /// <summary>Conditions under which leaders read with a lease.</summary>
    public LeaseMode Lease { get; init; }

    /// <summary>Time in which every object is scrubbed once; 0 = only on request.</summary>
    public int ScrubIntervalHours { get; init; } = 168;

    /// <summary>Maximum rate at which a shard reads for scrubs.</summary>
    public int ScrubMibPerSecond { get; init; } = 32;

    /// <summary>Maximum replicas that an OSD sends at the same time, over all shards. The same number applies to
    /// replicas that it receives.</summary>
    public int MaxRecoveries { get; init; } = 3;

    /// <summary>Minimum rate at which a shard copies, however busy clients keep it.</summary>
    public int RecoveryMinMibPerSecond { get; init; } = 8;

    /// <summary>Percentage by which clients may wait longer while a shard copies.</summary>
    public int RecoverySlowdownPercent { get; init; } = 25;

    /// <summary>Memory of a shard for cached checksums and places.</summary>
    public int ChecksumCacheMib { get; init; } = 64;

    /// <summary>Duration from which a client's operation gets a line in the log; 0 = never.</summary>
    public int SlowOpMillis { get; init; } = 1000;

    /// <summary>Time below which no device and no OSD is an outlier; 0 = only a device that takes seconds.</summary>
    public int OutlierMillis { get; init; } = 20;

    /// <summary>Time that busy images may add to the requests of others; 0 = no fair shares.</summary>
    public int ShareDelayMicros { get; init; } = 250;

    /// <summary>HTTP endpoint for /metrics and /health; empty = none.</summary>
    public string MetricsAddress { get; init; } = "";

    public MetricsKeys MetricsKeys { get; init; } = new("osd");
}
