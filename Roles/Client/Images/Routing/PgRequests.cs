using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Client.Images.Routing;

/// <summary>The client's side of one PG: the OSD to ask, the queue, the requests in flight, and the
/// sequences of the session.
/// <code>
/// queue --Pump--> sent --final answer--> finished
///   ^               |
///   +---------------+  not the leader, no such PG, again, stale map, bad checksum, connection lost, OSD silent
/// </code>
/// A request keeps its sequence through all repetitions, so an OSD can tell a repetition from a new one; a time-out
/// means "unknown", never "failed". Any reply that is not final only leads to another sending.</summary>
internal sealed partial class PgRequests : TimerEntry
{
    /// <summary>A new child refuses requests until its fork has ended. Pauses stay short for this time.</summary>
    private const long ForkNanos = 300 * Units.NanosPerMilli, ForkPauseNanos = 3 * Units.NanosPerMilli;

    private readonly ImageRouter _router;
    private readonly OpenImage _image;
    private readonly ObjectOpList _queue = new();
    private readonly ObjectOpList _sent = new();
    private readonly ObjectOpList _parked = new();

    /// <summary>Time at which the requests that wait for room are sent again.</summary>
    private long _unparkNanos = long.MaxValue;

    /// <summary>The record of the PG, or of an ancestor while the map lacks it.</summary>
    private PgInfo? _info;
    private OsdId _target;
    private OsdLink? _link;
    private LinkDepth? _depth;
    private bool _waitsForTurn;

    /// <summary>Link to the presumed leader while it is cut off. A follower then passes requests on.</summary>
    private OsdLink? _avoided;

    /// <summary>True if the map is overdue and does not name the leader. A follower then passes requests on.</summary>
    private bool _isLeaderUnknown;

    /// <summary>Null unless the target says that the PG stalls.</summary>
    private StallPace? _stall;

    private long _pausedUntilNanos;
    private long _forksUntilNanos = long.MinValue;
    private bool _waitsForLink;
    private long _timeoutNanos;
    private Epoch _needsEpoch;
    private int _failures;

    public PgRequests(ImageRouter router, PgRange range, SequenceWindow window)
    {
        (_router, _image) = (router, router.Image);
        (Id, Range) = (new PgId(router.Pool!.Id, range.Number), range);
        FirstDepth = Strands.Depth;
        Window = window;
        _timeoutNanos = router.Options.RequestTimeoutNanos;
        _lostNanos = router.Options.RequestLostNanos;
    }

    /// <summary>Changes when the only strand moves to a child.</summary>
    public PgId Id { get; private set; }

    /// <summary>The objects that this client sends here. The PG may have split further.</summary>
    public PgRange Range { get; private set; }

    /// <summary>The image's strands in the PG. They stay the same in splits beyond its band.</summary>
    public PgRange Strands => Band.Of(_image.Id).StrandsIn(Range);

    /// <summary>Depth with which <see cref="Strands"/> began.</summary>
    public int FirstDepth { get; }

    private int KnownSplits => Strands.Depth - FirstDepth;

    /// <summary>Numbers the writes. Each ownership has a window of its own.</summary>
    public SequenceWindow Window { get; set; }

    /// <summary>True if data requests may be sent: the session is open in this PG, or the image
    /// is open for reading only.</summary>
    public bool IsOpen { get; set; }

    /// <summary>True if the PG has opened the session of the newest ownership.</summary>
    public bool HasSession { get; set; }

    /// <summary>Adds a request and sends what can be sent. Session requests go before everything else.</summary>
    public void Submit(ObjectOp op)
    {
        op.State = ObjectOpState.Queued;
        op.QueuedNanos = _router.Reactor.NowNanos;
        if (op.Op == DataOp.OpenSession) { _queue.AddFirst(op); } else { _queue.AddLast(op); }
        Pump();
    }

