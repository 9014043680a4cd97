using System;
using System.Numerics;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Google.Protobuf;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>One pool as the map knows it.</summary>
internal sealed record PoolInfo
{
    public PoolId Id { get; init; }
    public string Name { get; init; } = "";

    /// <summary>Number of replicas: 1, 3 or 5.</summary>
    public int Replicas { get; init; }

    /// <summary>Number of PGs, a power of two.</summary>
    public int PgCount { get; init; }

    /// <summary>Size of an object: the slice of an image that lies in one PG.</summary>
    public int ObjectBytes { get; init; }

    public FailureDomain FailureDomain { get; init; }

    /// <summary>Class of the OSDs that may hold the pool; empty = any.</summary>
    public string DeviceClass { get; init; } = "";

    /// <summary>Replicas before 'pool set' added some, until all PGs have them; otherwise 0. A PG that has as many is
    /// not degraded.</summary>
    public int GrowsFrom { get; init; }

    /// <summary>Time for which removed images stay in the trash; 0 = they are freed at once.</summary>
    public long GraceMillis { get; init; }

    /// <summary>Longest lock of a snapshot; 0 = none are allowed.</summary>
    public long MaxLockMillis { get; init; }

    /// <summary>A recovery may have changed the snapshots with lower ids.</summary>
    public ulong RecoveredAt { get; init; }

    /// <summary>Defaults for the pool's images.</summary>
    public IoLimits Limits { get; init; } = IoLimits.None;

    /// <summary>Quota for the sum of the sizes of images; 0 = none.</summary>
    public long MaxProvisionedBytes { get; init; }

    /// <summary>Quota for one copy of the stored data; 0 = none.</summary>
    public long MaxUsedBytes { get; init; }

    /// <summary>True if the pool has reached <see cref="MaxUsedBytes"/>, and takes no new data.</summary>
    public bool IsFull { get; init; }

    public long CreatedMillis { get; init; }

    /// <summary>Revision of the last change of this record.</summary>
    public Epoch Changed { get; init; }

    /// <returns>False if the bytes are no valid record.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, Epoch changed, out PoolInfo info)
    {
        info = new PoolInfo();
        if (!ProtoReader.TryParse(PoolRecord.Parser, bytes, out PoolRecord record)) { return false; }
        if (record.Id is 0 or >= ClusterLimits.IdsEnd || !Names.IsValid(record.Name)) { return false; }
        if (record.Replicas is not (1 or 3 or 5)) { return false; }
        if (record.PgCount > ClusterLimits.MaxPgsPerPool || !BitOperations.IsPow2(record.PgCount)) { return false; }
        if (!IsValidObjectBytes(record.ObjectBytes) || !IsValid(record.FailureDomain)) { return false; }
        info = new PoolInfo
        {
            Id = new PoolId(record.Id),
            Name = record.Name,
            Replicas = (int)record.Replicas,
            PgCount = (int)record.PgCount,
            ObjectBytes = (int)record.ObjectBytes,
            FailureDomain = (FailureDomain)record.FailureDomain,
            DeviceClass = record.DeviceClass,
            GrowsFrom = record.GrowsFrom < record.Replicas ? (int)record.GrowsFrom : 0,
            GraceMillis = Math.Clamp(record.GraceMs, 0, ClusterLimits.MaxKeepMillis),
            MaxLockMillis = Math.Clamp(record.MaxLockMs, 0, ClusterLimits.MaxKeepMillis),
            RecoveredAt = record.RecoveredAt,
            Limits = IoLimits.Read(record.Limits),
            MaxProvisionedBytes = Math.Max(0, record.MaxProvisionedBytes),
            MaxUsedBytes = Math.Max(0, record.MaxUsedBytes),
            IsFull = record.Full,
            CreatedMillis = record.CreatedMs,
            Changed = changed,
        };
        return true;
    }

    /// <summary>True if the OSD has the class that this pool asks for.</summary>
    public bool Admits(OsdInfo osd) => DeviceClass.Length == 0 || DeviceClass == osd.DeviceClass;

    public static bool IsValidObjectBytes(uint bytes) =>
        bytes is >= ClusterLimits.MinObjectBytes and <= ClusterLimits.MaxObjectBytes && BitOperations.IsPow2(bytes);

    /// <summary>True if the value is known. The values are the same in records and requests.</summary>
    public static bool IsValid(FailureDomainKind kind) =>
        kind is FailureDomainKind.FailureDomainHost or FailureDomainKind.FailureDomainOsd
            or FailureDomainKind.FailureDomainRack;

    public byte[] ToBytes() => new PoolRecord
    {
        Id = Id.Value,
        Name = Name,
        Replicas = (uint)Replicas,
        PgCount = (uint)PgCount,
        ObjectBytes = (uint)ObjectBytes,
        FailureDomain = (FailureDomainKind)FailureDomain,
        DeviceClass = DeviceClass,
        GrowsFrom = (uint)GrowsFrom,
        GraceMs = GraceMillis,
        MaxLockMs = MaxLockMillis,
        RecoveredAt = RecoveredAt,
        Limits = { Limits.Records },
        MaxProvisionedBytes = MaxProvisionedBytes,
        MaxUsedBytes = MaxUsedBytes,
        Full = IsFull,
        CreatedMs = CreatedMillis,
    }.ToByteArray();
}
