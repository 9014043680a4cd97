using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.History;

/// <summary>For one object and snapshot, the first stored row of each block. Sheets are read only until the blocks in
/// question have their rows. A fold only adds rows, so what was found stays true until the edition changes.</summary>
internal sealed class SnapshotView(ObjectStore store) : Gate
{
    private readonly HistoryRow[] _rows = new HistoryRow[store.Options.BlocksPerObject];
    private readonly ReadPin _pin = new();
    private ulong _edition;
    private int _sheetsRead;

    /// <summary>The history of which all rows were read.</summary>
    private StoredHistory _complete;

    private Errno _lastStatus;

    public (ObjectKey Key, ulong Snapshot) Name { get; private set; }
    public bool IsLoading => _pin.IsActive;

    public void Begin(ObjectKey key, ulong snapshot) => (Name, _edition) = ((key, snapshot), 0);

    /// <summary>Copies the rows of some blocks.</summary>
    /// <returns>False if more has to be read first.</returns>
    public bool TryCopy(in ObjectHistory history, int firstBlock, Span<HistoryRow> into)
    {
        if (history.Edition != _edition || (history.Stored != _complete && !HasAll(firstBlock, into.Length)))
        {
            return false;
        }
        _rows.AsSpan(firstBlock, into.Length).CopyTo(into);
        return true;
    }

    /// <summary>Reads what some blocks need, or waits for the read of another task.</summary>
    /// <returns>None = try to copy again; BadMessage; Io.</returns>
    public async ReactorTask<Errno> LoadAsync(int firstBlock, int blocks)
    {
        if (IsLoading)
        {
            _ = await WaitAsync(0);
            return _lastStatus;
        }
        ObjectHistory history = store.History.Of(Name.Key);
        if (history.Edition != _edition)
        {
            Array.Clear(_rows);
            (_edition, _sheetsRead, _complete) = (history.Edition, 0, StoredHistory.None);
        }
        store.Blobs.Pins.Begin(_pin);
        HistoryTables tables = store.History.RentTables(Name.Key);
        Errno status = _lastStatus = await ReadAsync(tables, history.Stored, firstBlock, blocks);
        store.History.Return(tables);
        if (store.IsDisposed) { return Errno.Io; }
        store.Blobs.Pins.End(_pin);
        Wake();
        store.OnReadEnded();
        return status;
    }

    protected override bool IsReached(ulong target) => !IsLoading;

    private async ReactorTask<Errno> ReadAsync(HistoryTables tables, StoredHistory stored, int firstBlock, int blocks)
    {
        Errno status = await tables.ReadRootAsync(stored);
        if (status is not Errno.None) { return status; }
        for (_sheetsRead = Math.Max(_sheetsRead, tables.FindSheet(Name.Snapshot)); _sheetsRead < tables.Sheets.Count;)
        {
            if (HasAll(firstBlock, blocks)) { return Errno.None; }
            int end = Math.Min(tables.Sheets.Count, _sheetsRead + HistoryTables.AtOnce);
            status = await tables.ReadSheetsAsync(_sheetsRead, end);
            if (status is not Errno.None) { return status; }
            Take(tables.Rows);
            _sheetsRead = end;
        }
        Take(tables.Tail);
        _complete = stored;
        return Errno.None;
    }

    private void Take(List<HistoryRow> rows)
    {
        foreach (HistoryRow row in rows)
        {
            if (row.Stamp >= Name.Snapshot && _rows[row.Block].Stamp == 0) { _rows[row.Block] = row; }
        }
        rows.Clear();
    }

    private bool HasAll(int firstBlock, int blocks)
    {
        foreach (HistoryRow row in _rows.AsSpan(firstBlock, blocks))
        {
            if (row.Stamp == 0) { return false; }
        }
        return true;
    }
}
