using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Raft.Host.Records;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Pg.Splits;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Kv;

namespace Fastblock.Roles.Osd.Shard;

/// <summary>Applies the cluster map to a shard: creates replicas of new PGs, passes on the addresses of peers, drops
/// deleted pools and images. The map only proposes: the logs of a PG's replicas determine what they really
/// are.</summary>
internal sealed partial class OsdShard
{
    /// <summary>The cluster's record as this shard has stored it. It counts until the first map comes.</summary>
    private ClusterInfo? _recalledCluster;

    /// <summary>Number of PGs handled in one iteration: making a replica takes tens of microseconds.</summary>
    private const int SettledAtOnce = 8;

    private static readonly MapDelta Everything = new() { Full = true };

    /// <summary>PGs whose record in the map must be checked.</summary>
    private readonly SortedSet<PgId> _toSettle = [];

    /// <summary>PGs for which the shard has not done what the map says, or cannot decide yet. They are checked again
    /// with the map's next change, or soon if only room was missing.</summary>
    private readonly SortedSet<PgId> _unsettled = [];

    /// <summary>PGs that have data here but no log, with the epoch that they followed; 0 = unknown.</summary>
    private readonly SortedDictionary<PgId, ulong> _leftovers = [];

    private readonly KvBatch _metaBatch = new();
    private StoredDeals? _deals;

    private StoredDeals Deals => _deals ??= new StoredDeals(this);

    /// <summary>The map's last record of this OSD before the restart; null if none was stored.</summary>
    public OsdInfo? LastSelf { get; private set; }

    /// <summary>The monitors at that time. Those in the settings may all have been replaced since.</summary>
    public IReadOnlyList<MonInfo> LastMons { get; private set; } = [];

    /// <summary>Called when the mirror has moved on and anything may have changed.</summary>
    public void OnMapChanged() => OnMapChanged(Everything);

    /// <summary>Called when the mirror has moved on. Checks only what has changed: a map may name thousands of PGs,
    /// every opened image changes it, and clients wait meanwhile.</summary>
    public void OnMapChanged(MapDelta delta)
    {
        Deals.OnMapChanged(delta);
        TellPeers(delta);
        Host.FollowDirectory();
        if (delta.Full || delta.Cluster) { Host.DropTooOldPeers(); }
        MapCopy?.OnMapChanged(delta);
        if (Keys is not null && (delta.Full || delta.Cluster || delta.Clients.Count > 0)) { RecheckClients(); }
        Gates.OnMapChanged(delta);
        Snapshots.OnMapChanged(delta);
        bool mayFree = TakeUnfreed(delta);
        SuspendWhenRemoved();
        foreach (PgId id in delta.Pgs) { NoteChanged(id); }
        if (delta.Full)
        {
            foreach (PgInfo info in Map.Pgs) { NoteChanged(info.Id); }
            foreach (PgReplica pg in Replicas.Values) { _ = _toSettle.Add(pg.Id); }
        }
        SettleAgain();
        if (!mayFree) { return; }
        foreach (PgReplica pg in Replicas.Values)
        {
            pg.Images.ForgetPurged();
            pg.Images.ProposePurges();
        }
    }

    /// <summary>Notes a changed PG if it concerns this shard.</summary>
    private void NoteChanged(PgId id)
    {
        bool isOurs = Map.TryGetPg(id, out PgInfo? info) && info.Has(Identity.Id, Identity.Device) && IsDealtHere(info);
        if (isOurs || Replicas.ContainsKey(id) || _lost.Contains(id)) { _ = _toSettle.Add(id); }
    }

    /// <summary>True if this is the PG's shard. Deals do not hold for an OSD that was removed.</summary>
    private bool IsDealtHere(PgInfo info) => Map.ShardOf(info, Identity.Id) == Index
        && (Map.TryGetOsd(Identity.Id, out _) || !Map.TryGetPool(info.Id.Pool, out PoolInfo? pool)
            || pool.Deals is null);

    /// <summary>Checks unsettled PGs again after a change that may help them.</summary>
    private void SettleAgain()
    {
        _toSettle.UnionWith(_unsettled);
        _unsettled.Clear();
        SettlePgs();
        DropLeftovers();
    }

