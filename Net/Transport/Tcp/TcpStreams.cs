using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>All stream sockets of one reactor. Creates them, gives them receive memory, and starts their sends and
/// receives at the end of an iteration.</summary>
internal sealed unsafe class TcpStreams : IIterationHook, IDisposable
{
    /// <summary>Size of a wide staging buffer, as a multiple of the usual one.</summary>
    private const int WideFactor = 4;

    private readonly List<TcpStream> _all = [];
    private readonly List<TcpListener> _listeners = [];
    private readonly RingQueue<TcpStream> _dirty = new();
    private readonly ReceiveStart _receives;

    /// <param name="reactor">A reactor whose event source is an io_uring.</param>
    public TcpStreams(Reactor reactor, TcpStreamOptions? options = null)
    {
        Invariant.Require(reactor.Source is UringEventSource);
        Reactor = reactor;
        Source = (UringEventSource)reactor.Source;
        Options = options ?? new TcpStreamOptions();
        Staging = new StagingPool(Options.StagingBytes);
        WideStaging = new StagingPool(WideFactor * Options.StagingBytes);
        _receives = new ReceiveStart(this);
        reactor.AddIterationHook(this, HookStage.Network);
        reactor.AddIterationHook(_receives, HookStage.Receive);
    }

    public Reactor Reactor { get; }

    public TcpStreamOptions Options { get; }

    /// <summary>Number of streams that are not completely closed.</summary>
    public int Count => _all.Count;

    internal UringEventSource Source { get; }

    internal StagingPool Staging { get; }

    internal StagingPool WideStaging { get; }

    /// <summary>Starts to connect. OnConnected or OnClosed follows from the loop. There is no
    /// timeout but the kernel's.</summary>
    public TcpStream Connect(StreamAddress address, IStreamHandler handler)
    {
        Errno error = OpenSocket(address, out int fd, out SocketAddress socketAddress, out uint addressBytes);
        TcpStream stream = Add(new TcpStream(this, fd, handler, isConnected: false));
        if (error is Errno.None) { stream.StartConnect(in socketAddress, addressBytes); }
        else { stream.Close(error); }
        return stream;
    }

    /// <summary>Takes over a connected socket. Bytes come from the loop; OnConnected does not.</summary>
    /// <param name="received">Bytes that were already read from it, at most the staging size.</param>
    public TcpStream Adopt(int fd, IStreamHandler handler, ReadOnlySpan<byte> received = default)
    {
        Prepare(fd);
        TcpStream stream = Add(new TcpStream(this, fd, handler, isConnected: true));
        stream.Preload(received);
        stream.Pause();
        stream.Resume(); // starts in the run phase, not within this call
        return stream;
    }

    /// <summary>Listens on an address. Port 0 chooses a free one. A unix socket left behind by a
    /// dead process is replaced.</summary>
    /// <param name="waits">True to wait a moment, and block the thread, for an address that a killed process still
    /// holds. Only while a server starts.</param>
    /// <returns>None, AddressInUse, AccessDenied or another error of the kernel.</returns>
    public Errno Listen(StreamAddress address, IStreamListener acceptor, out TcpListener? listener, bool waits = true)
    {
        listener = null;
        Errno error = OpenSocket(address, out int fd, out SocketAddress socketAddress, out uint addressBytes);
        if (error is not Errno.None) { return error; }
        error = TcpListener.Bind(fd, address, ref socketAddress, addressBytes, out StreamAddress bound, waits);
        if (error is not Errno.None)
        {
            _ = Libc.close(fd);
            return error;
        }
        listener = new TcpListener(this, fd, bound, acceptor);
        _listeners.Add(listener);
        listener.StartAccept();
        return Errno.None;
    }

    public void OnIterationEnd()
    {
        while (_dirty.TryPopFront(out TcpStream? stream)) { stream.StartSend(); }
    }

    /// <summary>Frees everything. Must be called after the event source was disposed.</summary>
    public void Dispose()
    {
        while (_all.Count > 0) { _all[^1].Abandon(); }
        foreach (TcpListener listener in _listeners) { listener.Abandon(); }
        _listeners.Clear();
        Staging.Dispose();
        WideStaging.Dispose();
    }

