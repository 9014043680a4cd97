using System;
using System.Collections.Concurrent;
using System.Threading;

namespace Fastblock.Roles.Osd.Reports;

/// <summary>
/// Limit on the state transfers that all shards of an OSD together run in one direction. It protects the device, the
/// network and the other OSDs, which do not know about shards. May be called from any shard's reactor. <para>A shard
/// that finds no place may stand in line. A place that becomes free is reserved for the first shard in line, until that
/// shard takes it or returns it. Otherwise the shard where a state transfer has just ended would always be the first to
/// begin the next one.</para> </summary>
internal sealed class TransferSlots(int limit)
{
    private int _limit = Math.Max(1, limit);
    private readonly ConcurrentQueue<Action> _line = new();
    private int _taken;

    /// <summary>Number of places. State transfers that are under way go on when it is lowered.</summary>
    public int Limit
    {
        get => Volatile.Read(ref _limit);
        set => Volatile.Write(ref _limit, Math.Max(1, value));
    }

    /// <summary>Number of places that are taken or reserved.</summary>
    public int Taken => Volatile.Read(ref _taken);

    /// <param name="isUrgent">True if clients wait for the state transfer. These may use twice as many places.</param>
    public bool TryTake(bool isUrgent)
    {
        int most = isUrgent ? 2 * Limit : Limit;
        int taken = Volatile.Read(ref _taken);
        while (taken < most)
        {
            int found = Interlocked.CompareExchange(ref _taken, taken + 1, taken);
            if (found == taken) { return true; }
            taken = found;
        }
        return false;
    }

    /// <summary>Returns a place when a state transfer has ended, or when a shard has no use for the
    /// place that it was offered.</summary>
    public void Return()
    {
        _ = Interlocked.Decrement(ref _taken);
        if (_line.IsEmpty || !TryTake(isUrgent: false)) { return; }
        if (_line.TryDequeue(out Action? offer)) { offer(); }
        else { _ = Interlocked.Decrement(ref _taken); }
    }

    /// <summary>Stands in line for one place. If the last taken place is returned at the same moment, it is not
    /// offered. A waiting shard must therefore ask again from time to time.</summary>
    /// <param name="offer">Called once, on any shard's reactor: the place is taken for the shard that waits.</param>
    public void StandInLine(Action offer) => _line.Enqueue(offer);
}
