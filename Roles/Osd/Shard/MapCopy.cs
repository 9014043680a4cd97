using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Storage.Kv;
using Google.Protobuf;

namespace Fastblock.Roles.Osd.Shard;

/// <summary>
/// A copy of the cluster map on an OSD's device, which follows the mirror in memory. Monitors that start on an old
/// store learn from it that they are behind, and adopt it (docs/design/monitors.md, "Stale stores"). Nothing else reads
/// it.
/// <para>Keys: "k" and the map's key for a record, "k" alone for the epoch that all records have reached.</para>
/// </summary>
internal sealed class MapCopy
{
    /// <summary>Number of records in one step. That takes tens of microseconds, and a batch holds far more, except of
    /// the largest records.</summary>
    private const int RecordsAtOnce = 64;

    /// <summary>Maximum number of keys that wait while the log has no room. Beyond it the
    /// whole map is compared instead.</summary>
    private const int MostWaiting = 65_536;

    /// <summary>Size of the epoch and the era.</summary>
    private const int StateBytes = 16;

    /// <summary>Size of the log for each snapshot of the cluster. Their records then fill about a sixteenth of it. With
    /// more snapshots, new ones are left out: the log is for the data first. Locked ones have the same room again.
    /// </summary>
    private const int LogBytesPerSnapshot = 2048;

    /// <summary>Size of the log for each byte of labels. With more labels, the copy has none.</summary>
    private const int LogBytesPerLabelByte = 32;

    /// <summary>Key of the wall clock at which the operator has allowed new monitors.</summary>
    private const string NewMonitors = MapKeys.CopyNotes + "new-monitors";

    private const long NewMonitorsMillis = 24 * 60 * 60 * 1000;

    private const long StepNanos = Units.NanosPerMilli;
    private const long RetryNanos = 100 * Units.NanosPerMilli;

    /// <summary>Delay while a snapshot is being taken. Its steps then share one write, for which no client waits.
    /// </summary>
    private const long RoundNanos = 50 * Units.NanosPerMilli;

    private readonly OsdShard _shard;
    private readonly KvBatch _batch = new();
    private readonly Queue<string> _waiting = new();

    /// <summary>Keys of records that say whom this OSD believes. They are written first, whatever room there
    /// is.</summary>
    private readonly Queue<string> _rights = new();
    private readonly CallbackTimer _timer;

    /// <summary>True if changes were left out: only a comparison of everything brings the copy up to date.</summary>
    private bool _isBehind;

    /// <summary>Current limit for the waiting keys. It allows for those of a whole map on top of changes. Otherwise a
    /// large map that keeps changing would be compared repeatedly, but never copied.</summary>
    private int _limit;

    private readonly int _mostWaiting;
    private bool _isStopped;
    private bool _keepsLabels;

    public MapCopy(OsdShard shard, int mostWaiting = MostWaiting)
    {
        _shard = shard;
        _limit = _mostWaiting = mostWaiting;
        _timer = new CallbackTimer(_ => Write());
        if (shard.Kv.TryGet(Prefix, out ReadOnlySpan<byte> stored) && stored.Length == StateBytes)
        {
            Epoch = new Epoch(BinaryPrimitives.ReadUInt64LittleEndian(stored));
            Era = BinaryPrimitives.ReadUInt64LittleEndian(stored[8..]);
        }
    }

    private static ReadOnlySpan<byte> Prefix => "k"u8;

    private long MostSnapshots => _shard.SharedLog.TotalBytes / LogBytesPerSnapshot;

    private bool HasRoomForSnapshots => _shard.Map.Snapshots.Count <= MostSnapshots;

    /// <summary>True if an earlier start was told to believe new monitors, and has not stored their keys.</summary>
    public bool AwaitsNewMonitors => _shard.Kv.TryGet(KeyOf(NewMonitors), out ReadOnlySpan<byte> since)
        && since.Length == sizeof(long)
        && _shard.Reactor.Clock.WallMillis - BitConverter.ToInt64(since) is >= 0 and < NewMonitorsMillis;

    /// <summary>Epoch that every record has reached; 0 = there is no copy.</summary>
    public Epoch Epoch { get; private set; }

