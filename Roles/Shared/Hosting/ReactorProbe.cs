using System;
using System.Diagnostics;
using System.Threading;
using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Shared.Hosting;

/// <summary>Shows other threads whether a reactor still runs. It is in the reactor's mailbox at most once.</summary>
internal sealed class ReactorProbe(Reactor reactor) : IRunnable
{
    private const long Answered = 0;

    private long _askedAt;

    public bool IsUnanswered => Volatile.Read(ref _askedAt) != Answered;

    /// <summary>Asks the reactor, unless a question is open.</summary>
    /// <returns>The age of that question.</returns>
    public TimeSpan Ask()
    {
        long asked = Interlocked.CompareExchange(ref _askedAt, Stopwatch.GetTimestamp(), Answered);
        if (asked != Answered) { return Stopwatch.GetElapsedTime(asked); }
        reactor.Post(this);
        return TimeSpan.Zero;
    }

    public void Run() => Volatile.Write(ref _askedAt, Answered);
}
