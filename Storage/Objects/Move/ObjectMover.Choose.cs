using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects.Move;

// Chooses the objects and blocks that move next.
internal sealed unsafe partial class ObjectMover
{
    /// <summary>Threshold, as a divisor of the object's blocks. With fewer blocks in the overlay, the object's
    /// list of entries is followed. With more, a look-up of each block is faster, because each entry in the
    /// list waits for the one before.</summary>
    private const int ManyBlocks = 16;

    /// <summary>Number of ranges at the start of the list that are already empty. They stay empty: all their entries
    /// were applied before the move began. What comes into a unit that is reused meanwhile belongs to a newer
    /// entry.</summary>
    private int _emptyRanges;

    private readonly ulong[] _entries;

    /// <summary>Fills the batch and marks its objects as busy.</summary>
    /// <param name="staleUpTo">Newest stale object to move. Objects that became stale later stay.</param>
    /// <returns>False if something that should move is busy with another task.</returns>
    private bool Choose(IReadOnlyList<LogRange> ranges, ulong staleUpTo)
    {
        BeginBatch();
        bool blocked = false;
        for (uint at = _store.Stale.Head; at != ChunkedSlab.None && HasPlace(); at = _store.Onodes[at]->NextStale)
        {
            if (_store.Onodes[at]->StaleSince > staleUpTo) { break; }
            if (_store.Onodes[at]->Is(OnodeFlags.Busy)) { blocked = true; }
            else { Take(at); }
        }
        while (_emptyRanges < ranges.Count && !HasBlocks(ranges[_emptyRanges])) { _emptyRanges++; }
        for (int r = _emptyRanges; r < ranges.Count && HasPlace(); r++)
        {
            OverlaySearch search = OverlayTable.SearchIn(ranges[r]);
            while (HasPlace())
            {
                uint onode = _store.Overlay.FindNext(ref search, skip: OnodeFlags.Busy); // taken objects are busy, too
                if (onode == ChunkedSlab.None) { break; }
                Take(onode);
            }
        }
        return !blocked && _emptyRanges == ranges.Count; // when nothing was taken, all that is left is busy
    }

    /// <summary>Like <see cref="Choose"/>, but for the objects of one group, wherever in the log their blocks
    /// are.</summary>
    private bool ChooseOf(PgId group, ulong staleUpTo)
    {
        BeginBatch();
        bool blocked = false;
        CollectionTable collections = _store.Onodes.Collections;
        for (uint c = collections.FirstOfGroup(group.Value); c != ChunkedSlab.None; c = collections[c]->NextInGroup)
        {
            for (uint at = collections[c]->FirstOnode; at != ChunkedSlab.None
                && HasPlace(); at = _store.Onodes[at]->NextInCollection)
            {
                Onode* onode = _store.Onodes[at];
                bool isStale = onode->Is(OnodeFlags.Stale) && onode->StaleSince <= staleUpTo;
                if (onode->OverlayCount == 0 && !isStale) { continue; }
                if (onode->Is(OnodeFlags.Busy)) { blocked = true; }
                else { Take(at); }
            }
        }
        return !blocked;
    }

    private bool HasBlocks(LogRange range)
    {
        OverlaySearch search = OverlayTable.SearchIn(range);
        return _store.Overlay.FindNext(ref search, OnodeFlags.None) != ChunkedSlab.None;
    }

    /// <summary>Like <see cref="Choose"/>, but for certain objects. Busy ones are left out.</summary>
    private void ChooseThese(List<uint> numbers)
    {
        BeginBatch();
        foreach (uint number in numbers)
        {
            Onode* onode = _store.Onodes[number];
            if (HasPlace() && onode->Live && onode->Is(OnodeFlags.Exists) && !onode->Is(OnodeFlags.Busy))
            {
                Take(number);
            }
        }
    }

