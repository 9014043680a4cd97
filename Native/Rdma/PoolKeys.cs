using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Native.Rdma;

/// <summary>Registers the reactor's pool with a device, piece by piece when it is first used. Registered memory is
/// locked, and front ends touch only a small part of their pools. A piece reaches into the next by the size of the
/// largest buffer, so each buffer lies within one.</summary>
internal sealed unsafe class PoolKeys
{
    private const long PieceBytes = 16 * Units.MiB;

    private readonly RdmaHub _hub;
    private readonly RdmaDevice _device;
    private readonly BufferPool _pool;
    private readonly RdmaMemory?[] _pieces;
    private readonly bool[] _isAsked;
    private readonly string?[] _failures;

    internal PoolKeys(RdmaHub hub, RdmaDevice device)
    {
        _hub = hub;
        _device = device;
        _pool = hub.Reactor.Buffers;
        _pieces = new RdmaMemory?[(_pool.RegionBytes + PieceBytes - 1) / PieceBytes];
        _isAsked = new bool[_pieces.Length];
        _failures = new string?[_pieces.Length];
    }

    /// <summary>Called when a registration has ended, in success or failure.</summary>
    public Action? OnRegistered { get; set; }

    /// <summary>Returns why the piece with a buffer of the pool could not be registered; null = it has not failed. Its
    /// next use tries again.</summary>
    public string? TakeFailure(PooledBuffer buffer)
    {
        int piece = PieceOf(buffer);
        if (_failures[piece] is not { } failure) { return null; }
        (_failures[piece], _isAsked[piece]) = (null, false);
        return failure;
    }

    /// <summary>True for a buffer of the pool. Others, such as those in a guest's memory, never get a key.</summary>
    public bool Holds(PooledBuffer buffer) =>
        buffer.Pointer >= _pool.Region && buffer.Pointer < _pool.Region + _pool.RegionBytes;

    /// <summary>Describes a part of a buffer for a request. The device must be open.</summary>
    /// <returns>False if the buffer has no key. If it is one of the pool, its registration has begun.</returns>
    public bool TryDescribe(PooledBuffer buffer, int offset, int length, out Segment segment)
    {
        segment = default;
        if (!Holds(buffer)) { return false; }
        int piece = PieceOf(buffer);
        if (_pieces[piece] is not { } memory)
        {
            if (!_isAsked[piece]) { Register(piece); }
            return false;
        }
        segment = memory.SegmentAt(buffer.Pointer + offset - memory.Start, length);
        return true;
    }

    private int PieceOf(PooledBuffer buffer) => (int)((buffer.Pointer - _pool.Region) / PieceBytes);

    private void Register(int piece)
    {
        _isAsked[piece] = true;
        long start = piece * PieceBytes;
        long bytes = Math.Min(PieceBytes + _pool.LargestBytes, _pool.RegionBytes - start);
        RdmaMemory? memory = null;
        _hub.Calls.Add(() =>
        {
            memory = _device.TryRegister(_pool.Region + start, bytes, isOwn: false, out string? whyNot);
            return whyNot;
        }, failure =>
        {
            (_pieces[piece], _failures[piece]) = (memory, failure);
            OnRegistered?.Invoke();
        }, isUrgent: true);
    }
}
