using System;
using Fastblock.Native.Base;

namespace Fastblock.Storage.Blobs;

// The life of a piece of space (a unit, or a page of one):
//
//   free -> allocated -> dropped -> committed(sequence) -> durable(stamp) -> free
//
//   dropped    The tables in memory no longer name it, but the durable record of its object still does. After a crash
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
    /// <summary>A unit or a page that is becoming free.</summary>
    private struct Leaving
    {
        public uint Number;
        public bool IsPage;
        public ulong Stamp; // committed: the log sequence; durable: the read stamp
    }

    private readonly AuBitmap _bitmap;
    private readonly PageAllocator _pages;
    private readonly RingQueue<Leaving> _dropped = new(64);
    private readonly RingQueue<Leaving> _committed = new(64);
    private readonly RingQueue<Leaving> _durable = new(64);
    private readonly DeviceTrimmer? _trimmer;

    /// <param name="trimmer">Discards free units on the device; null = no discards.</param>
    public SpaceAllocator(BlobGeometry geometry, DeviceTrimmer? trimmer = null)
    {
        Geometry = geometry;
        _bitmap = new AuBitmap(geometry.AuCount);
        _pages = new PageAllocator(geometry, _bitmap);
        _trimmer = trimmer;
    }

    public BlobGeometry Geometry { get; }

    /// <summary>Running reads. Every read of the region must be among them.</summary>
    public ReadPins Pins { get; } = new();

    /// <summary>Units that can be allocated now.</summary>
    public uint FreeAus => _bitmap.Free;

    /// <summary>Pages that can be allocated now without taking a unit.</summary>
    public int FreePages => _pages.FreePages;

    /// <summary>Pages in use, those being freed included.</summary>
    public int UsedPages => _pages.UsedPages;

    /// <summary>Units that hold pages.</summary>
    public int PageAus => _pages.UnitCount;

    /// <summary>Number of whole units that are becoming free.</summary>
    public int LeavingAus { get; private set; }

    /// <summary>True if dropped space waits for the record that no longer names it.</summary>
    public bool HasDropped => _dropped.Count > 0;

    /// <summary>Number of dropped places that wait for such a record; see <see cref="CommitDropped"/>.</summary>
    public int DroppedCount => _dropped.Count;

    /// <summary>True if any space is between committed and free.</summary>
    public bool HasLeaving => _committed.Count > 0 || _durable.Count > 0;

    public uint TryAllocateAu() => _bitmap.TryAllocate();

    /// <returns>The first of <paramref name="count"/> consecutive units, or
    /// <see cref="BlobGeometry.None"/>.</returns>
    public uint TryAllocateAus(int count) => _bitmap.TryAllocateRun(count);

    public uint TryAllocatePage() => _pages.TryAllocate();

    /// <summary>Marks a unit that a record refers to, during recovery. False = outside the region, or
    /// another record refers to it, too.</summary>
    public bool TryMarkAu(uint au) => _bitmap.TryMark(au);

    /// <summary>Marks a page that a record refers to, during recovery. False = outside the region, or
    /// another record refers to it, too.</summary>
    public bool TryMarkPage(uint page) => _pages.TryMark(page);

    public bool IsUsed(uint au) => _bitmap.IsUsed(au);

    /// <summary>Gives up a unit that a durable record may still name.</summary>
    public void DropAu(uint au)
    {
        if (Sabotage.Is(SabotageKind.ExtentNeverFreed)) { return; }
        if (Sabotage.Is(SabotageKind.ExtentReusedEarly))
        {
            _bitmap.Release(au);
            return;
        }
        LeavingAus++;
        _dropped.PushBack(new Leaving { Number = au });
    }

    /// <summary>Gives up a page that a durable record may still name.</summary>
    public void DropPage(uint page) => _dropped.PushBack(new Leaving { Number = page, IsPage = true });

    /// <summary>Gives back at once a unit that no record has ever named and no read has seen.</summary>
    public void ReturnAu(uint au) => _bitmap.Release(au);

    /// <inheritdoc cref="ReturnAu"/>
    public void ReturnPage(uint page) => _pages.Release(page);

    /// <summary>Notes that the log up to <paramref name="sequence"/> has the records that no longer name the first
    /// <paramref name="count"/> dropped places. Sequences never decrease from call to call.</summary>
    public void CommitDropped(int count, ulong sequence)
    {
        for (int i = 0; i < count; i++)
        {
            Leaving place = _dropped.PopFront();
            place.Stamp = sequence;
            _committed.PushBack(place);
        }
    }

    /// <summary>Gives up a page whose successor is already recorded under <paramref name="sequence"/>.</summary>
    public void DropCommittedPage(uint page, ulong sequence) =>
        _committed.PushBack(new Leaving { Number = page, IsPage = true, Stamp = sequence });

    /// <summary>Gives up a unit that the record appended under <paramref name="sequence"/> no longer names.</summary>
    public void DropCommittedAu(uint au, ulong sequence)
    {
        if (Sabotage.Is(SabotageKind.ExtentNeverFreed)) { return; }
        LeavingAus++;
        _committed.PushBack(new Leaving { Number = au, Stamp = sequence });
    }

    /// <summary>Moves each place to its next state, if it can. Cheap when none can.</summary>
    /// <param name="durableSequence">Sequence up to which the log is durable.</param>
    public void Advance(ulong durableSequence)
    {
        while (_committed.Count > 0 && _committed[0].Stamp <= durableSequence)
        {
            Leaving place = _committed.PopFront();
            place.Stamp = Pins.Now;
            _durable.PushBack(place);
        }
        while (_durable.Count > 0 && Pins.AllEndedBefore(_durable[0].Stamp))
        {
            Leaving place = _durable.PopFront();
            if (place.IsPage)
            {
                _pages.Release(place.Number);
                continue;
            }
            LeavingAus--;
            _bitmap.Release(place.Number);
        }
        if (_bitmap.Freed > 0) { _trimmer?.Start(this); }
    }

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

    /// <inheritdoc cref="AuBitmap.EndDiscard"/>
    internal void EndDiscard(uint first, int count)
    {
        LeavingAus -= count;
        _bitmap.EndDiscard(first, count);
    }

    public void Dispose()
    {
        _trimmer?.Stop();
        _pages.Dispose();
        _bitmap.Dispose();
    }
}
