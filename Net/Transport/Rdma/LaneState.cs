using System;
using Fastblock.Native.Base;

namespace Fastblock.Net.Transport.Rdma;

/// <summary>A stream of bytes in both directions over two queue pairs: credits, asks, grants and order, without any
/// I/O. See docs/design/runtime.md, "RDMA lanes".
/// <para>Bytes are copied into messages, each of which takes a credit: a slot that the receiver may keep for as long as
/// its reader waits. A large part of a payload is only announced by an ask. The receiver posts the payload's buffer on
/// the second queue pair and grants it. A note, which is a message with a head alone, needs no credit: its slot is
/// free again at once. So credits and grants always get through.</para></summary>
/// <content>The sending side.</content>
internal sealed partial class LaneState(ILaneWire wire) : IFrameStream, IDisposable
{
    private readonly RingQueue<PayloadPart> _asked = new(LaneLimits.MaxAsks); // retained until sent; oldest first
    private SendBatch _gathering = new();
    private SendBatch _sending = new();
    private int _granted; // of those that are asked
    private int _askedBytes;
    private int _credits = LaneLimits.OwnCredits;

    public bool IsOpen { get; private set; } = true;

    public int QueuedBytes => _gathering.Bytes + _sending.Bytes + _askedBytes;

    private bool HasBytes => !_sending.IsEmpty || !_gathering.IsEmpty;

    public Errno HasRoomFor(long bytes) => !IsOpen ? Errno.NotConnected
        : QueuedBytes > 0 && QueuedBytes + bytes > NetLimits.MaxSendQueueBytes ? Errno.Again : Errno.None;

    public Errno TrySend(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, ReadOnlySpan<PayloadPart> parts)
    {
        Errno status = HasRoomFor(SendBatch.BytesOf(first, second, parts));
        if (status is not Errno.None) { return status; }
        _gathering.Add(first, second, parts);
        wire.SendLater();
        return Errno.None;
    }

    public Span<byte> Reserve(int bytes)
    {
        wire.SendLater();
        return _gathering.Reserve(bytes);
    }

    /// <summary>Sends what credits and the wire allow, and a note if the peer needs one.</summary>
    public void Send()
    {
        while (IsOpen && ((HasBytes && _credits > 0) || IsNoteDue))
        {
            Span<byte> message = wire.TryBeginMessage();
            if (message.IsEmpty) { return; }
            int bytes = 0, askBytes = 0;
            bool takesCredit = HasBytes && _credits > 0;
            if (takesCredit)
            {
                bytes = Fill(message[LaneHead.SizeBytes..], out askBytes);
                if (!Sabotage.Is(SabotageKind.CreditsIgnored)) { _credits--; }
            }
            new LaneHead((byte)_creditsOwed, (byte)_grantsOwed, takesCredit && _credits == 0 && HasBytes, askBytes)
                .Write(message);
            _peerCredits += _creditsOwed;
            _creditsOwed = _grantsOwed = 0;
            wire.EndMessage(LaneHead.SizeBytes + bytes);
        }
    }

    /// <summary>Notes that the card has sent the oldest direct part.</summary>
    public void OnDirectSent()
    {
        PayloadPart part = _asked.PopFront();
        _granted--;
        _askedBytes -= part.Length;
        part.Buffer.Release();
    }

    public void Close(Errno reason)
    {
        if (!IsOpen) { return; }
        IsOpen = false;
        wire.End(reason);
    }

    /// <summary>Closes the stream, and gives back all that the card does not use. Not from within the
    /// reader.</summary>
    public void Clear()
    {
        IsOpen = false;
        _gathering.Dispose();
        _sending.Dispose();
        while (_asked.Count > _granted) { _asked.PopBack().Buffer.Release(); }
        ClearReceiver();
    }

    /// <summary>Gives back the rest, after the card has let go of it.</summary>
    public void Dispose()
    {
        _granted = _directs = 0;
        Clear();
    }

    /// <summary>Copies queued bytes into a message, up to a part that is better sent directly.</summary>
    /// <returns>Number of bytes copied.</returns>
    private int Fill(Span<byte> message, out int askBytes)
    {
        askBytes = 0;
        int filled = 0;
        while (HasBytes)
        {
            if (_sending.IsEmpty) { (_gathering, _sending) = (_sending, _gathering); }
            ReadOnlySpan<byte> next = _sending.Peek(out PayloadPart part);
            if (part.Length >= LaneLimits.DirectBytes && _asked.Count < LaneLimits.MaxAsks
                && wire.CanSendDirect(in part))
            {
                part.Buffer.Retain();
                _asked.PushBack(part);
                _askedBytes += askBytes = part.Length;
                _sending.Advance(askBytes);
                break;
            }
            int take = Math.Min(next.Length, message.Length - filled);
            if (take == 0) { break; }
            next[..take].CopyTo(message[filled..]);
            _sending.Advance(take);
            filled += take;
        }
        return filled;
    }

    /// <returns>False if the peer gives what it cannot have.</returns>
    private bool TryTakeCreditsAndGrants(in LaneHead head)
    {
        if (_credits + head.Credits > LaneLimits.MaxCredits || _granted + head.Grants > _asked.Count) { return false; }
        _credits += head.Credits;
        for (int i = 0; i < head.Grants && IsOpen; i++) { wire.SendDirect(in _asked[_granted++]); }
        if (head.Credits > 0 && HasBytes) { wire.SendLater(); }
        return true;
    }
}
