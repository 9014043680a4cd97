using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Device;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Storage.Objects.Places;
using Fastblock.Storage.Objects.Records;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects;

// The steps that handle memory; none of them waits.
internal sealed unsafe partial class ObjectInstall
{
    /// <summary>For each slot that was written: its unit, or Onode.Scattered if no whole unit was free.</summary>
    private readonly uint[] _units;

    /// <summary>Page and checksum of each block that was written. Other blocks have BlobGeometry.None.</summary>
    private readonly uint[] _pages;
    private readonly uint[] _crcs;

    private readonly ulong[] _lost;
    private readonly byte[] _record;
    private readonly ObjectFold _fold;
    private readonly PlacePageReads _placeReads;
    private ulong _replaced;
    private uint _onode;

    /// <summary>This installation's part of <see cref="PageBudget.Installing"/>.</summary>
    private int _takenPages;

    /// <summary>This installation's part of <see cref="PageBudget.Replacing"/>.</summary>
    private int _replacingPages;

    /// <summary>Room of the store that this installation must leave free.</summary>
    public long LeavesBytes { get; set; }

    private bool IsRemoved => _store.Onodes[_onode]->Is(OnodeFlags.Removed);

    public void Dispose()
    {
        Abort();
        _io.Dispose();
        _fold.Dispose();
        _placeReads.Dispose();
    }

    internal void Begin(uint onode, PgId group, ObjectId obj, ulong version)
    {
        Invariant.Require(!_open);
        (_onode, Group, Object, Version, _open) = (onode, group, obj, version, true);
        Array.Fill(_units, Onode.Unmapped);
        Array.Fill(_pages, BlobGeometry.None);
        Array.Clear(_lost);
        _replaced = ulong.MaxValue;
        LeavesBytes = 0;
    }

    private Errno Prepare(ReadOnlySpan<uint> blocks, PooledBuffer buffer, ReadOnlySpan<uint> crcs, bool hasLost)
    {
        Invariant.Require(_open);
        if (blocks.IsEmpty || crcs.Length != blocks.Length || blocks.Length > buffer.Capacity / Units.BlockBytes)
        {
            return Errno.Invalid;
        }
        for (int i = 0; i < blocks.Length; i++)
        {
            if (blocks[i] >= (uint)_store.Onodes.Blocks) { return Errno.Invalid; }
            ReadOnlySpan<byte> contents = buffer.Span(i * Units.BlockBytes, Units.BlockBytes);
            if (BlockSum.Matches(contents, crcs[i], out uint crc)) { continue; }
            bool isStandIn = crc == _store.ZeroBlockCrc || LostBlock.Is(contents) || crcs[i] == CrcPageFormat.Unproven;
            if (!hasLost || !isStandIn) { return Errno.BadMessage; }
            // A lost block needs no room, only a mark.
            if (crcs[i] == LostMarks.Crc) { _lost[blocks[i] >> 6] |= 1UL << (int)(blocks[i] & 63); }
        }
        foreach (uint block in blocks)
        {
            Errno placed = IsMarked(block) ? Errno.None : Place((int)block);
            if (placed is not Errno.None) { return placed; }
        }
        _store.Counters.BlocksInstalled += blocks.Length;
        _io.Begin();
        for (int i = 0; i < blocks.Length; i++)
        {
            if (IsMarked(blocks[i])) { continue; }
            long home = _store.Blobs.Geometry.AddressOfPage(_pages[blocks[i]]);
            _io.AddBlock(IoKind.Write, home, buffer.Pointer + ((nint)i * Units.BlockBytes));
            _crcs[blocks[i]] = crcs[i];
        }
        return Errno.None;
    }

    /// <summary>Finds a page for a block. An installation has no promise, so it gets a slot only if that leaves all
    /// promises and the reserve intact.</summary>
    private Errno Place(int block)
    {
        if (_pages[block] != BlobGeometry.None) { return Errno.None; }
        int slot = block / _store.Options.BlocksPerAu;
        if (_units[slot] == Onode.Unmapped)
        {
            RoomCost cost = new(Slots: 1, NeedsTables: _takenPages == 0, KeptPages: 0);
            Errno status = _store.Admit(in cost, LeavesBytes);
            if (status is not Errno.None) { return status; }
            _units[slot] = FindHome();
            TakeSlot(slot, in cost);
        }
        _pages[block] = _units[slot] == Onode.Scattered ? _store.TryAllocatePages(1)
            : _store.Blobs.Geometry.FirstPageOf(_units[slot]) + (uint)(block % _store.Options.BlocksPerAu);
        return _pages[block] != BlobGeometry.None ? Errno.None : _store.HasSpaceComing ? Errno.Again : Errno.NoSpace;
    }

    /// <returns>A unit, or <see cref="Onode.Scattered"/> if the slot's blocks must take single pages.</returns>
    private uint FindHome()
    {
        uint unit = _store.Budget.InFreeUnits == 0 ? BlobGeometry.None : _store.Blobs.TryAllocateAu();
        if (unit != BlobGeometry.None) { return unit; }
        Reached.Mark("objects: an installation finds no whole unit");
        return Onode.Scattered;
    }

    private void TakeSlot(int slot, in RoomCost cost)
    {
        Onode* old = _store.Onodes[_onode];
        if (_takenPages == 0)
        {
            bool hasTables = cost.NeedsTables && old->Mapped + old->PromisedSlots > 0;
            Take(PageBudget.TablePages, hasTables ? PageBudget.TablePages : 0);
        }
        int pages = _store.Options.BlocksPerAu;
        Take(pages, OnodeTable.Units(old)[slot] == Onode.Unmapped ? 0 : pages);
    }

