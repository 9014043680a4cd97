using System;
using System.Collections.Generic;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Native.Rdma;

/// <summary>RDMA of one reactor: its endpoints, their events, and the devices that they use. A device is open for as
/// long as an endpoint uses it, so one that is removed is let go with its last connection.</summary>
internal sealed unsafe class RdmaHub : IPoller, IDisposable
{
    /// <summary>Maximum number of events that are fetched at a time. The others wait in the kernel.</summary>
    private const int EventsAtOnce = 32;

    private readonly List<RdmaEndpoint> _endpoints = [];
    private readonly List<RdmaDevice> _devices = [];
    private readonly List<News> _news = [];
    private RdmaFunctions? _api;
    private ReadableWatch? _watch;
    private bool _isFetching;

    /// <summary>Opens nothing yet. Must not be called from a poller.</summary>
    /// <param name="reactor">A reactor whose event source is an io_uring.</param>
    /// <param name="log">Gets the events of devices.</param>
    /// <param name="functions">Null = those of the installed libraries.</param>
    public RdmaHub(Reactor.Reactor reactor, Log log, RdmaFunctions? functions = null)
    {
        Reactor = reactor;
        Calls = new SlowCalls(reactor);
        DeviceEvents = new DeviceEventLog(this, log);
        _api = functions;
        reactor.AddPoller(this);
    }

    public Reactor.Reactor Reactor { get; }

    /// <summary>Names of the devices that may be used, separated by commas; empty = all.</summary>
    public string AllowedDevices { get; init; } = "";

    /// <summary>Traffic class of the connections that this side makes; 0 = the system chooses.</summary>
    public byte TrafficClass { get; init; }

    /// <summary>The functions; known once an endpoint is ready.</summary>
    public RdmaFunctions Api => _api!;

    public SlowCalls Calls { get; }

    /// <summary>True if no endpoint and no device is open.</summary>
    public bool IsEmpty => _endpoints.Count == 0 && _devices.Count == 0;

    internal DeviceEventLog DeviceEvents { get; }

    internal int* Channel { get; private set; }

    /// <summary>Begins to listen. OnReady or OnFailed follows.</summary>
    /// <param name="address">Port 0 chooses a free one.</param>
    public RdmaEndpoint Listen(IPEndPoint address, IRdmaHandler handler)
    {
        RdmaEndpoint endpoint = Add(null, handler);
        endpoint.Listen(address);
        return endpoint;
    }

    /// <summary>Begins to look for the device and the route to a peer. OnReady or OnFailed follows.</summary>
    public RdmaEndpoint Resolve(IPAddress own, IPEndPoint peer, IRdmaHandler handler)
    {
        RdmaEndpoint endpoint = Add(null, handler);
        endpoint.Resolve(own, peer);
        return endpoint;
    }

    /// <summary>Takes over a request that another reactor has given away. OnReady or OnFailed follows.</summary>
    public RdmaEndpoint Adopt(MovedRequest request, IRdmaHandler handler)
    {
        RdmaEndpoint endpoint = Add((CmId*)request.Id, handler);
        endpoint.Migrate(request.OwnReads);
        return endpoint;
    }

    public bool Poll()
    {
        bool worked = false;
        foreach (RdmaDevice device in _devices) { worked |= device.Poll(); }
        return worked;
    }

    public bool TryRest()
    {
        bool rests = true;
        foreach (RdmaDevice device in _devices) { rests &= device.TryRest(); }
        return rests;
    }

    /// <summary>Destroys everything, and blocks meanwhile. Must be called after the event source was
    /// disposed.</summary>
    public void Dispose()
    {
        Calls.End();
        foreach (RdmaEndpoint endpoint in _endpoints) { endpoint.DestroyQueuePair(); }
        foreach (RdmaDevice device in _devices) { device.Destroy(); }
        foreach (RdmaEndpoint endpoint in _endpoints) { endpoint.DestroyId(); }
        _endpoints.Clear();
        _devices.Clear();
        _watch?.Abandon();
        if (Channel is not null) { Api.rdma_destroy_event_channel(Channel); }
        Channel = null;
    }

    /// <summary>Opens the libraries and the channel for events, unless that is done. A slow call.</summary>
    /// <returns>Null, or why this machine has no RDMA.</returns>
    internal string? Open()
    {
        const string NoDevice = "this machine has no RDMA device ('rdma link' shows them; Debian needs the package "
            + "ibverbs-providers)";
        if (_api is null && (_api = RdmaFunctions.TryOpen(out string whyNot)) is null) { return whyNot; }
        if (Api.Devices.Refresh() == 0) { return NoDevice; }
        if (Channel is not null) { return null; }
        int* channel = Api.rdma_create_event_channel();
        if (channel is null)
        {
            return $"/dev/infiniband/rdma_cm cannot be opened ({ErrnoText.Of(RdmaFunctions.LastError)}): is the "
                + "module rdma_ucm loaded?";
        }
        _watch = ReadableWatch.TryCreate(Reactor, *channel, FetchEvents);
        if (_watch is null)
        {
            Api.rdma_destroy_event_channel(channel);
            return "too many files are open";
        }
        Channel = channel;
        return null;
    }

    internal void WatchEvents()
    {
        if (!_isFetching) { _watch?.Arm(); }
    }

    /// <summary>Returns the device with this context, which has one user more from now on.</summary>
    internal RdmaDevice Use(void* context)
    {
        RdmaDevice? device = _devices.Find(one => one.Context == context && one.Users > 0);
        if (device is null) { _devices.Add(device = new RdmaDevice(this, context)); }
        device.Users++;
        return device;
    }

    internal void Remove(RdmaEndpoint endpoint) => _endpoints.Remove(endpoint);

    internal void Remove(RdmaDevice device) => _devices.Remove(device);

    private RdmaEndpoint Add(CmId* id, IRdmaHandler? handler)
    {
        RdmaEndpoint endpoint = new(this, id) { Handler = handler };
        _endpoints.Add(endpoint);
        return endpoint;
    }

    /// <summary>Fetches events by a slow call: the library changes queue pairs while it reads them.</summary>
    private void FetchEvents()
    {
        _isFetching = true;
        Calls.Add(ReadEvents, _ =>
        {
            foreach (News news in _news) { Deliver(news); }
            _news.Clear();
            _isFetching = false;
            WatchEvents();
        });
    }

    private string? ReadEvents()
    {
        CmEvent* one;
        while (_news.Count < EventsAtOnce && Api.rdma_get_cm_event(Channel, &one) == 0)
        {
            CmParameters sent = one->Parameters;
            bool isRequest = one->Kind is CmEventKind.ConnectRequest;
            _news.Add(new News(*one, isRequest && sent.Data is not null
                ? new ReadOnlySpan<byte>(sent.Data, sent.DataBytes).ToArray() : []));
            _ = Api.rdma_ack_cm_event(one);
        }
        return null;
    }

    private void Deliver(News news)
    {
        if (news.Event.Kind is not CmEventKind.ConnectRequest)
        {
            Find(news.Event.Id)?.OnEvent(news.Event.Kind, news.Event.Status);
            return;
        }
        RdmaEndpoint request = Add(news.Event.Id, null);
        request.OnRequested(news.Event.Parameters.OwnReads);
        if (Find(news.Event.Listener) is { } listener) { listener.Handler!.OnRequest(request, news.Data); }
        else { request.Close(); }
    }

    private RdmaEndpoint? Find(CmId* id) => _endpoints.Find(one => one.Id == id && !one.IsClosed);

    private sealed class News(CmEvent what, byte[] data)
    {
        public CmEvent Event => what;

        public byte[] Data => data;
    }
}
