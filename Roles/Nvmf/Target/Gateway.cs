using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Nvmf.Target;

/// <summary>All controllers and volumes of one gateway. Belongs to the first core, which greets every host and has all
/// admin queues. I/O queues are dealt out to the cores by their number, and no I/O crosses cores.
/// <para>Gateway.Hosts.cs has the life of a controller, Gateway.Volumes.cs follows the records, Gateway.Paths.cs does
/// what <see cref="HostPaths"/> has decided.</para></summary>
internal sealed partial class Gateway
{
    private readonly Log _log;
    private readonly IVolumeBackend _backend;
    private readonly IReadOnlyList<TargetCore> _cores;
    private readonly SortedDictionary<ushort, NvmfController> _controllers = [];
    private readonly long _startedNanos;
    private bool _isServing; // true once the records are known
    private bool _isStopping;
    private bool _hasRefused;
    private bool _isPaused;

    public Gateway(IReadOnlyList<TargetCore> cores, GatewayOptions options, IVolumeBackend backend, Log log)
    {
        (_cores, Options, _backend, _log) = (cores, options, backend, log);
        Refusals = new RefusalLog(log);
        _startedNanos = First.Reactor.NowNanos;
    }

    public GatewayOptions Options { get; set; }

    /// <summary>Optional abilities that the whole cluster has.</summary>
    public IdentifyPages.Offers Offers { get; set; }

    /// <summary>Decides who may write; set before the first host connects.</summary>
    public PathKeeper Keeper { get; set; } = null!;

    public TargetCore First => _cores[0];
    public RefusalLog Refusals { get; }
    public IReadOnlyList<TargetCore> Cores => _cores;
    public IReadOnlyCollection<NvmfController> Controllers => _controllers.Values;

    /// <summary>Any thread: number of controllers, at most a moment old.</summary>
    public int ControllerCount => _controllers.Count;

    /// <summary>Returns the core that serves a queue.</summary>
    public TargetCore CoreOf(ushort queueId) => queueId == 0 ? First : _cores[(queueId - 1) % _cores.Count];

    /// <summary>Begins a connection on a stream that is no socket, as tests have them.</summary>
    public TcpQueue Connect(bool isTrusted) => new(this, First) { IsTrusted = isTrusted };

    /// <summary>Any core: called when a connection was refused because the core has the most.</summary>
    public void OnFull(int most)
    {
        if (_hasRefused) { return; }
        _hasRefused = true;
        _log.Warn($"a host was refused: one core has {most} connections, which is the most");
    }

    /// <summary>Sends all hosts to their other paths, or lets them in again.</summary>
    public void SetPaused(bool isPaused)
    {
        _isPaused = isPaused;
        if (!isPaused) { return; }
        foreach (NvmfController controller in (NvmfController[])[.. _controllers.Values]) { End(controller); }
    }

    /// <summary>Ends all connections, waits for the I/O in flight, and closes the volumes.</summary>
    public async ReactorTask StopAsync()
    {
        _isStopping = true;
        foreach (NvmfController controller in (NvmfController[])[.. _controllers.Values]) { End(controller); }
        foreach (TargetCore core in _cores) { await RunOnAsync(core, () => core.AbortQueuesOf(null)); }
        Keeper.EndWaits(); // no host gets the errors of writes that have waited for room
        foreach (TargetCore core in _cores)
        {
            while (await CountAsync(core, () => core.Queues.Count + core.Exchanges.Count) > 0)
            {
                await First.Reactor.Delay(Units.NanosPerMilli);
            }
        }
        await CloseVolumesAsync();
        Keeper.Stop();
        foreach (TargetCore core in _cores) { await RunOnAsync(core, core.Close); }
    }

    /// <summary>Returns 0 if no change can land whose host has lost its volume or its controller.</summary>
    public async ReactorTask<int> CountRemovedWritesAsync()
    {
        int sum = 0;
        foreach (TargetCore core in _cores) { sum += await CountAsync(core, core.RemovedWrites); }
        return sum + Keeper.UnfinishedTakes; // last, since a take may begin meanwhile
    }

    /// <summary>Returns the sums of a controller's volumes.</summary>
    public LogPages.HealthFacts HealthOf(NvmfController controller)
    {
        VolumeStats sum = new();
        foreach (NamespaceView? view in controller.Views)
        {
            if (view is null) { continue; }
            foreach (TargetCore core in _cores) { sum.Add(view.Volume.On(core).Stats); }
        }
        ulong hours = (ulong)((First.Reactor.NowNanos - _startedNanos) / (3600 * Units.NanosPerSecond));
        return new LogPages.HealthFacts((ulong)sum.Reads, (ulong)sum.ReadBytes, (ulong)sum.Writes,
            (ulong)sum.WrittenBytes, hours, controller.LastError.Count);
    }

    /// <summary>Runs work on a core, and waits for it.</summary>
    private async ReactorTask RunOnAsync(TargetCore core, Action work) =>
        _ = await CountAsync(core, () =>
        {
            work();
            return 0;
        });

    private async ReactorTask<int> CountAsync(TargetCore core, Func<int> count)
    {
        int result = 0;
        _ = await ReactorCall.RunAsync(First.Reactor, core.Reactor, () =>
        {
            result = count();
            return null;
        });
        return result;
    }
}
