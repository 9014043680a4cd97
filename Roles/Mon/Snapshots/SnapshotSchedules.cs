using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Snapshots;

/// <summary>Makes the jobs of schedules. A target is due if its newest snapshot of the schedule is not from the present
/// period. So no progress is stored, missed runs become one, and a clock may jump either way. Schedules and images
/// take turns, so that jobs which always fail cannot keep all places.</summary>
internal sealed class SnapshotSchedules(MonFacts facts, SnapshotRounds rounds)
{
    /// <summary>The periods of different schedules begin up to this much after the full hour or day.</summary>
    private const long SpreadMillis = 600_000;

    /// <summary>Time for the attempts of one job, and the pause after a refusal.</summary>
    private const long RetryNanos = 10 * Units.NanosPerSecond;

    /// <summary>The cause for each pool that one run has looked at; null = it is not full.</summary>
    private readonly Dictionary<PoolId, string?> _fullPools = [];

    /// <summary>Tenants with a large group that waits for places in this run. Later jobs must not take them.</summary>
    private readonly HashSet<PoolId> _draining = []; // looked up only

    private SortedDictionary<ulong, Pass> _passes = [];
    private long _jobs;

    /// <summary>The last look at the targets of a schedule.</summary>
    private sealed record Pass(ScheduleRecord Schedule, long Period)
    {
        public long NextNanos { get; set; } = long.MaxValue;

        /// <summary>The first image that found no place. The next look begins there, and wraps around.</summary>
        public ulong? FirstWaiting { get; set; }

        /// <summary>Number of the schedule's newest job. The schedule with the lowest gets free places first.</summary>
        public long LastJob { get; set; }

        /// <summary>Reason why a target has missed two periods, or is in a full pool; null = none is.</summary>
        public string? Late { get; set; }

        /// <summary>Reason why a target that is due can have no snapshot; null = all can.</summary>
        public string? Refusal { get; set; }
    }

    private ClusterMap Map => facts.Map;

    /// <returns>POOL, POOL/IMAGE or POOL/GROUP.</returns>
    public static string TargetOf(ClusterMap map, ScheduleRecord schedule) =>
        map.Snapshots.Groups.TryGetValue(schedule.Group, out ImageGroupRecord? group) ? map.FullName(group)
        : schedule.Image != 0 ? map.FullName(new ImageId(schedule.Image))
        : map.FullName(new PoolId(schedule.Pool), "").TrimEnd('/');

    public static bool IsSeen(MapView view, ScheduleRecord schedule) => schedule.Image == 0
        ? view.SeesWhole(new PoolId(schedule.Pool)) : view.Sees(new PoolId(schedule.Pool), new ImageId(schedule.Image));

    /// <returns>The reason why a schedule has missed two periods; null if it has not.</returns>
    public string? WhyLate(ScheduleRecord schedule) =>
        (schedule.Paused ? null : WhyLeftBehind(schedule)) ?? _passes.GetValueOrDefault(schedule.Id)?.Late;

    /// <returns>The reason why a schedule is late, or its last run was refused; null if neither holds.</returns>
    public string? TroubleOf(ScheduleRecord schedule) =>
        WhyLate(schedule) ?? (TrashedOf(schedule) is null ? _passes.GetValueOrDefault(schedule.Id)?.Refusal
            : "its image is in the trash");

    private ImageInfo? TrashedOf(ScheduleRecord schedule) =>
        Map.TryGetImage(new ImageId(schedule.Image), out ImageInfo? image) && image.Trash is not null ? image : null;

    /// <summary>A schedule follows its image into the trash. People may believe that it covers the name.</summary>
    private string? WhyLeftBehind(ScheduleRecord schedule) =>
        TrashedOf(schedule) is { } old && Map.TryGetImage(old.Pool, old.Name, out ImageInfo? heir)
        && !Map.Snapshots.Schedules.Values.Any(one => one.Image == heir.Id.Value
            || (one is { Image: 0, Group: 0 } && one.Pool == schedule.Pool)
            || Map.Snapshots.Groups.GetValueOrDefault(one.Group)?.Images.Contains(heir.Id.Value) is true)
            ? "its image is in the trash, and the new image of that name has no schedule: add one" : null;

    /// <summary>Looks at the schedules that have work. Called about once a second.</summary>
    public async ReactorTask RunAsync(LeaderTime now)
    {
        SortedDictionary<ulong, Pass> passes = [];
        _fullPools.Clear();
        _draining.Clear();
        foreach (ScheduleRecord schedule in
            Map.Snapshots.Schedules.Values.OrderBy(one => _passes.GetValueOrDefault(one.Id)?.LastJob))
        {
            if (schedule.Paused) { continue; }
            long period = PeriodOf(schedule, now.WallMillis);
            Pass? pass = _passes.GetValueOrDefault(schedule.Id);
            if (pass?.Schedule != schedule || pass.Period != period || now.Nanos >= pass.NextNanos)
            {
                Pass? before = pass;
                await LookAsync(pass = new Pass(schedule, period) { LastJob = before?.LastJob ?? 0 }, before, now);
            }
            passes.Add(schedule.Id, pass);
        }
        _passes = passes;
    }

    private static long PeriodOf(ScheduleRecord schedule, long wallMillis) =>
        (wallMillis - (long)(Mix.Bits(schedule.Id) % (ulong)Math.Min(schedule.EveryMs, SpreadMillis)))
            / schedule.EveryMs;

