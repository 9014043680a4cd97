using Fastblock.Native.Base;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Storage.Device;
using Fastblock.Storage.Objects.Move;

namespace Fastblock.Roles.Osd.Shard;

/// <summary>Upkeep of the room that <see cref="PgShard.Space"/> counts, and its log lines.</summary>
internal sealed partial class OsdShard
{
    private bool _wasLeakStuck;
    private bool _hasMissedRoom;
    private bool _isLogReserved;
    private ObjectTidier? _tidier;

    /// <summary>Measures the room of the device; called with every report.</summary>
    private void MeasureRoom()
    {
        bool wasMissing = Space.Device.MissingBytes > 0;
        DeviceRoom room = Sabotage.Is(SabotageKind.NoStoreReserve) ? default : Part.MeasureRoom();
        Space.OnMeasured(room);
        if (wasMissing || room.MissingBytes == 0) { return; }
        // A file in memory reserves nothing while it fits. The logs of its neighbours would now take the last room.
        if (!_hasMissedRoom) { ReserveLog(); }
        if (Index > 0) { return; }
        Log.Warn(
            $"the device is a sparse file that may grow by {room.WantedBytes / Units.MiB} MiB, and its file system "
            + $"has {room.FreeBytes / Units.MiB} MiB free: only that much counts as free space of this OSD");
    }

    /// <summary>Lets the store take back the pages that it has lent, and tidy up.
    /// Called with every report, and when a write waits for room.</summary>
    private void TendPages()
    {
        Space.LimitLending();
        Objects.LoadWatch.Sample();
        SharedLog.WakeCleaner();
        _tidier!.Look();
        Objects.History.Trimmer.Look();
        Objects.History.Leaks.Look();
        if (Objects.History.Leaks.IsStuck && !_wasLeakStuck)
        {
            Log.Warn($"shard {Index}: up to {Objects.Budget.Leaked} blocks of damaged tables still take space: "
                + "a restart frees them");
        }
        _wasLeakStuck = Objects.History.Leaks.IsStuck;
    }

    /// <summary>Reserves the log's space: elections, trims and removals must still work when the file system is
    /// full.</summary>
    private void ReserveLog()
    {
        _hasMissedRoom = Part.MeasureRoom().MissingBytes > 0;
        Errno status = Part.Reserve(0, Layout.DataOffset);
        _isLogReserved = status == Errno.None;
        if (_isLogReserved) { return; }
        Log.Warn($"shard {Index}: {Layout.DataOffset / Units.MiB} MiB for its log are not reserved "
            + (status == Errno.NoSpace ? "on the file system, which has less than twice as much free"
                : "because the file system cannot do that")
            + ": if it becomes full, this OSD waits until there is free space");
    }
}
