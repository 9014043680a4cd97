using System;
using System.Diagnostics;
using System.Globalization;
using System.IO;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Osd.Sharing;

/// <summary>The process of an OSD that runs in a shared one. It passes signals on, and gets the OSD's log and exit
/// code. So units and tools treat it like any other OSD.</summary>
internal sealed class StandIn(StandInLink link, string pid, string logPlace) : IDisposable
{
    /// <summary>Names a socket at which the service manager starts a shared process for each connection.</summary>
    private const string StarterVariable = "FASTBLOCK_STARTER";

    /// <summary>Silence that is reported, and that a stop waits for. It exceeds the time that an OSD has to end. A
    /// killed process is silent, too: it keeps its sockets open while one of its threads waits for a disk.</summary>
    private const int MostSilentLooks = 25;

    /// <summary>Silence that ends a start. The unit has no time limit of its own.</summary>
    private const int MostSilentLooksAtStart = 60;

    private const string SilenceAdvice = "kill it, unless 'dmesg' shows that it waits for a disk";

    private static readonly TimeSpan FindTime = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan StartAgainTime = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan RetryTime = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LookTime = TimeSpan.FromSeconds(1);

    private volatile bool _isStopping;
    private volatile string _health = "";
    private ServiceManager? _manager;

    /// <summary>Id of the shared process.</summary>
    public string Pid => pid;

    /// <summary>The file or command that shows its output.</summary>
    public string LogPlace => logPlace;

    /// <summary>Connects to the shared process, and starts it if none runs.</summary>
    /// <returns>Null if the OSD has to run alone.</returns>
    public static StandIn? TryConnect(SharedPlace place, out string whyNot)
    {
        string starter = Environment.GetEnvironmentVariable(StarterVariable) ?? "";
        // A child would end with this OSD's unit.
        whyNot = $"its unit does not set {StarterVariable}, as fastblock-osd@.service does";
        if (starter.Length == 0 && ServiceManager.IsPresent) { return null; }
        try
        {
            using SharedFolder folder = new(place);
            string logPlace = starter.Length > 0 ? "'journalctl -u fastblock-osd-shared@\\*'" : folder.LogFile;
            whyNot = $"no shared process has taken it in {FindTime.TotalSeconds} s: it hangs, or {logPlace} says why";
            return Find(folder, starter, out string found) is { } taken ? new StandIn(taken, found, logPlace) : null;
        }
        catch (Exception failure) when (failure is OperatorException or IOException or UnauthorizedAccessException
            or SocketException or ArgumentException)
        {
            whyNot = failure is SocketException ? $"no service manager listens at {starter}" : failure.Message;
            return null;
        }
    }

    /// <summary>Has the OSD run to its end. While it runs, a silent process is waited for: that holds the device, so
    /// no other one could run the OSD.</summary>
    public OsdEnd Run(string[] arguments, Log log)
    {
        link.Send(NoticeKind.Run, string.Join('\0', arguments));
        using EndSignals signals = new(OnSignal);
        using PosixSignalRegistration hangUp =
            PosixSignalRegistration.Create(PosixSignal.SIGHUP, _ => link.Send(NoticeKind.Reload));
        for (int silentLooks = 0; !GivesUp(silentLooks);)
        {
            NoticeKind notice = link.ReceiveBesideLog(LookTime, WriteLog, out string text);
            silentLooks = notice is NoticeKind.None ? silentLooks + 1 : 0;
            switch (notice)
            {
                case NoticeKind.None when silentLooks == MostSilentLooks && !_isStopping:
                    log.Error($"the shared process {pid} does not answer, so this OSD is down: {SilenceAdvice}");
                    if (_manager is not null) { _health = $"the shared process {pid} does not answer"; }
                    break;
                case NoticeKind.Health when text.Length > 0:
                    if (_health.Length == 0) { ServiceManager.SetWatchdog(isOn: true); } // it is off while growing
                    _health = text;
                    _manager ??= ServiceManager.Ready([], () => (true, _health));
                    break;
                case NoticeKind.Grow or NoticeKind.Closed:
                    if (_isStopping) { return OsdEnd.Exit; }
                    _manager?.HandOver();
                    _manager = null;
                    return notice is NoticeKind.Grow ? OsdEnd.Grow : OsdEnd.RunAlone;
                case NoticeKind.Ended:
                    return text.Split(' ', 3) is not [string exit, string reason, string why] ? OsdEnd.Exit
                        : throw new OperatorException((ExitCode)Parse(exit), why) { Reason = (ErrorCode)Parse(reason) };
            }
        }
        throw new OperatorException(ExitCode.Failed, $"the shared process {pid} does not answer: {SilenceAdvice}");
    }

    public void Dispose()
    {
        _manager?.Dispose();
        link.Dispose();
    }

    private static void WriteLog(string text) =>
        _ = StandardStreams.Write(StandardStreams.Error, Encoding.UTF8.GetBytes(text), waits: false);

    private static int Parse(string number) => int.Parse(number, CultureInfo.InvariantCulture);

    private static StandInLink? Find(SharedFolder folder, string starter, out string found)
    {
        found = "";
        TimeSpan nextStart = TimeSpan.Zero;
        using SharedStarter starts = new(folder, starter);
        for (Stopwatch clock = Stopwatch.StartNew(); clock.Elapsed < FindTime; Thread.Sleep(RetryTime))
        {
            if (folder.TryConnect() is { } connected)
            {
                NoticeKind answer = connected.Receive(StartAgainTime, out found);
                if (answer is NoticeKind.Taken) { return connected; }
                connected.Dispose();
                if (answer is not NoticeKind.Full) { continue; } // it ends or hangs
                throw new OperatorException(ExitCode.WrongState, $"the shared process {found} is full, with "
                    + $"{SharedProcess.MaxOsds} OSDs: give further ones another --core-mask or --shared-dir");
            }
            else if (clock.Elapsed >= nextStart && !starts.IsUnderWay)
            {
                nextStart = (2 * clock.Elapsed) + StartAgainTime;
                starts.Start();
            }
        }
        return null;
    }

    private bool GivesUp(int silentLooks) =>
        _isStopping ? silentLooks >= MostSilentLooks : _health.Length == 0 && silentLooks >= MostSilentLooksAtStart;

    private void OnSignal(PosixSignalContext context)
    {
        if (_isStopping) { return; } // a second signal ends this process at once
        context.Cancel = true;
        _isStopping = true;
        link.Send(NoticeKind.Stop);
    }
}
