using System;
using System.Numerics;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Storage.Objects.Records;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects.History;

/// <summary>Keeps the contents of blocks when a stamped change is applied. That happens in memory, and copies nothing.
/// <para>The home of an object with a history changes only in a move. So a discard <em>hides</em> its blocks, where it
/// would otherwise free them. Until the move, a replay finds the same home, and keeps the same contents.</para>
/// </summary>
internal sealed unsafe class BlockKeeper(ObjectStore store, Histories histories)
{
    /// <summary>Number of pending rows of discards from which further discards wait. They take 18 MiB.</summary>
    private const int MostDiscardedRows = 1 << 20;

    private readonly HistoryRow[] _rows = new HistoryRow[store.Options.BlocksPerObject];
    private long _discardedRows;

    /// <summary>Number of objects with hidden blocks.</summary>
    public int HidingObjects { get; private set; }

    /// <summary>Set while an entry is applied to a replica that has lost records. A hole may have had data.</summary>
    public bool AreHolesLost { get; set; }

    /// <summary>True if stamped discards should wait until objects have moved home.</summary>
    public bool AreDiscardsAhead => _discardedRows >= MostDiscardedRows;

    /// <summary>True if a change may have to keep a block, and so needs room.</summary>
    private bool MayKeep(ObjectKey key, ulong stamp, int firstBlock, int blocks)
    {
        ulong owner = OwnerOf(key, stamp);
        if (owner == 0) { return false; }
        Onode* onode = histories.Find(key);
        return onode is null || owner > onode->History->Stamp
            || OnodeRecord.CountBits(onode->History->Kept, firstBlock, blocks) < blocks;
    }

    /// <summary>Returns the pages that a write may keep: one for each block, hole or not, and those of a first table.
    /// </summary>
    public int PagesOfWrite(ObjectKey key, ulong stamp, int firstBlock, int blocks) =>
        MayKeep(key, stamp, firstBlock, blocks) && !Sabotage.Is(SabotageKind.KeepsWithoutRoom)
            ? blocks + Histories.TablePages : 0;

    /// <summary>Returns the pages that a discard keeps, with their tables, less those of the slots that it empties.
    /// </summary>
    /// <param name="credit">Gets the pages that those slots have saved.</param>
    public int PagesOfDiscard(ObjectKey key, ulong stamp, int firstBlock, int blocks, out int credit)
    {
        credit = 0;
        if (!MayKeep(key, stamp, firstBlock, blocks)) { return 0; }
        (uint number, int size) = (store.Onodes.Find(key), store.Options.BlocksPerAu);
        Onode* onode = number == ChunkedSlab.None ? null : store.Onodes[number];
        ObjectHistory* history = onode is null ? null : onode->History;
        bool hasKept = history is not null && OwnerOf(key, stamp) <= history->Stamp;
        int lost = store.LostRanges.BlocksOf(new PgId(key.Group), new ObjectId(new ImageId(key.Image), key.Index));
        // A pending write from before the snapshot may fill holes, which the discard then has to keep.
        bool mayFill = onode is not null && onode->Pending > 0 && !hasKept;
        (int rows, int pages) = (0, 0);
        for (int block = firstBlock; block < firstBlock + blocks; block++)
        {
            if (hasKept && history->Kept.Has(block)) { continue; }
            bool hasData = onode is not null
                && (HasData(number, block, 1) || (mayFill && IsTaken(onode, block / size)));
            pages += hasData ? 1 : 0;
            rows += hasData || block < lost || (onode is not null && store.LostMarks.Has(onode, block)) ? 1 : 0;
        }
        if (rows == 0) { return 0; }
        // The table page of former rows does not count: a fold may give it back before the discard is applied.
        pages += Histories.TablePages + (rows / store.Options.SheetRows);
        int endSlot = onode is null ? 0 : (firstBlock + blocks) / size;
        for (int slot = (firstBlock + size - 1) / size; slot < endSlot; slot++)
        {
            credit += HasData(number, slot * size, size) || (mayFill && IsTaken(onode, slot)) ? size : 0;
        }
        credit = Math.Min(credit, pages);
        return pages - credit;
    }

    /// <summary>Makes rows for the blocks that are about to change for the first time under a stamp.</summary>
    /// <param name="withHoles">False for a discard, which does not change holes.</param>
    /// <returns>Number of new rows.</returns>
    public int Keep(uint number, ulong stamp, int firstBlock, int blocks, bool withHoles)
    {
        Onode* onode = store.Onodes[number];
        (ulong owner, ulong last) = (OwnerOf(onode->Key, stamp), onode->History is null ? 0 : onode->History->Stamp);
        // Rows with a higher stamp have come from another replica, together with all that this change keeps.
        if (owner == 0 || (stamp < last && !Sabotage.Is(SabotageKind.ReplayKeepsAgain))) { return 0; }
        int count = 0;
        for (int block = firstBlock; block < firstBlock + blocks; block++)
        {
            if (owner <= last && onode->History->Kept.Has(block)) { continue; }
            uint entry = store.Overlay.Cover(number, block);
            uint page = entry != ChunkedSlab.None ? HistoryRow.Covered
                : store.Onodes.IsAtHome(onode, block) ? HistoryRow.Home
                : store.LostMarks.Has(onode, block) ? HistoryRow.Lost : HistoryRow.Hole;
            if (page == HistoryRow.Hole && !withHoles && !Sabotage.Is(SabotageKind.DiscardedHoleKept)) { continue; }
            if (page == HistoryRow.Hole && AreHolesLost) { page = HistoryRow.Lost; }
            _rows[count++] =
                new HistoryRow(Math.Max(owner, last), page, page == HistoryRow.Covered ? entry : 0, (ushort)block);
        }
        if (count > 0) { histories.Append(onode, _rows.AsSpan(0, count)); }
        return count;
    }

