using System;
using System.Numerics;
using Fastblock.Native.Base;
using Fastblock.Net;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Google.Protobuf;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>One pool as the map knows it.</summary>
internal sealed record PoolInfo
{
    private readonly int _firstPgCount;

    public PoolId Id { get; init; }
    public string Name { get; init; } = "";

    /// <summary>Number of replicas: 1, 2, 3 or 5.</summary>
    public int Replicas { get; init; }

    /// <summary>True if the pool has two replicas, also while it grows to more.</summary>
    public bool HasPairs => Replicas == 2 || GrowsFrom == 2;

    /// <summary>False once the pool promises two copies of each write. Until then, PGs that were pairs may still have
    /// two voters.</summary>
    public bool AllowsPermits => (GrowsFrom > 0 ? GrowsFrom : Replicas) <= 2;

    /// <summary>Number of PGs, a power of two. It doubles when all of them have split.</summary>
    public int PgCount { get; init; }

    /// <summary>Number of PGs when the pool was made. Whoever raises <see cref="PgCount"/> keeps this.</summary>
    public int FirstPgCount { get => _firstPgCount == 0 ? PgCount : _firstPgCount; init => _firstPgCount = value; }

    /// <summary>PGs split until there are this many; 0 = a release before 0.3.0 has made the pool.</summary>
    public int WantedPgCount { get; init; }

    public bool IsSplitting => WantedPgCount > PgCount;

    /// <summary>True if the monitors raise <see cref="WantedPgCount"/> themselves.</summary>
    public bool HasAutoPgs { get; init; }

    /// <summary>True if new images get a <see cref="Band"/>, unless their creator decides otherwise.</summary>
    public bool HasBands { get; init; }

    /// <summary>Shards of the PGs on each OSD; null = each PG has the same shard on all OSDs.</summary>
    public ShardDeals? Deals { get; init; }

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

    /// <summary>True if a full pool has also used up its margin for trims that take room.</summary>
    public bool IsOverdrawn { get; init; }

    /// <summary>The pool's part of each common table; 0 = it is no tenant's.</summary>
    public int TenantPerMille { get; init; }

    public bool IsTenant => TenantPerMille > 0;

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
        if (record.FirstPgCount > record.PgCount || BitOperations.PopCount(record.FirstPgCount) > 1) { return false; }
        if (!IsValidObjectBytes(record.ObjectBytes) || !IsValid(record.FailureDomain)) { return false; }
        if (!ShardDeals.TryRead(record.Deals, out ShardDeals? deals)) { return false; }
        info = new PoolInfo
        {
            Id = new PoolId(record.Id),
            Name = record.Name,
            Replicas = record.Pairs ? 2 : (int)record.Replicas,
            PgCount = (int)record.PgCount,
            FirstPgCount = (int)record.FirstPgCount,
            WantedPgCount = (int)Math.Min(record.WantedPgCount, ClusterLimits.MaxPgsPerPool),
            HasAutoPgs = record.AutoPgs && record.Unheld, // a pool that was held for old clients must not split unasked
            HasBands = record.Bands,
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
            IsOverdrawn = record.Overdrawn,
            TenantPerMille = (int)Math.Min(record.TenantPerMille, TenantPart.MostPerMille),
            Deals = deals,
            CreatedMillis = record.CreatedMs,
            Changed = changed,
        };
        return true;
    }

    /// <summary>Returns the objects of one of its PGs. A parent covers its child until that is active.</summary>
    public PgRange RangeOf(PgInfo pg) => new(pg.Id.Number, pg.Depth > 0 ? pg.Depth : PgRange.DepthOf(FirstPgCount));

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
        Replicas = Replicas == 2 ? 3 : (uint)Replicas,
        Pairs = Replicas == 2,
        PgCount = (uint)PgCount,
        FirstPgCount = (uint)_firstPgCount,
        WantedPgCount = (uint)WantedPgCount,
        AutoPgs = HasAutoPgs,
        Unheld = true,
        NeedsSplits = Previous.Knows,
        Bands = HasBands,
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
        Overdrawn = IsOverdrawn,
        TenantPerMille = (uint)TenantPerMille,
        Deals = { Deals?.Records ?? [] },
        CreatedMs = CreatedMillis,
    }.ToByteArray();
}
