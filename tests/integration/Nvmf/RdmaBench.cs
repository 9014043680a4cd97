using System;
using System.Collections.Generic;
using System.Linq;
using System.Net;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.IoUring;
using Fastblock.Native.Rdma;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Nvmf.Rdma;
using Fastblock.Roles.Nvmf.Target;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Integration.Rdma;
using Fastblock.Tests.Unit.Client;
using Fastblock.Tests.Unit.Kit;
using Fastblock.Tests.Unit.Nbd;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.Integration.Nvmf;

/// <summary>A gateway with two cores and one volume, which hosts reach over the fake of verbs, and over TCP in memory.
/// The test's thread steps all reactors. Time passes only while they have nothing to do.</summary>
internal sealed class RdmaBench : IVolumeBackend, IVolume, ILogOutput, IDisposable
{
    public const ushort Port = 4420;

    private readonly UringRig[] _rigs; // the cores, then the hosts
    private readonly List<RdmaWire> _wires = [];
    private readonly List<FakeStream> _streams = [];
    private readonly RdmaListener _listener;
    private readonly Log _log;
    private int _idleRounds;

    public RdmaBench()
    {
        _log = new Log("nvmf", Clock, this);
        UringOptions options = new() { WithoutRegisteredBuffers = true };
        _rigs = [new(options, FrontEndBuffers.Classes, Clock), new(options, FrontEndBuffers.Classes, Clock),
            new(options, clock: Clock)];
        Cores = [.. _rigs[..2].Select((rig, index) =>
            new TargetCore(rig.Reactor, index) { Rdma = new RdmaHub(rig.Reactor, _log, Verbs.Functions) })];
        Images = [.. Cores.Select(core => new RamImage(core.Reactor, Data, new Prng(1)))];
        HostHub = new RdmaHub(_rigs[2].Reactor, _log, Verbs.Functions);
        _rigs[2].Reactor.AddPoller(Verbs);
        Guid instance = Guid.NewGuid();
        MonClient mon = new(Cores[0].Reactor, new FakeCluster(),
            new MonClientOptions { Mons = [Ports[0].Address], Instance = instance }, new Prng(1));
        GatewayOptions rules = new() { Number = 1, Trusted = TrustedNetworks.Parse(["127.0.0.0/8"]) };
        Gateway = new Gateway(Cores, rules, this, _log);
        Gateway.Offers = new IdentifyPages.Offers(CompareAndWrite: true, Reservations: true);
        Gateway.Keeper = new PathKeeper(Cores[0].Reactor, mon, instance, Gateway, _log);
        Gateway.Serve([TargetBench.Subsystem], Ports);
        Assert.Null(Listen(out _listener));
    }

    public static PortRecord[] Ports { get; } =
        [new(1, new NetAddress(IPAddress.Loopback, Port)), new(2, new NetAddress(IPAddress.Loopback, Port), true)];

    public ManualClock Clock { get; } = new();

    /// <summary>True if waiting for other threads takes no time, however busy the machine is.</summary>
    public bool IsClockStopped { get; set; }
    public FakeVerbs Verbs { get; } = new() { IsLate = true };
    public byte[] Data { get; } = new byte[TargetBench.ImageBytes];
    public TargetCore[] Cores { get; }
    public RamImage[] Images { get; }
    public Gateway Gateway { get; }
    public RdmaHub HostHub { get; }
    public List<string> Lines { get; } = [];
    public IImageFaultListener? FaultListener { get; set; }

    /// <returns>Null, or why the address cannot be listened on.</returns>
    public string? Listen(out RdmaListener listener)
    {
        string? outcome = "";
        listener = new RdmaListener(Gateway, Ports[1].Address, _log) { Record = Ports[1] };
        listener.Start(why => outcome = why);
        Until(() => outcome is not "");
        return outcome;
    }

    public RdmaWire Connect(int receives = 128)
    {
        _wires.Add(new RdmaWire(this) { Receives = receives });
        return _wires[^1];
    }

