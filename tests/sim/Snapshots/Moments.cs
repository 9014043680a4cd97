using System;
using System.Collections.Generic;
using System.Linq;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>The moments of a command that fit all that it has shown so far. Moment m lies just after tick m. A value
/// fits if its change had begun by then, and no later change had been answered.</summary>
internal sealed class Moments(long begun, long ended)
{
    private List<(long From, long To)> _left = [(begun, ended)];

    /// <summary>Keeps the moments at which a place may have had a value.</summary>
    /// <param name="changes">All changes of the place, in the order in which they began.</param>
    /// <returns>Null, or the reason why no moment is left.</returns>
    public string? Narrow(List<VolumeChange> changes, long value)
    {
        List<(long From, long To)> left = [];
        long covered = 0;
        for (int i = 0; i < changes.Count && changes[i].Begun < ended; i++)
        {
            if (changes[i].Value != value || changes[i].IsVoid) { continue; }
            long first = Math.Max(covered, changes[i].Begun), end = ReplacedAt(changes, i);
            foreach ((long from, long to) in _left)
            {
                (long From, long To) both = (Math.Max(first, from), Math.Min(end, to));
                if (both.From < both.To) { left.Add(both); }
            }
            covered = Math.Max(covered, end);
        }
        if (left.Count == 0)
        {
            return $"{value} fits no moment of {string.Join(" ", _left)} within {begun}..{ended}; last changes: "
                + string.Join(", ", changes.Where(change => change.Begun < ended).TakeLast(5));
        }
        _left = left;
        return null;
    }

    private static long ReplacedAt(List<VolumeChange> changes, int index)
    {
        long end = long.MaxValue;
        for (int i = index + 1; i < changes.Count && changes[i].Begun < end; i++)
        {
            if (changes[index].Precedes(changes[i])) { end = Math.Min(end, changes[i].Answered); }
        }
        return end;
    }
}
