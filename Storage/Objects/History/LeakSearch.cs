using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Device;
using Fastblock.Storage.Objects.Places;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.History;

/// <summary>Finds and frees the pages that lost roots and sheets have named, while the shard works. Only their number
/// is known. Such a page is never free and never named, so each pass rules out the pages that it sees in either state.
/// When just that number is left, they are the leaked ones. A page that a pass overlooks only costs another pass.
/// <para>A search reads all tables of the shard, one at a time, and takes a bit of memory for each page.</para>
/// </summary>
internal sealed class LeakSearch(ObjectStore store)
{
    private const int MostPasses = 8;

    /// <summary>Numbers of objects and of pages that are looked at before other work has its turn.</summary>
    private const int ObjectsAtOnce = 16, PagesAtOnce = 1 << 14;

    /// <summary>The pause after a failed search doubles between these.</summary>
    private const long FirstPauseNanos = Units.NanosPerSecond, LastPauseNanos = 4096 * Units.NanosPerSecond;

    private AlignedMemory? _ruledOut;
    private long _pauseNanos;
    private long _nextNanos;

    /// <summary>Number of leaked pages.</summary>
    public long Pages { get; private set; }

    /// <summary>True while leaks may still be counted, or no search for them has failed.</summary>
    public bool IsRoomComing => store.History.Remover.IsRunning || (Pages > 0 && _pauseNanos == 0);

    /// <summary>True if searches have failed for about a minute.</summary>
    public bool IsStuck => Pages > 0 && _pauseNanos >= 64 * FirstPauseNanos;

    private bool IsStopped => store.History.Trimmer.IsStopped;
    private Span<uint> RuledOut => MemoryMarshal.Cast<byte, uint>(_ruledOut!.Span(0, _ruledOut.Bytes));

    public void Add(long pages)
    {
        Count(pages);
        if (pages > 0) { (_pauseNanos, _nextNanos) = (0, 0); }
    }

    /// <summary>Starts a search if one is due.</summary>
    public void Look()
    {
        if (Pages > 0 && _ruledOut is null && store.Reactor.NowNanos >= _nextNanos) { RunAsync().Start(); }
    }

    private async ReactorTask RunAsync()
    {
        using AlignedMemory bits = new((int)((store.Blobs.Geometry.PageCount / 8 / Units.BlockBytes) + 1)
            * Units.BlockBytes);
        _ruledOut = bits;
        (long wanted, int fits) = (Pages, 0);
        // What a lost place page has named is only known roughly. The second fit guards against a wrong count.
        for (int pass = 0; pass < MostPasses && fits < 2 && store.Budget.Leaked == wanted && !IsStopped; pass++)
        {
            await store.Reactor.Delay(store.Options.TrimPauseNanos / MostPasses);
            await RuleOutNamedAsync();
            long left = 0;
            await VisitLeftAsync(_ => left++);
            fits = left == wanted || Sabotage.Is(SabotageKind.LeaksNotCounted) ? fits + 1 : 0;
        }
        if (fits == 2) { await VisitLeftAsync(Free); }
        else if (Pages == wanted)
        {
            _pauseNanos = Math.Clamp(2 * _pauseNanos, FirstPauseNanos, LastPauseNanos);
            _nextNanos = store.Reactor.NowNanos + _pauseNanos;
        }
        _ruledOut = null;
    }

    private async ReactorTask RuleOutNamedAsync()
    {
        using PlacePageReads reads = new(store, capacity: 1);
        ReadPin pin = new();
        for (uint number = 0; !IsStopped && number < store.Onodes.End; number++)
        {
            if (!store.Onodes.IsLive(number)) { continue; }
            (ObjectKey key, TablePage places, ulong slots) = RuleOutRecord(number);
            store.Blobs.Pins.Begin(pin);
            await RuleOutHistoryAsync(key);
            if (places.Exists && !store.IsDisposed)
            {
                reads.Begin();
                reads.Add(key, places);
                if (await reads.RunAsync() is Errno.None && !reads.IsLost(0)) { RuleOutPlaces(reads[0], slots); }
            }
            if (store.IsDisposed) { return; }
            store.Blobs.Pins.End(pin);
            store.OnReadEnded();
            if (number % ObjectsAtOnce == 0) { await store.Reactor.Delay(1); }
        }
    }

    private unsafe (ObjectKey Key, TablePage Places, ulong Slots) RuleOutRecord(uint number)
    {
        Onode* onode = store.Onodes[number];
        uint size = (uint)store.Options.BlocksPerAu;
        foreach (uint unit in new ReadOnlySpan<uint>(OnodeTable.Units(onode), store.Onodes.Slots))
        {
            for (uint i = 0; i < size && Onode.IsUnit(unit); i++) { RuleOut((unit * size) + i); }
        }
        foreach (Patch patch in onode->Patches) { RuleOut(patch.Page); }
        foreach (HistoryRow row in store.History.Of(onode->Key).Recent) { RuleOut(row.Page); }
        RuleOut(onode->Crcs.Page);
        RuleOut(onode->Places.Page);
        return (onode->Key, onode->Places, store.Onodes.ScatteredSlots(onode));
    }

    private async ReactorTask RuleOutHistoryAsync(ObjectKey key)
    {
        HistoryTables tables = store.History.RentTables(key);
        Errno status = await tables.ReadAllAsync(store.History.Of(key).Stored);
        foreach (uint page in tables.ReadPages) { RuleOut(page); }
        foreach (HistoryRow row in tables.Rows) { RuleOut(row.Page); }
        store.History.Return(tables);
        if (status is Errno.BadMessage && !IsStopped) { store.History.ReportDamage(key); }
    }

    private void RuleOutPlaces(ReadOnlySpan<uint> places, ulong slots)
    {
        for (int block = 0; block < store.Onodes.Blocks; block++)
        {
            if ((slots >> (block / store.Options.BlocksPerAu) & 1) != 0) { RuleOut(places[block]); }
        }
    }

    /// <summary>Rules out free pages and those of log entries, and visits the pages that are left.</summary>
    private async ReactorTask VisitLeftAsync(Action<PageRun> visit)
    {
        for (uint page = 0; page < store.Blobs.Geometry.PageCount; page++)
        {
            if (page % PagesAtOnce == 0) { await store.Reactor.Delay(1); }
            if (IsStopped) { return; }
            if ((RuledOut[(int)(page / 32)] >> (int)(page % 32) & 1) != 0) { continue; }
            PageRun run = new(page, 1);
            bool isOwned = store.Blobs.IsPageUsed(page) && (!store.Held.HasAny(run) || store.Held.IsAnyOwned(run));
            if (isOwned) { visit(run); } else { RuleOut(page); }
        }
    }

    /// <param name="page">A page, or a constant that stands for none.</param>
    private void RuleOut(uint page)
    {
        if (page < store.Blobs.Geometry.PageCount) { RuledOut[(int)(page / 32)] |= 1u << (int)(page % 32); }
    }

    private void Free(PageRun page)
    {
        store.Free(page);
        Count(-1);
    }

    private void Count(long pages)
    {
        Pages += pages;
        store.Budget.Leaked += pages;
    }
}