    /// <summary>Sends from the queue as long as the leader is known, connected, and the window has room.</summary>
    public void Pump()
    {
        long now = _router.Reactor.NowNanos;
        while (_parked.Count > 0 && !Window.HasRoomFor(2) && FindParkedLowest() is { Sequences: 1 } lowest)
        {
            EndSequence(lowest);
            lowest.Generation = unchecked(lowest.Generation + 1); // the PG will answer a late copy as done
        }
        while (NextToSend() is { } op && EnsureLink(now))
        {
            OsdLink link = LinkFor(op, now);
            LinkDepth? depth = link == _link && !op.IsSessionOp ? _depth ??= _router.DepthOf(link) : null;
            if (depth is not null && (_waitsForTurn || !depth.TryPass(this)))
            {
                _waitsForTurn = true;
                break;
            }
            _queue.Remove(op);
            op.State = ObjectOpState.Queued;
            Errno sent = Send(op, link, now);
            if (sent != Errno.None)
            {
                _queue.AddFirst(op);
                if (sent == Errno.Again) { Pause(now, _router.Options.BackOffMinNanos); }
                break;
            }
            op.State = ObjectOpState.Sent;
            _sent.AddLast(op);
            op.Depth = depth;
            depth?.OnSent();
            if (_stall is not null && _stall.Covers(op)) { PauseAbout(_stall.PauseAfter(op, now)); }
        }
        Rearm();
    }

    /// <summary>Called when the <see cref="LinkDepth"/> has room for a request of this PG.</summary>
    public void OnTurn()
    {
        _waitsForTurn = false;
        Pump();
    }

    public void OnLinkUp(OsdLink link)
    {
        if (_link == link) { Pump(); }
    }

    /// <summary>Puts all requests that were sent over the lost connection back to the front of the queue, in
    /// order. Their fate is unknown.</summary>
    public void OnLinkDown(OsdLink link)
    {
        for (ObjectOp? op = _sent.Last; op is not null;)
        {
            ObjectOp? previous = op.Previous;
            if (op.Link == link) { Requeue(op); }
            op = previous;
        }
        if (_link == link) { FailOver(default, hasHint: false); }
        Pump(); // even if this PG already asks another OSD: the requests can go there at once
    }

    /// <summary>Applies a change of the map.</summary>
    public void OnRoutesChanged(PgInfo? info, bool mayBeRecovered)
    {
        if (info is null) { return; }
        if (!ReferenceEquals(info, _info))
        {
            // A child's incarnation cannot be compared with its parent's.
            if (_info is not null && (info.Id == _info.Id ? info.Incarnation != _info.Incarnation : mayBeRecovered))
            {
                _image.Stored.Invalidate();
            }
            bool keepTarget = _info is not null && info.Has(_target);
            _info = info;
            if (!keepTarget)
            {
                RequeueAll(); // the old OSD will never answer them
                Aim(info.Has(info.PreferredLeader) ? info.PreferredLeader : info.Members[0].Osd);
            }
        }
        if (_link is not null && _link.Shard != _router.Map.ShardOf(info, _target))
        {
            RequeueAll();
            Aim(_target);
        }
        FindNearest(info);
        if (_router.Map.Epoch >= _needsEpoch && _needsEpoch != default)
        {
            _needsEpoch = default;
            _pausedUntilNanos = 0;
        }
        Pump();
    }

    /// <summary>Halves the range, and returns the child with the requests for its objects. These keep their sequences,
    /// since the child has a copy of the session. Sends nothing.</summary>
    public PgRequests Split()
    {
        PgRequests child = new(_router, Range.Child, Window.ChildAfter(KnownSplits))
        {
            IsOpen = IsOpen,
            HasSession = HasSession,
            _info = _info,
            _unparkNanos = _unparkNanos,
            _forksUntilNanos = _router.Reactor.NowNanos + ForkNanos,
        };
        child.Aim(_target); // the parent's leader campaigns there first
        Range = Range.Kept;
        HandOver(_sent, child);
        HandOver(_queue, child);
        HandOver(_parked, child);
        return child;
    }

