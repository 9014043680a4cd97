using System;
using System.CommandLine;
using System.ComponentModel;
using System.Diagnostics;
using System.Threading;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Cli.Snapshots;

/// <summary>The commands of --before and --after. Once the first has begun, the second runs exactly once: also after a
/// failure, and on a signal. A guest that stays frozen is worse than a missing snapshot.</summary>
internal sealed class FreezeHooks : IDisposable
{
    public static readonly Option<string?> Before = new("--before")
    {
        Description = "Shell command that runs first, to freeze a file system. If it fails, nothing is taken.",
        HelpName = "COMMAND",
    };

    public static readonly Option<string?> After = new("--after")
    {
        Description = "Shell command that runs last, to thaw it. It also runs after a failure or Ctrl-C.",
        HelpName = "COMMAND",
    };

    private readonly string? _before, _after;
    private readonly Lock _running = new();
    private readonly EndSignals _signals;
    private bool _isFrozen;
    private int _signalled;

    public FreezeHooks(string? before, string? after)
    {
        (_before, _after) = (before, after);
        // The signal ends the process when this returns. A second one does not wait for a command that hangs.
        _signals = new EndSignals(context =>
        {
            if (Interlocked.Increment(ref _signalled) == 1) { _ = Thaw(); }
        }, hasTerminal: true);
    }

    /// <summary>True if --before was given.</summary>
    public bool Freezes => _before is not null;

    /// <returns>Null without the options.</returns>
    public static FreezeHooks? Of(ParseResult parsed) => (parsed.GetValue(Before) ?? parsed.GetValue(After)) is null
        ? null : new FreezeHooks(parsed.GetValue(Before), parsed.GetValue(After));

    /// <summary>Takes snapshots between the commands. A failure of the first becomes a refusal.</summary>
    /// <param name="take">Must not throw.</param>
    public static async ReactorTask<(ControlReply Reply, string? NotThawed)> AroundAsync(FreezeHooks? hooks,
        ClusterSession session, Func<ReactorTask<ControlReply>> take)
    {
        if (hooks is null) { return (await take(), null); }
        string? notFrozen = await BlockingWork.RunAsync(session.Reactor, hooks.Freeze);
        session.RenewTimeout();
        ControlReply reply = notFrozen is null ? await take()
            : ControlCodec.Reply(ControlStatus.StatusFailed, notFrozen);
        string? notThawed = await BlockingWork.RunAsync(session.Reactor, hooks.Thaw);
        if (notThawed is not null) { reply.Text += $"; {notThawed}"; }
        return (reply, notThawed);
    }

    public void Dispose() => _signals.Dispose();

    /// <returns>Null, or the failure.</returns>
    public string? Freeze()
    {
        lock (_running)
        {
            _isFrozen = _signalled == 0;
            return (_isFrozen ? Run(_before, "--before") : null) ?? (_signalled > 0 ? "interrupted" : null);
        }
    }

    /// <returns>Null, or the failure.</returns>
    public string? Thaw()
    {
        lock (_running)
        {
            if (!_isFrozen) { return "a signal made --after run early"; }
            _isFrozen = false;
            return Run(_after, "--after");
        }
    }

    /// <summary>Runs a line of the shell. Its output goes to stderr, so that stdout has only the result.</summary>
    private static string? Run(string? line, string option)
    {
        if (line is null) { return null; }
        try
        {
            int code = Process.Run("/bin/sh", ["-c", $"exec >&2; {line}"]).ExitCode;
            return code == 0 ? null : $"{option} ended with exit code {code}";
        }
        catch (Win32Exception failure) { return $"{option} could not be started: {failure.Message}"; }
    }
}
