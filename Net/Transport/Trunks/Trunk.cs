using System;
using System.Collections.Generic;
using Fastblock.Native.Base;

namespace Fastblock.Net.Transport.Trunks;

/// <summary>Carries the connections between two threads as <see cref="Channel"/>s of one stream, so that they share
/// sends and receives. It has no I/O and no keys: each connection protects its own frames. The stream is never paused.
/// See docs/design/runtime.md, "Trunks".</summary>
/// <param name="connects">True on the side that opens the channels.</param>
internal sealed class Trunk(IFrameStream wire, ITrunkOwner owner, bool connects)
{
    public const int TicketBytes = 16;

    /// <summary>Ticks after which a trunk ends if its peer is silent, or opens no channel.</summary>
    public const int SilentTicks = 5;

    /// <summary>Ticks after which a trunk ends if its peer takes no bytes, which hold buffers.</summary>
    public const int StuckTicks = 30;

    /// <summary>Queued bytes from which channels wait for their turn.</summary>
    private const int FullBytes = (int)Units.MiB;

    private readonly SortedList<uint, Channel> _channels = [];
    private readonly RingQueue<Channel> _waiting = new();
    private uint _lastId;
    private Channel? _receiver; // of the chunk that is arriving; null = a closed channel
    private int _arrivingBytes;
    private int _directBytes; // that the stream puts straight into a buffer
    private long _seenNanos = wire.LastReceivedNanos;
    private int _silentTicks, _emptyTicks, _stuckTicks;

    /// <summary>Bytes that the stream would hold if it had sent none since the last tick.</summary>
    private long _offeredBytes;
    private bool _isDirty;

    /// <summary>False if a new connection is better off with its own socket, which has just worked.</summary>
    public bool TakesChannels => wire.IsOpen && _silentTicks <= 2 && _stuckTicks <= 2 && _lastId < uint.MaxValue;

    public void Open(Channel channel, Guid ticket)
    {
        Invariant.Require(connects);
        Tell(new ChunkHead(ChunkKind.Open, ++_lastId, TicketBytes), ticket.ToByteArray(bigEndian: true));
        Add(channel);
    }

    /// <returns>Number of consumed bytes. The rest is an incomplete head or ticket.</returns>
    public int Receive(ReadOnlySpan<byte> bytes)
    {
        _silentTicks = 0;
        int done = 0;
        while (wire.IsOpen && done < bytes.Length)
        {
            int used = _arrivingBytes > 0 ? TakeData(bytes[done..]) : TakeHead(bytes[done..]);
            if (used == 0) { break; }
            done += used;
        }
        if (_arrivingBytes > 0 && wire.IsOpen) { _directBytes = _receiver?.ReceiveDirect(wire, _arrivingBytes) ?? 0; }
        return done;
    }

    /// <inheritdoc cref="IStreamReader.OnFilled"/>
    public void OnFilled()
    {
        int bytes = _directBytes;
        (_arrivingBytes, _directBytes) = (_arrivingBytes - bytes, 0);
        _receiver?.OnDirect(bytes, wire.LastReceivedNanos);
    }

    /// <summary>Moves the channels' bytes to the stream, as far as that has room.</summary>
    /// <returns>True if the call must be repeated after the stream has sent some.</returns>
    public bool Send()
    {
        int before = wire.QueuedBytes;
        while (wire.IsOpen && wire.QueuedBytes < FullBytes && _waiting.TryPopFront(out Channel? channel))
        {
            channel.SendChunk(wire);
        }
        _offeredBytes += wire.QueuedBytes - before;
        return _isDirty = wire.IsOpen && !_waiting.IsEmpty;
    }

