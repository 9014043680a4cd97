using System;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects;

/// <summary>The space that is promised to blocks which are still in the log. A write gets its promise before it is
/// logged, and its unit when it moves home, so that the move never lacks room.
/// <para>Invariant: <see cref="Aus"/> is the number of promised slots of all objects, and <see cref="Pages"/> that of
/// objects with a promised checksum page. Only this class changes either.</para></summary>
internal sealed unsafe class SpaceReservations(OnodeTable onodes, OverlayTable overlay, SpaceAllocator space,
    ObjectStoreOptions options)
{
    /// <summary>Units that are promised to slots.</summary>
    public uint Aus { get; private set; }

    /// <summary>Checksum pages that are promised to objects.</summary>
    public uint Pages { get; private set; }

    /// <summary>Units that all promises need, those of pages included.</summary>
    public long PromisedAus => Aus + PageAusPromised(0);

    /// <summary>True if the object's next write needs the promise of a checksum page.</summary>
    public static bool NeedsPage(Onode* onode) =>
        onode->CrcPage == BlobGeometry.None && !onode->Is(OnodeFlags.PagePromised);

    /// <summary>Units that a new promise can still get; may be negative after forced promises (replay).</summary>
    public long AvailableAus(uint newPages) =>
        (long)space.FreeAus + space.LeavingAus - Aus - PageAusPromised(newPages) - options.EffectiveReserveAus;

    /// <summary>Promises a unit to each unmapped slot in [first, last], and a checksum page if there is none.</summary>
    public void Promise(uint number, int firstSlot, int lastSlot)
    {
        Onode* onode = onodes[number];
        uint* units = OnodeTable.Units(onode);
        for (int slot = firstSlot; slot <= lastSlot; slot++)
        {
            if (units[slot] != Onode.Unmapped) { continue; }
            PromiseSlot(onode, slot);
            onodes.Collections[onode->Collection]->Aus++;
        }
        if (NeedsPage(onode))
        {
            onode->Flags |= OnodeFlags.PagePromised;
            Pages++;
        }
    }

    /// <summary>Promises a unit to one slot. The caller counts it for the object's collection.</summary>
    public void PromiseSlot(Onode* onode, int slot)
    {
        OnodeTable.Units(onode)[slot] = Onode.Promised;
        onode->PromisedSlots++;
        Aus++;
    }

    /// <summary>Ends the promise of one slot, which gets its unit now or needs none.</summary>
    public void EndSlotPromise(Onode* onode)
    {
        onode->PromisedSlots--;
        Aus--;
    }

    /// <summary>Ends the promise of a checksum page: the object has its own now, or needs none.</summary>
    public void EndPagePromise(Onode* onode)
    {
        if (!onode->Is(OnodeFlags.PagePromised)) { return; }
        onode->Flags &= ~OnodeFlags.PagePromised;
        Pages--;
    }

    /// <summary>Ends the promises of an object that no block needs.</summary>
    public void TakeBackPromises(uint number)
    {
        Onode* onode = onodes[number];
        uint* units = OnodeTable.Units(onode);
        for (int slot = 0; slot < onodes.Slots && onode->PromisedSlots > 0; slot++)
        {
            if (units[slot] != Onode.Promised || HasBlocks(onode, number, slot)) { continue; }
            units[slot] = Onode.Unmapped;
            EndSlotPromise(onode);
            onodes.Collections[onode->Collection]->Aus--;
        }
        if (onode->OverlayCount == 0) { EndPagePromise(onode); }
    }

    /// <summary>True if a slot needs its unit or its promise: it has a block, at home or in the log.</summary>
    public bool HasBlocks(Onode* onode, uint number, int slot)
    {
        int first = slot * options.BlocksPerAu;
        if (onode->HomeBlocks > 0 && onodes.CountPresent(onode, first, options.BlocksPerAu) > 0) { return true; }
        for (int b = first; onode->OverlayCount > 0 && b < first + options.BlocksPerAu; b++)
        {
            if (overlay.Find(number, b) != ChunkedSlab.None) { return true; }
        }
        return false;
    }

    /// <summary>Units that the promised checksum pages need beyond the pages that are free.</summary>
    private long PageAusPromised(uint newPages)
    {
        long missing = Math.Max(0, (long)Pages + newPages - space.FreePages);
        return (missing + options.BlocksPerAu - 1) / options.BlocksPerAu;
    }
}