    /// <summary>Does what the map says for the next PGs. The others follow in later iterations.</summary>
    private void SettlePgs()
    {
        for (int left = SettledAtOnce; left > 0 && _toSettle.Count > 0; left--)
        {
            PgId id = _toSettle.Min;
            _ = _toSettle.Remove(id);
            if (!Map.TryGetPg(id, out PgInfo? info)) { LeaveDeleted(id); }
            else if (info.Has(Identity.Id, Identity.Device)) { TakeOver(info); }
            else { Leave(info); }
            if (Replicas.TryGetValue(id, out PgReplica? pg)) { pg.Splits.Tend(); }
        }
        NoteEpochs();
        if (_toSettle.Count > 0) { Reactor.Arm(_settleOn, Reactor.NowNanos); }
    }

    private void TellPeers(MapDelta delta)
    {
        if ((delta.Full || delta.Cluster) && Map.Cluster is { } cluster)
        {
            Remember(OsdKeys.Cluster, cluster.ToBytes());
            Host.SetElectionTimeout(cluster.ElectionMillis * Units.NanosPerMilli);
        }
        foreach (OsdId id in delta.Osds)
        {
            if (Map.TryGetOsd(id, out OsdInfo? osd)) { TellPeer(osd); }
        }
        if (delta.Full)
        {
            foreach (OsdInfo osd in Map.Osds) { TellPeer(osd); }
        }
        if (delta.Full || delta.Osds.Exists(id => !Map.TryGetOsd(id, out _))) { ForgetRemovedPeers(delta); }
    }

    private void TellPeer(OsdInfo osd)
    {
        if (osd.ClusterAddress is null) { return; }
        RememberPeer(osd);
        Host.SetPeerAddress(new NodeId(osd.Id.Value), osd.ClusterAddress, osd.Device, osd.Shards);
    }

    /// <summary>Stores a peer's address on the device. After a power cut, PGs then find their peers
    /// even if no monitor answers.</summary>
    private void RememberPeer(OsdInfo osd)
    {
        Span<byte> key = stackalloc byte[OsdKeys.PeerBytes];
        OsdKeys.Peer(osd.Id, key);
        Remember(key, osd.ToBytes());
    }

    /// <summary>Forgets peers that were removed. A peer missing from a full map may only be too new for it. Ids ascend,
    /// so a map that knows a later id proves the removal.</summary>
    private void ForgetRemovedPeers(MapDelta delta)
    {
        _metaBatch.Clear();
        KvScan scan = Kv.Scan(OsdKeys.PeerPrefix);
        while (scan.Next())
        {
            if (!OsdKeys.TryReadPeer(scan.Key, out OsdId id) || Map.TryGetOsd(id, out _)) { continue; }
            bool isRemoved = delta.Osds.Contains(id) || (Map.Osds.Count > 0 && id.Value < Map.Osds[^1].Id.Value);
            if (isRemoved && !_metaBatch.TryDelete(scan.Key)) { break; }
        }
        // Records that do not fit, or are refused, are dropped with the map after the next start.
        if (_metaBatch.Count > 0) { _ = Kv.Commit(_metaBatch, null, out _); }
    }

    private void Remember(ReadOnlySpan<byte> key, byte[] bytes)
    {
        if (Kv.TryGet(key, out ReadOnlySpan<byte> stored) && stored.SequenceEqual(bytes)) { return; }
        _metaBatch.Clear();
        // The record is only a convenience: if it is lost or refused, the next change or start writes it again.
        _ = _metaBatch.TryPut(key, bytes);
        _ = Kv.Commit(_metaBatch, null, out _);
    }

    private void RecallPeers()
    {
        if (Kv.TryGet(OsdKeys.Cluster, out ReadOnlySpan<byte> stored)
            && ClusterInfo.TryRead(stored, default, out ClusterInfo cluster))
        {
            _recalledCluster = cluster;
            LastMons = cluster.Mons;
            Host.SetElectionTimeout(cluster.ElectionMillis * Units.NanosPerMilli);
        }
        KvScan scan = Kv.Scan(OsdKeys.PeerPrefix);
        while (scan.Next())
        {
            if (!OsdInfo.TryRead(scan.Value, default, out OsdInfo osd) || osd.ClusterAddress is null) { continue; }
            if (osd.Id == Identity.Id) { LastSelf = osd; }
            else
            {
                Host.SetPeerAddress(new NodeId(osd.Id.Value), osd.ClusterAddress, osd.Device, osd.Shards);
            }
        }
        Deals.Recall();
        Host.FollowDirectory();
    }

