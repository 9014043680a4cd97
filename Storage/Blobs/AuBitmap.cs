using System;
using System.Numerics;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;

namespace Fastblock.Storage.Blobs;

/// <summary>Map of the allocation units in use. Never stored: recovery rebuilds it from the object records, so
/// no second copy can disagree with them. Single units are found by next-fit, so that units allocated in
/// sequence are mostly neighbours. A run for a large write is first sought among recently freed units, because the
/// device still has storage for them. A unit that was never written, or was discarded, costs a file system or a device
/// in memory an allocation.</summary>
internal sealed unsafe class AuBitmap : IDisposable
{
    /// <summary>Maximum units examined for a run.</summary>
    private const uint RunReach = 1024;

    /// <summary>Maximum runs of freed units examined. Runs that are too short go to the back of the queue.</summary>
    private const int FreedReach = 8;

    /// <summary>Maximum freed units that are remembered: 64 GiB of them, 4 MiB of memory. Beyond that they are
    /// free like those never used.</summary>
    public const int FreedLimit = 1 << 20;

    private readonly uint _count;
    private readonly int _words;
    private readonly ulong* _used;  // units that have an owner
    private readonly ulong* _taken; // units that the search skips: in use, in _freed, or being discarded
    private readonly RingQueue<uint> _freed = new(64, FreedLimit);
    private int _unneeded; // least length of _freed since the last call of CountUnneeded
    private uint _next;

    public AuBitmap(uint count)
    {
        _count = count;
        _words = (int)((count + 63) / 64);
        _used = (ulong*)NativeMemory.AllocZeroed((nuint)Math.Max(1, _words), sizeof(ulong));
        _taken = (ulong*)NativeMemory.AllocZeroed((nuint)Math.Max(1, _words), sizeof(ulong));
        // units beyond the end are never free
        if (count % 64 != 0) { _taken[_words - 1] = ulong.MaxValue << (int)(count % 64); }
        Free = count;
    }

    /// <summary>Number of units that can be allocated.</summary>
    public uint Free { get; private set; }

    /// <summary>Number of freed units whose old contents the device still holds.</summary>
    public int Freed => _freed.Count;

    /// <summary>Number of free units for which the device can get no storage. While there are such, freed units go
    /// first: only they are sure to have some.</summary>
    public long Unbacked { get; set; }

    public bool IsUsed(uint au) => Has(_used, au);

    /// <returns>False if the unit does not exist or is already taken. During recovery the latter is a double
    /// reference.</returns>
    public bool TryMark(uint au)
    {
        if (au >= _count || IsUsed(au)) { return false; }
        // units of a record that recovery has refused
        while (_freed.TryPopFront(out uint freed)) { Clear(_taken, freed); }
        Invariant.Require(!Has(_taken, au)); // only a discard could have taken it, and recovery makes none
        Set(_taken, au);
        Use(au);
        return true;
    }

    /// <returns>A unit, or <see cref="BlobGeometry.None"/> when none is free.</returns>
    public uint TryAllocate()
    {
        if (Free == 0) { return BlobGeometry.None; }
        if (Free == (uint)_freed.Count || (Unbacked > 0 && _freed.Count > 0)) { return UseFreed(1); }
        uint au = NextFree();
        Set(_taken, au);
        Use(au);
        _next = au + 1 == _count ? 0 : au + 1;
        return au;
    }

    /// <returns>The first of <paramref name="count"/> consecutive units, or <see cref="BlobGeometry.None"/>. In
    /// fragmented space the search does not look everywhere.</returns>
    public uint TryAllocateRun(int count)
    {
        for (int looked = 0; looked < FreedReach && _freed.Count >= count; looked++)
        {
            int found = FreedRun(count);
            if (found == count) { return UseFreed(count); }
            for (; found > 0; found--) { _freed.PushBack(_freed.PopFront()); }
        }
        if (Unbacked > 0 && count > 1 && Free - _freed.Count - Unbacked < count) { return BlobGeometry.None; }
        if (Free - (uint)_freed.Count < (uint)count) { return LetFreedMerge(); }
        uint at = NextFree();
        int run = 0;
        for (uint looked = 0; looked < Math.Min(_count, RunReach); looked++, at++)
        {
            if (at == _count) { (at, run) = (0, 0); }
            run = Has(_taken, at) ? 0 : run + 1;
            if (run < count) { continue; }
            uint first = at + 1 - (uint)count;
            for (uint au = first; au <= at; au++)
            {
                Set(_taken, au);
                Use(au);
            }
            _next = at + 1 == _count ? 0 : at + 1;
            return first;
        }
        _next = at == _count ? 0 : at; // the next search begins here, or it would never find a run
        return LetFreedMerge();
    }

    public void Release(uint au)
    {
        Invariant.Require(au < _count && IsUsed(au));
        Clear(_used, au);
        Free++;
        if (Sabotage.Is(SabotageKind.ExtentReusedEarly) || !_freed.TryPushBack(au)) { Clear(_taken, au); }
    }

