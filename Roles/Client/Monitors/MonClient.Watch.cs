using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Client.Monitors;

/// <summary>The watch: asks for everything newer than the mirror and applies pushed changes in order. The parts
/// of one change are read as they arrive, because a whole map at once would hold up I/O. They are applied
/// together, so that no reader ever sees half a map. A connection lost between two parts leaves the mirror at the
/// revision that it reports.</summary>
internal sealed partial class MonClient
{
    private const string SeeIt = "see it";

    private readonly MapDelta _delta = new();

    /// <summary>Parts received of a change that is not a full map.</summary>
    private readonly List<MapEntry> _parts = [];

    /// <summary>Records received so far; null = no part of the next change has arrived.</summary>
    private ClusterMap? _received;

    /// <summary>The last part of a whole map that is not applied yet.</summary>
    private MapChange? _fullEnd;
    private bool _needFull = true;

    private ulong _watchId;

    /// <summary>True if the watch is narrow; null until that is decided. False is final.</summary>
    private bool? _isNarrow;

    /// <summary>True if a narrow watch leaves out the PGs.</summary>
    private bool _skipsPgs;

    /// <summary>Newest epoch that the present narrow watch has asked for.</summary>
    private Epoch _askedEpoch;

    /// <summary>Revision of the monitor when it accepted the watch.</summary>
    private ulong _watchedRevision = ulong.MaxValue;

    /// <summary>True if all of the map came from monitors that have proved who they are.</summary>
    private bool _isMapProved;

    /// <summary>Number of what this client may see; 0 = everything. The monitors send all of it again if that has
    /// changed.</summary>
    public ulong View { get; private set; }

    /// <summary>True if the whole map takes long to fetch.</summary>
    public bool HasManyImages { get; private set; }

    /// <summary>The machine whose mapped images a narrow watch gets unasked. Set before the watch begins.</summary>
    public string Machine { get; set; } = "";

    /// <summary>Location of a client that reads from the nearest replica. Set before the watch begins.</summary>
    public (string Host, string Rack)? Place { get; set; }

    /// <summary>Aliases of <see cref="Place"/>; null = no monitor has told them.</summary>
    public PlaceAliases? OwnPlace { get; private set; }

    /// <summary>Pools in which the view hides no image.</summary>
    private List<uint> WholePools { get; set; } = [];

    /// <summary>The pool of the tenant whose key this seems to be. A client does not know its rights, but hardly any
    /// other key has a limited view with one such pool.</summary>
    public PoolInfo? Tenant =>
        MapKeys.HidesImages(View) && Map.Pools.Where(pool => pool.IsTenant).ToList() is [{ } own] ? own : null;

    /// <summary>Returns the end of a refusal: the command that gives the right, and the key file.</summary>
    /// <param name="option">The missing right, as in "--read vol/golden".</param>
    public string Advice(string option) => ((Tenant is { } own ? RightsAdvice.ForTenant(own.Name, option) : null)
        ?? RightsAdvice.Grant(_transport.Keys?.Own?.Certificate.Name, option)) + _options.Keys?.Blame;

    /// <summary>Returns the end of an error about something that the map lacks; empty if the key sees all images of
    /// that pool. The text does not tell whether the thing exists.</summary>
    /// <inheritdoc cref="Advice"/>
    public string Unseen(string option, string doing = SeeIt)
    {
        bool isMissing = doing == SeeIt && option.Split(' ', '/') is [_, { } pool, ..]
            && CodeOfMissing(pool) is ErrorCode.NoImage;
        return MapKeys.HidesImages(View) && !isMissing ? $"; or this key may not {doing}: {Advice(option)}" : "";
    }

    /// <summary>Returns the code for a pool, or an image in it, that the map lacks. If the key may only be unable to
    /// see it, the code does not say that it is gone.</summary>
    public ErrorCode CodeOfMissing(string pool) => !Map.TryGetPool(pool, out PoolInfo? found)
        ? (MapKeys.HidesImages(View) ? ErrorCode.Permission : ErrorCode.NoPool)
        : MapKeys.HidesImages(View) && !WholePools.Contains(found.Id.Value) ? ErrorCode.Permission : ErrorCode.NoImage;

    /// <summary>True if the mirror has all that the watch asks for.</summary>
    private bool IsMapComplete => IsMapReady && (_isNarrow is true || !Map.IsNarrow);

    /// <summary>Asks only for the images that are named to <see cref="WatchImageAsync(ImageId, long)"/>. It has no
    /// effect once the watch has begun.</summary>
    public void Narrow() => _isNarrow ??= true;

