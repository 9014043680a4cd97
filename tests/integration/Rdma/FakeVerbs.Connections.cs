using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Rdma;

namespace Fastblock.Tests.Integration.Rdma;

/// <content>rdma_cm.</content>
internal sealed unsafe partial class FakeVerbs
{
    private ushort _lastPort = 20000;

    public bool HasDevice { get; private set; } = true;

    /// <summary>Sees each request to connect, with its port and its private data, and may change these. False = the
    /// request is lost.</summary>
    public Func<int, byte[], bool>? OnConnect { get; set; }

    /// <summary>Private data of the last refusal.</summary>
    public byte[] LastRefusal { get; private set; } = [];

    /// <summary>Traffic class of each route that was resolved; null = none was set.</summary>
    public List<byte?> TrafficClasses { get; } = [];

    public void RemoveDevice()
    {
        lock (_lock)
        {
            HasDevice = false;
            foreach (Id id in All<Id>().Where(one => one.Struct->Context is not null))
            {
                if (id.Pair is { HasFailed: false }) { Flush(id.Pair); }
                Announce(id, CmEventKind.DeviceRemoved);
            }
        }
    }

    public void AddDevice()
    {
        lock (_lock)
        {
            _ = Libc.close(EventsFd);
            EventsFd = NewSignal();
            HasDevice = true;
        }
    }

    private void DefineConnections()
    {
        nint list = Allocate(16);
        *(nint*)list = _context;
        Define("rdma_get_devices", (count, _, _, _, _) => (*(int*)count = HasDevice ? 1 : 0) == 0 ? 0 : list);
        Define("rdma_free_devices", (_, _, _, _, _) => 0);
        Define("rdma_create_event_channel", (_, _, _, _, _) =>
        {
            EventChannel channel = new(NewSignal());
            nint address = Make(channel, 8);
            *(int*)address = channel.Fd;
            return address;
        }, 0);
        Define("rdma_destroy_event_channel", (channel, _, _, _, _) => Libc.close(Destroy<EventChannel>(channel).Fd));
        Define("rdma_get_cm_event", (address, one, _, _, _) =>
        {
            EventChannel channel = Get<EventChannel>(address);
            while (TryTakeSignal(channel.Fd))
            {
                nint next = *(nint*)one = channel.Events.Dequeue();
                if (_objects.ContainsKey((nint)((CmEvent*)next)->Id)) { return 0; }
            }
            return Fail(Errno.Again);
        });
        Define("rdma_ack_cm_event", (_, _, _, _, _) => 0);
        Define("rdma_create_id", (channel, id, _, _, _) =>
        {
            *(CmId**)id = NewId(Get<EventChannel>(channel)).Struct;
            return 0;
        });
        Define("rdma_destroy_id", (address, _, _, _, _) =>
        {
            Id id = Destroy<Id>(address);
            Require(id.Struct->QueuePair is null, "an id ends before its queue pair");
            Part(id, id.IsConnected ? CmEventKind.Disconnected : CmEventKind.Rejected);
            return 0;
        });
        Define("rdma_migrate_id", (id, channel, _, _, _) =>
        {
            Get<Id>(id).Channel = Get<EventChannel>(channel);
            return 0;
        });
        Define("rdma_set_option", (id, level, option, value, bytes) =>
        {
            if (((int)level, (int)option, bytes) == (0, 0, 1)) { Get<Id>(id).TrafficClass = *(byte*)value; }
            return 0;
        });
        Define("rdma_bind_addr", (id, address, _, _, _) => Bind((CmId*)id, (SocketAddress*)address));
        Define("rdma_listen", (id, _, _, _, _) =>
        {
            Get<Id>(id).Listens = true;
            return 0;
        });
        Define("rdma_resolve_addr", (id, own, peer, _, _) =>
        {
            ((CmId*)id)->Peer = *(SocketAddress*)peer;
            return Bind((CmId*)id, (SocketAddress*)own) != 0 ? -1 : Announce(Get<Id>(id), CmEventKind.AddressResolved);
        });
        Define("rdma_resolve_route", (id, _, _, _, _) =>
        {
            TrafficClasses.Add(Get<Id>(id).TrafficClass);
            return Announce(Get<Id>(id), CmEventKind.RouteResolved);
        });
        Define("rdma_connect", (id, parameters, _, _, _) => Connect(Get<Id>(id), (CmParameters*)parameters));
        Define("rdma_accept", (address, _, _, _, _) =>
        {
            Id id = Get<Id>(address);
            if (id.Peer is not { } peer) { return Fail(Errno.Invalid); }
            (id.Pair!.Peer, peer.Pair!.Peer) = (peer.Pair, id.Pair);
            id.IsConnected = peer.IsConnected = true;
            return Announce(peer, CmEventKind.Established) + Announce(id, CmEventKind.Established);
        });
        Define("rdma_reject", (id, data, bytes, _, _) =>
        {
            LastRefusal = new ReadOnlySpan<byte>((void*)data, unchecked((byte)bytes)).ToArray();
            Part(Get<Id>(id), CmEventKind.Rejected);
            return 0;
        });
        Define("rdma_disconnect", (address, _, _, _, _) =>
        {
            Id id = Get<Id>(address);
            if (!id.IsConnected) { return Fail(Errno.Invalid); }
            Flush(id.Pair!);
            Part(id, CmEventKind.Disconnected);
            return 0;
        });
    }

