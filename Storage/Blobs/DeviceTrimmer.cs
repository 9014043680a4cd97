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

    /// <summary>Starts the rounds after units have been freed. They continue until all of these units are used again or
    /// discarded.</summary>
    public void Start(SpaceAllocator store)
    {
        if (_running || _stopped) { return; }
        _running = true;
        RunAsync(store).Start();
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
            bool yields = Yields(store);
            int unneeded = store.CountUnneededAus();
            int left = (int)Math.Max(0, unneeded - policy.CountSpareAus(yields));
            neverNeeded = Math.Min(neverNeeded, unneeded - left);
            if (round % spareRounds == 0) { (left, neverNeeded) = (left + neverNeeded, int.MaxValue); }
            while (left > 0)
            {
                int count = store.BeginDiscard(Math.Min(left, MaxBytes / store.Geometry.AuBytes), out uint first);
                if (count == 0) { break; }
                long began = reactor.NowNanos;
                _ = await device.DiscardAsync(store.Geometry.AddressOfAu(first), count * store.Geometry.AuBytes);
                if (_stopped) { return; }
                store.EndDiscard(first, count);
                left -= count;
                await RestAsync(store, reactor.NowNanos - began);
                if (_stopped) { return; }
                if (!yields && Yields(store)) { break; } // more units are spare now
            }
        }
        _running = false;
    }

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
