using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Osd.Pg.Shares;

/// <summary>The accounts of a shard's active images, at most one for each image of the map. The images of a
/// tenant have one together, with their pool's weight.</summary>
internal sealed class ShareTable(ClusterMap map)
{
    /// <summary>Time for which an image counts as active after a request.</summary>
    public const long ActiveNanos = Units.NanosPerSecond;

    /// <summary>With the id of a pool, names the account of a tenant. No image has such an id.</summary>
    private const ulong TenantBit = 1UL << 63;

    private readonly Dictionary<ulong, ImageId> _accounts = []; // by image, for one epoch; never iterated
    private readonly List<ImageShare> _all = [];
    private readonly Dictionary<ulong, ImageShare> _index = []; // looked up, never iterated
    private readonly Stack<ImageShare> _free = new();
    private Epoch _weighedAt, _accountsAt;
    private int _lightest = 1; // the lowest weight of a busy image
    private ImageShare? _neediest; // of the busy images with a higher weight, the one with the lowest use

    /// <summary>The image with the highest use at the end of the last period.</summary>
    public ImageShare? Busiest { get; private set; }

    public bool IsAnyBehind { get; private set; }
    public bool IsAnyModest { get; private set; }

    /// <returns>Null if the map lacks the image.</returns>
    /// <param name="tenant">Of the client's key, which pays for reads of common templates, too.</param>
    public ImageShare? Find(ImageId image, PoolId tenant = default)
    {
        if (map.HasTenants) { image = tenant == default ? AccountOf(image) : new ImageId(TenantBit | tenant.Value); }
        if (_index.TryGetValue(image.Value, out ImageShare? share)) { return share; }
        if (WeightOf(image) is not { } weight) { return null; }
        if (!_free.TryPop(out share)) { share = new ImageShare(); }
        share.Open(image, weight);
        _index.Add(image.Value, share);
        _all.Add(share);
        return share;
    }

    /// <summary>Forgets idle images, and compares the others.</summary>
    /// <returns>The load of the images that take turns from now on.</returns>
    public long EndPeriod(long nowNanos)
    {
        (Busiest, _neediest, IsAnyBehind, IsAnyModest) = (null, null, false, false);
        double sum = 0, squares = 0;
        for (int i = _all.Count - 1; i >= 0; i--)
        {
            ImageShare share = _all[i];
            if (share.IsIdle && nowNanos - share.AskedNanos >= ActiveNanos)
            {
                Forget(i);
                continue;
            }
            if (_weighedAt != map.Epoch && WeightOf(share.Image) is { } weight) { share.Weight = weight; }
            share.EndPeriod();
            (sum, squares) = (sum + share.Use, squares + (share.Use * share.Use));
            if (Busiest is null || share.Use > Busiest.Use) { Busiest = share; }
        }
        _weighedAt = map.Epoch;
        // Idle images hardly lower this mean, and one lucky image hardly raises it. Equal images differ by chance,
        // and a bound would only cost them throughput: hence the wide margin.
        double modest = sum > 0 ? squares / sum / 3 : 0;
        _lightest = IoLimits.MaxWeight;
        foreach (ImageShare share in _all)
        {
            if (share.Use >= modest) { _lightest = Math.Min(_lightest, share.Weight); }
        }
        long load = 0;
        foreach (ImageShare share in _all)
        {
            bool isModest = share.Use < modest;
            share.IsBehind = isModest || share.Weight > _lightest;
            IsAnyBehind |= share.IsBehind;
            IsAnyModest |= isModest;
            share.IsApart = isModest || (share.Overdue > 0 && !Sabotage.Is(SabotageKind.StalledImageTakesTurns));
            load += share.IsApart ? 0 : share.Load;
            if (share is { IsBehind: true, IsApart: false } && !(share.Use >= _neediest?.Use)) { _neediest = share; }
        }
        return load;
    }

    /// <summary>Returns the multiple of the common bound that an image has while it is apart.</summary>
    public double ScaleOf(ImageShare share) => Math.Max(1, (double)share.Weight / _lightest);

    /// <summary>Returns the part of the common bound that an image may fill in its turns. The queue of a heavier image
    /// drifts between shards, and a lighter one must not run ahead while it is away.</summary>
    public double PartOf(ImageShare share) =>
        _neediest is { } other && other.Weight > share.Weight && other.Use < share.Use
            ? (double)share.Weight / (share.Weight + other.Weight) : 1;

    /// <returns>0 if the map lacks the image.</returns>
    private ImageId AccountOf(ImageId image)
    {
        if (_accountsAt != map.Epoch) { _accounts.Clear(); }
        _accountsAt = map.Epoch;
        if (_accounts.TryGetValue(image.Value, out ImageId account) || !map.TryGetImage(image, out ImageInfo? info))
        {
            return account;
        }
        return _accounts[image.Value] =
            TenantPart.OfPool(map, info.Pool).IsTenant ? new ImageId(TenantBit | info.Pool.Value) : image;
    }

    private int? WeightOf(ImageId account) => map.TryGetImage(account, out ImageInfo? image) ? WeightOf(image)
        : (account.Value ^ TenantBit) is < ClusterLimits.IdsEnd and ulong id
            && map.TryGetPool(new PoolId((uint)id), out PoolInfo? pool) && pool.IsTenant ? pool.Limits.Weight : null;

    /// <summary>Same as the weight of <see cref="IoLimits.Of"/>, which may allocate.</summary>
    private int WeightOf(ImageInfo image) =>
        image.Limits[LimitKind.Weight] is null && map.TryGetPool(image.Pool, out PoolInfo? pool) ? pool.Limits.Weight
            : image.Limits.Weight;

    private void Forget(int place)
    {
        _ = _index.Remove(_all[place].Image.Value);
        _free.Push(_all[place]);
        _all[place] = _all[^1];
        _all.RemoveAt(_all.Count - 1);
    }
}
