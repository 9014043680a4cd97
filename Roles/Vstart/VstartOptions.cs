using System;

namespace Fastblock.Roles.Vstart;

/// <summary>Options of `fastblock vstart`. Null = not given: a new cluster gets the default, and an
/// existing one keeps what it has.</summary>
internal sealed record VstartOptions
{
    public const int OsdsDefault = 3;
    public const int MonsDefault = 1;
    public const int ReplicasDefault = 3;
    public const int PgsDefault = 16;
    public const int NbdPortDefault = 10809;
    public const string DirectoryDefault = "fastblock-data";

    public required string Directory { get; init; }
    public int? Osds { get; init; }
    public int? OsdsPerHost { get; init; }
    public int? Mons { get; init; }
    public int? Replicas { get; init; }
    public int? Pgs { get; init; }
    public int? Shards { get; init; }

    /// <summary>Size of each OSD's device.</summary>
    public long? SizeBytes { get; init; }

    /// <summary>True to keep the devices in the memory of the OSD processes.</summary>
    public bool? InMemory { get; init; }

    /// <summary>Port of the NBD export; 0 = any free one; null = the last one.</summary>
    public int? NbdPort { get; init; }

    /// <summary>True to serve an image over NVMe/TCP, too. A cluster that did once always does.</summary>
    public bool Nvmf { get; init; }
    public bool NoBench { get; init; }
    public bool Detach { get; init; }

    /// <summary>Time limit of each step: the monitors answer, the OSDs are up, the PGs have leaders.</summary>
    public TimeSpan StepTime { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>True for one JSON document on stdout instead of the report.</summary>
    public bool Json { get; init; }
}
