using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Device;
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
        public int Moves;
        public uint OldPage;
        public uint NewPage;
        public uint NewSum;
        public bool Switched; // the onode names the new page
        public bool OldPageRead; // read from the device, not verified yet
    }

    /// <summary>A block of the batch.</summary>
    private struct Move
    {
        public long Home; // device offset
        public uint LogBlock;
        public uint Crc;
        public int Object;
        public int Block;
        public uint Entry; // overlay entry when the batch was chosen
        public bool Stays; // the block stays in the unit that it was written to
    }

    private MovingObject[] _objects = [];
    private int _objectCount;
    private Move[] _moves = [];
    private int _moveCount;
    private int _copyCount; // moves that do not stay
    private readonly List<(int Object, uint Au)> _former = []; // homes that were replaced, in order of objects
    private Move[] _sorted = []; // buffer for sorting, swapped with _moves
    // sort key in the high half, index of its owner in the low half: much faster than comparing moves
    private ulong[] _keys = [];
    private byte* _data;
    private byte*[] _contents = []; // the chunk's blocks: in _data, or in place where the device is memory
    private byte* _pages;
    private readonly uint[] _fetchedCrcs = new uint[CrcPageFormat.MaxBlocks];

    public void Dispose()
    {
        _io.Dispose();
        NativeMemory.AlignedFree(_data);
        NativeMemory.AlignedFree(_pages);
        _data = null;
        _pages = null;
    }

    private void AllocateBuffers()
    {
        _objects = new MovingObject[_options.MoveObjects];
        _moves = new Move[_options.MoveBlocks + _options.BlocksPerObject];
        _sorted = new Move[_moves.Length];
        _keys = new ulong[_moves.Length];
        _data = (byte*)NativeMemory.AlignedAlloc((nuint)_options.MoveChunkBlocks * Units.BlockBytes, Units.BlockBytes);
        _contents = new byte*[_options.MoveChunkBlocks];
        _pages = (byte*)NativeMemory.AlignedAlloc((nuint)_options.MoveObjects * CrcPageFormat.Bytes,
            CrcPageFormat.Bytes);
    }

    /// <summary>Gives every move a home. A further call continues where the last one stopped.</summary>
    private bool TryPlace()
    {
        for (int i = 0; i < _moveCount; i++)
        {
            uint number = _objects[_moves[i].Object].Onode;
            uint* units = OnodeTable.Units(_store.Onodes[number]);
            int slot = _moves[i].Block / _options.BlocksPerAu;
            if (_moves[i].Block % _options.BlocksPerAu == 0 && IsWholeUnit(i))
            {
                for (int end = i + _options.BlocksPerAu; i < end; i++)
                {
                    (_moves[i].Stays, _moves[i].Home) = (true, (long)_moves[i].LogBlock * Units.BlockBytes);
                }
                i--;
                continue;
            }
            if (units[slot] >= Onode.Promised)
            {
                uint au = _store.Blobs.TryAllocateAu();
                if (au == BlobGeometry.None) { return false; }
                _store.MapSlot(number, slot, au);
            }
            _moves[i].Home = _store.HomeAddress(units, _moves[i].Block);
        }
        return true;
    }

    /// <summary>True if the moves from <paramref name="first"/> on are all the blocks of one slot, and one
    /// write put them into one unit.</summary>
    private bool IsWholeUnit(int first)
    {
        uint au = _store.PlacedUnitOf(_moves[first].LogBlock, _moves[first].Block);
        if (au == BlobGeometry.None || first + _options.BlocksPerAu > _moveCount) { return false; }
        for (int i = 1; i < _options.BlocksPerAu; i++)
        {
            ref Move move = ref _moves[first + i];
            if (move.Object != _moves[first].Object || move.Block != _moves[first].Block + i
                || move.LogBlock != _moves[first].LogBlock + (uint)i)
            {
                return false;
            }
        }
        return true;
    }

    private static ulong Key(uint by, uint owner) => ((ulong)by << 32) | owner;

    private static uint OwnerOf(ulong key) => unchecked((uint)key);

    /// <summary>Sorts the moves by home address. Moves that stay come last.</summary>
    private void SortByHome()
    {
        _copyCount = 0;
        int stays = _moveCount;
        for (int i = 0; i < _moveCount; i++)
        {
            int to = _moves[i].Stays ? --stays : _copyCount++;
            _keys[to] = Key((uint)(_moves[i].Home / Units.BlockBytes), (uint)i);
        }
        KeySort.Sort(_keys.AsSpan(0, _copyCount));
        KeySort.Sort(_keys.AsSpan(_copyCount, _moveCount - _copyCount));
        for (int i = 0; i < _moveCount; i++) { _sorted[i] = _moves[OwnerOf(_keys[i])]; }
        (_moves, _sorted) = (_sorted, _moves);
    }

    /// <summary>Finds the contents in place if the device is memory. This saves a copy.</summary>
    private bool TryFindContents(int first, int count)
    {
        for (int i = 0; i < count; i++)
        {
            _contents[i] = _store.Device.ContentsAt((long)_moves[first + i].LogBlock * Units.BlockBytes);
            if (_contents[i] is null) { return false; }
        }
        return true;
    }

    /// <summary>Prepares reads for moves [first, first + count). Neighbours in the log share a request. Each block
    /// goes to the place in the chunk that its home address gives it.</summary>
    private void PrepareLogReads(int first, int count, int chunkFirst = -1)
    {
        if (chunkFirst < 0) { chunkFirst = first; }
        for (int i = 0; i < count; i++)
        {
            int place = first + i - chunkFirst;
            _contents[place] = _data + ((nint)place * Units.BlockBytes);
            _keys[i] = Key(_moves[first + i].LogBlock, (uint)place);
        }
        KeySort.Sort(_keys.AsSpan(0, count));
        _io.Begin();
        MoveIo? request = null;
        uint previous = 0;
        for (int i = 0; i < count; i++)
        {
            uint logBlock = (uint)(_keys[i] >> 32);
            byte* to = _contents[OwnerOf(_keys[i])];
            bool follows = logBlock == previous + 1;
            previous = logBlock;
            if (request is null || !follows || !request.TryAddSegment(to, Units.BlockBytes))
            {
                request = _io.Add(IoKind.Read, (long)logBlock * Units.BlockBytes);
                bool added = request.TryAddSegment(to, Units.BlockBytes);
                Invariant.Require(added);
            }
        }
    }

    private void ClearBlock(int place) =>
        NativeMemory.Clear(_data + ((nint)place * Units.BlockBytes), Units.BlockBytes);

    private void VerifyChunk(int first, int count)
    {
        for (int i = 0; i < count; i++) { Verify(first + i, _contents[i]); }
    }

    /// <summary>Verifies blocks that were not read before the move. This happens just after they were copied, while
    /// they are in the processor's caches.</summary>
    private void VerifyMoved(MoveIo request)
    {
        int move = request.First;
        for (int i = 0; i < request.SegmentCount; i++)
        {
            // Neighbours share a segment.
            byte* end = request.Segments[i].Base + request.Segments[i].Length;
            for (byte* block = request.Segments[i].Base; block < end; block += Units.BlockBytes)
            {
                Verify(move++, block);
            }
        }
    }

    private void Verify(int move, byte* contents)
    {
        if (Crc32C.Compute(new ReadOnlySpan<byte>(contents, Units.BlockBytes)) == _moves[move].Crc) { return; }
        _store.Counters.BadBlocks++;
        (PgId group, ObjectId obj) = NameOf(_moves[move].Object);
        _store.DamageSink?.OnDamage(group, obj, ObjectDamage.BadBlock, _moves[move].Block);
    }

    private void PrepareHomeWrites(int first, int count)
    {
        _io.Begin();
        MoveIo? request = null;
        for (int i = 0; i < count; i++)
        {
            byte* from = _contents[i];
            bool follows = i > 0 && _moves[first + i].Home == _moves[first + i - 1].Home + Units.BlockBytes;
            if (request is null || !follows || !request.TryAddSegment(from, Units.BlockBytes))
            {
                request = _io.Add(IoKind.Write, _moves[first + i].Home);
                request.First = first + i;
                bool added = request.TryAddSegment(from, Units.BlockBytes);
                Invariant.Require(added);
            }
        }
        _store.Counters.BlocksMoved += count;
    }

    /// <summary>Updates the tables in memory after everything is at home and flushed. Reads of moved
    /// blocks still go to the overlay until the record is durable. All other reads find the same CRCs in
    /// the new page as in the old one.</summary>
    private void SwitchToHome()
    {
        for (int m = 0; m < _moveCount; m++)
        {
            ref MovingObject moving = ref _objects[_moves[m].Object];
            Onode* onode = _store.Onodes[moving.Onode];
            if (onode->Is(OnodeFlags.Removed)) { continue; }
            if (_moves[m].Stays && _moves[m].Block % _options.BlocksPerAu == 0) { MakeHome(in _moves[m]); }
            bool discarded = _store.Overlay.FindAgain(_moves[m].Entry, moving.Onode, _moves[m].Block)
                == ChunkedSlab.None;
            if (!discarded) { _store.Onodes.SetPresent(onode, _moves[m].Block); }
        }
        for (int i = 0; i < _objectCount; i++)
        {
            ref MovingObject moving = ref _objects[i];
            Onode* onode = _store.Onodes[moving.Onode];
            if (onode->Is(OnodeFlags.Removed)) { continue; }
            onode->HomeVersion = moving.Version;
            if (moving.NewPage == BlobGeometry.None) { continue; }
            moving.Switched = true;
            onode->CrcPage = moving.NewPage;
            onode->CrcPageSum = moving.NewSum;
            _store.Reservations.EndPagePromise(onode);
            _store.CrcPages.Put(moving.NewPage, PageOf(i));
        }
    }

    private void MakeHome(in Move move)
    {
        Reached.Mark("objects: a large write stays where it was written");
        uint au = _store.PlacedUnitOf(move.LogBlock, move.Block);
        uint former = _store.MakeHome(_objects[move.Object].Onode, move.Block / _options.BlocksPerAu, au);
        if (former != BlobGeometry.None) { _former.Add((move.Object, former)); }
    }

    /// <summary>Commits the records of objects from <paramref name="first"/> on, as many as one batch takes.</summary>
    private Errno RecordSome(int first, out int next, out ulong sequence)
    {
        _store.Records.Begin();
        next = first;
        while (next < _objectCount && _store.TryAddRecord(_store.Onodes[_objects[next].Onode])) { next++; }
        Invariant.Require(next > first);
        Errno status = _store.CommitRecords(out sequence);
        if (status is not Errno.None) { return status; }
        for (int i = first; i < next; i++)
        {
            ObjectStore.NoteRecorded(_store.Onodes[_objects[i].Onode]);
            if (!_objects[i].Switched || _objects[i].OldPage == BlobGeometry.None) { continue; }
            _store.Blobs.DropCommittedPage(_objects[i].OldPage, sequence);
        }
        foreach ((int obj, uint au) in _former)
        {
            if (obj >= first && obj < next) { _store.FreeFormer(au, sequence); }
        }
        _store.Counters.RecordsWritten += next - first;
        return Errno.None;
    }

    /// <summary>Ends the batch. After a success the overlay forgets the blocks that are home. After a failure
    /// everything is as before, except that some units are already mapped.</summary>
    private void EndBatch(bool moved)
    {
        for (int m = 0; moved && m < _moveCount; m++)
        {
            ref MovingObject moving = ref _objects[_moves[m].Object];
            uint entry = _store.Overlay.FindAgain(_moves[m].Entry, moving.Onode, _moves[m].Block);
            if (entry == ChunkedSlab.None || _store.Overlay[entry]->LogBlock != _moves[m].LogBlock) { continue; }
            _store.Overlay.Remove(entry);
        }
        HoldPlaces(0, -1);
        for (int i = 0; i < _objectCount; i++)
        {
            uint number = _objects[i].Onode;
            Onode* onode = _store.Onodes[number];
            if (_objects[i].NewPage != BlobGeometry.None && !_objects[i].Switched)
            {
                _store.Blobs.ReturnPage(_objects[i].NewPage); // no record has named it
            }
            onode->Flags &= ~(OnodeFlags.Busy | OnodeFlags.Removed);
            onode->Flags |= OnodeFlags.LoosePromises;
            if (onode->Is(OnodeFlags.Stale) && moved)
            {
                // An object that changed meanwhile waits for the next call, so that this one ends.
                bool again = onode->HomeVersion != onode->Version;
                _store.UnlinkStale(number);
                if (again) { _store.MarkStale(number); }
            }
            if (onode->Pending > 0) { _store.DropEmptySlots(number, 0, _store.Onodes.Slots - 1); }
            else { _store.Settle(number); } // drops empty slots, too
        }
        _objectCount = 0;
        _moveCount = 0;
        _former.Clear();
    }

    private static ObjectKey KeyOf(Onode* onode) => new(onode->Group, onode->Image, onode->Index);
}
