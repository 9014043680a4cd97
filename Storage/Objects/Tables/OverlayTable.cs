using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects.Tables;

/// <summary>The overlay: (object, block) -> (place of the payload, CRC), for blocks that are not home yet. Found by
/// each object's index, listed by object (moves, discards) and by bucket: a stretch of the log, or a unit of the data
/// region (what pins the oldest segment). A slot has one entry for all its blocks, or one for each. Bounded by the
/// number of blocks that the log holds or refers to.</summary>
internal sealed unsafe class OverlayTable : IDisposable
{
    /// <summary>Added to the number of a slot, to make the key of an entry for all its blocks.</summary>
    private const int SlotKeys = 1 << 15;

    private readonly OnodeTable _onodes;
    private readonly ChunkedSlab _slab = new(sizeof(OverlayEntry));
    private readonly ChunkedSlab _slotCrcs = new(BlobGeometry.MaxPagesPerAu * sizeof(uint));
    private readonly uint* _bucketHead; // heads of the log's buckets; those of units are in _held
    private readonly uint _bucketBlocks;
    private readonly HeldPages _held;
    private readonly BlobGeometry _data;
    private readonly uint _dataFrom; // the data region's first block on the device
    private long _indexBytes;

    /// <param name="bucketBytes">Length of a bucket of the log, ideally its segment size.</param>
    /// <param name="data">The data region, which lies after the log.</param>
    /// <param name="held">Pages of the data region that writes went to.</param>
    public OverlayTable(OnodeTable onodes, long bucketBytes, in BlobGeometry data, HeldPages held)
    {
        (_onodes, _held, _data) = (onodes, held, data);
        Invariant.Require(onodes.Blocks <= SlotKeys);
        Invariant.Require((data.OffsetBytes + data.SizeBytes) / Units.BlockBytes < uint.MaxValue);
        _dataFrom = (uint)(data.OffsetBytes / Units.BlockBytes);
        _bucketBlocks = (uint)(bucketBytes / Units.BlockBytes);
        Invariant.Require(_bucketBlocks > 0);
        uint buckets = (_dataFrom + _bucketBlocks - 1) / _bucketBlocks;
        _bucketHead = (uint*)NativeMemory.Alloc(buckets, sizeof(uint));
        new Span<uint>(_bucketHead, (int)buckets).Fill(ChunkedSlab.None);
    }

    /// <summary>Number of blocks that are not home.</summary>
    public int Count { get; private set; }

    /// <summary>Memory of the table in bytes. That of entries grows to what a full log needs, and stays.</summary>
    public long MemoryBytes => _slab.MemoryBytes + _slotCrcs.MemoryBytes + _indexBytes;

    public OverlayEntry* this[uint entry] => (OverlayEntry*)_slab.At(entry);

    /// <returns>The entry that has the block, or <see cref="ChunkedSlab.None"/>.</returns>
    public uint Find(uint onode, int block)
    {
        Onode* owner = _onodes[onode];
        uint entry = FindSlot(owner, block);
        return entry != ChunkedSlab.None || !HasSingles(owner) ? entry : Find(owner, (ushort)block);
    }

    /// <summary>Device offset / 4096 of one of an entry's blocks.</summary>
    public static uint PlaceOf(OverlayEntry* entry, int block) => entry->LogBlock + (uint)(block - entry->Block);

    /// <summary>CRC of each of an entry's blocks.</summary>
    public ReadOnlySpan<uint> CrcsOf(OverlayEntry* entry) =>
        new(entry->Blocks == 1 ? &entry->Crc : _slotCrcs.At(entry->Crc), entry->Blocks);

    /// <summary>Adds consecutive blocks, in place of older ones.</summary>
    /// <param name="logBlock">Device offset / 4096 of the first one.</param>
    public void Set(uint onode, int firstBlock, uint logBlock, ReadOnlySpan<uint> crcs)
    {
        for (int i = 0, count; i < crcs.Length; i += count)
        {
            (int block, uint at) = (firstBlock + i, logBlock + (uint)i);
            bool isSlot = crcs.Length - i >= _data.PagesPerAu && at >= _dataFrom
                && _data.PlaceInAu((uint)block) == 0 && _data.PlaceInAu(at - _dataFrom) == 0;
            count = isSlot ? _data.PagesPerAu : 1;
            Remove(onode, block, count);
            Add(onode, block, at, crcs.Slice(i, count));
        }
    }

