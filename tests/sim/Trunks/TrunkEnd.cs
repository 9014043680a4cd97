using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Trunks;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Trunks;

/// <summary>One end of a simulated trunk. Its stream moves bytes late, and in pieces of any size.</summary>
internal sealed class TrunkEnd : IFrameStream, ITrunkOwner, IDisposable
{
    private readonly SimWorld _world;
    private readonly Prng _prng;
    private readonly BufferPool _noBuffers = new([]);
    private readonly SendBatch _queue = new();
    private readonly Backlog _received = new();
    private PayloadPart? _into;
    private bool _isDirty;

    public TrunkEnd(SimWorld world, bool connects)
    {
        (_world, _prng) = (world, world.Prng.Fork());
        Reactor = new Reactor(0, new SimClock(world, 0, 0), _prng, new NullEventSource(), _noBuffers);
        Trunk = new Trunk(this, this, connects);
    }

    public Reactor Reactor { get; }

    public Trunk Trunk { get; }

    public Dictionary<Guid, Channel> Offered { get; } = [];

    public Errno? Reason { get; private set; }

    public bool IsOpen => Reason is null;

    public bool IsPaused => false;

    public long LastReceivedNanos => _world.Now;

    public int QueuedBytes => _queue.Bytes;

    /// <summary>Runs one iteration, and sends some of the queued bytes.</summary>
    /// <param name="peer">Null = the network takes nothing.</param>
    public void Step(TrunkEnd? peer)
    {
        if (Reason is { } reason)
        {
            Trunk.OnClosed(reason);
            _queue.Clear();
            _into?.Buffer.Release();
            _into = null;
        }
        _ = Reactor.RunOnce();
        _isDirty = _isDirty && Trunk.Send();
        if (peer is null || _queue.IsEmpty) { return; }
        for (int left = 1 + _prng.Below(1 << _prng.Below(21)); left > 0 && !_queue.IsEmpty;)
        {
            ReadOnlySpan<byte> next = _queue.Peek(out _);
            next = next[..Math.Min(left, next.Length)];
            peer._received.Add(next);
            _queue.Advance(next.Length);
            left -= next.Length;
        }
        peer.Receive();
    }

    public void SendLater(Trunk trunk) => _isDirty = true;

    public Channel? Claim(Guid ticket) => Offered.Remove(ticket, out Channel? channel) ? channel : null;

    public Errno HasRoomFor(long bytes) => !IsOpen ? Errno.NotConnected
        : QueuedBytes + bytes > NetLimits.MaxSendQueueBytes ? Errno.Again : Errno.None;

    public Errno TrySend(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, ReadOnlySpan<PayloadPart> parts)
    {
        Errno status = HasRoomFor(SendBatch.BytesOf(first, second, parts));
        if (status is Errno.None) { _queue.Add(first, second, parts); }
        return status;
    }

    public Span<byte> Reserve(int bytes) => _queue.Reserve(bytes);

    public void Close(Errno reason) => Reason ??= reason;

    public void Pause() => throw new InvalidOperationException("a trunk pauses its stream");

    public void Resume() => Pause();

    public void ReceiveInto(PooledBuffer buffer, int offset, int length)
    {
        buffer.Retain();
        _into = new PayloadPart(buffer, offset, length);
    }

    public void Dispose()
    {
        _queue.Dispose();
        _received.Dispose();
        _noBuffers.Dispose();
    }

    private void Receive()
    {
        if (_into is { } part)
        {
            if (_received.Bytes.Length < part.Length) { return; }
            _received.Bytes[..part.Length].CopyTo(part.Buffer.Span(part.Offset, part.Length));
            _received.Remove(part.Length);
            _into = null;
            Trunk.OnFilled();
            part.Buffer.Release();
        }
        _received.Remove(Trunk.Receive(_received.Bytes));
    }
}
