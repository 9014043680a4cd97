using System;
using System.Collections.Generic;
using System.Numerics;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Device;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.Places;

// The steps, for an object that is busy throughout:
//
//   1 the caller puts the object's checksum page into Crcs, and its place page into Places
//   2 Open       the patches go into both
//   3 Set        so do the blocks that come home
//   4 Close      slots whose blocks fill one unit in order need no entries; entries of holes are given up
//   5 TryPlace   fresh pages for the tables, which the caller writes and flushes
//   6 Switch     the onode names the new tables, and has no patch
//   7 End        once the record is in the log: everything that was replaced is freed

/// <summary>The next checksum page and place page of one object. Re-usable.</summary>
internal sealed unsafe class ObjectFold : IDisposable
{
    private readonly ObjectStore _store;
    private readonly BlobGeometry _geometry;
    private readonly uint[] _slots;
    private readonly ulong[] _live;
    private readonly List<PageRun> _replaced = [];
    private byte* _memory;
    private ObjectKey _key;

    /// <summary>Slots whose present contents stay, one bit each; all bits or none for more than 64 slots.</summary>
    private ulong _kept;

    private ScatteredSlots _former;
    private TablePage _formerCrcs;

    /// <summary>Entries of the new place page, less those that it took over.</summary>
    private int _moreEntries;

    private bool _isSwitched;

    public ObjectFold(ObjectStore store)
    {
        (_store, _geometry) = (store, store.Blobs.Geometry);
        _slots = new uint[store.Onodes.Slots];
        _live = new ulong[store.Onodes.MapWords];
        _memory = (byte*)NativeMemory.AlignedAlloc(CrcPageFormat.Bytes + PlacePageFormat.Bytes, Units.BlockBytes);
    }

    /// <summary>Checksum of each block.</summary>
    public Span<uint> Crcs => new(_memory, CrcPageFormat.MaxBlocks);

    /// <summary>Page of each block of a scattered slot.</summary>
    public Span<uint> Places => new(_memory + CrcPageFormat.Bytes, CrcPageFormat.MaxBlocks);

    /// <summary>Address of <see cref="Crcs"/>, for a read.</summary>
    public byte* CrcMemory => _memory;

    /// <summary>Value of each slot, as in an <see cref="Onode"/>.</summary>
    public ReadOnlySpan<uint> Slots => _slots;

    /// <summary>One bit for each block with data.</summary>
    public ReadOnlySpan<ulong> Live => _live;

    public TablePage NewCrcs { get; private set; } = TablePage.None;

    public TablePage NewPlaces { get; private set; } = TablePage.None;

    /// <summary>Scattered slots whose place page could not be read, one bit each.</summary>
    public ulong LostSlots { get; private set; }

    /// <param name="kept">Slots whose contents stay, one bit each.</param>
    /// <param name="arePlacesLost">True if the object's place page cannot be read.</param>
    /// <param name="rows">Rows of the object's history. Those that keep a block at home take its page.</param>
    /// <param name="hidden">Blocks that become holes, one bit each.</param>
    public void Open(Onode* onode, ulong kept = ulong.MaxValue, bool arePlacesLost = false,
        Span<HistoryRow> rows = default, ReadOnlySpan<ulong> hidden = default)
    {
        (_key, _kept, _moreEntries) = (onode->Key, kept, 0);
        LostSlots = arePlacesLost ? _store.Onodes.ScatteredSlots(onode) : 0;
        new ReadOnlySpan<ulong>(_store.Onodes.Present(onode), _live.Length).CopyTo(_live);
        for (int slot = 0; slot < _slots.Length; slot++)
        {
            _slots[slot] = IsKept(slot) ? OnodeTable.Units(onode)[slot] : Onode.Unmapped;
            Span<uint> places = PlacesOf(slot);
            if (_slots[slot] != Onode.Scattered || arePlacesLost) { places.Fill(BlobGeometry.None); }
            else { _moreEntries -= places.Length - places.Count(BlobGeometry.None); }
            int first = slot * places.Length;
            if (!IsKept(slot)) { _live[first >> 6] &= ~(((1UL << places.Length) - 1) << (first & 63)); }
        }
        HandOver(rows, HistoryRow.Beneath);
        ReadOnlySpan<Patch> patches = onode->Patches;
        if (patches.Length > 0 && Sabotage.Is(SabotageKind.PatchLostInFold)) { patches = patches[..^1]; }
        foreach (Patch patch in patches)
        {
            if (IsLive(patch.Block)) { Set(patch.Block, patch.Page, patch.Crc); }
            if (!IsLive(patch.Block) || Sabotage.Is(SabotageKind.PageFreedTwice)) { Replace(patch.Page, 1); }
        }
        HandOver(rows, HistoryRow.Home);
        for (int word = 0; word < Math.Min(_live.Length, hidden.Length); word++) { _live[word] &= ~hidden[word]; }
    }

