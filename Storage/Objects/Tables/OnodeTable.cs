using System;
using System.Numerics;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects.Tables;

/// <summary>All onodes of a shard: found by key, listed by collection, and walked in order. Numbers and addresses are
/// stable while an onode lives.</summary>
internal sealed unsafe class OnodeTable : IDisposable
{
    private readonly ChunkedSlab _slab;
    private readonly UnmanagedMap<ObjectKey, uint> _byKey;
    private readonly int _mapWords;

    /// <param name="slots">Units of a whole object.</param>
    /// <param name="blocks">Blocks of a whole object.</param>
    /// <param name="expected">Number of objects to hold without growing.</param>
    public OnodeTable(int slots, int blocks, int expected)
    {
        Slots = slots;
        Blocks = blocks;
        _mapWords = (blocks + 63) / 64;
        int headerAndUnits = (sizeof(Onode) + (slots * sizeof(uint)) + 7) / 8 * 8;
        PresentOffset = headerAndUnits;
        _slab = new ChunkedSlab(headerAndUnits + (_mapWords * sizeof(ulong)));
        _byKey = new UnmanagedMap<ObjectKey, uint>(expected);
        Collections = new CollectionTable();
    }

    public int Slots { get; }
    public int Blocks { get; }
    public int Count => _slab.Count;

    public long MemoryBytes => _slab.MemoryBytes + _byKey.MemoryBytes + InOrder.MemoryBytes + PatchBytes;

    public long PatchBytes => PatchCount * sizeof(Patch);

    public CollectionTable Collections { get; }

    /// <summary>All onodes, by group, image and index.</summary>
    public SortedLeaves<ObjectKey, Onode> InOrder { get; } = new();

    /// <summary>Upper bound of all numbers, itself not in use. Not all numbers below it are live.</summary>
    public uint End => _slab.End;

    public bool IsLive(uint number) => this[number]->Live;

    /// <summary>Words of a block map.</summary>
    public int MapWords => _mapWords;

    private int PresentOffset { get; }

    public Onode* this[uint number] => (Onode*)_slab.At(number);

    /// <summary>The unit of each slot.</summary>
    public static uint* Units(Onode* onode) => (uint*)(onode + 1);

    /// <summary>Map with one bit for each block: set if the block has data at home.</summary>
    public ulong* Present(Onode* onode) => (ulong*)((byte*)onode + PresentOffset);

    /// <returns>The onode's number or <see cref="ChunkedSlab.None"/>.</returns>
    public uint Find(ObjectKey key) => _byKey.TryGet(key, out uint number) ? number : ChunkedSlab.None;

    public uint FindOrAdd(ObjectKey key)
    {
        if (_byKey.TryGet(key, out uint number)) { return number; }
        number = _slab.Allocate();
        Onode* onode = this[number];
        onode->Live = true;
        onode->Group = key.Group;
        onode->Image = key.Image;
        onode->Index = key.Index;
        (onode->Crcs, onode->Places) = (TablePage.None, TablePage.None);
        onode->OverlayHead = ChunkedSlab.None;
        new Span<uint>(Units(onode), Slots).Fill(Onode.Unmapped);
        Link(number, onode);
        return number;
    }

    /// <summary>Forgets an onode that holds nothing.</summary>
    public void Remove(uint number)
    {
        Onode* onode = this[number];
        Invariant.Require(onode->Flags == OnodeFlags.None && onode->OverlayCount == 0 && onode->Pending == 0);
        Invariant.Require(onode->Mapped == 0 && onode->PromisedSlots == 0 && onode->PatchCount == 0);
        Invariant.Require(!onode->Crcs.Exists && !onode->Places.Exists && onode->History is null);
        Unlink(onode);
        onode->Live = false;
        _slab.Free(number);
    }

    /// <summary>Moves an object that exists to a group that has no onode for it. It keeps its number.</summary>
    public void Regroup(uint number, ulong group)
    {
        Onode* onode = this[number];
        bool mayBeEmpty = Collections[onode->Collection]->MayHaveEmpty;
        CountUsage(onode, -1);
        Unlink(onode);
        onode->Group = group;
        Link(number, onode);
        CountUsage(onode, 1);
        Collections[onode->Collection]->MayHaveEmpty |= mayBeEmpty;
    }

    /// <summary>Returns the name that an object has now, from its former name and number.</summary>
    public ObjectKey PresentKeyOf(ObjectKey key, uint number) =>
        IsLive(number) && this[number]->Image == key.Image && this[number]->Index == key.Index
            ? this[number]->Key : key;

    /// <summary>Number of the patches of all objects.</summary>
    public long PatchCount { get; private set; }

