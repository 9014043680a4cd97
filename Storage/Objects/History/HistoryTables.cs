using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Device;
using Fastblock.Storage.Objects.Places;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.History;

/// <summary>Reads the root and the sheets of one history, and writes their successors. No page is changed in place. The
/// caller keeps the pages from being reused: by a pin, or by marking the object as busy. Rented from
/// <see cref="Histories"/>.
/// <para>Reads end with None; BadMessage = a page is lost; Io = the device reads nothing now.</para></summary>
internal sealed class HistoryTables(ObjectStore store) : IDisposable
{
    /// <summary>Number of pages that are read or written together.</summary>
    public const int AtOnce = 8;

    private readonly PlacePageReads _reads = new(store, AtOnce, areCached: false);
    private readonly IoGroup _io = new(store.Device, store);
    private readonly List<uint> _written = [];
    private AlignedMemory? _memory;
    private int _unwritten;
    private ObjectKey _key;

    public List<Sheet> Sheets { get; } = [];

    /// <summary>The rows of the root. They follow those of the sheets.</summary>
    public List<HistoryRow> Tail { get; } = [];

    /// <summary>The rows of the sheets that were read.</summary>
    public List<HistoryRow> Rows { get; } = [];

    /// <summary>Pages of the root and of the sheets that were read. A change replaces them.</summary>
    public List<uint> ReadPages { get; } = [];

    /// <summary>True if a large history has left so much memory that these tables should not be kept.</summary>
    public bool HasGrown => Rows.Capacity + Tail.Capacity > 8 * CrcPageFormat.MaxBlocks;

    /// <summary>The new root, after <see cref="WriteRootAsync"/>; none = no row is left.</summary>
    public TablePage NewRoot { get; private set; }

    public void Begin(ObjectKey key)
    {
        (_key, NewRoot, _unwritten) = (key, TablePage.None, 0);
        Sheets.Clear();
        Tail.Clear();
        Rows.Clear();
        ReadPages.Clear();
        _written.Clear();
        _io.Begin();
    }

    public async ReactorTask<Errno> ReadRootAsync(StoredHistory stored)
    {
        for (TablePage next = stored.Root; next.Exists;)
        {
            if (next.Page >= store.Blobs.Geometry.PageCount || ReadPages.Contains(next.Page))
            {
                return Errno.BadMessage;
            }
            uint page = next.Page;
            _reads.Begin();
            _reads.Add(_key, next);
            if (await _reads.RunAsync() is not Errno.None) { return Errno.Io; }
            if (!TryTake(0, Sheets, Tail, out next)) { return Errno.BadMessage; }
            ReadPages.Add(page);
        }
        return Errno.None;
    }

    /// <summary>Adds the rows of the sheets [first, end) to <see cref="Rows"/>, as far as they are readable.</summary>
    public async ReactorTask<Errno> ReadSheetsAsync(int first, int end)
    {
        Errno status = Errno.None;
        for (end = Math.Min(end, Sheets.Count); first < end; first += AtOnce)
        {
            _reads.Begin();
            for (int i = first; i < end && !_reads.IsFull; i++) { _reads.Add(_key, Sheets[i].Page); }
            if (await _reads.RunAsync() is not Errno.None) { return Errno.Io; }
            for (int i = 0; i < _reads.Count; i++)
            {
                ReadPages.Add(Sheets[first + i].Page.Page);
                if (!TryTake(i, null, Rows, out _)) { status = Errno.BadMessage; }
            }
        }
        return status;
    }

    /// <summary>Reads the root and all sheets. <see cref="Rows"/> then has all rows that are readable.</summary>
    public async ReactorTask<Errno> ReadAllAsync(StoredHistory stored)
    {
        Errno status = await ReadRootAsync(stored);
        if (status is Errno.None) { status = await ReadSheetsAsync(0, Sheets.Count); }
        TakeTail();
        return status;
    }

    /// <summary>Moves the rows of the root to the end of <see cref="Rows"/>.</summary>
    public void TakeTail()
    {
        Rows.AddRange(Tail);
        Tail.Clear();
    }

    /// <summary>Returns the index of the first sheet that has rows from a stamp on, or the number of sheets.</summary>
    public int FindSheet(ulong stamp)
    {
        int at = 0;
        while (at < Sheets.Count && Sheets[at].Last < stamp) { at++; }
        return at;
    }