    public bool IsLive(int block) => (_live[block >> 6] >> (block & 63) & 1) != 0;

    /// <summary>Page that the object has for a block, with data or not; <see cref="BlobGeometry.None"/> = it has
    /// none.</summary>
    public uint PageOf(int block)
    {
        uint slot = _slots[_geometry.AuOfPage((uint)block)];
        return Onode.IsUnit(slot) ? _geometry.FirstPageOf(slot) + (uint)_geometry.PlaceInAu((uint)block)
            : Places[block];
    }

    /// <summary>Gives a slot a whole unit in place of all its pages. Each block with data must be set
    /// afterwards.</summary>
    public void SetUnit(int slot, uint au)
    {
        if (Onode.IsUnit(_slots[slot])) { Replace(_geometry.FirstPageOf(_slots[slot]), _geometry.PagesPerAu); }
        foreach (ref uint page in PlacesOf(slot))
        {
            Replace(page, 1);
            page = BlobGeometry.None;
        }
        _slots[slot] = au;
    }

    /// <summary>Gives a block its page and its checksum.</summary>
    public void Set(int block, uint page, uint crc)
    {
        Crcs[block] = crc;
        _live[block >> 6] |= 1UL << (block & 63);
        if (PageOf(block) == page) { return; }
        ScatterSlotOf(block);
        Replace(Places[block], 1);
        Places[block] = page;
    }

    public void Close()
    {
        for (int slot = 0; slot < _slots.Length; slot++)
        {
            if (_slots[slot] != Onode.Scattered) { continue; }
            Span<uint> places = PlacesOf(slot);
            bool isUnit = places[0] != BlobGeometry.None && _geometry.PlaceInAu(places[0]) == 0;
            int entries = 0;
            for (int i = 0; i < places.Length; i++)
            {
                if (!IsLive((slot * places.Length) + i))
                {
                    Replace(places[i], 1);
                    places[i] = BlobGeometry.None;
                }
                entries += places[i] == BlobGeometry.None ? 0 : 1;
                isUnit = isUnit && places[i] != BlobGeometry.None && places[i] - (long)places[0] == i;
            }
            if (isUnit)
            {
                _slots[slot] = _geometry.AuOfPage(places[0]);
                places.Fill(BlobGeometry.None);
            }
            else if (entries == 0) { _slots[slot] = Onode.Patched; }
            else { _moreEntries += entries; }
        }
        Places[_store.Onodes.Blocks..].Fill(BlobGeometry.None);
    }

    /// <summary>Finds pages for the tables. Neighbours are best: a read that needs both then takes one
    /// request.</summary>
    /// <returns>False if there is no free page now. A further call continues.</returns>
    public bool TryPlace()
    {
        bool needsCrcs = !NewCrcs.Exists && _live.AsSpan().ContainsAnyExcept(0UL);
        bool needsPlaces = !NewPlaces.Exists && _slots.AsSpan().Contains(Onode.Scattered);
        uint pair = needsCrcs && needsPlaces ? _store.TryAllocatePages(2, mayTakeUnit: false) : BlobGeometry.None;
        if (needsCrcs)
        {
            uint page = pair == BlobGeometry.None ? _store.TryAllocatePages(1) : pair;
            if (page == BlobGeometry.None) { return false; }
            NewCrcs = new TablePage(page, CrcPageFormat.Sum(_key, page, MemoryMarshal.AsBytes(Crcs)));
        }
        if (needsPlaces)
        {
            uint page = pair == BlobGeometry.None ? _store.TryAllocatePages(1) : pair + 1;
            if (page == BlobGeometry.None) { return false; }
            NewPlaces = new TablePage(page, PlacePageFormat.Sum(_key, page, MemoryMarshal.AsBytes(Places)));
        }
        return true;
    }

    /// <summary>Adds the writes of the tables to a group.</summary>
    public void AddWrites(IoGroup io)
    {
        if (NewCrcs.Exists)
        {
            io.AddBlock(IoKind.Write, _geometry.AddressOfPage(NewCrcs.Page), _memory);
            _store.Counters.CrcPagesWritten++;
        }
        if (!NewPlaces.Exists) { return; }
        Reached.Mark("objects: place page written");
        io.AddBlock(IoKind.Write, _geometry.AddressOfPage(NewPlaces.Page), _memory + CrcPageFormat.Bytes);
        _store.Counters.PlacePagesWritten++;
    }

