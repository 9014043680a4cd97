using System;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;

namespace Fastblock.Storage.Blobs;

/// <summary>Tells the device which units are free, so that a thin file shrinks and an SSD can clean up. This happens
/// with a delay. Space that is freed while clients overwrite their data is needed again a moment later. A discard
/// would only make the device release storage and allocate it again. Each round discards as many units as were not
/// needed since the last round. Neighbours share a request, and requests run one at a time. A discard is a hint: if the
/// device refuses it, the units are free all the same.</summary>
/// <param name="pauseNanos">Time between two rounds.</param>
/// <param name="spareRounds">Number of rounds without need after which spare units are discarded, too.</param>
internal sealed class DeviceTrimmer(
    Reactor reactor, IBlockDevice device, IDiscardPolicy policy, long pauseNanos, int spareRounds)
{
    /// <summary>Largest single discard.</summary>
    private const int MaxBytes = 64 << 20;

    /// <summary>Rest after a discard while clients come first, as a multiple of its duration. A file system holds up
    /// all I/O of a file meanwhile, and so do some disks. Otherwise the rest is as long as the discard.</summary>
    private const int RestFactor = 49;

    private bool _running;
    private bool _stopped;
    private bool _hasSwept;
    private bool _isSweeping;

    /// <summary>Starts the rounds after units have been freed. They continue until all of these units are used again or
    /// discarded.</summary>
    public void Start(SpaceAllocator store)
    {
        if (_running || _stopped) { return; }
        _running = true;
        RunAsync(store).Start();
    }

    /// <summary>Discards all free units that no round will, once each time that the device runs short of storage. A
    /// start forgets which units were freed, so their storage would count as room although no write finds it.</summary>
    public void SweepIfShort(SpaceAllocator store)
    {
        _hasSwept &= store.UnbackedAus > 0;
        if (store.UnbackedAus == 0 || store.IsIncomplete || _hasSwept || _isSweeping) { return; }
        _hasSwept = _isSweeping = true;
        SweepAsync(store).Start();
    }

    /// <summary>Stops the rounds. The store is not used after that.</summary>
    public void Stop() => _stopped = true;

    private async ReactorTask RunAsync(SpaceAllocator store)
    {
        _ = store.CountUnneededAus();
        int neverNeeded = int.MaxValue;
        for (long round = 1; store.FreedAus > 0; round++)
        {
            await reactor.Delay(pauseNanos);
            if (_stopped) { return; }
            int unneeded = store.CountUnneededAus();
            int surplus = (int)Math.Max(0, unneeded - CountSpare(store));
            int left = await DiscardAsync(store, surplus, keepsSpare: true);
            neverNeeded = Math.Min(neverNeeded, unneeded - surplus + left);
            if (round % spareRounds == 0)
            {
                _ = await DiscardAsync(store, neverNeeded, keepsSpare: false);
                neverNeeded = int.MaxValue;
            }
            if (_stopped) { return; }
        }
        _running = false;
    }

    private async ReactorTask SweepAsync(SpaceAllocator store)
    {
        uint first = 0;
        int most = MaxBytes / store.Geometry.AuBytes;
        while (!_stopped && _hasSwept && store.BeginDiscardOfUnknown(most, ref first) is > 0 and int count)
        {
            await DiscardRunAsync(store, first, count);
            first += (uint)count;
        }
        _isSweeping = false;
    }

    /// <param name="keepsSpare">True = ends early if writes or load leave only spare units.</param>
    /// <returns>Number of the units that were not discarded.</returns>
    private async ReactorTask<int> DiscardAsync(SpaceAllocator store, int units, bool keepsSpare)
    {
        while (units > 0 && !_stopped && !(keepsSpare && store.FreedAus <= CountSpare(store)))
        {
            int count = store.BeginDiscard(Math.Min(units, MaxBytes / store.Geometry.AuBytes), out uint first);
            if (count == 0) { break; }
            await DiscardRunAsync(store, first, count);
            units -= count;
        }
        return units;
    }

    private async ReactorTask DiscardRunAsync(SpaceAllocator store, uint first, int count)
    {
        long began = reactor.NowNanos;
        _ = await device.DiscardAsync(store.Geometry.AddressOfAu(first), count * store.Geometry.AuBytes);
        if (_stopped) { return; }
        store.EndDiscard(first, count);
        await RestAsync(store, reactor.NowNanos - began);
    }

    private long CountSpare(SpaceAllocator store) => policy.CountSpareAus(Yields(store));

    /// <summary>True if discards give way to clients. They do not when freed units would soon be forgotten.</summary>
    private bool Yields(SpaceAllocator store) => policy.AreClientsFirst && store.FreedAus < AuBitmap.FreedLimit / 2;

    private async ReactorTask RestAsync(SpaceAllocator store, long tookNanos)
    {
        long end = reactor.NowNanos + (RestFactor * tookNanos);
        await reactor.Delay(tookNanos);
        while (!_stopped && reactor.NowNanos < end && Yields(store))
        {
            await reactor.Delay(Math.Min(end - reactor.NowNanos, pauseNanos));
        }
    }
}