    /// <summary>Replaces the patches of an object. Each object has memory for just the patches that it has.</summary>
    /// <param name="patches">In order of their blocks, and not in the object's own memory.</param>
    public void SetPatches(Onode* onode, ReadOnlySpan<Patch> patches)
    {
        Invariant.Require(patches.Length <= Patch.Most);
        if (patches.Length != onode->PatchCount)
        {
            NativeMemory.Free(onode->PatchMemory);
            onode->PatchMemory =
                patches.IsEmpty ? null : (Patch*)NativeMemory.Alloc((nuint)patches.Length, (nuint)sizeof(Patch));
        }
        PatchCount += patches.Length - onode->PatchCount;
        onode->PatchCount = (byte)patches.Length;
        patches.CopyTo(new Span<Patch>(onode->PatchMemory, patches.Length));
    }

    /// <summary>The scattered slots of an object, one bit each.</summary>
    public ulong ScatteredSlots(Onode* onode) =>
        onode->Places.Exists ? ScatteredSlots(new ReadOnlySpan<uint>(Units(onode), Slots)) : 0;

    /// <summary>Returns a bit for each scattered slot among the units of an object.</summary>
    public static ulong ScatteredSlots(ReadOnlySpan<uint> units)
    {
        ulong slots = 0;
        for (int slot = 0; slot < units.Length; slot++) { slots |= units[slot] == Onode.Scattered ? 1UL << slot : 0; }
        return slots;
    }

    public bool IsPresent(Onode* onode, int block) => (Present(onode)[block >> 6] >> (block & 63) & 1) != 0;

    /// <summary>True if the block is present, and no discard hides it.</summary>
    public bool IsAtHome(Onode* onode, int block) =>
        IsPresent(onode, block) && !(onode->HidesBlocks && onode->History->Hidden->Has(block));

    /// <summary>Returns one word of the map of the blocks that <see cref="IsAtHome"/> holds for.</summary>
    public ulong WordAtHome(Onode* onode, int word) =>
        Present(onode)[word] & ~(onode->HidesBlocks ? (*onode->History->Hidden)[word] : 0);

    public void SetPresent(Onode* onode, int block)
    {
        ulong* word = Present(onode) + (block >> 6);
        ulong bit = 1UL << (block & 63);
        if ((*word & bit) == 0) { onode->HomeBlocks++; }
        *word |= bit;
    }

    public void ClearPresent(Onode* onode, int block)
    {
        ulong* word = Present(onode) + (block >> 6);
        ulong bit = 1UL << (block & 63);
        if ((*word & bit) != 0) { onode->HomeBlocks--; }
        *word &= ~bit;
    }

    /// <summary>Number of blocks present among [first, first + count).</summary>
    public int CountPresent(Onode* onode, int first, int count)
    {
        ulong* present = Present(onode);
        int total = 0;
        for (int at = first; at < first + count;)
        {
            int bits = Math.Min(64 - (at & 63), first + count - at);
            ulong mask = bits == 64 ? ulong.MaxValue : ((1UL << bits) - 1) << (at & 63);
            total += BitOperations.PopCount(present[at >> 6] & mask);
            at += bits;
        }
        return total;
    }

    public void Dispose()
    {
        for (uint number = 0; number < End && PatchCount > 0; number++)
        {
            if (IsLive(number)) { SetPatches(this[number], default); }
        }
        _slab.Dispose();
        _byKey.Dispose();
        Collections.Dispose();
        InOrder.FreeLeaves();
    }

    private void Link(uint number, Onode* onode)
    {
        ObjectKey key = onode->Key;
        uint collection = Collections.FindOrAdd(new ImageKey(key.Group, key.Image));
        Collection* owner = Collections[collection];
        onode->Collection = collection;
        onode->PrevInCollection = ChunkedSlab.None;
        onode->NextInCollection = owner->FirstOnode;
        if (owner->FirstOnode != ChunkedSlab.None) { this[owner->FirstOnode]->PrevInCollection = number; }
        owner->FirstOnode = number;
        owner->Onodes++;
        _byKey.Set(key, number);
        InOrder.Insert(InOrder.LowerBound(key, out _), onode);
    }

    private void Unlink(Onode* onode)
    {
        Collection* owner = Collections[onode->Collection];
        if (onode->NextInCollection != ChunkedSlab.None)
        {
            this[onode->NextInCollection]->PrevInCollection = onode->PrevInCollection;
        }
        if (onode->PrevInCollection != ChunkedSlab.None)
        {
            this[onode->PrevInCollection]->NextInCollection = onode->NextInCollection;
        }
        else { owner->FirstOnode = onode->NextInCollection; }
        owner->Onodes--;
        Collections.RemoveIfIdle(onode->Collection);
        ObjectKey key = new(onode->Group, onode->Image, onode->Index);
        _ = _byKey.Remove(key);
        InOrder.RemoveAt(InOrder.LowerBound(key, out _));
    }

    /// <summary>Counts an object that exists in or out of its collection.</summary>
    private void CountUsage(Onode* onode, int change)
    {
        Collection* owner = Collections[onode->Collection];
        owner->Objects += change;
        owner->Aus += change * (onode->Mapped + onode->PromisedSlots);
        if (onode->History is not null) { owner->KeptPages += change * onode->History->Charged; }
    }
}
