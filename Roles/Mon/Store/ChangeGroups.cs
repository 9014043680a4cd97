using System.Collections.Generic;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Store;

/// <summary>The keys that changed since a revision, in groups that a client either sees as a whole or not at all. So
/// the question is asked once for a pool, and not for each of its PGs.</summary>
internal sealed class ChangeGroups
{
    private readonly SortedDictionary<string, Group> _groups = new(System.StringComparer.Ordinal);
    private readonly HashSet<ulong> _images = []; // its order never counts
    private readonly ClusterMap _map;

    public ChangeGroups(MonStore store, ulong from)
    {
        (From, Revision, _map) = (from, store.Revision, store.Map);
        foreach ((string key, List<ImageOf>? before) in store.ChangesSince(from)!)
        {
            string name = NameFor(key);
            if (name.Length == 0) { continue; }
            if (!_groups.TryGetValue(name, out Group? group)) { _groups.Add(name, group = new Group()); }
            group.Keys.Add(key);
            if (MapKeys.TryParseImage(key, out ImageId image)) { _ = _images.Add(image.Value); }
            else if (IsShared(key)) { SharedKeys.Add(key); }
            if (before is not null) { group.Before.AddRange(before); }
        }
    }

    public ulong From { get; }
    public ulong Revision { get; }

    /// <summary>The keys of the cluster, its OSDs, pools and PGs, which narrow watches get, too.</summary>
    public List<string> SharedKeys { get; } = [];

    /// <summary>Returns those of some images that have changed.</summary>
    public SortedSet<ulong> ImagesAmong(HashSet<ulong> some)
    {
        (HashSet<ulong> few, HashSet<ulong> many) = some.Count < _images.Count ? (some, _images) : (_images, some);
        SortedSet<ulong> found = [];
        foreach (ulong image in few)
        {
            if (many.Contains(image)) { _ = found.Add(image); }
        }
        return found;
    }

    /// <summary>Returns a text that is equal for views to which the same is sent.</summary>
    public string SignatureFor(MapView view)
    {
        StringBuilder text = new(view.HidesDisks ? "" : "d", _groups.Count + 1);
        if (view.HidesNames) { _ = text.Append('a'); }
        foreach (Group group in _groups.Values) { _ = text.Append((char)('0' + (int)StateOf(group, view))); }
        return text.ToString();
    }

    /// <summary>Returns the changes for a view. A record that it may not see any more is deleted there.</summary>
    public List<(string Key, StoreValue? Value)> EntriesFor(MonStore store, WatchScope scope)
    {
        List<(string, StoreValue?)> entries = [];
        foreach (Group group in _groups.Values)
        {
            State state = StateOf(group, scope.View);
            if (state is State.Hidden) { continue; }
            foreach (string key in group.Keys)
            {
                if (!scope.Wants(key)) { continue; }
                bool isThere = state is State.Seen && scope.Shows(store.Map, key); // the client may be too old for it
                entries.Add((key,
                    isThere && store.TryGet(key, out StoreValue value) ? scope.View.PartOf(store, key, value) : null));
            }
        }
        return entries;
    }

    private enum State
    {
        Hidden,
        Seen,
        Gone,
    }

    private sealed class Group
    {
        public List<string> Keys { get; } = [];
        public List<ImageOf> Before { get; } = [];
    }

    private static bool IsShared(string key) => key == MapKeys.Cluster || key == MapKeys.Eras
        || MapKeys.TryParsePg(key, out _) || MapKeys.TryParseOsd(key, out _) || MapKeys.TryParsePool(key, out _);

    /// <summary>Names the group of a key; empty for what no client sees.</summary>
    private static string NameFor(string key)
    {
        if (key == MapKeys.Cluster || key == MapKeys.Eras || MapKeys.TryParseOsd(key, out _)) { return " "; }
        if (MapKeys.TryParsePg(key, out PgId pg)) { return MapKeys.Pool(pg.Pool); }
        return MapKeys.TryParsePool(key, out _) || MapKeys.TryParseGateway(key, out _)
            || MapKeys.TryParseImage(key, out _) || MapKeys.TryParseReservation(key, out _)
            || MapKeys.TryParseSubsystem(key, out _) ? key : "";
    }

    private State StateOf(Group group, MapView view)
    {
        if (view.Sees(_map, group.Keys[0])) { return State.Seen; }
        return view.SeesAny(group.Before) ? State.Gone : State.Hidden;
    }
}
