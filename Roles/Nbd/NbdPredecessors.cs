using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Transport.Tcp;

namespace Fastblock.Roles.Nbd;

/// <summary>The older connections of an export, for which a connection's first change waits. The client of one may
/// have died a moment ago, and left writes in its socket that would destroy the newer data. So each must have been read
/// to its end, or have shown that its client is there.</summary>
internal sealed class NbdPredecessors
{
    private readonly List<(NbdLine Line, long SentBytes)> _doubts = [];
    private readonly long _sinceNanos;

    public NbdPredecessors(ReadOnlySpan<NbdLine> lines, long nowNanos)
    {
        _sinceNanos = nowNanos;
        if (Sabotage.Is(SabotageKind.UnreadWritesPassed)) { return; }
        foreach (NbdLine line in lines) { _doubts.Add((line, line.Stream.Progress?.SentBytes ?? 0)); }
    }

    private bool AreLeft => _doubts.Count > 0;

    /// <summary>True during a wait that is too short for a client's time-out. A client that closes its side meanwhile
    /// may still want its commands done.</summary>
    public bool IsShortWait(long nowNanos) => AreLeft && nowNanos - _sinceNanos < NbdLimits.LongPauseNanos;

    /// <summary>True if none is in doubt any more. Writes that they have begun are left to
    /// <see cref="NbdOrphans.AreThere"/>.</summary>
    public bool AreCleared(long nowNanos)
    {
        // One in doubt is enough to wait, so the kernel is not asked about the others.
        while (AreLeft && IsCleared(_doubts[^1].Line, _doubts[^1].SentBytes, nowNanos))
        {
            _doubts.RemoveAt(_doubts.Count - 1);
        }
        return !AreLeft;
    }

    private static bool IsCleared(NbdLine line, long sentBytes, long nowNanos) =>
        line.IsGone || line.IsStalledByClient(nowNanos) || (!MayHideEnd(line, sentBytes) && !line.Stream.IsPeerGone);

    /// <summary>Over TCP, the end comes behind all that the client had sent. But a closed socket acknowledges no new
    /// answer: it resets the connection.</summary>
    private static bool MayHideEnd(NbdLine line, long sentBytes) =>
        line.Stream.Progress is TcpProgress now && now.AcknowledgedBytes <= sentBytes
        && (now.HasUnread || (line.HasWrites && now.SilentNanos < NbdLimits.SilenceNanos));
}
