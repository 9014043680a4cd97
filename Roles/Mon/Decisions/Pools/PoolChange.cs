using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Pools;

/// <summary>Decides 'pool set'. Only the pool's record changes: the planner then moves its PGs like any others.
/// </summary>
internal sealed class PoolChange(MonFacts facts, PgGoals goals)
{
    private ClusterMap Map => facts.Map;

    public async ReactorTask<MonVerdict> SetAsync(PoolSetRequest request, LeaderTime now)
    {
        if (!Map.TryGetPool(request.Name, out PoolInfo? old)) { return NoSuchPool(request.Name); }
        if (request.SetDomain && !PoolInfo.IsValid(request.FailureDomain))
        {
            return Invalid("the failure domain must be osd, host or rack");
        }
        PoolInfo pool = old with
        {
            Replicas = request.Replicas == 0 ? old.Replicas : (int)uint.Min(request.Replicas, 1000),
            FailureDomain = request.SetDomain ? (FailureDomain)request.FailureDomain : old.FailureDomain,
            DeviceClass = request.SetClass ? request.DeviceClass : old.DeviceClass,
        };
        if (await PgCountChange.WhyNotAsync(facts, old, request) is { } wrong) { return wrong; }
        if (pool == old) { return Finish(request, old, pool, new PoolSetResult()); }
        if (PoolCommands.WhyNot(facts, pool) is { } refusal) { return refusal; }
        if (!request.AllowLessSafety && LessSafety(old, pool) is { } loss)
        {
            return Refuse(ControlStatus.StatusWrongState, $"{loss}: confirm that with --allow-less-safety");
        }
        if (pool.Replicas == 2 && old.Replicas != 2
            && PoolCommands.WhyNoPairs(Map.Cluster!, request.AllowLessSafety) is { } unfit)
        {
            return unfit;
        }
        if (LessSafety(old, pool) is { } risk && await FindLockAsync(pool.Id, now) is { } locked)
        {
            return WrongState($"{risk}, but {locked}");
        }
        if (!new RoomForecast(facts).IsPossible)
        {
            return Refuse(ControlStatus.StatusAgain, "some OSDs have not reported their free space yet");
        }
        PoolPlan plan = await goals.PlanPoolAsync(pool);
        (long bytes, OsdId? cramped) = await WeighAsync(pool, plan);
        if (cramped is { } osd)
        {
            return Refuse(ControlStatus.StatusWrongState, $"{SizeText.Format(bytes)} would be copied, and "
                + $"osd.{osd.Value} would be nearly full before: add OSDs, or remove images");
        }
        int least = old.GrowsFrom > 0 ? old.GrowsFrom : old.Replicas;
        PoolSetResult result = new() { CopyBytes = bytes };
        result.WaitsFor.AddRange(await ListWaitsAsync(pool, plan));
        return Finish(request, old, pool with { GrowsFrom = least < pool.Replicas ? least : 0 }, result);
    }

    private MonVerdict Finish(PoolSetRequest request, PoolInfo old, PoolInfo placed, PoolSetResult result)
    {
        PoolInfo pool = PgCountChange.Apply(placed, request);
        if (request.HasBands) { pool = pool with { HasBands = request.Bands }; }
        ControlReply reply = new() { PoolSetResult = result };
        if (request.CheckOnly || pool == old) { return Answer(reply); }
        MonChanges changes = new(facts.Store);
        changes.Put(pool);
        return Do(changes, reply);
    }

    /// <summary>Sets the grace time and the longest lock. Present locks and images in the trash keep theirs.</summary>
    public MonVerdict Keep(PoolKeepRequest request)
    {
        if (!Map.TryGetPool(request.Name, out PoolInfo? pool)) { return NoSuchPool(request.Name); }
        if (request.GraceMs is < 0 or > ClusterLimits.MaxKeepMillis
            || request.MaxLockMs is < 0 or > ClusterLimits.MaxKeepMillis)
        {
            return Invalid("a grace time or a lock is at most 100 years");
        }
        MonChanges changes = new(facts.Store);
        changes.Put(pool with
        {
            GraceMillis = request.HasGraceMs ? request.GraceMs : pool.GraceMillis,
            MaxLockMillis = request.HasMaxLockMs ? request.MaxLockMs : pool.MaxLockMillis,
        });
        return Do(changes);
    }

