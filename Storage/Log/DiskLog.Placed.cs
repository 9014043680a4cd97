using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Log.Records;

namespace Fastblock.Storage.Log;

// Payloads that lie outside the log: docs/design/object-store.md.
internal sealed partial class DiskLog
{
    private readonly Stack<PlacedWrite> _placedWrites = new();
    private readonly Stack<HashedWrites.Request> _hashedRequests = new();
    private IDirectPayloads? _places;

    internal PayloadHash Hash { get; }

    /// <summary>True if entries hold so much of the data region that the log should be cleaned early.</summary>
    internal bool HoldsTooMuch => _places is { AreTooManyHeld: true };

    /// <summary>True while the cleaner waits to drop a group's entries. Records then follow their payloads. Otherwise a
    /// group with steady writes would always have an unproven one.</summary>
    internal bool AvoidsHashedPayloads { get; set; }

    /// <summary>True if any entry has its payload outside the log.</summary>
    internal bool HasPlacedEntries
    {
        get
        {
            foreach (LogGroup group in _groups.Values)
            {
                if (group.PlacedEntries > 0) { return true; }
            }
            return false;
        }
    }

    /// <summary>Starts the cleaner if it has work. Called when room in the data region is short.</summary>
    public void WakeCleaner() => _cleaner.Wake();

    private LogPayloadKind KindOf(in EntryRecord record, int payloadBytes)
    {
        if (record.PlacedAt == default) { return LogPayloadKind.Inline; }
        // The cleaner's copy of a record comes without its payload.
        bool isHashed = payloadBytes > 0 && !AvoidsHashedPayloads
            && (payloadBytes < _options.HashedBelowBytes || _device.HasWriteCache);
        return isHashed ? LogPayloadKind.Hashed : LogPayloadKind.Placed;
    }

    /// <summary>True if the group's entries must not be dropped yet. A replay compares the hash of a batch that no
    /// later one proves. If a dropped entry's pages had been used again, the log would end there, before answered
    /// writes. So the record that drops an entry is written after that entry is durable, and proves it.</summary>
    private bool HasUnprovenPayloads(LogGroup group) =>
        group.LastHashedBatch > DurableSequence && !Sabotage.Is(SabotageKind.PageReusedUnproven);

    /// <summary>True if the copy of an entry that must stay takes the payload into the log, which frees its pages.
    /// A replica that waits for a state transfer releases no entry, and that transfer may need the pages.</summary>
    private bool TakesPayloadIn(LogGroup group, ulong index) =>
        HoldsTooMuch && FreeSegments >= CleanBelow && !HasUnprovenPayloads(group)
        && group[index].PayloadBlocks * Units.BlockBytes <= _segmentBytes / 2;

    /// <summary>Allows entries to have payloads outside the log, and reports those that already exist. Must be called
    /// before the first append.</summary>
    public void UsePlaces(IDirectPayloads places)
    {
        _places = places;
        foreach (PgId id in _groupIds) { TellPlaces(_groups[id], places); }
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
        if (HasUnprovenPayloads(group)) { return Errno.Again; }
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
