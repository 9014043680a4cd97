using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Objects.Records;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects.History;

// An object's history is a list of rows, ascending by stamp (docs/design/snapshots.md, "Histories"). A snapshot reads,
// for each block, the first row with a stamp from its id on. Without such a row it reads the object. A row passes four
// places:
//
//   pending   in memory; its entry is in the log                     BlockKeeper
//   noted     in the object's record, after a move home              KeepMover
//   root      in the page that the record names, after a fold        HistoryTables
//   sheet     in a page that the root names, once a page is full
//
// Only the first row of a block counts. So a change that is replayed may keep a block again without harm.

/// <summary>The histories of a shard's objects, and the room that they take.</summary>
internal sealed unsafe class Histories : IDisposable
{
    /// <summary>Pages that the next fold of an object may add to its history, besides full sheets.</summary>
    internal const int TablePages = 1;

    /// <summary>Maximum number of idle <see cref="HistoryTables"/>.</summary>
    private const int MostPooled = 128;

    private readonly ObjectStore _store;
    private readonly Stack<HistoryTables> _tables = new();
    private ulong _lastEdition;

    public Histories(ObjectStore store)
    {
        _store = store;
        Catalog = new SnapshotCatalog(store);
        Keeper = new BlockKeeper(store, this);
        Reader = new SnapshotReader(store);
        Trimmer = new HistoryTrimmer(store);
        Remover = new HistoryRemover(store);
        Leaks = new LeakSearch(store);
        Rebuild = new HistoryRebuild(store);
        // Other replicas compare editions, so those of an earlier run must not come back.
        _lastEdition = unchecked((ulong)store.Reactor.Clock.WallMillis << 20);
    }

    public SnapshotCatalog Catalog { get; }
    public BlockKeeper Keeper { get; }
    public SnapshotReader Reader { get; }
    public HistoryTrimmer Trimmer { get; }
    public HistoryRemover Remover { get; }
    public LeakSearch Leaks { get; }
    public HistoryRebuild Rebuild { get; }

    /// <summary>Number of objects with a history.</summary>
    public int Count { get; private set; }

    /// <summary>Bytes of memory that the objects' histories take.</summary>
    public long MemoryBytes { get; private set; }

    /// <summary>Pages that copies from other replicas have got, and that no record names yet.</summary>
    public long ArrivingPages { get; set; }

    /// <summary>Objects whose histories are being copied from other replicas. A trim would void that work.</summary>
    public List<ObjectKey> Arriving { get; } = [];

    /// <summary>Returns a copy of an object's history. Its rows are valid until the next change.</summary>
    public ObjectHistory Of(ObjectKey key) =>
        Find(key) is var onode && onode is null ? new ObjectHistory { Stored = StoredHistory.None } : *onode->History;

    /// <returns>The object if it has a history, or null.</returns>
    public Onode* Find(ObjectKey key)
    {
        uint number = Count == 0 ? ChunkedSlab.None : _store.Onodes.Find(key);
        return number == ChunkedSlab.None || _store.Onodes[number]->History is null ? null : _store.Onodes[number];
    }

    /// <summary>Returns the checksum page of an object with a history.</summary>
    public TablePage CrcsOf(ObjectKey key) => Find(key) is var onode && onode is null ? TablePage.None : onode->Crcs;

    public KeptCounts CountsOf(Onode* onode) => Catalog.CountsOf(onode->Group, onode->Image)!;

    /// <summary>Returns the object's history, which is new if it had none.</summary>
    public ObjectHistory* Open(Onode* onode)
    {
        if (onode->History is not null) { return onode->History; }
        onode->History = (ObjectHistory*)NativeMemory.AllocZeroed((nuint)sizeof(ObjectHistory));
        (onode->History->Stored, onode->History->Edition) = (StoredHistory.None, ++_lastEdition);
        (Count, MemoryBytes) = (Count + 1, MemoryBytes + sizeof(ObjectHistory));
        Catalog.CountObject(onode->Key, 1);
        return onode->History;
    }

    /// <summary>Takes the history from an object's record at a start.</summary>
    public void Load(Onode* onode, StoredHistory stored, ulong lostUpTo, ReadOnlySpan<HistoryRow> noted)
    {
        ObjectHistory* history = Open(onode);
        (history->Stored, history->Stamp, history->Noted) = (stored, stored.Stamp, noted.Length);
        SetLost(onode, lostUpTo);
        Append(onode, noted);
        if (stored.Exists || lostUpTo != 0) { Rebuild.Add(onode->Key, stored, CountsOf(onode)); }
    }

