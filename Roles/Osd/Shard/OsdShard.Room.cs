using System;
using Fastblock.Native.Base;
using Fastblock.Storage.Device;
using Fastblock.Storage.Objects.Move;

namespace Fastblock.Roles.Osd.Shard;

/// <summary>The room that the device can really provide. A device may promise more than that, such as a sparse file on
/// a file system that others also fill. The space of the shard's log is reserved from the start. Only the part of the
/// data region that can really be written counts. The shard is then full, and says so, before a write finds no
/// room.</summary>
internal sealed partial class OsdShard
{
    private DeviceRoom _room;
    private bool _wasLeakStuck;
    private ObjectTidier? _tidier;

    /// <summary>Bytes that new writes can still get: the store's free space, less what the device cannot
    /// hold.</summary>
    public long FreeBytes => Math.Max(0, Objects.FreeBytes - MissingBytes);

    /// <summary>Total bytes for data, as far as the device can hold them.</summary>
    public long SizeBytes => Objects.TotalBytes - Math.Min(MissingBytes, Objects.FreeBytes);

    /// <summary>This shard's part of the bytes that its device promises but cannot hold.</summary>
    private long MissingBytes => _room.MissingBytes / Identity.Shards;

    /// <summary>True if only the reserve is left. Replaced objects count as free, up to half of it.</summary>
    private bool IsAtReserve => FreeBytes + Math.Min(Objects.ReplacingBytes, FullReserveBytes / 2) < FullReserveBytes;

    /// <summary>True if the file system is nearly full. All its users see the same free space, so
    /// none may take the last of it.</summary>
    private bool IsHostFull => _room.FreeBytes < Math.Min(_room.WantedBytes, FullReserveBytes);

    /// <summary>True if every block in the log has a place to move home to. Otherwise overwrites would fill the log,
    /// and the trim that makes room could not be logged.</summary>
    private bool CanCleanLog => !Objects.IsOverbooked
        && _room.FreeBytes >= Math.Min(_room.WantedBytes, Objects.ReservedBytes * Identity.Shards);

    public override bool WaitsForRoom => IsHostFull;

    /// <summary>Measures the room of the device; called with every report.</summary>
    private void MeasureRoom()
    {
        bool wasMissing = _room.MissingBytes > 0;
        _room = Sabotage.Is(SabotageKind.NoStoreReserve) ? default : Part.MeasureRoom();
        if (wasMissing || _room.MissingBytes == 0 || Index > 0) { return; }
        _log.Warn(
            $"the device is a sparse file that may grow by {_room.WantedBytes / Units.MiB} MiB, and its file system "
            + $"has {_room.FreeBytes / Units.MiB} MiB free: only that much counts as free space of this OSD");
    }

    /// <summary>Lets a store that writes once take back the pages that it has lent, and tidy up while it is idle.
    /// Called with every report, and when a write waits for room.</summary>
    private void TendPages()
    {
        Objects.Budget.KeptFree = (FullReserveBytes + MissingBytes) / Units.BlockBytes;
        Objects.Budget.IsThin = MissingBytes > 0;
        Objects.Budget.IsStorageScarce = _room.IsScarce;
        Objects.LoadWatch.Sample();
        if (!Objects.WritesOnce) { return; }
        SharedLog.WakeCleaner();
        _tidier!.Look();
        Objects.History.Trimmer.Look();
        Objects.History.Leaks.Look();
        if (Objects.History.Leaks.IsStuck && !_wasLeakStuck)
        {
            _log.Warn($"shard {Index}: {Objects.History.Leaks.Pages} blocks of damaged snapshots still take room: "
                + "a restart frees them");
        }
        _wasLeakStuck = Objects.History.Leaks.IsStuck;
    }

    /// <summary>Reserves the log's space: elections, trims and removals must still work when the file system is
    /// full.</summary>
    private void ReserveLog()
    {
        Errno status = Part.Reserve(0, Layout.DataOffset);
        if (status == Errno.None) { return; }
        _log.Warn($"shard {Index}: {Layout.DataOffset / Units.MiB} MiB for its log are not reserved "
            + (status == Errno.NoSpace ? "on the file system, which has less than twice as much free"
                : "because the file system cannot do that")
            + ": if it becomes full, this OSD waits until there is room");
    }
}
