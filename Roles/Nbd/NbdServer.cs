using System;
using System.Collections.Generic;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Streams;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Nbd;

/// <summary>Serves one open image to any number of NBD clients on one reactor. All clients share one session on the
/// image, so each sees the writes of the others. Servers of additional cores do not listen: the first one passes
/// connections on to them. It listens before the image is open, so that a port in use is noticed before another owner
/// is fenced. Clients that connect meanwhile wait.</summary>
internal sealed class NbdServer : INbdServer, IIterationHook, IStreamListener, IDisposable
{
    private readonly TcpStreams _streams;
    private readonly List<TcpListener> _listeners = [];
    private readonly List<NbdConnection> _connections = [];
    private readonly List<int> _early = [];
    private readonly ReactorSignal<bool> _quiet = new();
    private readonly ReactorSignal<bool> _drained = new();
    private Func<int, IExportFinder>? _finderOf;
    private bool _isOpen;
    private bool _isStopping;
    private bool _hasRefused; // since a client last left
    private int _load;

    public NbdServer(Reactor reactor, Log log)
    {
        Reactor = reactor;
        Log = log;
        Budget = new ByteBudget(FrontEndBuffers.BudgetBytes / 4, Share.GuaranteedBytes);
        // Bounded by the budget and the connection's own limits; a limit here could cut an answer in two.
        _streams = new TcpStreams(reactor, new TcpStreamOptions
        {
            MaxQueuedBytes = int.MaxValue,
            KeepAliveSeconds = NbdLimits.KeepAliveSeconds,
        });
        Zeros = reactor.Buffers.TryRent(NbdLimits.ZeroBytes)
            ?? throw new OperatorException(ExitCode.Failed, "no buffer is free");
        Zeros.Span(0, Zeros.Capacity).Clear();
        reactor.AddIterationHook(this);
    }

    public Reactor Reactor { get; }
    public Log Log { get; }
    public NbdExport? Export { get; private set; }
    public ByteBudget Budget { get; }
    public NbdShare Share { get; } = NbdShare.Of(FrontEndBuffers.BudgetBytes);
    public NbdStats Stats { get; } = new();
    public PooledBuffer Zeros { get; }
    public int Connections => _connections.Count;
    public NbdTls? Tls { get; init; }
    public TrustedNetworks Trusted { get; init; } = TrustedNetworks.None;
    public LogLineLimit Refusals { get; } = new();

    /// <summary>Number of connections that are open or on their way from another core. Any thread may ask.</summary>
    public int Load => Volatile.Read(ref _load);

    /// <summary>Counts a connection that <see cref="Serve"/> gets next; from any thread.</summary>
    public void Expect() => Interlocked.Increment(ref _load);

    /// <summary>Offers each new connection to another core, which serves it if this returns true.</summary>
    public Func<int, bool>? PassOn { get; set; }

    /// <summary>Frees the streams' memory. Call it after the reactor has stopped.</summary>
    public void Dispose() => _streams.Dispose();

    /// <summary>Starts to listen. A unix socket is always private.</summary>
    /// <returns>None, or the reason for the failure.</returns>
    public Errno Listen(StreamAddress address, out StreamAddress bound)
    {
        bound = address;
        StreamAddress guarded = address with { IsPrivate = address.UnixPath is not null };
        Errno error = _streams.Listen(guarded, this, out TcpListener? listener);
        if (error != Errno.None) { return error; }
        _listeners.Add(listener!);
        bound = listener!.Bound;
        return Errno.None;
    }

    /// <summary>Starts to serve the open image, also to clients that connected before.</summary>
    public void Open(NbdExport export)
    {
        Export = export;
        Open();
    }

    /// <summary>Starts to serve clients that choose their exports, instead of one image.</summary>
    /// <param name="finderOf">Makes the finder for the client at a socket.</param>
    public void Open(Func<int, IExportFinder> finderOf)
    {
        _finderOf = finderOf;
        Open();
    }

