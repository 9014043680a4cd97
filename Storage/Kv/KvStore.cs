using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using Fastblock.Native.Base;
using Fastblock.Storage.Log;

namespace Fastblock.Storage.Kv;

/// <summary>An ordered map of byte strings in unmanaged memory whose durability is the shard's log. One reactor's
/// thread only. Spans that it hands out are valid until the next change.
/// <para>The records in the log are the only copy on disk. The cleaner asks for what is live in the oldest segment,
/// and that is appended again. A delete needs no tombstone beyond its own record: when that record's segment is the
/// oldest, no older put is left.</para></summary>
[SuppressMessage("Design",
    "CA1001", Justification = "Lives as long as its process; the finalizers free what tests leave.")]
internal sealed unsafe class KvStore : IKvLogClient, IDisposable
{
    /// <summary>Bytes copied forward in one record: small enough to fit between other appends.</summary>
    private const int CopyBatchBytes = 32 * 1024;

    /// <summary>Share of the log, as a divisor. Records stay small while pairs take less than that. Small records need
    /// twice the space, and the cleaner of a log that holds little but pairs would never rest.</summary>
    private const int SpreadShare = 8;

    private readonly KvIndex _index = new();
    private readonly Dictionary<ulong, nint> _heads = [];
    private readonly KvBatch _copy = new();
    private readonly long[] _bytesByPrefix = new long[byte.MaxValue + 1];
    private DiskLog? _log;

    ~KvStore() => FreeHeads();

    public long Count => _index.Count;

    /// <summary>Bytes of all keys and values.</summary>
    public long DataBytes { get; private set; }

    /// <summary>Memory that all pairs take in bytes, without the allocator's overhead.</summary>
    public long MemoryBytes => DataBytes + (Count * sizeof(KvNode)) + _index.MemoryBytes;

    /// <summary>Minimum space that all pairs take in the log, in bytes. They are stored nowhere else.</summary>
    public long LogBytes => DataBytes + (Count * KvRecordReader.ItemHeaderBytes);

    /// <summary>True if the pairs take more than a quarter of the log.</summary>
    public bool IsCrowded => _log is not null && LogBytes > _log.TotalBytes / 4;

    /// <summary>True if the log takes records without using any of its reserves.</summary>
    public bool HasRoomToSpare => _log is { HasRoomForEntries: true };

    /// <summary>Number of writes that the log has handed to the device.</summary>
    public long LogWrites => _log?.Statistics.Writes ?? 0;

    /// <summary>Returns the bytes of the keys that begin with this byte, and of their values.</summary>
    public long DataBytesOf(byte prefix) => _bytesByPrefix[prefix];

    /// <summary>Makes the batch visible at once and durable with the log's next write. The batch
    /// may be re-used afterwards.</summary>
    /// <param name="listener">Listener that is told when the batch is durable; may be null.</param>
    /// <param name="cleaning">True if the log's cleaner waits for the commit, which may then
    /// use the room kept for cleaning.</param>
    /// <returns>None; Invalid = the batch is empty; or the answer of
    /// <see cref="DiskLog.TryAppendKv"/>: then nothing has changed.</returns>
    public Errno Commit(KvBatch batch, ILogListener? listener, out ulong sequence, bool cleaning = false)
    {
        sequence = 0;
        if (batch.Count == 0) { return Errno.Invalid; }
        Invariant.Require(_log is not null);
        Errno status = _log.TryAppendKv(batch.Body, cleaning, listener, out sequence, out ulong segment);
        if (status is Errno.None) { Apply(batch.Body, segment); }
        return status;
    }

    /// <summary>Commits items that may become durable one after another, in their order. If the log has room to spare,
    /// they are spread over small records that the log repeats (<see cref="LogEchoes"/>). A damaged block then costs
    /// none of them.</summary>
    /// <returns>The same as <see cref="Commit"/>: after an error nothing has changed.</returns>
    public Errno CommitInParts(KvBatch batch, ILogListener? listener, out ulong sequence, bool cleaning = false)
    {
        if (batch.Bytes <= LogEchoes.MaxKvBytes || !CanSpread(batch.Bytes))
        {
            return Commit(batch, listener, out sequence, cleaning);
        }
        sequence = 0;
        for (ReadOnlySpan<byte> rest = batch.Body; rest.Length > 0;)
        {
            ReadOnlySpan<byte> part = rest[..KvRecordReader.BytesOfItems(rest, LogEchoes.MaxKvBytes)];
            Errno status = _log!.TryAppendKv(part, cleaning, listener, out sequence, out ulong segment);
            Invariant.Require(status is Errno.None); // the log had room for all parts
            Apply(part, segment);
            rest = rest[part.Length..];
        }
        return Errno.None;
    }

