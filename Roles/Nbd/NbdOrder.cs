using System;
using System.Threading;
using Fastblock.Native.Reactor;
using Fastblock.Net.Streams;

namespace Fastblock.Roles.Nbd;

/// <summary>Numbers the commands of all connections to an export as they arrive, on any core. It keeps the ranges of
/// the recent commands, and of each connection's writes in flight. <see cref="NbdLine"/> decides with them. The lock is
/// never held during a system call.</summary>
internal sealed class NbdOrder
{
    private readonly Lock _lock = new();
    private NbdLine[] _lines = [];
    private NbdRanges? _recent; // a ring by number, tagged with the line's id; made for the second connection
    private long _next = 1;
    private long _lastId;

    /// <summary>Number that the next command gets.</summary>
    public long Next => Volatile.Read(ref _next);

    public ReadOnlySpan<NbdLine> Lines => Volatile.Read(ref _lines);

    public NbdLine Join(IByteStream stream, Reactor reactor)
    {
        lock (_lock)
        {
            if (_lines.Length > 0) { _recent ??= new NbdRanges(NbdLimits.RecentCommands); }
            NbdLine line = new(this, ++_lastId, new NbdPresence(stream, reactor, _next));
            Volatile.Write(ref _lines, [.. _lines, line]);
            return line;
        }
    }

    public void Leave(NbdLine line)
    {
        lock (_lock) { Volatile.Write(ref _lines, Array.FindAll(_lines, other => other != line)); }
    }

    /// <summary>Records a command, and returns its number. A write is in flight until <see cref="EndWrite"/>.</summary>
    public long Enter(NbdLine line, NbdRange range, bool isWrite)
    {
        lock (_lock)
        {
            long number = _next;
            _recent?.Set(IndexOf(number), range, line.Id);
            if (isWrite) { line.Writes.Set(line.WriteCount++, range, number); }
            line.Presence.OnOwnCommand(number);
            Volatile.Write(ref _next, number + 1);
            return number;
        }
    }

    public void EndWrite(NbdLine line, long number)
    {
        lock (_lock)
        {
            int index = line.Writes.Tags.AsSpan(0, line.WriteCount).IndexOf(number);
            line.Writes.Copy(from: --line.WriteCount, to: index);
        }
    }

    /// <summary>Returns another connection that has an earlier write to the range in flight, and whose client has not
    /// been seen since the command of this number arrived. Returns null if there is none.</summary>
    public NbdLine? FindEarlierWriter(NbdLine own, NbdRange range, long number)
    {
        if (Lines.Length == 1) { return null; }
        lock (_lock)
        {
            foreach (NbdLine line in _lines)
            {
                if (line == own || line.Presence.Seen > number) { continue; }
                for (int at = 0; (at = line.Writes.Find(range, at, line.WriteCount)) >= 0; at++)
                {
                    if (line.Writes.Tags[at] < number) { return line; }
                }
            }
            return null;
        }
    }

    /// <summary>True if another connection has used the range between the last time that the own client was seen and
    /// the command of this number, or if some of those commands are forgotten.</summary>
    public bool MayBeUsedByOthers(NbdLine own, NbdRange range, long number)
    {
        long from = own.Presence.Seen;
        if (from >= number) { return false; }
        lock (_lock)
        {
            if (from < _next - NbdLimits.RecentCommands) { return true; }
            while (from < number)
            {
                int at = IndexOf(from), end = (int)Math.Min(NbdLimits.RecentCommands, at + number - from);
                from += end - at;
                for (; (at = _recent!.Find(range, at, end)) >= 0; at++)
                {
                    if (_recent.Tags[at] != own.Id) { return true; }
                }
            }
            return false;
        }
    }

    private static int IndexOf(long number) => (int)(number % NbdLimits.RecentCommands);
}
