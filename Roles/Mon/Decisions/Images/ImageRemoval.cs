using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Decisions.Keys;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Google.Protobuf.Collections;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Images;

/// <summary>Decides the removal of images, at once or through the trash. An image in the trash keeps its data,
/// snapshots, keys and rights.</summary>
internal sealed class ImageRemoval(MonFacts facts, ImageCommands images)
{
    /// <summary>Time between two searches for images whose grace time has passed.</summary>
    private const long SearchNanos = 10 * Units.NanosPerSecond;

    private readonly Queue<ImageId> _expired = new();
    private long _nextSearchNanos;

    private ClusterMap Map => facts.Map;

    public MonVerdict Remove(ImageRemoveRequest request, LeaderTime now)
    {
        if (!images.TryFindImage(request.Pool, request.Name, out ImageInfo? image, out MonVerdict missing, request.Id))
        {
            return missing;
        }
        if (AttachmentRules.WhyNotChange(Map, image!) is { } attached) { return attached; }
        if (WhyKept(image!, now.Nanos) is { } kept) { return kept; }
        if (image!.Snapshots.Count > Map.Snapshots.Of(image.Id).Count(one => one.HeldBy != 0))
        {
            string name = Map.FullName(image.Id);
            return WrongState($"{name} has snapshots: first 'fastblock snap purge {name}', or "
                + $"keep them with 'fastblock trash mv {name}'").With(ErrorCode.HasSnapshots);
        }
        bool isWorthless = UnfinishedText.IsOfNewImage(image.Unfinished);
        return GraceOf(image) > 0 && !isWorthless ? Move(image, GraceOf(image), now) : Free(image, now);
    }

    public MonVerdict Change(TrashRequest request, LeaderTime now)
    {
        if (!Map.TryGetImage(new ImageId(request.Image), out ImageInfo? image) || image.State is not ImageState.Ready
            || image.IsRetired || image.IsNamed != (request.Change is TrashChange.Move))
        {
            return NoSuchImage(request.Image);
        }
        return request.Change switch
        {
            TrashChange.Move when request.GraceMs is < 0 or > ClusterLimits.MaxKeepMillis =>
                Invalid("a grace time is at most 100 years"),
            TrashChange.Move when AttachmentRules.WhyNotChange(Map, image) is { } attached => attached,
            TrashChange.Move when WhyKept(image, now.Nanos) is { } kept => kept,
            TrashChange.Move => Move(image, request.GraceMs > 0 ? request.GraceMs : GraceOf(image), now),
            TrashChange.Restore => RequestChecks.WhyNotProvision(Map, image.Pool, image.SizeBytes)
                ?? Restore(image, request.Name.Length > 0 ? request.Name : image.Name),
            TrashChange.Remove when !request.Force && facts.Locks.IsInGrace(image.Trash!, now) => WrongState(
                $"its grace time lasts until {WallTime.Format(image.Trash!.EndsMillis)}: --force removes it now"
                    + (TenantPart.OfPool(Map, image.Pool).IsTenant ? ", with an administrator's key" : "")),
            TrashChange.Remove => Free(image, now),
            _ => Invalid("this monitor does not know that change of the trash"),
        };
    }

