using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Kv;
using Google.Protobuf;

namespace Fastblock.Roles.Osd.Shard;

/// <summary>Passes the deals of the pools to a shard's Raft host, and keeps them on the device like the addresses of
/// peers. After a power cut, PGs then find the shards of their members even if no monitor answers.</summary>
internal sealed class StoredDeals(PgShard shard)
{
    private readonly KvBatch _batch = new();

    /// <summary>True if the log had no room for a record.</summary>
    private bool _isBehind;

    public void Recall()
    {
        if (Sabotage.Is(SabotageKind.DealsForgotten)) { return; }
        KvScan scan = shard.Kv.Scan(OsdKeys.DealsPrefix);
        while (scan.Next())
        {
            if (OsdKeys.TryReadDeals(scan.Key, out PoolId pool)
                && ProtoReader.TryParse(PoolRecord.Parser, scan.Value, out PoolRecord record)
                && ShardDeals.TryRead(record.Deals, out ShardDeals? deals) && deals is not null)
            {
                shard.Host.Directory.SetDeals(pool, deals);
            }
        }
    }

    public void OnMapChanged(MapDelta delta)
    {
        if (!delta.Full && !_isBehind && delta.Pools.Count == 0) { return; }
        bool takesAll = delta.Full || _isBehind;
        _isBehind = false;
        foreach (PoolInfo pool in shard.Map.Pools)
        {
            if (pool.Deals is { } deals && (takesAll || delta.Pools.Contains(pool.Id))) { Take(pool.Id, deals); }
        }
        ForgetRemoved(delta);
    }

    private void Take(PoolId pool, ShardDeals deals)
    {
        shard.Host.Directory.SetDeals(pool, deals);
        Span<byte> key = stackalloc byte[OsdKeys.PeerBytes];
        OsdKeys.Deals(pool, key);
        byte[] value = new PoolRecord { Deals = { deals.Records } }.ToByteArray();
        if (shard.Kv.TryGet(key, out ReadOnlySpan<byte> stored) && stored.SequenceEqual(value)) { return; }
        _batch.Clear();
        _isBehind |= !_batch.TryPut(key, value) || shard.Kv.Commit(_batch, null, out _) != Errno.None;
    }

    /// <summary>Forgets deleted pools. One that a full map lacks may only be too new for it, unless the map has a
    /// later one.</summary>
    private void ForgetRemoved(MapDelta delta)
    {
        _batch.Clear();
        KvScan scan = shard.Kv.Scan(OsdKeys.DealsPrefix);
        while (scan.Next())
        {
            if (!OsdKeys.TryReadDeals(scan.Key, out PoolId id) || shard.Map.TryGetPool(id, out _)) { continue; }
            if (!delta.Pools.Contains(id) && !shard.Map.Pools.Any(pool => pool.Id.Value > id.Value)) { continue; }
            if (!_batch.TryDelete(scan.Key)) { break; }
            shard.Host.Directory.Forget(id);
        }
        // Records that do not fit, or are refused, go when a later pool is made.
        if (_batch.Count > 0) { _ = shard.Kv.Commit(_batch, null, out _); }
    }
}
