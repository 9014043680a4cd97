using System;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using SocketAddress = Fastblock.Native.Linux.SocketAddress;

namespace Fastblock.Native.Rdma;

/// <summary>A listener, or one end of a reliable connection with its queue pair.
/// <code>
/// connecting side: RdmaHub.Resolve, OnReady, CreateQueuePair, Connect, OnEstablished
/// accepting side:  OnRequest, CreateQueuePair, Accept, OnEstablished
/// </code>
/// Memory of posted requests belongs to the device until their completion, or until the endpoint is freed.</summary>
internal sealed unsafe class RdmaEndpoint : TimerEntry
{
    private const int Backlog = 128;
    private const int ResolveMillis = 2000;

    /// <summary>Time for the device to flush the requests of an ended queue pair. Some drivers drop completions when
    /// the queue pair is destroyed, and a buffer of a shared queue would be lost with each.</summary>
    private const long LingerNanos = 50 * Units.NanosPerMilli;

    /// <summary>Code for 67 ms until a packet is sent again, seven times. The default is 2 s.</summary>
    private const byte AckTimeout = 14;

    /// <summary>Code for a pause of 0.64 ms after a message that has found no buffer. The default is 655 ms.</summary>
    private const byte NotReadyPause = 12;

    private readonly RdmaHub _hub;
    private QueuePair* _queuePair;
    private int _reserved; // entries of the completion queue
    private Action? _onFreed;

    internal RdmaEndpoint(RdmaHub hub, CmId* id)
    {
        _hub = hub;
        Id = id;
    }

    public IRdmaHandler? Handler { get; set; }

    /// <summary>The device; known once the endpoint is ready or requested. Null for listeners.</summary>
    public RdmaDevice? Device { get; private set; }

    public bool IsClosed { get; private set; }

    /// <summary>Number of RDMA reads that the peer of a request answers at a time.</summary>
    public int OwnReads { get; private set; }

    /// <summary>Address of this end; valid while the endpoint is ready or requested, and not closed.</summary>
    public IPEndPoint Own => Id->Own.ToInternet();

    /// <summary>Address of the other end; valid as <see cref="Own"/> is.</summary>
    public IPEndPoint Peer => Id->Peer.ToInternet();

    internal CmId* Id { get; private set; }

    private RdmaFunctions Api => _hub.Api;

    /// <summary>Opens the device if need be, and makes the queue pair. Receives may be posted from then on.</summary>
    /// <param name="sends">Number of requests in the send queue.</param>
    /// <param name="receives">Number of buffers in the receive queue; 0 = it is the device's shared one.</param>
    /// <param name="segments">Maximum number of segments of a request in the send queue.</param>
    /// <param name="prepare">Part of the slow call once the device is open, such as registering memory. Returns null,
    /// or why it has failed.</param>
    /// <param name="done">Called on success; otherwise OnFailed is.</param>
    public void CreateQueuePair(int sends, int receives, int segments, Func<string?>? prepare, Action done)
    {
        RdmaDevice device = Device!;
        _hub.Calls.Add(() => device.Open() ?? prepare?.Invoke() ?? MakeQueuePair(device, sends, receives, segments),
            failure =>
            {
                if (Id->QueuePair is not null)
                {
                    _queuePair = Id->QueuePair;
                    device.Add(_queuePair->Number, this);
                }
                if (GoesOn(failure)) { done(); }
            });
    }

    /// <summary>Asks the peer for a connection. OnEstablished or OnFailed follows.</summary>
    /// <param name="data">Private data, at most 56 bytes. They travel in clear.</param>
    public void Connect(byte[] data) => Call(() => Greet(Api.rdma_connect, data, 0));

    /// <summary>Accepts a request. OnEstablished or OnFailed follows.</summary>
    /// <param name="ownReads">Number of RDMA reads that this side wants to have under way.</param>
    public void Accept(byte[] data, int ownReads = 0) => Call(() =>
        Greet(Api.rdma_accept, data, Math.Min(ownReads, Math.Min(OwnReads, Device!.Limits.OwnReads)))
            ?? ShortenPause());

    /// <summary>Refuses a request with a reason for the peer, and closes it. Close alone refuses without one.</summary>
    public void Reject(byte[] data)
    {
        Call(() =>
        {
            fixed (byte* bytes = data) { _ = Api.rdma_reject(Id, bytes, (byte)data.Length); }
            return null;
        });
        Close();
    }

    /// <summary>Gives a request to another reactor, from within OnRequest. This object ends without a call.</summary>
    public MovedRequest GiveAway()
    {
        MovedRequest moved = new((nint)Id, OwnReads);
        Id = null;
        Close();
        return moved;
    }

