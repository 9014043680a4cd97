using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Storage.Objects.Records;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects.Lost;

// Lost blocks. A PG that continues with a damaged replica cannot tell a hole from a block whose place is unknown
// (docs/design/failures.md, "A lost majority"). Such a block gets a mark. Until something is written there, it reads as
// zeros that do not match their checksum, which is an I/O error. The marks of an object have a record of their own,
// written with or before the object's. An entry that removes marks stays in the log until the object's record has it,
// so a replay removes them again.

/// <summary>The marks of lost blocks, and their records.
/// <para>Invariant: an onode has <see cref="OnodeFlags.Lost"/> exactly if it has a map here, and no map is empty.
/// </para></summary>
/// <param name="recordBytes">Maximum size of an object's own record.</param>
internal sealed unsafe class LostMarks(OnodeTable onodes, OverlayTable overlay, IObjectRecords records, int recordBytes)
{
    /// <summary>Checksum of a lost block. No zeros match it.</summary>
    public const uint Crc = 0;

    /// <summary>Lost blocks of each object, one bit each, by the address of its onode.</summary>
    private readonly Dictionary<nint, ulong[]> _lost = [];

    /// <summary>Marks the holes among an object's first blocks, in memory.</summary>
    /// <returns>The number of new marks.</returns>
    public int AddHoles(uint number, int blocks)
    {
        Onode* onode = onodes[number];
        BlockSet holes = default;
        int count = 0;
        for (int block = 0; block < blocks; block++)
        {
            bool hasData = onodes.IsAtHome(onode, block)
                || (onode->OverlayCount > 0 && overlay.Find(number, block) != ChunkedSlab.None);
            if (hasData || Has(onode, block)) { continue; }
            holes.Add(block);
            count++;
        }
        if (count == 0) { return 0; }
        Add(onode, holes[..onodes.MapWords]);
        onodes.Collections[onode->Collection]->MayHaveEmpty = true;
        return count;
    }

    public bool Has(Onode* onode, int block) =>
        onode->Is(OnodeFlags.Lost) && (_lost[(nint)onode][block >> 6] >> (block & 63) & 1) != 0;

    /// <summary>Marks more blocks of an object as lost.</summary>
    public void Add(Onode* onode, ReadOnlySpan<ulong> blocks)
    {
        if (!_lost.TryGetValue((nint)onode, out ulong[]? lost))
        {
            _lost.Add((nint)onode, lost = new ulong[onodes.MapWords]);
        }
        for (int word = 0; word < blocks.Length; word++) { lost[word] |= blocks[word]; }
        SetFlag(onode, lost);
    }

    /// <summary>Adds the marks of an object to a map of blocks, which may be that of a smaller object.</summary>
    public void AddTo(Onode* onode, Span<ulong> map)
    {
        if (!onode->Is(OnodeFlags.Lost)) { return; }
        ulong[] lost = _lost[(nint)onode];
        for (int word = 0; word < Math.Min(lost.Length, map.Length); word++) { map[word] |= lost[word]; }
    }

    /// <summary>Removes the marks of some blocks.</summary>
    public void Clear(Onode* onode, int firstBlock, int blocks)
    {
        if (!onode->Is(OnodeFlags.Lost)) { return; }
        ulong[] lost = _lost[(nint)onode];
        for (int block = firstBlock; block < firstBlock + blocks; block++)
        {
            lost[block >> 6] &= ~(1UL << (block & 63));
        }
        SetFlag(onode, lost);
    }

    /// <summary>Adds the record of an object's marks, or its deletion, to the batch under construction.</summary>
    /// <returns>False: the batch is full.</returns>
    public bool TryAddRecord(Onode* onode)
    {
        if (!onode->Is(OnodeFlags.Lost | OnodeFlags.LostRecorded)) { return true; }
        // A mark may pass from this record to a row in the object's. A crash between the two would make it a hole.
        if (onode->History is not null && !records.TryKeepWhole(2 * recordBytes)) { return false; }
        BlockSet lost = MarksOfPendingRows(onode);
        AddTo(onode, lost[..onodes.MapWords]);
        return TryAddRecord(onode->Key, lost[..onodes.MapWords]);
    }

    /// <summary>The same for an object that is about to get these marks.</summary>
    public bool TryAddRecord(ObjectKey obj, ReadOnlySpan<ulong> lost)
    {
        Span<byte> key = stackalloc byte[LostRecord.KeyBytes];
        LostRecord.WriteKey(obj, key);
        if (!lost.ContainsAnyExcept(0UL)) { return records.TryDelete(key); }
        Span<byte> value = stackalloc byte[LostRecord.BytesFor(lost.Length)];
        return records.TryPut(key, value[..LostRecord.Write(lost, onodes.Blocks, value)]);
    }

    /// <summary>Notes that the record of the object's marks, or its deletion, has been committed.</summary>
    public static void NoteRecorded(Onode* onode)
    {
        if (onode->Is(OnodeFlags.LostRecorded) && !MarksOfPendingRows(onode).IsEmpty) { return; }
        onode->Flags &= ~OnodeFlags.LostRecorded;
        if (onode->Is(OnodeFlags.Lost)) { onode->Flags |= OnodeFlags.LostRecorded; }
    }

    /// <summary>Compares the maps with the flags of all onodes. Expensive; for tests and the simulator.</summary>
    public void CheckInvariants()
    {
        int flagged = 0;
        for (uint number = 0; number < onodes.End; number++)
        {
            if (!onodes.IsLive(number) || !onodes[number]->Is(OnodeFlags.Lost)) { continue; }
            Invariant.Require(_lost.GetValueOrDefault((nint)onodes[number]).AsSpan().ContainsAnyExcept(0UL));
            flagged++;
        }
        Invariant.Require(flagged == _lost.Count);
    }

    private void SetFlag(Onode* onode, ulong[] lost)
    {
        if (lost.AsSpan().ContainsAnyExcept(0UL))
        {
            onode->Flags |= OnodeFlags.Lost;
            return;
        }
        onode->Flags &= ~OnodeFlags.Lost;
        _ = _lost.Remove((nint)onode);
        if (onode->Is(OnodeFlags.Exists)) { onodes.Collections[onode->Collection]->MayHaveEmpty = true; }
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
}
