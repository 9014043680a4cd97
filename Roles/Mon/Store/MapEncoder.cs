using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Store;

/// <summary>Keeps the changes that are being sent to watchers, so that each is encoded only once. Watchers are mostly
/// at the same revision and want the same keys. A watcher without a map gets the newest encoded whole map, if the
/// changes since then are still known.
/// <para>Watchers with different rights share what they all see (docs/design/monitors.md, "Large clusters"): a change
/// if none of them may see more or less of it, and of a whole map the part about their pools.</para></summary>
internal sealed class MapEncoder(MonStore store)
{
    /// <summary>Number of changes that are kept, whole maps among them. The one that was used longest ago goes
    /// first.</summary>
    private const int Kept = 8;

    /// <summary>Number of revisions after which a whole map is encoded again.</summary>
    private const ulong MostBehind = 256;

    /// <summary>Size from which a change is kept like a whole map. Hundreds of OSDs may need it after one.</summary>
    private const int ManyRecords = 2048;

    /// <summary>Begins the signature of the shared part of whole maps.</summary>
    private const string Shared = "pools ";

    private readonly List<EncodedChange> _changes = [];
    private readonly List<ChangeGroups> _groups = [];

    /// <summary>Number of changes and maps encoded so far: for tests.</summary>
    public int Made { get; private set; }

    public ulong Revision => store.Revision;

    /// <summary>True if a watcher with this revision can only be sent everything.</summary>
    public bool NeedsWhole(ulong revision) => revision == 0 || revision < store.HistoryFrom;

    /// <summary>Returns a text that is equal for watchers whose releases hide the same records.</summary>
    private static string VersionOf(WatchScope scope) => scope.KnowsAll ? "" : $"level {scope.Level} ";

    /// <summary>Returns the change to send to a watcher that has <paramref name="revision"/>.</summary>
    /// <param name="least">No kept change that ends before this revision will do, unless it is current.</param>
    public EncodedChange ChangeSince(ulong revision, WatchScope scope, ulong least = 0)
    {
        ulong from = NeedsWhole(revision) ? 0 : revision;
        string signature = VersionOf(scope);
        ChangeGroups? groups = null;
        if (scope.View.SeesAll) { signature += "all"; }
        else if (from == 0) { signature += scope.View.Signature; }
        else
        {
            groups = GroupsSince(from);
            signature += groups.SignatureFor(scope.View);
        }
        if (Find(from, scope.Prefixes, signature, Math.Min(least, store.Revision)) is { } known) { return known; }
        return from > 0 ? Keep(new EncodedChange(scope.Prefixes, signature, from, store.Revision,
                groups is null ? Changed(from, scope) : groups.EntriesFor(store, scope)))
            : scope.View.SeesAll ? Keep(new EncodedChange(scope.Prefixes, signature, 0, store.Revision,
                Everything(scope)))
            : Whole(scope, signature);
    }

    /// <summary>Returns the change for a narrow watch: the part that it shares with others, then its images.</summary>
    /// <param name="changes">What has changed since the watcher's revision; null = it needs a whole map.</param>
    public EncodedChange NarrowChange(ChangeGroups? changes, WatchScope scope, List<(string, StoreValue?)> images)
    {
        EncodedChange? first = changes is { SharedKeys.Count: 0 } ? null : SharedPart(changes, scope);
        if (first?.Revision < store.Revision) { images.AddRange(Shown(GroupsSince(first.Revision).SharedKeys, scope)); }
        return new EncodedChange(scope.Prefixes, "", changes?.From ?? 0, store.Revision, images, first: first,
            view: changes is null ? scope.View : null);
    }

    /// <summary>Drops all kept changes: a whole map takes megabytes.</summary>
    public void Clear()
    {
        _changes.Clear();
        _groups.Clear();
    }

    private EncodedChange? Find(ulong from, string prefixes, string signature, ulong least = 0)
    {
        for (int i = 0; i < _changes.Count; i++)
        {
            EncodedChange known = _changes[i];
            bool isSame = known.From == from && known.Signature == signature && known.Prefixes == prefixes
                && known.Revision >= least && IsUsable(known);
            if (!isSame || Sabotage.Is(SabotageKind.MapEncodedForEach)) { continue; }
            if (i < _changes.Count - 1)
            {
                _changes.RemoveAt(i);
                _changes.Add(known);
            }
            return known;
        }
        return null;
    }

    private EncodedChange Keep(EncodedChange change)
    {
        _ = _changes.RemoveAll(older =>
            older.From == change.From && older.Signature == change.Signature && older.Prefixes == change.Prefixes);
        if (_changes.Count == Kept) { _changes.RemoveAt(0); }
        _changes.Add(change);
        Made++;
        return change;
    }

    private bool IsUsable(EncodedChange change) => change.Revision == store.Revision
        || ((change.IsWhole || change is { Signature: "all", Count: >= ManyRecords })
            && !NeedsWhole(change.Revision) && store.Revision - change.Revision <= MostBehind);