    /// <summary>Posts a chain of requests, which may be on the stack. After an error some may be under way: the owner
    /// closes the endpoint.</summary>
    public Errno PostSend(SendWork* work) => IsClosed ? Errno.NotConnected : RdmaFunctions.PostSend(_queuePair, work);

    /// <summary>Posts one buffer to the queue pair's own receive queue.</summary>
    public Errno PostReceive(ulong id, Segment segment)
    {
        ReceiveWork work = new() { Id = id, Segments = &segment, SegmentCount = 1 };
        return IsClosed ? Errno.NotConnected : RdmaFunctions.PostReceive(_queuePair, &work);
    }

    /// <summary>Ends the endpoint; further calls have no effect.</summary>
    /// <param name="onFreed">Called when the device has let go of all memory, and no completion comes any more.</param>
    public void Close(Action? onFreed = null)
    {
        if (IsClosed) { return; }
        IsClosed = true;
        _onFreed = onFreed;
        _hub.Calls.Add(Disconnect,
            _ => _hub.Reactor.Arm(this, _hub.Reactor.NowNanos + (_queuePair is null ? 0 : LingerNanos)));
    }

    /// <summary>Frees the endpoint, and the device with its last one.</summary>
    public override void OnTimer(long nowNanos)
    {
        RdmaDevice? device = Device;
        if (_queuePair is not null) { device!.Remove(_queuePair->Number); }
        _queuePair = null;
        bool isLast = device is not null && device.Leave();
        _hub.Calls.Add(() =>
        {
            DestroyQueuePair();
            if (isLast) { device!.Destroy(); }
            bool hadDevice = Id is not null && Id->Context is not null;
            DestroyId();
            if (hadDevice) { _ = Api.Devices.Refresh(); }
            return null;
        }, _ =>
        {
            _hub.Remove(this);
            if (isLast) { _hub.Remove(device!); }
            _onFreed?.Invoke();
        });
    }

    internal void Listen(IPEndPoint address) => _hub.Calls.Add(() => CreateId() ?? Bind(address), OnReady);

    internal void Resolve(IPAddress own, IPEndPoint peer) => Call(() => CreateId() ?? ResolveAddress(own, peer));

    internal void Migrate(int ownReads) => _hub.Calls.Add(
        () => _hub.Open() ?? Check(Api.rdma_migrate_id(Id, _hub.Channel), "the connection cannot be moved"),
        failure =>
        {
            if (failure is null && !IsClosed) { OnRequested(ownReads); }
            OnReady(failure);
        });

    internal void OnRequested(int ownReads)
    {
        OwnReads = ownReads;
        Device = _hub.Use(Id->Context);
    }

    internal void OnEvent(CmEventKind kind, int status)
    {
        switch (kind)
        {
            case CmEventKind.AddressResolved:
                Call(() => Check(Api.rdma_resolve_route(Id, ResolveMillis), "there is no route"));
                break;
            case CmEventKind.RouteResolved:
                Device = _hub.Use(Id->Context);
                Handler!.OnReady(this);
                break;
            case CmEventKind.Established:
                Call(ShortenPause);
                Handler!.OnEstablished(this);
                break;
            case CmEventKind.Disconnected: Handler!.OnFailed(this, null); break;
            default:
                if (TextOf(kind, status) is { } why) { Handler!.OnFailed(this, why); }
                break;
        }
    }

    internal void DestroyQueuePair()
    {
        if (Id is null || Id->QueuePair is null) { return; }
        Api.rdma_destroy_qp(Id);
        Device!.Unreserve(_reserved);
    }

    internal void DestroyId()
    {
        if (Id is not null) { _ = Api.rdma_destroy_id(Id); }
        Id = null;
    }

    /// <returns>Null for events that change nothing.</returns>
    private static string? TextOf(CmEventKind kind, int status) => kind switch
    {
        CmEventKind.AddressError or CmEventKind.RouteError =>
            $"no RDMA device has a route to the peer ({ErrnoText.Of((Errno)Math.Abs((long)status))})",
        CmEventKind.ConnectError or CmEventKind.Unreachable => "the peer does not answer over RDMA",
        CmEventKind.Rejected => "the peer has refused the RDMA connection",
        CmEventKind.DeviceRemoved => "the RDMA device was removed",
        CmEventKind.AddressChanged => "the address has moved to another device",
        _ => null,
    };

    private static string? Check(int result, string failure) =>
        result == 0 ? null : Explain(RdmaFunctions.LastError, failure);