    public MemoryWire ConnectByTcp()
    {
        TcpQueue queue = Gateway.Connect(isTrusted: true);
        _streams.Add(new FakeStream(queue));
        queue.Start(_streams[^1]);
        return new MemoryWire(_streams[^1], Pump);
    }

    /// <summary>A host with a controller, which may write.</summary>
    public HostController Host(int number = 1, int queues = 1, int entries = 128, ProvingHost? proof = null)
    {
        HostController host = HostController.Connect(() => Connect(), HostName.Number(number), TargetBench.Nqn, queues,
            entries, keepAliveMillis: 0, proof: proof);
        host.Queues.ForEach(queue => queue.CapsuleDataBytes = int.MaxValue); // the wire decides
        _ = host.Queues[0].Run(NvmeCommand.Write(1, 0, 1), new byte[512]).Ok();
        return host;
    }

    public void Pump()
    {
        bool worked = false;
        foreach (FakeStream stream in _streams.Where(one => !one.IsClosed)) { stream.Pump(); }
        for (int i = _rigs.Length - 1; i >= 0; i--) { worked |= _rigs[i].Reactor.RunOnce(); }
        _idleRounds = worked ? 0 : _idleRounds + 1;
        if (_idleRounds < 20)
        {
            if (!worked) { _ = Thread.Yield(); } // slow calls are on other threads
            return;
        }
        Thread.Sleep(1);
        if (!IsClockStopped) { Clock.NowNanos += Units.NanosPerMilli; }
    }

    public void Until(Func<bool> condition)
    {
        for (int round = 0; !condition(); round++)
        {
            Assert.True(_idleRounds < 5000 && round < 1_000_000, $"nothing happens\n{string.Join('\n', Lines)}");
            Pump();
        }
    }

    /// <summary>Runs until all reactors have had nothing to do for a while.</summary>
    public void Settle()
    {
        _idleRounds = 0;
        Until(() => _idleRounds > 30);
    }

    public void UntilSaid(string text) =>
        Until(() => Lines.Exists(line => line.Contains(text, StringComparison.Ordinal)));

    /// <summary>Ends all connections. Nothing may be left of them.</summary>
    public void AssertAtRest()
    {
        _wires.ForEach(wire => wire.Close());
        _streams.ForEach(stream => stream.HangUp());
        _listener.Close();
        Until(() => HostHub.IsEmpty && Cores.All(core => core.Queues.Count == 0 && core.Rdma!.IsEmpty));
        Assert.All(Cores, core => Assert.Equal((1, 0, 0L, 0L), // the zeros
            (core.Reactor.Buffers.Outstanding, core.RdmaCount, core.Budget.UnderWayBytes,
                core.Capsules.UnderWayBytes)));
        Assert.Empty(Gateway.Controllers);
        Assert.Equal(0, Verbs.OpenObjects);
    }

    public void Dispose()
    {
        foreach (UringRig rig in _rigs) { rig.Dispose(); }
        foreach (TargetCore core in Cores) { core.Rdma!.Dispose(); }
        HostHub.Dispose();
        Verbs.Dispose();
    }

    IVolumeBackend.VolumeDescription? IVolumeBackend.Describe(in NamespaceInfo volume) =>
        new("vol/demo", new Guid(1, 2, 3, new byte[8]), Data.Length, IsReadOnly: false);

    async ReactorTask<(IVolume? Volume, ImageOpenResult Result)> IVolumeBackend.OpenAsync(NamespaceInfo volume)
    {
        await ReactorTask.Completed;
        return (this, default);
    }

    IImage IVolume.ImageOn(int core) => Images[core];

    async ReactorTask<ImageOpenResult> IVolume.OwnAsync(Guid from, long timeoutNanos)
    {
        await ReactorTask.Completed;
        foreach (RamImage image in Images) { image.IsReadOnly = false; }
        return new ImageOpenResult(Errno.None, "");
    }

    ReactorTask IVolume.StepDownAsync()
    {
        foreach (RamImage image in Images) { image.IsReadOnly = true; }
        return ReactorTask.Completed;
    }

    ReactorTask IVolume.CloseAsync() => ReactorTask.Completed;

    void ILogOutput.Write(string line) => Lines.Add(line);
}
