using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Threading;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Vhost.Memory;

/// <summary>All memory of a guest that its front end has shared, as one core sees it. Addresses
/// outside of it are refused.</summary>
internal sealed unsafe class GuestMemory
{
    /// <summary>Maximum regions, as reported to front ends. A guest with hot-plugged memory has a few dozen.</summary>
    public const int MaxRegions = 256;

    /// <summary>More than any guest has: all guests share the address space of this process.</summary>
    private const ulong MaxBytes = 4 * (ulong)Units.TiB;

    private readonly List<GuestRegion> _regions = [];
    private ulong _bytes;
    private GuestRegion? _last; // the last hit, because requests often use neighbouring addresses
    private MemoryLoss? _loss; // null as long as all files are sealed

    /// <summary>Log of this process's writes while the guest is migrating; otherwise null.</summary>
    public DirtyLog? Log { get; set; }

    /// <summary>True if the guest has had a file whose pages may vanish.</summary>
    public bool MayBeLost => _loss is not null;

    /// <summary>True once a core has found a part of the memory gone. Zeros have taken its place.</summary>
    public bool IsLost => _loss is { HasHappened: true };

    /// <summary>Checks that all bytes that this core has read so far were the guest's. Takes a system call for a file
    /// that may shrink unnoticed.</summary>
    public bool WasIntact()
    {
        if (_loss is null) { return true; }
        Volatile.ReadBarrier();
        (MemoryFile file, long fileBytes) = (default, 0);
        foreach (GuestRegion region in _regions)
        {
            GuestMapping mapping = region.Mapping;
            if (!mapping.File.MayShrinkUnnoticed) { continue; }
            if (mapping.File != file) { (file, fileBytes) = (mapping.File, mapping.ReadFileBytes()); }
            if (fileBytes < mapping.EndBytes) { _loss.Note(); }
        }
        return !_loss.HasHappened;
    }

    /// <returns>Null, or the reason for the failure.</returns>
    public string? TryAdd(int fd, in GuestRegionPlace place)
    {
        if (!place.IsSound) { return "its addresses are beyond the last one"; }
        if (_regions.Count == MaxRegions || place.SizeBytes > MaxBytes - _bytes)
        {
            return $"a guest has at most {MaxRegions} regions and {MaxBytes >> 40} TiB";
        }
        foreach (GuestRegion other in _regions)
        {
            if (Overlap(other.Place.GuestAddress, other.Place.SizeBytes, place.GuestAddress, place.SizeBytes)
                || Overlap(other.Place.UserAddress, other.Place.SizeBytes, place.UserAddress, place.SizeBytes))
            {
                return $"it overlaps the one at 0x{other.Place.GuestAddress:x}";
            }
        }
        if (GuestRegion.TryMap(fd, in place, ref _loss, out GuestRegion? region) is string whyNot) { return whyNot; }
        _regions.Add(region!);
        _bytes += place.SizeBytes;
        return null;
    }

    /// <summary>Removes the region with these addresses and this size.</summary>
    /// <returns>False if there is no such region.</returns>
    public bool Remove(in GuestRegionPlace place)
    {
        _ = WasIntact(); // requests may hold a region that later checks no longer see
        for (int i = 0; i < _regions.Count; i++)
        {
            if (_regions[i].Place with { FileOffset = place.FileOffset } != place) { continue; }
            _regions[i].Release();
            _regions.RemoveAt(i);
            _bytes -= place.SizeBytes;
            _last = null;
            return true;
        }
        return false;
    }

    public void Clear()
    {
        _ = WasIntact(); // as in Remove
        foreach (GuestRegion region in _regions) { region.Release(); }
        _regions.Clear();
        _bytes = 0;
        _last = null;
    }

    /// <summary>Copies the memory list of another core, which must not change during the call.</summary>
    public void Mirror(GuestMemory other)
    {
        Clear();
        foreach (GuestRegion region in other._regions) { _regions.Add(region.ForThisCore()); }
        (_bytes, Log, _loss) = (other._bytes, other.Log, other._loss);
    }

    /// <summary>Finds the region with a physical address of the guest.</summary>
    public bool TryFind(ulong guestAddress, [NotNullWhen(true)] out GuestRegion? region)
    {
        region = _last;
        if (region is not null && region.Holds(guestAddress)) { return true; }
        foreach (GuestRegion other in _regions)
        {
            if (!other.Holds(guestAddress)) { continue; }
            region = _last = other;
            return true;
        }
        return false;
    }

    /// <summary>Finds the region that holds a whole part of a ring, by its address in the guest's process.</summary>
    /// <param name="within">Offset of the part in the region.</param>
    public bool TryFindUser(ulong userAddress, ulong bytes, [NotNullWhen(true)] out GuestRegion? region,
        out ulong within)
    {
        foreach (GuestRegion one in _regions)
        {
            within = unchecked(userAddress - one.Place.UserAddress);
            region = one;
            if (userAddress >= one.Place.UserAddress && within < one.Place.SizeBytes
                && bytes <= one.Place.SizeBytes - within)
            {
                return true;
            }
        }
        (region, within) = (null, 0);
        return false;
    }

    /// <summary>Copies bytes out of the guest once, so that later writes of the guest have no effect.</summary>
    /// <returns>False if any of them lies outside of the guest's memory.</returns>
    public bool TryRead(ulong guestAddress, Span<byte> into)
    {
        while (into.Length > 0)
        {
            if (!TryFind(guestAddress, out GuestRegion? region)) { return false; }
            ulong within = guestAddress - region.Place.GuestAddress;
            int take = (int)Math.Min((ulong)into.Length, region.Place.SizeBytes - within);
            new ReadOnlySpan<byte>(region.At(within, (ulong)take), take).CopyTo(into);
            into = into[take..];
            guestAddress += (ulong)take;
        }
        return true;
    }

    private static bool Overlap(ulong a, ulong aBytes, ulong b, ulong bBytes) => a < b + bBytes && b < a + aBytes;
}
