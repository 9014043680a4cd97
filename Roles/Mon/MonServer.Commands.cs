using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Raft;
using Fastblock.Roles.Mon.Decisions;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Replication;
using Fastblock.Roles.Shared.Replication.Wire;

namespace Fastblock.Roles.Mon;

/// <summary>The queue of commands: they are decided one at a time, each after the changes of the last one are
/// committed.</summary>
internal sealed partial class MonServer
{
    /// <summary>Time limit of a command that is passed on; its sender asks again.</summary>
    private const long RelayNanos = Units.NanosPerSecond;

    private readonly LinkedList<PendingCommand> _queue = new();
    private Proposal? _proposal;
    private bool _tickQueued;

    private int _relayed;

    void IControlService.OnRequest(ControlSession session, ulong id, ControlRequest request)
    {
        Counters.Requests++;
        Caller caller = Caller.Of(in session.Connection.PeerHello, request.Asker);
        switch (request.CommandCase)
        {
            case ControlRequest.CommandOneofCase.Watch when _group is { IsReady: true } && !IsStoreOld
                && HearsOfOther(Math.Max(request.KnownEpoch, request.Watch.FromRevision), request.KnownEra, caller):
                session.Reply(id,
                    ControlCodec.Reply(ControlStatus.StatusAgain, "another map has been seen than this monitor has"));
                return;
            case ControlRequest.CommandOneofCase.Watch:
                StartWatch(session, id, request.Watch);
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
        if (_group is not { IsReady: true })
        {
            if (request.Relay && _relayed < MonLimits.QueuedCommands
                && NetAddress.TryParse(Redirect().LeaderAddress, 0, out NetAddress? leader))
            {
                request.Asker = caller.ToRecord();
                RelayAsync(session, id, request, leader).Start();
            }
            else { session.Reply(id, Redirect()); }
            return;
        }
        if (TakesAsBehind(session, id, request, caller)) { return; }
        if (request.CommandCase is ControlRequest.CommandOneofCase.OsdHeartbeat
            or ControlRequest.CommandOneofCase.ServerReport)
        {
            OnHeartbeat(session, id, request, caller);
            return;
        }
        if (_queue.Count >= MonLimits.QueuedCommands)
        {
            session.Reply(id, ControlCodec.Reply(ControlStatus.StatusAgain, "the monitor is overloaded"));
            return;
        }
        if (Sabotage.Is(SabotageKind.RightsOfArrival) && _store.Map.Clients.TryFind(caller.Key, out ClientInfo? early))
        {
            caller = caller with { EarlyRights = early };
        }
        _queue.AddLast(new PendingCommand { Session = session, Id = id, Request = request, Caller = caller });
        Pump();
    }

    /// <summary>Judges a request that is answered at once, because it does not concern the replicated store.</summary>
    /// <returns>Null if the peer may ask it.</returns>
    private ControlReply? WhyNotNow(ControlRequest request, Caller caller)
    {
        if (_store.Map.Cluster is null) { return null; }
        MonVerdict? refusal = _commands.Access.Find(caller, out ClientInfo? rights)
            ?? _commands.Access.WhyNot(request, caller, rights);
        return refusal?.Reply;
    }

    /// <summary>Passes a command on for a sender that is cut off from the leading monitor. A working OSD or a live
    /// owner must not be mistaken for dead. A command with an identity is done only once, whichever way it
    /// arrives.</summary>
    private async ReactorTask RelayAsync(ControlSession session, ulong id, ControlRequest request, NetAddress leader)
    {
        Reached.Mark("mon: command passed on to the leader");
        request.Relay = false;
        _relayed++;
        ControlReply reply = await AskPeerOnceAsync(leader, request, _reactor.NowNanos + RelayNanos);
        _relayed--;
        // a reply without a revision comes from no monitor
        if (session.IsUp) { session.Reply(id, reply.Revision > 0 ? reply : Redirect()); }
    }

    /// <summary>Answers a heartbeat or a report without the queue, because it changes nothing that is replicated. The
    /// next tick acts on it.</summary>
    private void OnHeartbeat(ControlSession session, ulong id, ControlRequest request, Caller caller)
    {
        ControlReply reply = _commands.Evaluate(request, caller, _reactor.NowNanos, _reactor.Clock.WallMillis).Reply;
        reply.Revision = _store.Revision;
        session.Reply(id, reply);
        if (_facts.OsdReports.TakeNews()) { EnqueueTickSoon(); }
        Pump();
    }

    private ControlReply Redirect()
    {
        ControlReply reply = ControlCodec.Reply(ControlStatus.StatusNotLeader, "the monitors are electing a leader");
        reply.Revision = _store.Revision;
        if (_group is null || _group.IsLeader) { return reply; }
        NodeId leader = _group.LeaderHint;
        if (leader.IsNone || AddressOf(leader) is not { } address) { return reply; }
        reply.Text = $"mon.{leader.Value} at {address} leads";
        reply.LeaderMon = leader.Value;
        reply.LeaderAddress = address.ToString();
        return reply;
    }

    /// <summary>Sends the answer to a command that changes nothing, once the leadership is confirmed. A monitor that no
    /// longer leads without knowing it may have missed changes.</summary>
    private void Confirm(PendingCommand command)
    {
        if (command.Session is null) { return; }
        Confirmation waiter = new(this, command);
        switch (_group!.TryBeginRead(waiter))
        {
            case ReadStatus.Ready:
                command.Answer(command.Reply!, _store.Revision);
                break;
            case ReadStatus.Pending:
                break;
            case ReadStatus.NotLeader:
                command.Session.Reply(command.Id, Redirect());
                break;
            default:
                command.Answer(ControlCodec.Reply(ControlStatus.StatusAgain, "the monitor is overloaded"),
                    _store.Revision);
                break;
        }
    }

    private void SendProposal()
    {
        Proposal proposal = _proposal!;
        while (!proposal.IsSent)
        {
            Errno status = _group!.TryPropose(proposal.Headers[proposal.Next], null, 0, default,
                proposal.IsLastNext ? proposal : null, out _);
            if (status is Errno.Again or Errno.Busy or Errno.NoSpace) { return; } // again at the next iteration or tick
            if (status is not Errno.None)
            {
                _proposal = null;
                proposal.Command.Session?.Reply(proposal.Command.Id, Redirect());
                return;
            }
            proposal.Next++;
        }
    }

    private void OnProposalCommitted(Proposal proposal)
    {
        if (_proposal == proposal) { _proposal = null; }
        if (_lastApplyTookEffect)
        {
            proposal.Command.Answer(proposal.Command.Reply ?? new ControlReply(), _store.Revision);
        }
        else
        {
            Counters.Conflicts++;
            _queue.AddFirst(proposal.Command); // another change came first: decide again
        }
    }

    private void OnProposalDropped(Proposal proposal)
    {
        if (_proposal == proposal) { _proposal = null; }
        proposal.Command.Session?.Reply(proposal.Command.Id, Redirect());
    }

    /// <summary>Refuses waiting commands when this monitor no longer leads. Their
    /// senders ask the next leader.</summary>
    private void RefuseQueued()
    {
        foreach (PendingCommand command in _queue) { command.Session?.Reply(command.Id, Redirect()); }
        _queue.Clear();
        (_tickQueued, _isCountQueued) = (false, false);
        // Raft calls OnDropped for a proposal that was sent completely. One that was not has to be refused here.
        if (_proposal is { IsSent: false } open)
        {
            _proposal = null;
            open.Command.Session?.Reply(open.Command.Id, Redirect());
        }
    }

    /// <summary>Runs before every command, and so allocates nothing.</summary>
    private void UpdateMonStatus()
    {
        _facts.ForgetMons();
        _facts.KnowsMons = _reactor.NowNanos - _leadsSince > 2 * _options.ElectionTimeoutNanos;
    }

    private List<MonStatus> ListMons()
    {
        Span<NodeId> seen = stackalloc NodeId[ReplicationLimits.MaxMembers];
        int count = _group!.CopyMembersSeen(seen);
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
                Reports = (features & HelloFeatures.Reports) != 0,
                State = mon.State,
                OpenMetrics = (features & HelloFeatures.OpenMetrics) != 0,
            });
        }
        return mons;
    }

    /// <summary>Queues the very first change: the cluster's own record.</summary>
    private void EnqueueFounding()
    {
        _queue.AddFirst(new PendingCommand
        {
            Internal = () =>
            {
                if (_store.Map.Cluster is not null) { return null; }
                MonChanges changes = new(_store);
                List<MonInfo> mons = [];
                foreach (MonIdentityMember member in _identity.Members)
                {
                    if (AddressOf(new NodeId(member.Id)) is { } address)
                    {
                        mons.Add(new MonInfo(new MonId(member.Id), address, StoreOf(member.Id)));
                    }
                }
                ClusterInfo cluster = new()
                {
                    Uuid = _cluster,
                    Shards = (int)_identity.Shards,
                    CreatedMillis = _identity.CreatedMs,
                    Mons = mons,
                };
                changes.Put(MapKeys.Cluster, WithAuthority(changes, cluster).ToBytes());
                return changes;
            },
        });
    }

    /// <summary>A transaction on its way; the waiter of its last part.</summary>
    private sealed class Proposal(MonServer server, PendingCommand command, List<byte[]> headers) : IProposalWaiter
    {
        public PendingCommand Command { get; } = command;
        public List<byte[]> Headers { get; } = headers;

        /// <summary>The next part to hand to raft.</summary>
        public int Next { get; set; }

        public bool IsLastNext => Next == Headers.Count - 1;
        public bool IsSent => Next == Headers.Count;

        public void OnCommitted(LogIndex index) => server.OnProposalCommitted(this);

        public void OnDropped(LogIndex index) => server.OnProposalDropped(this);
    }

    /// <summary>An answer that waits for the confirmation that this monitor still leads.</summary>
    private sealed class Confirmation(MonServer server, PendingCommand command) : IReadWaiter
    {
        public void OnReadable(LogIndex index) => command.Answer(command.Reply!, server._store.Revision);

        public void OnReadFailed() => command.Session!.Reply(command.Id, server.Redirect());
    }
}