    /// <summary>Called every second. Counts calls, so that a pause of this process is not blamed on the peer.</summary>
    public void Tick()
    {
        if (_directBytes > 0 && wire.LastReceivedNanos != _seenNanos) { _silentTicks = 0; }
        _seenNanos = wire.LastReceivedNanos;
        _emptyTicks = _channels.Count == 0 ? _emptyTicks + 1 : 0;
        _stuckTicks = wire.QueuedBytes > 0 && wire.QueuedBytes == _offeredBytes ? _stuckTicks + 1 : 0;
        _offeredBytes = wire.QueuedBytes;
        if (++_silentTicks > SilentTicks || _stuckTicks > StuckTicks) { wire.Close(Errno.TimedOut); }
        else if (_emptyTicks > (connects ? 0 : SilentTicks)) { wire.Close(Errno.ShutDown); }
        else { Tell(new ChunkHead(ChunkKind.Ping, 0)); }
    }

    /// <summary>Ends all channels, after the stream has ended.</summary>
    public void OnClosed(Errno reason)
    {
        while (_channels.Count > 0) { _channels.GetValueAtIndex(_channels.Count - 1).Close(reason); }
    }

    internal void AddWaiting(Channel channel)
    {
        _waiting.PushBack(channel);
        if (!_isDirty) { owner.SendLater(this); }
        _isDirty = true;
    }

    internal void Remove(Channel channel)
    {
        if (_receiver == channel) { _receiver = null; }
        if (_channels.Remove(channel.Id)) { Tell(new ChunkHead(ChunkKind.Close, channel.Id)); }
    }

    /// <summary>Sends a chunk that needs neither credit nor a turn.</summary>
    internal void Tell(ChunkHead head, ReadOnlySpan<byte> rest = default)
    {
        Span<byte> bytes = stackalloc byte[ChunkHead.SizeBytes];
        head.Write(bytes);
        _offeredBytes += bytes.Length + rest.Length;
        if (wire.TrySend(bytes, rest, default) is Errno.Again) { wire.Close(Errno.NoBuffers); }
    }

    private void Add(Channel channel)
    {
        _channels.Add(_lastId, channel);
        _emptyTicks = 0;
        channel.Begin(this, _lastId, wire.LastReceivedNanos);
    }

    private int TakeData(ReadOnlySpan<byte> bytes)
    {
        int take = Math.Min(bytes.Length, _arrivingBytes);
        _arrivingBytes -= take;
        _receiver?.Receive(bytes[..take], wire.LastReceivedNanos);
        return take;
    }

    private int TakeHead(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < ChunkHead.SizeBytes) { return 0; }
        ChunkHead head = ChunkHead.Read(bytes);
        int whole = ChunkHead.SizeBytes + (head.Kind is ChunkKind.Open ? TicketBytes : 0);
        if (bytes.Length < whole) { return 0; }
        if (!TryTake(head, bytes[ChunkHead.SizeBytes..whole])) { wire.Close(Errno.Protocol); }
        return whole;
    }

    /// <returns>False if the chunk is against the rules.</returns>
    private bool TryTake(ChunkHead head, ReadOnlySpan<byte> ticket)
    {
        if (head.Kind is ChunkKind.Open) { return TryAccept(head, new Guid(ticket, bigEndian: true)); }
        // Numbers are not reused. An unknown one belongs to a channel that this side has just closed.
        if (!_channels.TryGetValue(head.Channel, out Channel? channel) && head.Channel > _lastId) { return false; }
        switch (head.Kind)
        {
            case ChunkKind.Data:
                (_receiver, _arrivingBytes) = (channel, head.Bytes);
                return channel?.TryAdmit(head.Bytes) ?? head.Bytes <= Channel.WindowBytes;
            case ChunkKind.Credit:
                return channel?.TryTakeCredit(head.Bytes) ?? true;
            case ChunkKind.Close:
                _ = _channels.Remove(head.Channel);
                channel?.Close(Errno.ShutDown);
                return head.Bytes == 0;
            default:
                return head is { Kind: ChunkKind.Ping, Bytes: 0 };
        }
    }

    private bool TryAccept(ChunkHead head, Guid ticket)
    {
        if (connects || head.Channel != _lastId + 1L || head.Bytes != TicketBytes) { return false; }
        _lastId++;
        if (owner.Claim(ticket) is { IsOpen: true } channel) { Add(channel); }
        else { Tell(new ChunkHead(ChunkKind.Close, _lastId)); }
        return true;
    }
}
