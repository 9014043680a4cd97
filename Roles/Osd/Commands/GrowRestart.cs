using System;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Osd.Commands;

/// <summary>Decides whether an OSD may restart for <c>osd grow</c>. The check reads files, which can hang. So it runs
/// on one thread of its own, for which neither a reactor nor the end of the OSD waits.</summary>
/// <param name="whyNot">Returns null if a new start would bring this OSD back.</param>
internal sealed class GrowRestart(Func<string?> whyNot)
{
    /// <summary>Shorter than the command's wait, after which its check that the OSD may stop is stale.</summary>
    private const long CheckNanos = 4 * Units.NanosPerSecond;

    private const string Hangs = "its configuration file or the folder of its device does not answer: see 'dmesg' on "
        + "its host, and try again";

    private int _isChecking;

    /// <summary>Runs on any reactor.</summary>
    /// <returns>Null if the OSD may restart now.</returns>
    public async ReactorTask<string?> WhyNotAsync(Reactor reactor)
    {
        long deadline = reactor.Clock.NowNanos + CheckNanos;
        while (Interlocked.Exchange(ref _isChecking, 1) == 1)
        {
            if (!await IsInTimeAsync(reactor, deadline)) { return Hangs; }
        }
        string? why = null;
        Thread check = new(() =>
        {
            CoreSet.FreeThisThread();
            why = whyNot();
            Volatile.Write(ref _isChecking, 0);
        })
        { Name = "grow", IsBackground = true };
        try { check.Start(); }
        catch (OutOfMemoryException)
        {
            Volatile.Write(ref _isChecking, 0);
            return "it cannot start a thread: raise its limit on tasks or memory";
        }
        do
        {
            if (!await IsInTimeAsync(reactor, deadline)) { return Hangs; }
        }
        while (check.IsAlive);
        return why;
    }

    /// <summary>Waits a moment.</summary>
    private static async ReactorTask<bool> IsInTimeAsync(Reactor reactor, long deadlineNanos)
    {
        await reactor.Delay(Units.NanosPerMilli);
        return reactor.Clock.NowNanos < deadlineNanos;
    }
}
