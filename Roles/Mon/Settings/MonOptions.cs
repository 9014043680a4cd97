using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Mon.Settings;

/// <summary>Settings of a monitor. Its identity is on its device.</summary>
internal sealed record MonOptions
{
    /// <summary>Address to listen on instead of the one that `mon mkfs` wrote; null = that one.</summary>
    public NetAddress? Listen { get; init; }

    /// <inheritdoc cref="Fastblock.Raft.RaftConfig.ClockMayStop"/>
    public bool ClockMayStop { get; init; }

    /// <summary>Time of silence after which an OSD is down.</summary>
    public long OsdDownAfterNanos { get; init; } = 2 * Units.NanosPerSecond;

    /// <summary>Time after which an OSD that most of its peers cannot reach is down, counted from their first
    /// report.</summary>
    public long OsdUnreachableAfterNanos { get; init; } = 5 * Units.NanosPerSecond;

    /// <summary>Time of silence after which an OSD is put out, and its data are copied to others. 0 = never.</summary>
    public long OsdOutAfterNanos { get; init; } = 600 * Units.NanosPerSecond;

    /// <summary>Least percentage of OSDs that must stay in when silent ones are put out. With fewer, the problem is
    /// larger than single OSDs, and the others could not hold everything.</summary>
    public int MinInPercent { get; init; } = 75;

    /// <summary>For tests: true while the cluster stands for one of the previous release. It is made with that
    /// level, and keeps it.</summary>
    public Func<bool> ActsAsOlderRelease { get; init; } = static () => false;

    /// <summary>True if the targets of PGs are changed.</summary>
    public bool MovesPgs { get; init; } = true;

    /// <summary>Narrowest band that a request may ask for. The pools of the simulator have few PGs.</summary>
    public int MinStrands { get; init; } = ClusterLimits.MinStrands;

    /// <summary>Maximum number of PGs that are copied to, or from, one OSD at the same time.</summary>
    public int MaxRecoveries { get; init; } = 2;

    /// <summary>Size from which a PG counts as a whole one of <see cref="MaxRecoveries"/>.</summary>
    public long PlaceBytes { get; init; } = 256 * Units.MiB;

    /// <summary>Time after which a silent owner of an image no longer keeps others from taking it.</summary>
    public long OwnerTtlNanos { get; init; } = 10 * Units.NanosPerSecond;

    public BackupTimes Backups { get; init; } = new();

    /// <summary>Interval of the leader's own checks.</summary>
    public long TickNanos { get; init; } = 200 * Units.NanosPerMilli;

    /// <summary>Time without a known leader after which a monitor refuses and ends watches: the
    /// watchers then find another one.</summary>
    public long LeaderlessNanos { get; init; } = 3 * Units.NanosPerSecond;

    /// <summary>Time without a known leader after which a monitor asks the others for the
    /// present list of monitors.</summary>
    public long SeekNanos { get; init; } = 2 * Units.NanosPerSecond;

    /// <summary>Time between two looks for orders on the device; 0 = the monitor takes none.</summary>
    public long OrderPollNanos { get; init; }

    /// <summary>Addresses that the monitor asks in addition to the monitors that it remembers.</summary>
    public IReadOnlyList<NetAddress> Contacts { get; init; } = [];

    /// <summary>Usage of an OSD, in percent, from which health warns, and from which it calls the OSD full.</summary>
    public int NearFullPercent { get; init; } = 85;
    public int FullPercent { get; init; } = 95;

    /// <inheritdoc cref="MonLimits.RememberedRequests"/>
    public ulong RememberedRequests { get; init; } = MonLimits.RememberedRequests;

    /// <summary>Number of PGs or images that are checked in one turn of the reactor: a fraction of a
    /// millisecond.</summary>
    public int ItemsPerStep { get; init; } = 256;

    /// <summary>Pause between two steps; 0 = one turn of the reactor.</summary>
    public long StepRestNanos { get; init; }

    /// <summary>Source of the secret that signs the certificates of nodes, and of this monitor's key; null = this
    /// monitor makes no keys.</summary>
    public ISecretSource? Secrets { get; init; }

    /// <summary>Folder of the vstart cluster to which this monitor belongs; null = none.</summary>
    public string? VstartFolder { get; init; }

    /// <summary>True if everybody who reaches this monitor can read its metrics.</summary>
    public bool HasOpenMetrics { get; init; }

    /// <summary>Returns the present token of this monitor's metrics; empty = none.</summary>
    public Func<string> MetricsToken { get; init; } = () => "";

    /// <summary>Election timeout of the monitors' own group.</summary>
    public long ElectionTimeoutNanos { get; init; } = 500 * Units.NanosPerMilli;

    /// <summary>Returns these options with the settings that can change at run time.</summary>
    public MonOptions With(MonConfig mon) => this with
    {
        OsdDownAfterNanos = mon.DownAfterMillis * Units.NanosPerMilli,
        OsdOutAfterNanos = mon.OutAfterSeconds * Units.NanosPerSecond,
        MinInPercent = mon.MinInPercent,
        MaxRecoveries = mon.MaxRecoveries,
    };
}