    private async ReactorTask<string?> FindLockAsync(PoolId pool, LeaderTime now)
    {
        if (RestoredStore.WhyKeepsAll(facts.Store) is { } doubt) { return doubt; }
        if (Map.Snapshots.UptimeMillis == 0) { return null; }
        SnapshotRecord? longest = null;
        foreach (ImageInfo image in Map.Images)
        {
            if (facts.Steps.IsDue(1 + (image.Snapshots.Count / 16))) { await facts.Steps.RestAsync(); }
            if ((image.Pool == pool || image.Ancestors.Any(one => one.Pool == pool.Value))
                && facts.Locks.LongestLock(image.Id, now) is { } locked
                && locked.LockedUntilUptimeMs > (longest?.LockedUntilUptimeMs ?? 0))
            {
                longest = locked;
            }
        }
        return longest is null ? null : facts.Locks.Describe(longest, now);
    }

    private static string? LessSafety(PoolInfo old, PoolInfo now)
    {
        if (now.Replicas < old.Replicas)
        {
            return $"pool {old.Name} would lose {old.Replicas - now.Replicas} of its replicas";
        }
        if (now.Replicas <= 1 || Width(now.FailureDomain) >= Width(old.FailureDomain)) { return null; }
        return $"all replicas of a PG could lie in one {(old.FailureDomain is FailureDomain.Rack ? "rack" : "host")}";
    }

    private static int Width(FailureDomain domain) => domain switch
    {
        FailureDomain.Rack => 2,
        FailureDomain.Host => 1,
        _ => 0,
    };

    /// <summary>Lists what must happen before the plan is carried out in full.</summary>
    private async ReactorTask<List<string>> ListWaitsAsync(PoolInfo pool, PoolPlan plan)
    {
        SortedSet<uint> down = [];
        int moving = 0;
        int leaderless = 0;
        foreach (PgInfo pg in PlannerInput.PgsOf(Map, pool))
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (plan.MoveOf(pg.Id.Number) is not { } goal) { continue; }
            moving++;
            if (pg.Voters.Count(facts.IsUp) < pg.Majority) { leaderless++; }
            down.UnionWith(goal.Where(member => !facts.IsUp(member)).Select(member => member.Osd.Value));
        }
        List<string> waits = [.. down.Select(id => $"osd.{id}, which is down: start it, or replace it")];
        if (leaderless > 0) { waits.Add($"a majority of {leaderless} PGs: see 'fastblock health'"); }
        if (moving > 0 && Map.Cluster!.Has(ClusterFlag.Norebalance))
        {
            waits.Add("'fastblock cluster unset norebalance'");
        }
        return waits;
    }

    /// <summary>Tries the placement that the changed pool would get.</summary>
    /// <returns>The bytes to copy, and an OSD that lacks the room for its part.</returns>
    private async ReactorTask<(long Bytes, OsdId? Cramped)> WeighAsync(PoolInfo pool, PoolPlan plan)
    {
        CopyRoom room = await CopyRoom.CountAsync(facts);
        List<(PgInfo Pg, PgMember Member)> newcomers = [];
        foreach (PgInfo pg in PlannerInput.PgsOf(Map, pool))
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (plan.MoveOf(pg.Id.Number) is not { } goal) { continue; }
            foreach (PgMember member in pg.Members)
            {
                if (!PgMembership.Contains(goal, member)) { room.Book(pg, member.Osd, -facts.BytesOf(pg)); }
            }
            foreach (PgMember member in goal)
            {
                if (!pg.IsTarget(member)) { newcomers.Add((pg, member)); }
            }
        }
        long bytes = 0;
        OsdId? cramped = null;
        foreach ((PgInfo pg, PgMember member) in newcomers)
        {
            if (facts.Steps.IsDue(room.TakeWork())) { await facts.Steps.RestAsync(); }
            if (room.Lacks(pg, member, [])) { cramped ??= member.Osd; }
            room.Book(pg, member.Osd, facts.BytesOf(pg));
            bytes = Units.SaturatingAdd(bytes, facts.BytesOf(pg));
        }
        return (bytes, cramped);
    }
}
