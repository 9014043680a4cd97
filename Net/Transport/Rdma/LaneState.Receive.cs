using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Net.Transport.Rdma;

/// <content>The receiving side. The reader gets bytes where they have arrived. Only the start of a frame that lies
/// across messages is gathered first.</content>
internal sealed unsafe partial class LaneState
{
    /// <summary>Number of credits that a peer is lent each time that it runs short.</summary>
    private const int LentAtOnce = 8;

    /// <summary>Number of messages without a shortage after which each further one takes a lent credit back.</summary>
    private const int CalmMessages = 256;

    /// <summary>Pause that counts as so many messages. So the pings of an idle lane bring its credits back.</summary>
    private const long CalmNanos = 100 * Units.NanosPerMilli;

    private readonly RingQueue<Arrival> _arrivals = new();
    private IStreamReader? _reader;
    private byte* _staging;
    private int _stagingBytes, _stagedFrom, _stagedBytes;
    private PooledBuffer? _into;
    private int _intoOffset, _intoLeft;
    private int _directs, _directBytes; // posted, and not received yet
    private int _peerCredits = LaneLimits.OwnCredits;
    private int _creditsOwed, _grantsOwed;
    private int _lent, _calm;

    /// <summary>What is left of a message.</summary>
    private struct Arrival
    {
        public byte* Bytes;
        public int Length;
        public int AskBytes;
        public int Slot;
    }

    public bool IsPaused { get; private set; }

    public long LastReceivedNanos { get; private set; }

    private bool IsNoteDue =>
        _grantsOwed > 0 || (_creditsOwed > 0 && _peerCredits <= (LaneLimits.OwnCredits + _lent) / 2);

    /// <summary>Begins to offer bytes, in the next run phase. Until then messages wait.</summary>
    /// <param name="stagingBytes">Maximum number of bytes that the reader waits for before it consumes any.</param>
    public void Begin(IStreamReader reader, int stagingBytes, long nowNanos)
    {
        _reader = reader;
        _stagingBytes = stagingBytes;
        _staging = (byte*)NativeMemory.Alloc((nuint)stagingBytes);
        LastReceivedNanos = nowNanos;
        wire.ReceiveLater();
    }

    public void Pause() => IsPaused = true;

    public void Resume()
    {
        if (!IsPaused) { return; }
        IsPaused = false;
        wire.ReceiveLater();
    }

    public void ReceiveInto(PooledBuffer buffer, int offset, int length)
    {
        Invariant.Require(_into is null && length > 0 && offset >= 0 && length <= buffer.Capacity - offset);
        buffer.Retain();
        (_into, _intoOffset, _intoLeft) = (buffer, offset, length);
    }

    /// <summary>Takes a message, whose slot is this object's until it returns it.</summary>
    public void OnMessage(int slot, byte* message, int length, long nowNanos)
    {
        LaneHead head = default;
        bool isValid = IsOpen && LaneHead.TryRead(new ReadOnlySpan<byte>(message, length), out head)
            && TryTakeCreditsAndGrants(in head);
        bool isNote = length == LaneHead.SizeBytes && head.AskBytes == 0;
        if (isValid && !isNote && --_peerCredits >= 0)
        {
            if (nowNanos - LastReceivedNanos > CalmNanos) { _calm = CalmMessages; }
            LastReceivedNanos = nowNanos;
            if (head.IsShort) { Lend(); }
            _arrivals.PushBack(new Arrival
            {
                Bytes = message + LaneHead.SizeBytes,
                Length = length - LaneHead.SizeBytes,
                AskBytes = head.AskBytes,
                Slot = slot,
            });
            Receive();
            return;
        }
        wire.ReturnSlot(slot);
        if (!isValid || !isNote) { Close(Errno.Protocol); }
    }

    /// <summary>Notes that the oldest posted part has been received.</summary>
    public void OnDirectReceived(int bytes, long nowNanos)
    {
        LastReceivedNanos = nowNanos;
        _directBytes -= bytes;
        // No part is longer than its buffer. A shorter one would leave old contents of the buffer in the payload.
        if (--_directs == 0 && _directBytes != 0) { Close(Errno.Protocol); }
        Receive();
    }

    /// <summary>Feeds the reader until it wants more than has arrived.</summary>
    public void Receive()
    {
        while (_reader is not null && IsOpen && !IsPaused && (_into is null ? FeedReader() : FillBuffer())) { }
        if (IsOpen && IsNoteDue) { wire.SendLater(); }
    }

