using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Raft.Host.Records;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Store;
using Google.Protobuf;

namespace Fastblock.Roles.Mon;

/// <summary>
/// State transfer: a monitor that was away for long needs entries no longer in the log, so the leader sends it the
/// whole store in pages.
/// <code>
///   leader: pin the log at S ── page 0 ──► follower: durable mark "incomplete", wipe
///                            ◄── ok ─────
///                            ── page n ──►           put
///                            ── last ────► state record at S, durable, log restarts after S, mark removed
/// </code>
/// A follower that stops in between is still marked, does not vote for itself, and is sent everything again.
/// </summary>
internal sealed partial class MonServer
{
    private NodeId _handingOverTo = NodeId.None;
    private Installation? _installing;

    /// <summary>State of a running state transfer on the follower.</summary>
    private sealed class Installation
    {
        public required ControlSession Session { get; init; }
        public required ulong Index { get; init; }
        public required ulong Term { get; init; }
        public required ulong Revision { get; init; }
        public uint NextPage { get; set; }
        public bool Busy { get; set; }
    }

    // ---- leader ----

    private void StartStateTransfer(NodeId peer)
    {
        if (!_handingOverTo.IsNone || AddressOf(peer) is not { } address) { return; }
        // The newest entries may be the first ones of new leaders, which change nothing. A peer may have released its
        // log up to there.
        if (!_parts.IsOpen) { _completeIndex = System.Math.Max(_completeIndex, Group!.Applied.Value); }
        ulong index = _completeIndex;
        if (!Group!.TryDescribeBase(new LogIndex(index), out RaftSnapshotMetadata? description)
            || !Group.PinLog(new LogIndex(index)))
        {
            return;
        }
        _handingOverTo = peer;
        TransferStateAsync(peer, address, description).Forget();
    }

    private async ReactorTask TransferStateAsync(NodeId peer, NetAddress address, RaftSnapshotMetadata description)
    {
        (ulong index, ulong term) = (description.Index.Value, description.Term.Value);
        ulong leaderLast = description.LeaderEnd.Index.Value;
        ByteString described = UnsafeByteOperations.UnsafeWrap(description.EncodeForPeer(Group!.MembersIndex));
        Counters.StateTransfers++;
        _log.Info($"hands the store over to mon.{peer.Value}, which is too far behind for the log");
        // The values are immutable, so the list is a consistent snapshot without copying them.
        List<KeyValuePair<string, StoreValue>> values = [.. _store.Values];
        ulong revision = _store.Revision;
        NodeDialer.Call call =
            _dialer.Dial(PeerRole.Mon, address, NodeDialer.MonShard, _reactor.NowNanos + MonLimits.PageTimeoutNanos);
        bool good = await call.Up;
        int at = 0;
        bool isThere = false;
        for (uint page = 0; good && !isThere && (page == 0 || at < values.Count); page++)
        {
            if (!Group.IsLeader) // the present leader may have sent the peer more
            {
                good = false;
                break;
            }
            StoreInstallRequest install = new()
            {
                Index = index,
                Term = term,
                Revision = revision,
                Page = page,
                LeaderLast = leaderLast,
                Base = described,
            };
            int bytes = 0;
            while (at < values.Count && bytes < MonLimits.PushBytes)
            {
                (string key, StoreValue value) = values[at++];
                bytes += key.Length + value.Bytes.Length + 16;
                install.Entries.Add(new MapEntry
                {
                    Key = key,
                    Value = UnsafeByteOperations.UnsafeWrap(value.Bytes),
                    Revision = value.Revision,
                });
            }
            install.Last = at == values.Count;
            ControlReply reply = await call.Channel.RequestAsync(new ControlRequest { StoreInstall = install },
                _reactor.NowNanos + MonLimits.PageTimeoutNanos);
            isThere = reply.Status is ControlStatus.StatusExists;
            good = (isThere || reply.Status is ControlStatus.StatusOk) && Group.IsLeader;
        }
        call.Channel.Close(Errno.ShutDown);
        _handingOverTo = NodeId.None;
        Group.UnpinLog();
        Group.OnStateTransferEnded(peer, good, new LogIndex(index));
    }

    // ---- follower ----

    private void OnStoreInstall(ControlSession session, ulong id, StoreInstallRequest request)
    {
        if (session.Connection.PeerHello.Role is not PeerRole.Mon || Group is null || Group.IsLeader)
        {
            session.Reply(id,
                ControlCodec.Reply(ControlStatus.StatusPermission, "only the leading monitor may do this"));
            return;
        }
        if (request.Page == 0 && RefusalOf(session, request) is { } refusal)
        {
            session.Reply(id, refusal);
            return;
        }
        InstallAsync(session, id, request).Forget();
    }

