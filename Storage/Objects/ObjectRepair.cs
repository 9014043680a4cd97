using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Device;
using Fastblock.Storage.Objects.Records;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects;

// Repair. A damaged block in the log is moved home first, because the log is never overwritten. Then it is repaired at
// home:
//
//   a block at home   is rewritten in place, with exactly the contents that the checksum page demands. A crash in
//                     between leaves a block that does not match, as before. Nothing that a record or a log entry
//                     refers to ever changes its meaning. The object is busy meanwhile, so its units stay where they
//                     are.
//   a checksum page   gets a new page elsewhere, flushed, then a record that names it, as in every move home.
//   a place page      is given up by a move (MoveKind.Replace). Its blocks get fresh pages of zeros, and are then
//                     damaged blocks at home like any other.
//
// Writes and discards continue: they only touch the overlay and the map of blocks.

/// <summary>Rewrites damaged blocks at home, and replaces damaged checksum pages.
/// <para>Invariants: one repair writes at a time. Its object is busy until the write is flushed, and until the record
/// of a new page is in the log.</para></summary>
internal sealed class ObjectRepair(
    Reactor reactor, IoGroup io, OnodeTable onodes, BlockLocator locator, SpaceAllocator space, CrcPageCache crcPages,
    IObjectRecords records, RecordWriter writer, DurabilityGate durable, IRepairOwner owner) : IDisposable
{
    /// <summary>Contents of the new checksum page; null before the first one.</summary>
    private unsafe byte* _page;

    private bool _isRepairing;

    /// <summary>Rewrites a block at home with the contents that it should have.</summary>
    /// <param name="place">Location of the block when the damage was found.</param>
    /// <param name="crc">Checksum of the contents. The object's checksum page must say the same.</param>
    /// <returns>None; Stale = the block is no longer there; Busy = the object is being moved or installed; Again =
    /// one of its tables is not in memory; BadMessage = these are not the contents that belong there; Io.</returns>
    public async ReactorTask<Errno> RewriteHomeAsync(
        PgId group, ObjectId obj, int block, BlockSource place, uint crc, PooledBuffer buffer, int bufferOffset)
    {
        Errno status = BeginRewrite(group, obj, block, place, crc, buffer, bufferOffset, out uint number);
        if (status is not Errno.None) { return status; }
        status = await WriteAsync();
        End(number);
        return status;
    }

    /// <summary>Gives an object a new checksum page.</summary>
    /// <param name="crcs">Checksum of every block, as another replica has it. Unknown entries are filled in
    /// from the object's present page.</param>
    /// <param name="verified">A block whose entry is right, even if it looks unknown.</param>
    /// <param name="version">Version that the checksums belong to; see <see cref="IChecksumSource"/>.</param>
    /// <returns>None; Stale = the object has moved home or gone since; Again = the present page is needed, but not in
    /// memory; Busy; NoSpace; Io.</returns>
    public async ReactorTask<Errno> ReplaceCrcPageAsync(PgId group, ObjectId obj, uint[] crcs, int? verified,
        ulong version)
    {
        Errno status = BeginPage(group, obj, crcs, verified, version, out uint number, out uint page, out uint sum);
        if (status is not Errno.None) { return status; }
        status = await WriteAsync();
        ulong sequence = 0;
        while (status is Errno.None && (status = TryRecordPage(number, page, sum, out sequence)) is not Errno.None)
        {
            if (RecordWriter.Permanent(status) is not Errno.None) { break; }
            await reactor.Delay(ObjectStore.RetryNanos);
            status = Errno.None;
        }
        if (status is not Errno.None) { space.Return(new PageRun(page, 1)); }
        End(number);
        return status is Errno.None ? await durable.WaitAsync(sequence) : status;
    }

    public unsafe void Dispose()
    {
        io.Dispose();
        NativeMemory.AlignedFree(_page);
        _page = null;
    }

    /// <summary>Writes the prepared block, and flushes it.</summary>
    private async ReactorTask<Errno> WriteAsync()
    {
        Invariant.Require(!_isRepairing);
        _isRepairing = true;
        Errno status = await io.RunAsync();
        if (status is not Errno.None) { return status; }
        io.Begin();
        _ = io.Add(IoKind.Flush, 0);
        return await io.RunAsync();
    }

    private void End(uint number)
    {
        _isRepairing = false;
        owner.EndBusy(number);
    }

    private unsafe Errno BeginRewrite(
        PgId group, ObjectId obj, int block, BlockSource place, uint crc, PooledBuffer buffer, int bufferOffset,
        out uint number)
    {
        number = onodes.Find(new ObjectKey(group, obj));
        if (place.Source is not ObjectRead.Source.Home || locator.Locate(group, obj, block) != place)
        {
            return Errno.Stale;
        }
        Onode* onode = onodes[number];
        // Until the rebuild has ended, nothing has shown that the page is this object's own.
        if (onode->Is(OnodeFlags.Busy) || space.IsIncomplete) { return Errno.Busy; }
        Patch* patch = onode->FindPatch(block);
        uint page = patch is null ? locator.FindPage(onode, block) : patch->Page;
        uint* crcs = patch is null ? crcPages.TryGet(onode->Crcs.Page) : null;
        if (page >= space.Geometry.PageCount || (patch is null && crcs is null)) { return Errno.Again; }
        if ((patch is null ? crcs[block] : patch->Crc) != crc
            || !BlockSum.Matches(buffer.Span(bufferOffset, Units.BlockBytes), crc))
        {
            return Errno.BadMessage;
        }
        onode->Flags |= OnodeFlags.Busy;
        io.Begin();
        io.AddBlock(IoKind.Write, space.Geometry.AddressOfPage(page), buffer.Pointer + bufferOffset);
        return Errno.None;
    }

    private unsafe Errno BeginPage(PgId group, ObjectId obj, uint[] crcs, int? verified, ulong version,
        out uint number, out uint page, out uint sum)
    {
        (page, sum) = (BlobGeometry.None, 0);
        ObjectKey key = new(group, obj);
        number = onodes.Find(key);
        if (number == ChunkedSlab.None) { return Errno.Stale; }
        Onode* onode = onodes[number];
        if (onode->Is(OnodeFlags.Busy) || space.IsIncomplete) { return Errno.Busy; }
        // A block at home that the overlay does not cover is unchanged since the home's version. So checksums of any
        // version from there up to the local one are right for it.
        bool tells = version >= onode->HomeVersion && version <= onode->Version;
        if (!onode->Is(OnodeFlags.Exists) || !onode->Crcs.Exists || !tells) { return Errno.Stale; }
        uint* present = crcPages.TryGet(onode->Crcs.Page);
        for (int block = 0; block < onodes.Blocks; block++)
        {
            if (!CrcPageFormat.IsUnknown(crcs[block]) || block == verified) { continue; }
            if (present is null) { return Errno.Again; }
            crcs[block] = present[block];
        }
        page = owner.TryAllocateCrcPage();
        if (page == BlobGeometry.None) { return Errno.NoSpace; }
        onode->Flags |= OnodeFlags.Busy;
        if (_page is null)
        {
            _page = (byte*)NativeMemory.AlignedAlloc(CrcPageFormat.Bytes, CrcPageFormat.Bytes);
        }
        NativeMemory.Clear(_page, CrcPageFormat.Bytes);
        crcs.AsSpan(0, Math.Min(crcs.Length, CrcPageFormat.MaxBlocks))
            .CopyTo(new Span<uint>(_page, CrcPageFormat.MaxBlocks));
        crcPages.Forget(page);
        sum = CrcPageFormat.Sum(key, page, new ReadOnlySpan<byte>(_page, CrcPageFormat.Bytes));
        io.Begin();
        io.AddBlock(IoKind.Write, space.Geometry.AddressOfPage(page), _page);
        return Errno.None;
    }

    /// <summary>Commits a record that names the new page in place of the damaged one.</summary>
    private unsafe Errno TryRecordPage(uint number, uint page, uint sum, out ulong sequence)
    {
        sequence = 0;
        Onode* onode = onodes[number];
        Invariant.Require(onode->Is(OnodeFlags.Busy));
        if (onode->Is(OnodeFlags.Removed)) { return Errno.Canceled; }
        TablePage old = onode->Crcs;
        onode->Crcs = new TablePage(page, sum);
        records.Begin();
        bool added = writer.TryAddRecord(onode);
        Invariant.Require(added);
        Errno status = writer.Commit(out sequence);
        if (status is not Errno.None)
        {
            onode->Crcs = old;
            return status;
        }
        writer.NoteRecorded(onode);
        crcPages.Put(page, _page);
        owner.OnCrcPageReplaced(onode, old);
        return Errno.None;
    }
}