    private void Lend()
    {
        _calm = 0;
        int most = Math.Min(_lent + LentAtOnce, LaneLimits.MaxCredits - LaneLimits.OwnCredits);
        while (_lent < most && wire.TryBorrow())
        {
            _lent++;
            _creditsOwed++;
        }
    }

    /// <returns>False if nothing can be done until more has arrived.</returns>
    private bool FeedReader()
    {
        bool isStaged = _stagedBytes > 0;
        if (!isStaged && !HasArrivedBytes()) { return false; }
        int consumed = _reader!.OnReceived(this, isStaged ? new(_staging + _stagedFrom, _stagedBytes)
            : new ReadOnlySpan<byte>(_arrivals[0].Bytes, _arrivals[0].Length));
        if (isStaged) { Unstage(consumed); }
        else { Consume(consumed); }
        return consumed > 0 || _into is not null || (IsOpen && !IsPaused && TryStage());
    }

    /// <summary>True if bytes come next. An ask is wrong here: it stands for a part of a payload.</summary>
    private bool HasArrivedBytes()
    {
        if (_arrivals.IsEmpty) { return false; }
        if (_arrivals[0].Length == 0) { Close(Errno.Protocol); }
        return IsOpen;
    }

    /// <summary>Adds the next message to the bytes of which the reader wants more.</summary>
    private bool TryStage()
    {
        if (!HasArrivedBytes()) { return false; }
        Buffer.MemoryCopy(_staging + _stagedFrom, _staging, _stagingBytes, _stagedBytes);
        _stagedFrom = 0;
        int take = Math.Min(_arrivals[0].Length, _stagingBytes - _stagedBytes);
        if (take == 0) { Close(Errno.Protocol); } // the reader waits for more than it may
        NativeMemory.Copy(_arrivals[0].Bytes, _staging + _stagedBytes, (nuint)take);
        _stagedBytes += take;
        Consume(take);
        return true;
    }

    /// <inheritdoc cref="FeedReader"/>
    private bool FillBuffer()
    {
        if (_intoLeft == 0)
        {
            if (_directs > 0 && !Sabotage.Is(SabotageKind.DirectPartNotAwaited)) { return false; }
            PooledBuffer filled = _into!;
            _into = null;
            _reader!.OnFilled(this);
            filled.Release();
        }
        else if (_stagedBytes > 0) { Unstage(CopyInto(_staging + _stagedFrom, _stagedBytes)); }
        else if (_arrivals.IsEmpty) { return false; }
        else if (_arrivals[0].Length > 0) { Consume(CopyInto(_arrivals[0].Bytes, _arrivals[0].Length)); }
        else { return TryGrant(_arrivals[0].AskBytes); }
        return true;
    }

    private int CopyInto(byte* from, int length)
    {
        int take = Math.Min(length, _intoLeft);
        NativeMemory.Copy(from, _into!.Pointer + _intoOffset, (nuint)take);
        _intoOffset += take;
        _intoLeft -= take;
        return take;
    }

    private bool TryGrant(int bytes)
    {
        if (bytes > _intoLeft) { Close(Errno.Protocol); }
        if (!IsOpen || !wire.TryReceiveDirect(new PayloadPart(_into!, _intoOffset, bytes))) { return false; }
        _intoOffset += bytes;
        _intoLeft -= bytes;
        _directs++;
        _directBytes += bytes;
        // A peer that sends its parts without waiting for their grants must not let this grow.
        if (++_grantsOwed > LaneLimits.MaxAsks) { Close(Errno.Protocol); }
        _arrivals[0].AskBytes = 0;
        Consume(0);
        return true;
    }

    private void Unstage(int bytes)
    {
        _stagedFrom += bytes;
        _stagedBytes -= bytes;
    }

    /// <summary>Passes bytes of the oldest message. At its end, the peer gets the credit back.</summary>
    private void Consume(int bytes)
    {
        ref Arrival arrival = ref _arrivals[0];
        arrival.Bytes += bytes;
        arrival.Length -= bytes;
        if (arrival.Length > 0 || arrival.AskBytes > 0) { return; }
        wire.ReturnSlot(_arrivals.PopFront().Slot);
        if (_lent > 0 && ++_calm > CalmMessages)
        {
            _lent--;
            wire.Repay(1);
        }
        else
        {
            _creditsOwed++;
        }
    }

    private void ClearReceiver()
    {
        while (!_arrivals.IsEmpty) { wire.ReturnSlot(_arrivals.PopFront().Slot); }
        wire.Repay(_lent);
        _lent = 0;
        NativeMemory.Free(_staging);
        _staging = null;
        if (_directs > 0) { return; }
        _into?.Release();
        _into = null;
    }
}
