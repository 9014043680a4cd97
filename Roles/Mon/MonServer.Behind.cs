using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon;

/// <summary>
/// A store that is older than what the cluster knows (docs/decisions/old-monitor-stores.md): the devices of a majority
/// of monitors, or of the only one, were restored from a copy. A client or OSD has then seen a map that was never made
/// here, and each number given out now could be a duplicate.
/// <code>
///   a request names a newer map ──► mark, committed like any change ──► all but status, health and mon
///   recover refused, no map sent
/// </code>
/// Only a leader whose log has everything that was ever committed can commit the mark at the revision that it has
/// compared. A monitor that merely lags, or no longer leads, never does.
/// </summary>
internal sealed partial class MonServer
{
    /// <summary>Limit of epochs: greater numbers are no revisions of any store.</summary>
    private const ulong LastEpoch = 1UL << 62;

    /// <summary>Time that new numbers wait for the first report of an OSD. Running OSDs report sooner, and the others
    /// are down by then.</summary>
    private long FirstReportTimeoutNanos => _facts.Options.OsdDownAfterNanos;

    private readonly SortedDictionary<uint, (NetAddress Address, ulong Epoch)> _refusedOsds = [];
    private ulong _believedEpoch;
    private ulong _believedEra;
    private ulong _newestNamed;
    private ulong _markAsOf;
    private ulong _mark;
    private bool _hasToldMark;

    /// <summary>The leadership in which a change that marks the store was queued: one is enough.</summary>
    private ulong? _markingReign;

    /// <summary>Epoch of the newest map that was named when the store turned out to be
    /// behind; 0 if it is not behind.</summary>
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

    /// <summary>True if the store is older than what the cluster knows: nothing is served from it.</summary>
    public bool IsStoreOld => Mark > 0;

    private string BehindText => "the monitors' store is older than the cluster, "
        + $"which has a map of epoch {Math.Max(Mark, _newestNamed)} that was not made here. "
        + "Nothing is served from it; 'fastblock mon recover' takes the newest map over from the OSDs";

    /// <summary>Checks whether a request to the leader shows that the store is old,
    /// before the request is handled.</summary>
    /// <returns>True if the request has been answered, or will be.</returns>
    private bool TakesAsBehind(ControlSession session, ulong id, ControlRequest request, Caller caller)
    {
        if (!IsStoreOld)
        {
            // older OSDs name an epoch only in the heartbeat
            ulong known = Math.Max(request.KnownEpoch, request.OsdHeartbeat?.Epoch ?? 0);
            ulong era = known == request.KnownEpoch ? request.KnownEra : 0;
            if (HearsOfOther(known, era, caller) || MustHearAnOsd(request))
            {
                session.Reply(id, ControlCodec.Reply(ControlStatus.StatusAgain,
                    "the monitors have not heard yet whether their store is as new as the cluster"));
                return true;
            }
            if (request.CommandCase is not ControlRequest.CommandOneofCase.MonRecover) { return false; }
            if (WhyNotNow(request, caller) is { } why) { session.Reply(id, why); }
            else { AnswerNotBehind(session, id, request); }
            return true;
        }
        if (!_hasToldMark)
        {
            _hasToldMark = true;
            _log.Error($"the monitors' store is older than the cluster, and nothing is served from it: "
                + $"a map of epoch {Math.Max(Mark, _newestNamed)} has been seen, which was not made here; see "
                + $"'fastblock mon recover'");
        }
        if (request.KnownEpoch < LastEpoch && IsBelieved(caller))
        {
            _newestNamed = Math.Max(_newestNamed, request.KnownEpoch);
        }
        if (WhyNotNow(request, caller) is { } refusal)
        {
            session.Reply(id, refusal);
            return true;
        }
        switch (request.CommandCase)
        {
            case ControlRequest.CommandOneofCase.MonRecover:
                RecoverAsync(session, id, request).Forget();
                return true;
            case ControlRequest.CommandOneofCase.Health:
                session.Reply(id, new ControlReply { Revision = _store.Revision, HealthResult = BehindHealth() });
                return true;
            case ControlRequest.CommandOneofCase.Status or ControlRequest.CommandOneofCase.Overview:
                EnqueueStatus(session, id, request, caller);
                return true;
            case ControlRequest.CommandOneofCase.OsdBoot:
                NoteRefused(request);
                break;
            default:
                break;
        }
        session.Reply(id, ControlCodec.Reply(ControlStatus.StatusWrongState, BehindText));
        return true;
    }

    private void AnswerNotBehind(ControlSession session, ulong id, ControlRequest request)
    {
        bool isRepeated = _recovered is { } last && last.Client == request.ClientInstance
            && last.Sequence == request.ClientSequence;
        // Only OSDs can tell a restored monitor that it is behind.
        if (!isRepeated && _recovered is null && request.MonRecover is { Force: true, WithoutOsds: false }
            && !_facts.OsdReports.HasAny && AreMostOsdsAway(null))
        {
            session.Reply(id, ControlCodec.Reply(ControlStatus.StatusWrongState, OsdsAwayText));
            return;
        }
        session.Reply(id, isRepeated ? _recovered!.Value.Reply
            : new ControlReply
            {
                Revision = _store.Revision,
                MonRecoverResult = new MonRecoverResult { Epoch = _store.Revision },
            });
    }