    /// <summary>Returns a whole map in two parts. The first has OSDs, pools and PGs, which thousands of clients have in
    /// common. The second has the images of this view, and what has changed since the first part was made.</summary>
    private EncodedChange Whole(WatchScope scope, string signature)
    {
        MapView view = scope.View;
        EncodedChange first = SharedPart(changes: null, scope);
        SortedDictionary<string, StoreValue?> entries = new(StringComparer.Ordinal);
        foreach (string key in OwnKeys(view))
        {
            bool isShown = scope.Wants(key) && scope.Shows(store.Map, key);
            if (isShown && store.TryGet(key, out StoreValue value)) { entries[key] = value; }
        }
        HashSet<string> shown = []; // looked up only
        if (first.Revision < store.Revision)
        {
            foreach ((string key, StoreValue? value) in GroupsSince(first.Revision).EntriesFor(store, scope))
            {
                entries[key] = value;
                _ = shown.Add(key);
            }
        }
        List<(string, StoreValue?)> list = [];
        foreach ((string key, StoreValue? value) in entries) { list.Add((key, value)); }
        return Keep(new EncodedChange(scope.Prefixes, signature, 0, store.Revision, list, first: first, view: view)
        {
            // Hiding the names in all images of a large pool at once would hold up the monitor.
            Show = (key, value) => shown.Contains(key) ? value : view.PartOf(store, key, value),
        });
    }

    /// <summary>Returns the records of the cluster, its OSDs, pools and PGs, as the first part of a change.</summary>
    /// <param name="changes">Null = all of them, possibly as of an earlier revision.</param>
    private EncodedChange SharedPart(ChangeGroups? changes, WatchScope scope)
    {
        string signature = Shared + VersionOf(scope) + (scope.View.SeesAll ? "all" : scope.View.PoolSignature);
        ulong from = changes?.From ?? 0;
        return Find(from, scope.Prefixes, signature) ?? Keep(new EncodedChange(scope.Prefixes, signature, from,
            store.Revision, Shown(changes?.SharedKeys ?? SharedKeys(), scope), isOpen: true));
    }

    private IEnumerable<string> SharedKeys()
    {
        yield return MapKeys.Cluster;
        if (store.TryGet(MapKeys.Eras, out _)) { yield return MapKeys.Eras; }
        foreach (OsdInfo osd in store.Map.Osds) { yield return MapKeys.Osd(osd.Id); }
        foreach (PgInfo pg in store.Map.Pgs) { yield return MapKeys.Pg(pg.Id); }
        foreach (PoolInfo pool in store.Map.Pools) { yield return MapKeys.Pool(pool.Id); }
    }

    private List<(string, StoreValue?)> Shown(IEnumerable<string> keys, WatchScope scope)
    {
        List<(string, StoreValue?)> entries = [];
        foreach (string key in keys)
        {
            if (!scope.Wants(key) || !scope.Shows(store.Map, key)) { continue; }
            entries.Add((key, store.TryGet(key, out StoreValue value) ? scope.View.PartOf(store, key, value) : null));
        }
        return entries;
    }

    /// <summary>Lists the keys of images, and of the records about them. A client with few images costs little, however
    /// many the cluster has.</summary>
    private IEnumerable<string> OwnKeys(MapView view)
    {
        if (view.SeesWholePools)
        {
            foreach (ImageInfo image in store.Map.Images) { yield return MapKeys.Image(image.Id); }
        }
        foreach (ulong image in view.SingleImages.Keys) { yield return MapKeys.Image(new ImageId(image)); }
        foreach (string key in store.Map.Fabrics.Keys) { yield return key; }
    }

    public ChangeGroups GroupsSince(ulong from)
    {
        foreach (ChangeGroups known in _groups)
        {
            if (known.From == from && known.Revision == store.Revision) { return known; }
        }
        if (_groups.Count == Kept) { _groups.RemoveAt(0); }
        ChangeGroups groups = new(store, from);
        _groups.Add(groups);
        return groups;
    }

    private List<(string, StoreValue?)> Everything(WatchScope scope)
    {
        List<(string, StoreValue?)> entries = new(store.Count - store.Map.Snapshots.Count);
        foreach ((string key, StoreValue value) in store.Values)
        {
            if (MapKeys.IsSnap(key) && !scope.Wants(key)) { break; } // no later key is watched
            bool isSent = scope.Wants(key) && scope.Shows(store.Map, key);
            if (isSent) { entries.Add((key, scope.View.PartOf(store, key, value))); }
        }
        return entries;
    }

    private List<(string, StoreValue?)> Changed(ulong from, WatchScope scope)
    {
        List<(string, StoreValue?)> entries = [];
        foreach (string key in store.ChangesSince(from)!.Keys)
        {
            if (!scope.Wants(key)) { continue; }
            // a client that is too old for a record may have its earlier value
            entries.Add((key, scope.Shows(store.Map, key) && store.TryGet(key, out StoreValue value) ? value : null));
        }
        return entries;
    }
}