    /// <summary>Like <see cref="ChooseThese"/>, but leaves in the list just the objects that have yet to move.
    /// </summary>
    private void ChooseUnhomed(List<uint> numbers)
    {
        BeginBatch();
        int left = 0;
        for (int i = 0; i < numbers.Count; i++)
        {
            Onode* onode = _store.Onodes[numbers[i]];
            if (!onode->Live || !onode->NeedsLog) { continue; }
            if (HasPlace() && !onode->Is(OnodeFlags.Busy)) { Take(numbers[i]); }
            else { numbers[left++] = numbers[i]; }
        }
        numbers.RemoveRange(left, numbers.Count - left);
    }

    private void BeginBatch() => _objectCount = _moveCount = _copyCount = _foldCount = 0;

    private bool HasPlace() => _objectCount < _objects.Length && _foldCount < _options.MoveObjects
        && _copyCount + _keeps.CopyCount < _options.MoveBlocks
        && _moveCount <= _moves.Length - _options.BlocksPerObject;

    private void Take(uint number)
    {
        Onode* onode = _store.Onodes[number];
        onode->Flags |= OnodeFlags.Busy;
        (int first, int copies) = (_moveCount, _copyCount);
        foreach (ulong key in EntriesOf(number)) // in order, so that neighbours get neighbouring pages
        {
            AddMoves(_store.Overlay[(uint)(key & uint.MaxValue)]);
        }
        int moves = _moveCount - first;
        bool prefersOwnPages = _kind is MoveKind.Home or MoveKind.Fold && _copyCount > copies
            && (_store.Budget.Lendable < _copyCount || _store.FoldsEarly);
        bool folds = _kind is not MoveKind.Home || KeepMover.MustFold(onode) || (moves > 0
            && (prefersOwnPages || onode->PatchCount + moves > Patch.Most || _store.FoldsEarly));
        _objects[_objectCount++] = new MovingObject
        {
            Onode = number,
            Version = onode->Version,
            FirstMove = first,
            Moves = moves,
            Fold = folds ? NextFold() : null,
            History = _keeps.Take(number, folds),
            PrefersOwnPages = prefersOwnPages,
        };
    }

    private void AddMoves(OverlayEntry* entry)
    {
        bool stays = entry->LogBlock >= _dataFrom && _store.Held.BeginMove(entry->LogBlock - _dataFrom, entry->Blocks);
        ReadOnlySpan<uint> crcs = _store.Overlay.CrcsOf(entry);
        for (int i = 0; i < crcs.Length; i++)
        {
            _moves[_moveCount++] = new BlockMove
            {
                Source = entry->LogBlock + (uint)i,
                Page = stays ? entry->LogBlock - _dataFrom + (uint)i : BlobGeometry.None,
                Crc = crcs[i],
                Object = _objectCount,
                Block = (ushort)(entry->Block + i),
                EntryBlocks = (byte)(i == 0 ? crcs.Length : 0),
                Stays = stays,
            };
        }
        _copyCount += stays ? 0 : crcs.Length;
    }

    /// <summary>An object's overlay entries in order: the block in the high half, and the entry in the low
    /// half.</summary>
    private ReadOnlySpan<ulong> EntriesOf(uint number)
    {
        Onode* onode = _store.Onodes[number];
        int count = 0;
        if (onode->OverlayCount < _options.BlocksPerObject / ManyBlocks)
        {
            for (uint at = onode->OverlayHead; at != ChunkedSlab.None; at = _store.Overlay[at]->NextOfObject)
            {
                _entries[count++] = ((ulong)_store.Overlay[at]->Block << 32) | at;
            }
            KeySort.Sort(_entries.AsSpan(0, count));
            return _entries.AsSpan(0, count);
        }
        for (int block = 0; block < _options.BlocksPerObject; block++)
        {
            uint entry = _store.Overlay.Find(number, block);
            if (entry == ChunkedSlab.None) { continue; }
            _entries[count++] = ((ulong)block << 32) | entry;
            if (onode->OverlaySlots > 0) { block += _store.Overlay[entry]->Blocks - 1; }
        }
        return _entries.AsSpan(0, count);
    }
}
