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

    /// <param name="level">Level of the watcher's release. It gets no record that it would misread.</param>
    public WatchScope(WatchRequest request, MapView view, uint level = Levels.Own)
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
        View = view;
        Level = Math.Min(level, Levels.Own);
    }

    private WatchScope(WatchScope other, MapView view)
    {
        _prefixes = other._prefixes;
        Prefixes = other.Prefixes;
        View = view;
        Level = other.Level;
    }

    /// <summary>The wanted prefixes in one text.</summary>
    public string Prefixes { get; }

    public MapView View { get; }

    /// <summary>Level of the watcher's release, up to the own one.</summary>
    public uint Level { get; }

    /// <summary>True if no record is too new for the watcher.</summary>
    public bool KnowsAll => Level == Levels.Own;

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
            && image.ClientsNeedLevel > Level)
        {
            return false;
        }
        return View.SeesAll || View.Sees(map, key);
    }
}
