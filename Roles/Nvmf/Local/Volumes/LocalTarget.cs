using System;
using System.Collections.Generic;
using System.Linq;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Nvmf.Local.State;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Nvmf.Service;
using Fastblock.Roles.Nvmf.Target;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Nvmf.Local.Volumes;

/// <summary>The NVMe target for this machine's kernel, with a subsystem for each device. It needs no cluster to
/// describe them. Lives on the first core.</summary>
internal sealed class LocalTarget : IVolumeBackend
{
    /// <summary>Connections of each core. Devices may use three quarters. The rest is for reconnects.</summary>
    public const int Connections = 4096;

    /// <summary>Stays below <see cref="NvmfLimits.Controllers"/>.</summary>
    private const int DeviceLimit = 1000;

    private const long NeverNanos = long.MaxValue / 2;

    private readonly List<NvmfCore> _cores;
    private readonly FrontEndProcess _process;
    private readonly Gateway _gateway;
    private readonly NvmfMetrics _metrics;
    private readonly Dictionary<NamespaceInfo, MappedVolume> _volumes = [];
    private readonly List<TcpListener> _listeners = [];
    private readonly LogLineLimit _strangers = new();

    public LocalTarget(FrontEndProcess process, List<NvmfCore> cores, int queues)
    {
        (_process, _cores, Queues) = (process, cores, Math.Clamp(cores.Count, queues, NvmfLimits.Queues));
        ClusterSession session = process.Session;
        _gateway = new Gateway(cores.ConvertAll(core => core.Target),
            new GatewayOptions { Version = ThisAssembly.Version }, this, process.Log);
        // The writes of a new connection wait for those of the old one, however long. That needs no monitor.
        _gateway.Keeper = new PathKeeper(session.Reactor, session.Mon, session.Instance, _gateway, process.Log,
            new PathLimits { EndingNanos = NeverNanos, IdleNanos = NeverNanos, IsOnlyPath = true });
        _metrics = new NvmfMetrics(process.Metrics, _gateway);
        _metrics.RegisterCores();
    }

    /// <summary>I/O queues of a new device.</summary>
    public int Queues { get; }

    /// <summary>The first core has each admin queue, and its part of the I/O queues.</summary>
    public int MaxDevices =>
        Math.Min(DeviceLimit, Connections * 3 / 4 / (1 + ((Queues + _cores.Count - 1) / _cores.Count)));

    /// <summary>Port of new devices.</summary>
    public ushort Port { get; private set; }

    public IReadOnlyCollection<MappedVolume> Volumes => _volumes.Values;

    public MappedVolume? Find(NamespaceInfo volume) => _volumes.GetValueOrDefault(volume);

    /// <summary>Finds a device by name. An ended one may bear a name that has gone to another image.</summary>
    public MappedVolume? Find(string name) =>
        Volumes.Where(one => one.Entry.Name == name).OrderBy(one => one.HasEnded).FirstOrDefault();

    /// <summary>Returns the subsystems to which the kernel is connected.</summary>
    public HashSet<string> Connected() => [.. _gateway.Controllers.Select(one => one.Host.Subsystem)];

    /// <summary>Serves the devices of an earlier run, and only then opens the ports. The kernel removes a device that
    /// the target denies.</summary>
    public void Start(List<DeviceEntry> entries, ushort port)
    {
        entries.ForEach(entry => Open(entry));
        Publish();
        Port = Listen(port);
        foreach (ushort older in entries.Select(entry => entry.Port).Distinct())
        {
            if (older != Port) { _ = Listen(older); }
        }
    }

    public MappedVolume Add(DeviceEntry entry)
    {
        if (_volumes.Count >= MaxDevices)
        {
            throw new OperatorException(ExitCode.WrongState, $"this host has {MaxDevices} devices, which is its limit");
        }
        MappedVolume volume = Open(entry);
        Publish();
        return volume;
    }

    public void Remove(MappedVolume volume)
    {
        _ = _volumes.Remove(volume.Entry.Volume);
        Publish();
    }

    /// <summary>True if the volume is larger than the gateway knows.</summary>
    public bool HasGrown(MappedVolume volume) =>
        _gateway.TryGetVolume(volume.Entry.Offered, out GatewayVolume? told) && told.SizeBytes < volume.Entry.SizeBytes;

    /// <summary>Tells the gateway of the volumes and their sizes.</summary>
    public void Publish()
    {
        _gateway.Serve([.. Volumes.Where(one => !one.IsDenied).Select(one => new SubsystemInfo
        {
            Nqn = one.Entry.Nqn,
            Serial = VolumeIds.SerialOf("map-", one.Entry.Volume.Image, one.Entry.Volume.Snapshot),
            Model = $"{VolumeIds.Model} {(one.Entry.Guest ? "guest" : "map")}",
            AnyHost = true,
            Namespaces = [one.Entry.Offered],
        })], []);
        _metrics.Follow();
    }

    /// <summary>Leaves the devices to the next run. The kernel repeats all that has no answer.</summary>
    public async ReactorTask StopAsync()
    {
        _listeners.ForEach(listener => listener.Close());
        ReactorTask stop = _gateway.StopAsync();
        foreach (MappedVolume volume in Volumes) { volume.CloseAsync().Start(); } // ends stuck I/O
        await stop;
    }

    IVolumeBackend.VolumeDescription? IVolumeBackend.Describe(in NamespaceInfo volume) =>
        Find(volume with { HasLargeBlocks = false })?.Entry is not { } entry ? null
            : new(entry.Name, entry.Uuid, entry.SizeBytes, entry.ReadOnly) { AtomicBytes = entry.AtomicBytes };

    async ReactorTask<(IVolume? Volume, ImageOpenResult Result)> IVolumeBackend.OpenAsync(NamespaceInfo volume)
    {
        await ReactorTask.Completed;
        return (_volumes[volume with { HasLargeBlocks = false }], default);
    }

    private MappedVolume Open(DeviceEntry entry) => _volumes[entry.Volume] =
        new MappedVolume(entry, _process.Session.Mon, _cores.ConvertAll(core => core.Client.Images), _process.Log);

    private ushort Listen(ushort port)
    {
        NetAddress address = new(IPAddress.Loopback, port);
        Errno error = _cores[0].Streams.Listen(StreamAddress.OfInternet(address),
            new Door(this, new PortRecord(1, address)), out TcpListener? listener);
        if (error != Errno.None) { throw OperatorException.FromErrno(error, $"cannot listen on {address}"); }
        _listeners.Add(listener!);
        return listener!.Bound.Internet!.Port;
    }

    /// <summary>Admits only the service's own user, which is root. The kernel's sockets are root's.</summary>
    private void Admit(int fd, PortRecord port)
    {
        uint? user = SocketOwner.OfPeer(fd);
        if (user == Libc.geteuid())
        {
            _gateway.First.Accept(_gateway, fd, port);
            return;
        }
        _ = Libc.close(fd);
        if (!_strangers.ShouldSay(_gateway.First.Reactor.NowNanos, out _)) { return; }
        string who = user is null ? "an unknown user (closed, or no module tcp_diag)" : $"user {user}";
        _process.Log.Warn($"a connection to the mapped images was refused: {who}");
    }

    private sealed class Door(LocalTarget target, PortRecord port) : IStreamListener
    {
        public void OnAccepted(int fd) => target.Admit(fd, port);
    }
}
