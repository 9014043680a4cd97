using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Objects.Records;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects;

internal sealed unsafe partial class ObjectStore
{
    private readonly Stack<ObjectInstall> _installs = new();

    /// <summary>Flushes that concurrent installations share.</summary>
    internal SharedFlush Flushes { get; }

    private uint _installAus;

    /// <summary>Begins to install an object from a peer in place of the local one.</summary>
    /// <param name="asOf">Index of the state that is transferred. A newer local version stays only if it is beyond this
    /// index: it then has what the log will bring. Up to this index it is wrong, however new it looks.</param>
    /// <param name="install">Owned by the caller until its commit or abort.</param>
    /// <returns>None; Stale = the local object is already as new; Busy = the object is being moved or installed, try
    /// again later.</returns>
    public Errno BeginInstall(PgId group, ObjectId obj, ulong version, ulong asOf, out ObjectInstall? install)
    {
        install = null;
        Invariant.Require(version > 0);
        uint number = _onodes.FindOrAdd(new ObjectKey(group, obj));
        Onode* onode = _onodes[number];
        if (onode->Is(OnodeFlags.Busy)) { return Errno.Busy; }
        bool isKept = onode->Version == version || (onode->Version > version && onode->Version > asOf);
        if (onode->Is(OnodeFlags.Exists) && isKept) { return Errno.Stale; }
        onode->Flags |= OnodeFlags.Busy;
        if (!_installs.TryPop(out install)) { install = new ObjectInstall(this); }
        install.Begin(number, group, obj, version);
        return Errno.None;
    }

    /// <summary>Allocates a unit for an installation. An installation has no promise, so it gets a unit only if that
    /// leaves all promises and the reserve intact.</summary>
    internal uint TryAllocateForInstall()
    {
        if (_reservations.AvailableAus(0) < 1) { return BlobGeometry.None; }
        uint au = _blobs.TryAllocateAu();
        if (au != BlobGeometry.None) { _installAus++; }
        return au;
    }

    internal void ReturnInstallAu(uint au)
    {
        _installAus--;
        _blobs.ReturnAu(au);
    }

    internal void EndInstall(ObjectInstall install, uint number)
    {
        Onode* onode = _onodes[number];
        onode->Flags &= ~(OnodeFlags.Busy | OnodeFlags.Removed);
        onode->Flags |= OnodeFlags.LoosePromises;
        DropEmptySlots(number, 0, _onodes.Slots - 1);
        Settle(number);
        _installs.Push(install);
    }

    /// <summary>Replaces the object's contents in memory with those of the record appended under
    /// <paramref name="sequence"/>.</summary>
    internal void ReplaceContents(
        uint number, ulong version, ReadOnlySpan<uint> units, ReadOnlySpan<ulong> present, uint crcPage,
        uint crcPageSum, ReadOnlySpan<ulong> lost, ulong sequence)
    {
        Onode* onode = _onodes[number];
        while (onode->OverlayCount > 0) { _overlay.Remove(onode->OverlayHead); }
        uint* mine = OnodeTable.Units(onode);
        for (int slot = 0; slot < units.Length; slot++)
        {
            if (units[slot] < Onode.Promised && mine[slot] == units[slot]) { continue; } // stays
            if (mine[slot] < Onode.Promised)
            {
                FreeRecorded(mine[slot], sequence);
                onode->Mapped--;
                mine[slot] = Onode.Unmapped;
                _onodes.Collections[onode->Collection]->Aus--;
            }
            if (units[slot] == Onode.Unmapped) { continue; }
            MapSlot(number, slot, units[slot]);
            _installAus--;
        }
        present.CopyTo(new Span<ulong>(_onodes.Present(onode), present.Length));
        onode->HomeBlocks = OnodeRecord.CountBits(present, 0, _onodes.Blocks);
        if (onode->CrcPage != BlobGeometry.None) { _blobs.DropCommittedPage(onode->CrcPage, sequence); }
        onode->CrcPage = crcPage;
        onode->CrcPageSum = crcPageSum;
        if (crcPage != BlobGeometry.None) { _reservations.EndPagePromise(onode); }
        onode->Version = version;
        onode->HomeVersion = version;
        onode->Flags |= OnodeFlags.Recorded;
        ClearLost(onode, 0, _onodes.Blocks);
        if (lost.ContainsAnyExcept(0UL)) { AddLost(onode, lost); }
        NoteLostRecorded(onode);
        Touch(number, version);
        UnlinkStale(number);
        _statistics.RecordsWritten++;
    }
}