    private void Create(PgInfo info)
    {
        _ = _lost.Remove(info.Id);
        PgReplica? pg = TryClear(info.Id) ? TryBegin(info) : null;
        if (pg is null)
        {
            RetrySoon(info.Id);
            return;
        }
        GroupMember[] voters = new GroupMember[info.Members.Count];
        for (int i = 0; i < voters.Length; i++)
        {
            voters[i] = new GroupMember(new NodeId(info.Members[i].Osd.Value), info.Members[i].Device);
        }
        GroupConfig config = new()
        {
            Incarnation = info.Incarnation,
            Voters = voters,
            Preferred = new NodeId(info.PreferredLeader.Value),
        };
        Errno status = Host.CreateGroup(info.Id, config, pg, new CreationWaiter(pg), out RaftGroup? group);
        if (status != Errno.None)
        {
            Log.Warn($"pg {info.Id}: cannot be created now ({ErrnoText.Of(status)}), will be tried again");
            RetrySoon(info.Id);
            return;
        }
        pg.Group = group;
        Replicas.Add(info.Id, pg);
    }

    /// <summary>Begins a new replica with the record about its PG. Both use one log, so that the record is durable
    /// before the group that it describes.</summary>
    /// <returns>The replica, still without its group. Null if the log has no room now, or if the map
    /// does not know the pool yet.</returns>
    private PgReplica? TryBegin(PgInfo info)
    {
        if (!Map.TryGetPool(info.Id.Pool, out PoolInfo? pool)) { return null; }
        ForkRecord depth = new(Sabotage.Is(SabotageKind.JoinerForks) ? 0 : info.Depth);
        int blocks = pool.ObjectBytes / Units.BlockBytes;
        Span<byte> key = stackalloc byte[PgKeys.StateBytes];
        PgKeys.Meta(info.Id, key);
        Span<byte> meta = stackalloc byte[PgMeta.SizeBytes];
        new PgMeta { BlocksPerObject = (uint)blocks, FollowedEpoch = info.Changed.Value }.Write(meta);
        _metaBatch.Clear();
        _ = _metaBatch.TryPut(key, meta);
        if (depth != default) { depth.AddTo(_metaBatch, info.Id); }
        if (Kv.Commit(_metaBatch, null, out _) != Errno.None) { return null; }
        PgReplica pg = new(this, info.Id, blocks) { Info = info, FollowedEpoch = info.Changed.Value };
        pg.Splits.Load(depth);
        return pg;
    }

    public override Errno ClearForFork(PgId child) => SharedLog.TryGetGroup(child, out _) || HasObjectsWithoutLog(child)
        ? Errno.Exists : TryClear(child) ? Errno.None : Errno.Again;

    public override PgReplica OpenFork(StoredGroup child)
    {
        string? wrong = OpenGroup(child);
        Invariant.Require(wrong is null);
        _ = _lost.Remove(child.Id);
        return Replicas.GetValueOrDefault(child.Id)!;
    }

    public override void OnForked(PgReplica parent, PgId child, long tookNanos)
    {
        Log.Info($"pg {parent.Id}: has split off pg {child} in {tookNanos / Units.NanosPerMilli} ms");
        _ = _toSettle.Add(child);
        SettlePgs();
        ReportSoon();
    }

    /// <summary>Handles a PG whose pool is gone. A replica is dropped only if the map is newer than the records
    /// that the replica followed.</summary>
    private void LeaveDeleted(PgId id)
    {
        _ = _lost.Remove(id);
        if (!Replicas.TryGetValue(id, out PgReplica? pg)) { return; }
        // A map that 'mon recover' has made may lack the newest children.
        bool isForgotten = pg.Splits.Depth > 0 && Map.TryGetPool(id.Pool, out _);
        if (Map.Epoch.Value > pg.FollowedEpoch && !isForgotten) { Drop(pg, "its pool was deleted"); }
        else { _ = _unsettled.Add(id); }
    }

    private void DropLeftovers()
    {
        if (_leftovers.Count == 0) { return; }
        foreach ((PgId id, ulong followedEpoch) in new List<KeyValuePair<PgId, ulong>>(_leftovers))
        {
            // Any PG listed here is lost, or is cleared before a replica is made again (TryClear).
            if (Map.Epoch.Value <= followedEpoch || !IsLetGo(id)) { continue; }
            _ = TryDropLeftovers(id);
            _ = _leftovers.Remove(id);
            _removedPgs.Add(id);
        }
    }

