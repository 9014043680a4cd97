using System;
using System.IO;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Osd.Sharing;

/// <summary>One OSD in a shared process. One thread does what the main thread of its own process would, and may hang
/// with the device. Another one talks to its stand-in.</summary>
internal sealed class HostedOsd(SharedCores cores, StandInLink link)
{
    /// <summary>Time that an OSD has to end: that of a clean stop, and some more.</summary>
    private static readonly TimeSpan EndTime = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan LookTime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StartLookTime = TimeSpan.FromMilliseconds(50);

    private readonly Lock _attaching = new();
    private bool _isEnding;
    private volatile ServerProcess? _server;
    private volatile ConfigReload? _settings;
    private (NoticeKind Kind, string Text) _outcome;

    /// <summary>Runs an OSD with these arguments to its end.</summary>
    /// <returns>True if it has stopped in order to grow.</returns>
    public delegate bool Runner(string[] arguments, HostedOsd hosted);

    public SharedCores Cores => cores;

    public bool HasOpened => _server is not null;

    public ILogOutput Output => link;

    /// <summary>Called by the runner before the server runs.</summary>
    public void Attach(ServerProcess server, ConfigReload settings)
    {
        lock (_attaching)
        {
            (_settings, _server) = (settings, server);
            if (_isEnding) { server.RequestEnd(); }
        }
    }

    /// <summary>Runs the OSD until it ends, or its stand-in or the process does.</summary>
    /// <returns>False if its device hangs.</returns>
    public bool TryRun(Runner runner, string[] arguments)
    {
        Thread main = new(() => _outcome = OutcomeOf(runner, arguments)) { Name = "osd", IsBackground = true };
        try { main.Start(); }
        catch (OutOfMemoryException refused)
        {
            link.Send(NoticeKind.Ended, TextOf(new OperatorException(ExitCode.Failed, refused.Message)));
            return true;
        }
        Follow(main);
        lock (_attaching)
        {
            _isEnding = true;
            _server?.RequestEnd();
        }
        if (main.Join(EndTime))
        {
            link.Send(_outcome.Kind, _outcome.Text);
            return true;
        }
        link.Send(NoticeKind.Ended, TextOf(new OperatorException(ExitCode.Failed,
            "the OSD has stopped, but its device hangs, and stays in use until it answers: see 'dmesg'")));
        return false;
    }

    private static string TextOf(OperatorException end) => $"{(int)end.Code} {(int)end.Reason} {end.Message}";

    private void Follow(Thread main)
    {
        while (main.IsAlive && _server is not { IsEnding: true } && !cores.Process.IsEnding)
        {
            string health = _server is { HasStarted: true } server ? server.Health().Text : "";
            if (cores.Process.Hangs.FindHang() is null) { link.Send(NoticeKind.Health, health); }
            NoticeKind notice = link.Receive(health.Length == 0 ? StartLookTime : LookTime, out _);
            if (notice is NoticeKind.Reload) { _settings?.BeginReadAgain(); }
            else if (notice is not NoticeKind.None) { return; }
        }
    }

    private (NoticeKind, string) OutcomeOf(Runner runner, string[] arguments)
    {
        try
        {
            return (runner(arguments, this) ? NoticeKind.Grow : NoticeKind.Ended, "");
        }
        catch (Exception failure)
            when (failure is OperatorException or UnauthorizedAccessException or IOException or OutOfMemoryException)
        {
            ExitCode code = failure is UnauthorizedAccessException ? ExitCode.Permission : ExitCode.Failed;
            return (NoticeKind.Ended, TextOf(failure as OperatorException ?? new(code, failure.Message)));
        }
    }
}