    /// <summary>Writes the first part of an object's record.</summary>
    /// <returns>Its bytes; 0 = the object needs none.</returns>
    public static int WriteRecord(Onode* onode, Span<byte> into)
    {
        ObjectHistory* history = onode->History;
        return history is null || !history->IsRecorded ? 0
            : HistoryRecord.Write(history->Stored, history->LostUpTo, history->Recent[..history->Noted], into);
    }

    /// <summary>Adds recent rows.</summary>
    public void Append(Onode* onode, ReadOnlySpan<HistoryRow> rows)
    {
        ObjectHistory* history = Open(onode);
        int count = history->Count + rows.Length;
        if (count > history->Capacity) { Resize(history, count + (count / 4)); }
        foreach (HistoryRow row in rows)
        {
            if (row.Stamp > history->Stamp) { (history->Stamp, history->Kept) = (row.Stamp, default); }
            history->Kept.Add(row.Block);
            history->RowMemory[history->Count++] = row;
            history->DataRows += row.HasData ? 1 : 0;
        }
        Catalog.Count(CountsOf(onode), rows, 1);
        Charge(onode);
    }

    /// <summary>Ends a change of the recent rows in place, or of the stored history.</summary>
    /// <param name="count">Number of recent rows that are left.</param>
    public void Recount(Onode* onode, int count)
    {
        ObjectHistory* history = onode->History;
        (history->Count, history->DataRows) = (count, 0);
        foreach (HistoryRow row in history->Recent) { history->DataRows += row.HasData ? 1 : 0; }
        Resize(history, count);
        Charge(onode);
    }

    /// <summary>Begins a new edition, and has the object's record written.</summary>
    public void NoteChange(uint number)
    {
        _store.Onodes[number]->History->Edition = ++_lastEdition;
        _store.Writer.MarkDirty(number);
    }

    /// <summary>Drops the recent rows that a filter does not pass.</summary>
    public void Reduce(uint number, ref RowFilter filter)
    {
        Onode* onode = _store.Onodes[number];
        ObjectHistory* history = onode->History;
        Catalog.Count(CountsOf(onode), history->Recent, -1);
        (int count, int noted) = (0, 0);
        for (int i = 0; i < history->Count; i++)
        {
            HistoryRow row = history->Recent[i];
            if (filter.TryPass(ref row))
            {
                history->Recent[count++] = row;
                noted += i < history->Noted ? 1 : 0;
            }
            else if (row.HasPage) { _store.Free(new PageRun(row.Page, 1)); }
            else if (row.Page == HistoryRow.Covered) { _store.Overlay.RemoveCovered(row.Crc); }
        }
        if (filter.Covers(history->Stamp)) { (history->Stamp, history->Kept) = (filter.Stamp, filter.Seen); }
        if (filter.HasChanged) { NoteChange(number); }
        history->Noted = noted;
        Recount(onode, count);
        Catalog.Count(CountsOf(onode), history->Recent, 1);
    }

    /// <summary>Drops all recent rows.</summary>
    public void DropRecent(uint number)
    {
        ObjectHistory* history = _store.Onodes[number]->History;
        if (history is null || history->Count == 0) { return; }
        RowFilter none = new(new LiveSnapshots(0, ulong.MaxValue, []));
        Reduce(number, ref none);
        history->Stamp = history->Stored.Stamp;
    }

    /// <summary>Drops all rows of an object. Their pages are freed in the background.</summary>
    public void Drop(uint number)
    {
        Onode* onode = _store.Onodes[number];
        if (onode->History is null) { return; }
        DropStored(number);
        DropRecent(number);
        SetLost(onode, 0);
        (onode->History->Stamp, onode->History->Kept) = (0, default);
    }

    /// <summary>Gives up the stored rows, since one of their pages is lost. The snapshots that need them are unreadable
    /// here until a repair.</summary>
    public void GiveUp(uint number)
    {
        Reached.Mark("history: stored rows given up");
        Onode* onode = _store.Onodes[number];
        SetLost(onode, Math.Max(onode->History->LostUpTo, onode->History->Stored.Stamp));
        DropStored(number);
        ReportDamage(onode->Key);
    }

