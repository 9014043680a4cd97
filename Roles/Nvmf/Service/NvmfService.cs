using System;
using System.Collections.Generic;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Nvmf.Rdma;
using Fastblock.Roles.Nvmf.Target;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Management;

namespace Fastblock.Roles.Nvmf.Service;

/// <summary>One run of `fastblock nvmf`: listens, follows the cluster's records or serves one image, and ends
/// cleanly.</summary>
internal sealed class NvmfService
{
    /// <summary>Maximum time of a clean end: I/O in flight, then giving the volumes back.</summary>
    private const long StopNanos = 5 * Units.NanosPerSecond;

    /// <summary>Port that hosts ask for discovery.</summary>
    private const int DiscoveryPort = 8009;

    private readonly FrontEndProcess _process;
    private readonly ClusterSession _session;
    private readonly NvmfServeOptions _options;
    private readonly List<RdmaListener> _rdma = [];
    private Registration? _registration;
    private volatile Gateway? _gateway;
    private string _lost = "";

    private NvmfService(FrontEndProcess process, NvmfServeOptions options) =>
        (_process, _session, _options) = (process, process.Session, options);

    public static ReactorTask<ExitCode> RunAsync(FrontEndProcess process, NvmfServeOptions options) =>
        new NvmfService(process, options).RunAsync();

    private async ReactorTask<ExitCode> RunAsync()
    {
        Log log = _process.Log;
        _session.Mon.Widen();
        _session.Reactor.Strategy = _options.Poll;
        _process.OnEnding = () => _registration?.GiveUp();
        _process.Start(_session.Config.Nvmf.MetricsKeys, Health);
        if (!await _process.WaitForClusterAsync()) { return ExitCode.Ok; }
        _session.ImageKeys.ServesManyImages = _options.Image is null;
        _session.ImageKeys.PatienceNanos = KeyAttempt.HungNanos; // then the health names the volume
        SubsystemInfo? only = null;
        await UnlessEndingAsync(async () =>
        {
            ClusterMap first = await _session.MapAsync();
            if (_options.Image is not { } spec) { return; }
            only = await SubsystemForAsync(first, spec);
            // The default NQN has the image's id, so it cannot have stood for another one.
            if (_options.Nqn.Length > 0) { await OfferAsync(only); }
        });
        if (_process.IsEnding) { return ExitCode.Ok; }
        ClusterMap map = _session.Mon.Map;
        _session.IsGateway = true;
        using ClientCores clients = new(_session, _options);
        List<NvmfCore> cores = clients.StartAll(core =>
        {
            Invariant.Require(!core.Images.Options.IsNoGateway); // else it could read for a removed host
            return new NvmfCore(core, _process, _options.RdmaListen.Count > 0);
        });
        _process.Follow(("nvmf.poll", config => clients.SetStrategy(config.Nvmf.Poll)));
        _process.WatchRefusals();
        _process.StartReports(_options.Name, AddUnavailable);
        MapBackend backend = new(_session.Mon, _session.Instance, cores.ConvertAll(core => core.Volumes),
            _options.ReadOnly)
        {
            FollowsRecords = only is null,
        };
        await UnlessEndingAsync(() => backend.Snapshots.LoadAsync(only is null ? [.. map.Fabrics.Subsystems] : [only]));
        GatewayOptions rules = new()
        {
            Version = ThisAssembly.Version,
            Trusted = _options.Trusted,
            SecretOfAll = _options.Secret?.Secrets,
        };
        Gateway gateway = new(cores.ConvertAll(core => core.Target), rules, backend, log)
        {
            Offers = new IdentifyPages.Offers(CompareAndWrite: true, Reservations: true),
        };
        gateway.Keeper = new PathKeeper(_session.Reactor, _session.Mon, _session.Instance, gateway, log);
        _gateway = gateway;
        List<PortRecord> ports = Listen(cores[0], gateway);
        for (int i = 0; i < _options.RdmaListen.Count; i++)
        {
            _rdma.Add(new RdmaListener(gateway, _options.RdmaListen[i], log));
            ReactorSignal<bool> started = new();
            string? failure = null;
            _rdma[i].Start(why => started.Set((failure = why) is null));
            _ = await started;
            ports.Add(PortOf(_rdma[i], ports.Count + 1, failure));
        }
        List<PortRecord> offered = OfferedOf(ports);
        RpcServer? rpc = Manage(cores[0], gateway); // before the monitors hear of a gateway that cannot start
        ServedEpoch served = new(_session.Reactor, _session.Mon, gateway.CountRemovedWritesAsync);
        if (only is null)
        {
            WarnIfOnlyLocal(offered, log);
            _registration = new Registration(_session, _options.Name, offered, served, number =>
            {
                gateway.Options = gateway.Options with { Number = number };
                log.Info($"gateway '{_options.Name}' has number {number}");
            }, OnLost, log)
            {
                NeedsProof = _options.Trusted.IsEmpty,
                OnDenied = gateway.SetPaused,
            };
            if (_process.IsEnding) { _registration.GiveUp(); }
            await UnlessEndingAsync(_registration.StartAsync);
            if (_process.IsEnding) { return await StopAsync(gateway, cores); }
        }
        NvmfMetrics counters = new(_process.Metrics, gateway);
        counters.RegisterCores();
        RecordWatcher records = new(_session.Reactor, _session.Mon, gateway, counters,
            new SecretWatcher(_session.Reactor, _session.Mon, gateway, log), served, only, offered);
        backend.Snapshots.OnLearned = records.RunSoon;
        records.Start();
        foreach (PortRecord port in ports) { log.Info($"listening at {port.Text}"); }
        if (!_options.Trusted.IsEmpty && _options.Secret is null)
        {
            log.Info($"hosts without a secret are served from {_options.Trusted}");
        }
        if (only is not null)
        {
            log.Info($"image {_options.Image}: {ConnectLine(offered[0], only.Nqn)}");
            WarnIfInUse(map, only, log);
        }
        if (rpc is not null) { log.Info($"managed at {_options.RpcSocket}"); }
        await _process.ServeAsync(clients);
        records.Stop();
        rpc?.Close();
        ExitCode outcome = await StopAsync(gateway, cores);
        return _lost.Length == 0 ? outcome : throw new OperatorException(ExitCode.WrongState, _lost);
    }

