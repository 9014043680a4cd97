using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.IoUring;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>A listening socket: accepts one connection after another and hands each to its
/// <see cref="IStreamListener"/>.</summary>
internal sealed unsafe class TcpListener : UringOperation
{
    private const int Backlog = 512;
    private const long RetryNanos = 100 * Units.NanosPerMilli;

    /// <summary>Maximum wait for an address in use. A killed process keeps listening until the kernel has torn down its
    /// ring, which may be after its parent has seen it end. Its successor has to wait for that.</summary>
    private const int InUseMillis = 1000;
    private const int InUseStepMillis = 20;

    private readonly TcpStreams _streams;
    private readonly IStreamListener _acceptor;
    private readonly CallbackTimer _retry;
    private readonly CancelRequests _cancel;
    private bool _isCanceled;
    private int _fd;

    internal TcpListener(TcpStreams streams, int fd, StreamAddress bound, IStreamListener acceptor)
    {
        _streams = streams;
        _fd = fd;
        _acceptor = acceptor;
        Bound = bound;
        _retry = new CallbackTimer(_ => StartAccept());
        _cancel = new CancelRequests(streams.Source, OnCanceled);
    }

    /// <summary>Address on which it listens, with the port that was chosen.</summary>
    public StreamAddress Bound { get; }

    public void Close()
    {
        if (_fd < 0 || _isCanceled) { return; }
        _streams.Reactor.Disarm(_retry);
        if (!IsInFlight)
        {
            Free();
            return;
        }
        _isCanceled = true;
        _cancel.Start(_fd);
    }

    internal static Errno Bind(
        int fd, StreamAddress address, ref SocketAddress socketAddress, uint addressBytes,
        out StreamAddress bound, bool waits)
    {
        bound = address;
        int one = 1;
        _ = Libc.setsockopt(fd, Libc.SOL_SOCKET, Libc.SO_REUSEADDR, &one, sizeof(int));
        if (socketAddress.Family == Libc.AF_INET6)
        {
            _ = Libc.setsockopt(fd, Libc.IPPROTO_IPV6, Libc.IPV6_V6ONLY, &one, sizeof(int));
        }
        SocketAddress local = socketAddress;
        Errno error = TryBind(fd, address, &local, addressBytes);
        for (int waited = 0; waits && error is Errno.AddressInUse && waited < InUseMillis; waited += InUseStepMillis)
        {
            Thread.Sleep(InUseStepMillis); // only while a server starts
            error = TryBind(fd, address, &local, addressBytes);
        }
        // Nobody can connect before the listen, so the mode of the umask never counts.
        if (error is Errno.None && address.IsPrivate) { error = MakePrivate(address.UnixPath!, address.Group); }
        if (error is not Errno.None) { return error; }
        if (Libc.listen(fd, Backlog) != 0) { return Libc.LastErrno; }
        if (address.Internet is null) { return Errno.None; }
        uint bytes = SocketAddress.MaxBytes;
        if (Libc.getsockname(fd, &local, ref bytes) != 0) { return Libc.LastErrno; }
        System.Net.IPEndPoint endPoint = local.ToInternet();
        bound = StreamAddress.OfInternet(new NetAddress(endPoint.Address, (ushort)endPoint.Port));
        return Errno.None;
    }

    /// <summary>Sets the group and mode of a socket, or removes it.</summary>
    private static Errno MakePrivate(string path, uint? group)
    {
        const uint OwnerOnly = 0b110_000_000, OwnerAndGroup = 0b110_110_000, SameUser = uint.MaxValue;
        bool hasGroup = group is null || Libc.lchown(path, SameUser, group.Value) == 0;
        uint mode = group is null ? OwnerOnly : OwnerAndGroup;
        if (hasGroup && Libc.fchmodat(Libc.AT_FDCWD, path, mode, Libc.AT_SYMLINK_NOFOLLOW) == 0) { return Errno.None; }
        Errno error = Libc.LastErrno;
        _ = Libc.unlink(path);
        return error;
    }

    private static Errno TryBind(int fd, StreamAddress address, SocketAddress* local, uint addressBytes)
    {
        Errno error = Libc.bind(fd, local, addressBytes) == 0 ? Errno.None : Libc.LastErrno;
        if (error is not Errno.AddressInUse || address.UnixPath is not { } path
            || !RemoveDeadSocket(path, local, addressBytes))
        {
            return error;
        }
        return Libc.bind(fd, local, addressBytes) == 0 ? Errno.None : Libc.LastErrno;
    }

    internal void StartAccept()
    {
        if (_fd < 0) { return; }
        if (!_acceptor.IsReady)
        {
            _streams.Reactor.Arm(_retry, _streams.Reactor.NowNanos + RetryNanos);
            return;
        }
        UringSqe* sqe = _streams.Source.Begin(this);
        sqe->Opcode = UringOp.Accept;
        sqe->Fd = _fd;
        sqe->OpFlags = Libc.SOCK_CLOEXEC;
    }

    protected internal override void OnCompletion(int result)
    {
        if (result >= 0) { _acceptor.OnAccepted(result); }
        if (_isCanceled)
        {
            if (!_cancel.IsInFlight) { Free(); }
            return;
        }
        // A connection that died in the queue does not matter. A lack of descriptors or memory
        // passes, so wait a little.
        if (result >= 0 || result == -103) { StartAccept(); }
        else { _streams.Reactor.Arm(_retry, _streams.Reactor.NowNanos + RetryNanos); }
    }

    protected internal override void OnDropped(int result)
    {
        if (result >= 0) { _ = Libc.close(result); }
    }

    /// <summary>Lets the kernel refuse all further connections.</summary>
    internal void Refuse() => _ = Libc.shutdown(_fd, Libc.SHUT_RDWR);

    /// <summary>Closes the socket after the ring is gone.</summary>
    internal void Abandon()
    {
        if (_fd >= 0) { _acceptor.CloseSocket(_fd); }
        _fd = -1;
    }

    private void OnCanceled()
    {
        if (!IsInFlight) { Free(); }
    }

    private void Free()
    {
        if (_fd < 0) { return; }
        if (Bound.UnixPath is { } path) { _ = Libc.unlink(path); }
        Abandon();
        _streams.Remove(this);
    }

    /// <summary>Removes the socket of a dead process: a path in the file system outlives it. If a connect succeeds, a
    /// process still listens there.</summary>
    private static bool RemoveDeadSocket(string path, SocketAddress* address, uint addressBytes)
    {
        int probe = Libc.socket(Libc.AF_UNIX, Libc.SOCK_STREAM | Libc.SOCK_CLOEXEC, 0);
        if (probe < 0) { return false; }
        bool isDead = Libc.connect(probe, address, addressBytes) != 0 && Libc.LastErrno is Errno.ConnectionRefused
            && IsSocket(path);
        _ = Libc.close(probe);
        return isDead && Libc.unlink(path) == 0;
    }

    /// <summary>True if the path is a socket: other files refuse a connection, too.</summary>
    private static bool IsSocket(string path)
    {
        int fd = Libc.open(path, Libc.O_PATH | Libc.O_CLOEXEC, 0);
        if (fd < 0) { return false; }
        bool isSocket = Libc.fstat(fd, out FileStatus status) == 0 && (status.Mode & Libc.S_IFMT) == Libc.S_IFSOCK;
        _ = Libc.close(fd);
        return isSocket;
    }
}