    /// <summary>Follows a split that leaves the only strand whole. If the child gets it, all requests go there, with
    /// their sequences. Sends nothing.</summary>
    public void FollowStrand()
    {
        Range = PgRange.OfStrand(_image.Id, Range.Number, Range.Depth + 1);
        if (Range.Number == Id.Number) { return; }
        (Id, _forksUntilNanos) = (new PgId(Id.Pool, Range.Number), _router.Reactor.NowNanos + ForkNanos);
        RequeueAll();
        foreach (ObjectOpList list in (ReadOnlySpan<ObjectOpList>)[_queue, _parked])
        {
            for (ObjectOp? op = list.First; op is not null; op = op.Next)
            {
                op.Generation = unchecked(op.Generation + 1); // replies of the parent no longer count
                if (Sabotage.Is(SabotageKind.MoveResetsWindow)) { EndSequence(op); }
            }
        }
        if (Sabotage.Is(SabotageKind.MoveResetsWindow) && KnownSplits == 0) { Window = new SequenceWindow(); }
        Aim(_target);
    }

    /// <summary>Moves the child's requests. Each sequence ends in the other half's window, so that neither PG waits for
    /// the other.</summary>
    private void HandOver(ObjectOpList list, PgRequests child)
    {
        for (ObjectOp? op = list.First, next; op is not null; op = next)
        {
            next = op.Next;
            bool moves = !op.IsSessionOp && op.Op != DataOp.ListObjects
                && child.Range.Covers(new ObjectId(_image.Id, op.ObjectIndex));
            (moves ? this : child).FinishSequences(op);
            if (!moves) { continue; }
            if (op.State == ObjectOpState.Sent) { Requeue(op); }
            (list == _parked ? _parked : _queue).Remove(op);
            (list == _parked ? child._parked : child._queue).AddLast(op);
            (op.Pg, op.Generation) = (child, unchecked(op.Generation + 1)); // replies of the parent no longer count
        }
    }

    /// <summary>True if an attempt of some change may have been applied, or may still be.</summary>
    public bool HasOpenChange => HasOpenChangeIn(_sent) || HasOpenChangeIn(_queue) || HasOpenChangeIn(_parked);

    private static bool HasOpenChangeIn(ObjectOpList list)
    {
        for (ObjectOp? op = list.First; op is not null; op = op.Next)
        {
            bool isUnderWay = op is { State: ObjectOpState.Sent, IsAnswered: false };
            if (op.NeedsSequence && (op.HasOpenAttempt || isUnderWay)) { return true; }
        }
        return false;
    }

    /// <summary>Ends all requests with an error and sends nothing more.</summary>
    public void FailAll(Errno status)
    {
        while ((_queue.First ?? _sent.First ?? _parked.First) is { } op) { Finish(op, status); }
    }

    /// <summary>Ends all requests but reads, which stay.</summary>
    public void EndAllButReads(Errno status)
    {
        while ((FirstButReads(_queue) ?? FirstButReads(_sent) ?? _parked.First) is { } op) { Finish(op, status); }
    }

    private static ObjectOp? FirstButReads(ObjectOpList list)
    {
        ObjectOp? op = list.First;
        while (op is { Op: DataOp.Read }) { op = op.Next; }
        return op;
    }

    /// <summary>Names the PG and the OSD that was asked last, for humans.</summary>
    public string Describe() => _info is null ? $"PG {Id} is not in the map"
        : $"PG {Id} on OSDs {string.Join(", ", MemberIds(_info))}, last asked: {_target.Value}"
            + (_link is { IsUp: true } ? "" : " (no connection)");

    private static IEnumerable<uint> MemberIds(PgInfo info)
    {
        foreach (PgMember member in info.Holders) { yield return member.Osd.Value; }
    }

