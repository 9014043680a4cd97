using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Log;

namespace Fastblock.Storage.Objects.Records;

/// <summary>Object records in the shard's key-value store.</summary>
internal sealed class KvObjectRecords(KvStore store) : IObjectRecords
{
    private readonly KvBatch _batch = new();
    private bool _isWhole;
    private (int Count, int Bytes) _small;

    public bool AreCrowded => store.IsCrowded;

    public long ObjectBytes => store.DataBytesOf(OnodeRecord.ObjectPrefix);

    public bool HasRoomToSpare => store.HasRoomToSpare;

    public long LogWrites => store.LogWrites;

    public void Begin()
    {
        _batch.Clear();
        (_isWhole, _small) = (false, default);
    }

    public bool TryKeepWhole(int moreBytes)
    {
        _isWhole = true;
        return _batch.Bytes + moreBytes <= KvLimits.MaxBatchBytes;
    }

    public bool TryKeepSmall()
    {
        _isWhole = true;
        bool fits = _small.Count == 0 || _batch.Bytes <= LogEchoes.MaxKvBytes;
        if (fits) { _small = (_batch.Count, _batch.Bytes); }
        else { _batch.CutTo(_small.Count, _small.Bytes); }
        return fits;
    }

    public bool TryPut(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => _batch.TryPut(key, value);

    public bool TryDelete(ReadOnlySpan<byte> key) => _batch.TryDelete(key);

    public Errno Commit(ILogListener listener, bool cleaning, out ulong sequence) => _isWhole
        ? store.Commit(_batch, listener, out sequence, cleaning)
        : store.CommitInParts(_batch, listener, out sequence, cleaning);

    public void Scan(byte prefix, IObjectRecordSink sink, bool newestFirst = false)
    {
        List<(ulong Segment, byte[] Key)> keys = [];
        KvScan scan = store.Scan([prefix]);
        while (scan.Next())
        {
            if (newestFirst) { keys.Add((scan.Segment, scan.Key.ToArray())); }
            else { sink.OnRecord(scan.Key, scan.Value); }
        }
        keys.Sort(static (a, b) => b.Segment.CompareTo(a.Segment));
        foreach ((_, byte[] key) in keys)
        {
            if (store.TryGet(key, out ReadOnlySpan<byte> value)) { sink.OnRecord(key, value); }
        }
    }
}