    /// <summary>Notes PGs that have data here but no log. A crash during a removal leaves them, or a state transfer
    /// that continued when the PG was removed. After damage to the log, such data may be the last copy.</summary>
    private void FindLeftovers()
    {
        KvScan scan = Kv.Scan("p"u8);
        while (scan.Next())
        {
            if (!PgKeys.TryReadPg(scan.Key, out PgId id) || Replicas.ContainsKey(id) || _unopened.Contains(id))
            {
                continue;
            }
            bool isMeta = PgKeys.TryReadMeta(scan.Key, out _) & PgMeta.TryRead(scan.Value, out PgMeta meta);
            _leftovers[id] = Math.Max(_leftovers.GetValueOrDefault(id), isMeta ? meta.FollowedEpoch : 0);
        }
        foreach (PgId id in Objects.LoadedGroups)
        {
            if (!Replicas.ContainsKey(id) && !_unopened.Contains(id)) { _ = _leftovers.TryAdd(id, 0UL); }
        }
        foreach (PgReplica pg in Replicas.Values)
        {
            if (ReplicaFork.UnfinishedOf(Kv, pg.Id) is { } child) { _ = _leftovers.Remove(child); }
        }
    }

    private void Drop(PgReplica pg, string why)
    {
        if (!pg.Splits.TryLetGo() || Host.RemoveGroup(pg.Id, null) != Errno.None)
        {
            RetrySoon(pg.Id);
            return;
        }
        _ = Replicas.Remove(pg.Id, out _);
        _ = _toNote.RemoveAll(other => other == pg);
        _removedPgs.Add(pg.Id);
        pg.OnRemoved();
        Scrubs.Forget(pg.Id);
        if (_unsettled.Count > 0) { RetrySoon(); } // PGs in its range may have waited
        // Records whose removal finds no room now are found and dropped at the next start.
        _ = TryDropLeftovers(pg.Id);
        Log.Info($"pg {pg.Id}: {why}; the replica is removed");
    }

    /// <summary>Clears what an earlier replica left, so that a new one does not mistake it for its own. Objects of
    /// another incarnation would hide its writes. The records of objects are deleted in the background, batch by
    /// batch.</summary>
    /// <returns>False if something is left: try again soon.</returns>
    private bool TryClear(PgId id)
    {
        _ = _leftovers.Remove(id);
        if (!TryRemoveUnopened(id) || !TryDropLeftovers(id)) { return false; }
        if (Objects.HasGroup(id))
        {
            Reached.Mark("osd: a new replica waits until nothing is left of an earlier one");
            return false;
        }
        return true;
    }

    /// <summary>Drops what a PG leaves behind outside its log.</summary>
    /// <returns>False if something is left because the log has no room now.</returns>
    private bool TryDropLeftovers(PgId id)
    {
        Invariant.Require(!Replicas.ContainsKey(id));
        Objects.DeleteGroup(id);
        Span<byte> prefix = stackalloc byte[PgKeys.PrefixBytes];
        PgKeys.Prefix(id, prefix);
        return TryDeleteRecords(GroupRecords.PrefixOf(id)) && TryDeleteRecords(prefix);
    }

    private bool TryDeleteRecords(ReadOnlySpan<byte> prefix)
    {
        while (true)
        {
            _metaBatch.Clear();
            KvScan scan = Kv.Scan(prefix);
            while (scan.Next() && _metaBatch.TryDelete(scan.Key)) { }
            if (_metaBatch.Count == 0) { return true; }
            if (Kv.Commit(_metaBatch, null, out _) != Errno.None) { return false; }
        }
    }

    private void RetrySoon(PgId id)
    {
        _ = _unsettled.Add(id);
        RetrySoon();
    }

    private void RetrySoon() => Reactor.Arm(_retryMap, Reactor.NowNanos + (50 * Units.NanosPerMilli));

    /// <summary>Marks a new replica as durable: from then on it votes, and the next report says so.</summary>
    private sealed class CreationWaiter(PgReplica pg) : IProposalWaiter
    {
        public void OnCommitted(LogIndex index) => pg.IsDurable = true;

        public void OnDropped(LogIndex index) { }
    }
}
