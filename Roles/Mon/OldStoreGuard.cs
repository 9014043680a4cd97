using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Decisions.Access;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon;

/// <summary>
/// A store that is older than what the cluster knows (docs/design/monitors.md, "Stale stores"): the devices of a
/// majority of monitors, or of the only one, were restored from a copy. A client or OSD has then seen a map that was
/// never made here, and each number given out now could be a duplicate.
/// <code>
///   a request names a newer map ──► mark, committed like any change ──► no map is sent, and
///                                                                       only status, health and mon recover work
/// </code>
/// Only a leader whose log has everything that was ever committed can commit the mark at the revision that it has
/// compared. A monitor that merely lags, or no longer leads, never does.
/// </summary>
internal sealed class OldStoreGuard(Reactor reactor, MonFacts facts, Leadership leadership, CommandQueue queue,
    CommandAccess access, Log log)
{
    /// <summary>Limit of epochs: greater numbers are no revisions of any store.</summary>
    private const ulong LastEpoch = 1UL << 62;

    private readonly MonStore _store = facts.Store;

    /// <summary>The last map that a request has named and this store has made.</summary>
    private (ulong Epoch, ulong Era) _believed;

    /// <summary>The map for which the mark is queued.</summary>
    private (ulong Epoch, ulong Era) _foreign;
    private ulong _newestNamed;
    private ulong _newestForeign;
    private ulong _markAsOf;
    private ulong _mark;
    private bool _hasToldMark;

    /// <summary>True if the store is older than what the cluster knows: nothing is served from it.</summary>
    public bool IsStoreOld => Mark > 0;

    /// <summary>Epoch of the newest map that has been named since the store turned out to be old.</summary>
    public ulong KnownEpoch => Math.Max(Mark, _newestNamed);

    /// <summary>Epoch of the newest map that has been named, and that this store has not made. A recovery that has
    /// begun has put <see cref="KnownEpoch"/> into the mark, which may be one of the store's own.</summary>
    public ulong ForeignEpoch => Math.Max(_newestForeign, _store.Counter(StoreKeys.RecoversEpoch) == 0 ? Mark : 0);

    /// <summary>Time that new numbers wait for the first report of an OSD. Running OSDs report sooner, and the others
    /// are down by then.</summary>
    private long FirstReportTimeoutNanos => facts.Options.OsdDownAfterNanos;

    /// <summary>Epoch of the map that showed the store to be old; 0 if it is not old.</summary>
    private ulong Mark
    {
        get
        {
            if (_markAsOf != _store.Revision)
            {
                (_markAsOf, _mark) = (_store.Revision, _store.Counter(StoreKeys.Behind));
            }
            return _mark;
        }
    }

    /// <summary>Queues the first change of every leadership: see <see cref="MonEras"/>.</summary>
    public void BeginEra()
    {
        ulong id = reactor.Prng.Next() | 1;
        facts.Answers.Reset(id);
        queue.EnqueueFirst(() =>
        {
            MonChanges changes = new(_store);
            changes.Put(MapKeys.Eras, MonEras.Begin(_store, id, _store.Revision + 1));
            return changes;
        });
    }

    /// <summary>Looks at a request to the leader, while the store is not known to be old.</summary>
    /// <returns>True if the caller has to ask again, because the store may be old.</returns>
    public bool HoldsBack(ControlRequest request, Caller caller)
    {
        _hasToldMark = false;
        // older OSDs name an epoch only in the heartbeat
        ulong known = Math.Max(request.KnownEpoch, request.OsdHeartbeat?.Epoch ?? 0);
        return HearsOfOther(known, known == request.KnownEpoch ? request.KnownEra : 0, caller)
            || MustHearAnOsd(request);
    }

    /// <summary>Compares a map that a caller knows with the store, and queues the mark if that is needed.</summary>
    /// <returns>True if the caller has seen a map that this store has not made.</returns>
    public bool HearsOfOther(ulong epoch, ulong era, Caller caller)
    {
        if (epoch >= LastEpoch || (epoch, era) == _believed) { return false; }
        if (!MonEras.IsForeign(_store, epoch, era) || Sabotage.Is(SabotageKind.OldStoreServes))
        {
            _believed = (epoch, era);
            return false;
        }
        if (!IsBelieved(caller)) { return true; } // if it is right, the OSDs say so, too
        _newestNamed = Math.Max(_newestNamed, epoch);
        _newestForeign = Math.Max(_newestForeign, epoch);
        if (queue.EnqueueOnce(MarkAsync, isFirst: true))
        {
            _foreign = (epoch, era);
            queue.Pump();
        }
        return true;
    }

    /// <summary>Learns from a request to the leader how far the cluster has come, while the store is old.</summary>
    public void NoteWhileOld(ControlRequest request, Caller caller)
    {
        if (!_hasToldMark)
        {
            _hasToldMark = true;
            log.Error($"the monitors' store is older than the cluster, and nothing is served from it: "
                + $"a map of epoch {KnownEpoch} has been seen, which was not made here; see 'fastblock mon recover'");
        }
        if (request.KnownEpoch < LastEpoch && IsBelieved(caller))
        {
            _newestNamed = Math.Max(_newestNamed, request.KnownEpoch);
            if (MonEras.IsForeign(_store, request.KnownEpoch, request.KnownEra))
            {
                _newestForeign = Math.Max(_newestForeign, request.KnownEpoch);
            }
        }
    }

    /// <summary>Adds the removal of the mark to the last step of a recovery.</summary>
    public void RemoveMark(MonChanges changes)
    {
        changes.Delete(StoreKeys.Behind);
        if (_store.TryGet(StoreKeys.Restored, out _)) { changes.Delete(StoreKeys.Restored); }
        if (!Authority.FormerOf(_store).IsNone) { changes.Delete(StoreKeys.FormerAuthority); }
        _newestNamed = 0;
        _newestForeign = 0;
    }

    /// <summary>Returns the answer of an old store to nearly every request.</summary>
    public ControlReply Refusal() => ControlCodec.Reply(ControlStatus.StatusWrongState,
        $"the monitors' store is older than the cluster, which has a map of epoch {KnownEpoch} that was not made here. "
            + "Nothing is served from it; 'fastblock mon recover' takes the newest map over from the OSDs"
            + (Survivor is { } mon ? $". But mon.{mon.Id.Value} has gone on alone: try --mon {mon.Address}" : ""));

    /// <summary>The member that has removed these monitors, if they have reached it.</summary>
    public MonInfo? Survivor =>
        _store.Map.Cluster?.FindMon(mon => facts.HasGoneAlone(mon.Id.Value, reactor.NowNanos));

    /// <summary>Returns the health of an old store: only this problem matters.</summary>
    public HealthResult Health()
    {
        HealthItem item = new()
        {
            Level = HealthCode.MonStoreOld.Level,
            Code = HealthCode.MonStoreOld.Name,
            Summary = HealthCode.MonStoreOld.Summary,
            Advice = HealthCode.MonStoreOld.Advice,
            Details = { $"the cluster has a map of epoch {KnownEpoch} that was not made here" },
        };
        if (Survivor is { } survivor)
        {
            // A recovery would give the cluster a second set of working monitors.
            item.Details.Add($"mon.{survivor.Id.Value} at {survivor.Address} has gone on alone");
            item.Advice = HealthCode.MonSplitBrain.Advice;
        }
        return new HealthResult { Level = HealthLevel.HealthErr, Items = { item } };
    }

    private async ReactorTask<MonChanges?> MarkAsync()
    {
        if (IsStoreOld || !MonEras.IsForeign(_store, _foreign.Epoch, _foreign.Era)) { return null; }
        Reached.Mark("mon: an old store is noticed");
        MonChanges changes = new(_store);
        changes.Put(StoreKeys.Behind, BitConverter.GetBytes(_foreign.Epoch));
        return changes;
    }

    /// <summary>True if the word of a peer is enough to end the service. With a key, that takes a node or an
    /// administrator: a client that may read one image must not stop the cluster.</summary>
    private bool IsBelieved(Caller caller) =>
        _store.Map.Cluster is null || access.Find(caller) is Rights { IsAdmin: true };

    /// <summary>True if a request for a new id or generation has to wait. Such numbers are given out only when an OSD
    /// has shown that it knows no newer map, if there are any OSDs.</summary>
    private bool MustHearAnOsd(ControlRequest request) =>
        RequestRules.Of(request.CommandCase).TakesId && !facts.OsdReports.HasAny
            && reactor.NowNanos - leadership.ReadyNanos < FirstReportTimeoutNanos && facts.HasBootedOsds;
}
