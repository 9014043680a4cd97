using Fastblock.Native.Base;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>Maps objects to PGs. The function is part of the format: a change would lose every image. Its values are
/// pinned by a test and described in docs/internals/wire-protocol-control.md, "The map".</summary>
internal static class Placement
{
    /// <summary>Returns the low bits of the object's hash. So a doubling moves an object only from n to n + the old
    /// count.</summary>
    /// <param name="pgCount">A power of two.</param>
    public static uint PgNumber(ObjectId target, int pgCount) => PgRange.HashOf(target) & (uint)(pgCount - 1);

    public static PgId PgOf(PoolInfo pool, ObjectId target) => new(pool.Id, PgNumber(target, pool.PgCount));
}
