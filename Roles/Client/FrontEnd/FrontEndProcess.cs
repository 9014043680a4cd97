using System;
using System.CommandLine;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Client.FrontEnd;

/// <summary>The life cycle of a process that serves images. A front end calls these steps on the first core, with its
/// own work in between. <see cref="End"/> may come at any time after the first step.
/// <code>
/// Start --> WaitForClusterAsync (optional) --> ServeAsync --a signal, or End--> StopInTimeAsync
/// </code></summary>
internal sealed class FrontEndProcess : IRunnable, IDisposable
{
    private readonly FrontEndOptions _options;
    private readonly ClusterWait _wait;
    private readonly ReactorSignal<bool> _ended = new();
    private Func<(bool IsHealthy, string Text)> _health = () => (true, "serving");
    private volatile HangWatch? _hangs;
    private MetricsServer? _endpoint;
    private EndSignals? _signals;
    private volatile bool _isServing, _isEnding;

    public FrontEndProcess(ClusterSession session, FrontEndOptions options)
    {
        (Session, _options) = (session, options);
        Log = new Log(options.Role, session.Reactor.Clock, new StderrLogOutput(), session.Config.Log.Level);
        _wait = new ClusterWait(session, Log);
        session.WhenFull = session.Config.Client.WhenFull;
    }

    public ClusterSession Session { get; }
    public Log Log { get; }
    public MetricsRegistry Metrics { get; } = new();

    /// <summary>True once the process has been asked to end; from any thread.</summary>
    public bool IsEnding => _isEnding;

    /// <summary>The fault that ends the process, or None.</summary>
    public Errno Fault { get; private set; }

    /// <summary>Called once, when the process is asked to end. Cancels a start that is waiting.</summary>
    public Action? OnEnding { get; set; }

    /// <summary>Runs a front end on this thread, with buffers that fit its cores and the memory.</summary>
    public static ExitCode Run(ParseResult parsed, FrontEndOptions options,
        Func<FrontEndProcess, ReactorTask<ExitCode>> serve)
    {
        CoreMask.Require(options.CoreMask);
        FrontEndBuffers.Fit(options.Role, options.CoreMask);
        return ClusterSession.Run(options.SessionConfig, json: false, CommonOptions.TimeoutOf(parsed), async session =>
        {
            using FrontEndProcess process = new(session, options);
            return await serve(process);
        }, FrontEndBuffers.Classes);
    }

    /// <summary>Serves metrics and health, and handles signals. Call it before the thread is bound to a core: the
    /// thread of the metrics would inherit that core.</summary>
    /// <param name="health">Answers /health, on another thread, unless the process waits or ends.</param>
    public void Start(MetricsKeys keys, Func<(bool IsHealthy, string Text)>? health = null)
    {
        _health = health ?? _health;
        _endpoint = MetricsEndpoint.TryServe(_options.MetricsAddress, Metrics, _wait.Before(CheckHealth), keys, Log);
        _signals = new EndSignals(OnSignal);
    }

    /// <summary>Applies changes of the settings from now on: those of all front ends, and of this role.</summary>
    public void Follow(params (string Name, Action<FastblockConfig> Apply)[] own) => _options.Reload.Follow(Log,
        Session.MonNames, [.. own, ("client.when_full", config => Session.WhenFull = config.Client.WhenFull)]);

    /// <inheritdoc cref="ClusterWait.RunAsync"/>
    public ReactorTask<bool> WaitForClusterAsync() => _wait.RunAsync(_ended);

    /// <summary>Starts the reports to the monitors. They name the key programs that hang.</summary>
    /// <param name="name">Tells this process from others of its role.</param>
    /// <param name="addTroubles">Adds other troubles or facts to each report.</param>
    public void StartReports(string name, Action<ServerReport>? addTroubles = null) =>
        new ServerReporter(Session.Reactor, Session.Mon, _options.Reload, $"{_options.Role}.{name}")
        {
            AddTroubles = report =>
            {
                ImageTroubles.AddHungPrograms(report, Session.ImageKeys);
                addTroubles?.Invoke(report);
            },
        }.Start();

    /// <summary>Logs from now on when the cluster refuses this process.</summary>
    public void WatchRefusals() => new RefusalReport(Session.Reactor, Session.Mon, Log).Start();

    /// <summary>Announces that the front end is ready, and waits until the process is asked to end.</summary>
    public async ReactorTask ServeAsync(ClientCores cores)
    {
        _isServing = true;
        if (_endpoint is not null) { Log.Info($"metrics at {_endpoint.Url}"); }
        FrontEndBuffers.LogReduced(Log);
        _hangs = new HangWatch(cores.Reactors);
        using (_wait.Ready(cores.Reactors, Health)) { _ = await _ended; }
        _hangs = null;
        if (Fault == Errno.None) { Log.Info("stopping"); }
    }

    /// <summary>Asks the process to end. Only the first call counts. The stop may begin within this call.</summary>
    public void End(Errno fault = Errno.None)
    {
        if (_isEnding) { return; }
        (Fault, _isEnding) = (fault, true);
        OnEnding?.Invoke();
        _ended.Set(true);
    }

    /// <summary>Waits a limited time for the front end's stop. A late stop is not cancelled.</summary>
    /// <returns>True if the stop has ended in time.</returns>
    public async ReactorTask<bool> StopInTimeAsync(ReactorTask stop, long limitNanos)
    {
        ReactorSignal<bool> done = new();
        CallbackTimer late = new(_ => done.Set(false));
        Session.Reactor.Arm(late, Session.Reactor.NowNanos + limitNanos);
        FinishAsync().Start();
        bool inTime = await done;
        Session.Reactor.Disarm(late);
        return inTime;

        async ReactorTask FinishAsync()
        {
            await stop;
            if (!done.IsSet) { done.Set(true); }
        }
    }

    /// <summary>Returns the error with which a process exits after a late stop.</summary>
    public static OperatorException LateStop(long limitNanos, string consequence) => new(ExitCode.Timeout,
        $"the cluster did not answer within {limitNanos / Units.NanosPerSecond} s: {consequence}");

    public void Dispose()
    {
        _signals?.Dispose();
        _endpoint?.Dispose();
        Metrics.Dispose();
        _wait.Dispose();
    }

    /// <summary>Handles a signal, on the reactor.</summary>
    void IRunnable.Run() => End();

    private (bool IsHealthy, string Text) CheckHealth() => _hangs?.FindHang() ?? Health();

    private (bool IsHealthy, string Text) Health() => _isEnding ? (false, "ending")
        : _health() is var own && (_isServing || !own.IsHealthy) ? own : (false, ClusterWait.Text);

    private void OnSignal(PosixSignalContext context)
    {
        if (_isEnding) { return; } // a second signal ends the process at once
        context.Cancel = true;
        Session.Reactor.Post(this);
    }
}
