using System;
using System.Collections.Generic;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Nbd;

/// <summary>The older connections of an export, for which a connection's first change waits. The client of one may
/// have died a moment ago, and left writes in its socket that would destroy the newer data. So each must have been read
/// to its end, or have shown that its client is there.</summary>
internal sealed class NbdPredecessors
{
    private readonly List<Doubt> _doubts = [];

    public NbdPredecessors(ReadOnlySpan<NbdLine> lines)
    {
        if (Sabotage.Is(SabotageKind.UnreadWritesPassed)) { return; }
        foreach (NbdLine line in lines) { _doubts.Add(new Doubt(line)); }
    }

    /// <summary>True if none is in doubt any more. Writes that they have begun are left to
    /// <see cref="NbdOrphans.AreThere"/>.</summary>
    public bool AreCleared(long nowNanos)
    {
        if (_doubts.Count > 0) { Clear(nowNanos); }
        return _doubts.Count == 0;
    }

    private void Clear(long nowNanos) => _doubts.RemoveAll(doubt => doubt.IsCleared(nowNanos));

    private sealed class Doubt(NbdLine line)
    {
        private readonly long _answers = line.Answers;
        private long _resetDueNanos; // 0 = no answer has been sent since the doubt began

        public bool IsCleared(long nowNanos)
        {
            if (line.IsGone || !line.Stream.MayBeGone || line.IsStalledByClient(nowNanos)) { return true; }

            // Unread bytes may hide the end. But a closed socket resets the connection when it gets an answer.
            if (_resetDueNanos == 0 && line.Answers != _answers) { _resetDueNanos = nowNanos + NbdLimits.LookNanos; }
            return _resetDueNanos != 0 && nowNanos >= _resetDueNanos && !line.Stream.IsPeerGone;
        }
    }
}
