using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Osd.Restores;

/// <summary>A shard as a witness: the positions that the same shard of other OSDs has told it, one record
/// each.</summary>
internal sealed class PeerPositions(PgShard shard)
{
    /// <summary>Records for which the log had no room yet.</summary>
    private readonly SortedDictionary<uint, Record> _unsaved = [];
    private readonly KvBatch _batch = new();

    public LogPosition Of(NodeId peer) => Read(peer).Position;

    public void Remember(NodeId peer, LogPosition position) => Write(peer, Read(peer) with { Position = position });

    /// <summary>True if this OSD has served in a run that the peer has not confirmed, and has had no link to it
    /// since.</summary>
    public bool IsLeftBehind(NodeId peer) => Read(peer).IsLeftBehind;

    public void SetLeftBehind(NodeId peer, bool value) => Write(peer, Read(peer) with { IsLeftBehind = value });

    /// <summary>Logs the positions that wait for room.</summary>
    public void Save()
    {
        if (_unsaved.Count == 0) { return; }
        foreach ((uint peer, Record record) in new List<KeyValuePair<uint, Record>>(_unsaved))
        {
            if (!TrySave(peer, record)) { return; }
            _ = _unsaved.Remove(peer);
        }
    }

    /// <summary>Deletes the positions of OSDs whose record the shard has dropped: they were removed.</summary>
    public void ForgetRemoved()
    {
        Span<byte> record = stackalloc byte[OsdKeys.PeerBytes];
        _batch.Clear();
        KvScan scan = shard.Kv.Scan(OsdKeys.PositionPrefix);
        while (scan.Next())
        {
            if (!OsdKeys.TryReadPosition(scan.Key, out OsdId osd)) { continue; }
            OsdKeys.Peer(osd, record);
            if (!shard.Kv.TryGet(record, out _) && !_batch.TryDelete(scan.Key)) { break; }
        }
        // Records that do not fit, or are refused, go at the next start.
        if (_batch.Count > 0) { _ = shard.Kv.Commit(_batch, null, out _); }
    }

    private Record Read(NodeId peer)
    {
        if (_unsaved.TryGetValue(peer.Value, out Record record)) { return record; }
        Span<byte> key = stackalloc byte[OsdKeys.PeerBytes];
        OsdKeys.Position(new OsdId(peer.Value), key);
        return shard.Kv.TryGet(key, out ReadOnlySpan<byte> value) && value.Length >= LogPosition.SizeBytes
            ? new Record(LogPosition.Read(value), value[LogPosition.SizeBytes..] is [1, ..]) : default;
    }

    private void Write(NodeId peer, Record record)
    {
        if (record != Read(peer) && (_unsaved.Count > 0 || !TrySave(peer.Value, record)))
        {
            _unsaved[peer.Value] = record;
        }
    }

    private bool TrySave(uint peer, Record record)
    {
        // The rest of the log is for terms, votes and the cleaner.
        if (!shard.SharedLog.HasRoomForEntries) { return false; }
        Span<byte> key = stackalloc byte[OsdKeys.PeerBytes];
        OsdKeys.Position(new OsdId(peer), key);
        Span<byte> value = stackalloc byte[LogPosition.SizeBytes + 1];
        record.Position.Write(value);
        value[^1] = record.IsLeftBehind ? (byte)1 : (byte)0;
        _batch.Clear();
        _ = _batch.TryPut(key, value);
        return shard.Kv.Commit(_batch, null, out _) == Errno.None;
    }

    private readonly record struct Record(LogPosition Position, bool IsLeftBehind);
}