    /// <summary>Era of the same map: <see cref="ClusterMap.Era"/>.</summary>
    public ulong Era { get; private set; }

    /// <summary>Epoch whose keys and rights are durable here: they hold after a restart without monitors.</summary>
    public Epoch RightsEpoch
    {
        get
        {
            bool isDurable = _rights.Count == 0 && _rightsSequence <= _shard.SharedLog.DurableSequence;
            if (isDurable && _shard.Map.Epoch > _rightsEpoch) { _rightsEpoch = _shard.Map.Epoch; }
            return _rightsEpoch;
        }
    }

    private Epoch _rightsEpoch;
    private ulong _rightsSequence; // of the last record that was written for them

    /// <summary>Returns the stored records that say whom this OSD believes.</summary>
    public ClusterMap RecallRights()
    {
        ClusterMap map = new();
        foreach (string prefix in (string[])[MapKeys.Cluster, MapKeys.Osds, MapKeys.Clients])
        {
            KvScan scan = _shard.Kv.Scan(KeyOf(prefix));
            while (scan.Next())
            {
                if (scan.Value.Length < 8) { continue; }
                Epoch changed = new(BinaryPrimitives.ReadUInt64LittleEndian(scan.Value));
                _ = map.TryPut(Encoding.UTF8.GetString(scan.Key[1..]), scan.Value[8..], changed);
            }
        }
        map.Advance(Epoch);
        return map;
    }

    /// <summary>Sets <see cref="AwaitsNewMonitors"/>. If the log takes nothing, only this start believes them.
    /// </summary>
    public void AllowNewMonitors()
    {
        _batch.Clear();
        _ = _batch.TryPut(KeyOf(NewMonitors), BitConverter.GetBytes(_shard.Reactor.Clock.WallMillis));
        _ = _shard.Kv.Commit(_batch, null, out _);
    }

    public void Stop()
    {
        _isStopped = true;
        _shard.Reactor.Disarm(_timer);
    }

    /// <summary>Called when the shard's mirror has moved on.</summary>
    public void OnMapChanged(MapDelta delta)
    {
        ClusterMap map = _shard.Map;
        // An older map, from a monitor that lags or has an old store, reverts nothing.
        if (map.Epoch < Epoch || map.Cluster is null)
        {
            _isBehind = true;
            return;
        }
        // Labels that were dropped come back with room to spare, since each change compares the whole map.
        bool keepsLabels = map.Labels.IsComplete
            && map.Labels.Bytes * LogBytesPerLabelByte <= _shard.SharedLog.TotalBytes / 8 * (_keepsLabels ? 8 : 7);
        (_isBehind, _keepsLabels) = (_isBehind || keepsLabels != _keepsLabels, keepsLabels);
        if (delta.Full || _isBehind || _rights.Count + _waiting.Count > _limit) { NoteAll(map); }
        else { Note(delta); }
        if ((_timer.IsArmed && _rights.Count == 0) || _isStopped) { return; }
        bool isInRound = _rights.Count == 0
            && delta.Images.Exists(id => map.TryGetImage(id, out ImageInfo? image) && image.Snapshots.IsInRound);
        if (isInRound) { _shard.Reactor.Arm(_timer, _shard.Reactor.NowNanos + RoundNanos); } else { Write(); }
    }

    /// <summary>Returns a part of the copy, for monitors.</summary>
    public OsdMapResult Page(string after, int bytesAtMost)
    {
        OsdMapResult result = new() { Epoch = Epoch.Value, Era = Era };
        byte[] last = KeyOf(after);
        int bytes = 0;
        KvScan scan = _shard.Kv.Scan(Prefix, last);
        while (scan.Next())
        {
            if (scan.Key.SequenceCompareTo(last) <= 0 || scan.Value.Length < 8) { continue; }
            if (bytes >= bytesAtMost)
            {
                result.More = true;
                break;
            }
            bytes += scan.Key.Length + scan.Value.Length;
            result.Entries.Add(new MapEntry
            {
                Key = Encoding.UTF8.GetString(scan.Key[1..]),
                Value = ByteString.CopyFrom(scan.Value[8..]),
                Revision = BinaryPrimitives.ReadUInt64LittleEndian(scan.Value),
            });
        }
        return result;
    }

