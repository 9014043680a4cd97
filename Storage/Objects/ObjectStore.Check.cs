using Fastblock.Native.Base;
using Fastblock.Storage.Objects.Places;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects;

internal sealed unsafe partial class ObjectStore
{
    /// <summary>Number of pages that are marked as used although nothing names them; negative = named but not marked.
    /// Always 0 in a sound store. Work that is under way may have any number of its own.</summary>
    public long LeakedPages
    {
        get
        {
            long named = (_reservations.UnitSlots * _options.BlocksPerAu) + _onodes.PatchCount + Scattered.Count;
            named += History.ArrivingPages + History.Leaks.Pages - History.Rebuild.UnmarkedPages;
            bool isAtWork = Scattered.IsFreeing || History.Remover.IsRunning;
            for (uint number = 0; number < _onodes.End; number++)
            {
                if (!_onodes.IsLive(number)) { continue; }
                named += (_onodes[number]->Crcs.Exists ? 1 : 0) + (_onodes[number]->Places.Exists ? 1 : 0);
                named += PagesOfHistory(_onodes[number]->History);
                isAtWork |= _onodes[number]->Is(OnodeFlags.Busy);
            }
            long leaked = _blobs.UsedPages - named - _blobs.LeavingPages - Held.Ownerless;
            return isAtWork ? long.Min(leaked, 0) : leaked;
        }
    }

    private static long PagesOfHistory(ObjectHistory* history)
    {
        if (history is null) { return 0; }
        long pages = history->Stored.Pages;
        foreach (HistoryRow row in history->Recent) { pages += row.HasPage ? 1 : 0; }
        return pages;
    }

    /// <returns>The object's part of <see cref="PageBudget.Kept"/>.</returns>
    private long CheckHistory(Onode* onode)
    {
        ObjectHistory* history = onode->History;
        if (history is null) { return 0; }
        ulong stamp = history->Stored.Stamp;
        foreach (HistoryRow row in history->Recent)
        {
            Invariant.Require(row.Stamp >= stamp && (!row.HasPage || _blobs.IsPageUsed(row.Page)));
            Invariant.Require(row.Page != HistoryRow.Home || _onodes.IsPresent(onode, row.Block));
            Invariant.Require(row.Page != HistoryRow.Beneath || onode->FindPatch(row.Block) is not null);
            stamp = row.Stamp;
        }
        Invariant.Require(stamp <= history->Stamp
            && history->Noted <= int.Min(history->Count, ObjectHistory.MostNoted));
        Invariant.Require(history->Noted == history->Count || onode->OverlayCount > 0 || onode->HidesBlocks);
        return history->Charged;
    }

    /// <summary>Bytes of the data region that log entries refer to, as this store counts them. Always the same as
    /// <see cref="Log.DiskLog.CountPlacedBytes"/>.</summary>
    internal long CountLoggedBytes()
    {
        long pages = 0;
        for (uint page = 0; page < _blobs.Geometry.PageCount; page++) { pages += Held.CountEntries(page); }
        return (pages - _gone.Pages) * Units.BlockBytes;
    }

    /// <summary>Recounts all running sums and compares them. Expensive; for tests and the simulator.</summary>
    internal void CheckInvariants()
    {
        long promised = 0, overlay = 0, slots = 0, objects = 0, kept = 0;
        _onodes.InOrder.CheckInvariants();
        Invariant.Require(_onodes.InOrder.Count == _onodes.Count);
        for (uint number = 0; number < _onodes.End; number++)
        {
            if (!_onodes.IsLive(number)) { continue; }
            Onode* onode = _onodes[number];
            int mapped = 0, promises = 0;
            for (int slot = 0; slot < _onodes.Slots; slot++)
            {
                uint unit = OnodeTable.Units(onode)[slot];
                mapped += unit < Onode.Promised ? 1 : 0;
                promises += unit == Onode.Promised ? 1 : 0;
                Invariant.Require(!Onode.IsUnit(unit) || _blobs.IsUsed(unit));
                bool present = _onodes.CountPresent(onode, slot * _options.BlocksPerAu, _options.BlocksPerAu) > 0;
                Invariant.Require(!present || unit < Onode.Promised);
            }
            Invariant.Require(mapped == onode->Mapped);
            Invariant.Require(promises == onode->PromisedSlots);
            Invariant.Require(onode->HomeBlocks == _onodes.CountPresent(onode, 0, _onodes.Blocks));
            Invariant.Require(onode->HomeBlocks <= onode->PatchCount || onode->Crcs.Exists);
            Invariant.Require(onode->Places.Exists == (_onodes.ScatteredSlots(onode) != 0));
            foreach (Patch patch in onode->Patches)
            {
                Invariant.Require(_blobs.IsPageUsed(patch.Page));
                Invariant.Require(_onodes.IsPresent(onode, patch.Block) || onode->Is(OnodeFlags.Busy));
            }
            kept += CheckHistory(onode);
            slots += mapped + promises;
            objects += mapped + promises > 0 ? 1 : 0;
            Invariant.Require(onode->HomeVersion <= onode->Version);
            bool mayBeForgotten = onode->Is(OnodeFlags.Exists) && IsEmpty(onode) && onode->Pending == 0
                && !onode->Is(OnodeFlags.Busy) && onode->History is null;
            Invariant.Require(!mayBeForgotten || _onodes.Collections[onode->Collection]->MayHaveEmpty);
            promised += promises;
            for (uint at = onode->OverlayHead; at != ChunkedSlab.None; at = _overlay[at]->NextOfObject)
            {
                overlay += _overlay[at]->Blocks;
                uint unit = OnodeTable.Units(onode)[_overlay[at]->Block / _options.BlocksPerAu];
                Invariant.Require(unit != Onode.Unmapped);
            }
        }
        LostMarks.CheckInvariants();
        Invariant.Require(promised == _reservations.Aus);
        Invariant.Require(overlay == _overlay.Count);
        Invariant.Require(slots == _reservations.Slots && objects == _reservations.Objects);
        Invariant.Require(kept == Budget.Kept || History.Remover.IsRunning);
        Invariant.Require(LeakedPages == 0);
    }
}
