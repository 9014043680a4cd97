using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Net.Transport.Trunks;

/// <summary>The byte stream of one connection within a <see cref="Trunk"/>. At most a window of bytes is sent and not
/// consumed. So a paused channel can take all that arrives for it, and never holds its trunk up.</summary>
/// <param name="reactor">The owner's reactor, on the trunk's thread.</param>
internal sealed class Channel(Reactor reactor, IChannelOwner owner) : IFrameStream, IRunnable, IDisposable
{
    public const int WindowBytes = (int)Units.MiB;

    /// <summary>Consumed bytes from which credit is returned.</summary>
    private const int CreditBytes = WindowBytes / 4;

    /// <summary>Largest chunk that is sent. Channels take turns by chunks.</summary>
    private const int ChunkBytes = (int)(512 * Units.KiB);

    /// <summary>Bytes that are added at a time to the start of a frame, so that its payload is copied once.</summary>
    private const int TopUpBytes = 1024;

    /// <summary>Time without a turn after which a channel gives its buffers up on demand.</summary>
    private const long StalledNanos = 50 * Units.NanosPerMilli;

    private readonly Backlog _backlog = new();
    private SendBatch _gathering = new();
    private SendBatch _sending = new();
    private Trunk? _trunk;
    private IFrameStream? _filler; // the trunk's stream, while it receives into the buffer
    private int _credit = WindowBytes, _peerCredit = WindowBytes, _consumed;
    private PooledBuffer? _into;
    private int _intoOffset, _intoLeft;
    private long _sentNanos;
    private Errno _reason;
    private bool _isWaiting, _isDisposed;

    public uint Id { get; private set; }

    public bool IsOpen { get; private set; } = true;

    public bool IsPaused { get; private set; }

    public long LastReceivedNanos { get => _filler?.LastReceivedNanos ?? field; private set; }

    public int QueuedBytes => _gathering.Bytes + _sending.Bytes;

    /// <inheritdoc cref="SendBatch.CopiedBytes"/>
    public int CopiedBytes => _gathering.CopiedBytes + _sending.CopiedBytes;

    public Errno HasRoomFor(long bytes) => !IsOpen || _trunk is null ? Errno.NotConnected
        : QueuedBytes > 0 && QueuedBytes + bytes > NetLimits.MaxSendQueueBytes ? Errno.Again : Errno.None;

    public Errno TrySend(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, ReadOnlySpan<PayloadPart> parts)
    {
        Errno status = HasRoomFor(SendBatch.BytesOf(first, second, parts));
        if (status is not Errno.None) { return status; }
        if (QueuedBytes == 0) { _sentNanos = reactor.NowNanos; }
        _gathering.Add(first, second, parts);
        AwaitTurn();
        return Errno.None;
    }

    public Span<byte> Reserve(int bytes)
    {
        Span<byte> reserved = _gathering.Reserve(bytes);
        AwaitTurn();
        return reserved;
    }

    /// <summary>Copies what the peer does not take out of the pool, as the kernel would for a socket.</summary>
    public void YieldBuffers()
    {
        if (reactor.NowNanos - _sentNanos < StalledNanos) { return; }
        _sentNanos = reactor.NowNanos;
        _sending.CopyOut();
        _gathering.CopyOut();
    }

    public void Pause() => IsPaused = true;

    public void Resume()
    {
        if (IsPaused) { reactor.Enqueue(this); }
        IsPaused = false;
    }

    public void ReceiveInto(PooledBuffer buffer, int offset, int length)
    {
        Invariant.Require(_into is null && length > 0);
        buffer.Retain();
        (_into, _intoOffset, _intoLeft) = (buffer, offset, length);
    }

    public void Close(Errno reason)
    {
        if (!IsOpen) { return; }
        (IsOpen, _reason) = (false, reason);
        _trunk?.Remove(this);
        reactor.Enqueue(this);
    }

    /// <summary>Goes on after a pause, or reports the end.</summary>
    public void Run()
    {
        if (IsOpen) { _backlog.Remove(Feed(_backlog.Bytes)); }
        else if (!_isDisposed)
        {
            Dispose();
            owner.OnClosed(_reason);
        }
    }

    /// <summary>Gives memory and buffers back, and tells neither the trunk nor the owner.</summary>
    public void Dispose()
    {
        (IsOpen, _isDisposed) = (false, true);
        _gathering.Dispose();
        _sending.Dispose();
        _backlog.Dispose();
        _into?.Release();
        _into = null;
    }

    internal void Begin(Trunk trunk, uint id, long nowNanos)
    {
        reactor.CatchUp(nowNanos);
        (_trunk, Id, LastReceivedNanos) = (trunk, id, reactor.NowNanos);
        owner.OnOpened();
    }

