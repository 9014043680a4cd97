using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Snapshots;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Snapshots;

/// <summary>Decides which schedules exist. A target has one for each period. <see cref="SnapshotSchedules"/> runs
/// them.</summary>
internal sealed class ScheduleCommands(MonFacts facts, SnapshotSchedules schedules)
{
    private const long ShortestMillis = 60_000;

    private ClusterMap Map => facts.Map;

    public MonVerdict Change(ScheduleChangeRequest request, LeaderTime now)
    {
        if (request.Schedule is not { } asked || PoolsOf(asked) is not { } pools)
        {
            return Refuse(ControlStatus.StatusNotFound, "the target of the schedule does not exist");
        }
        MonChanges changes = new(facts.Store);
        if (request.Remove)
        {
            changes.DeleteSchedules(IsMeant);
            return !changes.IsEmpty ? Do(changes) : NoSuchSchedule();
        }
        if (WhyNot(asked) is { } wrong) { return Invalid(wrong); }
        foreach (PoolInfo pool in pools)
        {
            if (SnapshotCommands.WhyNotLock(pool, asked.LockMs) is { } tooLong) { return tooLong; }
        }
        ScheduleRecord? old = Map.Snapshots.Schedules.Values.FirstOrDefault(IsMeant);
        if (old is null && Map.Snapshots.Schedules.Count >= ClusterLimits.MaxSchedules)
        {
            return Refuse(ControlStatus.StatusFailed,
                $"the cluster has {ClusterLimits.MaxSchedules} schedules, which is the limit: schedule whole pools");
        }
        ScheduleRecord target = new(asked) { EveryMs = 0 };
        if (old is null
            && Map.Snapshots.Schedules.Values.Count(one => Means(target, one)) >= ClusterLimits.MaxSchedulesOfTarget)
        {
            return Refuse(ControlStatus.StatusFailed,
                $"an image, a group or a pool has at most {ClusterLimits.MaxSchedulesOfTarget} schedules: remove one");
        }
        ScheduleRecord schedule = ScheduleRecord.Parser.WithDiscardUnknownFields(true).ParseFrom(asked.ToByteArray());
        schedule.Id = old?.Id ?? facts.Store.Revision + 1;
        schedule.CreatedMs = old?.CreatedMs ?? now.WallMillis;
        schedule.Paused = old is { Paused: true };
        changes.Put(MapKeys.Schedule(schedule.Id), schedule.ToByteArray());
        return Do(changes);

        bool IsMeant(ScheduleRecord one) => Means(asked, one);
    }

    public MonVerdict Pause(SchedulePauseRequest request)
    {
        MonChanges changes = new(facts.Store);
        foreach (ScheduleRecord one in Map.Snapshots.Schedules.Values)
        {
            if (request.Schedule is not { } asked || !Means(asked, one)) { continue; }
            changes.Put(MapKeys.Schedule(one.Id), new ScheduleRecord(one) { Paused = request.Paused }.ToByteArray());
        }
        return !changes.IsEmpty ? Do(changes) : NoSuchSchedule();
    }

    public MonVerdict List(MapView view)
    {
        ScheduleListResult result = new();
        foreach (ScheduleRecord schedule in Map.Snapshots.Schedules.Values)
        {
            if (!SnapshotSchedules.IsSeen(view, schedule)) { continue; }
            result.Schedules.Add(new ScheduleStatus
            {
                Record = schedule,
                Target = SnapshotSchedules.TargetOf(Map, schedule),
                Trouble = schedules.TroubleOf(schedule) ?? "",
            });
        }
        return Answer(new ControlReply { ScheduleListResult = result });
    }

    private static bool Means(ScheduleRecord asked, ScheduleRecord one) =>
        (one.Pool, one.Image, one.Group) == (asked.Pool, asked.Image, asked.Group)
        && (asked.EveryMs == 0 || one.EveryMs == asked.EveryMs);

    private static MonVerdict NoSuchSchedule() =>
        Refuse(ControlStatus.StatusNotFound, "there is no such schedule. For that of a pool or group, name the pool or "
            + "group: 'fastblock snap schedule ls' lists them");

    /// <returns>The pools in which a schedule takes snapshots; null if its target does not exist.</returns>
    private List<PoolInfo>? PoolsOf(ScheduleRecord schedule)
    {
        if (!Map.TryGetPool(new PoolId(schedule.Pool), out PoolInfo? own)) { return null; }
        if (schedule.Group == 0) { return schedule.Image == 0 || PoolOf(schedule.Image) == own ? [own] : null; }
        return schedule.Image == 0 && Map.Snapshots.Groups.TryGetValue(schedule.Group, out ImageGroupRecord? group)
            && group.Pool == schedule.Pool ? [.. group.Images.Select(id => PoolOf(id) ?? own)] : null;
    }

    private PoolInfo? PoolOf(ulong id) => Map.TryGetImage(new ImageId(id), out ImageInfo? image) && image.IsNamed
        && Map.TryGetPool(image.Pool, out PoolInfo? pool) ? pool : null;

    private static string? WhyNot(ScheduleRecord schedule)
    {
        if (schedule.EveryMs is < ShortestMillis or > ClusterLimits.MaxKeepMillis || schedule.LockMs < 0)
        {
            return "the period of a schedule is 1m to 100 years";
        }
        long kept = KeepRules.CountsOf(schedule.Keep ?? new KeepRule()).Sum(count => (long)count);
        long most = kept + (schedule.LockMs / schedule.EveryMs);
        if (kept == 0) { return "a schedule must keep at least one snapshot"; }
        return most < ClusterLimits.MaxImageSnapshots ? null
            : $"the schedule could keep or lock {most} snapshots, and needs one more meanwhile: an image has at most "
                + $"{ClusterLimits.MaxImageSnapshots}";
    }
}
