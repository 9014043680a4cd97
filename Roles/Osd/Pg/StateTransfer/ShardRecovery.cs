using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft;
using Fastblock.Roles.Osd.Reports;
using Fastblock.Roles.Osd.Settings;

namespace Fastblock.Roles.Osd.Pg.StateTransfer;

/// <summary>The state transfers of a shard, as leader (out) and as follower (in). Decides whether one may begin
/// alongside those of the OSD's other shards (<see cref="TransferSlots"/>), and at what pace. The monitors limit only
/// the moves that they plan. The limits here also cover replicas that return after a long absence.</summary>
internal sealed class ShardRecovery : IRunnable
{
    private readonly record struct Waiter(PgReplica Pg, NodeId Peer, long AskedNanos);

    /// <summary>Time after which a waiting follower is forgotten. Its group asks again about once per election timeout.
    /// If it does not, the follower no longer needs a state transfer.</summary>
    private const long ForgetNanos = 5 * Units.NanosPerSecond;

    /// <summary>Pause before a wait is judged again, where its reason may end soon.</summary>
    private const long BriefNanos = 20 * Units.NanosPerMilli;

    private readonly PgShard _shard;
    private readonly RecoveryThrottle _pace;
    private readonly TransferSlots _placesOut;
    private readonly TransferSlots _placesIn;
    private readonly List<Waiter> _waiting = [];
    private readonly Queue<TransferBacklog> _toCount = new();

    /// <summary>Followers that were too busy for their last state transfer, and when each is asked again.</summary>
    private readonly SortedDictionary<uint, long> _busyUntil = [];

    /// <summary>End of each follower's last successful state transfer.</summary>
    private readonly SortedDictionary<uint, long> _doneAt = [];
    private bool _isCounting;
    private bool _isInLine;

    /// <summary>True if a place is reserved for this shard, and is not in use yet.</summary>
    private bool _hasPlace;

    public ShardRecovery(PgShard shard, OsdOptions options, IShardOwner owner)
    {
        _shard = shard;
        (_placesOut, _placesIn) = (owner.PlacesOut, owner.PlacesIn);
        _pace = new RecoveryThrottle(options.RecoveryFloorBytesPerSecond, options.RecoverySlowdownPercent,
            () => shard.WriteOps.InUse + shard.ReadOps.InUse);
    }

    /// <summary>Number of PGs led here that are now handing over their state.</summary>
    public int Out { get; private set; }

    /// <summary>Number of replicas here that are receiving their state now.</summary>
    public int In { get; private set; }

    /// <summary>Number of state transfers that wait until others have ended.</summary>
    public int Waiting { get; private set; }

    /// <summary>Present limit; 0 = no limit, since no client is active. Any thread may read the numbers of this
    /// class.</summary>
    public long BytesPerSecond => _pace.BytesPerSecond == RecoveryThrottle.Unlimited ? 0 : _pace.BytesPerSecond;

    /// <summary>Applies the settings that can change at run time.</summary>
    public void Tune(OsdOptions options) =>
        _pace.Tune(options.RecoveryFloorBytesPerSecond, options.RecoverySlowdownPercent);

    /// <summary>Leader: returns true if a state transfer may begin now. Otherwise it is remembered, and requested again
    /// when another one has ended, or when a busy follower has had its pause.</summary>
    /// <param name="isUrgent">True if clients wait for the state transfer. These may use twice as many places.</param>
    public bool TryBeginOut(PgReplica pg, NodeId peer, bool isUrgent)
    {
        _ = _waiting.RemoveAll(waiter => IsForgotten(waiter) || (waiter.Pg == pg && waiter.Peer == peer));
        if (!isUrgent && IsBusy(peer))
        {
            _waiting.Add(new Waiter(pg, peer, _shard.Reactor.NowNanos));
            Waiting = _waiting.Count;
            return false;
        }
        if (!_hasPlace && !_placesOut.TryTake(isUrgent))
        {
            Reached.Mark("osd: state transfer waits for others");
            Waiter waiter = new(pg, peer, _shard.Reactor.NowNanos);
            if (isUrgent) { _waiting.Insert(0, waiter); } else { _waiting.Add(waiter); }
            Waiting = _waiting.Count;
            StandInLine();
            return false;
        }
        _hasPlace = false;
        Out++;
        Waiting = _waiting.Count;
        _pace.Begin(_shard.Reactor.NowNanos);
        return true;
    }

