using System;
using System.Collections.Generic;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Net.Transport.Rdma;

/// <summary>The peers with which RDMA has failed: for the log, for health, and for the pause before the next
/// attempt.</summary>
internal sealed class RdmaTroubles(Reactor reactor, RdmaOptions options, RdmaCounters counters, Log log)
{
    /// <summary>Maximum number of peers. A further one takes the place of the oldest.</summary>
    private const int MaxPeers = 1024;

    /// <summary>Maximum number of different causes that are logged for a peer until RDMA works again.</summary>
    private const int MaxCauses = 4;

    /// <summary>Time in which a further cause counts as a consequence of the first, and is not logged.</summary>
    private const long OneLineNanos = 60 * Units.NanosPerSecond;

    /// <summary>Longest pauses, as multiples of the first. An attempt costs little, but a lane that fails in use takes
    /// its connection along.</summary>
    private const int LongestPause = 30, LongestPauseAfterUse = 600;

    /// <summary>Time after which a failure is forgotten by health, and by a lane that works.</summary>
    private const long MemoryNanos = 30 * Units.NanosPerSecond;

    private readonly Lock _lock = new();
    private readonly List<Trouble> _peers = [];

    /// <param name="isRequired">True if the peer's I/O waits.</param>
    /// <param name="wasInUse">True if a lane has failed that carried frames.</param>
    public void Note(string peer, string cause, bool isRequired, bool wasInUse)
    {
        counters.Failures++;
        long now = reactor.NowNanos;
        Trouble? trouble = Find(peer);
        bool isAsBefore = trouble?.IsRequired == isRequired;
        lock (_lock)
        {
            if (trouble is null)
            {
                if (_peers.Count == MaxPeers) { _peers.RemoveAt(0); }
                _peers.Add(trouble = new Trouble(peer));
            }
            if (trouble.Causes.Count == 0 && now - trouble.NotedNanos > MemoryNanos) { trouble.FailuresInUse = 0; }
            (trouble.Cause, trouble.IsRequired, trouble.NotedNanos) = (cause, isRequired, now);
        }
        if (now >= trouble.NextNanos || (wasInUse && now >= trouble.RestsUntilNanos)) // once for all its connections
        {
            trouble.NextNanos = now + BackOff.After(wasInUse ? trouble.FailuresInUse++ : trouble.Failures++,
                options.RetryNanos, options.RetryNanos * (wasInUse ? LongestPauseAfterUse : LongestPause));
            if (wasInUse) { trouble.RestsUntilNanos = trouble.NextNanos; }
        }
        if (trouble.Causes.Count == MaxCauses || trouble.Causes.Contains(cause)
            || (trouble.Causes.Count > 0 && isAsBefore && now - trouble.LoggedNanos < OneLineNanos))
        {
            return;
        }
        trouble.Causes.Add(cause);
        trouble.LoggedNanos = now;
        if (isRequired) { log.Warn($"I/O waits, since RDMA is required and does not work with {peer}: {cause}"); }
        else { log.Warn($"I/O goes over TCP, since RDMA does not work with {peer}: {cause}"); }
    }

    public void NoteSuccess(string peer)
    {
        if (Find(peer) is not { Causes.Count: > 0 } trouble) { return; }
        lock (_lock) { (trouble.IsRequired, trouble.NotedNanos) = (false, reactor.NowNanos); }
        trouble.Causes.Clear();
        trouble.Failures = 0;
        log.Info($"RDMA works with {peer} again");
    }

    /// <summary>Returns the earliest time for an attempt with a peer.</summary>
    public long NextAttemptNanos(string peer) => Find(peer)?.NextNanos ?? 0;

    /// <summary>Returns the cause for which a lane has failed in use a moment ago; null = none has.</summary>
    public string? WhyResting(string peer) =>
        Find(peer) is { } trouble && reactor.NowNanos < trouble.RestsUntilNanos ? trouble.Cause : null;

    /// <summary>Adds a line with peer and cause for each peer whose I/O waits; from any thread.</summary>
    public void ListWaiting(ICollection<string> lines, int most)
    {
        long now = reactor.Clock.NowNanos;
        lock (_lock)
        {
            foreach (Trouble trouble in _peers)
            {
                if (!trouble.IsRequired || now - trouble.NotedNanos > MemoryNanos) { continue; }
                string line = $"{trouble.Peer}: {trouble.Cause}";
                if (lines.Count < most && !lines.Contains(line)) { lines.Add(line); }
            }
        }
    }

    private Trouble? Find(string peer) => _peers.Find(one => string.Equals(one.Peer, peer, StringComparison.Ordinal));

    private sealed class Trouble(string peer)
    {
        /// <summary>Causes that are in the log; none = RDMA works again.</summary>
        public readonly List<string> Causes = [];
        public string Cause = "";
        public bool IsRequired;
        public long NotedNanos, LoggedNanos, NextNanos, RestsUntilNanos;
        public int Failures, FailuresInUse;

        public string Peer => peer;
    }
}
