using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Mon.State;

/// <summary>Ends locks and grace times. Each needs its date by the wall clock, and its duration in <em>uptime</em>: the
/// time for which the monitors have had a leader. Uptime is never faster than real time, whatever the wall clock
/// does.</summary>
internal sealed class LockClock(MonStore store)
{
    private const long StoreEveryMillis = 60_000;

    /// <summary>The stored uptime, and the time since which this leader has seen that value.</summary>
    private (long Millis, long SinceNanos) _seen;

    /// <inheritdoc cref="MonFacts.Reset"/>
    public void Reset(long nowNanos) => _seen = (store.Map.Snapshots.UptimeMillis, nowNanos);

    /// <summary>Returns the uptime after a duration from now, and starts the clock if this is its first use.</summary>
    public long After(long millis, MonChanges changes, long nowNanos)
    {
        if (store.Map.Snapshots.UptimeMillis != 0) { return Uptime(nowNanos) + millis; }
        Put(changes, 1, nowNanos);
        return 1 + millis;
    }

    /// <summary>Stores the uptime once a minute. A change of leader loses the rest, which lengthens locks.</summary>
    public void Store(MonChanges changes, long nowNanos)
    {
        long uptime = Uptime(nowNanos);
        if (uptime - _seen.Millis >= StoreEveryMillis) { Put(changes, uptime, nowNanos); }
    }

    /// <summary>Locks a snapshot for a duration from now, unless it is locked for longer.</summary>
    public void Lock(SnapshotRecord snapshot, long millis, MonChanges changes, LeaderTime now)
    {
        snapshot.LockedUntilMs = now.WallMillis + millis;
        snapshot.LockedUntilUptimeMs = Math.Max(snapshot.LockedUntilUptimeMs, After(millis, changes, now.Nanos));
    }

    public bool IsLocked(SnapshotRecord snapshot, LeaderTime now) => snapshot.LockedUntilUptimeMs != 0
        && !HasEnded(snapshot.CreatedMs, snapshot.LockedUntilMs, snapshot.LockedUntilUptimeMs, now);

    /// <summary>True if an image in the trash has a grace time, and that has not passed.</summary>
    public bool IsInGrace(TrashInfo trash, LeaderTime now) =>
        trash.EndsMillis != 0 && !HasEnded(trash.SinceMillis, trash.EndsMillis, trash.EndsUptimeMillis, now);

    /// <returns>The snapshot of the image whose lock ends last; null if none is locked.</returns>
    public SnapshotRecord? LongestLock(ImageId image, LeaderTime now) =>
        store.Map.Snapshots.Of(image).Where(one => IsLocked(one, now)).MaxBy(one => one.LockedUntilUptimeMs);

    /// <returns>A sentence about a lock that the image has, or may have; null if it has none.</returns>
    public string? FindLock(ImageId image, LeaderTime now) =>
        LongestLock(image, now) is { } locked ? Describe(locked, now) : RestoredStore.WhyKeepsAll(store);

    public string Describe(SnapshotRecord locked, LeaderTime now) => $"{store.Map.FullName(locked)} is locked "
        + (now.WallMillis < locked.LockedUntilMs ? $"until {WallTime.Format(locked.LockedUntilMs)}"
            : $"until monitors have run for {(locked.LockedUntilUptimeMs - Uptime(now.Nanos) + 999) / 1000} s more");

    /// <summary>A beginning in the future shows that the clock was ahead. Its end by that clock does not count, or one
    /// jump would lock the scheduled snapshots of that time for decades.</summary>
    private bool HasEnded(long beganMillis, long endsMillis, long endsUptime, LeaderTime now) =>
        (now.WallMillis >= endsMillis || now.WallMillis < beganMillis)
        && (Uptime(now.Nanos) >= endsUptime || Sabotage.Is(SabotageKind.LockByWallClock));

    private void Put(MonChanges changes, long uptime, long nowNanos)
    {
        changes.Put(MapKeys.Uptime, BitConverter.GetBytes(uptime));
        _seen = (uptime, nowNanos);
    }

    private long Uptime(long nowNanos)
    {
        if (_seen.Millis != store.Map.Snapshots.UptimeMillis) { Reset(nowNanos); }
        return _seen.Millis == 0 ? 0 : _seen.Millis + ((nowNanos - _seen.SinceNanos) / Units.NanosPerMilli);
    }
}
