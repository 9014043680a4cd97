using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Raft;
using Fastblock.Raft.Host.Wire;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon;

/// <summary>Takes each request to the part that answers it, and decides the commands that the queue hands
/// back.</summary>
internal sealed partial class MonServer
{
    /// <summary>Time limit of a command that is passed on; its sender asks again.</summary>
    private const long RelayNanos = Units.NanosPerSecond;

    private readonly TenantSeats<long> _relayed = new(MonLimits.QueuedCommands);

    void IControlService.OnRequest(ControlSession session, ulong id, ControlRequest request)
    {
        Counters.Requests++;
        Caller caller = Caller.Of(in session.Connection.PeerHello, request.Asker);
        switch (request.CommandCase)
        {
            case ControlRequest.CommandOneofCase.Watch when request.Watch.Extends:
                _watches.Extend(session, id, request.Watch);
                return;
            case ControlRequest.CommandOneofCase.Watch:
                ulong known = Math.Max(request.KnownEpoch, request.Watch.FromRevision);
                if (IsLeader && !IsStoreOld && _oldStore.HearsOfOther(known, request.KnownEra, caller))
                {
                    session.Reply(id, ControlCodec.Reply(ControlStatus.StatusAgain,
                        "another map has been seen than this monitor has"));
                }
                else { _watches.Start(session, id, request.Watch, (known, request.KnownEra)); }
                return;
            case ControlRequest.CommandOneofCase.MonJoin:
                OnMonJoin(session, id, request.MonJoin);
                return;
            case ControlRequest.CommandOneofCase.MonMove:
                session.Reply(id, OnMonMove(in session.Connection.PeerHello, request.MonMove));
                return;
            case ControlRequest.CommandOneofCase.StoreInstall:
                OnStoreInstall(session, id, request.StoreInstall);
                return;
            case ControlRequest.CommandOneofCase.Probe:
                session.Reply(id, WhyNotNow(request, caller) ?? Probes.Answer(request.Probe));
                return;
            case ControlRequest.CommandOneofCase.LogLevel when ProcessRequests is not null:
                session.Reply(id, WhyNotNow(request, caller) ?? ProcessRequests(request));
                return;
            default:
                break;
        }
        if (!IsLeader)
        {
            if (request.Relay && _leadership.LeaderAddress is { } leader
                && _relayed.TryTake(Counters.Requests, _facts.PartOf(caller.Name)))
            {
                request.Asker = caller.ToRecord();
                RelayAsync(session, id, request, leader, new(_facts.PartOf(caller.Name), caller.Role)).Start();
            }
            else { session.Reply(id, _leadership.Redirect()); }
        }
        else if (IsStoreOld) { OnRequestToOldStore(session, id, request, caller); }
        else { OnRequestToLeader(session, id, request, caller); }
    }

    private void OnRequestToLeader(ControlSession session, ulong id, ControlRequest request, Caller caller)
    {
        if (_oldStore.HoldsBack(request, caller))
        {
            session.Reply(id, ControlCodec.Reply(ControlStatus.StatusAgain,
                "the monitors have not heard yet whether their store is as new as the cluster"));
            return;
        }
        if (request.CommandCase is ControlRequest.CommandOneofCase.MonRecover)
        {
            if (WhyNotNow(request, caller) is { } refusal) { session.Reply(id, refusal); }
            else { _recovery.OnRequest(session, id, request); }
            return;
        }
        if (request.CommandCase is ControlRequest.CommandOneofCase.OsdHeartbeat
            or ControlRequest.CommandOneofCase.ServerReport or ControlRequest.CommandOneofCase.Gates
            or ControlRequest.CommandOneofCase.ImagesRenew)
        {
            OnHeartbeat(session, id, request, caller);
            return;
        }
        if (request.ImageRenew is { Generation: > 0 } renewal && _queue.IsBusy && TryRenewAtOnce(renewal, caller))
        {
            session.Reply(id, new ControlReply { Revision = _store.Revision });
            return;
        }
        if (_queue.IsFull(_facts.PartOf(caller.Name)))
        {
            session.Reply(id, CommandQueue.Overloaded());
            return;
        }
        if (Sabotage.Is(SabotageKind.RightsOfArrival) && _store.Map.Clients.TryFind(caller.Key, out ClientInfo? early))
        {
            caller = caller with { EarlyRights = new KeyRights(early) };
        }
        Enqueue(DecideAsync, session, id, request, caller);
    }

