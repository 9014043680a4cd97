using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Rdma;
using Xunit;

namespace Fastblock.Tests.Unit.Rdma;

/// <summary>Goal: a peer that breaks a rule of the lane loses it, and keeps nothing. Method: messages made by hand. The
/// reader takes the first byte as the header of a payload of 64 KiB.</summary>
public sealed unsafe class LaneStateTests : ILaneWire, IStreamReader, IDisposable
{
    private const int PayloadBytes = 65536;

    private readonly BufferPool _pool = new([(PayloadBytes, 1)]);
    private readonly byte* _memory = (byte*)NativeMemory.AllocZeroed(100 * LaneLimits.MessageBytes);
    private readonly HashSet<int> _held = [];
    private readonly LaneState _lane;
    private Errno _end;
    private int _slots, _filled;

    public LaneStateTests()
    {
        _lane = new LaneState(this);
        _lane.Begin(this, 1024, 0);
    }

    [Fact]
    public void A_head_has_its_documented_bytes()
    {
        byte[] bytes = new byte[LaneHead.SizeBytes];
        new LaneHead(3, 2, true, 0x10002).Write(bytes);
        Assert.Equal([3, 2, 1, 0, 2, 0, 1, 0], bytes);
    }

    [Theory]
    [InlineData(new byte[] { })]
    [InlineData(new byte[] { 0, 0, 0, 0, 0, 0, 0 })]
    [InlineData(new byte[] { 65, 0, 0, 0, 0, 0, 0, 0 })] // more credits than there are
    [InlineData(new byte[] { 0, 1, 0, 0, 0, 0, 0, 0 })] // a grant without an ask
    [InlineData(new byte[] { 0, 0, 2, 0, 0, 0, 0, 0 })]
    [InlineData(new byte[] { 0, 0, 0, 1, 0, 0, 0, 0 })]
    [InlineData(new byte[] { 0, 0, 0, 0, 0, 128, 0, 0 })] // an ask outside of a payload
    [InlineData(new byte[] { 0, 0, 0, 0, 255, 127, 0, 0, 9 })] // too small
    [InlineData(new byte[] { 0, 0, 0, 0, 1, 0, 1, 0, 9 })] // larger than the payload
    [InlineData(new byte[] { 0, 0, 0, 0, 0, 0, 0, 128, 9 })] // negative
    public void A_wrong_head_ends_the_lane(byte[] message)
    {
        Arrive(message);
        Assert.Equal(Errno.Protocol, _end);
    }

    [Fact]
    public void Notes_take_no_credit_and_other_messages_do()
    {
        _lane.Pause();
        for (int i = 0; i < 50; i++) { Arrive(new byte[LaneHead.SizeBytes]); }
        for (int i = 0; i < LaneLimits.OwnCredits; i++) { Arrive(new byte[LaneHead.SizeBytes + 1]); }
        Assert.Equal((Errno.None, LaneLimits.OwnCredits), (_end, _held.Count));
        Arrive(new byte[LaneHead.SizeBytes + 1]);
        Assert.Equal(Errno.Protocol, _end);
    }

    [Theory]
    [InlineData(PayloadBytes, 1)]
    [InlineData(PayloadBytes - 1, 0)]
    public void A_part_that_is_shorter_than_its_ask_is_not_handed_up(int bytes, int filled)
    {
        Arrive([0, 0, 0, 0, 0, 0, 1, 0, 9]);
        _lane.OnDirectReceived(bytes, 0);
        Assert.Equal((filled, filled == 0 ? Errno.Protocol : Errno.None), (_filled, _end));
    }

    public void Dispose()
    {
        _lane.Dispose();
        (int Slots, int Buffers) kept = (_held.Count, _pool.Outstanding);
        _pool.Dispose();
        NativeMemory.Free(_memory);
        Assert.Equal((0, 0), kept);
    }

    Span<byte> ILaneWire.TryBeginMessage() => default;

    void ILaneWire.EndMessage(int bytes) { }

    void ILaneWire.ReturnSlot(int slot) => Assert.True(_held.Remove(slot));

    bool ILaneWire.CanSendDirect(in PayloadPart part) => false;

    void ILaneWire.SendDirect(in PayloadPart part) => Assert.Fail("nothing was asked");

    bool ILaneWire.TryReceiveDirect(in PayloadPart part) => true;

    bool ILaneWire.TryBorrow() => false;

    void ILaneWire.Repay(int slots) { }

    void ILaneWire.SendLater() { }

    void ILaneWire.ReceiveLater() { }

    void ILaneWire.End(Errno reason) => _end = reason;

    int IStreamReader.OnReceived(IFrameStream stream, ReadOnlySpan<byte> bytes)
    {
        PooledBuffer buffer = _pool.TryRent(PayloadBytes)!;
        stream.ReceiveInto(buffer, 0, PayloadBytes);
        buffer.Release();
        return 1;
    }

    void IStreamReader.OnFilled(IFrameStream stream) => _filled++;

    private void Arrive(byte[] message)
    {
        byte* slot = _memory + (_slots * LaneLimits.MessageBytes);
        message.CopyTo(new Span<byte>(slot, message.Length));
        _ = _held.Add(_slots);
        _lane.OnMessage(_slots++, slot, message.Length, 0);
    }
}
