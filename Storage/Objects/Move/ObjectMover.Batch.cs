using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Objects.Places;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects.Move;

// The steps that handle memory; none of them waits.
internal sealed unsafe partial class ObjectMover
{
    /// <summary>An object of the batch.</summary>
    private struct MovingObject
    {
        public uint Onode;
        public ulong Version;
        public int FirstMove;
        public int Moves;
        public ObjectFold? Fold; // null = the blocks become patches
        public int History; // index in the KeepMover
        public int? PlaceRead; // index among the reads of place pages
        public bool PrefersOwnPages; // room is short: copies overwrite the pages that the object has
        public bool AreCrcsRead; // from the device, and not verified yet
        public bool IsSwitched; // the onode names the new pages
    }

    private readonly MovingObject[] _objects;
    private int _objectCount;
    private readonly BlockMove[] _moves; // object by object
    private int _moveCount;
    private int _copyCount; // moves that do not stay
    private long _freshPages;
    private bool _hasDamage; // a copied block does not match its checksum
    private readonly List<uint> _replacedPatches = [];

    private Span<BlockMove> MovesOf(in MovingObject moving) => _moves.AsSpan(moving.FirstMove, moving.Moves);

    /// <summary>Gives every move a page. A further call continues where the last one stopped.</summary>
    private bool TryPlace()
    {
        foreach (ref MovingObject moving in _objects.AsSpan(0, _objectCount))
        {
            Span<BlockMove> moves = MovesOf(in moving);
            for (int i = 0; i < moves.Length; i++)
            {
                if (moves[i].Page == BlobGeometry.None && !TryPlaceInPage(in moving, moves[i..])) { return false; }
            }
        }
        return true;
    }

    /// <summary>Places the first of the moves. A whole slot stays together if it can. A page that an entry holds is
    /// never overwritten, so every entry in the log can be sent to a follower.</summary>
    private bool TryPlaceInPage(in MovingObject moving, Span<BlockMove> moves)
    {
        bool isSlot = IsWholeSlot(moves);
        bool isNewSlot = isSlot && OnodeTable.Units(_store.Onodes[moving.Onode])[moves[0].Block / _options.BlocksPerAu]
            >= Onode.Promised;
        if (isSlot && (isNewSlot || !moving.PrefersOwnPages)
            && TryAllocateUnit() is var first and not BlobGeometry.None)
        {
            foreach (ref BlockMove move in moves[.._options.BlocksPerAu])
            {
                (move.Page, move.IsFresh) = (first++, true);
            }
            return true;
        }
        // Only a block whose entry is in the log may be overwritten.
        bool takesOwn = !IsOptional && _kind is not MoveKind.Replace && (isSlot || moving.PrefersOwnPages);
        foreach (ref BlockMove move in moves[..(isSlot ? _options.BlocksPerAu : 1)])
        {
            uint own = takesOwn && moving.Fold is { } fold ? fold.PageOf(move.Block) : BlobGeometry.None;
            if (own == BlobGeometry.None || _store.Held.HasAny(new PageRun(own, 1))) { continue; }
            Reached.Mark("objects: a block overwrites its own page");
            move.Page = own;
        }
        if (moves[0].Page != BlobGeometry.None) { return true; }
        moves[0].Page = _store.TryAllocatePages(1);
        moves[0].IsFresh = moves[0].Page != BlobGeometry.None;
        CountFresh(moves[0].IsFresh ? 1 : 0);
        return moves[0].IsFresh;
    }

    /// <summary>True if the moves begin with all the blocks of one slot, and none of those has a page.</summary>
    private bool IsWholeSlot(ReadOnlySpan<BlockMove> moves)
    {
        if (moves[0].Block % _options.BlocksPerAu != 0 || moves.Length < _options.BlocksPerAu) { return false; }
        for (int i = 1; i < _options.BlocksPerAu; i++)
        {
            if (moves[i].Block != moves[0].Block + i || moves[i].Page != BlobGeometry.None) { return false; }
        }
        return true;
    }

    /// <returns>The first page of a fresh unit, or <see cref="BlobGeometry.None"/>.</returns>
    private uint TryAllocateUnit()
    {
        uint au = _store.TryAllocateUnits(1);
        if (au == BlobGeometry.None) { return au; }
        CountFresh(_options.BlocksPerAu);
        return _store.Blobs.Geometry.FirstPageOf(au);
    }

    private void CountFresh(long pages)
    {
        _freshPages += pages;
        _store.Budget.InTransit += pages;
    }

    private void OnDamaged(int move, bool isStoredLoss)
    {
        _store.Counters.BadBlocks++;
        _hasDamage = true;
        (PgId group, ObjectId obj) = NameOf(_moves[move].Object);
        if (isStoredLoss) { _store.DamageSink?.OnStoredLoss(group, obj, ObjectDamage.BadBlock, _moves[move].Block); }
        else { _store.DamageSink?.OnDamage(group, obj, ObjectDamage.BadBlock, _moves[move].Block); }
    }

    /// <summary>Updates the tables in memory after everything is at home and flushed. Reads of moved blocks still go to
    /// the overlay until the record is durable. All other reads find the same contents as before.</summary>
    private void SwitchToHome()
    {
        foreach (ref MovingObject moving in _objects.AsSpan(0, _objectCount))
        {
            Onode* onode = _store.Onodes[moving.Onode];
            if (onode->Is(OnodeFlags.Removed)) { continue; }
            (moving.IsSwitched, onode->HomeVersion) = (true, moving.Version);
            if (moving.Fold is not null) { moving.Fold.Switch(onode); }
            else if (moving.Moves > 0) { AddPatches(onode, MovesOf(in moving), moving.History); }
            if (moving.History != KeepMover.None) { _keeps.Switch(moving.History); }
            Span<BlockMove> moves = MovesOf(in moving);
            for (int i = 0; i < moves.Length; i++)
            {
                if (moves[i].EntryBlocks > 0) { TakeOver(moving.Onode, in moves[i]); }
            }
        }
    }