    /// <summary>Called when a sign of life, an answer, a pause or a connection is due.</summary>
    public override void OnTimer(long nowNanos)
    {
        if (Window.Splits > KnownSplits) { _router.OnSplit(this, FirstDepth + Window.Splits); }
        if (nowNanos >= _unparkNanos) { AskForRoomAgain(); }
        RepeatOverdue(nowNanos);
        LogLongWait(nowNanos);
        FailIfLockedOut();
        while (_queue.First is { Io.Source.IsLost: true, Failure: Errno.None } lost) { Fail(lost, Errno.Io); }
        Pump();
    }

    private bool MaySend(ObjectOp op)
    {
        if (op.IsSessionOp) { return true; }
        return IsOpen && (!op.NeedsSequence || op.Sequence != 0 || Window.HasRoomFor(op.Sequences));
    }

    /// <summary>Requests go in order. A parked one, also of another core, may keep the window full for long:
    /// requests that need no sequence then pass those that wait for one.</summary>
    private ObjectOp? NextToSend()
    {
        ObjectOp? op = _queue.First;
        if (op is null || MaySend(op)) { return op; }
        bool isStuck = _parked.Count > 0
            || _router.Reactor.NowNanos - op.QueuedNanos > _router.Options.FullRetryNanos;
        if (!IsOpen || !isStuck) { return null; }
        while (op is not null && !MaySend(op)) { op = op.Next; }
        return op;
    }

    /// <summary>Finds a parked request that may give up its sequence, so that a full window moves on. Only the lowest
    /// may: its next attempt then voids all copies of the earlier ones. A comparison must not be applied twice, and
    /// so can only fail. docs/design/client.md, "QoS limits and full pools".</summary>
    private ObjectOp? FindParkedLowest()
    {
        (ObjectOp? op, ulong lowest) = (_parked.First, Window.LowestUnfinished);
        while (op is not null && op.Sequence != lowest) { op = op.Next; }
        return op;
    }

    /// <summary>Sends a parked request again, or ends it with an error.</summary>
    public void Unpark(ObjectOp op, Errno status)
    {
        Resume(op, op.Io!.IsTooLate(_router.Reactor.NowNanos) ? Errno.Canceled : status);
        Pump();
    }

    private void Resume(ObjectOp op, Errno status)
    {
        if (status != Errno.None) { Fail(op, status); }
        else if (op.Sequence != 0) { Requeue(op); }
        else
        {
            Unlink(op);
            (op.State, op.Link) = (ObjectOpState.Queued, null);
            _queue.AddLast(op); // it may have to wait for the sequences of all others
        }
    }

    private void Park(ObjectOp op, bool forRoom)
    {
        OnAnswered(op);
        Unlink(op);
        op.Bounce?.Release();
        (op.State, op.WaitsForRoom, op.Bounce) = (ObjectOpState.Parked, forRoom, null);
        _parked.AddLast(op);
        _router.Requests.Parked++;
        op.TimesParked++;
        long retry = _router.Reactor.NowNanos + _router.Options.FullRetryNanos;
        if (forRoom) { _unparkNanos = Math.Min(_unparkNanos, retry); }
        _router.Listener.OnParked(op);
        if (forRoom && !Window.HasRoomFor(2) && FindParkedLowest() is { Op: DataOp.CompareAndWrite } comparison)
        {
            Fail(comparison, Errno.NoSpace);
        }
    }

    private void AskForRoomAgain()
    {
        _unparkNanos = long.MaxValue;
        for (int left = _parked.Count; left > 0 && _parked.First is { } op; left--)
        {
            _parked.Remove(op);
            _parked.AddLast(op);
            if (op.Io!.Listener.IsAbandoned(op.Io) || op.Io.Listener.IsUrgent(op.Io)) { Fail(op, Errno.Canceled); }
            else if (op.WaitsForRoom) { Resume(op, Errno.None); }
        }
    }

