using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Snapshots;

/// <summary>One attempt at the snapshots of a job. Its id is never used again.</summary>
internal sealed class SnapshotRound
{
    private const int OwnersHoldMillis = 100, LeadersHoldMillis = 400;

    /// <summary>Least time for the answers of step 2, in which no client waits.</summary>
    private const int RaiseMillis = 1000;

    /// <param name="failures">Earlier attempts with holds.</param>
    public SnapshotRound(ulong id, List<ImageGates> gates, int failures)
    {
        (Id, Gates) = (id, gates);
        bool hasLeaders = gates.Exists(one => one.AreLeaders);
        IsHolding = hasLeaders || (gates.Sum(one => one.Count) > 1 && !Sabotage.Is(SabotageKind.GroupWithoutHolds));
        int millis = (hasLeaders ? LeadersHoldMillis : OwnersHoldMillis) << Math.Min(failures, 8);
        HoldMillis = IsHolding ? Math.Min(millis, ClusterLimits.MaxHoldMillis) : 0;
    }

    public ulong Id { get; }

    /// <summary>In the order of the job's parts.</summary>
    public List<ImageGates> Gates { get; }

    /// <summary>0 = the round has no step 1.</summary>
    public int HoldMillis { get; }

    /// <summary>True in step 1, false in step 2.</summary>
    public bool IsHolding { get; private set; }

    /// <summary>End of the present step; 0 = the step is not committed yet.</summary>
    public long DeadlineNanos { get; private set; }

    public bool IsAnswered => Gates.TrueForAll(HasAnswered);

    public bool HasAnswered(ImageGates gates) => (IsHolding ? gates.Held : gates.Raised) == gates.Count;

    /// <summary>Starts the time of a step, so that a slow disk of the monitors does not count against gates.</summary>
    public void OnCommitted(long nowNanos)
    {
        int millis = IsHolding ? HoldMillis : Math.Max(RaiseMillis, 2 * HoldMillis);
        if (DeadlineNanos == 0) { DeadlineNanos = nowNanos + (millis * Units.NanosPerMilli); }
    }

    public void EndHolding() => (IsHolding, DeadlineNanos) = (false, 0);

    /// <summary>Puts the present step into the records of the images.</summary>
    public void Put(ClusterMap map, MonChanges changes)
    {
        foreach (ImageGates gates in Gates)
        {
            _ = map.TryGetImage(gates.Image.Id, out ImageInfo? image);
            ImageSnapshots before = image!.Snapshots.WithoutRound();
            bool isListed = !IsHolding && !Sabotage.Is(SabotageKind.SnapshotListedLate);
            changes.Put(image with
            {
                Snapshots = before with
                {
                    Hold = HoldMillis > 0 ? Id : 0,
                    HoldMillis = HoldMillis,
                    LeadersHold = gates.AreLeaders,
                    Stamp = IsHolding ? before.Stamp : Id,
                    Live = isListed ? [.. before.Live, Id] : before.Live,
                },
            });
        }
    }

    /// <returns>The reason why this attempt cannot succeed; null if it still can.</returns>
    public string? WhyFailed(ClusterMap map, long nowNanos)
    {
        foreach (ImageGates gates in Gates)
        {
            if (WhyFailed(map, gates, nowNanos) is { } why) { return $"{map.FullName(gates.Image.Id)}: {why}"; }
        }
        return null;
    }

    private string? WhyFailed(ClusterMap map, ImageGates gates, long nowNanos)
    {
        ImageInfo was = gates.Image;
        if (!map.TryGetImage(was.Id, out ImageInfo? image)
            || (IsHolding ? image.Snapshots.Hold : image.Snapshots.Stamp) != Id)
        {
            return "another change came first";
        }
        if ((image.Owned, image.OwnerGeneration) != (was.Owned, was.OwnerGeneration)) { return "its owner changed"; }
        if (image.Writers.Open.Length != was.Writers.Open.Length) { return "one of its writers left"; }
        if ((image.SizeBytes, image.SizeGeneration) != (was.SizeBytes, was.SizeGeneration)
            && !Sabotage.Is(SabotageKind.ResizeInRoundIgnored))
        {
            return "it was resized";
        }
        if (map.TryGetPool(image.Pool, out PoolInfo? pool) && pool.RecoveredAt > Id) { return "a PG was recovered"; }
        if (gates.HasSplit(map)) { return "one of its PGs began to split"; }
        if (gates.IsBroken) { return "its writes went on before all owners and leaders had answered"; }
        return nowNanos < DeadlineNanos || HasAnswered(gates) ? null
            : $"{gates.NameMissing(IsHolding ? GateStep.Held : GateStep.Raised)} did not answer in time";
    }
}
