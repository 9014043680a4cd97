using System;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Device;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Log;
using Fastblock.Storage.Objects;

namespace Fastblock.Roles.Osd.Space;

/// <summary>The room of one shard, and how much of it each <see cref="RoomPurpose"/> may take.
/// <para>A device may promise more than it can hold, such as a sparse file on a file system that others also fill. Only
/// the part that can really be written counts. The shard is then full, and says so, before a write finds no room.
/// </para><para>Invariant: entries beyond the store's room take at most a sixteenth of the log.</para></summary>
/// <param name="shards">Number of shards that share the device.</param>
internal sealed class ShardSpace(ObjectStore objects, DiskLog log, KvStore records, int shards, long leastReserveBytes)
{
    /// <summary>Part of the log that entries beyond the store's room may take: less than what the cleaner leaves free,
    /// so that terms, votes and trims can still be logged.</summary>
    private const int BeyondRoomParts = 16;

    private long _beyondRoomBytes;
    private bool _hasRefused;

    /// <summary>Free bytes that the file system could not hold even if no other shard took any.</summary>
    private long _unbackedBytes;

    /// <summary>Free bytes that refused entries would have needed: since the last report, and since the one before.
    /// </summary>
    private long _wantedBytes, _latelyWantedBytes;

    /// <summary>The last measurement of the storage beneath the device.</summary>
    public DeviceRoom Device { get; private set; }

    /// <summary>Bytes that new writes can still get: the store's free space, less what the device cannot
    /// hold.</summary>
    public long FreeBytes => Math.Max(0, objects.FreeBytes - MissingBytes);

    /// <summary>Total bytes for data, as far as the device can hold them.</summary>
    public long SizeBytes => objects.TotalBytes - Math.Min(MissingBytes, objects.FreeBytes);

    /// <summary>Free space within which no new data is begun.</summary>
    public long ReserveBytes => Math.Max(leastReserveBytes, objects.TotalBytes / 50);

    /// <summary>True if the shard takes no new data. Also true if the store's records take a third of the log, where
    /// they live. At half of it, the cleaner would never rest. At all of it, nothing could be logged, not even a
    /// removal.</summary>
    public bool IsFull => ((IsAtReserve || IsHostFull) && !Sabotage.Is(SabotageKind.NoStoreReserve))
        || records.LogBytes > RecordBudget.FullFrom(log.TotalBytes);

    /// <summary>True if blocks in the log have no place to move home to. Overwrites would then fill the log, and the
    /// trim that makes room could not be logged.</summary>
    public bool IsOverbooked => IsFull && (objects.IsOverbooked
        || Device.FreeBytes < Math.Min(Device.WantedBytes, objects.ReservedBytes * shards));

    /// <summary>True if the file system is nearly full. All its users see the same free space, so none may take the
    /// last of it. Writes may wait for room there.</summary>
    public bool IsHostFull => Device.FreeBytes < Math.Min(Device.WantedBytes, ReserveBytes);

    /// <summary>True while a PG may record another image. Every PG keeps a record of each image that was ever opened
    /// for writing. The limit protects the images in use.</summary>
    public bool HasRoomForImages => records.LogBytes <= RecordBudget.ForImages(log.TotalBytes);

    /// <summary>True while the log has room for the records that <see cref="RoomPurpose.Relief"/> adds.</summary>
    public bool HasRoomForRelief => records.LogBytes <= RecordBudget.ForRelief(log.TotalBytes);

    /// <summary>The room that this shard shares out as grants. That of a full shard is only for relief.</summary>
    public long OfferedBytes => objects.FreeBytes - FloorOf(IsFull ? RoomPurpose.Relief : RoomPurpose.Data);

    /// <summary>This shard's part of the bytes that its device promises but cannot hold.</summary>
    private long MissingBytes { get; set; }