    private static string Explain(Errno error, string failure) => $"{failure}: {ErrnoText.Of(error)}";

    private void Call(Func<string?> work) => _hub.Calls.Add(work, failure => GoesOn(failure));

    private void OnReady(string? failure)
    {
        if (GoesOn(failure)) { Handler!.OnReady(this); }
    }

    /// <summary>Handles the outcome of a slow call.</summary>
    private bool GoesOn(string? failure)
    {
        _hub.WatchEvents();
        if (failure is not null && !IsClosed) { Handler!.OnFailed(this, failure); }
        return failure is null && !IsClosed;
    }

    // The rest are slow calls.

    private string? CreateId()
    {
        if (_hub.Open() is { } whyNot) { return whyNot; }
        CmId* id;
        if (Check(Api.rdma_create_id(_hub.Channel, &id, null, CmId.ReliablePorts), "no RDMA endpoint can be made")
            is { } failure)
        {
            return failure;
        }
        Id = id;
        // Before the route is resolved. The accepting side of RoCE and InfiniBand follows the request.
        byte traffic = _hub.TrafficClass;
        return traffic == 0 ? null
            : Check(Api.rdma_set_option(id, 0, CmId.TrafficClassOption, &traffic, 1), "the traffic class is refused");
    }

    private string? Bind(IPEndPoint address)
    {
        SocketAddress own = default;
        _ = own.SetInternet(address.Address, (ushort)address.Port);
        return CheckAddress(Api.rdma_bind_addr(Id, &own), address.Address)
            ?? Check(Api.rdma_listen(Id, Backlog), $"cannot listen on {address}");
    }

    private string? ResolveAddress(IPAddress ownAddress, IPEndPoint peerAddress)
    {
        SocketAddress own = default, peer = default;
        _ = own.SetInternet(ownAddress, 0);
        _ = peer.SetInternet(peerAddress.Address, (ushort)peerAddress.Port);
        return CheckAddress(Api.rdma_resolve_addr(Id, &own, &peer, ResolveMillis), ownAddress);
    }

    private static string? CheckAddress(int result, IPAddress own)
    {
        Errno error = result == 0 ? Errno.None : RdmaFunctions.LastError;
        return error switch
        {
            Errno.None => null,
            Errno.NoDevice => $"no RDMA device has the address {own}",
            _ => Explain(error, $"the address {own} cannot be used"),
        };
    }

    private string? MakeQueuePair(RdmaDevice device, int sends, int receives, int segments)
    {
        if (!device.TryReserve(sends + receives)) { return $"{device.Name} has no capacity for a further connection"; }
        QueuePairShape shape = new()
        {
            SendCompletions = device.Completions,
            ReceiveCompletions = device.Completions,
            SharedQueue = receives == 0 ? device.SharedQueue : null,
            Sends = sends,
            Receives = receives,
            SendSegments = segments,
            ReceiveSegments = 1,
            Type = QueuePairShape.ReliableConnected,
        };
        if (Api.rdma_create_qp(Id, device.Domain, &shape) != 0)
        {
            Errno error = RdmaFunctions.LastError;
            device.Unreserve(sends + receives);
            return device.Explain(error, "a queue pair");
        }
        _reserved = sends + receives;
        byte timeout = AckTimeout;
        _ = Api.rdma_set_option(Id, 0, CmId.AckTimeoutOption, &timeout, 1); // iWARP has none
        return null;
    }

    private string? Greet(delegate* unmanaged<CmId*, CmParameters*, int> function, byte[] data, int ownReads)
    {
        fixed (byte* bytes = data)
        {
            CmParameters parameters = new()
            {
                Data = bytes,
                DataBytes = (byte)data.Length,
                OwnReads = (byte)ownReads,
                Retries = 7,
                NotReadyRetries = 7,
            };
            return Check(function(Id, &parameters), "the RDMA connection cannot be made");
        }
    }

    private string? ShortenPause()
    {
        QueuePairChange change = new() { NotReadyTimer = NotReadyPause };
        _ = Api.ibv_modify_qp(Id->QueuePair, &change, QueuePairChange.NotReadyTimerMask); // iWARP has none
        return null;
    }

    /// <summary>Tells the peer, without waiting for it, and has the device flush all requests.</summary>
    private string? Disconnect()
    {
        if (Id is null || Id->QueuePair is null) { return null; }
        _ = Api.rdma_disconnect(Id);
        QueuePairChange change = new() { State = QueuePairChange.ErrorState };
        _ = Api.ibv_modify_qp(Id->QueuePair, &change, QueuePairChange.StateMask);
        return null;
    }
}
