using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Rdma;

namespace Fastblock.Net.Transport.Rdma;

/// <summary>The slots for messages that all lanes of a reactor share on one device. Of those in the receive queue,
/// three quarters are the lanes' own credits, an eighth is lent to busy lanes, and an eighth stays free for notes.
/// </summary>
internal sealed unsafe class RdmaPort
{
    private const int PostedAtOnce = 32;

    private readonly RdmaDevice _device;
    private readonly RdmaOptions _options;
    private readonly Stack<int> _freeSends;
    private readonly RingQueue<int> _returned = new(PostedAtOnce);
    private RdmaMemory? _memory; // slots to receive, then slots to send
    private bool _isPrepared;
    private int _freeLanes, _lendable;

    private RdmaPort(RdmaDevice device, RdmaOptions options)
    {
        _device = device;
        _options = options;
        _freeLanes = options.ReceiveSlots * 3 / 4 / LaneLimits.OwnCredits;
        _lendable = options.ReceiveSlots / 8;
        _freeSends = new Stack<int>(options.SendSlots);
        for (int i = 0; i < options.SendSlots; i++) { _freeSends.Push(options.ReceiveSlots + i); }
        device.OnStray = id =>
        {
            if (id < (ulong)options.ReceiveSlots) { Return((int)id); }
        };
        device.Pool.OnRegistered = () =>
        {
            Action? waiters = OnRegistered;
            OnRegistered = null;
            waiters?.Invoke();
        };
    }

    /// <summary>Called once, when the next registration of a piece of the pool has ended.</summary>
    public event Action? OnRegistered;

    /// <summary>True if slots can be posted.</summary>
    public bool IsOpen => _device.IsOpen;

    public PoolKeys Pool => _device.Pool;

    public static RdmaPort Of(RdmaDevice device, RdmaOptions options) =>
        (RdmaPort)(device.Tag ??= new RdmaPort(device, options));

    /// <summary>Makes the slots and the shared queue, unless that is done. A slow call.</summary>
    /// <returns>Null, or why it has failed.</returns>
    public string? Prepare()
    {
        if (_isPrepared) { return null; }
        string? whyNot = _device.CreateSharedQueue(_options.ReceiveSlots);
        long bytes = (long)(_options.ReceiveSlots + _options.SendSlots) * LaneLimits.MessageBytes;
        if (whyNot is not null || (_memory = _device.TryAllocate(bytes, out whyNot)) is null) { return whyNot; }
        for (int slot = 0; slot < _options.ReceiveSlots; slot++) { _returned.PushBack(slot); }
        _isPrepared = true;
        return null;
    }

    /// <summary>Takes the own credits of a further lane.</summary>
    public bool TryAddLane() => TryTake(ref _freeLanes);

    public void RemoveLane() => _freeLanes++;

    public bool TryBorrow() => TryTake(ref _lendable);

    public void Repay(int slots) => _lendable += slots;

    public bool TryTakeSendSlot(out int slot) => _freeSends.TryPop(out slot);

    public void ReturnSendSlot(int slot) => _freeSends.Push(slot);

    public Segment SegmentOf(int slot, int bytes = LaneLimits.MessageBytes) =>
        _memory!.SegmentAt((long)slot * LaneLimits.MessageBytes, bytes);

    /// <summary>Notes a slot of the receive queue for <see cref="PostReturned"/>.</summary>
    public void Return(int slot) => _returned.PushBack(slot);

    /// <summary>Posts the slots that are free again, many with one call.</summary>
    public Errno PostReturned() => _returned.IsEmpty ? Errno.None : PostAll();

    private static bool TryTake(ref int free)
    {
        if (free == 0) { return false; }
        free--;
        return true;
    }

    private Errno PostAll()
    {
        ReceiveWork* work = stackalloc ReceiveWork[PostedAtOnce];
        Segment* segments = stackalloc Segment[PostedAtOnce];
        Errno status = Errno.None;
        while (!_returned.IsEmpty && status is Errno.None)
        {
            int count = Math.Min(_returned.Count, PostedAtOnce);
            for (int i = 0; i < count; i++)
            {
                int slot = _returned.PopFront();
                segments[i] = SegmentOf(slot);
                work[i] = new ReceiveWork
                {
                    Id = (ulong)slot,
                    Next = i + 1 < count ? &work[i + 1] : null,
                    Segments = &segments[i],
                    SegmentCount = 1,
                };
            }
            status = _device.PostShared(work);
        }
        return status;
    }
}