    /// <summary>Queues the first change of every leadership: see <see cref="MonEras"/>.</summary>
    private void BeginEra()
    {
        ulong id = _reactor.Prng.Next() | 1;
        _queue.AddFirst(new PendingCommand
        {
            Internal = () =>
            {
                MonChanges changes = new(_store);
                changes.Put(MapKeys.Eras, MonEras.Begin(_store, id, _store.Revision + 1));
                return changes;
            },
        });
    }

    /// <summary>True if the word of a peer is enough to end the service. With a key, that takes a node or an
    /// administrator: a client that may read one image must not stop the cluster.</summary>
    private bool IsBelieved(Caller caller) => _store.Map.Cluster is null
        || (_commands.Access.Find(caller, out ClientInfo? client) is null && client is null or { IsAdmin: true });

    /// <returns>True if the sender has seen a map that this store has not made.</returns>
    private bool HearsOfOther(ulong epoch, ulong era, Caller caller)
    {
        if (epoch >= LastEpoch || (epoch, era) == (_believedEpoch, _believedEra)) { return false; }
        if (!MonEras.IsForeign(_store, epoch, era) || Sabotage.Is(SabotageKind.OldStoreServes))
        {
            (_believedEpoch, _believedEra) = (epoch, era);
            return false;
        }
        if (!IsBelieved(caller)) { return true; } // if it is right, the OSDs say so, too
        _newestNamed = Math.Max(_newestNamed, epoch);
        if (_markingReign == _leadership) { return true; }
        _markingReign = _leadership;
        _queue.AddFirst(new PendingCommand
        {
            Internal = () =>
            {
                _markingReign = null;
                if (IsStoreOld || !MonEras.IsForeign(_store, epoch, era)) { return null; }
                Reached.Mark("mon: an old store is noticed");
                MonChanges changes = new(_store);
                changes.Put(StoreKeys.Behind, BitConverter.GetBytes(epoch));
                return changes;
            },
        });
        Pump();
        return true;
    }

    /// <summary>True if a request for a new id or generation has to wait. Such numbers are given out only when an OSD
    /// has shown that it knows no newer map, if there are any OSDs.</summary>
    private bool MustHearAnOsd(ControlRequest request)
    {
        if (!RequestRules.Of(request.CommandCase).TakesId || _facts.OsdReports.HasAny
            || _reactor.NowNanos - _leadsSince >= FirstReportTimeoutNanos)
        {
            return false;
        }
        foreach (OsdInfo osd in _store.Map.Osds)
        {
            if (osd.Boots > 0) { return true; }
        }
        return false;
    }

    /// <summary>Answers with the status from the old store, and with the only health problem that matters.</summary>
    private void EnqueueStatus(ControlSession session, ulong id, ControlRequest request, Caller caller)
    {
        PendingCommand? command = null;
        command = new PendingCommand { Session = session, Id = id, LongWork = WorkOutAsync };
        _queue.AddLast(command);
        Pump();

        async ReactorTask<MonChanges?> WorkOutAsync()
        {
            UpdateMonStatus();
            command!.Reply = (await _commands.EvaluateAsync(request, caller, _reactor.NowNanos,
                _reactor.Clock.WallMillis)).Reply;
            StatusResult? status = command.Reply.StatusResult ?? command.Reply.OverviewResult?.Status;
            status?.Health = BehindHealth();
            return null;
        }
    }

    private HealthResult BehindHealth()
    {
        HealthResult health = new() { Level = HealthLevel.HealthErr };
        HealthItem item = new()
        {
            Level = HealthCode.MonStoreOld.Level,
            Code = HealthCode.MonStoreOld.Name,
            Summary = HealthCode.MonStoreOld.Summary,
            Advice = HealthCode.MonStoreOld.Advice,
        };
        item.Details.Add($"the cluster has a map of epoch {Math.Max(Mark, _newestNamed)} that was not made here");
        health.Items.Add(item);
        return health;
    }

    /// <summary>Notes the present addresses of the OSDs, which the store may not know.</summary>
    private void NoteRefused(ControlRequest request)
    {
        OsdBootRequest boot = request.OsdBoot;
        bool isOurs = UuidBytes.TryRead(boot.ClusterUuid, out Guid cluster) && cluster == _cluster;
        if (!isOurs || boot.Id >= ClusterLimits.IdsEnd
            || !NetAddress.TryParse(boot.PublicAddress, 0, out NetAddress? address))
        {
            return;
        }
        if (_refusedOsds.Count < ClusterLimits.MaxOsds || _refusedOsds.ContainsKey(boot.Id))
        {
            _refusedOsds[boot.Id] = (address, request.KnownEpoch);
        }
    }
}