    /// <summary>Forgets the blocks of a range.</summary>
    public void Remove(uint onode, int firstBlock, int blocks)
    {
        Onode* owner = _onodes[onode];
        if (owner->OverlayCount == 0) { return; }
        int end = firstBlock + blocks;
        if (_data.PlaceInAu((uint)firstBlock) != 0) { Split(FindSlot(owner, firstBlock)); }
        if (_data.PlaceInAu((uint)end) != 0) { Split(FindSlot(owner, end)); }
        if (blocks <= Math.Max(owner->OverlayCount, _data.PagesPerAu))
        {
            for (int block = firstBlock; block < end; block++)
            {
                uint entry = Find(onode, block);
                if (entry == ChunkedSlab.None)
                {
                    if (!HasSingles(owner)) { block |= _data.PagesPerAu - 1; }
                    continue;
                }
                block += this[entry]->Blocks - 1;
                Remove(entry);
            }
            return;
        }
        for (uint entry = owner->OverlayHead, next; entry != ChunkedSlab.None; entry = next)
        {
            next = this[entry]->NextOfObject;
            if (this[entry]->Block >= firstBlock && this[entry]->Block < end) { Remove(entry); }
        }
    }

    /// <summary>Forgets those blocks of a range that still lie where they lay.</summary>
    /// <param name="blocks">The blocks of one former entry.</param>
    public void RemoveIfAt(uint onode, int firstBlock, int blocks, uint logBlock)
    {
        for (int block = firstBlock; block < firstBlock + blocks; block++)
        {
            uint entry = Find(onode, block);
            if (entry == ChunkedSlab.None) { continue; }
            bool isSame = PlaceOf(this[entry], block) == logBlock + (uint)(block - firstBlock);
            block += this[entry]->Blocks - 1;
            if (isSame) { Remove(entry); }
        }
    }

    /// <summary>Takes a block out of its object, since a snapshot needs these contents. The entry stays in its bucket,
    /// and so keeps its place in use until <see cref="RemoveCovered"/>.</summary>
    /// <returns>The entry, or <see cref="ChunkedSlab.None"/> if the block has none.</returns>
    public uint Cover(uint onode, int block)
    {
        Split(FindSlot(_onodes[onode], block));
        uint entry = Find(onode, block);
        if (entry != ChunkedSlab.None) { UnlinkFromObject(this[entry]); }
        return entry;
    }

    /// <summary>Forgets an entry that its object no longer has.</summary>
    public void RemoveCovered(uint number)
    {
        (uint logBlock, int blocks) = (this[number]->LogBlock, this[number]->Blocks);
        Free(number);
        if (logBlock >= _dataFrom) { _held.Hide(logBlock - _dataFrom, blocks); }
    }

