using System.Collections.Generic;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Mon.Store;

/// <summary>Counts the records of each pool. It follows from the store, and is never stored. Records may come in any
/// order: those of an image count for pool 0 while the image's own record is missing.</summary>
internal sealed class PoolLedger
{
    private readonly Dictionary<PoolId, PoolUse> _pools = []; // looked up only
    private readonly Dictionary<ImageId, (PoolId Pool, PoolUse Use)> _images = []; // looked up only

    public PoolUse Total { get; private set; }

    public PoolUse Of(PoolId pool) => _pools.GetValueOrDefault(pool);

    /// <param name="sign">1 for a record that comes, -1 for one that goes.</param>
    public void Count(string key, byte[] value, int sign)
    {
        (PoolId pool, ImageId image, PoolUse use) = RecordOwner.Of(key, value);
        if (use == default) { return; }
        Total = Total.Plus(use, sign);
        if (image == default)
        {
            Book(pool, use, sign);
            return;
        }
        (PoolId home, PoolUse sum) = _images.GetValueOrDefault(image);
        Book(home, sum, -1);
        (home, sum) = (use.Images == 0 ? home : sign > 0 ? pool : default, sum.Plus(use, sign));
        Book(home, sum, 1);
        if (sum == default) { _ = _images.Remove(image); } else { _images[image] = (home, sum); }
    }

    private void Book(PoolId pool, PoolUse use, int sign)
    {
        PoolUse sum = Of(pool).Plus(use, sign);
        if (sum == default) { _ = _pools.Remove(pool); } else { _pools[pool] = sum; }
    }
}
