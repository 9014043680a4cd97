using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Label;

namespace Fastblock.Storage.Log;

// Payloads that lie outside the log: docs/decisions/large-writes-stay.md.
internal sealed partial class DiskLog
{
    private readonly Stack<PlacedWrite> _placedWrites = new();
    private IDirectPayloads? _places;

    /// <summary>Allows entries to have payloads outside the log, and reports those that already exist. Older versions
    /// can no longer open the shard. Must be called before the first append.</summary>
    /// <returns>None, or Io.</returns>
    public async ReactorTask<Errno> UsePlacesAsync(IDirectPayloads places)
    {
        _places = places;
        foreach (PgId id in _groupIds) { TellPlaces(_groups[id], places); }
        if ((_layout.Superblock.RefuseFeatures & ShardSuperblock.PlacedPayloads) != 0) { return Errno.None; }
        return await _layout.UpdateAsync(
            old => old with { RefuseFeatures = old.RefuseFeatures | ShardSuperblock.PlacedPayloads });
    }

    private void TellPlaces(LogGroup group, IDirectPayloads places)
    {
        for (ulong index = group.BaseIndex + 1; index <= group.LastIndex; index++)
        {
            ref IndexEntry entry = ref group[index];
            if (!IsPlaced(in entry)) { continue; }
            group.PlacedEntries++;
            places.OnEntryFound(LocationOf(entry.PayloadBlock), entry.PayloadBlocks);
        }
    }

    /// <summary>Called when a payload is durable at its place, or could not be written.</summary>
    internal void OnPayloadPlaced(PlacedWrite write, Errno status)
    {
        _placedWrites.Push(write);
        if (status is not Errno.None) { Fail(status); } // the records that waited for it can never be written
    }

    private unsafe void Place(LogLocation at, PooledBuffer payload, int offset, int bytes)
    {
        if (!_placedWrites.TryPop(out PlacedWrite? write)) { write = new PlacedWrite(this); }
        write.Begin(_open!, at, payload.Pointer + offset, bytes);
        _headPlacedBytes += bytes;
        _device.Submit(write);
    }

    /// <summary>Drops the entries from <paramref name="index"/> on, which the newest record of the open batch
    /// replaces. A newer leader does not have them.</summary>
    private void TruncateLog(LogGroup group, ulong index)
    {
        int placed = group.PlacedEntries;
        LetPlacesGo(group, index, group.LastIndex);
        if (group.PlacedEntries < placed) { Reached.Mark("log: entries with places of their own cut off"); }
        group.CutFrom(index);
    }

    /// <summary>Drops an entry whose record is unreadable, and all later entries.</summary>
    /// <returns>None; Again or NoSpace = call again later; or Io.</returns>
    internal Errno TryLoseFrom(LogGroup group, ulong index)
    {
        // The places are reused only once a batch that is yet to be written is durable. By then, all writes to them
        // have ended.
        Errno status = group.PlacedEntries == 0 ? Errno.None : Begin(0, 0, LogRoom.Cleaning);
        if (status is not Errno.None) { return status; }
        LetPlacesGo(group, index, group.LastIndex);
        group.LoseFrom(index);
        return Errno.None;
    }

    /// <summary>Reports the places of the entries from first to last, which leave the log with the
    /// newest record of the open batch.</summary>
    private void LetPlacesGo(LogGroup group, ulong first, ulong last)
    {
        if (group.PlacedEntries == 0 || _places is null || first > last) { return; }
        ulong until = Sabotage.Is(SabotageKind.PlaceReusedEarly) ? DurableSequence : LastSequence;
        for (ulong index = System.Math.Max(first, group.BaseIndex + 1); index <= last
            && group.PlacedEntries > 0; index++)
        {
            ref IndexEntry entry = ref group[index];
            if (!IsPlaced(in entry)) { continue; }
            group.PlacedEntries--;
            if (Sabotage.Is(SabotageKind.PlaceNeverFreed)) { continue; }
            _places.OnEntryGone(LocationOf(entry.PayloadBlock), entry.PayloadBlocks, until);
        }
        _open!.AddListener(_places.Durability);
    }

    /// <summary>Recounts the payload bytes that entries have outside the log. Expensive; for tests and the
    /// simulator.</summary>
    internal long CountPlacedBytes()
    {
        long blocks = 0;
        foreach (PgId id in _groupIds)
        {
            LogGroup group = _groups[id];
            int entries = 0;
            for (ulong index = group.BaseIndex + 1; index <= group.LastIndex; index++)
            {
                ref IndexEntry entry = ref group[index];
                if (!IsPlaced(in entry)) { continue; }
                entries++;
                blocks += entry.PayloadBlocks;
            }
            Invariant.Require(entries == group.PlacedEntries);
        }
        return blocks * Units.BlockBytes;
    }

    /// <summary>True if the payload lies outside the log.</summary>
    private bool IsPlaced(in IndexEntry entry) =>
        entry.PayloadBlocks > 0 && entry.PayloadBlock >= (uint)((long)_segmentCount * _segmentBytes / Units.BlockBytes);

    /// <summary>Converts a location to an <see cref="IndexEntry.PayloadBlock"/>, which counts from the start of the log
    /// and continues past its end.</summary>
    private uint BlockOf(LogLocation at) => (uint)((at.DeviceOffset - _logOffset) / Units.BlockBytes);

    /// <summary>Converts a location to the block number in a record, which counts from the start of the data
    /// region.</summary>
    private long RegionBlockOf(LogLocation at) => (at.DeviceOffset - _layout.DataOffset) / Units.BlockBytes;

    /// <summary>Finds the <see cref="IndexEntry.PayloadBlock"/> of a record during a replay. False if the payload would
    /// lie outside the data region.</summary>
    internal bool TryFindPlace(in LogRecord record, out uint block)
    {
        bool isInside = record.PayloadAt + record.PayloadBlocks <= _layout.DataBytes / Units.BlockBytes;
        block = isInside ? BlockOf(new LogLocation(_layout.DataOffset + (record.PayloadAt * Units.BlockBytes))) : 0;
        return isInside;
    }
}
