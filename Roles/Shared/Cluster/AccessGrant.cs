using Fastblock.Native.Base;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>A right of a client to images.</summary>
/// <param name="Pool">Null = all pools, those to come included.</param>
/// <param name="Image">Null = all images of the pool, those to come included.</param>
/// <param name="Backup">True if the client may also take snapshots, and remove its own.</param>
internal readonly record struct AccessGrant(AuthLevel Level, PoolId? Pool, ImageId? Image, bool Backup = false)
{
    /// <summary>True if this covers an image of a pool.</summary>
    public bool Covers(PoolId pool, ImageId image) =>
        (Pool is null || Pool == pool) && (Image is null || Image == image);

    /// <summary>True if this covers every image of a pool.</summary>
    public bool Covers(PoolId pool) => (Pool is null || Pool == pool) && Image is null;

    /// <summary>True if it allows more than reading.</summary>
    public bool Changes => Level > AuthLevel.Read || Backup;
}