    /// <summary>Leaves the PGs out of a narrow mirror, for a command that reaches no OSD. Reading thousands of them
    /// would take most of its time. It has no effect once the watch has begun.</summary>
    public void SkipPgs() => _skipsPgs |= _watchId == 0 && !IsMapReady;

    /// <summary>Asks for all images and PGs, for good. <see cref="CatchUpAsync"/> then waits for them.</summary>
    public void Widen()
    {
        bool wasNarrow = _isNarrow is true;
        _isNarrow = false;
        if (wasNarrow && _home is { IsUp: true }) { WatchAsync(_home).Forget(); }
    }

    /// <summary>Adds an image to a narrow mirror. If that lacks it afterwards, so would a whole one.</summary>
    /// <returns>False if no monitor has answered in time.</returns>
    public async ReactorTask<bool> WatchImageAsync(ImageId id, long deadlineNanos) =>
        Map.TryGetImage(id, out _) || await ExtendAsync(new WatchRequest { Images = { id.Value } }, deadlineNanos);

    /// <inheritdoc cref="WatchImageAsync(ImageId, long)"/>
    public async ReactorTask<bool> WatchImageAsync(string pool, string name, long deadlineNanos) =>
        Map.TryGetImage(pool, name, out _) || await ExtendAsync(new() { Pool = pool, Name = name }, deadlineNanos);

    private async ReactorTask<bool> ExtendAsync(WatchRequest more, long deadline)
    {
        more.Extends = true;
        while (await WaitAsync(static it => it.IsMapComplete && (it.IsConnected || !it.Map.IsNarrow), deadline))
        {
            if (!Map.IsNarrow) { return true; }
            if (_reactor.NowNanos >= deadline) { break; }
            (ControlChannel home, long end) = (_home!, Math.Min(deadline, _reactor.NowNanos + _options.AttemptNanos));
            ControlStatus status = (await home.RequestAsync(new ControlRequest { Watch = more }, end)).Status;
            if (status is ControlStatus.StatusOk && _isNarrow is true) { return true; }
            if (status is ControlStatus.StatusInvalid) { Widen(); } // too many images
            if (status is ControlStatus.StatusTimeout && end < deadline) { home.Close(Errno.TimedOut); }
            await PauseAsync(deadline);
        }
        return false;
    }

    /// <summary>Asks for each epoch up to this one at once. A narrow watch gets most of them a second late.</summary>
    public void AskForEpoch(Epoch epoch)
    {
        if (_isNarrow is not true || epoch <= Map.Epoch || epoch <= _askedEpoch || !IsConnected) { return; }
        _askedEpoch = epoch;
        AskAsync().Forget();

        async ReactorTask AskAsync() => _ = await _home!.RequestAsync(
            new ControlRequest { Watch = new() { Extends = true, FromRevision = epoch.Value } },
            _reactor.NowNanos + _options.AttemptNanos);
    }

    private async ReactorTask WatchAsync(ControlChannel channel)
    {
        (_received, _askedEpoch) = (null, default);
        _isNarrow = _isNarrow is true && Map.ImageCount < ClusterLimits.MaxWatchedImages;
        // A map from before this client had a key may name false ones.
        _needFull |= _options.Keys is not null && channel.PeerHello.Identity is not null && !_isMapProved;
        _needFull |= WantsLabels && !Map.Labels.IsComplete;
        ControlRequest request = new()
        {
            Watch = new WatchRequest { FromRevision = _needFull ? 0 : Map.Epoch.Value, View = View },
        };
        request.Watch.OwnHost = Place?.Host ?? "";
        request.Watch.OwnRack = Place?.Rack ?? "";
        if (_isNarrow is true)
        {
            (request.Watch.Narrow, request.Watch.Machine) = (true, Machine);
            if (!Sabotage.Is(SabotageKind.UnaskedIsRemoved)) { request.Watch.Images.AddRange(Map.ImageIds); }
            if (_skipsPgs) { request.Watch.Prefixes.AddRange(MapKeys.AllButPgs); }
        }
        else if (Map.IsNarrow) { request.Watch.View = MapKeys.NarrowView; }
        // records of snapshots and rights of clients, which only nodes get
        if (_options.Role is not PeerRole.Client)
        {
            request.Watch.Prefixes.AddRange([MapKeys.Prefix, MapKeys.SnapPrefix]);
            if (WantsLabels) { request.Watch.Prefixes.Add(MapKeys.Labels); }
            if (_transport.Keys is not null) { request.Watch.Prefixes.Add(MapKeys.Clients); }
        }
        long deadline = _reactor.NowNanos + _options.AttemptNanos;
        ReactorTask<ControlReply> task = channel.RequestAsync(WithKnown(request), deadline, out _watchId);
        ControlReply reply = await task;
        if (channel != _home) { return; }
        if (reply.Status is ControlStatus.StatusOk)
        {
            (_watchedRevision, HasManyImages) = (reply.Revision, reply.ManyImages);
            OwnPlace = reply.OwnPlace ?? OwnPlace;
            WakeWaiters();
            return;
        }
        // This monitor cannot serve (it may have no leader). The next one may.
        _mons.OnUnready(channel.Address, reply.Text);
        channel.Close(Errno.Again);
    }