    /// <summary>True if only the reserve is left. Replaced objects count as free, up to half of it. Also true
    /// while an entry that was just refused would still not fit.</summary>
    private bool IsAtReserve => FreeBytes + Math.Min(objects.ReplacingBytes, ReserveBytes / 2) < ReserveBytes
        || (_latelyWantedBytes > 0 && objects.FreeBytes < _latelyWantedBytes);

    /// <summary>Takes a new measurement. The shards share what is missing equally, but none counts on more than the
    /// file system has: the emptiest one may have nearly all holes of the file.</summary>
    public void OnMeasured(DeviceRoom room)
    {
        long holes = (objects.Blobs.FreeAus - objects.Blobs.FreedAus) * objects.Options.AuBytes;
        _unbackedBytes =
            objects.Blobs.IsIncomplete ? 0 : Math.Max(0, Math.Min(holes, room.WantedBytes) - room.FreeBytes);
        (Device, MissingBytes) = (room, Math.Max(room.MissingBytes / shards, _unbackedBytes));
    }

    /// <summary>Returns the bytes of the store that work of one kind must leave free.</summary>
    public long FloorOf(RoomPurpose purpose) => Sabotage.Is(SabotageKind.NoStoreReserve) ? 0 : purpose switch
    {
        RoomPurpose.Data => MissingBytes + (ReserveBytes / 4 * 3),
        RoomPurpose.CatchUp => MissingBytes + (ReserveBytes / 2),
        RoomPurpose.Relief => MissingBytes + (ReserveBytes / 4),
        _ => _unbackedBytes,
    };

    /// <summary>True if a change leaves the floor of its purpose free.</summary>
    public bool Fits(in RoomCost cost, RoomPurpose purpose) =>
        cost.IsNothing || objects.Budget.AvailableBytes - objects.Budget.BytesOf(in cost) >= FloorOf(purpose);

    /// <summary>Returns true if an entry that its PG needs may be taken although the store has no room for its blocks.
    /// They stay in the log, which is not cleaned beyond them until a trim has made room.</summary>
    public bool TakesBeyondRoom(int bytes)
    {
        if (_beyondRoomBytes + bytes > log.TotalBytes / BeyondRoomParts) { return false; }
        _beyondRoomBytes += bytes;
        return true;
    }

    /// <summary>Undoes <see cref="TakesBeyondRoom"/> for an entry that the log did not take.</summary>
    public void GiveBackBeyondRoom(int bytes) => _beyondRoomBytes = Math.Max(0, _beyondRoomBytes - bytes);

    /// <summary>Notes an entry that does not fit.</summary>
    public void OnWanted(in RoomCost cost, RoomPurpose purpose)
    {
        _wantedBytes = Math.Max(_wantedBytes, FloorOf(purpose) + objects.Budget.BytesOf(in cost));
        _latelyWantedBytes = Math.Max(_latelyWantedBytes, _wantedBytes);
    }

    /// <summary>Notes that a client's request has found no room in this shard.</summary>
    public void OnRefused() => _hasRefused = true;

    /// <summary>Returns true if the next report must call the shard full. That explains every refusal since the last
    /// one, also of a write that was larger than what is left above the reserve.</summary>
    public bool TakeLackOfRoom()
    {
        bool lacksRoom = _hasRefused || IsFull;
        (_hasRefused, _latelyWantedBytes, _wantedBytes) = (false, _wantedBytes, 0);
        return lacksRoom;
    }

    public void OnIterationEnd()
    {
        // free space again: all entries that were taken beyond the room now have theirs
        if (_beyondRoomBytes > 0 && objects.FreeBytes > _unbackedBytes) { _beyondRoomBytes = 0; }
    }

    /// <summary>Tells the store how many pages it may lend.</summary>
    public void LimitLending()
    {
        objects.Budget.KeptFree = (ReserveBytes + MissingBytes) / Units.BlockBytes;
        objects.Budget.IsThin = MissingBytes > 0;
        objects.Budget.IsStorageScarce = Device.IsScarce;
        objects.Blobs.UnbackedAus = objects.Budget.IsThin ? objects.Budget.KeptFree / objects.Options.BlocksPerAu : 0;
    }
}