    /// <summary>Waits for a step of the start, or until a signal asks the process to end.</summary>
    private async ReactorTask UnlessEndingAsync(Func<ReactorTask> step)
    {
        bool isDone = false;
        OperatorException? failure = null;
        RunStepAsync().Start();
        while (!isDone && !_process.IsEnding) { await _session.Reactor.Delay(5 * Units.NanosPerMilli); }
        if (failure is not null) { throw failure; }

        async ReactorTask RunStepAsync()
        {
            try { await step(); }
            catch (OperatorException error) { failure = error; }
            isDone = true;
        }
    }

    private (bool IsHealthy, string Text) Health() =>
        _registration?.WhyNot is { Length: > 0 } why ? (false, $"not registered: {why}")
        : _gateway?.Trouble is { Length: > 0 } trouble ? (false, trouble) : (true, "serving");

    private void AddUnavailable(ServerReport report)
    {
        foreach (GatewayVolume volume in _gateway?.Volumes ?? [])
        {
            if (volume.Failure is { } failure) { ImageTroubles.Add(report.Unavailable, volume.Image, failure.Text); }
        }
    }

    /// <summary>Tells the monitors of the image under its NQN. Throws if hosts may know another one there.</summary>
    private async ReactorTask OfferAsync(SubsystemInfo only)
    {
        NamespaceInfo volume = only.Namespaces[0];
        ControlReply reply = await _session.Mon.RequestAsync(new ControlRequest
        {
            ImageOffer = new ImageOfferRequest
            {
                Nqn = only.Nqn,
                Image = volume.Image.Value,
                Snapshot = volume.Snapshot,
                LargeBlocks = volume.HasLargeBlocks,
            },
        }, _session.LeftNanos);
        string doing = $"image '{_options.Image}' is not served";
        ClusterSession.Require(reply, doing);
        if (reply.SubsystemResult.Reused)
        {
            throw new OperatorException(ExitCode.Permission,
                $"{doing}: {only.Nqn} has stood for another image: give an unused one with --nqn")
            { Reason = ErrorCode.NumberUsed };
        }
    }

