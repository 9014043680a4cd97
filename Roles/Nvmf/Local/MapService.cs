using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Nvmf.Local.Kernel;
using Fastblock.Roles.Nvmf.Local.State;
using Fastblock.Roles.Nvmf.Local.Volumes;
using Fastblock.Roles.Nvmf.Service;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Management;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Nvmf.Local;

/// <summary>One run of `fastblock map serve` (docs/design/platforms.md, "Mapped devices"). It starts without its
/// cluster, and its end unmaps nothing.</summary>
internal sealed class MapService : IMapListener
{
    private const long StopNanos = 5 * Units.NanosPerSecond, StallNanos = 20 * Units.NanosPerSecond;

    /// <summary>A connection gets at most this part of the buffers. A stalled device can hold six such parts: reads,
    /// writes, and the writes of the previous connection, on two queues.</summary>
    private const int BudgetParts = 16;

    private readonly FrontEndProcess _process;
    private readonly LocalTarget _target;
    private readonly Devices _devices;
    private readonly HostCalls _calls;
    private readonly BootList _atBoot;
    private readonly Mapper _mapper;
    private readonly StallWatch _stalls = new(new NvmeSysfs());
    private readonly HostShutdown _shutdown;
    private volatile string _trouble = "";

    private MapService(FrontEndProcess process, MapServeOptions options, List<NvmfCore> cores)
    {
        SlowWork work = new(process.Session.Reactor);
        _process = process;
        _target = new LocalTarget(process, cores, options.Settings.Queues);
        _devices = new Devices(process, options, _target, work);
        _calls = new HostCalls(process.Session, options, cores[0].Client.Images.Links, work);
        _atBoot = new BootList(options.Settings.StateDir, work, process.Log);
        _mapper = new Mapper(process.Session.Mon, _devices, _calls, _atBoot, process.Log);
        _shutdown = new HostShutdown(options.Socket, process.Log);
    }

    public static async ReactorTask<ExitCode> RunAsync(FrontEndProcess process, MapServeOptions options)
    {
        ClusterSession session = process.Session;
        MapService? service = null;
        session.Mon.Machine = options.Machine;
        (session.Reactor.Strategy, session.WhenFull) = (options.Settings.Poll, FullPolicy.Wait);
        (session.ImageKeys.ServesManyImages, session.ImageKeys.PatienceNanos) = (true, KeyAttempt.HungNanos);
        process.Start(session.Config.Map.MetricsKeys,
            () => service?._trouble is { Length: > 0 } trouble ? (false, trouble) : (true, "serving"));
        using ClientCores clients = new(session, options);
        List<NvmfCore> cores =
            clients.StartAll(core => new NvmfCore(core, process, hasRdma: false, BudgetParts, LocalTarget.Connections));
        options.Reload.Follow(process.Log, session.MonNames, ("map.poll", now => clients.SetStrategy(now.Map.Poll)));
        service = new MapService(process, options, cores);
        RpcServer rpc = service.Start(options, cores[0].Streams);
        await process.ServeAsync(clients);
        if (options.UnmapsAtShutdown)
        {
            _ = await BlockingWork.RunAsync(session.Reactor, () => service._shutdown.UnmapIfBegun(stalled: null));
        }
        rpc.Close();
        session.Mon.RemoveListener(service);
        _ = await process.StopInTimeAsync(service._target.StopAsync(), StopNanos); // a late stop loses nothing
        foreach (NvmfCore core in cores) { core.Client.DisconnectAsync().Start(); }
        return ExitCode.Ok;
    }

    void IMapListener.OnMapChanged(ClusterMap map, MapDelta delta)
    {
        HashSet<ImageId> changed = [.. delta.Full ? map.ImageIds.Select(id => new ImageId(id)) : delta.Images];
        _mapper.Strays.UnionWith(changed.Select(id => new NamespaceInfo(1, id))
            .Where(volume => _calls.OwnAttachment(volume) is not null));
        bool hasGrown = false;
        foreach (MappedVolume volume in _target.Volumes.Where(one => changed.Contains(one.Entry.Volume.Image)))
        {
            volume.Follow();
            hasGrown |= _target.HasGrown(volume);
        }
        if (hasGrown) { _target.Publish(); }
    }

    private RpcServer Start(MapServeOptions options, TcpStreams streams)
    {
        BootMapper boot = new(_process, _mapper, _calls, _atBoot);
        RpcServer rpc = new(streams, new MapRpc(_process, options.Settings.Host, _devices, _mapper, _atBoot, boot));
        EntryFolder.Make(options.RunFolder);
        Errno error = rpc.Listen(options.Socket); // keeps a second service from the list
        if (error != Errno.None) { throw OperatorException.FromErrno(error, $"cannot listen on {options.Socket}"); }
        _process.Session.Mon.AddListener(this);
        _devices.Start();
        boot.Start(_atBoot.Entries.Where(
            one => _target.Find(one.Volume) is null or { Device.Length: 0, HasEnded: false }));
        _process.WatchRefusals();
        _process.StartReports(options.Settings.Host, AddUnavailable);
        RepeatAsync(TidyAsync).Start();
        RepeatAsync(_mapper.SweepAsync).Start();
        if (options.UnmapsAtShutdown) { GuardShutdownAsync().Start(); }
        _process.Log.Info($"serving {_target.Volumes.Count} devices; managed at {options.Socket}");
        return rpc;
    }

    /// <summary>While I/O stands still, systemd would wait for minutes to unmount, before it signals this process.
    /// </summary>
    private async ReactorTask GuardShutdownAsync()
    {
        Reactor reactor = _process.Session.Reactor;
        _ = await BlockingWork.RunAsync(reactor, _shutdown.HasBegun); // warns early if the host cannot be asked
        while (!_process.IsEnding)
        {
            _ = await BlockingWork.RunAsync(reactor, () => _shutdown.UnmapIfBegun(_stalls.FindStalled()));
            await reactor.Delay(StallNanos);
        }
    }

    private void AddUnavailable(ServerReport report)
    {
        foreach (MappedVolume volume in _target.Volumes)
        {
            if (volume is { HasEnded: false, Failure: { } failure })
            {
                ImageTroubles.Add(report.Unavailable, volume.Entry.Volume.Image, failure.Text);
            }
        }
    }

    private ReactorTask TidyAsync()
    {
        _trouble = _target.Volumes.FirstOrDefault(one => one is { HasEnded: false, Failure: not null }) is { } first
            ? $"{first.Entry.Name} cannot be opened: {first.Failure?.Text}" : "";
        return _devices.TolerateAsync(_devices.TidyAsync(), mayFail: true);
    }

    private async ReactorTask RepeatAsync(Func<ReactorTask> step)
    {
        while (!_process.IsEnding)
        {
            await step();
            await _process.Session.Reactor.Delay(Units.NanosPerSecond);
        }
    }
}