    /// <summary>Checks an offered store before anything is wiped: the sender must lead, and the
    /// store must be missing here.</summary>
    private ControlReply? RefusalOf(ControlSession session, StoreInstallRequest request)
    {
        if (Group!.LeaderHint != new NodeId(session.Connection.PeerHello.NodeId))
        {
            Reached.Mark("mon: store of somebody who does not lead refused");
            return ControlCodec.Reply(ControlStatus.StatusAgain, "this monitor does not know the sender as its leader");
        }
        // The answer to an earlier state transfer was late: entries that have come since may be part of a majority.
        LogIndex index = new(request.Index);
        bool isThere = !Group.IsRecovering
            && (index < Group.BaseIndex || (Group.TryGetTerm(index, out Term term) && term.Value == request.Term));
        if (isThere) { return ControlCodec.Reply(ControlStatus.StatusExists, "the store is there"); }
        return Group.RefusesState(index, new Term(request.Term))
            ? ControlCodec.Reply(ControlStatus.StatusWrongState, "the store lacks what is committed here") : null;
    }

    private async ReactorTask InstallAsync(ControlSession session, ulong id, StoreInstallRequest request)
    {
        string? wrong = request.Page == 0 ? await BeginInstallAsync(session, request) : null;
        Installation? install = _installing;
        if (wrong is null
            && (install is null || install.Session != session || install.Busy || install.NextPage != request.Page
            || install.Index != request.Index || install.Term != request.Term || install.Revision != request.Revision))
        {
            wrong = "this page does not follow the one before";
        }
        if (wrong is null)
        {
            install!.Busy = true;
            wrong = await TakePageAsync(install, request);
            install.Busy = false;
            install.NextPage++;
        }
        session.Reply(id, wrong is null ? new ControlReply() : ControlCodec.Reply(ControlStatus.StatusFailed, wrong));
    }

    private async ReactorTask<string?> BeginInstallAsync(ControlSession session, StoreInstallRequest request)
    {
        if (_installing is { Busy: true }) { return "another backfill is under way"; }
        Installation install = new()
        {
            Session = session,
            Index = request.Index,
            Term = request.Term,
            Revision = request.Revision,
            Busy = true,
        };
        _installing = install;
        _watches.DropAll();
        CommitSignal marked = new();
        bool good = Group!.BeginRecovery(marked) is Errno.None && await marked.Signal;
        install.Busy = false;
        if (!good)
        {
            _installing = null;
            return "cannot mark the store as incomplete";
        }
        _store.Clear();
        _disk.Wipe();
        return null;
    }

    private async ReactorTask<string?> TakePageAsync(Installation install, StoreInstallRequest request)
    {
        foreach (MapEntry entry in request.Entries)
        {
            if (!_store.TryLoad(entry.Key, new StoreValue(entry.Value.ToByteArray(), entry.Revision)))
            {
                return $"the record '{entry.Key}' is none that this version can read";
            }
            _disk.AddValue(entry.Key, entry.Value.Span, entry.Revision);
        }
        if (request.Last) { _disk.AddState(install.Revision, install.Index); }
        long deadline = _reactor.NowNanos + MonLimits.PageTimeoutNanos;
        while (!_disk.TryFlush() || !_disk.IsDurable)
        {
            if (_disk.HasFailed || _reactor.NowNanos > deadline) { return "the device takes no writes"; }
            await _reactor.Delay(Units.NanosPerMilli);
        }
        if (!request.Last) { return null; }
        CommitSignal based = new();
        RaftSnapshotMetadata? described =
            RaftSnapshotMetadata.Decode(request.Base.Span, new LogIndex(install.Index), new Term(install.Term),
            new LogIndex(request.LeaderLast));
        Errno status = described is null ? Errno.BadMessage : Group!.InstallBase(described, based);
        if (status is not Errno.None || !await based.Signal)
        {
            return $"cannot install the log's new beginning: {ErrnoText.Of(status)}";
        }
        _store.EndLoad(install.Revision);
        FollowMap();
        FollowKeys(null);
        _completeIndex = install.Index;
        _installing = null;
        _log.Info($"took over the whole store at revision {install.Revision}");
        return null;
    }

    /// <summary>Lets a task wait until a proposal is committed or dropped.</summary>
    private sealed class CommitSignal : IProposalWaiter
    {
        public ReactorSignal<bool> Signal { get; } = new();

        public void OnCommitted(LogIndex index) => Signal.Set(true);

        public void OnDropped(LogIndex index) => Signal.Set(false);
    }
}
