using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Store;

/// <summary>What a watcher gets: the keys that it wants, as far as it may see them.</summary>
internal sealed class WatchScope
{
    private readonly string[] _prefixes;

    /// <param name="features">What the watcher understands. It does not get records that it would misread.</param>
    public WatchScope(WatchRequest request, MapView view, HelloFeatures features, uint level = Levels.Own)
    {
        List<string> prefixes = [];
        foreach (string prefix in request.Prefixes)
        {
            // Only the map is public: the store's other keys are the monitors' own business.
            bool isPublic = prefix.StartsWith(MapKeys.Prefix, StringComparison.Ordinal)
                || (view.SeesClients && prefix.StartsWith(MapKeys.Clients, StringComparison.Ordinal))
                || (view.SeesClients && prefix is MapKeys.SnapPrefix or MapKeys.Labels);
            if (isPublic && prefix.Length <= MonLimits.WatchPrefixChars) { prefixes.Add(prefix); }
        }
        _prefixes = prefixes.Count is > 0 and <= MonLimits.WatchPrefixes ? [.. prefixes] : [MapKeys.Prefix];
        Prefixes = string.Join('\n', _prefixes);
        (View, Features) = (view, features & AnnouncedFeatures.OfClient);
        Level = Math.Min(level, Levels.Own);
    }

    private WatchScope(WatchScope other, MapView view)
    {
        (_prefixes, Prefixes, Features) = (other._prefixes, other.Prefixes, other.Features);
        View = view;
        Level = other.Level;
    }

    /// <summary>The wanted prefixes in one text.</summary>
    public string Prefixes { get; }

    public MapView View { get; }

    /// <summary>Only those of clients, so that equal scopes share their encoded maps.</summary>
    public HelloFeatures Features { get; }

    /// <summary>Level of the watcher's release, up to the own one.</summary>
    public uint Level { get; }

    /// <summary>True if no record is too new for the watcher.</summary>
    public bool KnowsAll => Features == AnnouncedFeatures.OfClient && Level == Levels.Own;

    public bool KnowsSplits => (Features & HelloFeatures.Splits) != 0;

    /// <summary>Returns the same wishes with other rights.</summary>
    public WatchScope With(MapView view) => new(this, view);

    public bool Wants(string key)
    {
        foreach (string prefix in _prefixes)
        {
            if (key.StartsWith(prefix, StringComparison.Ordinal)) { return true; }
        }
        return false;
    }

    /// <summary>True if the watcher may see a record of the store.</summary>
    public bool Shows(ClusterMap map, string key)
    {
        if (!KnowsAll && MapKeys.TryParseImage(key, out ImageId id) && map.TryGetImage(id, out ImageInfo? image)
            && WouldMisuse(image))
        {
            return false;
        }
        return (KnowsSplits || !NeedsSplits(map, key)) && (View.SeesAll || View.Sees(map, key));
    }

    private bool WouldMisuse(ImageInfo image) => (image.ClientsNeed & ~Features) != 0 || image.ClientsNeedLevel > Level;

    private static bool NeedsSplits(ClusterMap map, string key)
    {
        PoolId id = MapKeys.TryParsePg(key, out PgId pg) ? pg.Pool
            : MapKeys.TryParseImage(key, out ImageId image) && map.TryGetImage(image, out ImageInfo? info) ? info.Pool
            : MapKeys.TryParsePool(key, out PoolId named) ? named : default;
        return map.TryGetPool(id, out PoolInfo? pool) && pool.NeedsSplits;
    }
}
