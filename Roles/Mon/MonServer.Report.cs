using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Mon;

/// <summary>This monitor's own settings and its report. It takes the cluster's settings from its own store, so it has
/// them before it leads. A report costs a connection, and is sent only if it has changed, or the leader has
/// forgotten it.</summary>
internal sealed partial class MonServer
{
    /// <summary>Time between two checks for a changed report, and after a failure.</summary>
    private const long ReportNanos = 400 * Units.NanosPerMilli, ReportRetryNanos = 2 * Units.NanosPerSecond;

    private ServerReport? _reported;
    private (ulong Term, ulong Recovery) _reportedIn;
    private ulong _settingsRevision;
    private long _reportAt;

    /// <summary>Settings of the process; null = there is none, and this monitor reports nothing.</summary>
    public ConfigReload? Settings { get; init; }

    private string Name => $"mon.{Id.Value}";

    /// <summary>Changes whenever the leader forgets all reports: with an election, and with the last step of
    /// `mon recover`, which alone writes that key.</summary>
    private (ulong Term, ulong Recovery) LeaderMemory =>
        (Group!.Term.Value, _store.TryGet(StoreKeys.LeastGeneration, out StoreValue value) ? value.Revision : 0);

    /// <summary>Applies the settings that can change at run time; from any thread, one call at a time.</summary>
    public void Tune(MonConfig config) => _facts.Options = _options.With(config);

    private void TendReport(long nowNanos)
    {
        if (Settings is null) { return; }
        if (_settingsRevision != _store.Revision && _installing is null)
        {
            _settingsRevision = _store.Revision;
            _ = Settings.TakeFromCluster(StoredSettings.For(_store, Name).Settings, _store.Revision);
        }
        if (nowNanos < _reportAt) { return; }
        _reportAt = nowNanos + ReportNanos;
        if (IsLeader)
        {
            _ = _facts.Servers.Take(Settings.Describe(Name), client: null, nowNanos);
            return;
        }
        // The next leader, and this one after its next election, know nothing.
        if (_leadership.LeaderAddress is not { } leader) { return; }
        ServerReport report = Settings.Describe(Name);
        report.LogBytes = _diskLog!.TotalBytes;
        if (_reportedIn != LeaderMemory || !report.Equals(_reported)) { ReportAsync(leader, report).Start(); }
    }

    private async ReactorTask ReportAsync(NetAddress leader, ServerReport report)
    {
        (ulong, ulong) memory = LeaderMemory;
        _reportAt = long.MaxValue;
        ControlReply reply = await _dialer.AskMonAsync(leader, new ControlRequest { ServerReport = report },
            _reactor.NowNanos + ReportRetryNanos);
        if (reply.Status is ControlStatus.StatusOk) { (_reported, _reportedIn) = (report, memory); }
        bool isSoon = reply.Status is ControlStatus.StatusOk or ControlStatus.StatusNotLeader;
        _reportAt = _reactor.NowNanos + (isSoon ? ReportNanos : ReportRetryNanos);
    }
}
