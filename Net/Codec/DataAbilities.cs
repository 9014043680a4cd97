namespace Fastblock.Net.Codec;

/// <summary>Abilities of OSDs for data requests beyond the first version, as bits of Hello.Features.</summary>
internal static class DataAbilities
{
    /// <summary>Reads by followers: <see cref="DataFlags.AnyReplica"/>, and, between replicas, the question of how far
    /// to apply first.</summary>
    public const ulong ReplicaReads = 64;

    /// <summary><see cref="DataOp.CompareAndWrite"/>.</summary>
    public const ulong CompareAndWrite = 256;

    /// <summary>Of clients and monitors: never writes plain text to an encrypted image. Monitors hide such images from
    /// other clients.</summary>
    public const ulong EncryptedImages = 1 << 11;

    /// <summary><see cref="DataOp.ListObjects"/>.</summary>
    public const ulong ObjectLists = 1 << 14;

    /// <summary><see cref="DataFlags.OldMap"/>, <see cref="DataFlags.Forward"/>,
    /// <see cref="DataFlags.WithoutMonitors"/> and, between OSDs, vitals and forwarded requests.</summary>
    public const ulong HalfFailures = 1UL << 32;
}
