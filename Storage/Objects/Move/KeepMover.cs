using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.Move;

/// <summary>The histories' part in a batch of the <see cref="ObjectMover"/>. The pending rows of its objects get their
/// pages. They go into the record, or into the root if the object folds. Only a covered block that lies in the log is
/// copied.</summary>
internal sealed class KeepMover(ObjectStore store) : IDisposable
{
    /// <summary>Stands for an object without a history.</summary>
    public const int None = -1;

    private struct Item
    {
        public uint Onode;
        public ObjectKey Key;
        public StoredHistory Stored;
        public int FirstRow;
        public int Rows;
        public BlockSet Hidden;
        public HistoryTables? Tables; // null = the rows are noted
        public bool IsSwitched;
    }

    private readonly List<Item> _items = [];
    private readonly List<HistoryRow> _rows = [];
    private readonly List<ReactorTask<Errno>> _tasks = [];
    private readonly uint _dataFrom = (uint)(store.Options.DataOffset / Units.BlockBytes);

    /// <summary>The covered blocks that are copied, and the index of the row of each.</summary>
    private BlockMove[] _copies = [];
    private readonly List<int> _copiedRows = [];

    /// <summary>Null while <see cref="_copies"/> is empty or new.</summary>
    private BlockCopier? _copier;

    public bool IsEmpty => _items.Count == 0;

    /// <summary>Number of blocks that are copied.</summary>
    public int CopyCount => _copiedRows.Count;

    /// <summary>True if the object's history does not fit into its record after the move.</summary>
    public static unsafe bool MustFold(Onode* onode) =>
        onode->History is not null && (onode->HidesBlocks || onode->History->Count > ObjectHistory.MostNoted);

    /// <summary>Adds an object as it is now.</summary>
    /// <returns>Its index, or <see cref="None"/>.</returns>
    public unsafe int Take(uint number, bool folds)
    {
        Onode* onode = store.Onodes[number];
        ObjectHistory* history = onode->History;
        if (history is null) { return None; }
        Item item = new()
        {
            Onode = number,
            Key = onode->Key,
            Stored = history->Stored,
            FirstRow = _rows.Count,
            Rows = history->Count,
            Tables = folds && history->Count > 0 ? store.History.RentTables(onode->Key) : null,
        };
        if (onode->HidesBlocks) { (item.Hidden, history->Hidden[1]) = (history->Hidden[0], default); }
        foreach (HistoryRow row in history->Recent) { _rows.Add(row.Page == HistoryRow.Covered ? Uncover(row) : row); }
        _items.Add(item);
        return _items.Count - 1;
    }

    /// <summary>The rows that an object had when it was taken. The caller tells them the pages at home.</summary>
    public Span<HistoryRow> RowsOf(int index) =>
        index == None ? default : CollectionsMarshal.AsSpan(_rows).Slice(_items[index].FirstRow, _items[index].Rows);

    /// <summary>The blocks that an object hid when it was taken.</summary>
    public ReadOnlySpan<ulong> HiddenOf(int index) => index == None ? default(ReadOnlySpan<ulong>) : At(index).Hidden;

    /// <summary>Copies the covered blocks that lie in the log to fresh pages.</summary>
    public async ReactorTask<Errno> CopyAsync(int atOnce)
    {
        Errno status = Errno.None;
        while (status is Errno.None && !TryPlace()) { status = await store.WaitForSpaceAsync(); }
        if (status is not Errno.None || CopyCount == 0) { return status; }
        Reached.Mark("history: a covered block leaves the log");
        _copier ??= new BlockCopier(store, _copies, (copy, _) => OnDamaged(copy));
        _copier.Begin(CopyCount);
        while (status is Errno.None && _copier.Left > 0) { status = await _copier.CopyChunkAsync(atOnce, false); }
        return status;
    }

    /// <summary>Writes new roots for the objects that fold. All their rows have their pages.</summary>
    /// <param name="mayGiveUp">True if the move goes on without a root that is lost.</param>
    public async ReactorTask<Errno> WriteRootsAsync(bool mayGiveUp)
    {
        for (int i = 0; i < _items.Count; i++)
        {
            if (_items[i].Tables is { } tables) { _tasks.Add(WriteRootAsync(i, tables, mayGiveUp)); }
        }
        Errno result = Errno.None;
        foreach (ReactorTask<Errno> task in _tasks)
        {
            if (await task is var status and not Errno.None) { result = status; }
        }
        _tasks.Clear();
        return result;
    }

    /// <summary>Gives a replaced patch to the row that keeps it.</summary>
    /// <returns>False if no row does.</returns>
    public bool TryTakePatch(int index, Patch patch)
    {
        foreach (ref HistoryRow row in RowsOf(index))
        {
            if (row.Page != HistoryRow.Home || row.Block != patch.Block) { continue; }
            row = row with { Page = patch.Page, Crc = patch.Crc };
            return true;
        }
        return false;
    }

    /// <summary>Updates the history in memory, together with its object, before the moved blocks become present.
    /// </summary>
    public unsafe void Switch(int index)
    {
        ref Item item = ref At(index);
        Onode* onode = store.Onodes[item.Onode];
        ObjectHistory* history = onode->History;
        Span<HistoryRow> rows = RowsOf(index);
        item.IsSwitched = true;
        int pages = 0;
        for (int i = 0; i < rows.Length; i++)
        {
            Replace(onode, ref history->Recent[i], rows[i]);
            pages += rows[i].HasPage ? 1 : 0;
        }
        int stored = item.Tables is null ? 0 : rows.Length;
        if (item.Tables is not null) { history->Stored = item.Tables.Successor(history->Stored, pages); }
        history->Recent[stored..].CopyTo(history->Recent);
        history->Noted = rows.Length - stored;
        store.History.Recount(onode, history->Count - stored);
        if (!onode->HidesBlocks) { return; }
        for (int block = 0; block < store.Onodes.Blocks; block++)
        {
            if (item.Hidden.Has(block)) { store.Onodes.ClearPresent(onode, block); }
        }
        store.History.Keeper.Unhide(onode);
    }

