using System;
using Fastblock.Native.Base;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Settings;

namespace Fastblock.Roles.Mon.Store;

/// <summary>One watch. The watcher is sent what changed since its revision, or the whole map if it is too far behind. A
/// slow watcher costs no copies, because nothing more is queued for it. Later it gets all changes since then in one
/// step.</summary>
internal sealed class Watcher
{
    private readonly ControlSession _session;
    private readonly ulong _id;
    private WatchScope _scope;
    private EncodedChange? _change;
    private int _part;
    private ulong _revision;

    /// <summary>Revision of the map that a whole one would replace. A kept map of an earlier revision might lack open
    /// images, which the watcher would take for removed.</summary>
    private ulong _heldRevision;

    /// <param name="fromRevision">Revision since which the watcher needs the changes; 0 = it needs everything.</param>
    /// <param name="heldRevision">Revision of the newest map that it has seen, with whichever rights.</param>
    public Watcher(ControlSession session, ulong id, ulong fromRevision, ulong heldRevision, WatchScope scope)
    {
        _session = session;
        _id = id;
        (_revision, _heldRevision) = (fromRevision, heldRevision);
        _scope = scope;
    }

    /// <summary>The watcher's map, which the store must have made before it sends its own. That of a store that
    /// lags or is stale lacks images. At an OSD it would also replace the proof that the store is stale.</summary>
    public (ulong Epoch, ulong Era)? Awaited { get; set; }

    /// <summary>True if the watcher holds an older whole map back until the next changes have completed it. It can
    /// share a kept map, which saves encoding one for each client that widens its watch.</summary>
    public bool TakesKeptMaps { get; init; }

    /// <summary>Null unless the watch is narrow.</summary>
    public WatchedImages? Images { get; init; }

    /// <summary>Continues with other rights. If the watcher may see more or less than before, it is sent everything
    /// again.</summary>
    public void Show(MapView view)
    {
        if (view.Signature == _scope.View.Signature) { return; }
        Reached.Mark("mon: watch begins anew with other rights");
        _heldRevision = Math.Max(_heldRevision, _revision);
        (_scope, _change, _revision) = (_scope.With(view), null, 0);
    }

    /// <summary>True while the whole map is being sent.</summary>
    public bool IsTakingWhole => _change is { IsWhole: true };

    /// <summary>Time at which the watcher was last sent anything.</summary>
    public long SentNanos { get; private set; }

    /// <summary>True if the watcher has everything up to that revision, or a newer map.</summary>
    public bool IsCurrent(ulong revision) =>
        _change is null && _revision != 0 && _revision >= revision && Images is not { IsBehind: true };

    /// <summary>True if the next thing to send is the whole map.</summary>
    public bool NeedsWhole(MapEncoder maps) => _change is null && maps.NeedsWhole(_revision);

    /// <summary>Sends the next part of the change, if the connection takes it.</summary>
    /// <returns>Number of bytes sent; 0 if the watcher is up to date, or too slow at present.</returns>
    public int Pump(MapEncoder maps, PushSender sender, long nowNanos)
    {
        if (IsCurrent(maps.Revision) || !_session.IsUp || _session.Connection.QueuedBytes > MonLimits.PushBytes)
        {
            return 0;
        }
        if (_change is null)
        {
            ulong least = TakesKeptMaps || Sabotage.Is(SabotageKind.LaggingMonitorSendsMap) ? 0 : _heldRevision;
            (_change, _part) = (Images is null ? maps.ChangeSince(_revision, _scope, least)
                : Images.ChangeSince(_revision, _scope, maps, nowNanos), 0);
        }
        if (_change is null)
        {
            _revision = maps.Revision;
            return 0;
        }
        ReadOnlySpan<byte> push = _change.PartAt(_part, out bool isLast);
        if (sender.TrySend(_session.Connection, _id, push) is not Errno.None) { return 0; }
        SentNanos = nowNanos;
        _part++;
        if (isLast)
        {
            (_revision, _change) = (Sabotage.Is(SabotageKind.WatchersSkipChanges) ? maps.Revision
                : _change.Revision, null);
            Images?.OnSent(_revision, nowNanos);
        }
        return push.Length;
    }
}
