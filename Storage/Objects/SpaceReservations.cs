using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects;

/// <summary>The slots of all objects, and the space that is promised to blocks which are still in the log. A write gets
/// its promise before it is logged, and its home when it moves, so that the move never lacks room.
/// <para>Invariant: the counts are those of all objects. Only this class changes a slot or a count.</para></summary>
internal sealed unsafe class SpaceReservations(OnodeTable onodes, OverlayTable overlay, ObjectStoreOptions options)
{
    /// <summary>Units that are promised to slots.</summary>
    public uint Aus { get; private set; }

    /// <summary>Number of slots with a unit.</summary>
    public long UnitSlots { get; private set; }

    /// <summary>Number of slots with a home or a promise.</summary>
    public long Slots { get; private set; }

    /// <summary>Number of objects with such a slot.</summary>
    public long Objects { get; private set; }

    /// <summary>Changes what a slot has: a unit, or one of the constants of <see cref="Onode"/>.</summary>
    public void SetSlot(Onode* onode, int slot, uint value)
    {
        uint* unit = OnodeTable.Units(onode) + slot;
        Count(onode, *unit, -1);
        *unit = value;
        Count(onode, value, 1);
    }

    /// <summary>Promises a unit to each unmapped slot in [first, last].</summary>
    public void Promise(uint number, int firstSlot, int lastSlot)
    {
        Onode* onode = onodes[number];
        uint* units = OnodeTable.Units(onode);
        for (int slot = firstSlot; slot <= lastSlot; slot++)
        {
            if (units[slot] == Onode.Unmapped) { SetSlot(onode, slot, Onode.Promised); }
        }
    }

    /// <summary>Ends the promises of an object that no block needs.</summary>
    public void TakeBackPromises(uint number)
    {
        Onode* onode = onodes[number];
        uint* units = OnodeTable.Units(onode);
        for (int slot = 0; slot < onodes.Slots && onode->PromisedSlots > 0; slot++)
        {
            if (units[slot] == Onode.Promised && !HasBlocks(onode, number, slot))
            {
                SetSlot(onode, slot, Onode.Unmapped);
            }
        }
    }

    /// <summary>True if a slot needs its home or its promise: it has a block, at home or in the log.</summary>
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

    private void Count(Onode* onode, uint value, int change)
    {
        if (value == Onode.Unmapped) { return; }
        if (onode->Mapped + onode->PromisedSlots == (change > 0 ? 0 : 1)) { Objects += change; }
        Slots += change;
        onodes.Collections[onode->Collection]->Aus += change;
        if (value == Onode.Promised)
        {
            onode->PromisedSlots += change;
            Aus = (uint)(Aus + change);
            return;
        }
        onode->Mapped += change;
        UnitSlots += Onode.IsUnit(value) ? change : 0;
    }
}
