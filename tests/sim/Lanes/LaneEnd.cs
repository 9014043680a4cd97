using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Rdma;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Lanes;

/// <summary>One end of a simulated lane: the product's <see cref="LaneState"/>, frame writer and frame reader, over two
/// queue pairs with delays of their own. Bytes of a direct part move only when it arrives.</summary>
internal sealed unsafe class LaneEnd : ILaneWire, ILaneReader, IFrameSink, IDisposable
{
    private const int StagingBytes = 65536;

    /// <summary>Each frame is a window of this.</summary>
    private static readonly byte[] Noise = MakeNoise();

    private readonly SimWorld _world;
    private readonly Prng _prng;
    private readonly BufferPool _sendPool = new([(4096, 64), (131072, 12), (524288, 3)], poison: true);
    private readonly BufferPool _receivePool = new([(4096, 4), (524288, 2)], poison: true);
    private readonly FrameReader _reader;
    private readonly Dictionary<int, nint> _slots = [];
    private readonly Queue<PayloadPart> _posted = [];
    private readonly Queue<(int At, int Body, int Payload)> _expected = [];
    private readonly byte[] _message = new byte[LaneLimits.MessageBytes];
    private readonly long[] _lastArrival = new long[2];
    private readonly long _longestDelay, _longestHold;
    private readonly int _lendable;
    private int _freeSends, _lent, _lastSlot;
    private bool _isRegistered, _isDirty;

    public LaneEnd(SimWorld world)
    {
        _world = world;
        _prng = world.Prng.Fork();
        State = new LaneState(this);
        _reader = new FrameReader(_receivePool, new LongBodies(1 << 20), StagingBytes, this);
        _freeSends = 1 + _prng.Below(100);
        _lendable = _prng.Below(80);
        _longestDelay = 1L << (10 + _prng.Below(10));
        _longestHold = 1L << (10 + _prng.Below(14));
        world.Schedule(Delay(), () => IfOpen(() => State.Begin(this, StagingBytes, world.Now)));
        world.Schedule(Delay() * 20, () =>
        {
            _isRegistered = true;
            State.Receive();
        });
    }

    public LaneState State { get; }

    public LaneEnd Peer { get; set; } = null!;

    public long Frames { get; private set; }

    /// <summary>True if the peer's frames have all arrived, and all buffers are back.</summary>
    public bool IsAtRest => _expected.Count == 0 && HoldsNothing;

    public bool HoldsNothing => _sendPool.Outstanding == 0 && _receivePool.Outstanding == 0 && _slots.Count == 0
        && (State.IsOpen || _lent == 0);

    /// <summary>Sends a frame of any size, if there are buffers for it.</summary>
    public void SendOne()
    {
        int at = _prng.Below(4096), bodyBytes = Size(_prng.Chance(50_000) ? 200_000 : 300);
        List<PayloadPart> parts = [];
        int payloadBytes = 0;
        for (int count = _prng.Below(6); count > 0; count--)
        {
            int length = Math.Min(NetLimits.MaxPayloadBytes - payloadBytes, _prng.Below(4) switch
            {
                0 => LaneLimits.DirectBytes - 1 + _prng.Below(3),
                1 => Size(300_000),
                _ => Size(4096),
            });
            if (length == 0 || _sendPool.TryRent(length) is not { } buffer) { break; }
            int offset = _prng.Below(buffer.Capacity - length + 1);
            Noise.AsSpan(at + payloadBytes, length).CopyTo(buffer.Span(offset, length));
            parts.Add(new PayloadPart(buffer, offset, length));
            payloadBytes += length;
        }
        if (FrameWriter.TrySend(State, null, FrameType.Control, Noise.AsSpan(at, bodyBytes), [.. parts], payloadBytes)
            is Errno.None)
        {
            Peer._expected.Enqueue((at, bodyBytes, payloadBytes));
        }
        foreach (PayloadPart part in parts) { part.Buffer.Release(); }
    }

    /// <summary>Loses the connection. The card goes on with what it has for a while.</summary>
    public void Lose()
    {
        State.Clear();
        _reader.Clear();
    }

    public void Dispose()
    {
        _sendPool.Dispose();
        _receivePool.Dispose();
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

    int ILaneReader.OnReceived(IFrameStream stream, ReadOnlySpan<byte> bytes) => _reader.Read(stream, bytes);

    void ILaneReader.OnFilled(IFrameStream stream) => _reader.OnFilled(stream);

    bool IFrameSink.Allows(FrameType type, int bodyBytes, int payloadBytes) => true;

    void IFrameSink.OnStarved() { }

    void IFrameSink.OnFrame(in Frame frame)
    {
        Require(_expected.TryDequeue(out (int At, int Body, int Payload) sent)
            && frame.Body.SequenceEqual(Noise.AsSpan(sent.At, sent.Body)) && frame.PayloadBytes == sent.Payload
            && (frame.Payload is null || frame.Payload.Span(0, sent.Payload).SequenceEqual(Noise.AsSpan(sent.At,
                sent.Payload))), "a frame is not the one that was sent");
        Frames++;
        if (frame.Payload is not { } payload) { return; }
        payload.Retain();
        _world.Schedule(_prng.Between(0, _longestHold), () =>
        {
            payload.Release();
            if (_reader.WantedBytes > 0) { _ = _reader.TryResume(State); }
        });
    }

    private static byte[] MakeNoise()
    {
        Prng prng = new(1);
        byte[] noise = new byte[NetLimits.MaxPayloadBytes + 4096];
        foreach (ref ulong word in MemoryMarshal.Cast<byte, ulong>(noise.AsSpan())) { word = prng.Next(); }
        return noise;
    }

    private static void Require(bool holds, string message)
    {
        if (!holds) { throw new SimFailure(message); }
    }

    private void IfOpen(Action action)
    {
        if (State.IsOpen) { action(); }
    }

    private int Size(int most) => _prng.Below(most + 1);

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
