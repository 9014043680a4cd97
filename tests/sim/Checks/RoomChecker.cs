using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Checks;

/// <summary>Watches the room of all shards. Only pending entries hold promises, and only entries that a PG needed
/// overbook a shard. A change fails for lack of room only while a map marks its pool or an OSD of it as full, or
/// after 15 s without such a mark.</summary>
internal sealed class RoomChecker(IReadOnlyList<OsdNode> osds, TroubleWatch trouble)
{
    /// <summary>The promised 15 s, less the drift of clocks and the time between two looks.</summary>
    private const long UnmarkedNanos = 14_500 * Units.NanosPerMilli;

    /// <summary>A lack of room that pauses for less is still the same one.</summary>
    private const long GapNanos = 5 * Units.NanosPerSecond;

    /// <summary>For so long after the others' trouble, entries that were sent as needed may still arrive.</summary>
    private const long NeededNanos = 3 * Units.NanosPerSecond;

    /// <summary>The shards that had room for all their entries at the last look.</summary>
    private readonly HashSet<OsdShard> _withinRoom = [];

    /// <summary>Last time at which a map marked a pool, or one of its OSDs.</summary>
    private readonly Dictionary<PoolId, long> _markedAt = [];

    private long _lackedAt = long.MinValue / 2;
    private long _lacksSince;

    private IEnumerable<OsdShard> Shards => osds.Where(osd => osd.IsStarted).SelectMany(osd => osd.Server!.Shards);

    /// <summary>True if a shard is near the end of its room.</summary>
    public bool IsTight => Shards.Any(shard => shard.Space.FreeBytes < 2 * shard.Space.ReserveBytes);

    /// <summary>Judges the shards that have become overbooked. Called after the look at the trouble.</summary>
    public void RequireNeed(long now)
    {
        OsdShard[] before = [.. _withinRoom];
        _withinRoom.Clear();
        foreach (OsdNode osd in osds.Where(osd => osd.IsStarted))
        {
            foreach (OsdShard shard in osd.Server!.Shards)
            {
                if (!shard.Objects.IsOverbooked) { _ = _withinRoom.Add(shard); }
                else if (before.Contains(shard) && !MayBeNeeded(osd, shard, now))
                {
                    throw new SimFailure($"{osd.Host.Name} is overbooked, although all its PGs could spare it; free "
                        + $"pages: {string.Join(", ", Shards.Select(one => one.Objects.Budget.Free))}");
                }
            }
        }
    }

    /// <summary>Called several times a second. A mark lasts longer.</summary>
    public void Look(long now)
    {
        foreach (OsdShard shard in Shards)
        {
            RequirePromises(shard);
            if (HasMark(shard.Map)) { NoteMarks(shard.Map, now); }
            if (!shard.Space.IsFull) { continue; }
            if (now - _lackedAt >= GapNanos) { _lacksSince = now; }
            _lackedAt = now;
        }
    }

    /// <summary>Called when a client's change has failed for lack of room.</summary>
    public void OnRefused(PoolId pool, long begunNanos, long now)
    {
        Look(now);
        // The leader's map may have lost the mark between the last look and the refusal.
        bool wasMarked = _markedAt.TryGetValue(pool, out long at) && at >= begunNanos - (250 * Units.NanosPerMilli);
        bool hasLasted = now - begunNanos >= UnmarkedNanos
            || (_lackedAt > begunNanos - GapNanos && now - _lacksSince >= UnmarkedNanos);
        if (!wasMarked && !hasLasted) { throw new SimFailure("a change has got ENOSPC, and health does not say why"); }
    }

    public static bool HasMark(ClusterMap map) =>
        map.Osds.Any(osd => osd.Up && osd.Full) || map.Pools.Any(pool => pool.IsFull);

    private void NoteMarks(ClusterMap map, long now)
    {
        foreach (PoolInfo pool in map.Pools.Where(pool => pool.IsFull)) { _markedAt[pool.Id] = now; }
        foreach (OsdInfo osd in map.Osds.Where(osd => osd.Up && osd.Full))
        {
            foreach (PgInfo pg in map.Pgs.Where(pg => pg.Has(osd.Id))) { _markedAt[pg.Id.Pool] = now; }
        }
    }

    private bool MayBeNeeded(OsdNode osd, OsdShard shard, long now) =>
        shard.Pgs.Any(pg => now - trouble.SpareSince(osd, pg.Id) < NeededNanos);

    private static void RequirePromises(OsdShard shard)
    {
        long pages = 0;
        foreach (PgReplica pg in shard.Pgs)
        {
            pages += pg.Room.PromisedPages;
            if (pg.Room.PromisedPages != 0 && pg.Group is { } group && group.Applied >= group.LastIndex)
            {
                throw new SimFailure($"pg {pg.Id} has no pending entry, but {pg.Room.PromisedPages} promised pages");
            }
        }
        if (pages != shard.Objects.Budget.Promised)
        {
            throw new SimFailure($"{shard.Objects.Budget.Promised} pages are promised, and entries have {pages}");
        }
    }
}