    /// <summary>Returns the number of freed units that were not needed since the last call.</summary>
    public int CountUnneeded()
    {
        int count = _unneeded;
        _unneeded = _freed.Count;
        return count;
    }

    /// <summary>Takes consecutive freed units out of reach while the device discards them. Takes only units that were
    /// not needed since <see cref="CountUnneeded"/>, and never more than half of what is free. They are not
    /// <see cref="Free"/> until <see cref="EndDiscard"/>.</summary>
    /// <returns>Number of units; 0 = there are none.</returns>
    public int BeginDiscard(int most, out uint first)
    {
        first = BlobGeometry.None;
        most = (int)Math.Min(Math.Min(most, _unneeded), (Free + 1) / 2);
        if (most == 0) { return 0; }
        first = _freed[0];
        int count = FreedRun(most);
        for (int i = 0; i < count; i++) { _ = _freed.PopFront(); }
        Free -= (uint)count;
        _unneeded = Math.Min(_unneeded, _freed.Count);
        return count;
    }

    /// <summary>Like <see cref="BeginDiscard"/>, for the next free units that are not known as freed.</summary>
    /// <param name="first">The search begins here. Gets the first of the units.</param>
    public int BeginDiscardOfUnknown(int most, ref uint first)
    {
        while (first < _count && Has(_taken, first))
        {
            first = _taken[first >> 6] == ulong.MaxValue ? (first | 63) + 1 : first + 1;
        }
        long end = Math.Min(_count, first + Math.Min(most, (Free + 1) / 2));
        uint au = first;
        for (; au < end && !Has(_taken, au); au++) { Set(_taken, au); }
        Free -= au - first;
        return (int)(au - first);
    }

    /// <summary>Makes the units free, like those never used.</summary>
    public void EndDiscard(uint first, int count)
    {
        for (uint au = first; au < first + (uint)count; au++) { Clear(_taken, au); }
        Free += (uint)count;
    }

    /// <summary>Takes the next units that are not known as freed out of reach, until <see cref="EndPrewrite"/>.
    /// </summary>
    /// <returns>Number of consecutive units; 0 = too few are free to spare them.</returns>
    public int BeginPrewrite(int most, out uint first)
    {
        first = BlobGeometry.None;
        if (Free - _freed.Count < 4L * most) { return 0; }
        _next = first = NextFree();
        return BeginDiscardOfUnknown(most, ref first);
    }

    /// <summary>Makes the units free, like freed ones: they are used first, or else discarded in time.</summary>
    public void EndPrewrite(uint first, int count)
    {
        for (uint au = first; au < first + (uint)count; au++)
        {
            if (!_freed.TryPushBack(au)) { Clear(_taken, au); }
        }
        Free += (uint)count;
    }

    public void Dispose()
    {
        NativeMemory.Free(_used);
        NativeMemory.Free(_taken);
    }

    private static bool Has(ulong* bits, uint au) => (bits[au >> 6] >> (int)(au & 63) & 1) != 0;

    private static void Set(ulong* bits, uint au) => bits[au >> 6] |= 1UL << (int)(au & 63);

    private static void Clear(ulong* bits, uint au) => bits[au >> 6] &= ~(1UL << (int)(au & 63));

    private void Use(uint au)
    {
        Set(_used, au);
        Free--;
    }

    /// <summary>Length of the run of consecutive units at the head of the queue, up
    /// to <paramref name="most"/>.</summary>
    private int FreedRun(int most)
    {
        int count = 1;
        while (count < Math.Min(most, _freed.Count) && _freed[count] == _freed[0] + (uint)count) { count++; }
        return count;
    }

    private uint UseFreed(int count)
    {
        uint first = _freed[0];
        for (int i = 0; i < count; i++) { Use(_freed.PopFront()); }
        _unneeded = Math.Min(_unneeded, _freed.Count);
        return first;
    }

    /// <summary>Moves freed units to those never used, where they may form runs with their neighbours. Called when
    /// there was no run. These units are not discarded, so a device that lacks storage keeps them known.</summary>
    private uint LetFreedMerge()
    {
        if (Unbacked > 0) { return BlobGeometry.None; }
        for (int i = 0; i < RunReach && _freed.TryPopFront(out uint au); i++) { Clear(_taken, au); }
        _unneeded = Math.Min(_unneeded, _freed.Count);
        return BlobGeometry.None;
    }

    /// <summary>Returns the first unit that is free and not in the queue, starting where the last
    /// search ended. There must be one.</summary>
    private uint NextFree()
    {
        int word = (int)(_next >> 6);
        ulong candidates = ~_taken[word] & (ulong.MaxValue << (int)(_next & 63));
        while (candidates == 0)
        {
            word = word + 1 == _words ? 0 : word + 1;
            candidates = ~_taken[word];
        }
        return ((uint)word << 6) + (uint)BitOperations.TrailingZeroCount(candidates);
    }
}
