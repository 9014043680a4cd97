using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Device;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects;

/// <summary>The reads of an <see cref="ObjectStore"/>. A read locates all its blocks at once, within the call: overlay,
/// home or hole. From then on only its pin (<see cref="ReadPins"/>) protects it: places that the tables stop naming are
/// not reused before the read has ended.
/// <para>If the checksum page is not cached, it is read in parallel with the data. So a miss costs a request but no
/// second round trip. A missing place page does: the blocks of scattered slots are read after it, from where it says
/// that they lay when the read began.</para></summary>
internal sealed unsafe class ObjectReader(ObjectStore store) : IDisposable
{
    private readonly OnodeTable _onodes = store.Onodes;
    private readonly OverlayTable _overlay = store.Overlay;
    private readonly SpaceAllocator _blobs = store.Blobs;
    private readonly CrcPageCache _crcPages = store.CrcPages;
    private readonly Stack<ReadPart> _parts = new();
    private readonly Stack<nint> _scratchPages = new();

    /// <summary>Starts a read; completes later through <see cref="ObjectRead.OnCompleted"/>.</summary>
    /// <param name="rows">For a snapshot: the row of each block, if it has one.</param>
    /// <param name="status">Error with which the read ends at once.</param>
    public void Read(ObjectRead read, ReadOnlySpan<HistoryRow> rows = default, Errno status = Errno.None)
    {
        read.Reader = this;
        read.Status = status;
        read.Outstanding = 0;
        read.Scratch = null;
        (read.MissingCrcs, read.MissingPlaces) = (TablePage.None, TablePage.None);
        _blobs.Pins.Begin(read.Pin);
        store.Counters.Reads++;
        store.Counters.BlocksRead += read.Blocks;
        if (!store.IsInside(read.FirstBlock, read.Blocks)) { read.Status = Errno.Invalid; }
        else if (status is Errno.None)
        {
            uint number = _onodes.Find(new ObjectKey(read.Group, read.Object));
            if (number == ChunkedSlab.None || !_onodes[number]->Is(OnodeFlags.Exists))
            {
                FillHoles(read, 0, read.Blocks);
            }
            else { StartRead(read, number, rows); }
            if (!store.LostRanges.IsEmpty) { LoseHoles(read, rows); }
        }
        if (read.Outstanding == 0) { store.Reactor.Enqueue(read); }
    }

    public void Dispose()
    {
        while (_parts.TryPop(out ReadPart? part)) { part.Dispose(); }
        while (_scratchPages.TryPop(out nint page)) { NativeMemory.AlignedFree((void*)page); }
    }

    /// <summary>Ends a read whose requests have all ended.</summary>
    internal void FinishRead(ObjectRead read)
    {
        // Done after a failed read, too: a repair needs the right checksums.
        if (read.MissingCrcs.Exists) { TakeCrcPage(read); }
        if (read.MissingPlaces.Exists) { TakePlacePage(read); }
        if (read.Outstanding > 0) { return; }
        Errno status = read.Status;
        if (status is Errno.None) { status = Verify(read); }
        if (read.Scratch is not null)
        {
            _scratchPages.Push((nint)read.Scratch);
            read.Scratch = null;
        }
        _blobs.Pins.End(read.Pin);
        read.Complete(status);
        store.OnReadEnded();
    }

    internal void OnPartRead(ReadPart part, Errno status)
    {
        ObjectRead read = part.Owner!;
        bool isRepeated = part.TableBytes > Units.BlockBytes && status is not Errno.None;
        // A copy from an earlier read would hide that the table is unreadable.
        if (status is not Errno.None && part.TableBytes > 0)
        {
            NativeMemory.Clear(read.Scratch + part.TableOffset, (nuint)part.TableBytes);
        }
        part.Owner = null;
        _parts.Push(part);
        if (isRepeated) { StartTablesApart(read); } // one of them may be readable
        else if (status is not Errno.None) { read.Status = status; }
        if (--read.Outstanding == 0) { FinishRead(read); }
    }

