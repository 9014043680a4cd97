using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Wire;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.HostKeys;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Nvmf.Target;

/// <content>Controllers: a host connects, is silent, leaves.</content>
internal sealed partial class Gateway
{
    private const int ControllersOfGateway = 1024;

    /// <summary>Some hosts send their sign of life only when it is due.</summary>
    private const int KeepAliveFactor = 2;

    /// <summary>Says that a wrong parameter is in the data of a Connect.</summary>
    private const uint InData = 1 << 16;

    /// <summary>Bit in the attributes of a Connect.</summary>
    private const uint WithoutFlowControl = 1 << 2;

    private readonly LogLineLimit _refusedLines = new();
    private readonly LogLineLimit _rdmaLines = new();
    private ushort _lastController;

    /// <summary>Judges a Connect.</summary>
    /// <param name="place">For a refusal: place of the wrong parameter.</param>
    public ushort Connect(NvmeQueue queue, in NvmeCommand command, ConnectData data, out QueueSeat seat, out uint place)
    {
        (seat, place) = (default, 0);
        ushort queueId = (ushort)(command.Cdw10 >> 16);
        int entries = (int)(command.Cdw11 & 0xFFFF) + 1;
        if ((command.Cdw10 & 0xFFFF) != 0) { return NvmeStatus.ConnectFormat; }
        // Not for good: newer hosts never come back after a final refusal.
        if (!_isServing || _isStopping || _isPaused) { return NvmeStatus.ConnectBusy; }
        if (entries is < 2 or > NvmfLimits.QueueEntries)
        {
            place = ConnectData.PlaceOfEntries;
            return NvmeStatus.ConnectParameters;
        }
        if (data.Host.Length == 0)
        {
            place = ConnectData.PlaceOfHost | InData;
            return NvmeStatus.ConnectParameters;
        }
        NvmfController? controller;
        HostSecrets? secrets;
        if (queueId == 0)
        {
            ushort status = Admit(queue, data, out controller, out place, out secrets);
            if (controller is null) { return status; }
            controller.KeepAliveMillis = command.Cdw12;
            Touch(controller);
        }
        else
        {
            if (!_controllers.TryGetValue(data.Controller, out controller) || controller.Host.Host != data.Host
                || controller.Host.Subsystem != data.Subsystem || controller.IsDiscovery
                || controller.IsRdma != (queue.Port?.IsRdma ?? false))
            {
                // Not for good: the association may just have ended, here or with the process before this one.
                place = ConnectData.PlaceOfController | InData;
                return NvmeStatus.ConnectParameters & ~NvmeStatus.DoNotRetry;
            }
            if (controller.IsDead) { return NvmeStatus.ConnectBusy; }
            if ((controller.Status & NvmeProperty.Ready) == 0) { return NvmeStatus.SequenceError; }
            if (queueId > controller.QueuesGranted || (controller.QueuesInUse >> queueId & 1) != 0)
            {
                place = ConnectData.PlaceOfQueue;
                return NvmeStatus.ConnectParameters;
            }
            ushort status = FindSecrets(queue, controller.Subsystem, data, out secrets);
            if (status != NvmeStatus.Success) { return status; }
        }
        bool hasFlowControl = (command.Cdw11 >> 16 & WithoutFlowControl) == 0;
        seat = new QueueSeat(controller, queueId, entries, hasFlowControl, command.Cid, default, secrets);
        if (queueId > 0 && !seat.NeedsProof) { _ = TryUseQueue(controller, queueId); }
        return NvmeStatus.Success;
    }

    /// <summary>Any core: called when a connection has ended. If it had commands in flight, all I/O queues of the host
    /// end with it. Otherwise the host may just need one queue less. The admin queue may stay: a host that leaves shuts
    /// the controller down at last.</summary>
    public void OnQueueGone(in QueueSeat seat, bool wasIdle)
    {
        (NvmfController controller, ushort queueId) = (seat.Controller, seat.QueueId);
        First.Reactor.Post(new Posted(() =>
        {
            if (queueId == 0) { End(controller); }
            else if (wasIdle) { controller.QueuesInUse &= ~(1UL << queueId); }
            else { EndQueues(controller); }
        }));
    }