    /// <summary>Moves one chunk to a stream that has room for it.</summary>
    internal void SendChunk(IFrameStream wire)
    {
        _isWaiting = false;
        if (!IsOpen) { return; }
        _sentNanos = reactor.NowNanos;
        int left = Math.Min(ChunkBytes, Math.Min(QueuedBytes, _credit));
        if (!Sabotage.Is(SabotageKind.WindowIgnored)) { _credit -= left; }
        new ChunkHead(ChunkKind.Data, Id, left).Write(wire.Reserve(ChunkHead.SizeBytes));
        while (left > 0)
        {
            if (_sending.IsEmpty) { (_gathering, _sending) = (_sending, _gathering); }
            ReadOnlySpan<byte> next = _sending.Peek(out PayloadPart part);
            int take = Math.Min(left, next.Length);
            if (part.Length == 0) { next[..take].CopyTo(wire.Reserve(take)); }
            else { Invariant.Require(wire.TrySend(default, default, [part with { Length = take }]) is Errno.None); }
            _sending.Advance(take);
            left -= take;
        }
        AwaitTurn();
    }

    /// <returns>False if the peer returns more than it has got.</returns>
    internal bool TryTakeCredit(int bytes)
    {
        _credit += bytes;
        AwaitTurn();
        return _credit <= WindowBytes;
    }

    /// <returns>False if the peer has no credit for a chunk of this size.</returns>
    internal bool TryAdmit(int bytes) => (_peerCredit -= bytes) >= 0;

    internal void Receive(ReadOnlySpan<byte> bytes, long nowNanos)
    {
        reactor.CatchUp(nowNanos);
        LastReceivedNanos = reactor.NowNanos;
        while (IsOpen && !bytes.IsEmpty && !_backlog.Bytes.IsEmpty && !Sabotage.Is(SabotageKind.BacklogOvertaken))
        {
            int take = IsPaused ? bytes.Length : Math.Min(bytes.Length, TopUpBytes);
            _backlog.Add(bytes[..take]);
            _backlog.Remove(Feed(_backlog.Bytes));
            bytes = bytes[take..];
        }
        bytes = bytes[Feed(bytes)..];
        if (IsOpen && !bytes.IsEmpty) { _backlog.Add(bytes); }
    }

    /// <summary>Lets the stream fill the reader's buffer, if one waits, with the rest of a chunk.</summary>
    /// <returns>Number of bytes for <see cref="OnDirect"/>; 0 = none.</returns>
    internal int ReceiveDirect(IFrameStream wire, int arrivingBytes)
    {
        if (_into is null || IsPaused || !_backlog.Bytes.IsEmpty) { return 0; }
        int bytes = Math.Min(arrivingBytes, _intoLeft);
        (_filler = wire).ReceiveInto(_into, _intoOffset, bytes);
        return bytes;
    }

    internal void OnDirect(int bytes, long nowNanos)
    {
        reactor.CatchUp(nowNanos);
        (_filler, LastReceivedNanos) = (null, reactor.NowNanos);
        Advance(_into!, bytes);
        OnConsumed(bytes);
    }

    private void AwaitTurn()
    {
        if (_isWaiting || _credit == 0 || QueuedBytes == 0) { return; }
        _isWaiting = true;
        _trunk!.AddWaiting(this);
    }

    /// <returns>Number of bytes that the owner has consumed.</returns>
    private int Feed(ReadOnlySpan<byte> bytes)
    {
        int done = 0;
        while (done < bytes.Length && IsOpen && !IsPaused)
        {
            int used = _into is null ? owner.OnReceived(this, bytes[done..]) : Fill(_into, bytes[done..]);
            if (used == 0 && _into is null) { break; }
            done += used;
        }
        OnConsumed(done);
        return done;
    }

    private void OnConsumed(int bytes)
    {
        _consumed += bytes;
        if (_consumed < CreditBytes || !IsOpen) { return; }
        _trunk!.Tell(new ChunkHead(ChunkKind.Credit, Id, _consumed));
        (_peerCredit, _consumed) = (_peerCredit + _consumed, 0);
    }

    private int Fill(PooledBuffer buffer, ReadOnlySpan<byte> bytes)
    {
        int take = Math.Min(bytes.Length, _intoLeft);
        bytes[..take].CopyTo(buffer.Span(_intoOffset, take));
        Advance(buffer, take);
        return take;
    }

    private void Advance(PooledBuffer buffer, int bytes)
    {
        (_intoOffset, _intoLeft) = (_intoOffset + bytes, _intoLeft - bytes);
        if (_intoLeft > 0) { return; }
        _into = null;
        owner.OnFilled(this);
        buffer.Release();
    }
}
