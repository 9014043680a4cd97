using System.Collections.Generic;
using System.Net;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Rdma;
using Fastblock.Native.Reactor;
using Fastblock.Net.Streams;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Net.Transport.Tls;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Nvmf.Target;

/// <summary>One core of a gateway: its connections, and the buffers that they share. Belongs to its reactor.</summary>
internal sealed class TargetCore : IIterationHook
{
    /// <summary>Buffer bytes that each connection may use at any time: its largest transfer.</summary>
    private const long GuaranteedBytes = NvmfLimits.TransferBytes;

    private const int ZeroBytes = (int)(64 * Units.KiB);
    private const long BufferRetryNanos = Units.NanosPerMilli;

    private readonly TcpStreams? _streams;
    private readonly List<NvmeQueue> _queues = [];
    private readonly RingQueue<TcpQueue> _watched = new(16);
    private readonly RingQueue<NvmeRequest> _withoutBuffer = new(4);
    private readonly CallbackTimer _retry;
    private uint _lastChallenge;
    private int _rdmaCount;

    /// <param name="index">Number among the gateway's cores; the first one is 0.</param>
    /// <param name="streams">Sockets of this reactor; null in tests, which bring streams of their own.</param>
    /// <param name="budgetParts">A connection gets at most one such part of the buffers.</param>
    public TargetCore(Reactor reactor, int index, TcpStreams? streams = null, int budgetParts = 4)
    {
        (Reactor, Index, _streams) = (reactor, index, streams);
        Budget = new((FrontEndBuffers.BudgetBytes - CapsuleBytes) / budgetParts, GuaranteedBytes, budgetParts);
        Capsules = new(CapsuleBytes / budgetParts, NvmfLimits.CapsuleDataBytes, budgetParts);
        Zeros = reactor.Buffers.TryRent(ZeroBytes)
            ?? throw new OperatorException(ExitCode.Failed, "no buffer is free");
        Zeros.Span(0, Zeros.Capacity).Clear();
        _retry = new CallbackTimer(_ => RetryNow());
        Exchanges = new Exchanges(reactor);
        reactor.AddIterationHook(this);
    }

    /// <summary>Part of the buffers for data that comes with commands.</summary>
    private static long CapsuleBytes => FrontEndBuffers.BudgetBytes / 4;

    public Reactor Reactor { get; }
    public int Index { get; }
    public CoreStats Stats { get; } = new();

    /// <inheritdoc cref="NvmfLimits.Connections"/>
    public int MaxConnections { get; init; } = NvmfLimits.Connections;

    /// <summary>RDMA of this reactor; null if the gateway has no such address.</summary>
    public RdmaHub? Rdma { get; init; }

    /// <summary>Buffers for the data of reads and of large writes.</summary>
    public ByteBudget Budget { get; }

    /// <summary>Buffers for data that comes with commands.</summary>
    public ByteBudget Capsules { get; }

    public Exchanges Exchanges { get; }

    /// <summary>Zeros from which holes are sent.</summary>
    public PooledBuffer Zeros { get; }

    public IReadOnlyList<NvmeQueue> Queues => _queues;

    /// <summary>Any thread: number of connections, at most a moment old.</summary>
    public int QueueCount => _queues.Count - Lingering;

    /// <summary>Any thread: number of connections over RDMA, from their request until their memory is free.</summary>
    public int RdmaCount => Volatile.Read(ref _rdmaCount);

    /// <summary>Connections that have ended, but not all of their I/O.</summary>
    public int Lingering { get; set; }

    /// <summary>True if there is no room for another connection. A PG without a majority may keep I/O for hours, while
    /// hosts time out and connect anew: that must not shut others out so soon.</summary>
    private bool IsFull => QueueCount >= MaxConnections || Lingering >= NvmfLimits.Lingering;

    /// <summary>Serves a socket that was accepted on this core.</summary>
    /// <param name="port">Address that is listened on.</param>
    public void Accept(Gateway gateway, int fd, PortRecord port)
    {
        if (IsFull)
        {
            _ = Libc.close(fd);
            gateway.OnFull(MaxConnections);
            return;
        }
        TcpQueue queue = new(gateway, this) { Port = port, IsTrusted = gateway.Options.Trusted.Admits(fd) };
        SocketStream stream = new(queue);
        TcpStream socket = _streams!.Adopt(fd, stream);
        if (port.Address.IsWildcard && socket.OwnAddress is { } own)
        {
            // Without the number of the interface, which is another one on the host.
            queue.Port = port with { Address = port.Address with { Address = new IPAddress(own.GetAddressBytes()) } };
        }
        stream.Attach(socket);
        queue.Start(stream);
    }

    /// <summary>Begins anew with a connection whose host begins with TLS.</summary>
    public void AcceptTls(Gateway gateway, MovedSocket moved, TcpQueue before, ITlsContextSource contexts)
    {
        TcpQueue queue = new(gateway, this) { Port = before.Port, IsTrusted = before.IsTrusted };
        TlsByteStream tls = new(Reactor, queue, queue, contexts);
        SocketStream socket = new(tls);
        tls.Attach(socket);
        socket.Attach(_streams!.Adopt(moved.Fd, socket, moved.Received));
        tls.StartTls();
        queue.Start(tls, before.Peer);
    }