    /// <summary>Lets the owner of a single image pass the queue.</summary>
    private bool TryRenewAtOnce(ImageRenewRequest one, Caller caller)
    {
        ImagesRenewRequest all = new() { Instance = one.Instance, Version = one.Version };
        all.Renewals.Add(one);
        return _commands.Evaluate(new() { ImagesRenew = all }, caller, _reactor.NowNanos, _reactor.Clock.WallMillis)
            .Reply.ImagesRenewResult is { AskSingly.Count: 0 };
    }

    /// <summary>Answers only what helps to recover.</summary>
    private void OnRequestToOldStore(ControlSession session, ulong id, ControlRequest request, Caller caller)
    {
        _oldStore.NoteWhileOld(request, caller);
        if (WhyNotNow(request, caller) is { } refusal)
        {
            session.Reply(id, refusal);
            return;
        }
        switch (request.CommandCase)
        {
            case ControlRequest.CommandOneofCase.MonRecover:
                _recovery.OnRequest(session, id, request);
                return;
            case ControlRequest.CommandOneofCase.Health:
                session.Reply(id, new ControlReply { Revision = _store.Revision, HealthResult = _oldStore.Health() });
                return;
            case ControlRequest.CommandOneofCase.Status or ControlRequest.CommandOneofCase.Overview:
                Enqueue(DecideOldStatusAsync, session, id, request, caller);
                return;
            case ControlRequest.CommandOneofCase.OsdBoot:
                _recovery.NoteRefused(request);
                break;
            // A final refusal needs the queue, which confirms the leadership.
            case not ControlRequest.CommandOneofCase.None
                when _facts.UsesTicket(request) && !_queue.IsFull(_facts.PartOf(caller.Name)):
                Enqueue(DecideAsync, session, id, request, caller);
                return;
            default:
                break;
        }
        session.Reply(id, _oldStore.Refusal());
    }

    private void Enqueue(Func<PendingCommand, ReactorTask<MonChanges?>> decide, ControlSession session, ulong id,
        ControlRequest request, Caller caller)
    {
        _queue.Enqueue(new PendingCommand(decide)
        {
            Session = session,
            Id = id,
            Request = request,
            Caller = caller,
            Part = _facts.PartOf(caller.Name),
        });
        _queue.Pump();
    }

    private async ReactorTask<MonChanges?> DecideAsync(PendingCommand command)
    {
        if (IsStoreOld) // that may have been noticed while the command waited
        {
            if (command.Request is { Status: not null } or { Overview: not null } or { Health: not null })
            {
                return await DecideOldStatusAsync(command);
            }
            command.Reply = _oldStore.Refusal();
            _commands.AddTicket(command.Reply, command.Request!, command.Caller!);
            return null;
        }
        ControlRequest request = command.Request!;
        if (RequestRules.Of(request.CommandCase).ListsPeers) { UpdatePeersSeen(command.Session); }
        MonVerdict verdict = await EvaluateAsync(command);
        command.Reply = verdict.Reply;
        command.OnCommitted = NoteDone;
        if (verdict.Awaits is { } job) { _snapshots.Park(command, job); }
        else if (verdict.Reply.Status is ControlStatus.StatusExpired) { return null; }
        else if (verdict.Reply.Status is not ControlStatus.StatusOk) { Counters.Refusals++; }
        else if (request.MonBackup is { Revision: 0 })
        {
            _events.NoteBackup(command.Caller, _reactor.Clock.WallMillis);
        }
        return verdict.Changes;
    }

