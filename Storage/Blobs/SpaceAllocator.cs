using System;
using Fastblock.Native.Base;

namespace Fastblock.Storage.Blobs;

// The life of a run of pages:
//
//   free -> allocated -> dropped -> committed(sequence) -> durable(stamp) -> free
//
//   dropped    The tables in memory no longer name it, but the durable record of its object may. After a crash
//              recovery would find it referred to, so nothing else may be written there.
//   committed  A record without it has been appended to the log as number `sequence`.
//   durable    That record is durable. A read that began before may still be running on it: `stamp` remembers when.
//   free       All such reads have ended. Free units may be out of reach for a while, when they are being discarded.
//
// Every step keeps the order, so each state is a queue. None of this is stored: after a crash
// the records alone say what is in use.

/// <summary>Space of a shard's data region: which units and pages are in use, and when one that was given up may be
/// used again. Memory only; the truth is in the object records. One reactor's thread.</summary>
internal sealed class SpaceAllocator : IDisposable
{
    /// <param name="Stamp">Committed: the log sequence. Durable: the read stamp.</param>
    private readonly record struct Leaving(PageRun Run, ulong Stamp);

    private readonly AuBitmap _bitmap;
    private readonly PageSweep _pages;
    private readonly RingQueue<PageRun> _dropped = new(64);
    private readonly RingQueue<Leaving> _committed = new(64);
    private readonly RingQueue<Leaving> _durable = new(64);
    private readonly DeviceTrimmer? _trimmer;
    private Action<PageRun>? _onGivenUp;

    /// <param name="trimmer">Discards free units on the device; null = no discards.</param>
    public SpaceAllocator(BlobGeometry geometry, DeviceTrimmer? trimmer = null)
    {
        Geometry = geometry;
        _bitmap = new AuBitmap(geometry.AuCount);
        _pages = new PageSweep(geometry, _bitmap);
        _trimmer = trimmer;
    }

    public BlobGeometry Geometry { get; }

    /// <summary>Running reads. Every read of the region must be among them.</summary>
    public ReadPins Pins { get; } = new();

    /// <summary>True while some pages in use are not marked yet. Nothing becomes free meanwhile, and nothing is
    /// discarded: a unit that looks empty may hold such pages.</summary>
    public bool IsIncomplete { get; set; }

    /// <summary>Units that can be allocated now.</summary>
    public uint FreeAus => _bitmap.Free;

    /// <inheritdoc cref="AuBitmap.Unbacked"/>
    public long UnbackedAus { get => _bitmap.Unbacked; set => _bitmap.Unbacked = value; }

    /// <summary>Free pages in units that have used ones.</summary>
    public long Vacancies => _pages.Vacancies;

    /// <summary>Pages in use, those that are becoming free included.</summary>
    public long UsedPages => _pages.UsedPages;

    /// <summary>Number of whole units that are becoming free.</summary>
    public int LeavingAus { get; private set; }

    /// <summary>Number of pages that were dropped and are not free yet.</summary>
    public long LeavingPages { get; private set; }

    /// <summary>Number of pages that have become free since the start.</summary>
    public long EverFreedPages { get; private set; }

    /// <summary>True if dropped space waits for the record that no longer names it.</summary>
    public bool HasDropped => _dropped.Count > 0;

    /// <summary>Number of dropped runs that wait for such a record; see <see cref="CommitDropped"/>.</summary>
    public int DroppedCount => _dropped.Count;

    /// <summary>True if any space is between committed and free.</summary>
    public bool HasLeaving => _committed.Count > 0 || _durable.Count > 0;

    /// <returns>A unit, or <see cref="BlobGeometry.None"/>.</returns>
    public uint TryAllocateAu() => Use(_bitmap.TryAllocate(), 1);

    /// <returns>The first of <paramref name="count"/> consecutive units, or
    /// <see cref="BlobGeometry.None"/>.</returns>
    public uint TryAllocateAus(int count) => Use(_bitmap.TryAllocateRun(count), count);

    /// <inheritdoc cref="PageSweep.TryAllocate"/>
    public uint TryAllocatePages(int count, bool prefersUnit = false, bool mayTakeUnit = true) =>
        _pages.TryAllocate(count, prefersUnit, mayTakeUnit);

    /// <summary>Marks a unit that a record refers to, during recovery. False = outside the region, or
    /// another record refers to it, too.</summary>
    public bool TryMarkAu(uint au) => _pages.TryMark(au, (1u << Geometry.PagesPerAu) - 1);

    /// <summary>Marks a page that a record refers to, during recovery. False = outside the region, or
    /// another record refers to it, too.</summary>
    public bool TryMarkPage(uint page) => _pages.TryMark(Geometry.AuOfPage(page), 1u << Geometry.PlaceInAu(page));

    /// <inheritdoc cref="PageSweep.MarkEach"/>
    public int MarkPages(ReadOnlySpan<uint> pages) => _pages.MarkEach(pages);

    /// <inheritdoc cref="PageSweep.Prefetch"/>
    public void PrefetchPages(ReadOnlySpan<uint> pages) => _pages.Prefetch(pages);

    public bool IsUsed(uint au) => _bitmap.IsUsed(au);

