using System;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Secure;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>An accepted connection until its hello, with or without a handshake before it. It asks the gate, then hands
/// the socket, with the bytes received after the hello, to the transport of the reactor that owns the wanted shard. A
/// refused peer is sent the reason.</summary>
internal sealed class GreetingPeer(TcpTransport transport, IHelloGate gate) : TimerEntry, IStreamHandler,
    IHandshakeOwner
{
    private TcpStream _stream = null!;
    private PendingHandshake? _handshake;
    private Admission? _admission; // after a handshake
    private bool _isAtWorker;

    /// <summary>Address of the peer.</summary>
    internal NetAddress? From { get; private set; }

    /// <summary>True if the peer keeps this process waiting: it has said nothing at all, or has stopped in the
    /// handshake.</summary>
    internal bool IsIdle => !_isAtWorker && (_handshake is null
        || transport.Reactor.NowNanos - _stream.LastReceivedNanos > transport.Options.HandshakePauseNanos);

    internal void Begin(TcpStream stream)
    {
        _stream = stream;
        From = stream.Peer;
        transport.Reactor.Arm(this, transport.Reactor.NowNanos + transport.Options.HelloTimeoutNanos);
    }

    public override void OnTimer(long nowNanos) => GiveUp();

    /// <summary>Ends the connection without a message.</summary>
    internal void GiveUp() => _stream.Close(Errno.TimedOut);

    void IStreamHandler.OnConnected(TcpStream stream) { }

    void IStreamHandler.OnFilled(TcpStream stream) { }

    int IStreamHandler.OnReceived(TcpStream stream, ReadOnlySpan<byte> bytes) =>
        _admission is null && (_handshake is not null || bytes[0] is TlsRecord.Handshake)
            ? TakeRecords(stream, bytes) : TakeHello(stream, bytes);

    void IStreamHandler.OnClosed(TcpStream stream, Errno reason)
    {
        if (_handshake is not null && _admission is null) { KeyCounters.OfProcess.AddFailed(); }
        transport.Reactor.Disarm(this);
        transport.OnGreeted(this);
        _handshake?.Leave();
        _admission?.Dispose();
    }

    void IHandshakeOwner.OnHandshakeStep(PendingHandshake handshake)
    {
        _isAtWorker = false;
        if (!_stream.IsOpen) { return; }
        if (handshake.ToSend.Length > 0) { _ = _stream.TrySend(handshake.ToSend); }
        _stream.Resume();
        if (handshake.Failure is not null)
        {
            transport.LogRefusal(From, handshake.Failure);
            _stream.CloseWhenSent(Errno.ConnectionRefused); // an alert may be under way
            return;
        }
        _admission = handshake.TakeAdmission();
        if (_admission is not null) { handshake.Leave(); }
    }

    private int TakeRecords(TcpStream stream, ReadOnlySpan<byte> bytes)
    {
        if (_handshake is null)
        {
            if (transport.Keys is not { Own: { } own } keys)
            {
                Refuse(stream, KeyRules.NoKeyHere);
                return bytes.Length;
            }
            int origin = From?.Address.GetHashCode() ?? 0;
            _handshake = new PendingHandshake(transport.Reactor, keys, own, connects: false, origin, this);
        }
        int records = TlsRecord.WholeBytes(bytes, out bool isBroken);
        if (isBroken || (records == 0 && bytes[0] is FrameHeader.FirstByte))
        {
            stream.Close(Errno.Protocol);
            return 0;
        }
        if (records == 0) { return 0; }
        _isAtWorker = true;
        stream.Pause();
        _handshake.Enter(bytes[..records]);
        return records;
    }

    private int TakeHello(TcpStream stream, ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < FrameHeader.SizeBytes) { return 0; }
        if (!FrameHeader.TryRead(bytes, out FrameHeader header, hasTag: _admission is not null)
            || header.Type is not FrameType.Hello || header.PayloadBytes != 0 || header.BodyBytes > HelloCodec.MaxBytes)
        {
            stream.Close(Errno.Protocol);
            return 0;
        }
        int whole = FrameHeader.SizeBytes + header.BodyBytes;
        if (bytes.Length < whole) { return 0; }
        if (!stream.CanDetach)
        {
            // The kernel has not told yet that the last records are sent.
            stream.Pause();
            stream.Resume();
            return 0;
        }
        Span<byte> body = stackalloc byte[HelloCodec.MaxBytes];
        body = body[..header.BodyBytes];
        bytes[FrameHeader.SizeBytes..whole].CopyTo(body);
        bool isGenuine = _admission is null ? header.Matches(bytes, body)
            : _admission.Receives.TryOpen(header.Type, bytes, body);
        if (!isGenuine || !HelloCodec.TryRead(body, out Hello peer))
        {
            if (!isGenuine && _admission is not null) { KeyCounters.OfProcess.AddBadTag(); }
            stream.Close(Errno.BadMessage);
            return 0;
        }
        peer = peer with
        {
            Identity = _admission?.Identity,
            IsEncrypted = _admission is { Sends.IsSealed: true },
            From = From,
        };
        Hello own = default;
        ITransport? target = null;
        string? refusal = (_admission is null ? KeyRules.JudgePlain(transport.Keys) : _admission.Refusal)
            ?? KeyRules.Compare(in peer, peer.Identity) ?? gate.Check(in peer, out own, out target);
        if (refusal is not null)
        {
            if (_admission is not null) { KeyCounters.OfProcess.AddRefused(); }
            transport.LogRefusal(From, refusal);
            Refuse(stream, refusal);
            return bytes.Length;
        }
        if (_admission is not null) { KeyCounters.OfProcess.AddAdmitted(); }
        transport.Reactor.Disarm(this);
        byte[] rest = bytes[whole..].ToArray();
        transport.OnGreeted(this);
        ((TcpTransport)target!).TakeOver(stream.Detach(), in peer, in own, rest, _admission);
        return bytes.Length;
    }

    /// <summary>Sends the reason for a refusal. The timer stays armed: it ends a peer that does not read it.</summary>
    private void Refuse(TcpStream stream, string refusal)
    {
        byte[] text = Encoding.UTF8.GetBytes(refusal);
        ReadOnlySpan<byte> body = text.AsSpan(0, Math.Min(text.Length, HelloCodec.MaxBytes));
        // if it does not fit, the end of the stream says enough
        _ = FrameWriter.TrySend(stream, _admission?.Sends, FrameType.Refused, body);
        stream.CloseWhenSent(Errno.ConnectionRefused);
    }
}