    /// <summary>Updates the onode after the tables are durable. The caller sets the blocks that are present.</summary>
    public void Switch(Onode* onode)
    {
        _isSwitched = true;
        _former = new ScatteredSlots(_key, onode->Places, _store.Onodes.ScatteredSlots(onode) & ~_kept);
        _formerCrcs = onode->Crcs;
        for (int slot = 0; slot < _slots.Length; slot++)
        {
            uint now = OnodeTable.Units(onode)[slot];
            if (!IsKept(slot) && Onode.IsUnit(now)) { Replace(_geometry.FirstPageOf(now), _geometry.PagesPerAu); }
            // A promise that was made meanwhile stays.
            if (now == _slots[slot] || (now >= Onode.Promised && _slots[slot] >= Onode.Promised)) { continue; }
            _store.Reservations.SetSlot(onode, slot, _slots[slot]);
        }
        _store.Onodes.SetPatches(onode, default);
        (onode->Crcs, onode->Places) = (NewCrcs, NewPlaces);
        _store.Scattered.Count += _moreEntries;
        _store.History.Leaks.AddAtMost(BitOperations.PopCount(LostSlots) * _geometry.PagesPerAu);
        if (NewPlaces.Exists) { _store.CrcPages.Put(NewPlaces.Page, _memory + CrcPageFormat.Bytes); }
        if (NewCrcs.Exists) { _store.CrcPages.Put(NewCrcs.Page, _memory); }
    }

    /// <summary>Frees what was replaced, or without a <see cref="Switch"/> the pages of the new tables.</summary>
    /// <param name="isRecorded">False if the record could not be written. The log has then failed.</param>
    public void End(bool isRecorded = true)
    {
        if (!_isSwitched)
        {
            if (NewCrcs.Exists) { _store.Blobs.Return(new PageRun(NewCrcs.Page, 1)); }
            if (NewPlaces.Exists) { _store.Blobs.Return(new PageRun(NewPlaces.Page, 1)); }
        }
        else if (isRecorded)
        {
            foreach (PageRun run in _replaced) { _store.Free(run); }
            if (_formerCrcs.Exists) { _store.FreeTable(_formerCrcs); }
            if (_former.Places.Exists) { _store.Scattered.GiveUp(_former, withPlacePage: true); }
        }
        _replaced.Clear();
        (NewCrcs, NewPlaces, _isSwitched, LostSlots) = (TablePage.None, TablePage.None, false, 0);
    }

    public void Dispose()
    {
        NativeMemory.AlignedFree(_memory);
        _memory = null;
    }

    private void ScatterSlotOf(int block)
    {
        int slot = (int)_geometry.AuOfPage((uint)block);
        if (Onode.IsUnit(_slots[slot]))
        {
            uint next = _geometry.FirstPageOf(_slots[slot]);
            foreach (ref uint place in PlacesOf(slot)) { place = next++; }
        }
        _slots[slot] = Onode.Scattered;
    }

    /// <summary>Gives the rows of one kind the pages of their blocks, which are thus neither overwritten nor freed.
    /// </summary>
    private void HandOver(Span<HistoryRow> rows, uint kind)
    {
        for (int at = 0; at < rows.Length; at++) // CA1517 overlooks writes through "foreach (ref ...)"
        {
            ref HistoryRow row = ref rows[at];
            if (row.Page != kind) { continue; }
            row = row with { Page = PageOf(row.Block), Crc = Crcs[row.Block] };
            if (!row.HasPage) { row = row.AsDamaged(); }
            if (!row.HasPage || Sabotage.Is(SabotageKind.KeptPageStaysWithObject)) { continue; }
            ScatterSlotOf(row.Block);
            Places[row.Block] = BlobGeometry.None;
        }
    }

    private bool IsKept(int slot) => (_kept >> slot & 1) != 0;

    private Span<uint> PlacesOf(int slot) => Places.Slice(slot * _geometry.PagesPerAu, _geometry.PagesPerAu);

    private void Replace(uint first, int count)
    {
        if (first == BlobGeometry.None) { return; }
        if (_replaced.Count > 0 && _replaced[^1].End == first)
        {
            _replaced[^1] = new PageRun(_replaced[^1].First, _replaced[^1].Count + count);
        }
        else { _replaced.Add(new PageRun(first, count)); }
    }
}