    private void Unlink(ObjectOp op)
    {
        op.Depth?.OnEnded();
        op.Depth = null;
        if (op.State == ObjectOpState.Parked) { _router.Requests.Parked--; }
        (op.State == ObjectOpState.Sent ? _sent : op.State == ObjectOpState.Queued ? _queue : _parked).Remove(op);
    }

    /// <summary>Finds a connection that is up, or arms the timer to try again.</summary>
    private bool EnsureLink(long now)
    {
        if (_info is null) { return false; }
        // At most one round through the members, then a pause is due.
        while (now >= _pausedUntilNanos)
        {
            _link ??= _router.LinkOf(_target, _info);
            LinkState state = _link.Ensure(now);
            if (state == LinkState.Unreachable || _link.IsSuspect) { _link.Watch.Trust.OnFailed(now, now); }
            switch (IsAvoided(_link, now) ? LinkState.Unreachable : state)
            {
                // The other replicas may name a suspect as leader until they miss it themselves. Asking it again
                // would cost another silence.
                case LinkState.Up when _link.IsSuspect:
                    if (now - _link.ProbedNanos >= _router.Options.RequestTimeoutNanos / 2) { _link.Probe(now); }
                    break;
                case LinkState.Up:
                    _waitsForLink = false;
                    return true;
                case LinkState.Connecting:
                    _waitsForLink = true;
                    return false;
            }
            FailOver(default, hasHint: false);
        }
        return false;
    }

    /// <summary>Returns true if the link is cut off, and notes that requests must be forwarded then. A link that works
    /// again is used early if no detour does.</summary>
    private bool IsAvoided(OsdLink link, long now)
    {
        if (!link.Watch.IsCutOff(now) || _info!.Holders.Count == 1) { return false; }
        if (link.Watch.Trust.IsPassing && _failures >= 2 * _info.Holders.Count) { return false; }
        _avoided = link;
        return true;
    }

    /// <summary>Returns the flags that say how the OSD at <paramref name="link"/> is to serve a request.</summary>
    private DataFlags RouteFlags(OsdLink link, long now)
    {
        if (link != _link) { return DataFlags.AnyReplica; }
        if (_avoided is not null && !_avoided.Watch.IsCutOff(now)) { _avoided = null; }
        bool isMapOld = _router.IsMapOverdue;
        _isLeaderUnknown &= isMapOld;
        return (isMapOld ? DataFlags.OldMap : DataFlags.None)
            | (_avoided is not null || _isLeaderUnknown ? DataFlags.Forward : DataFlags.None);
    }

    /// <summary>Learns from an answer whether the leader is an OSD that the map does not name for this PG.</summary>
    /// <param name="naming">Flag by which the answer names a leader other than its sender.</param>
    private void NoteLeader(in DataReply reply, DataReplyFlags naming) =>
        _isLeaderUnknown = (reply.Flags & naming) != 0 && _router.IsMapOverdue && !_info!.Has(reply.LeaderHint)
            && !Sabotage.Is(SabotageKind.UnknownLeaderAwaited);

    /// <summary>Learns from the target's answer whether the avoided OSD still leads.</summary>
    private void OnDetourAnswered(in DataReply reply)
    {
        bool isLeader = (reply.Flags & DataReplyFlags.Forwarded) != 0 && reply.LeaderHint == _avoided!.Osd;
        if (isLeader) { _avoided!.Watch.Trust.OnForwarded(); } else { _avoided = null; }
    }

    /// <summary>Moves on from a target that does not serve the PG, to the OSD that it named or to the next member.
    /// Pauses after all have been tried.</summary>
    private void FailOver(OsdId hint, bool hasHint)
    {
        if (_info is null) { return; }
        _failures++;
        if (hasHint && hint != _target && _info.Has(hint)
            && !IsAvoided(_router.LinkOf(hint, _info), _router.Reactor.NowNanos))
        {
            Aim(hint);
        }
        else
        {
            int next = 0;
            for (int i = 0; i < _info.Holders.Count; i++)
            {
                if (_info.Holders[i].Osd == _target) { next = (i + 1) % _info.Holders.Count; }
            }
            Aim(_info.Holders[next].Osd);
        }
        if (_failures >= _info.Holders.Count) { PauseAfter(_failures - _info.Holders.Count); }
    }

