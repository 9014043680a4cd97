using System;
using Fastblock.Native.Base;
using Fastblock.Native.Rdma;
using Fastblock.Native.Reactor;

namespace Fastblock.Net.Transport.Rdma;

/// <content>Requests and completions.</content>
internal sealed unsafe partial class RdmaLane : ILaneWire, IRunnable
{
    /// <summary>Maximum number of messages under way: one for each credit, and some notes.</summary>
    private const int MaxSends = LaneLimits.MaxCredits + 24;

    /// <summary>Parts are granted for one payload at a time.</summary>
    private const int MaxDirectReceives = NetLimits.MaxPayloadBytes / LaneLimits.DirectBytes;

    /// <summary>Ids of requests; that of a received message is its slot. To the first, the number of messages is
    /// added.</summary>
    private const ulong MessagesSent = 1UL << 32, PartSent = 2UL << 32, PartReceived = 3UL << 32;

    private readonly RingQueue<int> _sendSlots = new(MaxSends); // oldest first
    private readonly int[] _unposted = new int[MaxSends]; // lengths of the newest of them
    private int _unpostedCount;
    private bool _isDirty, _lacksSlot, _isEnqueued, _awaitsPool, _hasSent;

    /// <summary>True if messages are under way, and none has left since the last call.</summary>
    public bool CheckStuck()
    {
        bool isStuck = !_sendSlots.IsEmpty && !_hasSent;
        _hasSent = false;
        return isStuck;
    }

    /// <summary>Posts the slots that are free again, then the messages of this iteration with one call.</summary>
    /// <returns>True if more is waiting for a slot.</returns>
    public bool Flush()
    {
        _lacksSlot = false;
        if (_port is { IsOpen: true } && Succeeds(_port.PostReturned()) && _established == _pairs.Length
            && _owner.SendsOnLane)
        {
            State.Send();
            if (_unpostedCount > 0) { PostMessages(); }
        }
        return _isDirty = _lacksSlot && State.IsOpen;
    }

    public void SendLater()
    {
        if (!_isDirty) { _lanes.AddDirty(this); }
        _isDirty = true;
    }

    public void ReceiveLater()
    {
        if (!_isEnqueued) { _lanes.Reactor.Enqueue(this); }
        _isEnqueued = true;
    }

    void IRunnable.Run()
    {
        _isEnqueued = false;
        State.Receive();
    }

    void IRdmaHandler.OnCompletion(RdmaEndpoint endpoint, in Completion completion)
    {
        bool isMessage = completion.Id < MessagesSent;
        if (completion.Status != 0)
        {
            if (isMessage) { ((ILaneWire)this).ReturnSlot((int)completion.Id); }
            Fail(completion.Status == Completion.Flushed ? null
                : $"the card reports: {_lanes.Hub.Api.TextOf(completion.Status)}");
            return;
        }
        long now = _lanes.Reactor.NowNanos;
        if (isMessage)
        {
            int slot = (int)completion.Id;
            _lanes.Reactor.PolledBytes += completion.Bytes;
            State.OnMessage(slot, _port!.SegmentOf(slot).Address, completion.Bytes, now);
        }
        else if (completion.Id == PartReceived)
        {
            _lanes.Reactor.PolledBytes += completion.Bytes;
            State.OnDirectReceived(completion.Bytes, now);
        }
        else if (completion.Id == PartSent)
        {
            State.OnDirectSent();
        }
        else
        {
            _hasSent = true;
            for (ulong i = MessagesSent; i < completion.Id; i++) { _port!.ReturnSendSlot(_sendSlots.PopFront()); }
        }
    }

    Span<byte> ILaneWire.TryBeginMessage()
    {
        if (_sendSlots.Count == MaxSends
            || !_port!.TryTakeSendSlot(_owner.IsWithClient, _sendSlots.Count, out int slot))
        {
            _lacksSlot = true;
            return default;
        }
        _sendSlots.PushBack(slot);
        return new Span<byte>(_port.SegmentOf(slot).Address, LaneLimits.MessageBytes);
    }

    void ILaneWire.EndMessage(int bytes)
    {
        _unposted[_unpostedCount++] = bytes;
        _lanes.Counters.CopiedBytes += bytes;
    }

    void ILaneWire.ReturnSlot(int slot)
    {
        _port!.Return(slot);
        SendLater();
    }

    bool ILaneWire.CanSendDirect(in PayloadPart part) => TryDescribe(in part, out _);

    void ILaneWire.SendDirect(in PayloadPart part)
    {
        _ = TryDescribe(in part, out Segment segment);
        SendWork work = WorkFor(&segment);
        (work.Id, work.Flags) = (PartSent, SendWork.Signaled);
        _lanes.Counters.DirectBytes += part.Length;
        _ = Succeeds(_pairs[ForParts]!.PostSend(&work));
    }

    bool ILaneWire.TryReceiveDirect(in PayloadPart part)
    {
        if (TryDescribe(in part, out Segment segment))
        {
            return Succeeds(_pairs[ForParts]!.PostReceive(PartReceived, segment));
        }
        if (_port!.Pool.TakeFailure(part.Buffer) is { } failure)
        {
            _lanes.Refusal = failure;
            Fail(failure);
        }
        else if (!_awaitsPool)
        {
            _awaitsPool = true;
            _port.OnRegistered += OnPoolRegistered;
        }
        return false;
    }

    bool ILaneWire.TryBorrow() => _port!.TryBorrow(_owner.IsWithClient);

    void ILaneWire.Repay(int slots) => _port?.Repay(slots);

    void ILaneWire.End(Errno reason) => _owner.OnEnded(reason);

    private static SendWork WorkFor(Segment* segment) =>
        new() { Segments = segment, SegmentCount = 1, Opcode = SendWork.Send };

    private bool TryDescribe(in PayloadPart part, out Segment segment) =>
        _port!.Pool.TryDescribe(part.Buffer, part.Offset, part.Length, out segment);

    private void OnPoolRegistered()
    {
        _awaitsPool = false;
        ReceiveLater();
    }

    /// <summary>Only the last message asks for a completion, which stands for all.</summary>
    private void PostMessages()
    {
        int count = _unpostedCount;
        _unpostedCount = 0;
        SendWork* work = stackalloc SendWork[count];
        Segment* segments = stackalloc Segment[count];
        for (int i = 0; i < count; i++)
        {
            segments[i] = _port!.SegmentOf(_sendSlots[_sendSlots.Count - count + i], _unposted[i]);
            work[i] = WorkFor(&segments[i]);
            work[i].Id = MessagesSent;
            work[i].Next = i + 1 < count ? &work[i + 1] : null;
        }
        (work[count - 1].Id, work[count - 1].Flags) = (MessagesSent + (ulong)count, SendWork.Signaled);
        _ = Succeeds(_pairs[ForMessages]!.PostSend(work));
    }

    private bool Succeeds(Errno status)
    {
        if (status is not Errno.None) { Fail($"the card takes no request: {ErrnoText.Of(status)}"); }
        return status is Errno.None;
    }
}