    /// <summary>Ends all sockets, and tells their handlers at once: the reactor runs no more.</summary>
    internal void Abort()
    {
        foreach (TcpListener listener in _listeners) { listener.Refuse(); }
        foreach (TcpStream stream in _all.ToArray())
        {
            stream.Close(Errno.ShutDown);
            ((IRunnable)stream).Run();
        }
    }

    /// <summary>Lists the streams that have yet to send or fill a buffer of the pool.</summary>
    internal List<TcpStream> Holding(BufferPool pool) => _all.FindAll(stream => stream.Holds(pool));

    internal void AddReceiver(TcpStream stream) => _receives.Add(stream);

    internal void AddDirty(TcpStream stream) => _dirty.PushBack(stream);

    internal void Remove(TcpStream stream)
    {
        TcpStream last = _all[^1];
        _all[stream.Index] = last;
        last.Index = stream.Index;
        _all.RemoveAt(_all.Count - 1);
    }

    internal void Remove(TcpListener listener) => _ = _listeners.Remove(listener);

    private TcpStream Add(TcpStream stream)
    {
        stream.Index = _all.Count;
        _all.Add(stream);
        return stream;
    }

    private Errno OpenSocket(
        StreamAddress address, out int fd, out SocketAddress socketAddress, out uint addressBytes)
    {
        SocketAddress local = default;
        addressBytes = address.Internet is { } internet
            ? local.SetInternet(internet.Address, internet.Port)
            : local.SetUnix(address.UnixPath ?? "");
        socketAddress = local;
        fd = -1;
        if (addressBytes == 0) { return Errno.Invalid; }
        fd = Libc.socket(local.Family, Libc.SOCK_STREAM | Libc.SOCK_CLOEXEC, 0);
        if (fd < 0) { return Libc.LastErrno; }
        if (address.Internet is not null) { Prepare(fd); }
        return Errno.None;
    }

    /// <summary>Sets the socket's options. Sends are batched here, so the kernel must not wait for more. All this fails
    /// on unix sockets, which need none of it.</summary>
    private void Prepare(int fd)
    {
        int one = 1, millis = Options.RetransmitMaxMillis;
        _ = Libc.setsockopt(fd, Libc.IPPROTO_TCP, Libc.TCP_NODELAY, &one, sizeof(int));
        CongestionControl.AvoidPacing(fd);
        if (millis > 0) { _ = Libc.setsockopt(fd, Libc.IPPROTO_TCP, Libc.TCP_RTO_MAX_MS, &millis, sizeof(int)); }
        if (Options.KeepAliveSeconds == 0) { return; }
        // The kernel asks nine times, unless the host is set otherwise.
        int idle = Options.KeepAliveSeconds, interval = Math.Max(1, idle / 6);
        _ = Libc.setsockopt(fd, Libc.SOL_SOCKET, Libc.SO_KEEPALIVE, &one, sizeof(int));
        _ = Libc.setsockopt(fd, Libc.IPPROTO_TCP, Libc.TCP_KEEPIDLE, &idle, sizeof(int));
        _ = Libc.setsockopt(fd, Libc.IPPROTO_TCP, Libc.TCP_KEEPINTVL, &interval, sizeof(int));
    }

    /// <summary>Starts receives. They are held back if the kernel would get nothing else while the loop has more to
    /// run. That work may send something: one system call then serves both, and the answer goes out first.</summary>
    private sealed class ReceiveStart(TcpStreams streams) : IIterationHook
    {
        /// <summary>Maximum number of iterations that receives are held back. A write to a device in memory needs two
        /// until it is acknowledged.</summary>
        private const int MostIterations = 3;

        private readonly RingQueue<TcpStream> _waiting = new();
        private int _iterations;

        public void Add(TcpStream stream) => _waiting.PushBack(stream);

        public void OnIterationEnd()
        {
            if (_waiting.IsEmpty) { return; }
            if (streams.Reactor.HasWork && !streams.Source.HasUnsubmitted && ++_iterations < MostIterations) { return; }
            _iterations = 0;
            while (_waiting.TryPopFront(out TcpStream? stream)) { stream.StartReceive(); }
        }
    }
}