    private void NoteDone(PendingCommand command) =>
        _commands.NoteDone(command.Request!, command.Caller!, command.Reply!);

    /// <summary>Answers with the status from an old store, and with the only health problem that matters.</summary>
    private async ReactorTask<MonChanges?> DecideOldStatusAsync(PendingCommand command)
    {
        command.Reply = (await EvaluateAsync(command)).Reply;
        StatusResult? status = command.Reply.StatusResult ?? command.Reply.OverviewResult?.Status;
        status?.Health = _oldStore.Health();
        if (command.Reply.HealthResult is not null) { command.Reply.HealthResult = _oldStore.Health(); }
        return null;
    }

    private ReactorTask<MonVerdict> EvaluateAsync(PendingCommand command)
    {
        UpdateMonStatus(); // any decision may depend on which monitors run
        return _commands.EvaluateAsync(command.Request!, command.Caller!, _reactor.NowNanos, _reactor.Clock.WallMillis);
    }

    /// <summary>Judges a request that is answered at once, because it does not concern the replicated store.</summary>
    /// <returns>Null if the peer may ask it.</returns>
    private ControlReply? WhyNotNow(ControlRequest request, Caller caller) =>
        _store.Map.Cluster is null ? null : _commands.Access.WhyNot(request, caller)?.Reply;

    /// <summary>Passes a command on for a sender that is cut off from the leading monitor. A working OSD or a live
    /// owner must not be mistaken for dead. A command with an identity is done only once, whichever way it
    /// arrives.</summary>
    private async ReactorTask RelayAsync(ControlSession session, ulong id, ControlRequest request, NetAddress leader,
        LeaderRelay.Senders senders)
    {
        Reached.Mark("mon: command passed on to the leader");
        request.Relay = false;
        long seat = Counters.Requests;
        ControlReply reply = await _relay.AskAsync(leader, senders, request, _reactor.NowNanos + RelayNanos);
        _relayed.Free(seat);
        // a reply without a revision comes from no monitor
        if (session.IsUp) { session.Reply(id, reply.Revision > 0 ? reply : _leadership.Redirect()); }
    }

    /// <summary>Answers a heartbeat or a report without the queue, because it changes nothing that is replicated. The
    /// next tick acts on it.</summary>
    private void OnHeartbeat(ControlSession session, ulong id, ControlRequest request, Caller caller)
    {
        ControlReply reply = _commands.Evaluate(request, caller, _reactor.NowNanos, _reactor.Clock.WallMillis).Reply;
        reply.Revision = _store.Revision;
        session.Reply(id, reply);
        if (_facts.OsdReports.TakeNews()) { EnqueueTickSoon(); }
        _queue.Pump();
    }

    /// <summary>Runs before every command, and so allocates nothing.</summary>
    private void UpdateMonStatus()
    {
        _facts.ForgetMons();
        _facts.KnowsMons = _reactor.NowNanos - _leadership.ReadyNanos > 2 * _options.ElectionTimeoutNanos;
    }

    private List<MonStatus> ListMons()
    {
        Span<NodeId> seen = stackalloc NodeId[ReplicationLimits.MaxMembers];
        int count = Group!.CopyMembersSeen(seen);
        List<MonStatus> mons = [];
        foreach (MonInfo mon in _store.Map.Cluster?.Mons ?? [])
        {
            bool isSelf = mon.Id == Id;
            HelloFeatures features = isSelf ? OwnFeatures : _host!.FindLink(new NodeId(mon.Id.Value))?.Features ?? 0;
            mons.Add(new MonStatus
            {
                Id = mon.Id.Value,
                Address = mon.Address.ToString(),
                Leader = isSelf,
                InQuorum = mon.IsMember && (isSelf || seen[..count].Contains(new NodeId(mon.Id.Value))),
                UpToDate = isSelf || IsUpToDate(mon),
                State = mon.State,
                OpenMetrics = (features & HelloFeatures.OpenMetrics) != 0,
            });
        }
        return mons;
    }
}