    /// <summary>Returns the command by which a Linux host connects.</summary>
    private string ConnectLine(PortRecord port, string nqn)
    {
        string line = NvmeConnect.Line(port.Address, port.IsRdma, nqn);
        return _options.Secret is { } secret ? $"{line} {secret.ConnectOption}" : line;
    }

    private void WarnIfInUse(ClusterMap map, SubsystemInfo only, Log log)
    {
        if (!_options.ReadOnly && map.TryGetImage(only.Namespaces[0].Image, out ImageInfo? image)
            && Array.Find(image.ListWriters(), one => !OwnerProcesses.Instance.HasSurelyEnded(one.Process)) is { } user)
        {
            log.Warn($"{user.Description} has {_options.Image} open: hosts can only read it until that one is "
                + "stopped");
        }
    }

    /// <summary>Notes addresses of this machine alone while the cluster has others.</summary>
    private void WarnIfOnlyLocal(List<PortRecord> offered, Log log)
    {
        bool isLocal = offered.TrueForAll(port => IPAddress.IsLoopback(port.Address.Address));
        if (isLocal && !IPAddress.IsLoopback(_session.MonNames.Addresses[0].Address))
        {
            log.Warn("hosts on other machines cannot connect: give --listen an address of this machine");
        }
    }

    /// <summary>Makes a subsystem of one image, without any record.</summary>
    private async ReactorTask<SubsystemInfo> SubsystemForAsync(ClusterMap map, ImageSpec spec)
    {
        ulong snapshot = spec.Snapshot is null ? 0
            : (await NamedSnapshot.FindAsync(_session, spec, $"image '{spec}' cannot be opened")).Record.Id;
        if (!map.TryGetPool(spec.Pool, out PoolInfo? pool)
            || !map.TryGetImage(pool.Id, spec.Image, out ImageInfo? image))
        {
            throw new OperatorException(ExitCode.NotFound,
                $"there is no image '{spec}'{_session.Mon.Unseen($"--write {spec}")}")
            { Reason = _session.Mon.CodeOfMissing(spec.Pool) };
        }
        long deadline = _session.Reactor.NowNanos + _session.LeftNanos;
        if (image.Encryption is null
            && await _session.ImageKeys.WhyNotPlainAsync(_session.Reactor, $"{spec.Live}", deadline) is ({ } wrong, _))
        {
            throw new OperatorException(ExitCode.Permission, $"image '{spec}' cannot be opened: {wrong}");
        }
        string serial = snapshot == 0 ? $"image-{image.Id.Value}" : VolumeIds.SerialOf("s", image.Id, snapshot);
        bool hasLargeBlocks = _options.HasLargeBlocks || image.HasLargeSectors;
        NamespaceInfo volume = new(1, image.Id, snapshot, HasLargeBlocks: hasLargeBlocks);
        return new SubsystemInfo
        {
            Nqn = _options.Nqn.Length > 0 ? _options.Nqn : Nqns.OfImage(map.Cluster!.Uuid, $"{spec}", volume),
            Serial = serial,
            AnyHost = true,
            Namespaces = [volume],
        };
    }