    /// <summary>Writes <see cref="Rows"/> in place of the sheets [first, end), and a new root. The caller flushes. If
    /// no sheet follows, the rows must include the tail, and those that fill no sheet become the new one.</summary>
    /// <returns>None; NoSpace; Io.</returns>
    public async ReactorTask<Errno> WriteAsync(int first, int end)
    {
        int size = store.Options.SheetRows;
        int inSheets = end < Sheets.Count ? Rows.Count : Rows.Count / size * size;
        Sheets.RemoveRange(first, end - first);
        Tail.AddRange(CollectionsMarshal.AsSpan(Rows)[inSheets..]);
        for (int at = 0; at < inSheets; at += size)
        {
            if (await AddPageAsync() is var status and not Errno.None) { return status; }
            ReadOnlySpan<HistoryRow> rows = CollectionsMarshal.AsSpan(Rows)[at..Math.Min(inSheets, at + size)];
            _ = HistoryPage.Write(NextPage, default, rows, TablePage.None);
            Sheets.Insert(first++, new Sheet(Seal(), rows[0].Stamp, rows[^1].Stamp, (ushort)rows.Length));
        }
        return await WriteRootAsync();
    }

    /// <summary>Returns what the object's record says after the write.</summary>
    /// <param name="before">What it has said so far.</param>
    /// <param name="moreBlocks">Number of pages of kept blocks that have come, less those that have gone.</param>
    public StoredHistory Successor(StoredHistory before, int moreBlocks) => !NewRoot.Exists ? StoredHistory.None
        : new StoredHistory(NewRoot, (uint)(before.Pages + moreBlocks + _written.Count - ReadPages.Count),
            Tail.Count > 0 ? Tail[^1].Stamp : Sheets[^1].Last);

    /// <summary>Frees the pages that were read. The record with the new root is in the log, or dirty.</summary>
    public void FreeReplaced()
    {
        foreach (uint page in ReadPages) { store.Free(new PageRun(page, 1)); }
    }

    /// <summary>Gives back the written pages, which no record will name.</summary>
    public void Abort()
    {
        foreach (uint page in _written) { store.Blobs.Return(new PageRun(page, 1)); }
        _written.Clear();
    }

    public void Dispose()
    {
        _reads.Dispose();
        _io.Dispose();
        _memory?.Dispose();
    }

    private Span<byte> NextPage => _memory!.Span(_unwritten * Units.BlockBytes, Units.BlockBytes);

    private bool TryTake(int read, List<Sheet>? sheetsInto, List<HistoryRow> rowsInto, out TablePage next)
    {
        next = TablePage.None;
        if (_reads.IsLost(read) || !HistoryPage.TryRead(MemoryMarshal.AsBytes(_reads[read]), store.Onodes.Blocks,
            store.Blobs.Geometry.PageCount, out ReadOnlySpan<Sheet> sheets, out ReadOnlySpan<HistoryRow> rows,
                out next))
        {
            return false;
        }
        sheetsInto?.AddRange(sheets);
        rowsInto.AddRange(rows);
        return true;
    }

    private async ReactorTask<Errno> WriteRootAsync()
    {
        for ((int sheets, int rows) = (Sheets.Count, Tail.Count); sheets + rows > 0;)
        {
            if (await AddPageAsync() is var status and not Errno.None) { return status; }
            (int sheetsTaken, int rowsTaken) = HistoryPage.Write(NextPage,
                CollectionsMarshal.AsSpan(Sheets)[..sheets], CollectionsMarshal.AsSpan(Tail)[..rows], NewRoot);
            (sheets, rows, NewRoot) = (sheets - sheetsTaken, rows - rowsTaken, Seal());
        }
        return await SubmitAsync();
    }

    /// <summary>Finds memory and a place for one more page. It may come from the store's reserve.</summary>
    private async ReactorTask<Errno> AddPageAsync()
    {
        _memory ??= new AlignedMemory(AtOnce * Units.BlockBytes);
        Errno status = _unwritten == AtOnce ? await SubmitAsync() : Errno.None;
        for (; status is Errno.None; status = await store.WaitForSpaceAsync())
        {
            uint page = store.TryAllocatePages(1);
            if (page == BlobGeometry.None) { continue; }
            _written.Add(page);
            break;
        }
        return status;
    }

    /// <summary>Adds the write of the page that was just filled.</summary>
    private unsafe TablePage Seal()
    {
        TablePage page = new(_written[^1], PlacePageFormat.Sum(_key, _written[^1], NextPage));
        byte* contents = _memory!.Pointer + (_unwritten++ * Units.BlockBytes);
        _io.AddBlock(IoKind.Write, store.Blobs.Geometry.AddressOfPage(page.Page), contents);
        store.Counters.HistoryPagesWritten++;
        return page;
    }

    private async ReactorTask<Errno> SubmitAsync()
    {
        Errno status = await _io.RunAsync();
        _io.Begin();
        _unwritten = 0;
        return store.IsDisposed ? Errno.ShutDown : status;
    }
}