    /// <summary>Takes over a connection that the first core has greeted. From that core.</summary>
    public void Take(Gateway gateway, MovedSocket moved, QueueSeat seat)
    {
        Reactor.Post(new Posted(() =>
        {
            if (IsFull || seat.Controller.IsDead)
            {
                moved.Tls?.Dispose();
                _ = Libc.close(moved.Fd);
                if (!seat.NeedsProof) { gateway.OnQueueGone(seat, wasIdle: true); }
                return;
            }
            TcpQueue queue = new(gateway, this);
            if (moved.Tls is null)
            {
                SocketStream stream = new(queue);
                stream.Attach(_streams!.Adopt(moved.Fd, stream, moved.Received));
                queue.Continue(stream, in seat);
                return;
            }
            TlsByteStream tls = new(Reactor, queue, moved.Tls, moved.Received);
            SocketStream socket = new(tls);
            tls.Attach(socket);
            socket.Attach(_streams!.Adopt(moved.Fd, socket, moved.Encrypted));
            queue.Continue(tls, in seat);
        }));
    }

    /// <summary>Counts a connection over RDMA before it comes here, if there is room. From the first core.</summary>
    public bool TryCountRdma()
    {
        if (IsFull || RdmaCount >= NvmfLimits.RdmaConnections) { return false; }
        _ = Interlocked.Increment(ref _rdmaCount);
        return true;
    }

    public void OnRdmaClosed() => Interlocked.Decrement(ref _rdmaCount);

    /// <summary>Ends the connections of a controller; null = all of this core.</summary>
    /// <param name="keepsAdmin">True to leave the admin queue alone.</param>
    public void AbortQueuesOf(NvmfController? controller, bool keepsAdmin = false)
    {
        for (int i = _queues.Count - 1; i >= 0; i--)
        {
            if (i >= _queues.Count) { continue; }
            if (controller is not null && _queues[i].Seat.Controller != controller) { continue; }
            if (!keepsAdmin || _queues[i].Seat.QueueId != 0) { _queues[i].Abort(); }
        }
    }

    /// <summary>Returns a number for the next challenge to a host, which is never 0.</summary>
    public uint NextChallenge() => _lastChallenge = _lastChallenge == uint.MaxValue ? 1 : _lastChallenge + 1;

    /// <summary>Calls <see cref="IImage.Withdraw"/> on this core, from any.</summary>
    public void Withdraw(GatewayVolume volume) => Reactor.Post(new Posted(() => volume.On(this).Image?.Withdraw()));

    /// <summary>Returns the number of writes that one path has given to the image.</summary>
    public int WritesInFlight(NamespaceView view)
    {
        int count = 0;
        foreach (NvmeQueue queue in _queues) { count += (queue.Commands as IoCommands)?.WritesInFlight(view) ?? 0; }
        return count;
    }

    /// <summary>Returns the number of writes to a volume in flight whose hosts may not write any more. The view of a
    /// host that has left follows no reservation, so it is not asked.</summary>
    public int ForbiddenWrites(GatewayVolume volume)
    {
        int count = 0;
        foreach (NvmeQueue queue in _queues)
        {
            foreach (NamespaceView? view in queue.Commands is IoCommands ? queue.Seat.Controller.Views : [])
            {
                if (view?.Volume != volume || volume.Reservation.MayWrite(view.Controller.Host.HostId)) { continue; }
                count += ((IoCommands)queue.Commands!).WritesInFlight(view);
            }
        }
        return count;
    }

    /// <summary>Returns the number of changes in flight whose hosts have lost the volume or their controller.</summary>
    public int RemovedWrites()
    {
        int count = 0;
        foreach (NvmeQueue queue in _queues) { count += (queue.Commands as IoCommands)?.RemovedWrites() ?? 0; }
        return count;
    }

    public void Add(NvmeQueue queue)
    {
        if (QueueCount >= MaxConnections - Strangers.SparePlaces) { Strangers.DisplaceOne(_queues); }
        if (queue.Port is { IsRdma: true } && RdmaCount >= NvmfLimits.RdmaConnections - Strangers.SparePlaces)
        {
            Strangers.DisplaceOne(_queues.FindAll(one => one.Port is { IsRdma: true }));
        }
        queue.Arrival = Stats.Connections++;
        queue.Index = _queues.Count;
        _queues.Add(queue);
    }

    public void Remove(NvmeQueue queue)
    {
        NvmeQueue last = _queues[^1];
        _queues[queue.Index] = last;
        last.Index = queue.Index;
        _queues.RemoveAt(_queues.Count - 1);
    }

    /// <summary>Calls the connection at the end of each iteration, until it needs that no more.</summary>
    public void Watch(TcpQueue queue)
    {
        if (queue.IsWatched) { return; }
        queue.IsWatched = true;
        _watched.PushBack(queue);
    }

    /// <summary>Calls <see cref="IoCommands.Retry"/> a moment later: the pool was empty.</summary>
    public void RetryLater(NvmeRequest request)
    {
        _withoutBuffer.PushBack(request);
        if (!_retry.IsArmed) { Reactor.Arm(_retry, Reactor.NowNanos + BufferRetryNanos); }
    }

    public void OnIterationEnd()
    {
        for (int left = _watched.Count; left > 0; left--)
        {
            TcpQueue queue = _watched.PopFront();
            queue.IsWatched = false;
            if (queue.OnIterationEnd()) { Watch(queue); }
        }
    }

    /// <summary>Gives the buffers back; after the last connection has ended.</summary>
    public void Close()
    {
        Reactor.RemoveIterationHook(this);
        Zeros.Release();
    }

    private void RetryNow()
    {
        for (int left = _withoutBuffer.Count; left > 0; left--)
        {
            NvmeRequest request = _withoutBuffer.PopFront();
            ((IoCommands)request.Queue.Commands!).Retry(request);
        }
    }
}
