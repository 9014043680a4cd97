using System;
using System.Collections.Generic;
using System.Net;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Streams;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Nvmf.Target;
using Fastblock.Roles.Nvmf.Wire;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Client;
using Fastblock.Tests.Unit.Kit;
using Fastblock.Tests.Unit.Nbd;
using Xunit;

namespace Fastblock.Tests.Unit.Nvmf.Kit;

/// <summary>A gateway with one volume of 8 MiB, over connections in memory and in virtual time.</summary>
internal sealed class TargetBench : IVolumeBackend, ILogOutput
{
    public const string Nqn = "nqn.2026-01.io.fastblock:test";
    public const int ImageBytes = 8 << 20;
    private const int RoundNanos = 100_000;

    private readonly List<FakeStream> _streams = [];

    public TargetBench(ulong seed = 1)
    {
        Reactor = new Reactor(0, Clock, new Prng(seed), new NullEventSource(),
            TestBuffers.NewPool(FrontEndBuffers.Classes, poison: true));
        Image = new RamImage(Reactor, new byte[ImageBytes], new Prng(seed));
        Core = new TargetCore(Reactor, 0);
        AtRest = Reactor.Buffers.Outstanding;
        Log log = new("nvmf", Clock, this);
        Guid instance = Guid.NewGuid();
        MonClient mon = new(Reactor, new FakeCluster(), new MonClientOptions
        {
            Mons = [new NetAddress(IPAddress.Loopback, 7000)],
            Instance = instance,
        }, new Prng(seed));
        Gateway = new Gateway([Core], new GatewayOptions { Number = 1 }, this, log);
        Gateway.Offers = new IdentifyPages.Offers(CompareAndWrite: true, Reservations: true);
        Gateway.Keeper = new PathKeeper(Reactor, mon, instance, Gateway, log);
        Serve([.. Subsystem.Namespaces]);
    }

    public ManualClock Clock { get; } = new();
    public Reactor Reactor { get; }
    public RamImage Image { get; }

    /// <summary>The image with id 2, which is served only when a test says so.</summary>
    public RamImage Other => field ??= new RamImage(Reactor, new byte[Units.MiB], new Prng(2));

    /// <summary>Why <see cref="Other"/> does not open; null = it does.</summary>
    public ImageOpenResult? OtherFailure { get; set; }

    /// <summary>Time that further opens take, and the closes of their volumes.</summary>
    public long OpenNanos { get; set; }

    /// <summary>The volume of the last open that has succeeded.</summary>
    public RamVolume? LastOpened { get; private set; }

    /// <summary>The part of every pool, in a gateway for all hosts; null = it is a gateway of one image.</summary>
    public int? PerMille { get; set; }

    public TenantPart? PartOf(PoolId pool) => PerMille is { } part ? new TenantPart(pool, part) : null;

    /// <summary>True if further connections come from a trusted network.</summary>
    public bool IsTrusted { get; set; } = true;

    public bool HasOtherGateway { get; set; }
    public bool GrantsReservations { get; set; }
    public ReservationKind GrantedKind { get; set; } = ReservationKind.WriteExclusive;
    public bool ReachesAllPgs { get; set; } = true;

    public TargetCore Core { get; }
    public Gateway Gateway { get; }
    public List<string> Lines { get; } = [];

    /// <summary>Buffers in use without any connection.</summary>
    public int AtRest { get; }

    public static SubsystemInfo Subsystem { get; } = new()
    {
        Nqn = Nqn,
        Serial = "1",
        AnyHost = true,
        Namespaces = [new NamespaceInfo(1, new ImageId(1))],
    };

    /// <summary>Gives the subsystem these volumes.</summary>
    public void Serve(params NamespaceInfo[] volumes) => Gateway.Serve([Subsystem with { Namespaces = volumes }],
        [new PortRecord(1, new NetAddress(IPAddress.Loopback, 4420))]);

    /// <summary>Lets time pass.</summary>
    public void Wait(long nanos)
    {
        Pump(10);
        Clock.NowNanos += nanos;
        Pump(10);
    }

