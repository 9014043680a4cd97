using System;
using System.Collections.Generic;
using System.Globalization;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Shared.Hosting;

/// <summary>Tells systemd that a server is ready, how it is, and that it is alive. A thread of its own posts a probe to
/// every reactor, and feeds the watchdog only after all probes have run. So I/O pays nothing, and an idle reactor wakes
/// once a round. Disposing announces the end. docs/design/platforms.md, "Units and udev" has the reasons.</summary>
internal sealed class ServiceManager : IDisposable
{
    private const string SocketVariable = "NOTIFY_SOCKET";

    /// <summary>Rounds in the time after which the watchdog bites.</summary>
    private const int RoundsPerWatchdog = 4;

    private static readonly TimeSpan RoundMax = TimeSpan.FromSeconds(5);

    private readonly Func<string, Errno> _send;
    private readonly Func<(bool IsHealthy, string Text)> _health;
    private readonly List<ReactorProbe> _probes = [];
    private readonly bool _hasWatchdog;
    private readonly ManualResetEventSlim _end = new();
    private Thread? _thread;
    private bool _isAnnounced;
    private bool _isHandedOver;
    private string _status = "";

    internal ServiceManager(Func<string, Errno> send, IEnumerable<Reactor> reactors,
        Func<(bool IsHealthy, string Text)> health, bool hasWatchdog)
    {
        (_send, _health, _hasWatchdog) = (send, health, hasWatchdog);
        foreach (Reactor reactor in reactors) { _probes.Add(new ReactorProbe(reactor)); }
    }

    /// <summary>True if a service manager has started this process, and listens.</summary>
    public static bool IsPresent => Environment.GetEnvironmentVariable(SocketVariable) is { Length: > 0 };

    /// <summary>Announces that the server is ready. Returns null if no service manager listens.</summary>
    /// <param name="health">The line of /health; called on another thread.</param>
    public static ServiceManager? Ready(IEnumerable<Reactor> reactors, Func<(bool IsHealthy, string Text)> health)
    {
        if (Environment.GetEnvironmentVariable(SocketVariable) is not { Length: > 0 } socket) { return null; }
        TimeSpan? round = RoundOf(Environment.GetEnvironmentVariable("WATCHDOG_USEC"),
            Environment.GetEnvironmentVariable("WATCHDOG_PID"));
        ServiceManager manager = new(text => NotifySocket.Send(socket, text), reactors, health, round is not null);
        manager._thread = new Thread(() => manager.Run(round ?? RoundMax)) { Name = "notify", IsBackground = true };
        manager._thread.Start();
        return manager;
    }

    /// <summary>Turns the watchdog off for a new start in the same process, which has no time limit, or on again.
    /// </summary>
    public static void SetWatchdog(bool isOn)
    {
        if (Environment.GetEnvironmentVariable(SocketVariable) is { Length: > 0 } socket
            && Environment.GetEnvironmentVariable("WATCHDOG_USEC") is { Length: > 0 } micros)
        {
            _ = NotifySocket.Send(socket, $"WATCHDOG_USEC={(isOn ? micros : "0")}\n");
        }
    }

    /// <summary>Ends without announcing the end: another instance goes on.</summary>
    public void HandOver()
    {
        _isHandedOver = true;
        Dispose();
    }

    public void Dispose()
    {
        _end.Set();
        // A manager that reads nothing must not hold up the end.
        if (_thread is null || _thread.Join(RoundMax)) { _end.Dispose(); }
    }

    /// <summary>Returns the time between two rounds; null if no watchdog waits for this process.</summary>
    internal static TimeSpan? RoundOf(string? watchdogMicros, string? pid)
    {
        bool isOurs = pid is null || pid == Environment.ProcessId.ToString(CultureInfo.InvariantCulture);
        bool isTime = ulong.TryParse(watchdogMicros, NumberStyles.None, CultureInfo.InvariantCulture, out ulong micros);
        if (!isOurs || !isTime || micros == 0) { return null; }
        return TimeSpan.FromMilliseconds(
            Math.Clamp(micros / 1000.0 / RoundsPerWatchdog, 1, RoundMax.TotalMilliseconds));
    }

    /// <summary>Sends the news, then asks the reactors again. The next round repeats news that were not sent.</summary>
    internal void Round()
    {
        ReactorProbe? silent = _hasWatchdog ? _probes.Find(probe => probe.IsUnanswered) : null;
        string status = silent is null ? _health().Text.Replace('\n', ' ')
            : $"reactor {_probes.IndexOf(silent)} does not answer";
        string message = (_isAnnounced ? "" : "READY=1\n") + (status == _status ? "" : $"STATUS={status}\n")
            + (_hasWatchdog && silent is null ? "WATCHDOG=1\n" : "");
        if (message.Length > 0 && _send(message) == Errno.None) { (_isAnnounced, _status) = (true, status); }
        if (_hasWatchdog && silent is null) { _probes.ForEach(probe => _ = probe.Ask()); }
    }

    private void Run(TimeSpan round)
    {
        do { Round(); }
        while (!_end.Wait(round));
        if (!_isHandedOver) { _ = _send("STOPPING=1\nSTATUS=stopping\n"); }
    }
}
