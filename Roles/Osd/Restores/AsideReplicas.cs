using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Kv;

namespace Fastblock.Roles.Osd.Restores;

/// <summary>Sets replicas of a shard aside: they stay whole, and never take part in their incarnation again. A
/// restored one is deleted when its PG has let it go. A diverged one stays until the operator decides.</summary>
internal sealed class AsideReplicas(PgShard shard, Log log)
{
    private readonly List<PgReplica> _unsaved = [];
    private readonly KvBatch _batch = new();

    /// <summary>Sets the replicas aside again that were so before the start.</summary>
    public void Recall()
    {
        Span<byte> key = stackalloc byte[PgKeys.StateBytes];
        foreach (PgReplica pg in shard.Pgs)
        {
            PgKeys.Aside(pg.Id, key);
            if (!shard.Kv.TryGet(key, out ReadOnlySpan<byte> value) || !AsideRecord.TryRead(value, out AsideRecord mark)
                || mark.Incarnation != pg.Group!.Config.Incarnation)
            {
                continue;
            }
            pg.Aside = mark;
            pg.Group.Suspend();
        }
    }

    /// <summary>Sets all replicas aside, because the device is an old copy.</summary>
    public void SetAllRestored()
    {
        foreach (PgReplica pg in shard.Pgs)
        {
            if (pg.Aside.Reason is not PgAside.None) { continue; }
            pg.MayGo = false; // the machine may have been reverted with its memory
            Set(pg, PgAside.Restored);
        }
    }

    /// <summary>Keeps a replica that has moved away like one on an old copy, until its PG is known to work.</summary>
    public void SetStale(PgReplica pg)
    {
        Reached.Mark("osd: stale replica kept");
        Set(pg, PgAside.Restored);
    }

    /// <summary>Sets a replica aside whose group has gone on without something that it has.</summary>
    public void SetDiverged(PgReplica pg)
    {
        if (pg.Aside.Reason is not PgAside.None) { return; }
        Reached.Mark("osd: diverged replica kept");
        log.Error(
            $"pg {pg.Id}: its other replicas have gone on from old copies, without writes that this one has; it is "
                + $"kept and takes no part: see 'fastblock pg recover {pg.Id}'");
        Set(pg, Sabotage.Is(SabotageKind.DivergedReplicaDeleted) ? PgAside.Restored : PgAside.Diverged);
    }

    /// <summary>Sets a replica aside whose group may have gone on from copies that a recovered map has left.</summary>
    public void SetRival(PgReplica pg)
    {
        Reached.Mark("osd: replica of a rival group kept");
        log.Error(
            $"pg {pg.Id}: it may have gone on here from old copies, but the recovered map has left it; "
                + $"this replica is kept and takes no part: see 'fastblock pg recover {pg.Id}'");
        Set(pg, PgAside.Diverged);
    }

    /// <summary>Lets a replica go that the map lists as given up.</summary>
    public void TakeDiscard(PgReplica pg, PgInfo info)
    {
        if (pg.Aside.Reason is PgAside.None) { return; }
        foreach (DivergedReplica replica in info.Diverged)
        {
            if (!replica.IsDiscarded || replica.Id != pg.Aside.Id) { continue; }
            pg.MayGo = true;
            if (pg.Aside.Reason is not PgAside.Diverged) { continue; }
            Reached.Mark("osd: diverged replica given up");
            Set(pg, PgAside.Restored);
        }
    }

    /// <summary>Logs the marks for which the log had no room.</summary>
    /// <returns>False if it still has none.</returns>
    public bool TrySave()
    {
        Span<byte> key = stackalloc byte[PgKeys.StateBytes];
        Span<byte> value = stackalloc byte[AsideRecord.SizeBytes];
        for (; _unsaved.Count > 0; _unsaved.RemoveAt(_unsaved.Count - 1))
        {
            PgReplica pg = _unsaved[^1];
            if (!shard.TryGetPg(pg.Id, out PgReplica? present) || present != pg) { continue; }
            PgKeys.Aside(pg.Id, key);
            pg.Aside.Write(value);
            _batch.Clear();
            _ = _batch.TryPut(key, value);
            if (shard.Kv.Commit(_batch, null, out _) != Errno.None) { return false; }
        }
        return true;
    }

    private void Set(PgReplica pg, PgAside reason)
    {
        pg.Aside = new AsideRecord(reason, pg.Group!.Config.Incarnation, shard.Reactor.Prng.Next());
        _unsaved.Add(pg);
        _ = TrySave();
        pg.Group.Suspend();
        shard.ReportSoon();
    }
}