    /// <summary>Any change makes its host the holder.</summary>
    public async ReactorTask<(ushort Status, ReservationInfo? Now)> ReserveAsync(ImageId image, Guid host,
        ReservationChange change)
    {
        await ReactorTask.Completed;
        return GrantsReservations
            ? (NvmeStatus.Success, new() { Image = image, Kind = GrantedKind, Holder = host })
            : (NvmeStatus.InvalidOpcode, null);
    }

    async ReactorTask<bool> IVolumeBackend.FenceReadsAsync(ImageId image, Epoch epoch) => ReachesAllPgs;

    public MemoryWire Connect() => ConnectAt(null);

    public MemoryWire ConnectAt(PortRecord? port, string peer = "")
    {
        TcpQueue queue = Gateway.Connect(IsTrusted);
        queue.Port = port;
        FakeStream stream = new(queue);
        _streams.Add(stream);
        queue.Start(stream, peer);
        return new MemoryWire(stream, Pump);
    }

    /// <summary>A connection whose host begins with TLS.</summary>
    public TlsWire ConnectByTls(string identity, byte[] key)
    {
        TcpQueue queue = Gateway.Connect(IsTrusted);
        TlsByteStream tls = new(Reactor, queue, queue, Gateway.TlsContexts!);
        FakeStream stream = new(tls);
        _streams.Add(stream);
        tls.Attach(stream);
        tls.StartTls();
        queue.Start(tls);
        return new TlsWire(stream, Pump, identity, key);
    }

    /// <summary>A host with a controller, which may write.</summary>
    public HostController Host(int number = 1, int queues = 1, int entries = 128, byte digests = 0,
        bool hasNoFlowControl = false)
    {
        HostController host = HostController.Connect(Connect, HostName.Number(number), Nqn, queues, entries, digests,
            hasNoFlowControl, keepAliveMillis: 0);
        _ = host.Queues[0].Run(NvmeCommand.Write(1, 0, 1), new byte[512]).Ok();
        return host;
    }

    public void Pump()
    {
        if (Core.Exchanges.Count > 0) { Thread.Sleep(1); } // another thread works, in its own time
        else { Clock.NowNanos += RoundNanos; }
        for (int i = _streams.Count - 1; i >= 0; i--)
        {
            _streams[i].Pump();
            if (_streams[i].IsClosed) { _streams.RemoveAt(i); }
        }
        _ = Reactor.RunOnce();
    }

    public void Pump(int rounds)
    {
        for (int i = 0; i < rounds; i++) { Pump(); }
    }

    /// <summary>Ends all connections. Nothing may be left of them.</summary>
    public void AssertAtRest()
    {
        Image.IsStuck = false;
        Image.Kick();
        foreach (FakeStream stream in _streams) { stream.HangUp(); }
        for (int i = 0; i < 20_000 && (Core.Queues.Count > 0 || Reactor.Buffers.Outstanding > AtRest); i++) { Pump(); }
        Assert.Empty(Core.Queues);
        Assert.Equal(AtRest, Reactor.Buffers.Outstanding);
        Assert.Equal(0, Core.Budget.UnderWayBytes);
        Assert.Equal(0, Core.Capsules.UnderWayBytes);
        Assert.Empty(Gateway.Controllers);
    }

    IVolumeBackend.VolumeDescription? IVolumeBackend.Describe(in NamespaceInfo volume) =>
        new(Image.Name, VolumeIds.UuidOf(Guid.Empty, volume.Image, volume.Variant), ImageOf(volume).SizeBytes,
            IsReadOnly: false)
        {
            WithdrawnAt = ImageOf(volume).Info?.WithdrawnAt ?? 0,
        };

    async ReactorTask<(IVolume? Volume, ImageOpenResult Result)> IVolumeBackend.OpenAsync(NamespaceInfo volume)
    {
        if (OpenNanos > 0) { await Reactor.Delay(OpenNanos); }
        return ImageOf(volume) != Image && OtherFailure is { } failure ? (null, failure)
            : (LastOpened = new RamVolume(ImageOf(volume)) { Closing = OpenNanos > 0 ? PauseAsync : null }, default);

        async ReactorTask PauseAsync() => await Reactor.Delay(OpenNanos);
    }

    void ILogOutput.Write(string line) => Lines.Add(line);

    private RamImage ImageOf(NamespaceInfo volume) => volume.Image.Value == 2 ? Other : Image;
}
