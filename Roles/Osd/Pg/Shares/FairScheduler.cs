using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;

namespace Fastblock.Roles.Osd.Pg.Shares;

/// <summary>Shares a shard among images. Requests beyond the <see cref="WorkBound"/> wait here. The image with the
/// lowest <see cref="ImageShare.Use"/> has the next turn. docs/design/replication.md, "Fair shares".</summary>
internal sealed class FairScheduler(PgShard shard, long delayNanos) : TimerEntry, IRunnable
{
    /// <summary>Time between two comparisons of the images. Requests end a period; the timer does so only while some
    /// wait.</summary>
    private const long PeriodNanos = 25 * Units.NanosPerMilli;

    /// <summary>Waiting requests take at most this part of the buffers: 4 MiB, or 1,024 requests, of a usual pool.
    /// A link pauses if it finds no buffer.</summary>
    private const int PoolParts = 12;

    private readonly ShareTable _shares = new(shard.Map);
    private readonly WorkBound _bound = new() { DelayNanos = delayNanos };
    private readonly Stack<WaitingRequest> _free = new();

    // Each image with waiting requests is in one of these.
    private readonly PriorityQueue<ImageShare, double> _turns = new();
    private readonly RingQueue<ImageShare> _apart = new();

    private ImageId _lastImage;
    private long _sharedUntilNanos = long.MinValue;
    private long _period;
    private long _periodNanos;
    private long _load; // of the images that take turns
    private long _waitingBytes;
    private bool _isQueued;
    private bool _wantsSample;

    /// <summary>The request that its PG is looking at.</summary>
    private (ImageShare? Share, int Cost) _passing;

    /// <summary>Number of waiting requests.</summary>
    public int Waiting { get; private set; }

    /// <summary>The bound in small requests; 0 = none applies. Other threads may read it.</summary>
    public double Bound => _bound.Value is var value && double.IsFinite(value)
        && shard.Reactor.NowNanos < _sharedUntilNanos ? value / WorkBound.SmallCost : 0;

    public void Tune(long newDelayNanos)
    {
        _bound.DelayNanos = newDelayNanos;
        if (newDelayNanos > 0) { return; }
        _sharedUntilNanos = long.MinValue;
        _bound.Lift();
        RunSoon();
    }

    /// <summary>Passes a request to <see cref="PgShard.Dispatch"/> now or later, or refuses it for now.</summary>
    public void OnRequest(ClientLink link, in DataRequest request, PooledBuffer? payload)
    {
        long now = shard.Reactor.NowNanos;
        ImageId image = request.Heir == default ? request.Image : request.Heir;
        if (image != _lastImage)
        {
            if (_lastImage != default && _bound.DelayNanos > 0) { _sharedUntilNanos = now + ShareTable.ActiveNanos; }
            _lastImage = image;
        }
        if (now >= _sharedUntilNanos || request.Op is DataOp.OpenSession or DataOp.CloseSession or DataOp.Withdraw
            || (_shares.Find(image, link.Tenant) ?? _shares.Find(request.Image)) is not { } share)
        {
            shard.Dispatch(link, in request, payload);
            return;
        }
        share.AskedNanos = now;
        if (now - _periodNanos >= PeriodNanos) { EndPeriod(now); }
        if (share.Waiting.IsEmpty && HasRoom(share, WorkBound.CostOf(in request))
            && (share.IsApart || _turns.Count == 0))
        {
            Pass(share, link, in request, payload);
        }
        else { Hold(share, link, in request, payload); }
    }

    /// <summary>Charges an operation that a request begins. A request that is refused, forwarded or joined to its
    /// first attempt begins none, and so holds nothing.</summary>
    public ShareCharge Charge()
    {
        if (_passing is not ({ } share, int cost)) { return default; }
        _passing = default;
        share.OnBegun(cost);
        if (!share.IsApart) { _load += cost; }
        // The next busy request is judged, too. A read waits for a busy core before it arrives, where no clock sees it.
        bool isSample = share.IsBehind || _wantsSample;
        _wantsSample = share.IsBehind;
        return new ShareCharge(share, cost, _period, isSample);
    }

    /// <summary>Judges the latency of an operation that has done its work, before its charge is released.</summary>
    public void OnServed(in ShareCharge charge, bool isRead, long begunNanos)
    {
        if (!charge.IsSample || shard.Reactor.NowNanos >= _sharedUntilNanos) { return; }
        long load = Math.Max(_load, _shares.Busiest is { } busiest ? busiest.Load + busiest.Overdue : 0);
        _bound.OnSample(isRead, charge.Cost, begunNanos, shard.Reactor.NowNanos, load);
    }

    /// <summary>Ends a charge, unless it has ended.</summary>
    public void Release(ref ShareCharge charge)
    {
        if (charge.Share is not { } share) { return; }
        int freed = share.OnEnded(charge.Cost, _period - charge.Period);
        if (!share.IsApart) { _load -= freed; }
        charge = default;
        RunSoon();
    }

    /// <summary>Drops the waiting requests of a shard that answers no more.</summary>
    public void Stop()
    {
        while (_turns.TryDequeue(out ImageShare? share, out _) || _apart.TryPopFront(out share))
        {
            while (!share.Waiting.IsEmpty) { DropFirst(share); }
        }
        shard.Reactor.Disarm(this);
    }

