using System;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Rdma;
using Fastblock.Net.Transport.Secure;
using Fastblock.Net.Transport.Trunks;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>One framed connection: hello, frames, keep-alive, end.
/// <code>
/// connecting side: Connecting --connected, hello sent--> Greeting --hello received--> Up --> Closed
///                            with a key: --connected--> Proving --handshake done, hello sent--> Greeting
/// accepting side:  (GreetingPeer) --hello received and let in--> Up (own hello sent first) --> Closed
/// </code>
/// Where RDMA is required, both sides are in AwaitingLane before they are up. A side that has offered a trunk is in
/// AwaitingTrunk. Once there is a channel, the socket's end means nothing.</summary>
internal sealed partial class TcpConnection : TimerEntry, IConnection, IStreamHandler, IFrameSink, IHandshakeOwner,
    IChannelOwner
{
    private enum Stage : byte { Connecting, Proving, Greeting, AwaitingLane, AwaitingTrunk, Up, Leaving, Closed }

    private readonly TcpTransport _transport;
    private readonly FrameReader _reader;
    private readonly Hello _ownHello;
    private IConnectionHandler? _handler;
    private TcpStream _stream = null!;
    private Channel? _channel;
    private TrunkOffer? _offer;
    private Hello _peerHello;
    private Stage _stage;
    private IKeyRing? _keys;       // of this process, when the connection was begun
    private OwnKey? _key;          // to show to the other side; null = a plain connection
    private NetAddress? _dialled;  // null = an accepted connection
    private PendingHandshake? _handshake;
    private Admission? _admission; // keys of this connection; null = a plain one
    private string _detail = "";
    private long _seenReceivedNanos;
    private long _pingedNanos;     // arrival of the last Ping
    private long _answeredNanos;   // arrival of the last other frame
    private int _silentTicks;
    private int _starvedTicks;

    internal TcpConnection(TcpTransport transport, in Hello ownHello, IConnectionHandler? handler)
    {
        _transport = transport;
        _ownHello = ownHello with { Machine = Machine.BootId, Rdma = transport.Rdma?.Options.Mode ?? RdmaMode.Off };
        _handler = handler;
        _reader = new FrameReader(transport.Reactor.Buffers, transport.LongBodies,
            transport.Options.Streams.StagingBytes, this);
    }

    public ref readonly Hello PeerHello => ref _peerHello;

    public bool IsUp => _stage is Stage.Up && IsOpen;

    private bool IsOpen => _channel?.IsOpen ?? _stream.IsOpen;

    public bool IsOutdated => _dialled is not null && KeyRules.IsOutdated(_transport.Keys, _dialled, _key, this);

    public int QueuedBytes => Out.QueuedBytes;

    public long HeardNanos => In.IsPaused ? _transport.Reactor.NowNanos : In.LastReceivedNanos;

    public long AnsweredNanos => HeardNanos == _pingedNanos ? _answeredNanos : HeardNanos;

    public object? Tag { get; set; }

    public Errno TrySend(FrameType type, ReadOnlySpan<byte> body, ReadOnlySpan<PayloadPart> payload = default)
    {
        if (!IsUp) { return Errno.NotConnected; }
        Invariant.Require(body.Length <= FrameHeader.MaxBodyBytes(type));
        int payloadBytes = 0;
        foreach (ref readonly PayloadPart part in payload) { payloadBytes += part.Length; }
        Invariant.Require(payloadBytes <= NetLimits.MaxPayloadBytes);
        return SendFrame(type, body, payload, payloadBytes);
    }

    public void Probe()
    {
        if (IsUp) { _ = SendFrame(FrameType.Ping, default, default, 0); }
    }

    public void Close(Errno reason)
    {
        _stream.Close(reason);
        _channel?.Close(reason);
        _switch?.Stop(reason);
    }

    /// <summary>Starts on a stream that is connecting.</summary>
    internal void BeginConnecting(TcpStream stream, NetAddress address)
    {
        _stream = stream;
        _keys = _transport.Keys;
        _dialled = address;
        _key = KeyRules.KeyFor(_keys, address);
        _transport.Reactor.Arm(this, _transport.Reactor.NowNanos + _transport.Options.ConnectTimeoutNanos);
    }

    /// <summary>Starts on a stream whose peer has been let in: greets the peer and lets the
    /// acceptor adopt this connection.</summary>
    internal void BeginAccepted(TcpStream stream, in Hello peer, Admission? admission)
    {
        _stream = stream;
        _peerHello = peer with { IsOnThisMachine = IsOnThisMachine(in peer) };
        _admission = admission;
        _reader.Seal = admission?.Receives;
        if (RefusesForRdma()) { return; }
        if (_transport.Channels.MayOffer(in _ownHello, in _peerHello))
        {
            OfferTrunk();
            return;
        }
        SendHello();
        OnGreeted(connects: false);
    }

    void IChannelOwner.OnOpened()
    {
        _stream.Close(Errno.ShutDown); // unless it has become the trunk
        GoUp();
    }

    void IChannelOwner.OnClosed(Errno reason)
    {
        if (_offer is not null) { _ = _transport.Channels.Trunks.Claim(_offer.Ticket); }
        _transport.Channels.Remove(_channel!, _peerHello.Role);
        OnEnded(reason);
    }

    void IStreamHandler.OnConnected(TcpStream stream)
    {
        _transport.Reactor.Arm(this, _transport.Reactor.NowNanos + _transport.Options.HelloTimeoutNanos);
        if (_key is null)
        {
            _stage = Stage.Greeting;
            SendHello();
            return;
        }
        _stage = Stage.Proving;
        stream.Pause(); // the server has nothing to say yet
        _handshake = new PendingHandshake(_transport.Reactor, _keys!, _key, connects: true, origin: 0, this);
        _handshake.Enter(default);
    }

    int IStreamHandler.OnReceived(TcpStream stream, ReadOnlySpan<byte> bytes)
    {
        if (_stage is Stage.Proving) { return TakeRecords(bytes); }
        if (_stage is Stage.AwaitingTrunk) { return TakeChunks(bytes); }
        if (IsOnLane) { Close(Errno.Protocol); }
        int consumed = _reader.Read(stream, bytes);
        if (IsOnLane) { stream.Resume(); } // to see the end of the connection
        return consumed;
    }

    void IStreamHandler.OnFilled(TcpStream stream) => _reader.OnFilled(stream);

    void IStreamHandler.OnClosed(TcpStream stream, Errno reason)
    {
        if (_channel is null) { OnEnded(reason); }
    }

    private void OnEnded(Errno reason)
    {
        if (_admission is not null && reason is Errno.BadMessage)
        {
            KeyCounters.OfProcess.AddBadTag();
            _detail = "a message was changed on its way";
        }
        if (_stage is Stage.Up && _admission is null) { KeyCounters.OfProcess.ChangePlain(-1); }
        if (_stage is Stage.Proving && _detail.Length == 0) { _detail = "the peer ended the handshake"; }
        Count(-1);
        _stage = Stage.Closed;
        _switch?.Close();
        _transport.Reactor.Disarm(this);
        _transport.OnClosed(this);
        _reader.Clear();
        _handshake?.Leave();
        _admission?.Dispose();
        if (!_transport.HasEnded) { _handler?.OnClosed(this, reason, _detail); }
    }

    bool IFrameSink.Allows(FrameType type, int bodyBytes, int payloadBytes) => _stage switch
    {
        Stage.Greeting => type is FrameType.Hello or FrameType.Refused && bodyBytes <= HelloCodec.MaxBytes
            && payloadBytes == 0,
        Stage.AwaitingLane or Stage.Up => type switch
        {
            FrameType.Ping or FrameType.Pong => bodyBytes == 0 && payloadBytes == 0,
            FrameType.Lane => _switch is not null && bodyBytes <= LaneSwitch.MaxFrameBytes && payloadBytes == 0,
            FrameType.None or FrameType.Hello or FrameType.Refused => false,
            FrameType.Control => _stage is Stage.Up,
            _ => _stage is Stage.Up && (IsOnLane || _ownHello.Rdma is not RdmaMode.Require),
        },
        _ => false,
    };

    void IFrameSink.OnFrame(in Frame frame)
    {
        _transport.Counters.FramesReceived++;
        if (frame.Type is FrameType.Ping) { _pingedNanos = In.LastReceivedNanos; }
        else { _answeredNanos = In.LastReceivedNanos; }
        if (_stage is Stage.Greeting)
        {
            OnGreeting(in frame);
            return;
        }
        switch (frame.Type)
        {
            // if the queue is full, its data proves life, too
            case FrameType.Ping: _ = SendFrame(FrameType.Pong, default, default, 0); break;
            case FrameType.Pong: break;
            case FrameType.Lane: _switch!.OnFrame(frame.Body); break;
            default: _handler!.OnFrame(this, in frame); break;
        }
    }

    void IHandshakeOwner.OnHandshakeStep(PendingHandshake handshake)
    {
        if (!_stream.IsOpen) { return; }
        if (handshake.ToSend.Length > 0) { _ = _stream.TrySend(handshake.ToSend); }
        _stream.Resume();
        if (handshake.Failure is not null)
        {
            _detail = handshake.Failure;
            if (handshake.ToSend.Length == 0) { Close(Errno.NotPermitted); }
            else { _stream.CloseWhenSent(Errno.NotPermitted); } // an alert is under way
            return;
        }
        _admission = handshake.TakeAdmission();
        if (_admission is null) { return; }
        handshake.Leave();
        _reader.Seal = _admission.Receives;
        _stage = Stage.Greeting;
        SendHello();
    }

    void IFrameSink.OnStarved() => _transport.AddStarved(this);

    /// <inheritdoc cref="FrameReader.Use"/>
    internal BufferUse Use => _reader.Use;

    /// <summary>Tries again to get a buffer: some may have come back.</summary>
    /// <returns>False if there still is none for this connection.</returns>
    internal bool TryFeed() => _reader.WantedBytes == 0 || !IsOpen || _reader.TryResume(In);

    /// <summary>Ends a connection that is not up in time. Afterwards handles the keep-alive. It counts ticks instead of
    /// reading the clock, so that a pause of this process is not taken for the peer's death.</summary>
    public override void OnTimer(long nowNanos)
    {
        if (_stage is not Stage.Up)
        {
            if (_stage is Stage.Greeting or Stage.Proving) { _detail = "no hello in time"; }
            Close(Errno.TimedOut);
            return;
        }
        // Two peers would wait for ever if all their buffers hold data for one another.
        bool isStarved = _reader is { WantedBytes: > 0, Use: not BufferUse.Client }
            && In.LastReceivedNanos == _seenReceivedNanos;
        _starvedTicks = isStarved ? _starvedTicks + 1 : 0;
        if (_starvedTicks * _transport.Options.PingIntervalNanos >= _transport.Options.DeadAfterNanos)
        {
            _detail = "no buffer became free for what the peer sends";
            Close(Errno.NoBuffers);
            return;
        }
        bool isHeard = In.LastReceivedNanos != _seenReceivedNanos || In.IsPaused;
        _seenReceivedNanos = In.LastReceivedNanos;
        _silentTicks = isHeard ? 0 : _silentTicks + 1;
        if (_silentTicks * _transport.Options.PingIntervalNanos >= _transport.Options.DeadAfterNanos)
        {
            _detail = "nothing was heard from the peer";
            _switch?.Blame(_detail);
            Close(Errno.TimedOut);
            return;
        }
        if (IsLaneStuck())
        {
            _switch!.OnFailed("the peer takes no messages");
            return;
        }
        // A client leaves the pings to its server, which sends them to a tenth of its peers at a time.
        bool isPinged = _ownHello.Role is PeerRole.Client && _pingedNanos > _answeredNanos;
        // if the queue is full, its data asks for an answer, too
        if (_silentTicks > (isPinged ? 1 : 0)) { _ = SendFrame(FrameType.Ping, default, default, 0); }
        long interval = _transport.Options.PingIntervalNanos;
        _transport.Reactor.Arm(this, nowNanos + interval - (nowNanos % (interval / 10)));
    }

    private void OnGreeting(in Frame frame)
    {
        if (frame.Type is FrameType.Refused)
        {
            _detail = PeerText.Printable(frame.Body);
            // A monitor ends on some refusals, so a client must not speak in the name of a server.
            if (_admission?.Identity is { Role: PeerRole.Client }) { _detail = $"a client says: {_detail}"; }
            NoteRefusal(_detail);
            Close(Errno.NotPermitted); // not "refused", which means that no server listens there
            return;
        }
        if (!HelloCodec.TryRead(frame.Body, out _peerHello))
        {
            Close(Errno.Protocol);
            return;
        }
        if (_peerHello.Version != Hello.CurrentVersion)
        {
            _detail = $"the peer speaks protocol version {_peerHello.Version}, this build {Hello.CurrentVersion}";
            Close(Errno.Protocol);
            return;
        }
        string? refusal = KeyRules.CompareAnswer(in _peerHello, _admission?.Identity) ?? Levels.WhyNot(in _peerHello);
        if (refusal is not null)
        {
            _detail = refusal;
            Close(Errno.NotPermitted);
            return;
        }
        _peerHello = _peerHello with
        {
            IsOnThisMachine = IsOnThisMachine(in _peerHello),
            Identity = _admission?.Identity,
            IsEncrypted = _admission is { Sends.IsSealed: true },
        };
        if (RefusesForRdma()) { return; }
        if (_peerHello.Trunk is not { } offer) { OnGreeted(connects: true); }
        else if (!_ownHello.TakesTrunk || !_stream.CanDetach) { Close(Errno.Protocol); }
        else { _transport.Channels.Trunks.Follow(offer, _stream, _channel = NewChannel()); }
    }

    private Channel NewChannel() => _transport.Channels.Add(this, _peerHello.Role);

    private void OfferTrunk()
    {
        Channel channel = NewChannel();
        _offer = _transport.Channels.Trunks.Offer(channel);
        SendHello();
        (_channel, _stage) = (channel, Stage.AwaitingTrunk);
        _transport.Reactor.Arm(this, _transport.Reactor.NowNanos + _transport.Options.HelloTimeoutNanos);
    }

    /// <summary>Gives the socket away: the peer begins a trunk on it.</summary>
    private int TakeChunks(ReadOnlySpan<byte> bytes)
    {
        if (_stream.CanDetach)
        {
            _transport.Channels.Trunks.Accept(_stream, bytes);
            return bytes.Length;
        }
        // The kernel has not told yet that the hello is sent.
        _stream.Pause();
        _stream.Resume();
        return 0;
    }

    private void OnGreeted(bool connects)
    {
        if (!BeginLane(connects))
        {
            GoUp();
            return;
        }
        _stage = Stage.AwaitingLane;
        // An attempt ends sooner, with its cause. This is for a peer that begins none.
        _transport.Reactor.Arm(this, _transport.Reactor.NowNanos + (3 * _transport.Rdma!.Options.SetUpNanos));
    }

    /// <summary>Ends a connection that is not up once the peer has read why. The timer ends one that does not
    /// read.</summary>
    private void CloseWhenSent(Errno reason)
    {
        _stream.CloseWhenSent(reason);
        _stage = Stage.Leaving;
        _switch?.Close();
        _transport.Reactor.Arm(this, _transport.Reactor.NowNanos + _transport.Options.HelloTimeoutNanos);
    }

    /// <summary>Tells the handler. An accepted connection gets one first.</summary>
    private void GoUp()
    {
        _stage = Stage.Up;
        if (_admission is null) { KeyCounters.OfProcess.ChangePlain(1); }
        _reader.Use = PeerUse.Of(_ownHello.Role, _peerHello.Role);
        _isCounted = _transport.Rdma is not null && !_ownHello.IsControl && !_peerHello.IsControl;
        Count(1);
        ArmKeepAlive();
        _handler ??= _transport.Acceptor?.OnAccepted(this);
        if (_handler is null) { Close(Errno.ConnectionRefused); }
        else { _handler.OnUp(this); }
    }

    /// <summary>Gives the records of the handshake to the worker. A server without a key answers with a plain
    /// frame.</summary>
    private int TakeRecords(ReadOnlySpan<byte> bytes)
    {
        int records = TlsRecord.WholeBytes(bytes, out bool isBroken);
        if (records == 0 && bytes[0] is FrameHeader.FirstByte) { return TakePlainRefusal(bytes); }
        if (isBroken)
        {
            Close(Errno.Protocol);
            return 0;
        }
        if (records == 0) { return 0; }
        _stream.Pause();
        _handshake!.Enter(bytes[..records]);
        return records;
    }

    private int TakePlainRefusal(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < FrameHeader.SizeBytes) { return 0; }
        bool isRefusal = FrameHeader.TryRead(bytes, out FrameHeader header) && header.Type is FrameType.Refused
            && header.BodyBytes <= HelloCodec.MaxBytes && header.PayloadBytes == 0;
        int whole = FrameHeader.SizeBytes + header.BodyBytes;
        if (isRefusal && bytes.Length < whole) { return 0; }
        if (isRefusal)
        {
            string text = PeerText.Printable(bytes[FrameHeader.SizeBytes..whole]);
            _detail = text == KeyRules.NoKeyHere ? text : $"a server that proves nothing says: {text}";
        }
        Close(isRefusal ? Errno.NotPermitted : Errno.Protocol);
        return 0;
    }

    /// <summary>True if the peer certainly runs on this machine. Copies of one virtual machine's memory have the same
    /// boot id, and an address may lead to another machine unnoticed. Only both together are proof.</summary>
    private bool IsOnThisMachine(in Hello peer) =>
        peer.Machine != Guid.Empty && peer.Machine == _ownHello.Machine && _stream.HasOneAddress();

    private void ArmKeepAlive() =>
        _transport.Reactor.Arm(this, _transport.Reactor.NowNanos + _transport.Options.PingIntervalNanos);

    private void SendHello()
    {
        Hello hello = _ownHello with { Trunk = _offer };
        Span<byte> body = stackalloc byte[HelloCodec.BytesOf(in hello)];
        HelloCodec.Write(body, in hello);
        _ = SendFrame(FrameType.Hello, body, default, 0); // the first frame finds an empty queue
    }

    private Errno SendFrame(FrameType type, ReadOnlySpan<byte> body, ReadOnlySpan<PayloadPart> payload,
        int payloadBytes)
    {
        Errno status = FrameWriter.TrySend(Out, _admission?.Sends, type, body, payload, payloadBytes);
        if (status is Errno.None)
        {
            _transport.Counters.FramesSent++;
            _transport.Counters.BytesSent += FrameHeader.SizeBytes + body.Length + payloadBytes;
        }
        return status;
    }
}
