using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Log.Records;

namespace Fastblock.Tests.Unit.Storage.Objects;

/// <summary>What the log should hold of one group, and which of it is committed: the model of
/// <see cref="LoggedObjectWorld"/>. A newer leader may replace what is not committed. Until its first entry is durable,
/// a restart brings the old ones back.</summary>
internal sealed class LoggedGroup
{
    /// <param name="Sequence">The log's batch with the entry.</param>
    /// <param name="Object">Nobody's when <paramref name="Blocks"/> is 0: a new leader's
    /// first entry changes nothing.</param>
    /// <param name="Stamp">In the first block; the next one has the next number.</param>
    /// <param name="Crcs">Of a write's blocks; else empty.</param>
    /// <param name="Place">Of its own, when it has one.</param>
    public sealed record Entry(
        ulong Sequence, ulong Index, ulong Term, PgOpKind Kind, ObjectId Object, int First, int Blocks,
        ulong Stamp, uint[] Crcs, LogLocation Place)
    {
        /// <summary>The newest snapshot that the entry follows.</summary>
        public ulong Follows { get; init; }

        public bool IsPlaced => Place != default;

        public EntryKind LogKind => Blocks == 0 ? EntryKind.NoOp : EntryKind.Data;
    }

    /// <summary>In the order of the log, with those that were replaced in this life.</summary>
    private readonly List<Entry> _written = [];

    /// <summary>Entry i is element i - 1.</summary>
    private readonly List<Entry> _entries = [];

    private Entry[] _missed = [];

    /// <summary>Of the present leader.</summary>
    public ulong Term { get; set; } = 1;

    public ulong LastIndex => (ulong)_entries.Count;

    /// <summary>On a majority of replicas: every later leader has it.</summary>
    public ulong Committed { get; set; }

    public ulong Applied { get; set; }

    /// <summary>Entries change only these objects.</summary>
    public PgRange Range { get; set; }

    /// <summary>What the last leader did not have, as long as another one may still have it and lead.</summary>
    public Entry[] Missed => _missed.Length > 0 && _missed[0].Index > Committed ? _missed : [];

    public Entry this[ulong index] => _entries[(int)index - 1];

    /// <summary>The newest entry that is durable when the log is up to <paramref name="sequence"/>.</summary>
    public ulong DurableIndex(ulong sequence)
    {
        ulong index = LastIndex;
        while (index > 0 && this[index].Sequence > sequence) { index--; }
        return index;
    }

    public void Append(Entry entry)
    {
        _written.Add(entry);
        _entries.Add(entry);
    }

    /// <summary>Begins a child with what its parent has applied. Its log has none of that.</summary>
    public void Inherit(LoggedGroup parent, ulong index, PgRange range)
    {
        _written.Clear();
        _entries.Clear();
        foreach (Entry entry in parent._entries[..(int)index]) { Append(entry with { Sequence = 0, Place = default }); }
        (Term, Committed, Applied, Range) = (parent.Term, index, index, range);
    }

    /// <summary>The present leader has other entries from there on.</summary>
    /// <returns>Those that are no part of the log any more.</returns>
    public Entry[] CutFrom(ulong index)
    {
        _missed = [.. _entries[((int)index - 1)..]];
        _entries.RemoveRange((int)index - 1, _missed.Length);
        return _missed;
    }

    /// <summary>The log has taken in the payload that lay at this place.</summary>
    public void LeavePlace(LogLocation place)
    {
        for (int i = 0; i < _written.Count; i++)
        {
            if (_written[i].Place == place) { _written[i] = _written[i] with { Place = default }; }
        }
    }

    /// <summary>A restart found the log up to batch <paramref name="end"/>.</summary>
    public void Restart(ulong end)
    {
        _ = _written.RemoveAll(entry => entry.Sequence > end);
        _entries.Clear();
        _missed = [];
        Term++;
        foreach (Entry entry in _written)
        {
            if (entry.Index <= LastIndex)
            {
                _entries.RemoveRange((int)entry.Index - 1, (int)(LastIndex - entry.Index + 1));
            }
            _entries.Add(entry);
        }
        _written.Clear();
        _written.AddRange(_entries);
    }

    /// <summary>A restart might find an entry with its payload there: one behind <paramref name="baseIndex"/> that
    /// nothing durable has replaced.</summary>
    public bool MayNeed(LogLocation place, int blocks, ulong baseIndex, ulong durable)
    {
        ulong replacedFrom = ulong.MaxValue;
        for (int i = _written.Count - 1; i >= 0; i--)
        {
            Entry entry = _written[i];
            long distance = (entry.Place.DeviceOffset - place.DeviceOffset) / Units.BlockBytes;
            bool isThere = entry.IsPlaced && distance < blocks && -distance < entry.Blocks;
            if (isThere && entry.Index > baseIndex && entry.Index < replacedFrom) { return true; }
            if (entry.Sequence <= durable) { replacedFrom = ulong.Min(replacedFrom, entry.Index); }
        }
        return false;
    }

    /// <summary>The stamps of an object's blocks, as applied; 0 = a hole.</summary>
    public ulong[] Expected(ObjectId obj, int blocks, ulong snapshot = ulong.MaxValue)
    {
        ulong[] stamps = new ulong[blocks];
        foreach (Entry entry in _entries[..(int)Applied])
        {
            if (entry.Object != obj || entry.Follows >= snapshot || !Range.Covers(obj)) { continue; }
            for (int b = 0; b < entry.Blocks; b++)
            {
                stamps[entry.First + b] = entry.Kind == PgOpKind.Discard ? 0 : entry.Stamp + (ulong)b;
            }
        }
        return stamps;
    }
}