    /// <summary>OSDs keep labels in their copies of the map.</summary>
    private bool WantsLabels => _options.Role is PeerRole.Osd;

    void IControlChannelOwner.OnPush(ControlChannel channel, ulong id, ControlPush push)
    {
        if (channel != _home || id != _watchId || push.MapChange is null) { return; }
        MapChange change = push.MapChange;
        if (change.Full || _received is null)
        {
            _parts.Clear();
            _delta.Clear();
            _delta.Full = change.Full;
            (_received, _fullEnd) = (new ClusterMap(), null);
        }
        string? wrong = TryRead(change, _received);
        if (wrong is null && change.More) { return; }
        _fullEnd ??= _delta.Full ? change : null;

        // After a narrow watch, a whole map may be older than the mirror, and lack open images. The next changes
        // complete it.
        if (wrong is null && _isNarrow is false && change.Revision < Map.Epoch.Value)
        {
            Reached.Mark("client: an older whole map waits for the next changes");
            return;
        }
        wrong ??= TryApply(_received, new Epoch(change.Revision));
        _received = null;
        if (wrong is not null)
        {
            _needFull = true;
            _mons.OnUnreachable(channel.Address, wrong);
            channel.Close(Errno.Again);
            return;
        }
        _needFull = false;
        if (_fullEnd is { } end)
        {
            (View, WholePools, Map.IsNarrow, _fullEnd) = (end.View, [.. end.WholePools], _isNarrow is true, null);
            Map.LacksPgs = Map.IsNarrow && _skipsPgs;
        }
        if (!WantsLabels) { Map.Labels = LabelTable.Empty; }
        else if (_delta.Full) { Map.Labels = Map.Labels with { IsComplete = true }; }
        IsMapReady = true;
        LearnMons();
        _isMapProved = channel.PeerHello.Identity is not null && (_isMapProved || _delta.Full);
        if (_isMapProved && (_delta.Full || _delta.Cluster || _delta.Osds.Count > 0)) { _options.Keys?.Follow(Map); }
        // By index: a listener may add or remove listeners.
        for (int i = 0; i < _listeners.Count; i++) { _listeners[i].OnMapChanged(Map, _delta); }
        WakeWaiters();
    }

    /// <summary>Reads one part of a change into a separate map: a bad record must not leave
    /// half a change in the mirror.</summary>
    /// <returns>Null, or what is wrong with this part.</returns>
    private string? TryRead(MapChange change, ClusterMap received)
    {
        foreach (MapEntry entry in change.Entries)
        {
            if (!TryPut(received, entry, new Epoch(change.Revision)))
            {
                return $"sent an invalid map record {entry.Key}";
            }
            _delta.Add(entry.Key);
            if (!_delta.Full && !entry.Key.StartsWith(MapKeys.Images, StringComparison.Ordinal)) { _parts.Add(entry); }
        }
        return null;
    }

    /// <returns>Null, or what is wrong with the change.</returns>
    private string? TryApply(ClusterMap received, Epoch revision)
    {
        // A map of another cluster must never replace this cluster's map.
        if (received.Cluster is { } cluster && _options.Cluster != Guid.Empty && cluster.Uuid != _options.Cluster)
        {
            return $"is a monitor of cluster {cluster.Uuid}, not of {_options.Cluster}";
        }
        if (_delta.Full)
        {
            received.Advance(revision);
            Map.TakeOver(received);
            return null;
        }
        foreach (MapEntry entry in _parts) { _ = TryPut(Map, entry, revision); }
        Map.FollowImages(received, _delta); // not parsed again: writes may wait for hundreds of them
        Map.Advance(revision);
        return null;
    }

    private static bool TryPut(ClusterMap map, MapEntry entry, Epoch revision)
    {
        Epoch changed = new(Math.Min(entry.Revision, revision.Value));
        if (!entry.Deleted) { return map.TryPut(entry.Key, entry.Value.Span, changed); }
        map.Remove(entry.Key, changed);
        return true;
    }
}