    /// <summary>Any core: called when a connection over RDMA has failed, or could not be made.</summary>
    public void OnRdmaFailed(string peer, string why) => First.Reactor.Post(new Posted(() =>
    {
        if (!_rdmaLines.ShouldSay(First.Reactor.NowNanos, out _)) { return; }
        _log.Warn($"a host at {peer} has lost a connection over RDMA: {why}");
    }));

    /// <summary>Returns how many I/O queues a host may connect: fewer while the connections are scarce, so that there
    /// are some for the next hosts.</summary>
    public int QueuesFor(int wanted, bool isRdma = false)
    {
        const int HostsToCome = 16;
        int free = 0;
        foreach (TargetCore core in _cores)
        {
            int any = core.MaxConnections - core.QueueCount;
            // No core is of more use than the first, which has every admin queue.
            int byRdma = NvmfLimits.RdmaConnections - Math.Max(core.RdmaCount, First.RdmaCount);
            free += isRdma ? Math.Min(any, byRdma) : any;
        }
        return Math.Clamp(Math.Min(wanted, free / HostsToCome), 1, NvmfLimits.Queues);
    }

    /// <summary>Bounds the I/O queues of a host further, in a gateway for all hosts. Linux asks for one on each of its
    /// processors, but gains little from more than one for each core here.</summary>
    public int MostQueuesOf(SubsystemInfo subsystem)
    {
        if (_backend.PartOf(subsystem.Pool) is not { } part) { return NvmfLimits.Queues; }
        int eighths = First.QueueCount * 8 / NvmfLimits.Connections;
        int ofCore = part.IsTenant || eighths > 1 ? 1 : eighths == 1 ? 2 : NvmfLimits.Queues;
        return Math.Min(ofCore * _cores.Count, NvmfLimits.Queues);
    }

    /// <summary>True if a tenant has all its controllers. Each takes two connections of the first core. One without a
    /// proof does not count: anybody can begin that.</summary>
    private bool IsOverPart(SubsystemInfo subsystem, bool isRdma) =>
        _backend.PartOf(subsystem.Pool) is { IsTenant: true } part
        && _controllers.Values.Count(one => one.Subsystem.Pool == part.Pool && one.Path is not null
            && (one.IsRdma || !isRdma))
            >= Math.Max(1, part.Of((isRdma ? NvmfLimits.RdmaConnections : NvmfLimits.Connections) / 2));

    /// <summary>Called when a host has sent an admin command: it is there.</summary>
    public void Touch(NvmfController controller)
    {
        controller.SeenNanos = First.Reactor.NowNanos;
        if (controller is { IsArmed: false, KeepAliveMillis: > 0 })
        {
            First.Reactor.Arm(controller, controller.SeenNanos + PatienceOf(controller));
        }
    }

    /// <summary>Called when a host's keep-alive time may be over.</summary>
    public void OnSilent(NvmfController controller)
    {
        if (controller.KeepAliveMillis == 0) { return; }
        long due = controller.SeenNanos + PatienceOf(controller);
        if (First.Reactor.NowNanos < due)
        {
            First.Reactor.Arm(controller, due);
            return;
        }
        _log.Info($"host {controller.Host.Host} has sent no sign of life for {controller.KeepAliveMillis} ms: "
            + "disconnected");
        End(controller);
    }

    /// <summary>Changes the configuration of a controller: enables it, resets it or shuts it down.</summary>
    public void Configure(NvmfController controller, uint value)
    {
        uint old = controller.Configuration;
        controller.Configuration = value;
        bool isOn = (value & NvmeProperty.Enable) != 0, wasOn = (old & NvmeProperty.Enable) != 0;
        bool isShutDown = (value & NvmeProperty.ShutdownMask) != 0;
        if (isOn && !wasOn)
        {
            controller.Status = NvmeProperty.Ready;
            // A host that begins again connects anew.
            if (controller.IsDead) { First.Reactor.Post(new Posted(() => End(controller))); }
        }
        if (isShutDown) { controller.Status |= NvmeProperty.ShutdownComplete; }
        if (!isOn && wasOn) { controller.Status = 0; }
        if (isShutDown || (!isOn && wasOn)) { EndQueues(controller); } // no command may outlive this
    }

