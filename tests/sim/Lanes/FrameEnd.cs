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

/// <summary>Sends frames on a simulated stream, and checks those that arrive. It holds their buffers for a while, so
/// that its small pool runs empty.</summary>
internal abstract class FrameEnd : IStreamReader, IFrameSink, IDisposable
{
    protected const int StagingBytes = 65536;

    /// <summary>Each frame is a window of this.</summary>
    private static readonly byte[] Noise = MakeNoise();

    private readonly SimWorld _world;
    private readonly BufferPool _sendPool = new([(4096, 64), (131072, 12), (524288, 3)], poison: true);
    private readonly BufferPool _receivePool = new([(4096, 4), (524288, 2)], poison: true);
    private readonly FrameReader _reader;
    private readonly Queue<(int At, int Body, int Payload)> _expected = [];

    protected FrameEnd(SimWorld world)
    {
        (_world, Prng) = (world, world.Prng.Fork());
        _reader = new FrameReader(_receivePool, new LongBodies(1 << 20), StagingBytes, this);
    }

    public long Frames { get; private set; }

    /// <summary>True if the peer's frames have all arrived.</summary>
    public bool HasAll => _expected.Count == 0;

    public bool HoldsNoBuffer => _sendPool.Outstanding == 0 && _receivePool.Outstanding == 0;

    public long LongestHoldNanos { get; set; }

    protected Prng Prng { get; }

    protected abstract IFrameStream Stream { get; }

    /// <summary>Sends a frame of any size, if there are buffers for it.</summary>
    public void SendTo(FrameEnd peer)
    {
        int at = Prng.Below(4096), bodyBytes = Size(Prng.Chance(50_000) ? 200_000 : 300);
        List<PayloadPart> parts = [];
        int payloadBytes = 0;
        for (int count = Prng.Below(6); count > 0; count--)
        {
            int length = Math.Min(NetLimits.MaxPayloadBytes - payloadBytes, Prng.Below(4) switch
            {
                0 => LaneLimits.DirectBytes - 1 + Prng.Below(3),
                1 => Size(300_000),
                _ => Size(4096),
            });
            if (length == 0 || _sendPool.TryRent(length) is not { } buffer) { break; }
            int offset = Prng.Below(buffer.Capacity - length + 1);
            Noise.AsSpan(at + payloadBytes, length).CopyTo(buffer.Span(offset, length));
            parts.Add(new PayloadPart(buffer, offset, length));
            payloadBytes += length;
        }
        if (FrameWriter.TrySend(Stream, null, FrameType.Control, Noise.AsSpan(at, bodyBytes), [.. parts], payloadBytes)
            is Errno.None)
        {
            peer._expected.Enqueue((at, bodyBytes, payloadBytes));
        }
        foreach (PayloadPart part in parts) { part.Buffer.Release(); }
    }

    /// <summary>Frees what the reader holds, after the end of the stream.</summary>
    protected void ClearReader() => _reader.Clear();

    public void Dispose()
    {
        _sendPool.Dispose();
        _receivePool.Dispose();
    }

    int IStreamReader.OnReceived(IFrameStream stream, ReadOnlySpan<byte> bytes) => _reader.Read(stream, bytes);

    void IStreamReader.OnFilled(IFrameStream stream) => _reader.OnFilled(stream);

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
        _world.Schedule(Prng.Between(0, LongestHoldNanos), () =>
        {
            payload.Release();
            if (_reader.WantedBytes > 0) { _ = _reader.TryResume(Stream); }
        });
    }

    private static byte[] MakeNoise()
    {
        Prng prng = new(1);
        byte[] noise = new byte[NetLimits.MaxPayloadBytes + 4096];
        foreach (ref ulong word in MemoryMarshal.Cast<byte, ulong>(noise.AsSpan())) { word = prng.Next(); }
        return noise;
    }

    protected static void Require(bool holds, string message)
    {
        if (!holds) { throw new SimFailure(message); }
    }

    private int Size(int most) => Prng.Below(most + 1);
}
