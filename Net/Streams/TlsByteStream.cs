using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Tls;

namespace Fastblock.Net.Streams;

/// <summary>Adds TLS to a stream. Lies between a socket and its handler, and behaves towards both like the other. Until
/// <see cref="StartTls"/> it passes everything on.
/// <para>Each step of the handshake runs on another thread; the socket is paused meanwhile. After it everything happens
/// on the reactor, without allocations. What is sent in one iteration shares records.</para>
/// TlsByteStream.Receive.cs and TlsByteStream.Send.cs hold the two directions.</summary>
internal sealed unsafe partial class TlsByteStream : IByteStream, IByteStreamHandler, IRunnable
{
    private enum Phase : byte { Plain, Handshake, Open, Over }

    private readonly Reactor _reactor;
    private readonly IByteStreamHandler _handler;
    private readonly ITlsStreamOwner? _owner;
    private readonly TlsHandshakeCall? _handshake;
    private IByteStream _socket = null!;
    private TlsSession? _session;
    private Phase _phase;
    private bool _isEnqueued;
    private bool _isPaused, _isResumed;
    private bool _isClosed;

    /// <param name="owner">Learns how the handshake ends.</param>
    public TlsByteStream(Reactor reactor, IByteStreamHandler handler, ITlsStreamOwner owner, ITlsContextSource contexts)
    {
        (_reactor, _handler, _owner) = (reactor, handler, owner);
        _handshake = new TlsHandshakeCall(reactor, contexts, OnHandshakeStep);
    }

    /// <summary>Continues with a session that <see cref="Detach"/> gave away on another reactor.</summary>
    /// <param name="received">Decrypted bytes that nobody has consumed.</param>
    public TlsByteStream(Reactor reactor, IByteStreamHandler handler, TlsSession session, ReadOnlySpan<byte> received)
    {
        (_reactor, _handler, _session, _phase) = (reactor, handler, session, Phase.Open);
        OpenMemory();
        received.CopyTo(new Span<byte>(_staging, StagingBytes));
        _stagedBytes = received.Length;
        _mayHoldMore = true;
    }

    /// <summary>Name that the peer has proved in the handshake; empty if it was not asked.</summary>
    public string PeerName => _session?.PeerName ?? "";

    public int QueuedBytes => _gatheredBytes + _outBytes + _socket.QueuedBytes;

    public bool IsPeerGone => _socket.IsPeerGone;

    /// <summary>True if <see cref="Detach"/> may be called.</summary>
    public bool CanDetach => _phase == Phase.Open && _gatheredBytes + _outBytes == 0
        && _socket is SocketStream { CanDetach: true };

    /// <summary>Connects this object to the socket, whose handler it is. Must be the first call.</summary>
    public void Attach(IByteStream socket)
    {
        _socket = socket;
        if (_phase != Phase.Open) { return; }
        _isResumed = true; // there may be bytes that were received elsewhere
        EnqueueSelf();
    }

    /// <summary>Begins with TLS: everything that follows in either direction is encrypted. Call it before the first
    /// byte, or from within OnReceived.</summary>
    public void StartTls()
    {
        Invariant.Require(_phase == Phase.Plain && _handshake is not null);
        _phase = Phase.Handshake;
        OpenMemory();
    }

    public void Pause()
    {
        _isPaused = true;
        _socket.Pause();
    }

    public void Resume()
    {
        if (!_isPaused) { return; }
        _isPaused = false;
        if (_phase == Phase.Open)
        {
            _isResumed = true; // first the bytes that are decrypted already
            EnqueueSelf();
        }
        else if (_handshake is not { IsUnderWay: true }) { _socket.Resume(); }
    }

    public void CloseWhenSent()
    {
        if (_phase == Phase.Open)
        {
            Flush();
            _session!.Close();
            SendOutput();
        }
        if (_phase != Phase.Plain) { _phase = Phase.Over; }
        _socket.CloseWhenSent();
    }

    public void Abort()
    {
        if (_phase != Phase.Plain) { _phase = Phase.Over; }
        _socket.Abort();
    }

    /// <summary>Gives socket and session away, from within OnReceived while <see cref="CanDetach"/>. This stream then
    /// ends without OnClosed.</summary>
    /// <param name="unread">Encrypted bytes that were received already.</param>
    /// <returns>The socket's descriptor. The caller owns it and the session from now on.</returns>
    public int Detach(out TlsSession session, out byte[] unread)
    {
        Invariant.Require(CanDetach && _isProcessing);
        unread = new ReadOnlySpan<byte>(_input, _inputBytes).ToArray();
        _inputBytes = 0;
        session = _session!;
        _session = null;
        _phase = Phase.Over;
        _isClosed = true; // the memory is freed when the handler returns
        return ((SocketStream)_socket).Detach();
    }

    void IRunnable.Run()
    {
        _isEnqueued = false;
        if (_phase != Phase.Open) { return; }
        Flush();
        if (_isResumed && !_isPaused) { ProcessLeftover(); }
    }

    void IByteStreamHandler.OnClosed()
    {
        _isClosed = true;
        _phase = Phase.Over;
        FreeWhenIdle();
        _handler.OnClosed();
    }

    private void OnHandshakeStep(TlsHandshakeCall call)
    {
        _session = call.Session;
        if (_isClosed)
        {
            FreeWhenIdle();
            return;
        }
        if (_phase == Phase.Over) { return; } // it ends
        SendOutput();
        if (call.Step is TlsStep.Done)
        {
            _phase = Phase.Open;
            _owner!.OnSecured(_session!.PeerName);
        }
        else if (call.Step is not TlsStep.NeedsInput)
        {
            _phase = Phase.Over;
            _owner!.OnHandshakeFailed(_session!.Failure);
            _socket.CloseWhenSent(); // so that the peer gets the alert with the reason; the handler has a timer
            _socket.Resume();
            return;
        }
        _skipBytes = call.Consumed;
        if (!_isPaused) { _socket.Resume(); }
    }

    private void EnqueueSelf()
    {
        if (_isEnqueued) { return; }
        _isEnqueued = true;
        _reactor.Enqueue(this);
    }

    private void OpenMemory()
    {
        _staging = (byte*)NativeMemory.Alloc(StagingBytes + GatherBytes + ScratchBytes);
        _gathered = _staging + StagingBytes;
        _scratch = _gathered + GatherBytes;
    }

    private void FreeWhenIdle()
    {
        if (!_isClosed || _isProcessing || _handshake is { IsUnderWay: true }) { return; }
        _into?.Release();
        _into = null;
        _out?.Release();
        _out = null;
        _session?.Dispose();
        _session = null;
        NativeMemory.Free(_staging);
        _staging = _gathered = _scratch = null;
        _stagedBytes = _gatheredBytes = _outBytes = 0;
    }
}