    /// <summary>Makes the blocks of one overlay entry present, unless they were discarded meanwhile.</summary>
    private void TakeOver(uint number, in BlockMove move)
    {
        Onode* onode = _store.Onodes[number];
        if (move.Stays)
        {
            Reached.Mark(move.EntryBlocks == _options.BlocksPerAu
                ? "objects: a large write stays where it was written"
                : "objects: a small write stays where it was written");
            _store.Held.SetOwned(new PageRun(move.Page, move.EntryBlocks));
        }
        for (int block = move.Block; block < move.Block + move.EntryBlocks; block++)
        {
            bool isDiscarded = onode->Is(OnodeFlags.Discarded)
                && _store.Overlay.Find(number, block) == ChunkedSlab.None
                && !(onode->HidesBlocks && onode->History->Hidden->Has(block));
            if (!isDiscarded) { _store.Onodes.SetPresent(onode, block); }
        }
    }

    /// <summary>Merges the moves, which are in order, with the object's patches.</summary>
    private void AddPatches(Onode* onode, ReadOnlySpan<BlockMove> moves, int history)
    {
        Reached.Mark("objects: blocks become patches");
        Span<Patch> merged = stackalloc Patch[Patch.Most];
        ReadOnlySpan<Patch> old = onode->Patches;
        int count = 0;
        foreach (BlockMove move in moves)
        {
            for (; !old.IsEmpty && old[0].Block <= move.Block; old = old[1..])
            {
                if (old[0].Block != move.Block) { merged[count++] = old[0]; }
                else if (!_keeps.TryTakePatch(history, old[0])) { _replacedPatches.Add(old[0].Page); }
            }
            merged[count++] = new Patch(move.Block, move.Page, move.Crc);
            int slot = move.Block / _options.BlocksPerAu;
            if (OnodeTable.Units(onode)[slot] >= Onode.Promised)
            {
                _store.Reservations.SetSlot(onode, slot, Onode.Patched);
            }
        }
        old.CopyTo(merged[count..]);
        _store.Onodes.SetPatches(onode, merged[..(count + old.Length)]);
    }

    /// <summary>Commits the records of objects from <paramref name="first"/> on, as many as one batch takes.</summary>
    private Errno RecordSome(int first, out int next, out ulong sequence)
    {
        _store.Records.Begin();
        next = first;
        while (next < _objectCount && _store.Writer.TryAddRecord(_store.Onodes[_objects[next].Onode])) { next++; }
        Invariant.Require(next > first);
        Errno status = _store.Writer.Commit(out sequence);
        if (status is not Errno.None) { return status; }
        for (int i = first; i < next; i++) { _store.Writer.NoteRecorded(_store.Onodes[_objects[i].Onode]); }
        return Errno.None;
    }

    /// <summary>Frees what the batch has replaced, or gives back the pages of tables that no record names.</summary>
    /// <param name="isRecorded">True if all records of the batch are in the log.</param>
    private void EndFolds(bool isRecorded)
    {
        foreach (ref MovingObject moving in _objects.AsSpan(0, _objectCount))
        {
            if (moving.Fold is not { } fold) { continue; }
            if (moving.IsSwitched && _kind is not MoveKind.Replace)
            {
                _store.ReportLostPlaces(_store.Onodes[moving.Onode], fold.LostSlots);
            }
            fold.End(isRecorded);
            moving.Fold = null;
        }
        for (int i = 0; isRecorded && i < _replacedPatches.Count; i++)
        {
            _store.Free(new PageRun(_replacedPatches[i], 1));
        }
        _replacedPatches.Clear();
        _keeps.End(isRecorded);
    }

    /// <summary>Ends the batch. After a success the overlay forgets the blocks that are home. After a failure
    /// everything is as before.</summary>
    private void EndBatch(bool moved)
    {
        EndFolds(isRecorded: false);
        CountFresh(-_freshPages);
        foreach (ref MovingObject moving in _objects.AsSpan(0, _objectCount))
        {
            foreach (ref BlockMove move in MovesOf(in moving))
            {
                if (move.IsFresh && !moving.IsSwitched) { _store.Blobs.Return(new PageRun(move.Page, 1)); }
                if (move.EntryBlocks == 0) { continue; }
                if (moved) { _store.Overlay.RemoveIfAt(moving.Onode, move.Block, move.EntryBlocks, move.Source); }
                if (move.Source >= _dataFrom) { _store.Held.EndMove(move.Source - _dataFrom, move.EntryBlocks); }
            }
            Onode* onode = _store.Onodes[moving.Onode];
            if (onode->Is(OnodeFlags.Stale) && moved)
            {
                // An object that changed meanwhile waits for the next call, so that this one ends.
                bool again = onode->HomeVersion != onode->Version;
                _store.Stale.Remove(moving.Onode);
                if (again) { _store.Stale.Add(moving.Onode); }
            }
            if (moving.IsSwitched && onode->History is not null) { _keeps.Settle(onode, MovesOf(in moving)); }
            _store.EndBusy(moving.Onode);
        }
        (_objectCount, _moveCount) = (0, 0);
    }
}