    /// <summary>Keeps and hides the blocks of a discard, before the overlay forgets them.</summary>
    /// <returns>False if the object has no history, so that the caller frees the blocks.</returns>
    public bool TryHide(uint number, ulong stamp, int firstBlock, int blocks)
    {
        Onode* onode = store.Onodes[number];
        int rows = Keep(number, stamp, firstBlock, blocks, withHoles: false);
        ObjectHistory* history = onode->History;
        if (history is null || Sabotage.Is(SabotageKind.KeptBlockDiscarded)) { return false; }
        if (rows == 0 && !HasData(number, firstBlock, blocks)) { return true; }
        if (history->Hidden is null)
        {
            history->Hidden = (BlockSet*)NativeMemory.AllocZeroed(2, (nuint)sizeof(BlockSet));
            HidingObjects++;
        }
        for (int block = firstBlock; block < firstBlock + blocks; block++)
        {
            history->Hidden[0].Add(block);
            history->Hidden[1].Add(block);
        }
        history->DiscardedRows += rows;
        _discardedRows += rows;
        CreditEmptied(onode, firstBlock, blocks);
        return true;
    }

    /// <summary>Counts slots as taken again, since a write is about to go there.</summary>
    public void Refill(Onode* onode, int firstSlot, int lastSlot)
    {
        ulong slots = ulong.MaxValue >> (63 - lastSlot + firstSlot) << firstSlot;
        SetEmptied(onode, onode->History->EmptiedSlots & ~slots);
    }

    /// <summary>Called when the hidden blocks have left the object's home. Those stay hidden that were discarded
    /// during the move.</summary>
    public void Unhide(Onode* onode)
    {
        ObjectHistory* history = onode->History;
        if (!onode->HidesBlocks) { return; }
        _discardedRows -= history->DiscardedRows;
        history->DiscardedRows = 0;
        history->Hidden[0] = history->Hidden[1];
        if (!history->Hidden->IsEmpty) { return; }
        NativeMemory.Free(history->Hidden);
        history->Hidden = null;
        HidingObjects--;
    }

    /// <summary>Called when the object's home is removed or replaced.</summary>
    public void ForgetHidden(Onode* onode)
    {
        if (onode->History is null) { return; }
        if (onode->HidesBlocks) { onode->History->Hidden[1] = default; }
        Unhide(onode);
        SetEmptied(onode, 0);
    }

    /// <summary>Ends the credit of the emptied slots that a move has cleared. No pending write relies on them, so they
    /// keep no promise. Slots that were emptied during the move keep their credit until the next one.</summary>
    public void RedeemEmptied(Onode* onode)
    {
        (int size, ulong stay) = (store.Options.BlocksPerAu, 0);
        ulong left = Sabotage.Is(SabotageKind.EmptiedSlotsRecounted) ? 0 : onode->History->EmptiedSlots;
        for (; left != 0; left &= left - 1)
        {
            int slot = BitOperations.TrailingZeroCount(left);
            if (store.Onodes.CountPresent(onode, slot * size, size) > 0) { stay |= 1UL << slot; }
            else if (OnodeTable.Units(onode)[slot] == Onode.Promised)
            {
                store.Reservations.SetSlot(onode, slot, Onode.Unmapped);
            }
        }
        SetEmptied(onode, onode->HidesBlocks ? stay : 0);
    }

    /// <summary>Sets the slots that count as free already, since the next move frees them. The blocks of a trimmed
    /// image would otherwise count twice, and could fill the shard.</summary>
    private void SetEmptied(Onode* onode, ulong slots)
    {
        int change = BitOperations.PopCount(slots) - BitOperations.PopCount(onode->History->EmptiedSlots);
        store.Budget.Emptied += change * store.Options.BlocksPerAu;
        onode->History->EmptiedSlots = slots;
    }

    private ulong OwnerOf(ObjectKey key, ulong stamp) =>
        stamp == 0 ? 0 : histories.Catalog.LiveOf(key.Image).OwnerOf(stamp);

    /// <summary>True if a slot has room, or the promise of it, and no discard has given that back.</summary>
    private static bool IsTaken(Onode* onode, int slot) => OnodeTable.Units(onode)[slot] != Onode.Unmapped
        && (onode->History is null || (onode->History->EmptiedSlots >> slot & 1) == 0);

    private bool HasData(uint number, int firstBlock, int blocks)
    {
        Onode* onode = store.Onodes[number];
        for (int block = firstBlock; block < firstBlock + blocks; block++)
        {
            if (store.Onodes.IsAtHome(onode, block) || store.Overlay.Find(number, block) != ChunkedSlab.None)
            {
                return true;
            }
        }
        return false;
    }

    private void CreditEmptied(Onode* onode, int firstBlock, int blocks)
    {
        if (onode->Pending > 0) { return; } // a pending write may rely on the slots
        (int size, ulong slots) = (store.Options.BlocksPerAu, onode->History->EmptiedSlots);
        for (int slot = (firstBlock + size - 1) / size; slot < (firstBlock + blocks) / size; slot++)
        {
            // A running move may be bringing the slot's blocks home.
            bool isHeld = onode->Is(OnodeFlags.Busy) && OnodeTable.Units(onode)[slot] != Onode.Unmapped;
            if (isHeld || store.Onodes.CountPresent(onode, slot * size, size) > 0) { slots |= 1UL << slot; }
        }
        SetEmptied(onode, slots);
    }
}
