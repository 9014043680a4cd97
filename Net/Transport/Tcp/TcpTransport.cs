using System;
using System.Collections.Generic;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Rdma;
using Fastblock.Net.Transport.Secure;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>Framed connections over TCP on one reactor. A listener belongs to one transport and may hand connections to
/// transports of other reactors.</summary>
internal sealed class TcpTransport : ITransport, IIterationHook, IDisposable
{
    private readonly TcpStreams _streams;
    private readonly RingQueue<TcpConnection> _starved = new();
    private readonly RingQueue<TcpConnection> _starvedClients = new();
    private readonly List<GreetingPeer> _greeting = []; // the oldest first
    private readonly List<ConnectionMove> _arriving = []; // locked
    private int _connections;

    /// <param name="reactor">A reactor whose event source is an io_uring, and whose pool has
    /// buffers for the largest payload.</param>
    /// <param name="trunks">Those of the reactor's <see cref="SharedThread"/>, if it has one.</param>
    public TcpTransport(Reactor reactor, TcpTransportOptions? options = null, TcpTrunks? trunks = null)
    {
        Invariant.Require(reactor.Buffers.LargestBytes >= NetLimits.MaxPayloadBytes);
        Reactor = reactor;
        Options = options ?? new TcpTransportOptions();
        LongBodies = new LongBodies(Options.MaxArrivingBytes);
        Channels = new TransportChannels(reactor, Options, trunks);
        if (trunks is not null) { reactor.Buffers.AddReclaimer(Channels.Reclaim); }
        // Before the streams' hook: connections that it resumes can still send in this iteration.
        reactor.AddIterationHook(this, HookStage.Network);
        _streams = new TcpStreams(reactor, Options.Streams);
    }

    public IConnectionAcceptor? Acceptor { get; set; }

    public IKeyRing? Keys { get; set; }

    public TransportCounters Counters { get; } = new();

    /// <summary>Gets a line for each peer that is refused; null = none.</summary>
    public Log? Log { get; set; }

    /// <summary>Null = this transport knows nothing of RDMA.</summary>
    public RdmaLanes? Rdma { get; private set; }

    /// <summary>Number of connections, up or not.</summary>
    public int Connections => _connections;

    internal Reactor Reactor { get; }

    internal TcpTransportOptions Options { get; }

    internal LongBodies LongBodies { get; }

    internal TransportChannels Channels { get; }

    /// <summary>True after <see cref="TryLeave"/>. No handler is called any more.</summary>
    internal bool HasEnded { get; private set; }

    /// <summary>Says how connections use RDMA; once, before the first of them.</summary>
    /// <param name="log">Gets a line for each peer and cause where it does not work.</param>
    public void UseRdma(RdmaOptions options, Log log) => Rdma = new RdmaLanes(Reactor, options, log);

    public IConnection Connect(NetAddress address, in Hello hello, IConnectionHandler handler)
    {
        TcpConnection connection = new(this, hello with { TakesTrunk = TransportChannels.Suits(in hello) }, handler);
        _connections++;
        connection.BeginConnecting(_streams.Connect(StreamAddress.OfInternet(address), connection), address);
        return connection;
    }

    public Errno Listen(NetAddress address, IHelloGate gate, out NetAddress bound)
    {
        bound = address;
        Errno error = _streams.Listen(StreamAddress.OfInternet(address), new Listener(this, gate),
            out TcpListener? listener);
        ListenError = error;
        if (error is not Errno.None) { return error; }
        bound = listener!.Bound.Internet!;
        return Errno.None;
    }

    /// <summary>Outcome of the last <see cref="Listen"/>.</summary>
    public Errno ListenError { get; private set; }

    /// <summary>Wakes connections that wait for a buffer, the longest-waiting first. Clients wait in a line of their
    /// own. The remaining buffers may be too few for them and enough for a peer, on whose messages their progress
    /// depends.</summary>
    public void OnIterationEnd()
    {
        Feed(_starved);
        Feed(_starvedClients);
    }

    /// <summary>Ends all connections as the end of a process would, after the reactor has stopped on a shared thread.
    /// </summary>
    /// <inheritdoc cref="TransportChannels.TryLeave"/>
    public bool TryLeave()
    {
        if (!HasEnded)
        {
            HasEnded = true;
            _streams.Abort();
        }
        return Channels.TryLeave();
    }

