using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.State;

/// <summary>The statistics of all <see cref="OsdReport.Pgs"/>, by PG. Each tick asks several times for the role of
/// every replica. Here the roles of one PG lie together, so that costs one cache miss instead of nine.</summary>
internal sealed class ReplicaStats
{
    /// <summary>No array is empty. Looked up only.</summary>
    private readonly Dictionary<ulong, Replica[]> _pgs = [];

    /// <summary>Number of replicas.</summary>
    public int Count { get; private set; }

    public void Clear()
    {
        _pgs.Clear();
        Count = 0;
    }

    /// <returns>The default if the OSD has reported no replica of this incarnation.</returns>
    public Replica Find(PgInfo pg, OsdId osd)
    {
        Replica[] all = _pgs.GetValueOrDefault(pg.Id.Value) ?? [];
        int at = IndexOf(all, osd);
        return at >= 0 && all[at].Incarnation == pg.Incarnation ? all[at] : default;
    }

    /// <param name="stat">Its role and incarnation must not change afterwards.</param>
    public void Set(OsdId osd, PgStat stat)
    {
        Replica[] all = _pgs.GetValueOrDefault(stat.Pg) ?? [];
        Replica replica = new(osd, stat.Role, stat.Incarnation, stat);
        if (IndexOf(all, osd) is >= 0 and int at)
        {
            all[at] = replica;
            return;
        }
        _pgs[stat.Pg] = [.. all, replica];
        Count++;
    }

    public void Remove(OsdId osd, ulong pg)
    {
        Replica[] all = _pgs.GetValueOrDefault(pg) ?? [];
        if (IndexOf(all, osd) is not (>= 0 and int at)) { return; }
        if (all.Length == 1) { _ = _pgs.Remove(pg); }
        else { _pgs[pg] = [.. all.AsSpan(0, at), .. all.AsSpan(at + 1)]; }
        Count--;
    }

    private static int IndexOf(Replica[] all, OsdId osd)
    {
        for (int i = 0; i < all.Length; i++)
        {
            if (all[i].Osd == osd) { return i; }
        }
        return -1;
    }

    internal readonly record struct Replica(OsdId Osd, PgRole Role, ulong Incarnation, PgStat? Stat);
}