    /// <summary>Removes one image whose grace time has passed, or else frees what clones need no longer.</summary>
    /// <returns>Null if there is none.</returns>
    public async ReactorTask<MonChanges?> ExpireAsync(LeaderTime now)
    {
        if (_expired.Count == 0 && now.Nanos >= _nextSearchNanos && Map.Snapshots.UptimeMillis > 0)
        {
            _nextSearchNanos = now.Nanos + SearchNanos;
            foreach (ImageInfo image in Map.Images)
            {
                if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
                if (IsExpired(image, now)) { _expired.Enqueue(image.Id); }
            }
        }
        while (_expired.TryDequeue(out ImageId id))
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (!Map.TryGetImage(id, out ImageInfo? image) || !IsExpired(image, now)) { continue; }
            if (Free(image, now).Changes is { } changes) { return changes; }
        }
        return RestoredStore.WhyKeepsAll(facts.Store) is null ? await FreeParentAsync(now) : null;
    }

    private async ReactorTask<MonChanges?> FreeParentAsync(LeaderTime now)
    {
        foreach (ulong id in Map.Clones.Hiding)
        {
            _ = Map.TryGetImage(new ImageId(id), out ImageInfo? image);
            ulong[] hidden = image!.Snapshots.Hidden;
            if (facts.Steps.IsDue(1 + (hidden.Length / 16))) { await facts.Steps.RestAsync(); }
            if (hidden.Length > 0 && hidden.All(one => Map.Clones.CountChildren(image.Id, one) > 0)) { continue; }
            if (image.IsRetired)
            {
                if (Free(image, now).Changes is { } freed) { return freed; }
                continue;
            }
            MonChanges changes = new(facts.Store);
            changes.PutWithout(image, []);
            return changes;
        }
        return null;
    }

    /// <summary>The CSI driver would take an image with its label of deletion as missing, and remove it.</summary>
    private MonVerdict Restore(ImageInfo image, string name)
    {
        MonVerdict verdict = images.Rename(image with { Trash = null, IsEmptied = false }, name);
        MapField<string, string> labels = facts.Store.LabelsOf(image.Id.Value).Clone();
        if (labels.Remove("csi.deleted")) { verdict.Changes?.PutLabels(image.Id.Value, snapshot: 0, labels); }
        return verdict;
    }

    private bool IsExpired(ImageInfo image, LeaderTime now) =>
        image.Trash is { EndsMillis: not 0 } trash && !facts.Locks.IsInGrace(trash, now);

    private long GraceOf(ImageInfo image) => Map.TryGetPool(image.Pool, out PoolInfo? pool) ? pool.GraceMillis : 0;

    private string? WhyInUse(ImageInfo image, long nowNanos)
    {
        string name = Map.FullName(image.Id);
        if (Map.Fabrics.TryFindImage(image.Id, out SubsystemInfo? subsystem, out NamespaceInfo volume))
        {
            string nqn = Nqns.Shorten(Map.Cluster!.Uuid, subsystem.Nqn);
            if (Map.Snapshots.Find(image.Id, volume.Snapshot) is { } snapshot) { name = Map.FullName(snapshot); }
            return $"{name} is volume {volume.Nsid} of subsystem {nqn}: first 'fastblock subsystem remove "
                + $"{ShellText.Quote(nqn)} {name}'";
        }
        if (facts.ImageUsers.IsOwnerAlive(image, nowNanos))
        {
            return $"{name} is in use by {ImageUsers.OwnerOf(image)}: stop it first; "
                + facts.ImageUsers.IfItIsDead(image, nowNanos);
        }
        return null;
    }

    private MonVerdict? WhyKept(ImageInfo image, long nowNanos)
    {
        if (WhyInUse(image, nowNanos) is { } why) { return WrongState(why).With(ErrorCode.InUse); }
        if (Map.Snapshots.Groups.Values.FirstOrDefault(one => one.Images.Contains(image.Id.Value)) is not { } group)
        {
            return null;
        }
        string name = Map.FullName(image.Id);
        MonVerdict kept = WrongState($"{name} is in a group: first 'fastblock group remove {Map.FullName(group)} "
            + $"{name}'");
        kept.Reply.KeptByGroup = true;
        return kept.With(ErrorCode.InUse);
    }

    /// <param name="graceMillis">0 = the image stays until an operator removes it.</param>
    private MonVerdict Move(ImageInfo image, long graceMillis, LeaderTime now)
    {
        MonChanges changes = new(facts.Store);
        long since = Math.Max(1, now.WallMillis);
        changes.Put((image.HasWriters ? image.EndWriters() : image) with
        {
            Trash = graceMillis == 0 ? new TrashInfo(since, 0, 0)
                : new TrashInfo(since, since + graceMillis, facts.Locks.After(graceMillis, changes, now.Nanos)),
        });
        string until = graceMillis == 0 ? "" : $" until {WallTime.Format(since + graceMillis)}";
        if (graceMillis > 0 && facts.Locks.LongestLock(image.Id, now) is { } locked
            && locked.LockedUntilMs > since + graceMillis)
        {
            until = $" beyond its grace time, since {facts.Locks.Describe(locked, now)}";
        }
        return Do(changes, ControlCodec.Reply(ControlStatus.StatusOk,
            $"it stays in the trash{until}; 'fastblock trash restore {Map.FullName(image.Id)}' brings it back"));
    }

    /// <summary>Removes an image for good. The name is free immediately. The PGs delete the objects, and the record is
    /// deleted when all have reported. The owner generation is raised, so that no write of a forgotten owner arrives
    /// after the purge. An image with clones is only retired until the last of them has gone.</summary>
    public MonVerdict Free(ImageInfo image, LeaderTime now)
    {
        if (facts.Locks.FindLock(image.Id, now) is { } locked) { return WrongState(locked); }
        // Only a PG's majority purges an image. But each replica frees snapshots, and keys are only here.
        bool losesAtOnce = image.Snapshots.Live.Length > 0 || image.Encryption is not null;
        if (losesAtOnce && LockWitnesses.WhyNotRemove(facts, image.Id) is { } unheard) { return Answer(unheard); }
        int clones = image.Snapshots.Live.Sum(id => Map.Clones.CountChildren(image.Id, id));
        if (clones == 0 && images.TooManyFreeing(image.Pool) is { } tooMany) { return tooMany; }
        MonChanges changes = new(facts.Store);
        DeleteBelongings(facts, changes, image);
        changes.PutWithout(image.EndWriters() with
        {
            State = clones > 0 ? ImageState.Ready : ImageState.Purging,
            IsRetired = clones > 0,
            Trash = null,
            Unfinished = null,
        }, image.Snapshots.Live);
        return Do(changes, ControlCodec.Reply(ControlStatus.StatusOk,
            clones == 0 ? images.FreedBehind(image, "was written to it")
                : $"its space comes back when its clones ({clones}) are flattened or removed"));
    }

    /// <summary>Deletes the other records of an image that loses its name for good.</summary>
    public static void DeleteBelongings(MonFacts facts, MonChanges changes, ImageInfo image)
    {
        if (facts.Store.TryGet(MapKeys.Reservation(image.Id), out _))
        {
            changes.Delete(MapKeys.Reservation(image.Id));
        }
        if (image.Encryption is not null) { changes.Delete(MapKeys.ImageKey(image.Id)); }
        changes.PutLabels(image.Id.Value, snapshot: 0, []);
        // A tenant's key keeps the void right. Without any right there, it would leave the tenant and its bounds.
        if (!TenantPart.OfPool(facts.Map, image.Pool).IsTenant)
        {
            AuthCommands.Forget(facts, changes, image.Pool, image.Id);
        }
        changes.DeleteSchedules(schedule => schedule.Image == image.Id.Value);
    }
}