    /// <summary>Frees everything. Must be called after the reactor's event source was disposed.</summary>
    public void Dispose()
    {
        Rdma?.Dispose();
        Channels.Dispose();
        _streams.Dispose();
        lock (_arriving)
        {
            _arriving.ForEach(move => move.Drop());
            _arriving.Clear();
        }
    }

    /// <summary>Gives this transport a greeted connection; from any thread.</summary>
    /// <param name="admission">Keys of the connection; null = a plain one.</param>
    internal void TakeOver(int fd, in Hello peer, in Hello own, byte[] received, Admission? admission)
    {
        ConnectionMove move = new(this, fd, peer, own, received, admission);
        lock (_arriving) { _arriving.Add(move); }
        Reactor.Post(move);
    }

    /// <summary>Notes why a peer was not let in.</summary>
    internal void LogRefusal(NetAddress? from, string reason) =>
        Log?.Info($"a connection from {from} was refused: {reason}");

    internal void OnGreeted(GreetingPeer peer) => _greeting.Remove(peer);

    internal void OnClosed(TcpConnection connection) => _connections--;

    internal void AddStarved(TcpConnection connection) =>
        (connection.Use is BufferUse.Client ? _starvedClients : _starved).PushBack(connection);

    private static void Feed(RingQueue<TcpConnection> line)
    {
        while (!line.IsEmpty && line[0].TryFeed()) { _ = line.PopFront(); }
    }

    private void OnAccepted(int fd, IHelloGate gate)
    {
        if (_connections >= Options.MaxConnections)
        {
            _ = Libc.close(fd);
            return;
        }
        GreetingPeer peer = new(this, gate);
        TcpStream stream = _streams.Adopt(fd, peer);
        if (!TryMakeRoom(stream.PeerAddress))
        {
            stream.Close(Errno.Busy);
            return;
        }
        _greeting.Add(peer);
        peer.Begin(stream);
    }

    /// <summary>Ends an idle peer if too many greet at once. A serious one says hello at once: a crowd of silent ones
    /// must not keep newcomers out. Nor may a crowd at one address take the places of others.</summary>
    /// <param name="from">Address of the newcomer.</param>
    /// <returns>False if there is no room for the newcomer: those before it are served first.</returns>
    private bool TryMakeRoom(IPAddress? from)
    {
        if (_greeting.Count < Options.MaxGreeting / 2) { return true; }
        int neighbours = 0;
        foreach (GreetingPeer peer in _greeting) { neighbours += IsFrom(peer, from) ? 1 : 0; }
        return neighbours >= Options.MaxGreetingOfAddress ? TryEndIdle(peer => IsFrom(peer, from))
            : _greeting.Count < Options.MaxGreeting || TryEndIdle(_ => true);
    }

    private static bool IsFrom(GreetingPeer peer, IPAddress? address) => Equals(peer.From?.Address, address);

    private bool TryEndIdle(Predicate<GreetingPeer> which)
    {
        int at = _greeting.FindIndex(peer => peer.IsIdle && which(peer));
        if (at < 0) { return false; }
        _greeting[at].GiveUp();
        _greeting.RemoveAt(at);
        return true;
    }

    private void Adopt(int fd, in Hello peer, in Hello own, ReadOnlySpan<byte> received, Admission? admission)
    {
        TcpConnection connection = new(this, in own, handler: null);
        _connections++;
        connection.BeginAccepted(_streams.Adopt(fd, connection, received), in peer, admission);
    }

    private sealed class Listener(TcpTransport transport, IHelloGate gate) : IStreamListener
    {
        public void OnAccepted(int fd) => transport.OnAccepted(fd, gate);
    }

    private sealed class ConnectionMove(TcpTransport target, int fd, Hello peer, Hello own, byte[] received,
        Admission? admission) : IRunnable
    {
        public void Run()
        {
            lock (target._arriving) { _ = target._arriving.Remove(this); }
            // only a peer that did not wait for the hello sends that much, and this reactor stages less
            if (received.Length > target.Options.Streams.StagingBytes) { Drop(); }
            else { target.Adopt(fd, in peer, in own, received, admission); }
        }

        public void Drop()
        {
            _ = Libc.close(fd);
            admission?.Dispose();
        }
    }
}
