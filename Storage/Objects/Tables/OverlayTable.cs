using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects.Tables;

/// <summary>The overlay: (object, block) -> (place in the log, CRC), for blocks that are not home yet. Found by key in
/// O(1), listed by object (whole-object moves, discards) and by bucket: a stretch of the log, or a unit that a large
/// write went to (what pins the oldest segment). Bounded by the number of blocks that fit in the log, and in the units
/// of large writes that it names.</summary>
internal sealed unsafe class OverlayTable : IDisposable
{
    private readonly OnodeTable _onodes;
    private readonly ChunkedSlab _slab = new(sizeof(OverlayEntry));
    private readonly UnmanagedMap<BlockKey, uint> _byKey;
    private readonly uint* _bucketHead; // heads of the log's buckets; those of units are in _direct
    private readonly uint _bucketBlocks;
    private readonly DirectUnits _direct;
    private readonly uint _directFrom; // the data region's first block on the device
    private readonly uint _unitBlocks;

    /// <param name="bucketBytes">Length of a bucket of the log, ideally its segment size.</param>
    /// <param name="expected">Number of entries to hold without growing.</param>
    /// <param name="data">The data region, which lies after the log.</param>
    /// <param name="direct">Units of the data region that large writes went to.</param>
    public OverlayTable(OnodeTable onodes, long bucketBytes, int expected, in BlobGeometry data, DirectUnits direct)
    {
        _onodes = onodes;
        _direct = direct;
        _byKey = new UnmanagedMap<BlockKey, uint>(expected / 2 * 3); // at most half full: see BlockKey
        Invariant.Require((data.OffsetBytes + data.SizeBytes) / Units.BlockBytes < uint.MaxValue);
        _directFrom = (uint)(data.OffsetBytes / Units.BlockBytes);
        _unitBlocks = (uint)data.PagesPerAu;
        _bucketBlocks = (uint)(bucketBytes / Units.BlockBytes);
        Invariant.Require(_bucketBlocks > 0);
        uint buckets = (_directFrom + _bucketBlocks - 1) / _bucketBlocks;
        _bucketHead = (uint*)NativeMemory.Alloc(buckets, sizeof(uint));
        new Span<uint>(_bucketHead, (int)buckets).Fill(ChunkedSlab.None);
    }

    /// <summary>Number of blocks that are not home.</summary>
    public int Count => _slab.Count;

    /// <summary>Memory of the table in bytes. It grows to what a full log needs, and never shrinks.</summary>
    public long MemoryBytes => _slab.MemoryBytes + _byKey.MemoryBytes;

    public OverlayEntry* this[uint entry] => (OverlayEntry*)_slab.At(entry);

    /// <returns>The entry or <see cref="ChunkedSlab.None"/>.</returns>
    public uint Find(uint onode, int block) =>
        _byKey.TryGet(Key(onode, block), out uint entry) ? entry : ChunkedSlab.None;

    /// <summary>Like <see cref="Find"/>, but without a search if the block still has its former entry.</summary>
    public uint FindAgain(uint entry, uint onode, int block) =>
        this[entry]->Onode == onode && this[entry]->Block == (uint)block ? entry : Find(onode, block);

    /// <summary>Adds the block, or points its entry to the new place.</summary>
    public void Set(uint onode, int block, uint logBlock, uint crc)
    {
        BlockKey key = Key(onode, block);
        OverlayEntry* entry;
        TellDirect(logBlock, 1);
        if (_byKey.TryGet(key, out uint number))
        {
            entry = this[number];
            UnlinkFromBucket(entry);
            TellDirect(entry->LogBlock, -1);
        }
        else
        {
            number = _slab.Allocate();
            _byKey.Set(key, number);
            entry = this[number];
            entry->Onode = onode;
            entry->Block = (uint)block;
            Onode* owner = _onodes[onode];
            entry->PrevOfObject = ChunkedSlab.None;
            entry->NextOfObject = owner->OverlayHead;
            if (owner->OverlayHead != ChunkedSlab.None) { this[owner->OverlayHead]->PrevOfObject = number; }
            owner->OverlayHead = number;
            owner->OverlayCount++;
        }
        entry->LogBlock = logBlock;
        entry->Crc = crc;
        uint* head = HeadOf(logBlock);
        entry->PrevInBucket = ChunkedSlab.None;
        entry->NextInBucket = *head;
        if (entry->NextInBucket != ChunkedSlab.None) { this[entry->NextInBucket]->PrevInBucket = number; }
        *head = number;
    }

