using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Storage.Objects.Records;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects;

// Lost blocks. A PG that continues with a damaged replica cannot tell a hole from a block whose place is unknown
// (docs/internals/lost-majority.md). Such a block gets a mark. Until something is written there, it reads as zeros that
// do not match their checksum, which is an I/O error. The marks of an object have a record of their own, written with
// or before the object's. An entry that removes marks stays in the log until the object's record has it, so a replay
// removes them again.
internal sealed unsafe partial class ObjectStore
{
    /// <summary>Checksum of a lost block. No zeros match it.</summary>
    public const uint LostCrc = 0;

    /// <summary>Lost blocks of each object, one bit each, by the address of its onode.</summary>
    private readonly Dictionary<nint, ulong[]> _lost = [];

    /// <summary>True if the shard's superblock keeps out versions that do not know the marks.</summary>
    public bool CanMarkLost { get; set; }

    /// <summary>True if the block has a mark, or is a hole in a lost range.</summary>
    public bool IsLost(PgId group, ObjectId obj, int block)
    {
        uint number = _onodes.Find(new ObjectKey(group, obj));
        return (number != ChunkedSlab.None && IsLost(_onodes[number], block))
            || (block < LostRanges.BlocksOf(group, obj) && Locate(group, obj, block).Source is ObjectRead.Source.Hole);
    }

    /// <summary>Marks every block of the object that has no contents, and lets the object exist.</summary>
    /// <param name="version">Raft index, at least that of all entries that were applied to the group.</param>
    /// <param name="blocks">Number of blocks of a whole object in this group.</param>
    /// <returns>The number of new marks.</returns>
    public int MarkHoles(PgId group, ObjectId obj, ulong version, int blocks)
    {
        Invariant.Require(CanMarkLost);
        uint number = _onodes.FindOrAdd(new ObjectKey(group, obj));
        int count = MarkHolesOf(number, blocks);
        if (count == 0)
        {
            Settle(number);
            return 0;
        }
        Touch(number, version);
        MarkDirty(number);
        return count;
    }

    /// <summary>Marks the holes among an object's first blocks, in memory.</summary>
    /// <returns>The number of new marks.</returns>
    internal int MarkHolesOf(uint number, int blocks)
    {
        Onode* onode = _onodes[number];
        BlockSet holes = default;
        int count = 0;
        for (int block = 0; block < blocks; block++)
        {
            bool hasData = _onodes.IsAtHome(onode, block)
                || (onode->OverlayCount > 0 && _overlay.Find(number, block) != ChunkedSlab.None);
            if (hasData || IsLost(onode, block)) { continue; }
            holes.Add(block);
            count++;
        }
        if (count == 0) { return 0; }
        AddLost(onode, holes[.._onodes.MapWords]);
        _onodes.Collections[onode->Collection]->MayHaveEmpty = true;
        return count;
    }

    /// <summary>Applies a write whose place now belongs to another object or entry: its blocks are lost.</summary>
    public void ApplyLostWrite(PgId group, ObjectId obj, ulong version, int firstBlock, int blocks, ulong stamp = 0)
    {
        Invariant.Require(CanMarkLost);
        uint number = _onodes.FindOrAdd(new ObjectKey(group, obj));
        Onode* onode = _onodes[number];
        if (IsApplied(onode, version) || version <= _onodes.Collections[onode->Collection]->PurgedAt)
        {
            Settle(number);
            return;
        }
        Touch(number, onode->Version); // a discard needs an object
        ApplyDiscard(group, obj, version, firstBlock, blocks, stamp);
        ulong[] lost = new ulong[_onodes.MapWords];
        for (int block = firstBlock; block < firstBlock + blocks; block++) { lost[block >> 6] |= 1UL << (block & 63); }
        AddLost(onode, lost);
    }

    /// <summary>Highest version of anything in the group.</summary>
    public ulong LastVersionOf(PgId group)
    {
        ulong last = 0;
        for (uint at = _onodes.Collections.FirstOfGroup(group.Value); at != ChunkedSlab.None;)
        {
            Collection* collection = _onodes.Collections[at];
            last = Math.Max(last, collection->PurgedAt);
            last = Math.Max(last, LostRanges.Find(group, new ImageId(collection->Image))?.Version ?? 0);
            for (uint number = collection->FirstOnode; number != ChunkedSlab.None;)
            {
                last = Math.Max(last, _onodes[number]->Version);
                number = _onodes[number]->NextInCollection;
            }
            at = collection->NextInGroup;
        }
        return last;
    }

    internal bool IsLost(Onode* onode, int block) =>
        onode->Is(OnodeFlags.Lost) && (_lost[(nint)onode][block >> 6] >> (block & 63) & 1) != 0;