    /// <summary>Frees the replaced roots, and gives back the pages that no record names.</summary>
    /// <param name="isRecorded">True if all records of the batch are in the log.</param>
    public void End(bool isRecorded)
    {
        foreach (ref BlockMove copy in _copies.AsSpan(0, CopyCount))
        {
            if (copy.IsFresh && !_items[copy.Object].IsSwitched) { store.Blobs.Return(new PageRun(copy.Page, 1)); }
        }
        foreach (ref Item item in CollectionsMarshal.AsSpan(_items))
        {
            if (item.Tables is null) { continue; }
            if (!item.IsSwitched) { item.Tables.Abort(); }
            else if (isRecorded) { item.Tables.FreeReplaced(); }
            store.History.Return(item.Tables);
        }
        _items.Clear();
        _rows.Clear();
        _copiedRows.Clear();
    }

    /// <summary>Called when an object's new record is durable. A block that was covered during its own move is kept at
    /// home from now on. A replay would look for it there, so the next move must not overwrite that page.</summary>
    public unsafe void Settle(Onode* onode, ReadOnlySpan<BlockMove> moves)
    {
        ObjectHistory* history = onode->History;
        if (history->Count == history->Noted || onode->Is(OnodeFlags.Removed)) { return; }
        Span<uint> sources = stackalloc uint[store.Onodes.Blocks];
        sources.Fill(BlockMove.Zeros);
        foreach (BlockMove move in moves) { sources[move.Block] = move.Source; }
        foreach (ref HistoryRow row in history->Recent)
        {
            if (row.Page != HistoryRow.Covered || store.Overlay[row.Crc]->LogBlock != sources[row.Block]) { continue; }
            Reached.Mark("history: a block is covered during its move");
            if (Sabotage.Is(SabotageKind.CoveredPageOverwritten)) { continue; }
            store.Overlay.RemoveCovered(row.Crc);
            row = row with { Page = HistoryRow.Home, Crc = 0 };
        }
    }

    public void Dispose() => _copier?.Dispose();

    private ref Item At(int index) => ref CollectionsMarshal.AsSpan(_items)[index];

    /// <summary>Returns a covered row with its checksum, and with its page if the block stays there.</summary>
    private unsafe HistoryRow Uncover(HistoryRow row)
    {
        OverlayEntry* entry = store.Overlay[row.Crc];
        // After damage to the log, an object may own the page.
        if (entry->LogBlock >= _dataFrom && !store.Held.IsAnyOwned(new PageRun(entry->LogBlock - _dataFrom, 1)))
        {
            return row with { Page = entry->LogBlock - _dataFrom, Crc = entry->Crc };
        }
        if (CopyCount == _copies.Length)
        {
            Array.Resize(ref _copies, Math.Max(store.Options.MoveBlocks, 2 * CopyCount));
            _copier?.Dispose();
            _copier = null;
        }
        _copies[CopyCount] = new BlockMove { Source = entry->LogBlock, Crc = entry->Crc, Object = _items.Count };
        _copiedRows.Add(_rows.Count);
        return row with { Crc = entry->Crc };
    }

    private bool TryPlace()
    {
        for (int i = 0; i < CopyCount; i++)
        {
            if (_copies[i].IsFresh) { continue; }
            uint page = store.TryAllocatePages(1);
            if (page == BlobGeometry.None) { return false; }
            (_copies[i].Page, _copies[i].IsFresh) = (page, true);
            _rows[_copiedRows[i]] = _rows[_copiedRows[i]] with { Page = page };
        }
        return true;
    }

    private void OnDamaged(int copy)
    {
        ref Item item = ref At(_copies[copy].Object);
        if (!store.IsRemoved(item.Onode)) { store.History.ReportDamage(item.Key, _rows[_copiedRows[copy]].Block); }
    }

    private async ReactorTask<Errno> WriteRootAsync(int index, HistoryTables tables, bool mayGiveUp)
    {
        Errno status = await tables.ReadRootAsync(_items[index].Stored);
        if (status is Errno.Io) { return status; }
        if (store.IsRemoved(_items[index].Onode)) { return Errno.None; }
        if (status is Errno.BadMessage)
        {
            if (!mayGiveUp) { return status; }
            store.History.GiveUp(_items[index].Onode);
            tables.Begin(_items[index].Key);
        }
        tables.TakeTail();
        tables.Rows.AddRange(RowsOf(index));
        return await tables.WriteAsync(tables.Sheets.Count, tables.Sheets.Count);
    }

    private unsafe void Replace(Onode* onode, ref HistoryRow pending, HistoryRow moved)
    {
        if (pending.Page == HistoryRow.Covered)
        {
            bool stays = store.Overlay[pending.Crc]->LogBlock == _dataFrom + moved.Page;
            if (stays) { store.Held.SetOwned(new PageRun(moved.Page, 1)); }
            store.Overlay.RemoveCovered(pending.Crc);
        }
        if (pending.HasData && !moved.HasData)
        {
            store.History.CountsOf(onode).Add(moved.Stamp, blocks: -1, others: 1);
            store.History.ReportDamage(onode->Key);
        }
        pending = moved.Page == HistoryRow.Home ? moved with { Page = HistoryRow.Beneath } : moved;
    }
}