    /// <summary>Like <see cref="GiveUp"/>, unless the object is busy or has changed.</summary>
    public bool TryGiveUp(ObjectKey key, ulong edition)
    {
        Onode* onode = Find(key);
        if (onode is null || onode->Is(OnodeFlags.Busy) || onode->History->Edition != edition) { return false; }
        GiveUp(_store.Onodes.Find(key));
        return true;
    }

    public void ReportDamage(ObjectKey key, int block = -1) => _store.DamageSink?.OnDamage(
        new PgId(key.Group), new ObjectId(new ImageId(key.Image), key.Index), ObjectDamage.BadHistory, block);

    /// <summary>Reports the rows that take their checksums from the object's page, since another replica's page is
    /// replacing it. It may have the checksums of the newer contents.</summary>
    public void OnChecksumsReplaced(Onode* onode)
    {
        if (onode->History is null || Sabotage.Is(SabotageKind.RowWithNewerChecksum)) { return; }
        foreach (HistoryRow row in onode->History->Recent)
        {
            if (row.Page is HistoryRow.Beneath or HistoryRow.Home) { ReportDamage(onode->Key, row.Block); }
        }
    }

    /// <summary>Sets <see cref="ObjectHistory.LostUpTo"/>. It counts like a row, so that a trim finds it.</summary>
    public void SetLost(Onode* onode, ulong upTo)
    {
        HistoryRow mark = new(onode->History->LostUpTo, HistoryRow.Lost, 0, 0);
        if (mark.Stamp != 0) { Catalog.Count(CountsOf(onode), [mark], -1); }
        if (upTo != 0) { Catalog.Count(CountsOf(onode), [mark with { Stamp = upTo }], 1); }
        onode->History->LostUpTo = upTo;
    }

    /// <summary>Frees the history of an object that is not busy, if nothing is left of it.</summary>
    public void CloseIfEmpty(Onode* onode)
    {
        ObjectHistory* history = onode->History;
        if (history->IsRecorded || history->Count > 0 || history->Hidden is not null) { return; }
        Catalog.CountObject(onode->Key, -1);
        Free(onode);
    }

    public HistoryTables RentTables(ObjectKey key)
    {
        if (!_tables.TryPop(out HistoryTables? tables)) { tables = new HistoryTables(_store); }
        tables.Begin(key);
        return tables;
    }

    public void Return(HistoryTables tables)
    {
        if (_store.IsDisposed || _tables.Count == MostPooled || tables.HasGrown) { tables.Dispose(); }
        else { _tables.Push(tables); }
    }

    public void Dispose()
    {
        while (_tables.TryPop(out HistoryTables? tables)) { tables.Dispose(); }
        for (uint number = 0; Count > 0; number++)
        {
            Onode* onode = _store.Onodes[number];
            if (onode->Live && onode->History is not null) { Free(onode); }
        }
    }

    private void DropStored(uint number)
    {
        Onode* onode = _store.Onodes[number];
        ObjectHistory* history = onode->History;
        NoteChange(number);
        if (history->Stored.Exists) { Remover.Add(onode->Key, history->Stored, CountsOf(onode)); }
        history->Stored = StoredHistory.None;
        Charge(onode);
    }

    /// <summary>Brings the budget up to date. Recent rows count with the tables that they will need.</summary>
    private void Charge(Onode* onode)
    {
        ObjectHistory* history = onode->History;
        int tables = history->Count == 0 ? 0 : TablePages + (history->Count / _store.Options.SheetRows);
        long change = history->Stored.Pages + history->DataRows + tables - history->Charged;
        history->Charged = (uint)(history->Charged + change);
        _store.Budget.Kept += change;
        _store.Onodes.Collections[onode->Collection]->KeptPages += change;
    }

    private void Resize(ObjectHistory* history, int capacity)
    {
        if (capacity == history->Capacity) { return; }
        MemoryBytes += (capacity - (long)history->Capacity) * HistoryRow.Bytes;
        history->Capacity = capacity;
        history->RowMemory = (HistoryRow*)NativeMemory.Realloc(history->RowMemory, (nuint)capacity * HistoryRow.Bytes);
    }

    private void Free(Onode* onode)
    {
        ObjectHistory* history = onode->History;
        MemoryBytes -= sizeof(ObjectHistory) + ((long)history->Capacity * HistoryRow.Bytes);
        Count--;
        NativeMemory.Free(history->RowMemory);
        NativeMemory.Free(history->Hidden);
        NativeMemory.Free(history);
        onode->History = null;
    }
}
