using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Raft.Host.Records;
using Fastblock.Storage.Log;
using Fastblock.Storage.Log.Records;

namespace Fastblock.Raft.Host;

/// <summary>Keeps the descriptions of the entries that are found while the shard's log is opened, so that groups can be
/// opened without reading them again. Given to DiskLog.OpenAsync, then to the <see cref="RaftHost"/>.</summary>
internal sealed class RaftReplay : IReplaySink
{
    private sealed class Found
    {
        public ulong Incarnation;

        /// <summary>The newest record of each index. Entries that were cut off stay until the end of the log
        /// decides which ones count.</summary>
        public readonly ReplayedRun Entries = new();

        /// <summary>Indexes at which a configuration was found. There may be another entry by now, or none.</summary>
        public readonly SortedSet<ulong> Configs = [];
    }

    /// <summary>Size of the arrays for headers and checksums. Many entries share one, which leaves the
    /// collector next to nothing to do.</summary>
    private const int ChunkBytes = (int)(64 * Units.KiB);

    private readonly Dictionary<PgId, Found> _groups = [];
    private readonly List<LogCorruption> _corruptions = [];
    private byte[] _chunk = [];
    private int _chunkUsed;

    /// <summary>Damage in log order.</summary>
    public IReadOnlyList<LogCorruption> Corruptions => _corruptions;

    public ReplayedEnds Ends { get; } = new();

    public ReplayedTail Tail { get; } = new();

    public void OnCutRecord(in LogRecord record) => Tail.OnRecord(in record);

    public void OnKv(ReadOnlySpan<byte> operations, ulong batch) => Ends.OnKv(operations, batch);

    public void OnGroupReset(PgId group, ulong incarnation, ulong baseIndex, ulong baseTerm)
    {
        Ends.OnReached(group, incarnation, baseTerm, baseIndex);
        Found found = GetOrAdd(group);
        if (incarnation < found.Incarnation) { return; }
        found.Entries.Clear();
        found.Incarnation = incarnation;
    }

    public void OnEntry(in ReplayedEntry entry)
    {
        Ends.OnReached(entry.Group, entry.Incarnation, entry.Term, entry.Index);
        Found found = GetOrAdd(entry.Group);
        if (entry.Incarnation < found.Incarnation) { return; }
        if (entry.Incarnation > found.Incarnation)
        {
            found.Entries.Clear();
            found.Incarnation = entry.Incarnation;
        }
        PendingEntry pending = new()
        {
            Term = new Term(entry.Term),
            Kind = (EntryKind)entry.Kind,
            PayloadBytes = entry.PayloadBytes,
            PayloadAt = entry.PayloadAt,
        };
        // A copy by the cleaner is newer than the record it copies, so the last one found is always the right one.
        int bytes = (PendingEntry.BytesFor(entry.Header.Length, entry.Crcs.Length) + 3) & ~3;
        if (_chunkUsed + bytes > _chunk.Length) { (_chunk, _chunkUsed) = (new byte[Math.Max(ChunkBytes, bytes)], 0); }
        pending.SetBytes(_chunk, entry.Header, entry.Crcs, _chunkUsed);
        _chunkUsed += bytes;
        found.Entries.Set(entry.Index, in pending);
        if (pending.Kind == EntryKind.Config) { _ = found.Configs.Add(entry.Index); }
    }

    public void OnCorruption(in LogCorruption corruption) => _corruptions.Add(corruption);

    /// <summary>Takes an entry's description out.</summary>
    /// <returns>False if the replay saw no entry with this incarnation, index and term.</returns>
    internal bool TryTake(PgId group, ulong incarnation, LogIndex index, Term term, out PendingEntry entry)
    {
        entry = default;
        return _groups.TryGetValue(group, out Found? found) && found.Incarnation == incarnation &&
            found.Entries.TryGet(index.Value, out entry) && entry.Term == term;
    }

    /// <summary>Indexes in ascending order at which the group's log may hold a configuration.</summary>
    internal IReadOnlyCollection<ulong> ConfigsOf(PgId group) =>
        _groups.TryGetValue(group, out Found? found) ? found.Configs : [];

    /// <summary>Forgets the descriptions of a group that was opened or removed.</summary>
    internal void Forget(PgId group) => _ = _groups.Remove(group);

    /// <summary>Forgets groups that were deleted after their entries were found: they will
    /// never be opened or removed.</summary>
    internal void KeepOnly(IReadOnlyList<StoredGroup> stored)
    {
        HashSet<PgId> kept = [];
        foreach (StoredGroup group in stored) { _ = kept.Add(group.Id); }
        foreach (PgId id in new List<PgId>(_groups.Keys))
        {
            if (!kept.Contains(id)) { _ = _groups.Remove(id); }
        }
    }

    /// <summary>Number of groups with descriptions.</summary>
    internal int GroupCount => _groups.Count;

    private Found GetOrAdd(PgId group)
    {
        if (!_groups.TryGetValue(group, out Found? found))
        {
            found = new Found();
            _groups.Add(group, found);
        }
        return found;
    }
}
