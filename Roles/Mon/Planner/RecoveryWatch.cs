using System.Collections.Generic;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>Finds replicas that make no progress while they are being filled, although their OSDs and the PGs' leaders
/// are alive. The cause may be a wrong address, or a network that works in one direction only. Not
/// replicated.</summary>
internal sealed class RecoveryWatch
{
    /// <summary>Time without any progress after which a copy counts as stalled: far longer than a replica waits for its
    /// turn.</summary>
    public const long StalledNanos = 600 * Units.NanosPerSecond;

    private readonly record struct Progress(long UsedBytes, ulong Applied, long SinceNanos, long Round);

    private readonly SortedDictionary<(ulong Pg, uint Osd), Progress> _replicas = [];
    private readonly SortedSet<(ulong Pg, uint Osd)> _stalled = [];
    private readonly SortedSet<uint> _osds = [];
    private long _round;

    /// <summary>Replicas that make no progress, by PG.</summary>
    public IReadOnlyCollection<(ulong Pg, uint Osd)> Stalled => _stalled;

    public bool IsStalled(ulong pg, uint osd) => _stalled.Contains((pg, osd));

    /// <summary>True if a copy to the OSD is stalled.</summary>
    public bool HasStalled(uint osd) => _osds.Contains(osd);

    public void Reset()
    {
        _replicas.Clear();
        _stalled.Clear();
        _osds.Clear();
    }

    /// <summary>Notes the bytes that a replica has while it is being filled, or the bytes that it lacks as a negative
    /// number. Less than before is no progress: the other replicas are written to meanwhile.</summary>
    public void See(ulong pg, uint osd, long usedBytes, ulong applied, long nowNanos)
    {
        bool isKnown = _replicas.TryGetValue((pg, osd), out Progress before);
        bool stands = isKnown && usedBytes <= before.UsedBytes && applied <= before.Applied;
        _replicas[(pg, osd)] = new Progress(usedBytes, applied, stands ? before.SinceNanos : nowNanos, _round);
    }

    /// <summary>Ends a round in which all replicas that are being filled have been seen.</summary>
    public void EndRound(long nowNanos)
    {
        _stalled.Clear();
        _osds.Clear();
        List<(ulong, uint)>? ended = null;
        foreach (((ulong Pg, uint Osd) replica, Progress progress) in _replicas)
        {
            if (progress.Round != _round)
            {
                // It was not seen in this round, so its time begins anew if it is seen again.
                ended ??= [];
                ended.Add(replica);
            }
            else if (nowNanos - progress.SinceNanos >= StalledNanos)
            {
                _ = _stalled.Add(replica);
                _ = _osds.Add(replica.Osd);
            }
        }
        foreach ((ulong, uint) replica in ended ?? []) { _ = _replicas.Remove(replica); }
        _round++;
    }
}