    private void Take(int pages, int replacing)
    {
        _takenPages += pages;
        _replacingPages += replacing;
        _store.Budget.Installing += pages;
        _store.Budget.Replacing += replacing;
    }

    private bool IsMarked(uint block) => (_lost[block >> 6] >> (int)(block & 63) & 1) != 0;

    /// <summary>Prepares the reads of the old tables, unless they are cached. Blocks that stay keep their places and
    /// checksums.</summary>
    private Errno PrepareOldTables()
    {
        _io.Begin();
        _placeReads.Begin();
        Onode* onode = _store.Onodes[_onode];
        if (IsRemoved) { return Errno.Canceled; }
        if (onode->OverlayCount > 0 || onode->HidesBlocks || !onode->Is(OnodeFlags.Exists)) { return Errno.Stale; }
        if (onode->Places.Exists) { _placeReads.Add(onode->Key, onode->Places); }
        if (!onode->Crcs.Exists) { return Errno.None; }
        uint* cached = _store.CrcPages.TryGet(onode->Crcs.Page);
        if (cached is not null) { NativeMemory.Copy(cached, _fold.CrcMemory, CrcPageFormat.Bytes); }
        else { _io.AddBlock(IoKind.Read, _store.Blobs.Geometry.AddressOfPage(onode->Crcs.Page), _fold.CrcMemory); }
        return Errno.None;
    }

    /// <summary>Checks the old tables, and keeps the marks of the slots that stay.</summary>
    private Errno TakeOldTables()
    {
        Onode* onode = _store.Onodes[_onode];
        if (IsRemoved) { return Errno.Canceled; }
        KeepLost(onode);
        if (onode->Places.Exists)
        {
            if (_placeReads.IsLost(0)) { return Errno.BadMessage; }
            _placeReads[0].CopyTo(_fold.Places);
        }
        bool isGood = !onode->Crcs.Exists
            || CrcPageFormat.Sum(onode->Key, onode->Crcs.Page, MemoryMarshal.AsBytes(_fold.Crcs)) == onode->Crcs.Sum;
        return isGood ? Errno.None : Errno.BadMessage;
    }

    /// <summary>Makes the new tables from the slots that are neither replaced nor written, and from the written blocks.
    /// The former cannot move meanwhile, because the object is busy.</summary>
    private void MakeTables()
    {
        ulong kept = ~_replaced;
        for (int slot = 0; slot < _units.Length && kept != 0; slot++)
        {
            if (_units[slot] != Onode.Unmapped) { kept &= ~(1UL << slot); }
        }
        _fold.Open(_store.Onodes[_onode], kept);
        for (int slot = 0; slot < _units.Length; slot++)
        {
            if (Onode.IsUnit(_units[slot])) { _fold.SetUnit(slot, _units[slot]); }
        }
        for (int block = 0; block < _pages.Length; block++)
        {
            if (_pages[block] != BlobGeometry.None) { _fold.Set(block, _pages[block], _crcs[block]); }
        }
        _fold.Close();
    }

    /// <summary>Keeps the marks of lost blocks in units that stay.</summary>
    private void KeepLost(Onode* onode)
    {
        int blocksPerUnit = _store.Options.BlocksPerAu;
        for (int block = 0; block < _store.Onodes.Blocks; block++)
        {
            int slot = block / blocksPerUnit;
            bool isReplaced = (_replaced >> slot & 1) != 0 || _units[slot] != Onode.Unmapped;
            if (!isReplaced && _store.LostMarks.Has(onode, block)) { _lost[block >> 6] |= 1UL << (block & 63); }
        }
    }

    private Errno TryRecord(out ulong sequence)
    {
        Span<byte> key = stackalloc byte[OnodeRecord.ObjectKeyBytes];
        OnodeRecord.WriteKey(new ObjectKey(Group, Object), key);
        OnodeRecord.Header header = new()
        {
            Version = Version,
            CrcPage = _fold.NewCrcs.Page,
            CrcPageSum = _fold.NewCrcs.Sum,
            Places = _fold.NewPlaces,
        };
        // Recent rows refer to the old contents. The stored ones have come from the sender, and stay.
        _store.History.DropRecent(_onode);
        int bytes = Histories.WriteRecord(_store.Onodes[_onode], _record);
        bytes += OnodeRecord.Write(in header, _fold.Slots, _fold.Live, _store.Options.BlocksPerAu,
            _record.AsSpan(bytes));
        _store.Records.Begin();
        bool hasMarks = _lost.AsSpan().ContainsAnyExcept(0UL) || _store.Onodes[_onode]->Is(OnodeFlags.LostRecorded);
        bool added = !hasMarks || _store.LostMarks.TryAddRecord(new ObjectKey(Group, Object), _lost);
        added &= _store.Records.TryPut(key, _record.AsSpan(0, bytes));
        Invariant.Require(added);
        return _store.Writer.Commit(out sequence);
    }

    private void ReturnSpace()
    {
        for (int block = 0; block < _pages.Length; block++)
        {
            bool isSingle = _units[block / _store.Options.BlocksPerAu] == Onode.Scattered;
            if (isSingle && _pages[block] != BlobGeometry.None) { _store.Blobs.Return(new PageRun(_pages[block], 1)); }
        }
        foreach (uint unit in _units)
        {
            if (Onode.IsUnit(unit)) { _store.Blobs.Return(_store.Blobs.Geometry.PagesOf(unit)); }
        }
    }

    private void Close()
    {
        _fold.End();
        Take(-_takenPages, -_replacingPages);
        _open = false;
        _store.EndInstall(this, _onode);
    }
}
