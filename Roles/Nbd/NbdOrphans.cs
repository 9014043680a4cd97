using System;
using System.Threading;

namespace Fastblock.Roles.Nbd;

/// <summary>Writes whose client has gone, on all cores of a server. A client that waits too long for an answer closes
/// the connection, sends everything again over another, and may then write newer data. Cores do not know of each
/// other's writes, and on one core a write may pass another that waits for room. So a new write waits until the old
/// ones that it may overlap have ended. Any thread.</summary>
internal sealed class NbdOrphans
{
    private NbdLine[] _lines = [];

    public void Add(NbdLine line)
    {
        lock (this) { Volatile.Write(ref _lines, [.. _lines, line]); }
    }

    public void Remove(NbdLine line)
    {
        lock (this) { Volatile.Write(ref _lines, Array.FindAll(_lines, other => other != line)); }
    }

    /// <summary>Returns the connections that are older than <paramref name="own"/>.</summary>
    public NbdPredecessors Before(NbdLine own, long nowNanos)
    {
        NbdLine[] lines = Volatile.Read(ref _lines);
        return new NbdPredecessors(lines.AsSpan(0, Array.IndexOf(lines, own)), nowNanos);
    }

    /// <summary>True if the client of another connection than <paramref name="own"/> has gone, and left a write behind
    /// that may overlap this one.</summary>
    /// <param name="places">Places of the new command, from <see cref="NbdLine.PlacesOf"/>.</param>
    public bool AreThere(NbdLine own, ulong places, long nowNanos, bool isWrite = true)
    {
        foreach (NbdLine line in Volatile.Read(ref _lines))
        {
            if (line != own && (isWrite || line.HoldsReads(nowNanos)) && line.IsOrphan(places, nowNanos))
            {
                return true;
            }
        }
        return false;
    }
}
