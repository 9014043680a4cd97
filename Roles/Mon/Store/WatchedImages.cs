using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Store;

/// <summary>The images of a narrow watch (docs/design/monitors.md, "Narrow watches").
/// <para>Invariants: a request for more images is answered after their records are sent. An image that the watcher
/// may not see is treated like one that does not exist.</para></summary>
internal sealed class WatchedImages(MonStore store, ControlSession session, WatchRequest first)
{
    /// <summary>Longest time for which a watcher misses an epoch that has changed none of its records.</summary>
    private const long EpochNanos = Units.NanosPerSecond;

    private readonly HashSet<ulong> _ids = [.. first.Images]; // its order never counts
    private readonly string _machine = first.Machine.Length <= ClusterLimits.MaxTextChars ? first.Machine : "";

    /// <summary>At most <see cref="RpcLimits.MaxOutstanding"/>.</summary>
    private readonly List<(ulong Id, WatchRequest Request)> _unanswered = [];

    /// <summary>Number of these that the change under way covers.</summary>
    private int _covered;
    private int _asked;
    private ulong _awaitedRevision;
    private (ulong Revision, long Nanos) _sent;

    /// <summary>True if the watcher lacks the newest epoch, or images that it has asked for.</summary>
    public bool IsBehind => _unanswered.Count > 0 || _sent.Revision < store.Revision;

    public void Extend(ulong id, WatchRequest request)
    {
        _awaitedRevision = ulong.Max(_awaitedRevision, request.FromRevision);
        if (CountOf(request) == 0) { session.Reply(id, new ControlReply()); }
        else if (_ids.Count + _asked + CountOf(request) > ClusterLimits.MaxWatchedImages
            || request.Pool.Length + request.Name.Length > 2 * ClusterLimits.MaxNameChars)
        {
            session.Reply(id, TooMany());
        }
        else
        {
            _asked += CountOf(request);
            _unanswered.Add((id, new() { Images = { request.Images }, Pool = request.Pool, Name = request.Name }));
        }
    }

    public static ControlReply TooMany() => ControlCodec.Reply(ControlStatus.StatusInvalid,
        $"a narrow watch has at most {ClusterLimits.MaxWatchedImages} images, with valid names");

    /// <param name="revision">Revision up to which the watcher has all its records; 0 = none.</param>
    /// <returns>Null if nothing has to be sent now.</returns>
    public EncodedChange? ChangeSince(ulong revision, WatchScope scope, MapEncoder maps, long nowNanos)
    {
        bool isDue = _unanswered.Count > 0 || _sent.Revision == 0 || _sent.Revision < _awaitedRevision
            || nowNanos - _sent.Nanos >= EpochNanos;
        if (revision == store.Revision && !isDue) { return null; }
        ChangeGroups? changes = maps.NeedsWhole(revision) ? null : maps.GroupsSince(revision);
        SortedSet<ulong> due = DueAmong(_ids);
        if (store.Mapped.Of(_machine) is { } mapped)
        {
            foreach (ulong image in DueAmong(mapped))
            {
                if (!scope.Shows(store.Map, MapKeys.Image(new ImageId(image)))) { continue; }
                if (_ids.Count < ClusterLimits.MaxWatchedImages && _ids.Add(image)) { _ = due.Add(image); }
            }
        }
        if (!isDue && due.Count == 0 && changes is { SharedKeys.Count: 0 }) { return null; }
        for (_covered = 0; _covered < _unanswered.Count; _covered++)
        {
            WatchRequest request = _unanswered[_covered].Request;
            due.UnionWith(request.Images);
            if (store.Map.TryGetImage(request.Pool, request.Name, out ImageInfo? named)
                && scope.Shows(store.Map, MapKeys.Image(named.Id)))
            {
                _ = due.Add(named.Id.Value);
            }
        }
        return maps.NarrowChange(changes, scope, TakeRecords(due, scope));

        SortedSet<ulong> DueAmong(HashSet<ulong> images) =>
            changes is null || _sent.Revision == 0 ? [.. images] : changes.ImagesAmong(images);
    }

    public void OnSent(ulong revision, long nowNanos)
    {
        _sent = (revision, nowNanos);
        Answer(_covered, new ControlReply());
    }

    /// <summary>Called when another watch takes the place of this one.</summary>
    public void End() => Answer(_unanswered.Count, ControlCodec.Reply(ControlStatus.StatusAgain, "a new watch"));

    private static int CountOf(WatchRequest request) => request.Images.Count + (request.Name.Length > 0 ? 1 : 0);

    /// <summary>Returns the records of images, and from now on watches those that have one.</summary>
    private List<(string, StoreValue?)> TakeRecords(SortedSet<ulong> images, WatchScope scope)
    {
        List<(string, StoreValue?)> entries = [];
        foreach (ulong image in images)
        {
            string key = MapKeys.Image(new ImageId(image));
            bool isShown = store.TryGet(key, out StoreValue value) && scope.Shows(store.Map, key);
            _ = isShown ? _ids.Add(image) : _ids.Remove(image);
            entries.Add((key, isShown ? scope.View.PartOf(store, key, value) : null));
        }
        return entries;
    }

    private void Answer(int count, ControlReply reply)
    {
        for (int i = 0; i < count; i++)
        {
            _asked -= CountOf(_unanswered[i].Request);
            session.Reply(_unanswered[i].Id, reply);
        }
        _unanswered.RemoveRange(0, count);
    }
}
