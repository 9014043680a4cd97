using Fastblock.Native.Base;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>Maps objects to PGs. The function is part of the format: a change would lose every image. Its values are
/// pinned by a test and described in docs/internals/wire-protocol-control.md, "The map".</summary>
internal static class Placement
{
    /// <summary>
    /// number = mix(mix(image) + index) mod pgCount, with mix = the finaliser of splitmix64 (Steele, Lea, Flood 2014)
    /// after adding its odd constant. The low bits are used, so that doubling pgCount moves an object only from n to
    /// n + old count.
    /// </summary>
    /// <param name="pgCount">A power of two.</param>
    public static uint PgNumber(ObjectId target, int pgCount)
    {
        ulong hash = Mix.Bits(unchecked(Mix.Bits(target.Image.Value) + (target.Index & ~ObjectId.MaskBit)));
        return (uint)(hash & ((ulong)pgCount - 1));
    }

    public static PgId PgOf(PoolInfo pool, ObjectId target) => new(pool.Id, PgNumber(target, pool.PgCount));
}
