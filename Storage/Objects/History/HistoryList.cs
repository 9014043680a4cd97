using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Device;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.History;

/// <summary>The rows of an object at one moment, with their checksums. For scrubs, checks and other replicas.</summary>
internal sealed class HistoryList(ObjectStore store, PgId group, ObjectId obj)
{
    public ObjectKey Key { get; } = new(group, obj);

    /// <summary>Oldest first. Only stored rows name their pages. Recent ones with data have
    /// <see cref="HistoryRow.Home"/>, wherever that lies.</summary>
    public List<HistoryRow> Rows { get; } = [];

    /// <summary>Number of stored rows that were read.</summary>
    public int StoredRows { get; private set; }

    /// <inheritdoc cref="ObjectHistory.Edition"/>
    public ulong Edition { get; private set; }

    /// <inheritdoc cref="ObjectHistory.LostUpTo"/>
    public ulong LostUpTo { get; private set; }

    /// <summary>Stamp of the first row that the limit has left out; 0 = there is none.</summary>
    public ulong Next { get; private set; }

    /// <summary>True if <see cref="VerifyAsync"/> has found a bad block that was not stored as a loss.</summary>
    public bool HasReadFailed { get; private set; }

    /// <summary>The object's checksum page, if rows needed it.</summary>
    public TablePage Crcs { get; private set; } = TablePage.None;

    /// <summary>None; BadMessage or Io = <see cref="Crcs"/> is damaged, so those rows are listed as damaged.</summary>
    public Errno CrcsStatus { get; private set; }

    /// <summary>Lists the rows as they are at the call. Of several with the same stamp and block, only the first is
    /// listed. A stamp's rows are never split.</summary>
    /// <param name="from">Lowest stamp.</param>
    /// <param name="most">Maximum number of rows; at least the blocks of an object.</param>
    /// <returns>None; BadMessage = a page is lost; Io.</returns>
    public async ReactorTask<Errno> ReadAsync(ulong from = 1, int most = int.MaxValue)
    {
        ObjectHistory history = store.History.Of(Key);
        (Edition, LostUpTo) = (history.Edition, history.LostUpTo);
        if (Edition == 0) { return Errno.None; }
        ReadPin pin = new();
        store.Blobs.Pins.Begin(pin);
        HistoryRow[] recent = CopyRecent(out TablePage crcs);
        HistoryTables tables = store.History.RentTables(Key);
        RowFilter filter = new(LiveSnapshots.Unknown);
        Errno status = await tables.ReadRootAsync(history.Stored);
        for (int at = tables.FindSheet(from); status is Errno.None && Rows.Count <= most; at += HistoryTables.AtOnce)
        {
            status = await tables.ReadSheetsAsync(at, at + HistoryTables.AtOnce);
            bool isLast = at + HistoryTables.AtOnce >= tables.Sheets.Count;
            if (isLast) { tables.TakeTail(); }
            StoredRows += tables.Rows.Count;
            if (isLast && status is Errno.None) { tables.Rows.AddRange(await CompleteAsync(recent, crcs)); }
            _ = tables.Rows.RemoveAll(row => row.Stamp < from);
            filter.Reduce(tables.Rows);
            Rows.AddRange(tables.Rows);
            tables.Rows.Clear();
            if (isLast) { break; }
        }
        store.History.Return(tables);
        if (store.IsDisposed) { return Errno.Io; }
        Next = Rows.Count > most ? Rows[most].Stamp : 0;
        if (Next != 0) { _ = Rows.RemoveAll(row => row.Stamp >= Next); }
        store.Blobs.Pins.End(pin);
        store.OnReadEnded();
        return status;
    }

    /// <summary>Leaves the rows that live snapshots need and can use, in order of stamp and block. Sound replicas at
    /// the same version then have the same rows.</summary>
    public static void Normalise(List<HistoryRow> rows, LiveSnapshots live, ulong lostUpTo)
    {
        new RowFilter(live).Reduce(rows);
        _ = rows.RemoveAll(row => row.Stamp <= lostUpTo);
        Span<HistoryRow> all = CollectionsMarshal.AsSpan(rows);
        for (int first = 0, end = 0; first < all.Length; first = end)
        {
            while (end < all.Length && all[end].Stamp == all[first].Stamp) { end++; }
            all[first..end].Sort(static (a, b) => a.Block - b.Block);
        }
    }

