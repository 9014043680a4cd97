using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Raft.Host.Records;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Log;

namespace Fastblock.Roles.Osd.Shard;

/// <summary>
/// Replicas that cannot be opened: damage took the only live copy of a small record that describes the log's group. All
/// other PGs continue. The remains may be the last copy of some data, so they stay as they are. The replica takes no
/// part and is reported as lost. It is deleted when a map newer than this process shows that its PG no longer needs it,
/// or when a new replica takes its place (<see cref="TryClear"/>).
/// </summary>
internal sealed partial class OsdShard
{
    private readonly SortedSet<PgId> _unopened = [];

    private void FindUnopened()
    {
        foreach (PgId id in SharedLog.Groups)
        {
            if (TryGetMeta(id, out _) && Host.IsStored(id)) { continue; }
            _ = _unopened.Add(id);
            Reached.Mark("osd: replica without its records kept");
            Log.Error(
                $"pg {id}: the log lost the record that says what it is; the replica takes no part any more, and is "
                    + $"kept until its PG has let it go");
        }
    }

    /// <summary>True if the objects of a replica are here, but the log knows no such group. The group of an idle PG has
    /// no entries, so damage to one record takes all of it.</summary>
    private bool HasObjectsWithoutLog(PgId id) =>
        _leftovers.ContainsKey(id) && Objects.HasGroup(id) && !Sabotage.Is(SabotageKind.ObjectsWithoutLogIgnored);

    /// <summary>Returns the incarnation of a replica that cannot be opened; null if nothing is left that its PG could
    /// continue from.</summary>
    private ulong? IncarnationOfRemains(PgId id)
    {
        if (_unopened.Contains(id) && SharedLog.TryGetGroup(id, out LogGroupInfo left)) { return left.Incarnation; }
        if (!HasObjectsWithoutLog(id) || !Map.TryGetPg(id, out PgInfo? info)) { return null; }
        PgRecovery? pending = info.Recovery is { IsPending: true } ? info.Recovery : null;
        // Unless the PG counts on this member, the objects are those of a replica that was being removed.
        bool isCounted = pending is null ? _lost.Contains(id) || ListedAside(info) is not null
            : pending.From == OwnMember || PgMembership.Contains(pending.Left, OwnMember);
        ulong incarnation = pending?.FromIncarnation ?? info.Incarnation;
        bool isOlder = Kv.TryGet(GroupRecords.ConfigKey(id), out ReadOnlySpan<byte> config)
            && GroupRecords.TryDecodeConfig(config, out ulong stored, out _, out _) && stored < incarnation;
        return isCounted && !isOlder ? incarnation : null;
    }

    private bool TryGetMeta(PgId id, out PgMeta meta)
    {
        Span<byte> key = stackalloc byte[PgKeys.StateBytes];
        PgKeys.Meta(id, key);
        meta = default;
        return Kv.TryGet(key, out ReadOnlySpan<byte> bytes) && PgMeta.TryRead(bytes, out meta);
    }

    /// <summary>Removes the unopened replicas that their PGs no longer need, and reports the others. Called with each
    /// report.</summary>
    private void ReportUnopened(List<PgStat> stats)
    {
        foreach (PgId id in _leftovers.Keys)
        {
            if (!_lost.Contains(id) && IncarnationOfRemains(id) is not null) { stats.Add(LostStat(id)); }
        }
        if (_unopened.Count == 0) { return; }
        foreach (PgId id in new List<PgId>(_unopened))
        {
            if (IsLetGo(id) && TryRemoveUnopened(id))
            {
                _removedPgs.Add(id);
                // Records whose removal finds no room now are found and dropped at the next start.
                _ = TryDropLeftovers(id);
                Log.Info($"pg {id}: its PG has let it go; what was left of the replica is removed");
            }
            else if (!_lost.Contains(id)) { stats.Add(LostStat(id)); }
        }
    }

    /// <summary>True if the PG no longer needs the replica. The records of the map that the replica followed are
    /// unknown, but none was newer than the one that records this boot.</summary>
    private bool IsLetGo(PgId id)
    {
        if (_boots == 0 || !Map.TryGetOsd(Identity.Id, out OsdInfo? self) || self.Boots < _boots) { return false; }
        if (!Map.TryGetPg(id, out PgInfo? info)) { return true; }
        if (info.Recovery is { IsPending: true } || info.IsUnconfirmed || ListedAside(info) is not null)
        {
            return false;
        }
        return !info.Has(Identity.Id, Identity.Device)
            || (SharedLog.TryGetGroup(id, out LogGroupInfo group) && group.Incarnation < info.Incarnation);
    }

    /// <summary>Finds this OSD among the diverged and restored replicas that a PG has not given up. The damage may
    /// have taken the replica's own mark.</summary>
    private DivergedReplica? ListedAside(PgInfo info)
    {
        foreach (DivergedReplica replica in Sabotage.Is(SabotageKind.ListedRemainsDeleted) ? [] : info.Diverged)
        {
            if (!replica.IsDiscarded && replica.Member == OwnMember) { return replica; }
        }
        return null;
    }

    /// <summary>Opens the remains again if the PG has nothing else. The map then supplies
    /// what the lost records said.</summary>
    /// <returns>False if this is no such replica.</returns>
    private bool TryRevive(PgInfo info)
    {
        bool isWanted = info.Recovery is { IsPending: true, IsDamaged: true } recovery && recovery.From == OwnMember;
        // Without a log, only a fresh map proves that this recovery has not happened already.
        bool isHere = _unopened.Contains(info.Id) || (HasObjectsWithoutLog(info.Id) && HearsOfOwnBoot);
        if (!isWanted || !isHere) { return false; }
        if (!Map.TryGetPool(info.Id.Pool, out PoolInfo? pool)
            || !Host.TryRestoreRecords(info.Id, info.Recovery!.FromIncarnation, out StoredGroup? stored))
        {
            RetrySoon(info.Id);
            return true;
        }
        _ = _leftovers.Remove(info.Id);
        _ = _unopened.Add(info.Id); // it has a log now
        Span<byte> key = stackalloc byte[PgKeys.StateBytes];
        PgKeys.Meta(info.Id, key);
        Span<byte> meta = stackalloc byte[PgMeta.SizeBytes];
        new PgMeta { BlocksPerObject = (uint)(pool.ObjectBytes / Units.BlockBytes) }.Write(meta);
        _metaBatch.Clear();
        _ = _metaBatch.TryPut(key, meta);
        if (Kv.Commit(_metaBatch, null, out _) != Errno.None)
        {
            RetrySoon(info.Id);
            return true;
        }
        if (OpenGroup(stored) is { } wrong)
        {
            Log.Error($"pg {info.Id}: nothing of this replica can be saved: {wrong}");
            return true;
        }
        Reached.Mark("osd: replica without its records opened again");
        _ = _unopened.Remove(info.Id);
        _ = _lost.Remove(info.Id);
        TakeOver(info);
        return true;
    }

    /// <returns>False if the log has no room now.</returns>
    private bool TryRemoveUnopened(PgId id)
    {
        if (!_unopened.Contains(id)) { return true; }
        if (Host.RemoveGroup(id, null) != Errno.None) { return false; }
        return _unopened.Remove(id);
    }
}
