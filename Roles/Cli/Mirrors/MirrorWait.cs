using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Mirrors;

/// <summary>Waits for a worker to write or apply the last backup. --timeout limits only the time in which no job runs,
/// or jobs fail.</summary>
internal sealed class MirrorWait(MirrorRun mirror)
{
    /// <summary>Time in which an idle worker has taken a job.</summary>
    private const long QuietNanos = 3 * Units.NanosPerSecond;

    private string _told = "";

    private Reactor Reactor => mirror.Copy.Reactor;

    public async ReactorTask<SeriesStatus> UntilAsync(SeriesStatus series, Predicate<SeriesRecord> isDone)
    {
        for (long since = Reactor.NowNanos; !isDone(series.Record);)
        {
            if (series.Running is not JobKind.None)
            {
                series = await FollowJobAsync(series);
                if (series.Record.Trouble.Length == 0) { since = Reactor.NowNanos; }
                continue;
            }
            long idle = Reactor.NowNanos - since;
            if (idle >= QuietNanos || series.Record.Trouble.Length > 0)
            {
                string why = series.Record.Trouble.Length > 0 ? series.Record.Trouble
                    : "no worker has taken the job: see 'fastblock health'";
                if (idle >= mirror.Copy.Calls.TimeoutNanos) { throw new OperatorException(ExitCode.Timeout, why); }
                Tell(why);
            }
            series = await LookAsync(series);
        }
        return series;
    }

    /// <summary>Prints a reason for waiting, unless it is the same as before.</summary>
    public void Tell(string why)
    {
        if (why != _told) { Console.Error.WriteLine($"fastblock: waiting for the last backup: {_told = why}"); }
    }

    /// <summary>Shows the progress of a job until it ends, or learns its size.</summary>
    private async ReactorTask<SeriesStatus> FollowJobAsync(SeriesStatus series)
    {
        (ulong turn, long total) = (series.Record.Turn, series.Progress?.TotalBytes ?? 0);
        using ProgressLine? line = mirror.Results is null && ProgressLine.IsWanted(mirror.Parsed)
            ? new(Reactor.Clock, total) : null;
        while (series.Running is not JobKind.None && series.Record.Turn == turn
            && (series.Progress?.TotalBytes ?? 0) == total)
        {
            line?.Show(series.Progress?.DoneBytes ?? 0);
            series = await LookAsync(series);
        }
        return series;
    }

    private async ReactorTask<SeriesStatus> LookAsync(SeriesStatus series)
    {
        await Reactor.Delay(ProgressLine.PauseNanos);
        return await mirror.Admin.FindAsync(series.Record.Id);
    }
}