    private Id NewId(EventChannel channel)
    {
        Id id = new() { Channel = channel };
        id.Struct = (CmId*)Make(id, sizeof(CmId));
        id.Struct->Context = null;
        return id;
    }

    private nint Bind(CmId* id, SocketAddress* address)
    {
        if (!HasDevice) { return Fail(Errno.NoDevice); }
        System.Net.IPEndPoint wanted = address->ToInternet();
        if (wanted.Port != 0 && ListenerAt(wanted.Port) is not null) { return Fail(Errno.AddressInUse); }
        _ = id->Own.SetInternet(wanted.Address, wanted.Port == 0 ? ++_lastPort : (ushort)wanted.Port);
        id->Context = (void*)_context;
        return 0;
    }

    private Id? ListenerAt(int port) =>
        All<Id>().FirstOrDefault(one => one.Listens && one.Struct->Own.ToInternet().Port == port);

    private nint Connect(Id id, CmParameters* parameters)
    {
        int port = id.Struct->Peer.ToInternet().Port;
        byte[] data = new byte[56]; // as InfiniBand pads them
        new ReadOnlySpan<byte>(parameters->Data, parameters->DataBytes).CopyTo(data);
        if (OnConnect?.Invoke(port, data) == false) { return 0; }
        if (ListenerAt(port) is not { } listener) { return Announce(id, CmEventKind.Rejected); }
        Id request = NewId(listener.Channel);
        (request.Peer, id.Peer) = (id, request);
        *request.Struct = new CmId { Context = (void*)_context, Own = id.Struct->Peer, Peer = id.Struct->Own };
        byte* copy = (byte*)Allocate(data.Length);
        data.CopyTo(new Span<byte>(copy, data.Length));
        return Announce(request, CmEventKind.ConnectRequest, listener,
            new CmParameters { Data = copy, DataBytes = (byte)data.Length, OwnReads = 16 });
    }

    private void Part(Id id, CmEventKind news)
    {
        if (id.Peer is not { } peer) { return; }
        id.Peer = peer.Peer = null;
        _ = Announce(peer, news);
    }

    private nint Announce(Id id, CmEventKind kind, Id? listener = null, CmParameters parameters = default)
    {
        CmEvent* one = (CmEvent*)Allocate(sizeof(CmEvent));
        *one = new CmEvent
        {
            Id = id.Struct,
            Kind = kind,
            Listener = listener is null ? null : listener.Struct,
            Parameters = parameters,
        };
        id.Channel.Events.Enqueue((nint)one);
        Signal(id.Channel.Fd);
        return 0;
    }

    private sealed record EventChannel(int Fd)
    {
        public Queue<nint> Events { get; } = [];
    }

    private sealed class Id
    {
        public required EventChannel Channel { get; set; }
        public CmId* Struct { get; set; }
        public Pair? Pair { get; set; }
        public Id? Peer { get; set; }
        public byte? TrafficClass { get; set; }
        public bool Listens { get; set; }
        public bool IsConnected { get; set; }
    }
}