    /// <summary>The first look of a period sees all targets. A later one ends early if many wait.</summary>
    private async ReactorTask LookAsync(Pass pass, Pass? before, LeaderTime now)
    {
        string? lateBefore = before?.Late; // a new job for a late target does not end the warning
        int waiting = 0;
        ScheduleRecord schedule = pass.Schedule;
        ImageGroupRecord? group = Map.Snapshots.Groups.GetValueOrDefault(schedule.Group);
        ILookup<ulong, SnapshotJob> jobs =
            rounds.Jobs.Where(job => job.Schedule == schedule).ToLookup(job => group is null ? job.Parts[0].Image : 0);
        foreach (ImageInfo image in TargetsOf(schedule, group, before?.FirstWaiting ?? 0))
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (image.IsStandby) { continue; }
            bool isBeingMade = UnfinishedText.IsOfNewImage(image.Unfinished);
            if (group is null && (image.Pool.Value != schedule.Pool || !image.IsNamed || isBeingMade
                || image.IsEmptied))
            {
                continue;
            }
            SnapshotRecord? newest =
                Map.Snapshots.Of(image.Id.Value, schedule.Group).FindLast(one => one.Schedule == schedule.Id);
            if (newest is not null && PeriodOf(schedule, newest.CreatedMs) == pass.Period) { continue; }
            if (WhyFull(group, image) is { } full)
            {
                // A new snapshot would stop the overwrites that still work, and keep all that is trimmed.
                pass.Late ??= full;
                pass.NextNanos = Math.Min(pass.NextNanos, now.Nanos + RetryNanos);
                continue;
            }
            TenantPart part = TenantPart.OfPool(Map, image.Pool);
            SnapshotJob? running = jobs[group is null ? image.Id.Value : 0].FirstOrDefault();
            if (running is null && !rounds.HasRoom(part, group?.Images.Count ?? 1)) { _ = _draining.Add(part.Pool); }
            bool isCrowded =
                _draining.Contains(part.Pool) || rounds.ImagesOf(part) >= part.Of(MonLimits.ImagesScheduled);
            string? why = running?.Trouble ?? (isCrowded ? "too many snapshots are due at once" : null);
            string? refusal = why is null ? await StartAsync(schedule, group, image, now) : null;
            pass.Refusal ??= refusal;
            if (isCrowded) { pass.FirstWaiting ??= image.Id.Value; }
            else if ((why ?? refusal) is null) { pass.LastJob = ++_jobs; }
            pass.NextNanos = Math.Min(pass.NextNanos, now.Nanos + (refusal is null ? 0 : RetryNanos));
            long since = newest?.CreatedMs ?? Math.Max(schedule.CreatedMs, image.CreatedMillis);
            if (pass.Period - PeriodOf(schedule, since) > 2) { pass.Late ??= why ?? refusal ?? lateBefore; }
            if (isCrowded && before?.Period == pass.Period && ++waiting > MonLimits.ImagesScheduled)
            {
                pass.Late ??= lateBefore;
                pass.Refusal ??= before.Refusal;
                return;
            }
        }
    }

    /// <returns>Null unless the pool of the image, or of a member of the group, is full.</returns>
    private string? WhyFull(ImageGroupRecord? group, ImageInfo image)
    {
        foreach (ulong id in (IEnumerable<ulong>?)group?.Images ?? [image.Id.Value])
        {
            if (!Map.TryGetImage(new ImageId(id), out ImageInfo? one) || !Map.TryGetPool(one.Pool, out PoolInfo? pool))
            {
                continue;
            }
            if (!_fullPools.TryGetValue(pool.Id, out string? why))
            {
                _fullPools.Add(pool.Id, why = FullPool.WhyFull(Map, pool));
            }
            if (why is not null) { return why; }
        }
        return null;
    }

    /// <summary>Returns the images to look at. The first member stands for a group.</summary>
    private IEnumerable<ImageInfo> TargetsOf(ScheduleRecord schedule, ImageGroupRecord? group, ulong from)
    {
        ImageId id = new(group?.Images.FirstOrDefault() ?? schedule.Image);
        IEnumerable<ImageInfo> one = Map.TryGetImage(id, out ImageInfo? image) ? [image] : [];
        return schedule is not { Image: 0, Group: 0 } ? one
            : Map.ImagesFrom(from).Concat(Map.Images.TakeWhile(early => early.Id.Value < from));
    }

    /// <returns>Null, or the reason why the target can have no snapshot now.</returns>
    private async ReactorTask<string?> StartAsync(ScheduleRecord schedule, ImageGroupRecord? group, ImageInfo image,
        LeaderTime now)
    {
        string name = string.Create(CultureInfo.InvariantCulture, $"auto{schedule.Id}-"
            + $"{Retention.DayOf(now.WallMillis):yyyyMMdd}-{TimeSpan.FromMilliseconds(now.WallMillis):hhmmss}");
        IEnumerable<ulong> images = group?.Images ?? [image.Id.Value];
        SnapshotJob job = new([.. images.Select(id => new SnapshotName { Image = id, Name = name })])
        {
            Group = group,
            Schedule = schedule,
            WantedUntilNanos = now.Nanos + RetryNanos,
        };
        if ((await job.WhyNotAsync(facts) ?? rounds.WhyOverPart(job)) is { } refusal) { return refusal.Text; }
        _ = rounds.TryAdd(job);
        return null;
    }
}