    private void Note(MapDelta delta)
    {
        if (delta.Cluster) { NoteCluster(); }
        foreach (string name in delta.Clients) { _rights.Enqueue(MapKeys.Client(name)); }
        foreach (OsdId id in delta.Osds) { _rights.Enqueue(MapKeys.Osd(id)); }
        foreach (PoolId id in delta.Pools) { _waiting.Enqueue(MapKeys.Pool(id)); }
        foreach (PgId id in delta.Pgs) { _waiting.Enqueue(MapKeys.Pg(id)); }
        foreach (ImageId id in delta.Images) { _waiting.Enqueue(MapKeys.Image(id)); }
        foreach (string key in delta.Fabrics) { _waiting.Enqueue(key); }
        foreach (string key in delta.Snapshots) { _waiting.Enqueue(key); }
    }

    private void NoteCluster()
    {
        _rights.Enqueue(MapKeys.Cluster);
        // A recovered map may name the keys of its monitors a moment later.
        if (_shard.Map.Cluster is { Auth: AuthMode.AuthRequired } cluster
            && cluster.FindMon(mon => !mon.Key.IsNone) is null)
        {
            return;
        }
        _rights.Enqueue(NewMonitors);
    }

    /// <summary>Queues the keys of the whole map, and of all stored records that it no longer has.</summary>
    private void NoteAll(ClusterMap map)
    {
        _isBehind = false;
        _waiting.Clear();
        _rights.Clear();
        if (!_keepsLabels) { _waiting.Enqueue(MapKeys.CopyHasLabels); } // removed before any image lacks its labels
        NoteCluster();
        foreach (ClientInfo client in map.Clients.All) { _rights.Enqueue(MapKeys.Client(client.Name)); }
        foreach (OsdInfo osd in map.Osds) { _rights.Enqueue(MapKeys.Osd(osd.Id)); }
        foreach (PoolInfo pool in map.Pools) { _waiting.Enqueue(MapKeys.Pool(pool.Id)); }
        foreach (PgInfo pg in map.Pgs) { _waiting.Enqueue(MapKeys.Pg(pg.Id)); }
        foreach (ImageInfo image in map.Images) { _waiting.Enqueue(MapKeys.Image(image.Id)); }
        foreach (string key in map.Fabrics.Keys) { _waiting.Enqueue(key); }
        foreach (string key in map.Snapshots.Keys(HasRoomFor)) { _waiting.Enqueue(key); }
        foreach (string key in _keepsLabels ? map.Labels.Records.Keys : []) { _waiting.Enqueue(key); }
        KvScan scan = _shard.Kv.Scan(Prefix);
        while (scan.Next())
        {
            if (scan.Key.Length == Prefix.Length) { continue; }
            string key = Encoding.UTF8.GetString(scan.Key[1..]);
            if (key == NewMonitors) { continue; }
            if (RecordOf(map, key).Read is not null && (HasRoomForSnapshots || !MapKeys.IsSnap(key))) { continue; }
            (MapKeys.TryParseClient(key, out _) ? _rights : _waiting).Enqueue(key);
        }
        // Last, because they speak for all records.
        _waiting.Enqueue(MapKeys.CopyVersion);
        _waiting.Enqueue(MapKeys.CopyHasLabels);
        _limit = _rights.Count + _waiting.Count + _mostWaiting;
    }

