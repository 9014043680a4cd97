using System;
using System.Diagnostics.CodeAnalysis;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>One stream socket (TCP or unix) on a reactor's ring, without any framing. Receives into a staging buffer of
/// its own, or straight into a pooled buffer. Sends everything queued in one iteration with one call.
/// <para>The end: every failure, on either side, calls <see cref="Close"/>, which works once. It shuts the socket down
/// and cancels the requests in flight. The handler is told in the next run phase. Descriptor and memory are given back
/// when the kernel has completed the last request that points to them.</para>
/// TcpStream.Receive.cs and TcpStream.Send.cs hold the two directions.</summary>
[SuppressMessage("Design", "CA1001", Justification = "Free disposes of them, when the kernel is done with them.")]
internal sealed unsafe partial class TcpStream : IFrameStream, IRunnable
{
    private enum State : byte { Connecting, Open, Closing, Closed }

    private readonly TcpStreams _streams;
    private readonly IStreamHandler _handler;
    private readonly ConnectOperation _connect;
    private readonly CancelRequests _cancel;
    private State _state;
    private int _fd;
    private Errno _reason;
    private bool _closeReported;
    private bool _isEnqueued;
    private bool _closesWhenSent;

    internal TcpStream(TcpStreams streams, int fd, IStreamHandler handler, bool isConnected)
    {
        _streams = streams;
        _fd = fd;
        _handler = handler;
        _state = isConnected ? State.Open : State.Connecting;
        _connect = new ConnectOperation(this);
        _cancel = new CancelRequests(streams.Source, FreeWhenIdle);
        _receive = new ReceiveOperation(this);
        _send = new SendOperation(this);
        _pool = streams.Staging;
        _staging = _pool.Rent();
        LastReceivedNanos = streams.Reactor.NowNanos;
    }

    public bool IsOpen => _state is State.Open;

    /// <summary>Index in the owner's list of all streams.</summary>
    internal int Index { get; set; }

    /// <summary>Address of this end, without its port; null for unix sockets and ended connections.</summary>
    public System.Net.IPAddress? OwnAddress
    {
        get
        {
            SocketAddress own = default;
            uint bytes = SocketAddress.MaxBytes;
            return IsOpen && Libc.getsockname(_fd, &own, ref bytes) == 0 && own.Family is Libc.AF_INET or Libc.AF_INET6
                ? own.ToInternet().Address : null;
        }
    }

    /// <summary>True if both ends have the same internet address, as in connections within a machine.</summary>
    internal bool HasOneAddress() => OwnAddress is { } own && own.Equals(PeerAddress);

    /// <summary>Address of the peer, without its port; null for unix sockets and ended connections.</summary>
    public System.Net.IPAddress? PeerAddress => Peer?.Address;

    /// <summary>Address of the peer; null for unix sockets and ended connections.</summary>
    public NetAddress? Peer
    {
        get
        {
            SocketAddress peer = default;
            uint bytes = SocketAddress.MaxBytes;
            if (!IsOpen || Libc.getpeername(_fd, &peer, ref bytes) != 0
                || peer.Family is not (Libc.AF_INET or Libc.AF_INET6))
            {
                return null;
            }
            System.Net.IPEndPoint endPoint = peer.ToInternet();
            return new NetAddress(endPoint.Address, (ushort)endPoint.Port);
        }
    }

    /// <summary>True if <see cref="Detach"/> may be called: the kernel has taken everything that was sent.</summary>
    public bool CanDetach => _state is State.Open && !HasRequestsInFlight && QueuedBytes == 0;

    /// <summary>Ends the stream; idempotent. OnClosed follows in the next run phase.</summary>
    public void Close(Errno reason)
    {
        if (_state is State.Closing or State.Closed) { return; }
        _state = State.Closing;
        _reason = reason;
        if (_fd >= 0)
        {
            // The shutdown ends pending receives and sends; a pending connect needs the cancellation.
            _ = Libc.shutdown(_fd, Libc.SHUT_RDWR);
            if (HasRequestsInFlight) { _cancel.Start(_fd); }
        }
        EnqueueSelf();
    }

    /// <summary>Ends the stream after everything queued has been sent and the peer has closed its side, or at the next
    /// Close. Received bytes are thrown away from now on. The caller guards it with a timer.</summary>
    public void CloseWhenSent(Errno reason)
    {
        if (_state is not State.Open || _closesWhenSent) { return; }
        _closesWhenSent = true;
        _reason = reason;
        if (QueuedBytes == 0) { OnAllSent(); }
    }

    /// <summary>Gives the socket away, from within OnReceived while <see cref="CanDetach"/>. This stream
    /// then ends without OnClosed.</summary>
    /// <returns>The descriptor, which the caller owns from now on.</returns>
    public int Detach()
    {
        Invariant.Require(_state is State.Open && !HasRequestsInFlight);
        Invariant.Require(QueuedBytes == 0);
        int fd = _fd;
        _fd = -1;
        _state = State.Closing;
        _closeReported = true;
        EnqueueSelf();
        return fd;
    }

    internal void StartConnect(in SocketAddress address, uint addressBytes) => _connect.Start(in address, addressBytes);

    /// <summary>Begins to receive on a stream that is connected.</summary>
    internal void StartReceiving()
    {
        if (IsOpen) { ProcessInput(); }
    }

    /// <summary>Adds bytes that were received elsewhere, before the first receive.</summary>
    internal void Preload(ReadOnlySpan<byte> bytes)
    {
        Invariant.Require(bytes.Length <= _streams.Options.StagingBytes);
        bytes.CopyTo(new Span<byte>(_staging, bytes.Length));
        _stagedBytes = bytes.Length;
    }

    /// <summary>Frees everything after the ring is gone: nothing is in flight any more.</summary>
    internal void Abandon()
    {
        _state = State.Closing;
        Free();
    }

    void IRunnable.Run()
    {
        _isEnqueued = false;
        if (_state is State.Open)
        {
            ProcessInput(); // resumed
            return;
        }
        if (!_closeReported)
        {
            _closeReported = true;
            _handler.OnClosed(this, _reason);
        }
        FreeWhenIdle();
    }

    private bool HasRequestsInFlight =>
        _connect.IsInFlight || _cancel.IsInFlight || _receive.IsInFlight || _send.IsInFlight;

    private void EnqueueSelf()
    {
        if (_isEnqueued) { return; }
        _isEnqueued = true;
        _streams.Reactor.Enqueue(this);
    }

    private void OnConnectCompleted(int result)
    {
        if (_state is not State.Connecting)
        {
            FreeWhenIdle();
            return;
        }
        if (result < 0)
        {
            Close((Errno)(-result));
            return;
        }
        _state = State.Open;
        LastReceivedNanos = _streams.Reactor.NowNanos;
        _handler.OnConnected(this);
        StartReceiving();
    }

    private void FreeWhenIdle()
    {
        if (_state is State.Closing && _closeReported && !HasRequestsInFlight) { Free(); }
    }

    private void Free()
    {
        if (_state is State.Closed) { return; }
        _state = State.Closed;
        if (_fd >= 0) { _ = Libc.close(_fd); }
        _fd = -1;
        _pool.Return(_staging);
        _staging = null;
        _into?.Release();
        _into = null;
        _gathering.Dispose();
        _sending.Dispose();
        _connect.Dispose();
        _send.Dispose();
        _receive.Dispose();
        _streams.Remove(this);
    }
}