    public bool IsPageUsed(uint page) => _pages.IsUsed(page);

    /// <inheritdoc cref="PageSweep.ChooseSparse"/>
    public bool ChooseSparse(long units) => _pages.ChooseSparse(units);

    /// <inheritdoc cref="PageSweep.IsSparse"/>
    public bool IsSparse(uint page) => _pages.IsSparse(page);

    /// <summary>Gives up pages that a durable record may still name.</summary>
    public void Drop(PageRun run)
    {
        _onGivenUp?.Invoke(run);
        if (Sabotage.Is(SabotageKind.ExtentNeverFreed)) { return; }
        if (Sabotage.Is(SabotageKind.ExtentReusedEarly))
        {
            _pages.Release(run);
            return;
        }
        CountLeaving(run, 1);
        _dropped.PushBack(run);
    }

    /// <summary>Gives back at once pages that no record has ever named and no read has seen.</summary>
    public void Return(PageRun run)
    {
        _onGivenUp?.Invoke(run);
        _pages.Release(run);
    }

    /// <summary>Reports a run that has lost its owner to <see cref="Watch"/>.</summary>
    public void NoteGivenUp(PageRun run) => _onGivenUp?.Invoke(run);

    /// <summary>Reports the runs that are becoming free, and all that are given up from now on.</summary>
    /// <param name="onGivenUp">Null ends the reports.</param>
    public void Watch(Action<PageRun>? onGivenUp)
    {
        _onGivenUp = onGivenUp;
        if (onGivenUp is null) { return; }
        for (int i = 0; i < _dropped.Count; i++) { onGivenUp(_dropped[i]); }
        for (int i = 0; i < _committed.Count; i++) { onGivenUp(_committed[i].Run); }
        for (int i = 0; i < _durable.Count; i++) { onGivenUp(_durable[i].Run); }
    }

    /// <summary>Notes that the log up to <paramref name="sequence"/> has the records that no longer name the first
    /// <paramref name="count"/> dropped runs. Sequences never decrease from call to call.</summary>
    public void CommitDropped(int count, ulong sequence)
    {
        for (int i = 0; i < count; i++) { _committed.PushBack(new Leaving(_dropped.PopFront(), sequence)); }
    }

    /// <summary>Moves each run to its next state, if it can. Cheap when none can.</summary>
    /// <param name="durableSequence">Sequence up to which the log is durable.</param>
    public void Advance(ulong durableSequence)
    {
        if (IsIncomplete) { return; }
        while (_committed.Count > 0 && _committed[0].Stamp <= durableSequence)
        {
            _durable.PushBack(new Leaving(_committed.PopFront().Run, Pins.Now));
        }
        while (_durable.Count > 0 && Pins.AllEndedBefore(_durable[0].Stamp))
        {
            PageRun run = _durable.PopFront().Run;
            CountLeaving(run, -1);
            EverFreedPages += run.Count;
            _pages.Release(run);
        }
        if (_bitmap.Freed > 0) { _trimmer?.Start(this); }
    }

    /// <inheritdoc cref="DeviceTrimmer.SweepIfShort"/>
    public void SweepIfShort() => _trimmer?.SweepIfShort(this);

    /// <summary>Number of free units whose old contents the device still holds.</summary>
    internal int FreedAus => _bitmap.Freed;

    /// <inheritdoc cref="AuBitmap.CountUnneeded"/>
    internal int CountUnneededAus() => _bitmap.CountUnneeded();

    /// <inheritdoc cref="AuBitmap.BeginDiscard"/>
    internal int BeginDiscard(int most, out uint first)
    {
        int count = _bitmap.BeginDiscard(most, out first);
        LeavingAus += count;
        return count;
    }

    /// <inheritdoc cref="AuBitmap.BeginDiscardOfUnknown"/>
    internal int BeginDiscardOfUnknown(int most, ref uint first)
    {
        int count = _bitmap.BeginDiscardOfUnknown(most, ref first);
        LeavingAus += count;
        return count;
    }

    /// <inheritdoc cref="AuBitmap.EndDiscard"/>
    internal void EndDiscard(uint first, int count)
    {
        LeavingAus -= count;
        _bitmap.EndDiscard(first, count);
    }

    /// <inheritdoc cref="AuBitmap.BeginPrewrite"/>
    internal int BeginPrewrite(int most, out uint first)
    {
        int count = _bitmap.BeginPrewrite(most, out first);
        LeavingAus += count;
        return count;
    }

    /// <inheritdoc cref="AuBitmap.EndPrewrite"/>
    internal void EndPrewrite(uint first, int count)
    {
        LeavingAus -= count;
        _bitmap.EndPrewrite(first, count);
        _trimmer?.Start(this);
    }

    public void Dispose()
    {
        _trimmer?.Stop();
        _pages.Dispose();
        _bitmap.Dispose();
    }

    private uint Use(uint first, int count)
    {
        if (first != BlobGeometry.None) { _pages.UseUnits(first, count); }
        return first;
    }

    private void CountLeaving(PageRun run, int change)
    {
        LeavingPages += change * run.Count;
        LeavingAus += change * (int)Geometry.AuOfPage((uint)run.Count);
    }
}
