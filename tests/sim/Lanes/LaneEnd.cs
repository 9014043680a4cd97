using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Rdma;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Lanes;

/// <summary>One end of a simulated lane: the product's <see cref="LaneState"/>, frame writer and frame reader, over two
/// queue pairs with delays of their own. Bytes of a direct part move only when it arrives.</summary>
internal sealed unsafe class LaneEnd : FrameEnd, ILaneWire
{
    private readonly SimWorld _world;
    private readonly Prng _prng;
    private readonly Dictionary<int, nint> _slots = [];
    private readonly Queue<PayloadPart> _posted = [];
    private readonly byte[] _message = new byte[LaneLimits.MessageBytes];
    private readonly long[] _lastArrival = new long[2];
    private readonly long _longestDelay;
    private readonly int _lendable;
    private int _freeSends, _lent, _lastSlot;
    private bool _isRegistered, _isDirty;

    public LaneEnd(SimWorld world) : base(world)
    {
        _world = world;
        _prng = Prng;
        State = new LaneState(this);
        _freeSends = 1 + _prng.Below(100);
        _lendable = _prng.Below(80);
        _longestDelay = 1L << (10 + _prng.Below(10));
        LongestHoldNanos = 1L << (10 + _prng.Below(14));
        world.Schedule(Delay(), () => IfOpen(() => State.Begin(this, StagingBytes, world.Now)));
        world.Schedule(Delay() * 20, () =>
        {
            _isRegistered = true;
            State.Receive();
        });
    }

    public LaneState State { get; }

    public LaneEnd Peer { get; set; } = null!;

    /// <summary>True if the peer's frames have all arrived, and all buffers are back.</summary>
    public bool IsAtRest => HasAll && HoldsNothing;

    public bool HoldsNothing => HoldsNoBuffer && _slots.Count == 0 && (State.IsOpen || _lent == 0);

    protected override IFrameStream Stream => State;

    public void SendOne() => SendTo(Peer);

    /// <summary>Loses the connection. The card goes on with what it has for a while.</summary>
    public void Lose()
    {
        State.Clear();
        ClearReader();
    }

    Span<byte> ILaneWire.TryBeginMessage() => _freeSends == 0 ? default : _message;

    void ILaneWire.EndMessage(int bytes)
    {
        _freeSends--;
        byte[] message = _message[..bytes];
        InOrder(0, () =>
        {
            Peer.OnMessage(message);
            _freeSends++;
            SendLater();
        });
    }

    void ILaneWire.ReturnSlot(int slot)
    {
        Require(_slots.Remove(slot, out nint memory), "a slot is returned twice");
        NativeMemory.Free((void*)memory);
    }

    bool ILaneWire.CanSendDirect(in PayloadPart part) => _isRegistered;

    void ILaneWire.SendDirect(in PayloadPart part)
    {
        PayloadPart from = part;
        InOrder(1, () =>
        {
            Require(Peer._posted.TryDequeue(out PayloadPart to) && to.Length == from.Length, "a part finds no buffer");
            Require(from.Buffer.References > 0 && to.Buffer.References > 0, "the card uses a buffer that is free");
            from.Buffer.Span(from.Offset, from.Length).CopyTo(to.Buffer.Span(to.Offset, to.Length));
            Peer.State.OnDirectReceived(from.Length, _world.Now);
            State.OnDirectSent();
        });
    }

    bool ILaneWire.TryReceiveDirect(in PayloadPart part)
    {
        if (_isRegistered) { _posted.Enqueue(part); }
        Require(_posted.Count <= NetLimits.MaxPayloadBytes / LaneLimits.DirectBytes, "a receive queue overflows");
        return _isRegistered;
    }

    bool ILaneWire.TryBorrow()
    {
        if (_lent == _lendable) { return false; }
        _lent++;
        return true;
    }

    void ILaneWire.Repay(int slots) => _lent -= slots;

    public void SendLater()
    {
        if (_isDirty) { return; }
        _isDirty = true;
        _world.Schedule(0, () =>
        {
            _isDirty = false;
            State.Send();
        });
    }

    void ILaneWire.ReceiveLater() => _world.Schedule(0, State.Receive);

    void ILaneWire.End(Errno reason) => throw new SimFailure($"a lane has ended by itself: {reason}");

    private void IfOpen(Action action)
    {
        if (State.IsOpen) { action(); }
    }

    private long Delay() => _prng.Between(1, _longestDelay);

    private void InOrder(int queuePair, Action arrive)
    {
        _lastArrival[queuePair] = Math.Max(_lastArrival[queuePair] + 1, _world.Now + Delay());
        _world.Schedule(_lastArrival[queuePair] - _world.Now, arrive);
    }

    private void OnMessage(byte[] message)
    {
        byte* memory = (byte*)NativeMemory.Alloc((nuint)message.Length);
        message.CopyTo(new Span<byte>(memory, message.Length));
        _slots.Add(++_lastSlot, (nint)memory);
        State.OnMessage(_lastSlot, memory, message.Length, _world.Now);
        Require(_slots.Count <= LaneLimits.OwnCredits + _lent, "a lane keeps more slots than it has credits");
    }
}