    public void Remove(uint number)
    {
        OverlayEntry* entry = this[number];
        UnlinkFromBucket(entry);
        TellDirect(entry->LogBlock, -1);
        Onode* owner = _onodes[entry->Onode];
        if (entry->NextOfObject != ChunkedSlab.None) { this[entry->NextOfObject]->PrevOfObject = entry->PrevOfObject; }
        if (entry->PrevOfObject != ChunkedSlab.None) { this[entry->PrevOfObject]->NextOfObject = entry->NextOfObject; }
        else { owner->OverlayHead = entry->NextOfObject; }
        owner->OverlayCount--;
        _ = _byKey.Remove(Key(entry->Onode, (int)entry->Block));
        entry->Block = ChunkedSlab.None; // FindAgain may look at it
        _slab.Free(number);
    }

    /// <summary>Begins a search for onodes with blocks in a range of the device: a range of the log, or the payload
    /// of an entry outside it.</summary>
    public static OverlaySearch SearchIn(LogRange range)
    {
        uint from = (uint)(range.Start.DeviceOffset / Units.BlockBytes);
        return new OverlaySearch
        {
            From = from,
            To = from + (uint)range.Blocks,
            NextBucket = from,
            Next = ChunkedSlab.None,
        };
    }

    /// <summary>Returns the next onode of the search, or <see cref="ChunkedSlab.None"/> when there are no more. An
    /// onode with several blocks is returned several times.</summary>
    /// <param name="skip">Flag of the onodes to skip.</param>
    public uint FindNext(ref OverlaySearch search, OnodeFlags skip)
    {
        while (true)
        {
            while (search.Next != ChunkedSlab.None)
            {
                OverlayEntry* entry = this[search.Next];
                search.Next = entry->NextInBucket;
                if (entry->LogBlock >= search.From && entry->LogBlock < search.To
                    && (_onodes[entry->Onode]->Flags & skip) == 0)
                {
                    return entry->Onode;
                }
            }
            if (search.NextBucket >= search.To) { return ChunkedSlab.None; }
            uint* head = HeadOf(search.NextBucket); // null = an entry that named the unit has left the log
            if (head is not null) { search.Next = *head; }
            search.NextBucket = EndOfBucket(search.NextBucket);
        }
    }

    /// <summary>Notes that a move home starts (+) or stops (-) needing this many blocks of the block's unit. The unit
    /// then stays, whatever becomes of its overlay entries. Has no effect for blocks of the log.</summary>
    public void Hold(uint block, int change) => TellDirect(block, change);

    public void Dispose()
    {
        _slab.Dispose();
        _byKey.Dispose();
        NativeMemory.Free(_bucketHead);
    }

    private void TellDirect(uint block, int change)
    {
        if (block >= _directFrom) { _direct.OnOverlay(UnitOf(block), change); }
    }

    private uint UnitOf(uint block) => (block - _directFrom) / _unitBlocks;

    /// <summary>Head of the list of the bucket that a block of the device lies in.</summary>
    private uint* HeadOf(uint block) =>
        block < _directFrom ? _bucketHead + (block / _bucketBlocks) : _direct.OverlayHeadOf(UnitOf(block));

    /// <summary>First block after the bucket that a block of the device lies in.</summary>
    public uint EndOfBucket(uint block) => block < _directFrom
        ? Math.Min(_directFrom, (block / _bucketBlocks * _bucketBlocks) + _bucketBlocks)
        : _directFrom + ((UnitOf(block) + 1) * _unitBlocks);

    private void UnlinkFromBucket(OverlayEntry* entry)
    {
        if (entry->NextInBucket != ChunkedSlab.None) { this[entry->NextInBucket]->PrevInBucket = entry->PrevInBucket; }
        if (entry->PrevInBucket != ChunkedSlab.None) { this[entry->PrevInBucket]->NextInBucket = entry->NextInBucket; }
        else { *HeadOf(entry->LogBlock) = entry->NextInBucket; }
    }

    private static BlockKey Key(uint onode, int block) => new(((ulong)onode << 32) | (uint)block);

    /// <summary>Neighbouring blocks of an object are neighbours in the table, too: a large write finds
    /// eight in two or three cache lines. Groups of eight make long chains in a nearly full table, so
    /// this one is at most half full.</summary>
    private readonly record struct BlockKey(ulong Value) : IHashKey<BlockKey>
    {
        public ulong Hash() => (Mix.Bits(Value >> 3) & ~7UL) | (Value & 7);
    }
}