    /// <summary>Leader: notes that a follower has no place for a state transfer. The shard then asks it once in an
    /// election timeout, instead of once for each PG. It asks sooner if one has just succeeded there.</summary>
    /// <returns>False if the follower has refused the last one, too, or the pause is brief.</returns>
    public bool OnFollowerBusy(NodeId peer, long askedNanos)
    {
        bool isNews = !_busyUntil.ContainsKey(peer.Value);
        long timeout = _shard.Host.ElectionTimeoutNanos;
        bool isBrief = _doneAt.TryGetValue(peer.Value, out long done) && askedNanos - done < timeout;
        long until = _busyUntil[peer.Value] = askedNanos + (isBrief ? BriefNanos : timeout);
        AskAgainAsync(until).Start();
        return isNews && !isBrief;
    }

    private async ReactorTask AskAgainAsync(long atNanos)
    {
        await _shard.Reactor.Delay(long.Max(1, atNanos - _shard.Reactor.NowNanos));
        BeginWaiting();
    }

    /// <summary>Leader: notes that a state transfer has succeeded, which frees a place at the follower.</summary>
    public void OnFollowerDone(NodeId peer)
    {
        _doneAt[peer.Value] = _shard.Reactor.NowNanos;
        if (_busyUntil.Remove(peer.Value) && _waiting.Count > 0) { StandInLine(); }
    }

    public void EndOut()
    {
        Out--;
        _pace.End(_shard.Reactor.NowNanos);
        _placesOut.Return();
    }

    /// <summary>Follower: the same for an incoming state transfer. A leader that is refused asks again.</summary>
    public bool TryBeginIn(bool isUrgent)
    {
        if (!_placesIn.TryTake(isUrgent)) { return false; }
        In++;
        _pace.Begin(_shard.Reactor.NowNanos);
        return true;
    }

    public void EndIn()
    {
        In--;
        _pace.End(_shard.Reactor.NowNanos);
        _placesIn.Return();
    }

    public void OnClientOp(long nanos) => _pace.OnClientOp(nanos, _shard.Reactor.NowNanos);

    /// <summary>Waits until the given number of bytes may be copied.</summary>
    /// <param name="isUrgent">True = does not wait at all; others wait for it.</param>
    /// <param name="mayWait">Asked now and then; false ends the wait.</param>
    public async ReactorTask PayAsync(long bytes, bool isUrgent, Func<bool>? mayWait = null)
    {
        long wait = _pace.Take(bytes, _shard.Reactor.NowNanos, isUrgent);
        if (wait <= 0) { return; }
        Reached.Mark("osd: state transfer held back for clients");
        long until = _shard.Reactor.NowNanos + wait;
        for (; wait > 0 && mayWait?.Invoke() is not false; wait = until - _shard.Reactor.NowNanos)
        {
            await _shard.Reactor.Delay(mayWait is null ? wait : long.Min(wait, BriefNanos));
        }
    }

    /// <summary>Queues a count of what a follower lacks, behind those that were asked for before.</summary>
    public void Count(TransferBacklog lack)
    {
        _toCount.Enqueue(lack);
        if (!_isCounting) { CountAsync().Start(); }
    }

    private async ReactorTask CountAsync()
    {
        _isCounting = true;
        while (_toCount.TryDequeue(out TransferBacklog? next)) { await next.CountAsync(); }
        _isCounting = false;
    }

    /// <summary>Asks for one place for all waiting state transfers of this shard, so that shards take turns.</summary>
    private void StandInLine()
    {
        if (_isInLine) { return; }
        _isInLine = true;
        _placesOut.StandInLine(() => _shard.Reactor.Post(this));
    }

    /// <summary>Called when there is a place for the next state transfer that waits.</summary>
    void IRunnable.Run()
    {
        (_isInLine, _hasPlace) = (false, true);
        BeginWaiting();
    }

    /// <summary>Begins as many waiting state transfers as there are places. Those of busy followers stay in the
    /// list.</summary>
    private void BeginWaiting()
    {
        int at;
        while ((at = _waiting.FindIndex(waiter => !IsBusy(waiter.Peer) || IsForgotten(waiter))) >= 0)
        {
            _hasPlace = _hasPlace || _placesOut.TryTake(isUrgent: false);
            if (!_hasPlace) { break; }
            Waiter next = _waiting[at];
            _waiting.RemoveAt(at);
            if (!IsForgotten(next)) { next.Pg.Followers.OnNeedsStateTransfer(next.Peer, default); }
        }
        Waiting = _waiting.Count;
        if (_hasPlace)
        {
            _hasPlace = false;
            _placesOut.Return();
        }
        if (at >= 0) { StandInLine(); }
    }

    private bool IsBusy(NodeId peer) =>
        _busyUntil.TryGetValue(peer.Value, out long until) && _shard.Reactor.NowNanos < until;

    private bool IsForgotten(Waiter waiter) => waiter.AskedNanos < _shard.Reactor.NowNanos - ForgetNanos;
}
