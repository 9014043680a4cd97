using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Client.Sessions;

/// <summary>Reports a running server's version and settings to the leading monitor, and applies the settings that come
/// with the answer. Without an answer the server keeps what it has.</summary>
/// <param name="name">The server, as in osd.3.</param>
internal sealed class ServerReporter(Reactor reactor, MonClient mons, ConfigReload settings, string name) : TimerEntry
{
    /// <summary>Pause after a failure, such as a leading monitor of a version that knows no reports.</summary>
    private const long RetryNanos = 3 * Units.NanosPerSecond;

    /// <summary>Limits of the pause that the monitor asks for.</summary>
    private const long MinMillis = 100, MaxMillis = 60_000;

    /// <summary>Stamp of the settings that the monitor has; null = it has none.</summary>
    private uint? _known;

    /// <summary>Adds to each report the images that the server cannot open.</summary>
    public Action<ServerReport>? AddTroubles { get; init; }

    public void Start() => reactor.Arm(this, reactor.NowNanos);

    public override void OnTimer(long nowNanos) => ReportAsync().Start();

    private async ReactorTask ReportAsync()
    {
        ServerReport report = settings.Describe(name, _known);
        AddTroubles?.Invoke(report);
        ControlReply reply = await mons.RequestAsync(new ControlRequest { ServerReport = report }, RetryNanos);
        long pause = RetryNanos;
        if (reply is { Status: ControlStatus.StatusOk, SettingList: { } list })
        {
            _known = list.WantSettings ? null : report.Stamp;
            bool isNews = settings.TakeFromCluster(list.Settings, reply.Revision) || list.WantSettings;
            pause = (isNews ? MinMillis : Math.Clamp(list.NextMs, MinMillis, MaxMillis)) * Units.NanosPerMilli;
        }
        else if (reply.Status is ControlStatus.StatusTimeout or ControlStatus.StatusNoConnection)
        {
            pause = MinMillis * Units.NanosPerMilli; // the request itself has waited
        }
        reactor.Arm(this, reactor.NowNanos + pause);
    }
}
