using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon;

/// <summary>Watches are served by every monitor that has a leader, from its own replica. Clients that reconnect
/// together all want the whole map. A few get it at a time, one piece each per turn of the reactor
/// (docs/decisions/maps-for-many-watchers.md).</summary>
internal sealed partial class MonServer
{
    private readonly PushSender _pushes = new();
    private (ClientTable, AuthMode) _shownRights;
    private MapEncoder? _mapEncoder;
    private CallbackTimer? _watchTimer;
    private int _nextWatch;
    private long _mapsUsedNanos;

    private MapEncoder Maps => _mapEncoder ??= new MapEncoder(_store);

    private void StartWatch(ControlSession session, ulong id, WatchRequest request)
    {
        if (_group is null || _group.IsRecovering || (!_group.IsReady && _group.LeaderHint.IsNone))
        {
            session.Reply(id, ControlCodec.Reply(ControlStatus.StatusAgain, "this monitor has no leader at present"));
            return;
        }
        session.Reply(id, new ControlReply { Revision = _store.Revision });
        MapView view = ViewOf(session);
        ref readonly Hello peer = ref session.Connection.PeerHello;
        WatchScope scope = new(request, view, peer.Role is PeerRole.Client ? peer.Features
            : AnnouncedFeatures.OfClient);
        // what was seen with other rights has gaps, or too much
        session.Tag = new Watcher(session, id, request.View == view.Number ? request.FromRevision : 0, scope);
        PumpWatchesSoon(0);
    }

    private void PumpWatchesSoon(long afterNanos)
    {
        _watchTimer ??= new CallbackTimer(_ => PumpWatches());
        if (!_watchTimer.IsArmed || afterNanos == 0) { _reactor.Arm(_watchTimer, _reactor.NowNanos + afterNanos); }
    }

    /// <summary>Pushes changes to the watchers, as many as fit into a turn. Nothing is pushed before the cluster's own
    /// record exists: clients would misread an incomplete map.</summary>
    private void PumpWatches()
    {
        if (!_running || _store.Map.Cluster is null || _installing is not null || IsStoreOld) { return; }
        FollowRights();
        int taking = 0;
        foreach (ControlSession session in _sessions)
        {
            taking += session.Tag is Watcher watcher && IsTakingWhole(watcher) ? 1 : 0;
        }
        (int left, bool isBehind) = (MonLimits.PushTurnBytes, false);
        // By index: a push that finds its connection broken may end the session.
        for (int seen = _sessions.Count; seen > 0 && _sessions.Count > 0 && left > 0; seen--)
        {
            _nextWatch = _nextWatch < _sessions.Count ? _nextWatch : 0;
            ControlSession session = _sessions[_nextWatch++];
            if (session.Tag is not Watcher watcher || watcher.IsCurrent(_store.Revision)) { continue; }
            isBehind = true;
            if (watcher.NeedsWhole(Maps) && session.Connection.PeerHello.Role is PeerRole.Client)
            {
                if (taking >= MonLimits.WholeMapsAtOnce) { continue; }
                taking++;
            }
            left -= watcher.Pump(Maps, _pushes, _reactor.NowNanos);
        }
        if (isBehind)
        {
            _mapsUsedNanos = _reactor.NowNanos;
            PumpWatchesSoon(
                left <= 0 ? 0 : left < MonLimits.PushTurnBytes ? MonLimits.PushSpacingNanos : MonLimits.PushIdleNanos);
        }
        else if (_reactor.NowNanos - _mapsUsedNanos > MonLimits.MapsKeptNanos) { Maps.Clear(); }
    }

    /// <summary>Returns the part of the map that a peer may see. Nodes hold clients to their rights, so they see
    /// these.</summary>
    private MapView ViewOf(ControlSession session)
    {
        ref readonly Hello peer = ref session.Connection.PeerHello;
        return peer.Role is not PeerRole.Client ? MapView.OfNodes : _store.Map.Cluster is null ? MapView.All
            : _commands.Access.ViewOf(Caller.Of(in peer, named: null));
    }

    /// <summary>Shows watchers more or less of the map if rights have changed. Those that may see nothing any more lose
    /// their connection: a client that is added again begins anew.</summary>
    private void FollowRights()
    {
        (ClientTable, AuthMode) rights = (_store.Map.Clients, _store.Map.Cluster!.Auth);
        if (_shownRights == rights) { return; }
        _shownRights = rights;
        foreach (ControlSession session in _sessions.ToArray())
        {
            if (session.Tag is not Watcher watcher) { continue; }
            MapView view = ViewOf(session);
            if (ReferenceEquals(view, MapView.Nothing)) { session.Connection.Close(Errno.NotPermitted); }
            else { watcher.Show(view); }
        }
    }

    /// <summary>True while a watcher is receiving the whole map. One that is stuck does not keep others
    /// waiting.</summary>
    private bool IsTakingWhole(Watcher watcher) =>
        watcher.IsTakingWhole && _reactor.NowNanos - watcher.SentNanos < MonLimits.SlowNewcomerNanos;

    /// <summary>Ends all watches when this monitor is cut off from the others, so that
    /// watchers find a better one.</summary>
    private void DropWatches()
    {
        Maps.Clear();
        foreach (ControlSession session in _sessions.ToArray())
        {
            if (session.Tag is Watcher) { session.Connection.Close(Errno.Again); }
        }
    }
}