    private List<PortRecord> Listen(NvmfCore first, Gateway gateway)
    {
        List<PortRecord> ports = [];
        foreach (NetAddress address in _options.Listen)
        {
            Port port = new(first.Target, gateway);
            Errno error = first.Streams.Listen(StreamAddress.OfInternet(address), port, out TcpListener? listener);
            if (error != Errno.None) { throw OperatorException.FromErrno(error, $"cannot listen on {address}"); }
            PortRecord record = new((ushort)(ports.Count + 1), listener!.Bound.Internet!);
            port.Record = record;
            if (record.Address.IsWildcard) { gateway.Wildcards.Add(record.Address, ReachableOf(record.Address)); }
            ports.Add(record);
        }
        return ports;
    }

    /// <summary>Returns the address of a listener that has started, which lets hosts in from now on.</summary>
    /// <param name="failure">Why it has not; null = it listens.</param>
    private static PortRecord PortOf(RdmaListener listener, int number, string? failure)
    {
        PortRecord record = new((ushort)number, listener.Address, IsRdma: true);
        if (record.Address.IsWildcard) { failure ??= "hosts have to be told the address of a card: name it"; }
        if (failure is not null)
        {
            throw new OperatorException(ExitCode.Failed, $"cannot listen on {record.Text}: {failure}");
        }
        listener.Record = record;
        return record;
    }

    /// <summary>Opens the management socket, if there is to be one.</summary>
    private RpcServer? Manage(NvmfCore first, Gateway gateway)
    {
        if (_options.RpcSocket.Length == 0) { return null; }
        NvmfRpc methods = new(_session, gateway, first.Volumes.Links) { NeedsProof = _options.NeedsProof };
        RpcServer rpc = new(first.Streams, methods);
        Errno error = rpc.Listen(_options.RpcSocket);
        return error == Errno.None ? rpc
            : throw OperatorException.FromErrno(error, $"cannot listen on {_options.RpcSocket}");
    }

    /// <summary>Returns the address that other gateways tell hosts: instead of that of all interfaces, the one on the
    /// way to the monitors.</summary>
    private NetAddress ReachableOf(NetAddress address) => !address.IsWildcard ? address
        : new NetAddress(LocalRoute.SourceTo(_session.MonNames.Addresses[0]) ?? IPAddress.Loopback, address.Port);

    /// <summary>Returns the addresses at which hosts are told to connect. Those for discovery are left out if there
    /// are others.</summary>
    private List<PortRecord> OfferedOf(List<PortRecord> ports)
    {
        List<PortRecord> offered = [], discovery = [];
        foreach (PortRecord port in ports)
        {
            NetAddress address = ReachableOf(port.Address);
            (address.Port == DiscoveryPort ? discovery : offered).Add(port with { Address = address });
        }
        return offered.Count > 0 ? offered : discovery;
    }

    /// <summary>Ends the process: another one has its name.</summary>
    private void OnLost(string text)
    {
        _lost = text;
        _process.End();
    }

    private async ReactorTask<ExitCode> StopAsync(Gateway gateway, List<NvmfCore> cores)
    {
        foreach (RdmaListener listener in _rdma) { listener.Close(); }
        bool inTime = await _process.StopInTimeAsync(EndAsync(), StopNanos);
        foreach (NvmfCore core in cores) { core.Client.DisconnectAsync().Start(); }
        return inTime ? ExitCode.Ok
            : throw FrontEndProcess.LateStop(StopNanos, "some I/O was given up, done or not; hosts repeat it");

        async ReactorTask EndAsync()
        {
            await gateway.StopAsync();
            if (_registration is not null) { await _registration.StopAsync(); }
        }
    }

    /// <summary>A listening socket, which all hosts begin with.</summary>
    private sealed class Port(TargetCore core, Gateway gateway) : IStreamListener
    {
        public PortRecord Record { get; set; } = null!;

        public void OnAccepted(int fd) => core.Accept(gateway, fd, Record);
    }
}