    private void StartRead(ObjectRead read, uint number, ReadOnlySpan<HistoryRow> rows)
    {
        Onode* onode = _onodes[number];
        read.Version = onode->Version;
        read.DurableWith = store.Early.HasAny ? store.Early.DurableWith(number, read.FirstBlock, read.Blocks) : 0;
        uint* crcs = null, places = null;
        ReadPart? part = null;
        long requests = store.Counters.ReadRequests;
        for (int i = 0; i < read.Blocks; i++)
        {
            int block = read.FirstBlock + i;
            bool isKept = !rows.IsEmpty && rows[i].Stamp != 0;
            if (isKept && TryAddKept(read, i, rows[i], ref part)) { continue; }
            uint entry = onode->OverlayCount > 0 && !isKept ? _overlay.Find(number, block) : ChunkedSlab.None;
            if (entry != ChunkedSlab.None)
            {
                OverlayEntry* found = _overlay[entry];
                (read.Sources[i], read.ExpectedCrcs[i]) =
                    (ObjectRead.Source.Log, _overlay.CrcsOf(found)[block - found->Block]);
                AddBlock(read, i, (long)OverlayTable.PlaceOf(found, block) * Units.BlockBytes, ref part);
            }
            else if (!isKept && (onode->HomeBlocks == 0 || !_onodes.IsAtHome(onode, block)))
            {
                FillHoles(read, i, 1);
                if (store.LostMarks.Has(onode, block)) { LoseHole(read, i); }
            }
            else if (onode->FindPatch(block) is var patch && patch is not null
                && !(isKept && rows[i].Page == HistoryRow.Beneath))
            {
                (read.Sources[i], read.ExpectedCrcs[i]) = (ObjectRead.Source.Patch, patch->Crc);
                AddPage(read, i, patch->Page, ref part);
            }
            else
            {
                if (crcs is null && !read.MissingCrcs.Exists)
                {
                    crcs = _crcPages.TryGet(onode->Crcs.Page);
                    if (crcs is null) { read.MissingCrcs = onode->Crcs; }
                }
                if (crcs is not null) { read.ExpectedCrcs[i] = crcs[block]; }
                bool isScattered = OnodeTable.Units(onode)[_blobs.Geometry.AuOfPage((uint)block)] == Onode.Scattered;
                if (isScattered && places is null && !read.MissingPlaces.Exists)
                {
                    places = _crcPages.TryGet(onode->Places.Page);
                    if (places is null) { read.MissingPlaces = onode->Places; }
                }
                read.Sources[i] = isScattered && places is null ? ObjectRead.Source.Scattered : ObjectRead.Source.Home;
                if (!isScattered) { AddPage(read, i, store.Locator.PageInUnit(onode, block), ref part); }
                else if (places is not null) { AddPage(read, i, places[block], ref part); }
            }
        }
        Submit(part);
        // Each slot that a large read touches should take one request.
        long extra = store.Counters.ReadRequests - requests - (read.Blocks / store.Options.BlocksPerAu) - 1;
        // The blocks that a snapshot keeps are never gathered.
        if (extra > 0 && read.Blocks >= store.Options.BlocksPerAu / 2 && read.IsForClient && !read.HasKeptBlocks)
        {
            if (onode->Gather < GatherHint.Wanted) { store.GatherChanges++; }
            store.Hot.OnRead(number, extra);
        }
        if (read.MissingCrcs.Exists || read.MissingPlaces.Exists) { StartTables(read); }
    }

    /// <returns>False if the object's home has the row's contents.</returns>
    private bool TryAddKept(ObjectRead read, int index, HistoryRow row, ref ReadPart? part)
    {
        read.HasKeptBlocks = true;
        switch (row.Page)
        {
            case HistoryRow.Home or HistoryRow.Beneath:
                return false;
            case HistoryRow.Hole:
                FillHoles(read, index, 1);
                return true;
            case HistoryRow.Covered:
                (read.Sources[index], read.ExpectedCrcs[index]) = (ObjectRead.Source.Log, _overlay[row.Crc]->Crc);
                AddBlock(read, index, (long)_overlay[row.Crc]->LogBlock * Units.BlockBytes, ref part);
                return true;
            default:
                read.HasLostBlocks |= row.Page == HistoryRow.Lost && !row.IsDamaged;
                read.HasStoredLoss |= row.IsDamaged;
                (read.Sources[index], read.ExpectedCrcs[index]) = (ObjectRead.Source.Patch, row.Crc);
                AddPage(read, index, row.Page, ref part);
                return true;
        }
    }