    private void PauseAfter(int failures)
    {
        long nanos = BackOff.After(failures, _router.Options.BackOffMinNanos, _router.Options.BackOffMaxNanos);
        PauseAbout(_router.Reactor.NowNanos < _forksUntilNanos ? Math.Min(nanos, ForkPauseNanos) : nanos);
    }

    private void Aim(OsdId target)
    {
        _target = target;
        _stall = null;
        _link = null;
        if (_waitsForTurn) { _depth!.Leave(this); }
        (_depth, _waitsForTurn) = (null, false);
        _waitsForLink = false;
        _targetDistance = _router.DistanceTo(target);
    }

    private void PauseAbout(long nanos) =>
        Pause(_router.Reactor.NowNanos, nanos / 2 + _router.Prng.Between(0, nanos / 2 + 1));

    private void Pause(long now, long nanos) => _pausedUntilNanos = Math.Max(_pausedUntilNanos, now + nanos);

    private void Requeue(ObjectOp op)
    {
        if (op.Link == _near && op.Link != _link) { _nearPausedUntilNanos = _router.Reactor.NowNanos + NearPauseNanos; }
        Unlink(op);
        op.HasOpenAttempt |= op.State == ObjectOpState.Sent;
        op.State = ObjectOpState.Queued;
        op.Flags |= DataFlags.Resent;
        op.Link = null;
        _queue.AddFirst(op);
        _image.Stats.Resent++;
    }

    /// <summary>Ends a request with an error. An earlier attempt of a change may still be on its way, so its PG must
    /// cancel it first. The caller pumps.</summary>
    private void Fail(ObjectOp op, Errno status)
    {
        if (!op.NeedsSequence || !op.HasOpenAttempt || Sabotage.Is(SabotageKind.FailedWriteKept))
        {
            Finish(op, status);
            return;
        }
        Reached.Mark("client: failed write cancelled");
        Unlink(op);
        op.Bounce?.Release();
        (op.State, op.Link, op.Bounce, op.Failure) = (ObjectOpState.Queued, null, null, status);
        op.Generation = unchecked(op.Generation + 1); // replies to the change no longer count
        if (op.Sequence != 0) { _queue.AddFirst(op); } else { _queue.AddLast(op); }
    }

    private void Finish(ObjectOp op, Errno status)
    {
        Unlink(op);
        EndSequence(op);
        _router.Listener.OnFinished(op, status);
    }

    private void EndSequence(ObjectOp op)
    {
        FinishSequences(op);
        op.Sequence = 0;
    }

    private void FinishSequences(ObjectOp op)
    {
        if (op.Sequence == 0) { return; }
        Window.Finish(op.Sequence, KnownSplits);
        if (op.Sequences == 2) { Window.Finish(op.Sequence + 1, KnownSplits); }
    }

    /// <summary>Arms the timer for the next event that can come due. A timer that fires
    /// too early does no harm.</summary>
    private void Rearm()
    {
        long due = _unparkNanos;
        if (_sent.First is { } oldest) { due = Math.Min(due, NextLookNanos(oldest)); }
        if (NextToSend() is not null && _info is not null)
        {
            long retry = _waitsForLink ? _link!.ConnectDeadlineNanos : _pausedUntilNanos;
            if (!_waitsForTurn) { due = Math.Min(due, Math.Max(retry, _pausedUntilNanos)); }
        }
        else if (IsOpen && _router.IsShared && _queue.First is not null)
        {
            // no event tells when another client has made room
            due = Math.Min(due, _router.Reactor.NowNanos + _router.Options.BackOffMinNanos);
        }
        if (due != long.MaxValue && (!IsArmed || DueNanos > due)) { _router.Reactor.Arm(this, due); }
    }
}