    private void Open()
    {
        _isOpen = true;
        int[] early = [.. _early];
        _early.Clear();
        foreach (int fd in early) { Place(fd); }
    }

    /// <summary>Stops listening, accepts no more commands, and waits for the I/Os in flight. After that the image is
    /// idle and may be closed, even if clients are still connected. Call it once; <see cref="EndAsync"/>
    /// follows.</summary>
    public async ReactorTask QuiesceAsync()
    {
        Invariant.Require(!_isStopping);
        _isStopping = true;
        foreach (TcpListener listener in _listeners) { listener.Close(); }
        foreach (int fd in _early) { _ = Libc.close(fd); }
        _early.Clear();
        foreach (NbdConnection connection in _connections.ToArray()) { connection.Stop(); }
        if (!IsQuiet) { _ = await _quiet; }
    }

    /// <summary>Waits a limited time until the clients have gone, and then disconnects them.</summary>
    public async ReactorTask EndAsync()
    {
        if (_connections.Count > 0) { _ = await _drained; }
        // A cancelled accept ends within the next iterations, which also removes a unix socket's path.
        await Reactor.Delay(Units.NanosPerMilli);
        Reactor.RemoveIterationHook(this);
        Zeros.Release();
    }

    public void OnIterationEnd()
    {
        // A call may end several connections.
        for (int i = _connections.Count - 1; i >= 0; i = Math.Min(i, _connections.Count) - 1)
        {
            _connections[i].OnIterationEnd();
        }
        if (_isStopping && !_quiet.IsSet && IsQuiet) { _quiet.Set(true); }
    }

    private bool IsQuiet
    {
        get
        {
            foreach (NbdConnection connection in _connections)
            {
                if (!connection.IsQuiet) { return false; }
            }
            return true;
        }
    }

    /// <summary>Takes over a connection that <see cref="Expect"/> has counted.</summary>
    public void Serve(int fd)
    {
        bool isFull = _connections.Count + _early.Count >= NbdLimits.MaxConnections;
        if (isFull && !_isStopping && !_hasRefused)
        {
            _hasRefused = true;
            Log.Warn($"a client was refused: there are {NbdLimits.MaxConnections} connections, which is the most");
        }
        if (!_isStopping && !isFull && _isOpen)
        {
            Adopt(fd);
            return;
        }
        _ = Interlocked.Decrement(ref _load);
        if (_isStopping || isFull) { _ = Libc.close(fd); } else { _early.Add(fd); }
    }

    void IStreamListener.OnAccepted(int fd)
    {
        if (!_isOpen || _isStopping) { ServeHere(fd); } else { Place(fd); }
    }

    private void Place(int fd)
    {
        if (PassOn?.Invoke(fd) != true) { ServeHere(fd); }
    }

    private void ServeHere(int fd)
    {
        Expect();
        Serve(fd);
    }

    void INbdServer.OnConnectionEnded(NbdConnection connection)
    {
        NbdConnection last = _connections[^1];
        _connections[connection.Index] = last;
        last.Index = connection.Index;
        _connections.RemoveAt(_connections.Count - 1);
        _ = Interlocked.Decrement(ref _load);
        _hasRefused = false;
        if (_isStopping && _connections.Count == 0 && !_drained.IsSet) { _drained.Set(true); }
    }

    private void Adopt(int fd)
    {
        bool isTrusted = LocalPeer.IsUnix(fd) || Trusted.Admits(fd); // the mode of a unix socket has kept others out
        NbdConnection connection = new(this, _finderOf?.Invoke(fd)) { Index = _connections.Count };
        _connections.Add(connection);
        TlsByteStream? tls = Tls is null ? null : new(Reactor, connection, connection, Tls.Keys);
        SocketStream socket = new(tls ?? (IByteStreamHandler)connection);
        socket.Attach(_streams.Adopt(fd, socket));
        tls?.Attach(socket);
        connection.Start(tls ?? (IByteStream)socket, isTrusted, socket.PeerAddress);
    }
}