    public override void OnTimer(long nowNanos)
    {
        if (nowNanos - _periodNanos >= PeriodNanos) { EndPeriod(nowNanos); }
        if (Waiting > 0) { shard.Reactor.Arm(this, _periodNanos + PeriodNanos); }
    }

    /// <summary>Passes waiting requests, as far as there is room.</summary>
    public void Run()
    {
        _isQueued = false;
        _bound.OnReached(shard.Reactor.NowNanos);
        for (int left = _apart.Count; left > 0 && _apart.TryPopFront(out ImageShare? share); left--)
        {
            while (!share.Waiting.IsEmpty && HasRoom(share, share.Waiting[0].Cost)) { PassFirst(share); }
            if (!share.Waiting.IsEmpty) { _apart.PushBack(share); }
        }
        while (_turns.TryPeek(out ImageShare? share, out _) && HasRoom(share, share.Waiting[0].Cost))
        {
            _ = _turns.Dequeue();
            PassFirst(share);
            if (!share.Waiting.IsEmpty) { Line(share); }
        }
    }

    private bool HasRoom(ImageShare share, int cost) =>
        share.IsApart ? _bound.AdmitsApart(share.Load, cost, _shares.ScaleOf(share))
            : _bound.Admits(_load, cost) && _bound.Admits(share.Load, cost, _shares.PartOf(share));

    private void Pass(ImageShare share, ClientLink link, in DataRequest request, PooledBuffer? payload)
    {
        _passing = (share, WorkBound.CostOf(in request));
        shard.Dispatch(link, in request, payload);
        _passing = default;
    }

    /// <summary>Lets a request wait if there is room for that. One part of the room stays free for another
    /// image.</summary>
    private void Hold(ImageShare share, ClientLink link, in DataRequest request, PooledBuffer? payload)
    {
        long room = shard.Reactor.Buffers.RegionBytes / PoolParts;
        int bytes = WaitingRequest.BytesOf(payload);
        if ((_waitingBytes + bytes > room || share.WaitingBytes >= room / (_turns.Count + _apart.Count + 1))
            && !Sabotage.Is(SabotageKind.SharedLinkPaused))
        {
            // An image that has nothing here would never get a turn.
            if (share.IsIdle) { Pass(share, link, in request, payload); } else { Refuse(link, in request); }
            return;
        }
        if (!_free.TryPop(out WaitingRequest? waiting)) { waiting = new WaitingRequest(); }
        waiting.Keep(link, in request, payload, shard.Reactor.NowNanos);
        if (share.Waiting.IsEmpty) { Line(share); }
        share.Waiting.PushBack(waiting);
        share.WaitingBytes += bytes;
        _waitingBytes += bytes;
        Waiting++;
        RunSoon(); // those before it may wait only for their own parts
        if (!IsArmed) { shard.Reactor.Arm(this, _periodNanos + PeriodNanos); }
    }

    private void Refuse(ClientLink link, in DataRequest request)
    {
        shard.Counters.ShareRefusals++;
        link.Answer(new DataReply
        {
            Tag = request.Tag,
            Status = DataStatus.Again,
            Flags = DataReplyFlags.Crowded,
            Pg = request.Pg,
            Epoch = shard.Map.Epoch,
        });
    }

    private void PassFirst(ImageShare share)
    {
        WaitingRequest first = share.Waiting[0];
        DataRequest request = first.Read();
        shard.Counters.ShareWait.Record(shard.Reactor.NowNanos - first.SinceNanos);
        // The repetition may have come over a new connection, and must keep the answer.
        if (!first.Link!.IsClosed) { Pass(share, first.Link, in request, first.Payload); }
        DropFirst(share);
    }

    private void DropFirst(ImageShare share)
    {
        WaitingRequest first = share.Waiting.PopFront();
        int bytes = WaitingRequest.BytesOf(first.Payload);
        share.WaitingBytes -= bytes;
        _waitingBytes -= bytes;
        Waiting--;
        first.Clear();
        _free.Push(first);
    }

    private void Line(ImageShare share)
    {
        if (share.IsApart) { _apart.PushBack(share); } else { _turns.Enqueue(share, share.Use); }
    }

    private void EndPeriod(long now)
    {
        if (now < _sharedUntilNanos && now - _periodNanos < ShareTable.ActiveNanos)
        {
            _bound.EndPeriod(_periodNanos, now, _shares.IsAnyBehind);
        }
        else { _bound.Lift(); }
        (_period, _periodNanos) = (_period + 1, now);
        _load = _shares.EndPeriod(now);
        _bound.GuardsLatency = _shares.IsAnyModest;
        while (_turns.TryDequeue(out ImageShare? share, out _)) { _apart.PushBack(share); } // their uses have changed
        for (int left = _apart.Count; left > 0; left--) { Line(_apart.PopFront()); }
        RunSoon();
    }

    /// <summary>Operations end deep inside their PGs, which must get no new request there.</summary>
    private void RunSoon()
    {
        if (Waiting == 0 || _isQueued) { return; }
        _isQueued = true;
        shard.Reactor.Enqueue(this);
    }
}