    private void AddPage(ObjectRead read, int index, uint page, ref ReadPart? part)
    {
        if (page < _blobs.Geometry.PageCount) { AddBlock(read, index, _blobs.Geometry.AddressOfPage(page), ref part); }
        else { LosePlace(read, index); }
    }

    /// <summary>Lets a block be read, by the request under construction if it follows that on the device.</summary>
    private void AddBlock(ObjectRead read, int index, long address, ref ReadPart? part)
    {
        if (part is not null && part.OffsetBytes + part.LengthBytes == address
            && part.TryAddSegment(read.BlockAt(index), Units.BlockBytes))
        {
            return;
        }
        Submit(part);
        part = StartPart(read, address);
        bool added = part.TryAddSegment(read.BlockAt(index), Units.BlockBytes);
        Invariant.Require(added);
    }

    /// <summary>Fails a read because the place of one of its blocks is unknown.</summary>
    private static void LosePlace(ObjectRead read, int index)
    {
        NativeMemory.Clear(read.BlockAt(index), Units.BlockBytes);
        read.KnowsPlaces = false;
        Fail(read, index);
    }

    private static void Fail(ObjectRead read, int index)
    {
        if (read.Status is Errno.None) { read.Status = Errno.BadMessage; }
        if (read.BadBlock < 0 || read.FirstBlock + index < read.BadBlock) { read.BadBlock = read.FirstBlock + index; }
    }

    private void StartTables(ObjectRead read)
    {
        store.Counters.CrcPageMisses++;
        read.Scratch = _scratchPages.TryPop(out nint page)
            ? (byte*)page
            : (byte*)NativeMemory.AlignedAlloc(CrcPageFormat.Bytes + PlacePageFormat.Bytes, Units.BlockBytes);
        if (read.MissingCrcs.Exists && read.MissingPlaces.Page == read.MissingCrcs.Page + 1)
        {
            StartTable(read, read.MissingCrcs, 0, CrcPageFormat.Bytes + PlacePageFormat.Bytes);
        }
        else { StartTablesApart(read); }
    }

    private void StartTablesApart(ObjectRead read)
    {
        if (read.MissingCrcs.Exists) { StartTable(read, read.MissingCrcs, 0, CrcPageFormat.Bytes); }
        if (read.MissingPlaces.Exists)
        {
            StartTable(read, read.MissingPlaces, CrcPageFormat.Bytes, PlacePageFormat.Bytes);
        }
    }

    private void StartTable(ObjectRead read, TablePage table, int offset, int bytes)
    {
        ReadPart part = StartPart(read, _blobs.Geometry.AddressOfPage(table.Page));
        (part.TableOffset, part.TableBytes) = (offset, bytes);
        bool added = part.TryAddSegment(read.Scratch + offset, bytes);
        Invariant.Require(added);
        Submit(part);
    }

    private ReadPart StartPart(ObjectRead read, long address)
    {
        if (!_parts.TryPop(out ReadPart? part)) { part = new ReadPart(this); }
        (part.Owner, part.TableBytes) = (read, 0);
        part.Prepare(IoKind.Read, address);
        read.Outstanding++;
        store.Counters.ReadRequests++;
        return part;
    }

    private void Submit(ReadPart? part)
    {
        if (part is null) { return; }
        ulong durableWith = part.Owner!.DurableWith;
        if (durableWith > store.Durability.Durable) { store.Early.SubmitLaterAsync(part, durableWith).Start(); }
        else { store.Device.Submit(part); }
    }