    /// <summary>Writes the next records, and the epoch with the last of them.</summary>
    private void Write()
    {
        ClusterMap map = _shard.Map;
        bool isAllWritten = _rights.Count == 0 && _waiting.Count == 0;
        if (map.Epoch < Epoch || (isAllWritten && map.Epoch == Epoch)) { return; }
        _batch.Clear();
        int rights = Gather(map, _rights, RecordsAtOnce);
        // Records of images and objects take precedence if the log is short of room.
        bool hasRoom = _shard.Space.HasRoomForImages;
        int others = hasRoom && rights == _rights.Count ? Gather(map, _waiting, RecordsAtOnce - rights) : 0;
        Span<byte> state = stackalloc byte[StateBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(state, map.Epoch.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(state[8..], map.Era);
        bool isWhole = hasRoom && rights + others == _rights.Count + _waiting.Count && _batch.TryPut(Prefix, state);
        ulong sequence = 0;
        bool isWritten = _batch.Count == 0 || _shard.Kv.Commit(_batch, null, out sequence) is Errno.None;
        if (isWritten)
        {
            if (rights > 0) { _rightsSequence = Math.Max(_rightsSequence, sequence); }
            for (; rights > 0; rights--) { _ = _rights.Dequeue(); }
            for (; others > 0; others--) { _ = _waiting.Dequeue(); }
            if (isWhole)
            {
                (Epoch, Era) = (map.Epoch, map.Era);
                return;
            }
        }
        _shard.Reactor.Arm(_timer, _shard.Reactor.NowNanos + (isWritten && hasRoom ? StepNanos : RetryNanos));
    }

    /// <summary>Adds the next records to the batch.</summary>
    /// <returns>Number of records that the batch has, or that need none.</returns>
    private int Gather(ClusterMap map, Queue<string> keys, int most)
    {
        int taken = 0;
        foreach (string key in keys)
        {
            if (taken == most || !TryAdd(map, key)) { break; }
            taken++;
        }
        return taken;
    }

    /// <returns>False if the batch is full.</returns>
    private bool TryAdd(ClusterMap map, string key)
    {
        byte[] stored = KeyOf(key);
        bool isStored = _shard.Kv.TryGet(stored, out ReadOnlySpan<byte> value);
        (Epoch changed, Func<byte[]>? read) = RecordOf(map, key);
        if (read is null) { return !isStored || _batch.TryDelete(stored); }
        if (!isStored && MapKeys.TryParseSnapshot(key, out ImageId image, out ulong id)
            && !HasRoomFor(map.Snapshots.Find(image, id)!))
        {
            return true;
        }
        byte[] record = read();
        byte[] bytes = new byte[8 + record.Length];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, changed.Value);
        record.CopyTo(bytes, 8);
        // Equal epochs are not enough: an older version has left out the fields that it did not know.
        return (isStored && value.SequenceEqual(bytes)) || _batch.TryPut(stored, bytes);
    }

    private bool HasRoomFor(SnapshotRecord snapshot) =>
        HasRoomForSnapshots || (snapshot.LockedUntilUptimeMs != 0 && _shard.Map.Snapshots.LockedCount <= MostSnapshots);

    private static byte[] KeyOf(string key) => Encoding.UTF8.GetBytes("k" + key);

    /// <returns>Epoch of the last change, and a function that returns the bytes; null =
    /// there is no such record.</returns>
    private (Epoch Changed, Func<byte[]>? Read) RecordOf(ClusterMap map, string key)
    {
        if (key == MapKeys.CopyVersion) { return (default, () => Encoding.UTF8.GetBytes(ThisAssembly.Version)); }
        if (key == MapKeys.CopyHasLabels && _keepsLabels) { return (default, () => []); }
        if (_keepsLabels && MapKeys.IsLabels(key) && map.Labels.Records.TryGetValue(key, out byte[]? labels))
        {
            return (default, () => labels);
        }
        if (MapKeys.IsSnap(key)) { return (default, map.Snapshots.ReaderOf(key)); }
        if (MapKeys.TryParsePg(key, out PgId pg))
        {
            return map.TryGetPg(pg, out PgInfo? info) ? (info.Changed, info.ToBytes) : default;
        }
        if (MapKeys.TryParseImage(key, out ImageId image))
        {
            return map.TryGetImage(image, out ImageInfo? info) ? (info.Changed, info.ToBytes) : default;
        }
        if (MapKeys.TryParseOsd(key, out OsdId osd))
        {
            return map.TryGetOsd(osd, out OsdInfo? info) ? (info.Changed, info.ToBytes) : default;
        }
        if (MapKeys.TryParsePool(key, out PoolId pool))
        {
            return map.TryGetPool(pool, out PoolInfo? info) ? (info.Changed, info.ToBytes) : default;
        }
        if (MapKeys.TryParseClient(key, out string name))
        {
            return map.Clients.TryGet(name, out ClientInfo? info) ? (info.Changed, info.ToBytes) : default;
        }
        return key == MapKeys.Cluster && map.Cluster is { } cluster ? (cluster.Changed, cluster.ToBytes)
            : map.Fabrics.RecordOf(key);
    }
}