    private bool CanSpread(int bytes)
    {
        Invariant.Require(_log is not null);
        return LogBytes <= _log.TotalBytes / SpreadShare && _log.HasRoomToSpread(bytes);
    }

    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        KvIndex.Place place = _index.LowerBound(key, out bool equal);
        value = equal ? KvNode.Value(_index.At(ref place)) : default;
        return equal;
    }

    /// <summary>Pairs whose key begins with <paramref name="prefix"/>, in order of their bytes.</summary>
    public KvScan Scan(ReadOnlySpan<byte> prefix) => new(_index, _index.LowerBound(prefix, out _), prefix);

    /// <summary>The same, from a key with that prefix on.</summary>
    public KvScan Scan(ReadOnlySpan<byte> prefix, scoped ReadOnlySpan<byte> first) =>
        new(_index, _index.LowerBound(first, out _), prefix);

    public bool OnReplayKv(ReadOnlySpan<byte> operations, ulong segment)
    {
        if (!KvRecordReader.IsSound(operations)) { return false; }
        Apply(operations, segment);
        return true;
    }

    public void OnLogOpened(DiskLog log) => _log = log;

    public Errno CopyForward(ulong segment, out bool more)
    {
        more = false;
        if (!_heads.TryGetValue(segment, out nint found)) { return Errno.None; }
        KvNode* head = (KvNode*)found;
        Invariant.Require(_log is not null);
        _copy.Clear();
        int most = CanSpread(LogEchoes.MaxKvBytes) ? LogEchoes.MaxKvBytes : CopyBatchBytes;
        for (KvNode* node = head->Next; node != head; node = node->Next)
        {
            int bytes = _copy.Bytes + KvRecordReader.ItemBytes(node->KeyBytes, node->ValueBytes);
            if (_copy.Count > 0 && bytes > most) { break; }
            bool added = _copy.TryPut(KvNode.Key(node), KvNode.Value(node));
            Invariant.Require(added);
        }
        if (_copy.Count > 0)
        {
            Errno status = _log.TryAppendKv(_copy.Body, cleaning: true, null, out _, out ulong target);
            more = true;
            if (status is not Errno.None) { return status; }
            Invariant.Require(target != segment);
            KvNode* targetHead = HeadOf(target);
            for (int i = _copy.Count; i > 0; i--)
            {
                KvNode* node = head->Next;
                KvNode.Unlink(node);
                node->Segment = target;
                KvNode.Link(targetHead, node);
            }
        }
        more = head->Next != head;
        if (!more)
        {
            bool removed = _heads.Remove(segment);
            Invariant.Require(removed);
            KvNode.Free(head);
        }
        return Errno.None;
    }

    /// <summary>Checks the order of the pairs, for tests.</summary>
    public void CheckInvariants() => _index.CheckInvariants();

    /// <summary>Gives the memory back at once.</summary>
    public void Dispose()
    {
        FreeHeads();
        _index.Dispose();
        GC.SuppressFinalize(this);
    }

    private void Apply(ReadOnlySpan<byte> body, ulong segment)
    {
        KvRecordReader reader = new(body);
        while (reader.TryNext())
        {
            if (reader.Operation is KvOperation.Put) { Put(reader.Key, reader.Value, segment); }
            else { Delete(reader.Key); }
        }
    }

    private void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong segment)
    {
        KvIndex.Place place = _index.LowerBound(key, out bool equal);
        KvNode* node;
        if (equal)
        {
            node = _index.At(ref place);
            KvNode.Unlink(node);
            CountBytes(key, value.Length - node->ValueBytes);
            if (value.Length > node->ValueCapacity || value.Length < node->ValueCapacity / 2)
            {
                KvNode* other = KvNode.Create(key, value.Length);
                _index.Replace(place, other);
                KvNode.Free(node);
                node = other;
            }
            node->ValueBytes = value.Length;
        }
        else
        {
            node = KvNode.Create(key, value.Length);
            _index.Insert(place, node);
            CountBytes(key, key.Length + value.Length);
        }
        value.CopyTo(KvNode.Value(node));
        node->Segment = segment;
        KvNode.Link(HeadOf(segment), node);
    }

    private void CountBytes(ReadOnlySpan<byte> key, int change)
    {
        DataBytes += change;
        if (!key.IsEmpty) { _bytesByPrefix[key[0]] += change; }
    }

    private void Delete(ReadOnlySpan<byte> key)
    {
        KvIndex.Place place = _index.LowerBound(key, out bool equal);
        if (!equal) { return; }
        KvNode* node = _index.At(ref place);
        CountBytes(key, -node->KeyBytes - node->ValueBytes);
        KvNode.Unlink(node);
        _index.RemoveAt(place);
        KvNode.Free(node);
    }

    private KvNode* HeadOf(ulong segment)
    {
        if (_heads.TryGetValue(segment, out nint head)) { return (KvNode*)head; }
        KvNode* made = KvNode.Create(default, 0);
        _heads.Add(segment, (nint)made);
        return made;
    }

    private void FreeHeads()
    {
        foreach (nint head in _heads.Values) { KvNode.Free((KvNode*)head); }
        _heads.Clear();
    }
}
