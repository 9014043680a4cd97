using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Decisions.Access;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon;

/// <summary>Serves watches. Every monitor that has a leader does, from its own replica. Clients that reconnect
/// together all want the whole map. A few get it at a time, one piece each per turn of the reactor
/// (docs/design/monitors.md, "Large clusters").</summary>
/// <param name="sessions">All control connections. The tag of a watching one is its <see cref="Watcher"/>.</param>
/// <param name="mayPush">Returns false while the store is being replaced, or is too old.</param>
internal sealed class WatchService(Reactor reactor, MonStore store, Leadership leadership, CommandAccess access,
    List<ControlSession> sessions, Func<bool> mayPush)
{
    private readonly MapEncoder _maps = new(store);
    private readonly PushSender _pushes = new();
    private (ClientTable, AuthMode, object) _shownRights;
    private CallbackTimer? _timer;
    private int _nextWatch;
    private long _mapsUsedNanos;

    /// <param name="known">The newest map that the watcher has seen.</param>
    public void Start(ControlSession session, ulong id, WatchRequest request, (ulong Epoch, ulong Era) known)
    {
        if (leadership.Group is not { IsRecovering: false } group || (!group.IsReady && group.LeaderHint.IsNone))
        {
            session.Reply(id, ControlCodec.Reply(ControlStatus.StatusAgain, "this monitor has no leader at present"));
            return;
        }
        if (request.Images.Count > ClusterLimits.MaxWatchedImages)
        {
            session.Reply(id, WatchedImages.TooMany());
            return;
        }
        (session.Tag as Watcher)?.Images?.End();
        session.Reply(id, new ControlReply
        {
            Revision = store.Revision,
            ManyImages = store.Map.ImageCount >= ClusterMap.ManyImages,
            OwnPlace = AliasesFor(request),
        });
        MapView view = ViewOf(session);
        ref readonly Hello peer = ref session.Connection.PeerHello;
        WatchScope scope = new(request, view, peer.Role is PeerRole.Client ? peer.Level : Levels.Own);
        // A map that was sent with other rights has gaps, or too much.
        ulong from = request.View == view.Number ? request.FromRevision : 0;
        session.Tag = new Watcher(session, id, from, known.Epoch, scope)
        {
            Awaited = Sabotage.Is(SabotageKind.LaggingMonitorSendsMap) || Sabotage.Is(SabotageKind.OldStoreServes)
                ? null : known,
            TakesKeptMaps = request.View == MapKeys.NarrowView,
            Images = request.Narrow ? new WatchedImages(store, session, request) : null,
        };
        PumpSoon(0);
    }

    /// <summary>Adds images to the narrow watch of a connection.</summary>
    public void Extend(ControlSession session, ulong id, WatchRequest request)
    {
        if (session.Tag is Watcher { Images: { } images }) { images.Extend(id, request); }
        else { session.Reply(id, ControlCodec.Reply(ControlStatus.StatusAgain, "there is no narrow watch")); }
        PumpSoon(0);
    }

    public void PumpSoon(long afterNanos)
    {
        _timer ??= new CallbackTimer(_ => Pump());
        if (!_timer.IsArmed || afterNanos == 0) { reactor.Arm(_timer, reactor.NowNanos + afterNanos); }
    }

    /// <summary>Pushes changes to the watchers, as many as fit into a turn. Nothing is pushed before the cluster's own
    /// record exists: clients would misread an incomplete map.</summary>
    public void Pump()
    {
        if (!leadership.IsRunning || store.Map.Cluster is null || !mayPush()) { return; }
        FollowRights();
        int taking = 0;
        foreach (ControlSession session in sessions)
        {
            taking += session.Tag is Watcher watcher && IsTakingWhole(watcher) ? 1 : 0;
        }
        (int left, bool isBehind) = (MonLimits.PushTurnBytes, false);
        // By index: a push that finds its connection broken may end the session.
        for (int seen = sessions.Count; seen > 0 && sessions.Count > 0 && left > 0; seen--)
        {
            _nextWatch = _nextWatch < sessions.Count ? _nextWatch : 0;
            ControlSession session = sessions[_nextWatch++];
            if (session.Tag is not Watcher watcher || watcher.IsCurrent(store.Revision)) { continue; }
            if (watcher.Awaited is { } known && MonEras.IsForeign(store, known.Epoch, known.Era)) { continue; }
            watcher.Awaited = null;
            isBehind = true;
            if (watcher.NeedsWhole(_maps) && session.Connection.PeerHello.Role is PeerRole.Client)
            {
                if (taking >= MonLimits.WholeMapsAtOnce) { continue; }
                taking++;
            }
            left -= watcher.Pump(_maps, _pushes, reactor.NowNanos);
        }
        if (isBehind)
        {
            _mapsUsedNanos = reactor.NowNanos;
            PumpSoon(
                left <= 0 ? 0 : left < MonLimits.PushTurnBytes ? MonLimits.PushSpacingNanos : MonLimits.PushIdleNanos);
        }
        else if (reactor.NowNanos - _mapsUsedNanos > MonLimits.MapsKeptNanos) { _maps.Clear(); }
    }

    /// <summary>Answers a watcher with any rights, since these may change during its watch.</summary>
    private PlaceAliases? AliasesFor(WatchRequest request)
    {
        bool areTexts = RequestChecks.IsText(request.OwnHost) && RequestChecks.IsText(request.OwnRack);
        return request.OwnHost.Length > 0 && areTexts ? store.Names.AliasesOf(request.OwnHost, request.OwnRack) : null;
    }

    /// <summary>Returns the part of the map that a peer may see. Nodes hold clients to their rights, so they see
    /// these.</summary>
    private MapView ViewOf(ControlSession session)
    {
        ref readonly Hello peer = ref session.Connection.PeerHello;
        return peer.Role is not PeerRole.Client ? MapView.OfNodes : store.Map.Cluster is null ? MapView.All
            : access.ViewOf(Caller.Of(in peer, named: null));
    }

    /// <summary>Shows watchers more or less of the map if rights have changed. Those that may see nothing any more lose
    /// their connection: a client that is added again begins anew.</summary>
    private void FollowRights()
    {
        (ClientTable, AuthMode, object) rights =
            (store.Map.Clients, store.Map.Cluster!.Auth, store.Map.Clones.PoolLinks);
        if (_shownRights == rights) { return; }
        _shownRights = rights;
        foreach (ControlSession session in sessions.ToArray())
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
        watcher.IsTakingWhole && reactor.NowNanos - watcher.SentNanos < MonLimits.SlowNewcomerNanos;

    /// <summary>Ends all watches when this monitor is cut off from the others, so that
    /// watchers find a better one.</summary>
    public void DropAll()
    {
        _maps.Clear();
        foreach (ControlSession session in sessions.ToArray())
        {
            if (session.Tag is Watcher) { session.Connection.Close(Errno.Again); }
        }
    }
}