    /// <summary>Lets the holes in a lost range fail like marked blocks, unless a snapshot has a row for them.</summary>
    private void LoseHoles(ObjectRead read, ReadOnlySpan<HistoryRow> rows)
    {
        int lost = store.LostRanges.BlocksOf(read.Group, read.Object, read.Snapshot) - read.FirstBlock;
        for (int i = 0; i < Math.Min(lost, read.Blocks); i++)
        {
            if (read.Sources[i] is not ObjectRead.Source.Hole || (!rows.IsEmpty && rows[i].Stamp != 0)) { continue; }
            LoseHole(read, i);
        }
    }

    private static void LoseHole(ObjectRead read, int index)
    {
        (read.Sources[index], read.ExpectedCrcs[index]) = (ObjectRead.Source.Log, LostMarks.Crc);
        read.HasLostBlocks = true;
    }

    private void FillHoles(ObjectRead read, int first, int count)
    {
        NativeMemory.Clear(read.BlockAt(first), (nuint)count * Units.BlockBytes);
        read.Sources.Slice(first, count).Clear(); // Hole
        read.ExpectedCrcs.Slice(first, count).Fill(store.ZeroBlockCrc);
    }

    private void TakeCrcPage(ObjectRead read)
    {
        TablePage table = read.MissingCrcs;
        read.MissingCrcs = TablePage.None;
        ReadOnlySpan<byte> contents = new(read.Scratch, CrcPageFormat.Bytes);
        read.KnowsCrcs = CrcPageFormat.Sum(new ObjectKey(read.Group, read.Object), table.Page, contents) == table.Sum;
        // The page may have been superseded meanwhile, but its place is not reused before this read ends. A new page
        // in that place then replaces the cached one.
        if (read.KnowsCrcs) { _crcPages.Put(table.Page, read.Scratch); }
        else { store.Counters.BadCrcPages++; }
        for (int i = 0; i < read.Blocks; i++)
        {
            if (read.Sources[i] is not (ObjectRead.Source.Home or ObjectRead.Source.Scattered)) { continue; }
            if (read.KnowsCrcs) { read.ExpectedCrcs[i] = ((uint*)read.Scratch)[read.FirstBlock + i]; }
            else { Fail(read, i); }
        }
    }

    /// <summary>Starts the requests for the blocks that waited for the place page.</summary>
    private void TakePlacePage(ObjectRead read)
    {
        Reached.Mark("objects: a read waits for a place page");
        TablePage table = read.MissingPlaces;
        read.MissingPlaces = TablePage.None;
        byte* places = read.Scratch + CrcPageFormat.Bytes;
        ReadOnlySpan<byte> contents = new(places, PlacePageFormat.Bytes);
        bool isGood = PlacePageFormat.Sum(new ObjectKey(read.Group, read.Object), table.Page, contents) == table.Sum;
        if (isGood) { _crcPages.Put(table.Page, places); }
        else { store.Counters.BadPlacePages++; }
        ReadPart? part = null;
        for (int i = 0; i < read.Blocks; i++)
        {
            if (read.Sources[i] is not ObjectRead.Source.Scattered) { continue; }
            AddPage(read, i, isGood ? ((uint*)places)[read.FirstBlock + i] : BlobGeometry.None, ref part);
        }
        Submit(part);
    }

    private Errno Verify(ObjectRead read)
    {
        for (int i = 0; i < read.Blocks; i++)
        {
            if (read.Sources[i] == ObjectRead.Source.Hole)
            {
                read.PlainCrcs[i] = store.ZeroBlockCrc;
                continue;
            }
            ReadOnlySpan<byte> block = new(read.BlockAt(i), Units.BlockBytes);
            if (BlockSum.Matches(block, read.ExpectedCrcs[i], out read.PlainCrcs[i])) { continue; }
            store.Counters.BadBlocks++;
            read.HasStoredLoss = LostBlock.Is(block);
            read.BadBlock = read.FirstBlock + i;
            return Errno.BadMessage;
        }
        return Errno.None;
    }
}