    /// <summary>Marks more blocks of an object as lost.</summary>
    internal void AddLost(Onode* onode, ReadOnlySpan<ulong> blocks)
    {
        if (!_lost.TryGetValue((nint)onode, out ulong[]? lost))
        {
            _lost.Add((nint)onode, lost = new ulong[_onodes.MapWords]);
        }
        for (int word = 0; word < blocks.Length; word++) { lost[word] |= blocks[word]; }
        SetLostFlag(onode, lost);
    }

    /// <summary>Copies the marks of an object.</summary>
    internal void CopyLost(Onode* onode, Span<ulong> into)
    {
        into.Clear();
        if (onode->Is(OnodeFlags.Lost)) { _lost[(nint)onode].CopyTo(into); }
    }

    /// <summary>Removes the marks of some blocks.</summary>
    private void ClearLost(Onode* onode, int firstBlock, int blocks)
    {
        if (!onode->Is(OnodeFlags.Lost)) { return; }
        ulong[] lost = _lost[(nint)onode];
        for (int block = firstBlock; block < firstBlock + blocks; block++)
        {
            lost[block >> 6] &= ~(1UL << (block & 63));
        }
        SetLostFlag(onode, lost);
    }

    private void SetLostFlag(Onode* onode, ulong[] lost)
    {
        if (lost.AsSpan().ContainsAnyExcept(0UL))
        {
            onode->Flags |= OnodeFlags.Lost;
            return;
        }
        onode->Flags &= ~OnodeFlags.Lost;
        _ = _lost.Remove((nint)onode);
        if (onode->Is(OnodeFlags.Exists)) { _onodes.Collections[onode->Collection]->MayHaveEmpty = true; }
    }

    /// <summary>Adds the record of an object's marks, or its deletion, to the batch under construction.</summary>
    /// <returns>False: the batch is full.</returns>
    private bool TryAddLostRecord(Onode* onode)
    {
        if (!onode->Is(OnodeFlags.Lost | OnodeFlags.LostRecorded)) { return true; }
        // A mark may pass from this record to a row in the object's. A crash between the two would make it a hole.
        if (onode->History is not null && !_records.TryKeepWhole(2 * _record.Length)) { return false; }
        BlockSet lost = MarksOfPendingRows(onode);
        for (int word = 0; word < _onodes.MapWords && onode->Is(OnodeFlags.Lost); word++)
        {
            lost[word] |= _lost[(nint)onode][word];
        }
        return TryAddLostRecord(onode->Key, lost[.._onodes.MapWords]);
    }

    /// <summary>Marks that changes have removed, and that a replay needs to make their rows again.</summary>
    private static BlockSet MarksOfPendingRows(Onode* onode)
    {
        BlockSet blocks = default;
        if (onode->History is null) { return blocks; }
        foreach (HistoryRow row in onode->History->Recent[onode->History->Noted..])
        {
            if (row.Page == HistoryRow.Lost) { blocks.Add(row.Block); }
        }
        return blocks;
    }

    /// <summary>The same for an object that is about to get these marks.</summary>
    internal bool TryAddLostRecord(ObjectKey obj, ReadOnlySpan<ulong> lost)
    {
        Span<byte> key = stackalloc byte[LostRecord.KeyBytes];
        LostRecord.WriteKey(obj, key);
        if (!lost.ContainsAnyExcept(0UL)) { return _records.TryDelete(key); }
        Span<byte> value = stackalloc byte[LostRecord.BytesFor(lost.Length)];
        return _records.TryPut(key, value[..LostRecord.Write(lost, _onodes.Blocks, value)]);
    }

    /// <summary>Notes that the record of the object's marks, or its deletion, has been committed.</summary>
    private static void NoteLostRecorded(Onode* onode)
    {
        if (onode->Is(OnodeFlags.LostRecorded) && !MarksOfPendingRows(onode).IsEmpty) { return; }
        onode->Flags &= ~OnodeFlags.LostRecorded;
        if (onode->Is(OnodeFlags.Lost)) { onode->Flags |= OnodeFlags.LostRecorded; }
    }

    /// <summary>Loads the marks at startup.</summary>
    private sealed class LostLoader(ObjectStore store) : IObjectRecordSink
    {
        public void OnRecord(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
        {
            Span<ulong> lost = stackalloc ulong[store._onodes.MapWords];
            if (!LostRecord.TryReadKey(key, out ObjectKey obj)) { return; }
            if (!LostRecord.TryRead(value, store._onodes.Blocks, lost)) { return; }
            uint number = store._onodes.FindOrAdd(obj);
            Onode* onode = store._onodes[number];
            if (!onode->Is(OnodeFlags.Exists))
            {
                // The object's own record is lost, or was refused.
                onode->HomeVersion = 1;
                onode->Flags |= OnodeFlags.Recorded;
                store.Touch(number, 1);
                store._onodes.Collections[onode->Collection]->MayHaveEmpty = true;
            }
            onode->Flags |= OnodeFlags.LostRecorded;
            store.AddLost(onode, lost);
            _ = store._loadedGroups.Add(new PgId(obj.Group));
        }
    }
}
