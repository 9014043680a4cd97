using System.Collections.Generic;
using System.IO;
using System.Numerics;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Client.Sessions;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.FrontEnd;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Management;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Vhost.Management;

/// <summary>One run of `fastblock vhost`: restores the disks, serves until a signal, and ends cleanly. Guests whose
/// front ends reconnect continue with the next run.</summary>
internal sealed class VhostService : IRunnable
{
    /// <summary>Maximum time of a clean end: I/O in flight, then giving the images back.</summary>
    private const long StopNanos = 10 * Units.NanosPerSecond;

    private readonly ClusterSession _session;
    private readonly VhostServeOptions _options;
    private readonly ReactorSignal<bool> _ended = new();

    private VhostService(ClusterSession session, VhostServeOptions options) =>
        (_session, _options) = (session, options);

    public static ReactorTask<ExitCode> RunAsync(ClusterSession session, VhostServeOptions options) =>
        new VhostService(session, options).RunAsync();

    /// <summary>Handles a signal, on the reactor.</summary>
    void IRunnable.Run()
    {
        if (!_ended.IsSet) { _ended.Set(true); }
    }

    private async ReactorTask<ExitCode> RunAsync()
    {
        Log log = new("vhost", _session.Reactor.Clock, new StderrLogOutput(), _session.Config.Log.Level);
        _session.Reactor.Strategy = _session.Config.Vhost.Poll;
        using MetricsRegistry metrics = new();
        using MetricsServer? endpoint = MetricsEndpoint.TryServe(_options.MetricsAddress,
            metrics, Health, _session.Config.Vhost.MetricsKeys, log);
        using EndSignals signals = new(OnSignal);
        _ = Directory.CreateDirectory(_options.Folder);
        List<VhostCore> cores = MakeCores();
        _options.Reload.Follow(log, _session.MonNames,
            ("vhost.poll", config => cores.ForEach(core => core.Reactor.Strategy = config.Vhost.Poll)));
        new RefusalReport(_session.Reactor, _session.Mon, log).Start();
        ServerReporter.StartFor(_session, _options.Reload, $"vhost.{HostName.Full}");
        _session.ImageKeys.ServesManyImages = true;
        _session.ImageKeys.PatienceNanos = 20 * Units.NanosPerSecond; // `vhost disk` waits 30 s for its answer
        try
        {
            VhostServer server = new(_session, cores, _options.Folder, metrics, log);
            RpcServer rpc = new(cores[0].Streams, new VhostRpc(server));
            Errno error = rpc.Listen(_options.RpcSocket);
            if (error != Errno.None)
            {
                throw OperatorException.FromErrno(error, $"cannot listen on {_options.RpcSocket}");
            }
            server.Restore();
            log.Info($"managed at {_options.RpcSocket}");
            if (endpoint is not null) { log.Info($"metrics at {endpoint.Url}"); }
            FrontEndBuffers.LogReduced(log);
            using (ServiceManager.Ready(cores.ConvertAll(core => core.Reactor), Health)) { _ = await _ended; }
            log.Info("stopping");
            rpc.Close();
            ReactorSignal<bool> done = new();
            CallbackTimer late = new(_ => done.Set(false));
            _session.Reactor.Arm(late, _session.Reactor.NowNanos + StopNanos);
            StopAsync(server, done).Start();
            bool inTime = await done;
            _session.Reactor.Disarm(late);
            return inTime ? ExitCode.Ok
                : throw new OperatorException(ExitCode.Timeout,
                    $"the cluster did not answer within {StopNanos / Units.NanosPerSecond} s: some I/O was given "
                        + $"up, done or not; guests repeat it when they reconnect");
        }
        finally
        {
            foreach (VhostCore core in cores) { core.Dispose(); }
        }
    }

    private (bool IsHealthy, string Text) Health() => (!_ended.IsSet, _ended.IsSet ? "ending" : "serving");

    private static async ReactorTask StopAsync(VhostServer server, ReactorSignal<bool> done)
    {
        await server.StopAsync();
        if (!done.IsSet) { done.Set(true); }
    }

    /// <summary>Creates the cores, the first one last: threads that a bound thread
    /// creates would be bound, too.</summary>
    private List<VhostCore> MakeCores()
    {
        List<VhostCore> cores = [];
        int first = _options.CoreMask == 0 ? -1 : BitOperations.TrailingZeroCount(_options.CoreMask);
        for (ulong mask = _options.CoreMask; mask != 0; mask &= mask - 1)
        {
            if (BitOperations.TrailingZeroCount(mask) == first) { continue; }
            cores.Add(new VhostCore(_session, cores.Count + 1, BitOperations.TrailingZeroCount(mask)));
        }
        if (first >= 0) { _ = CoreSet.PinThisThread(first); }
        cores.Insert(0, new VhostCore(_session, first));
        return cores;
    }

    private void OnSignal(PosixSignalContext context)
    {
        if (_ended.IsSet) { return; } // a second signal ends the process immediately
        context.Cancel = true;
        _session.Reactor.Post(this);
    }
}