    /// <summary>Ends an association and all its connections.</summary>
    private void End(NvmfController controller)
    {
        if (!_controllers.TryGetValue(controller.Id, out NvmfController? known) || known != controller) { return; }
        _ = _controllers.Remove(controller.Id);
        EndQueues(controller);
        First.Reactor.Disarm(controller);
        First.AbortQueuesOf(controller);
        _hasRefused = false;
        if (controller.Path is not null)
        {
            _log.Info($"host {controller.Host.Host} has left controller {controller.Id} of "
                + controller.Host.Subsystem);
        }
    }

    /// <summary>Ends the I/O of a controller, for good.</summary>
    private void EndQueues(NvmfController controller)
    {
        if (controller.IsDead) { return; }
        controller.IsDead = true;
        foreach (TargetCore core in _cores)
        {
            core.Reactor.Post(new Posted(() => core.AbortQueuesOf(controller, keepsAdmin: true)));
        }
        if (controller.Path is { } path) { Keeper.Paths.Leave(path, First.Reactor.NowNanos); }
    }

    private static long PatienceOf(NvmfController controller) =>
        controller.KeepAliveMillis * (KeepAliveFactor * Units.NanosPerMilli);

    private void SayRefused(string address, ConnectData data, string why)
    {
        if (!_refusedLines.ShouldSay(First.Reactor.NowNanos, out _)) { return; }
        _log.Warn($"host {data.Host} at {address} was refused: {why}");
    }

    /// <summary>Makes a controller for a host, if it may connect.</summary>
    private ushort Admit(NvmeQueue queue, ConnectData data, out NvmfController? controller, out uint place,
        out HostSecrets? secrets)
    {
        (controller, place, secrets) = (null, 0, null);
        bool isDiscovery = data.Subsystem == Nqns.Discovery;
        SubsystemInfo? subsystem = isDiscovery ? DiscoverySubsystem : SubsystemOf(data.Subsystem);
        if (subsystem is null)
        {
            SayRefused(queue.Peer, data, $"there is no subsystem '{data.Subsystem}'");
            place = ConnectData.PlaceOfSubsystem | InData;
            return NvmeStatus.ConnectParameters;
        }
        if (!isDiscovery && !subsystem.Admits(data.Host))
        {
            SayRefused(queue.Peer, data, $"subsystem {subsystem.Nqn} does not allow it");
            return NvmeStatus.ConnectHost;
        }
        if (data.Controller < ConnectData.AnyController - 1)
        {
            place = ConnectData.PlaceOfController | InData;
            return NvmeStatus.ConnectParameters;
        }
        if (_controllers.Count == NvmfLimits.Controllers) { return NvmeStatus.ConnectBusy; }
        if (IsOverPart(subsystem, queue.Port is { IsRdma: true }))
        {
            SayRefused(queue.Peer, data, $"the tenant of {subsystem.Nqn} has used up its part of the connections");
            return NvmeStatus.ConnectBusy;
        }
        ushort status = FindSecrets(queue, subsystem, data, out secrets);
        if (status != NvmeStatus.Success) { return status; }
        do { _lastController = (ushort)(_lastController % (ControllersOfGateway - 1) + 1); }
        while (_controllers.ContainsKey((ushort)(Options.Number * ControllersOfGateway + _lastController)));
        ushort id = (ushort)(Options.Number * ControllersOfGateway + _lastController);
        controller = new NvmfController(this, id, data, queue.Peer, isDiscovery)
        {
            Subsystem = subsystem,
            Port = queue.Port,
            IsTrusted = queue.IsTrusted,
            FirstSecrets = secrets,
            QueuesGranted = MostQueuesOf(subsystem),
        };
        _controllers.Add(id, controller);
        if (!isDiscovery && secrets?.Host is null) { Enter(controller); }
        return NvmeStatus.Success;
    }
}