    /// <summary>Reads the kept blocks, and turns the rows of bad ones into damaged rows.</summary>
    /// <param name="rows">Normalised rows of this list.</param>
    /// <param name="buffer">Scratch memory.</param>
    /// <param name="isWanted">Says which rows are read.</param>
    /// <param name="pause">Called with the bytes of each read.</param>
    /// <param name="onRead">Called with the first row of each successful read, while the buffer has its blocks.</param>
    /// <returns>Number of rows that are damaged.</returns>
    public async ReactorTask<int> VerifyAsync(
        List<HistoryRow> rows, PooledBuffer buffer, Predicate<HistoryRow> isWanted, Func<int, ReactorDelay>? pause =
            null, Action<HistoryRow, ObjectRead>? onRead = null)
    {
        AwaitedRead read = new(store);
        Predicate<HistoryRow> isRead = row => row.HasData && isWanted(row);
        for (int at = 0, count; (at = rows.FindIndex(at, isRead)) >= 0; at += count)
        {
            HistoryRow row = rows[at];
            count = RunAt(rows, at, buffer.Capacity / Units.BlockBytes, isRead);
            Errno status = await read.RunAsync(group, obj, row.Block, count, buffer, snapshot: row.Stamp);
            if (status is Errno.None) { onRead?.Invoke(row, read); }
            for (int i = 0; status is not Errno.None && i < count; i++)
            {
                Errno alone = await read.RunAsync(group, obj, row.Block + i, 1, buffer, snapshot: row.Stamp);
                if (alone is not Errno.None) { rows[at + i] = rows[at + i].AsDamaged(); }
                else { onRead?.Invoke(rows[at + i], read); }
                HasReadFailed |= alone is not Errno.None && !read.HasStoredLoss;
            }
            if (pause is not null) { await pause(count * Units.BlockBytes); }
        }
        return rows.FindAll(static row => row.IsDamaged).Count;
    }

    /// <summary>Returns the number of rows from an index on that one read covers; at least 1.</summary>
    public static int RunAt(List<HistoryRow> rows, int at, int most, Predicate<HistoryRow> isWanted)
    {
        int count = 0;
        while (count < most && at + count < rows.Count && rows[at + count] is var row && isWanted(row)
            && row.Stamp == rows[at].Stamp && row.Block == rows[at].Block + count)
        {
            count++;
        }
        return Math.Max(count, 1);
    }

    /// <summary>Copies the recent rows. Those that need the checksum page get <see cref="HistoryRow.Beneath"/>.
    /// </summary>
    private unsafe HistoryRow[] CopyRecent(out TablePage crcs)
    {
        Onode* onode = store.History.Find(Key);
        HistoryRow[] rows = onode->History->Recent.ToArray();
        foreach (ref HistoryRow row in rows.AsSpan())
        {
            Patch* patch = row.Page == HistoryRow.Home ? onode->FindPatch(row.Block) : null;
            uint? crc = patch is not null ? patch->Crc : row.HasPage ? row.Crc
                : row.Page == HistoryRow.Covered ? store.Overlay[row.Crc]->Crc : null;
            if (row.HasData)
            {
                row = row with { Page = crc is null ? HistoryRow.Beneath : HistoryRow.Home, Crc = crc ?? 0 };
            }
        }
        crcs = onode->Crcs;
        return rows;
    }

    /// <summary>Takes the missing checksums from the object's checksum page.</summary>
    private async ReactorTask<HistoryRow[]> CompleteAsync(HistoryRow[] rows, TablePage crcs)
    {
        if (!Array.Exists(rows, static row => row.Page == HistoryRow.Beneath)) { return rows; }
        using AlignedMemory page = new(CrcPageFormat.Bytes);
        Errno read = Errno.None;
        if (crcs.Exists && !TryCopyCached(crcs, page))
        {
            long address = store.Blobs.Geometry.AddressOfPage(crcs.Page);
            read = await page.Request(IoKind.Read, address, 0, page.Bytes).RunAsync(store.Device);
        }
        bool isGood = CrcPageFormat.Sum(Key, crcs.Page, page.Span(0, page.Bytes)) == crcs.Sum;
        Crcs = crcs;
        CrcsStatus = isGood || !crcs.Exists ? Errno.None : read is Errno.None ? Errno.BadMessage : Errno.Io;
        foreach (ref HistoryRow row in rows.AsSpan())
        {
            if (row.Page != HistoryRow.Beneath) { continue; }
            uint crc = MemoryMarshal.Cast<byte, uint>(page.Span(0, page.Bytes))[row.Block];
            row = isGood ? row with { Page = HistoryRow.Home, Crc = crc } : row.AsDamaged();
        }
        return rows;
    }

    private unsafe bool TryCopyCached(TablePage crcs, AlignedMemory into)
    {
        uint* cached = store.CrcPages.TryGet(crcs.Page);
        if (cached is not null) { NativeMemory.Copy(cached, into.Pointer, CrcPageFormat.Bytes); }
        return cached is not null;
    }
}
