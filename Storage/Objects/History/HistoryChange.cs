using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.History;

/// <summary>Replaces stored rows of a busy object, outside of a move home: new pages, a flush, then the record. A crash
/// leaves the old history or the new one.</summary>
internal sealed class HistoryChange
{
    /// <summary>Version of an object that has only got its history. Without one it would get no record. No entry that
    /// changes an object has this index.</summary>
    public const ulong VersionWithoutBlocks = 1;

    private readonly ObjectStore _store;
    private readonly uint _number;
    private readonly HistoryTables _tables;
    private HistoryRow[] _oldRows = [];
    private bool _isWritten;

    public unsafe HistoryChange(ObjectStore store, uint number, HistoryTables tables)
    {
        (_store, _number, _tables) = (store, number, tables);
        ObjectHistory history = store.History.Of(store.Onodes[number]->Key);
        (Before, LostUpTo) = (history.Stored, history.LostUpTo);
    }

    public StoredHistory Before { get; }
    public ulong LostUpTo { get; }

    /// <summary>Pages of kept blocks that the new rows do not name.</summary>
    public List<uint> Freed { get; } = [];

    /// <summary>Number of pages that have come from other replicas.</summary>
    public int Arrived { get; set; }

    /// <summary>Remembers the rows that were read, before the caller changes them.</summary>
    public void NoteOldRows() => _oldRows = [.. _tables.Rows];

    /// <summary>Writes and flushes the new rows; see <see cref="HistoryTables.WriteAsync"/>.</summary>
    public async ReactorTask<Errno> WriteAsync(int first, int end)
    {
        Errno status = await _tables.WriteAsync(first, end);
        if (status is Errno.None && !Sabotage.Is(SabotageKind.HistoryNotFlushed))
        {
            status = await _store.Flushes.RunAsync();
        }
        if (_store.IsDisposed) { return Errno.ShutDown; }
        _isWritten = status is Errno.None;
        if (!_isWritten) { _tables.Abort(); }
        return status;
    }

    /// <summary>Gives the object the rows that were written, if any, and filters its recent rows.</summary>
    /// <param name="filter">The filter that the new rows have passed.</param>
    /// <returns>None; Canceled = the object was removed meanwhile.</returns>
    public unsafe Errno Switch(ref RowFilter filter, ulong lostUpTo)
    {
        if (_store.IsRemoved(_number))
        {
            _tables.Abort();
            return Errno.Canceled;
        }
        Histories histories = _store.History;
        Onode* onode = _store.Onodes[_number];
        ObjectHistory* history = histories.Open(onode);
        if (_isWritten && onode->HomeVersion == 0) { _store.Touch(_number, onode->HomeVersion = VersionWithoutBlocks); }
        if (_isWritten) { history->Stored = _tables.Successor(Before, Arrived - Freed.Count); }
        if (_isWritten || lostUpTo != LostUpTo) { histories.NoteChange(_number); }
        histories.SetLost(onode, lostUpTo);
        histories.Reduce(_number, ref filter);
        if (!_isWritten) { return Errno.None; }
        histories.Catalog.Count(histories.CountsOf(onode), _oldRows, -1);
        histories.Catalog.Count(histories.CountsOf(onode), CollectionsMarshal.AsSpan(_tables.Rows), 1);
        _tables.FreeReplaced();
        foreach (uint page in Freed) { _store.Free(new PageRun(page, 1)); }
        return Errno.None;
    }
}