    /// <summary>Forgets all blocks of an object.</summary>
    public void Clear(Onode* onode)
    {
        while (onode->OverlayCount > 0) { Remove(onode->OverlayHead); }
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
                if (entry->LogBlock + entry->Blocks > search.From && entry->LogBlock < search.To
                    && (_onodes[entry->Onode]->Flags & skip) == 0)
                {
                    return entry->Onode;
                }
            }
            if (search.NextBucket >= search.To) { return ChunkedSlab.None; }
            uint* head = HeadOf(search.NextBucket); // null = the entries that named the unit have left the log
            if (head is not null) { search.Next = *head; }
            search.NextBucket = EndOfBucket(search.NextBucket);
        }
    }

    /// <summary>Must be called before the onodes are freed.</summary>
    public void Dispose()
    {
        _slab.Dispose();
        _slotCrcs.Dispose();
        for (uint onode = 0; onode < _onodes.End && _indexBytes > 0; onode++) { FreeIndex(_onodes[onode]); }
        NativeMemory.Free(_bucketHead);
    }

    private bool HasSingles(Onode* onode) => onode->OverlayCount > onode->OverlaySlots * _data.PagesPerAu;

    private uint Find(Onode* owner, ushort key) => owner->Overlay is not null ? OverlayIndex.Find(owner->Overlay, key)
        : KeyOf(this[owner->OverlayHead]) == key ? owner->OverlayHead : ChunkedSlab.None;

    private uint FindSlot(Onode* owner, int block) =>
        owner->OverlaySlots == 0 ? ChunkedSlab.None : Find(owner, SlotKey(block));

    private void AddToIndex(Onode* owner, uint entry)
    {
        _indexBytes -= OverlayIndex.BytesOf(owner->Overlay);
        owner->Overlay = OverlayIndex.Add(owner->Overlay, KeyOf(this[entry]), entry);
        _indexBytes += OverlayIndex.BytesOf(owner->Overlay);
    }

    private void FreeIndex(Onode* owner)
    {
        _indexBytes -= OverlayIndex.BytesOf(owner->Overlay);
        NativeMemory.Free(owner->Overlay);
        owner->Overlay = null;
    }

    /// <summary>Adds an entry for blocks that have none.</summary>
    private void Add(uint onode, int block, uint logBlock, ReadOnlySpan<uint> crcs)
    {
        uint number = _slab.Allocate();
        OverlayEntry* entry = this[number];
        Onode* owner = _onodes[onode];
        (entry->Onode, entry->LogBlock, entry->Crc) = (onode, logBlock, crcs[0]);
        (entry->Block, entry->Blocks) = ((ushort)block, (ushort)crcs.Length);
        if (crcs.Length > 1)
        {
            entry->Crc = _slotCrcs.Allocate();
            crcs.CopyTo(new Span<uint>(_slotCrcs.At(entry->Crc), crcs.Length));
            owner->OverlaySlots++;
        }
        if (owner->OverlayCount > 0)
        {
            if (owner->Overlay is null) { AddToIndex(owner, owner->OverlayHead); }
            AddToIndex(owner, number);
        }

        entry->PrevOfObject = ChunkedSlab.None;
        entry->NextOfObject = owner->OverlayHead;
        if (owner->OverlayHead != ChunkedSlab.None) { this[owner->OverlayHead]->PrevOfObject = number; }
        owner->OverlayHead = number;
        owner->OverlayCount += crcs.Length;
        Count += crcs.Length;

        uint* head = logBlock < _dataFrom ? HeadOf(logBlock) : _held.Show(logBlock - _dataFrom, crcs.Length);
        entry->PrevInBucket = ChunkedSlab.None;
        entry->NextInBucket = *head;
        if (*head != ChunkedSlab.None) { this[*head]->PrevInBucket = number; }
        *head = number;
    }

    private void Remove(uint number)
    {
        UnlinkFromObject(this[number]);
        RemoveCovered(number);
    }

    /// <summary>Replaces the entry of a whole slot with one for each block. Its pages are shown all the time.</summary>
    private void Split(uint number)
    {
        if (number == ChunkedSlab.None) { return; }
        OverlayEntry whole = *this[number];
        Span<uint> crcs = stackalloc uint[BlobGeometry.MaxPagesPerAu];
        CrcsOf(this[number]).CopyTo(crcs);
        UnlinkFromObject(this[number]);
        Free(number);
        for (int i = 0; i < whole.Blocks; i++)
        {
            Add(whole.Onode, whole.Block + i, whole.LogBlock + (uint)i, crcs.Slice(i, 1));
        }
    }

    private void Free(uint number)
    {
        OverlayEntry* entry = this[number];
        if (entry->NextInBucket != ChunkedSlab.None) { this[entry->NextInBucket]->PrevInBucket = entry->PrevInBucket; }
        if (entry->PrevInBucket != ChunkedSlab.None) { this[entry->PrevInBucket]->NextInBucket = entry->NextInBucket; }
        else { *HeadOf(entry->LogBlock) = entry->NextInBucket; }
        _slab.Free(number);
    }

    private void UnlinkFromObject(OverlayEntry* entry)
    {
        Onode* owner = _onodes[entry->Onode];
        if (entry->NextOfObject != ChunkedSlab.None) { this[entry->NextOfObject]->PrevOfObject = entry->PrevOfObject; }
        if (entry->PrevOfObject != ChunkedSlab.None) { this[entry->PrevOfObject]->NextOfObject = entry->NextOfObject; }
        else { owner->OverlayHead = entry->NextOfObject; }
        owner->OverlayCount -= entry->Blocks;
        Count -= entry->Blocks;

        if (entry->Blocks > 1)
        {
            _slotCrcs.Free(entry->Crc);
            owner->OverlaySlots--;
        }
        if (owner->OverlayCount > 0) { OverlayIndex.Remove(owner->Overlay, KeyOf(entry)); }
        else if (owner->Overlay is not null) { FreeIndex(owner); }
    }

    /// <summary>Head of the list of the bucket that a block of the device lies in.</summary>
    private uint* HeadOf(uint block) => block < _dataFrom
        ? _bucketHead + (block / _bucketBlocks)
        : _held.OverlayHeadOf(_data.AuOfPage(block - _dataFrom));

    /// <summary>First block after the bucket that a block of the device lies in.</summary>
    private uint EndOfBucket(uint block) => block < _dataFrom
        ? Math.Min(_dataFrom, (block / _bucketBlocks * _bucketBlocks) + _bucketBlocks)
        : _dataFrom + _data.FirstPageOf(_data.AuOfPage(block - _dataFrom) + 1);

    private ushort KeyOf(OverlayEntry* entry) => entry->Blocks == 1 ? entry->Block : SlotKey(entry->Block);

    private ushort SlotKey(int block) => (ushort)(SlotKeys + _data.AuOfPage((uint)block));
}
