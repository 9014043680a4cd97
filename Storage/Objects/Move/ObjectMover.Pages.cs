using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Storage.Device;
using Fastblock.Storage.Objects.Places;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.Move;

// The tables of the objects that fold: the old ones, with the patches and the moved blocks, become new ones.
internal sealed unsafe partial class ObjectMover
{
    private readonly List<ObjectFold> _folds = [];
    private int _foldCount;
    private readonly PlacePageReads _placeReads;
    private readonly uint[] _fetchedCrcs = new uint[CrcPageFormat.MaxBlocks];

    private ObjectFold NextFold()
    {
        if (_foldCount == _folds.Count) { _folds.Add(new ObjectFold(_store)); }
        return _folds[_foldCount++];
    }

    /// <summary>Fetches the objects' current tables, from the cache or by requests of the two groups.</summary>
    private void PrepareTableReads()
    {
        _io.Begin();
        _placeReads.Begin();
        for (int i = 0, reads = 0; i < _objectCount; i++)
        {
            if (_objects[i].Fold is not { } fold) { continue; }
            Onode* onode = _store.Onodes[_objects[i].Onode];
            _objects[i].PlaceRead = onode->Places.Exists ? reads++ : null;
            if (onode->Places.Exists) { _placeReads.Add(onode->Key, onode->Places); }
            uint* cached = onode->Crcs.Exists ? _store.CrcPages.TryGet(onode->Crcs.Page) : null;
            _objects[i].AreCrcsRead = onode->Crcs.Exists && cached is null;
            if (_objects[i].AreCrcsRead) { AddPageRead(i); }
            else if (cached is null) { fold.Crcs.Clear(); }
            else { NativeMemory.Copy(cached, fold.CrcMemory, CrcPageFormat.Bytes); }
        }
    }

    private void AddPageRead(int i)
    {
        uint page = _store.Onodes[_objects[i].Onode]->Crcs.Page;
        MoveIo request = _io.Add(IoKind.Read, _store.Blobs.Geometry.AddressOfPage(page));
        request.First = i;
        bool added = request.TryAddSegment(_objects[i].Fold!.CrcMemory, CrcPageFormat.Bytes);
        Invariant.Require(added);
    }

    /// <summary>Repeats the page reads that have just failed. The group reuses its requests in order, so the status
    /// of each is checked before the request is reused.</summary>
    private void PrepareUnreadPageReads()
    {
        int count = _io.Count;
        _io.Begin();
        for (int i = 0; i < count; i++)
        {
            if (_io[i].Status is not Errno.None) { AddPageRead(_io[i].First); }
        }
    }

    private void ClearUnreadPages()
    {
        for (int i = 0; i < _io.Count; i++)
        {
            if (_io[i].Status is not Errno.None) { _objects[_io[i].First].Fold!.Crcs.Clear(); }
        }
    }

    /// <summary>True if the object's checksum page came from the device and does not match the sum in the
    /// record.</summary>
    private bool IsPageLost(int i)
    {
        Onode* onode = _store.Onodes[_objects[i].Onode];
        if (!_objects[i].AreCrcsRead || onode->Is(OnodeFlags.Removed)) { return false; }
        ReadOnlySpan<byte> contents = MemoryMarshal.AsBytes(_objects[i].Fold!.Crcs);
        if (CrcPageFormat.Sum(onode->Key, onode->Crcs.Page, contents) == onode->Crcs.Sum) { return false; }
        _store.Counters.BadCrcPages++;
        return true;
    }

    private (PgId Group, ObjectId Object) NameOf(int i)
    {
        Onode* onode = _store.Onodes[_objects[i].Onode];
        return (new PgId(onode->Group), new ObjectId(new ImageId(onode->Image), onode->Index));
    }

    /// <summary>Blocks that stay at home are unchanged since the home's version. Any later version has the same
    /// checksums for them, unless a newer block covers them.</summary>
    private bool IsFetchedPageUsable(int i, ulong version)
    {
        Onode* onode = _store.Onodes[_objects[i].Onode];
        return version >= onode->HomeVersion && version <= onode->Version && version != 0;
    }

    /// <summary>Takes the known entries of another replica's checksum page.</summary>
    private void TakeFetchedPage(int i)
    {
        Reached.Mark("objects: checksum page taken from another replica");
        _store.History.OnChecksumsReplaced(_store.Onodes[_objects[i].Onode]);
        Span<uint> crcs = _objects[i].Fold!.Crcs;
        for (int block = 0; block < crcs.Length; block++)
        {
            if (!IsGap(block)) { crcs[block] = _fetchedCrcs[block]; }
        }
    }

    /// <summary>Drops the entries that the fetched page replaces, so that their blocks are not read.</summary>
    private void KeepOnlyGaps(int i)
    {
        Span<uint> crcs = _objects[i].Fold!.Crcs;
        for (int block = 0; block < crcs.Length; block++)
        {
            if (!IsGap(block)) { crcs[block] = CrcPageFormat.Unconfirmed; }
        }
    }

    private bool IsGap(int block) => block < _options.BlocksPerObject && CrcPageFormat.IsUnknown(_fetchedCrcs[block]);

    /// <summary>Reports a damaged checksum page, and the rows that take their checksums from it. The page's successor
    /// looks sound, so only reads of the blocks can show what is wrong.</summary>
    private void ReportKeptPage(int i)
    {
        (PgId group, ObjectId obj) = NameOf(i);
        _store.DamageSink?.OnDamage(group, obj, ObjectDamage.BadCrcPage, -1);
        _store.History.OnChecksumsReplaced(_store.Onodes[_objects[i].Onode]);
    }

    /// <summary>Returns an object's place page, or nothing if it has none or has lost it.</summary>
    private ReadOnlySpan<uint> PlacesOf(int i) =>
        _objects[i].PlaceRead is { } read && !_placeReads.IsLost(read) ? _placeReads[read] : default;

    /// <returns>False if a place page is lost.</returns>
    private bool OpenFolds()
    {
        bool areAllRead = true;
        for (int i = 0; i < _objectCount; i++)
        {
            if (_objects[i].Fold is not { } fold) { continue; }
            Onode* onode = _store.Onodes[_objects[i].Onode];
            bool isLost = _objects[i].PlaceRead is { } read && _placeReads.IsLost(read);
            PlacesOf(i).CopyTo(fold.Places);
            int history = _objects[i].History;
            fold.Open(onode, arePlacesLost: isLost, rows: _keeps.RowsOf(history), hidden: _keeps.HiddenOf(history));
            areAllRead &= !isLost;
        }
        return areAllRead;
    }

    /// <summary>Writes the moved blocks into the tables.</summary>
    private void CloseFolds()
    {
        foreach (ref MovingObject moving in _objects.AsSpan(0, _objectCount))
        {
            if (moving.Fold is not { } fold) { continue; }
            foreach (ref BlockMove move in MovesOf(in moving))
            {
                if (move.Stays && move.EntryBlocks == _options.BlocksPerAu)
                {
                    fold.SetUnit(move.Block / _options.BlocksPerAu, _store.Blobs.Geometry.AuOfPage(move.Page));
                }
                fold.Set(move.Block, move.Page, move.Crc);
            }
            fold.Close();
        }
    }

    private bool TryPlaceTables()
    {
        for (int i = 0; i < _foldCount; i++)
        {
            if (!_folds[i].TryPlace()) { return false; }
        }
        return true;
    }

    private void PrepareTableWrites()
    {
        _io.Begin();
        for (int i = 0; i < _foldCount; i++) { _folds[i].AddWrites(_io); }
    }
}
