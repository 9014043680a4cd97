using System;
using System.Collections.Generic;
using System.Collections.Immutable;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Backups;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Decisions.Images;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Snapshots;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Snapshots;

/// <summary>Decides the commands about snapshots of images and groups. <see cref="SnapshotRounds"/> takes them. A
/// removal is one transaction, and needs no OSD.</summary>
internal sealed class SnapshotCommands(MonFacts facts, SnapshotRounds rounds)
{
    /// <summary>Time after its last repetition at which a command counts as given up.</summary>
    private const long WantedNanos = 2 * Units.NanosPerSecond;

    private ClusterMap Map => facts.Map;

    /// <summary>Makes a job, or finds that of an earlier copy of the request. The round stores the final
    /// answer.</summary>
    public async ReactorTask<MonVerdict> CreateAsync(ControlRequest command, string keyName, long nowNanos)
    {
        if (FindJob(command, keyName, nowNanos) is { } known) { return known; }
        SnapshotCreateRequest request = command.SnapshotCreate;
        ImageGroupRecord? group = Map.Snapshots.Groups.GetValueOrDefault(request.Group);
        if (request.Group != 0 && group is null) { return NoSuchGroup($"with id {request.Group}"); }
        if (group is { Images.Count: 0 }) { return WrongState($"group {Map.FullName(group)} has no images"); }
        SnapshotName[] parts = group is null ? [.. request.Snapshots]
            : [.. group.Images.Select(id => new SnapshotName { Image = id, Name = request.Name })];
        if (WhyNotParts(parts) is { } wrong) { return Invalid(wrong); }
        if (IfMissing.OfSnapshots(facts, request, parts) is { } existing) { return existing; }
        if (LabelCommands.WhyNotStore(facts, request.Labels) is { } unfit) { return unfit; }
        SnapshotJob job = new(parts) { Group = group, Asker = AskerOf(command, keyName), Labels = request.Labels };
        return await StartAsync(job, request.CheckOnly, nowNanos);
    }

    /// <summary>Makes the job for the snapshots of a series of backups.</summary>
    public async ReactorTask<MonVerdict> HoldAsync(ControlRequest command, ISeriesHold hold, SnapshotName[] parts,
        string keyName, long nowNanos)
    {
        if (WhyNotParts(parts) is { } wrong) { return Invalid(wrong); }
        SnapshotJob job = new(parts) { Asker = AskerOf(command, keyName), Hold = hold };
        return await StartAsync(job, command.SeriesSnapshot.CheckOnly, nowNanos);
    }

    /// <summary>Holds a refusal back while an earlier attempt's job may still take the snapshots, as when the key has
    /// lost its right since. The job is not prolonged.</summary>
    /// <returns>Null if the command has no job.</returns>
    public MonVerdict? AwaitRunning(ControlRequest command, string keyName)
    {
        if (command is { SnapshotCreate: null, SeriesSnapshot: null }) { return null; }
        (Guid, ulong, string) asker = AskerOf(command, keyName);
        SnapshotJob? job = rounds.Jobs.Find(one => one.Asker == asker);
        return job is null ? null : Refuse(ControlStatus.StatusAgain, job.Trouble) with { Awaits = job };
    }

    /// <returns>Null if the request needs a new job.</returns>
    public MonVerdict? FindJob(ControlRequest command, string keyName, long nowNanos)
    {
        (Guid Instance, ulong, string) asker = AskerOf(command, keyName);
        if (asker.Instance == Guid.Empty) { return Invalid("a request for a snapshot needs an identity"); }
        return rounds.Jobs.Find(one => one.Asker == asker) is { } job ? Await(job, nowNanos) : null;
    }

    private static (Guid Instance, ulong Sequence, string KeyName) AskerOf(ControlRequest command, string keyName)
    {
        _ = UuidBytes.TryRead(command.ClientInstance, out Guid instance);
        return (instance, command.ClientSequence, keyName);
    }

    /// <summary>A tenant that has filled its part does not stop its backups.</summary>
    private async ReactorTask<MonVerdict> StartAsync(SnapshotJob job, bool onlyChecks, long nowNanos)
    {
        if (await job.WhyNotAsync(facts) is { } refusal) { return Answer(refusal); }
        if (job.Hold is null && rounds.WhyOverPart(job) is { } over) { return Answer(over); }
        if (onlyChecks) { return Answer(new ControlReply()); }
        return rounds.TryAdd(job) ? Await(job, nowNanos)
            : Refuse(ControlStatus.StatusAgain, "too many snapshots are being taken");
    }

    private static MonVerdict Await(SnapshotJob job, long nowNanos)
    {
        job.WantedUntilNanos = nowNanos + WantedNanos;
        return Refuse(ControlStatus.StatusAgain, job.Trouble) with { Awaits = job };
    }

    public MonVerdict NoteGates(GatesRequest request, Caller caller, Rights rights)
    {
        rounds.Note(request, caller, rights);
        return Answer(new ControlReply());
    }

    public MonVerdict List(SnapshotListRequest request, MapView view, LeaderTime now)
    {
        bool isOne = request.Name.Length > 0 || request.Id != 0;
        if (Find(request.Image, request.Group, isOne ? request.Name : null, out ImmutableList<SnapshotRecord> all,
            request.Id) is { } refusal)
        {
            return refusal;
        }
        OpenSnapshots open = new(facts, now.Nanos);
        SnapshotListResult page = new();
        for (int i = SnapshotTable.IndexAfter(all, request.After), bytes = 0; i < all.Count; i++)
        {
            SnapshotRecord one = all[i];
            page.More = (page.Snapshots.Count >= MonLimits.SnapshotsListed || bytes >= MonLimits.ListedBytes)
                && one.Id != all[i - 1].Id;
            if (page.More) { break; }
            if (PoolOf(one) is not { } pool || !view.Sees(pool.Id, new ImageId(one.Image))) { continue; }
            SnapshotStatus status = StatusOf(one, open, now);
            status.Labels.Add(facts.Store.LabelsOf(one.Image, one.Id));
            page.Snapshots.Add(status);
            bytes += status.CalculateSize();
        }
        return Answer(new ControlReply { SnapshotListResult = page });
    }

    /// <summary>Describes a snapshot, without its labels.</summary>
    public SnapshotStatus StatusOf(SnapshotRecord snapshot, OpenSnapshots open, LeaderTime now) => new()
    {
        Record = snapshot,
        Locked = facts.Locks.IsLocked(snapshot, now),
        UnsafeBase = UnsafeBases.Contain(Map, snapshot),
        MarkedAt = UnsafeBases.MarkedAt(facts.Store, snapshot),
        Open = open.IsOpen(snapshot),
        Clones = (uint)facts.Map.Clones.CountChildren(new ImageId(snapshot.Image), snapshot.Id),
    };

    /// <summary>Removes a snapshot with all its parts, or all of an image that may go. The text of the answer then
    /// tells why others stay.</summary>
    public MonVerdict Remove(SnapshotRemoveRequest request, Rights rights, LeaderTime now)
    {
        if (request is { All: true, Group: not 0 }) { return Invalid("a group's snapshots are removed one by one"); }
        if (Find(request.Image, request.Group, request.All ? null : request.Name, out ImmutableList<SnapshotRecord> all)
            is { } missing)
        {
            return missing;
        }
        if (all.Find(one => request.Id != 0 && one.Id != request.Id) is { } other)
        {
            return OtherId(Map.FullName(other), other.Id, request.Id);
        }
        OpenSnapshots open = new(facts, now.Nanos);
        ControlReply reply = new();
        List<SnapshotRecord> gone = [];
        foreach (SnapshotRecord one in all)
        {
            if (request.All && one.HeldBy != 0) { continue; }
            if (WhyStays(one, request, rights, open, now) is not { } refusal) { gone.Add(one); }
            else if (!request.All || refusal.Reply.Status is ControlStatus.StatusAgain) { return refusal; }
            else { reply.Text = refusal.Reply.Text; }
        }
        MonChanges changes = new(facts.Store);
        foreach (IGrouping<ulong, SnapshotRecord> of in gone.GroupBy(one => one.Image))
        {
            if (!Map.TryGetImage(new ImageId(of.Key), out ImageInfo? image)) { continue; }
            changes.PutWithout(image, of.Select(one => one.Id));
        }
        reply.SnapshotListResult = new SnapshotListResult { Removed = (uint)gone.Count };
        return Do(changes, reply);
    }

    /// <summary>Renames a snapshot, which thereby becomes the caller's. Neither its schedule nor the key for backups
    /// that took it removes it any more.</summary>
    public MonVerdict Rename(SnapshotRenameRequest request, string keyName, LeaderTime now)
    {
        if (Map.Snapshots.Find(new ImageId(request.Image), request.Id)?.Name == request.NewName)
        {
            return Answer(new ControlReply());
        }
        if (Find(request.Image, 0, request.Name, out ImmutableList<SnapshotRecord> found) is { } none) { return none; }
        if (request.Id != 0 && found[0].Id != request.Id)
        {
            return OtherId(Map.FullName(found[0]), found[0].Id, request.Id);
        }
        if (WhyNotName(request.NewName) is { } wrong) { return Invalid(wrong); }
        SnapshotRecord snapshot = found[0].Clone();
        ImageId id = new ImageId(request.Image);
        if (facts.Locks.IsLocked(snapshot, now)) { return WrongState(facts.Locks.Describe(snapshot, now)); }
        if (WhyHeld(Map, snapshot) is { } held) { return held; }
        if (snapshot.Group != 0) { return WrongState($"{Map.FullName(snapshot)} is a part of a group's snapshot"); }
        if (LabelCommands.WhyNotRename(facts, id, snapshot.Id) is { } claimed) { return claimed; }
        if (Map.Snapshots.Find(id, request.NewName) is not null
            || rounds.Jobs.Exists(job => job.Parts.Any(one => one.Image == id.Value && one.Name == request.NewName)))
        {
            return Answer(SnapshotJob.Exists($"{Map.FullName(id)}@{request.NewName}"));
        }
        snapshot.Name = request.NewName;
        snapshot.Schedule = 0;
        snapshot.Creator = keyName;
        MonChanges changes = new(facts.Store);
        changes.Put(snapshot);
        return Do(changes);
    }

    public MonVerdict Lock(SnapshotLockRequest request, Rights rights, LeaderTime now)
    {
        if (Find(request.Image, request.Group, request.Name, out ImmutableList<SnapshotRecord> parts) is { } missing)
        {
            return missing;
        }
        if (request.ForMs <= 0 && request.UntilMs <= now.WallMillis)
        {
            return Invalid($"that date has passed: the monitors' clock shows {WallTime.Format(now.WallMillis)}");
        }
        long millis = request.ForMs > 0 ? request.ForMs : request.UntilMs - now.WallMillis;
        MonChanges changes = new(facts.Store);
        foreach (SnapshotRecord one in parts)
        {
            if (PoolOf(one) is not { } pool || !rights.Allows(AuthLevel.Manage, pool.Id, new(one.Image)))
            {
                return Refuse(ControlStatus.StatusPermission, "this key may not manage a former image of the group");
            }
            if (WhyHeld(Map, one) is { } held) { return held; }
            if (WhyNotLock(pool, millis) is { } tooLong) { return tooLong; }
            if (now.WallMillis + millis < one.LockedUntilMs && facts.Locks.IsLocked(one, now))
            {
                return WrongState($"{facts.Locks.Describe(one, now)}, and a lock can only be extended");
            }
            SnapshotRecord locked = one.Clone();
            facts.Locks.Lock(locked, millis, changes, now);
            changes.Put(locked);
        }
        foreach (PoolInfo pool in parts.Select(one => PoolOf(one)!).DistinctBy(one => one.Id))
        {
            if (LockWitnesses.WhyNotLock(facts, pool) is { } down) { return Answer(down); }
        }
        return Do(changes);
    }

    /// <summary>Refuses what would keep a snapshot that its series has to remove.</summary>
    public static MonVerdict? WhyHeld(ClusterMap map, SnapshotRecord? snapshot) => snapshot is not { HeldBy: > 0 }
        ? null : WrongState($"backups hold {map.FullName(snapshot)}, and will remove it: take a snapshot of your own");

    public static MonVerdict? WhyNotLock(PoolInfo pool, long millis)
    {
        if (millis <= pool.MaxLockMillis) { return null; }
        string allowed =
            pool.MaxLockMillis == 0 ? "no locks" : $"locks of at most {PeriodText.Format(pool.MaxLockMillis)}";
        long roundedUp = (long.Min(millis, ClusterLimits.MaxKeepMillis) + 999) / 1000 * 1000;
        return WrongState($"pool {pool.Name} allows {allowed}: an administrator changes that with 'fastblock pool set "
            + $"{pool.Name} --max-lock {PeriodText.Format(roundedUp)}'");
    }

    /// <param name="isForced">Frees the snapshot of a rejoin, whose space the first cycle may need.</param>
    /// <returns>What has to happen before the snapshot can go; null = nothing.</returns>
    private string? WhyMirrorNeeds(SnapshotRecord snapshot, bool isForced)
    {
        if (!Map.TryGetImage(new ImageId(snapshot.Image), out ImageInfo? image) || !image.IsStandby) { return null; }
        SeriesRecord? series = facts.Store.Backups.Series.GetValueOrDefault(image.StandbyOf);
        bool isHeld = image.StandbyOf == snapshot.HeldBy || SeriesWriter.Names(series, snapshot);
        if (isHeld) { return "'fastblock mirror rm'"; }
        bool isOfRejoin = series is not null
            && series.Members.Any(one => one.LastSnapshot == snapshot.Id && MirrorRules.HasOwnState(series, one));
        return isOfRejoin && !isForced ? "the rejoin has copied a backup, unless an administrator gives --force" : null;
    }

    private MonVerdict? WhyStays(SnapshotRecord snapshot, SnapshotRemoveRequest request, Rights rights,
        OpenSnapshots open, LeaderTime now)
    {
        string name = Map.FullName(snapshot);
        ImageId image = new ImageId(snapshot.Image);
        if (rights is KeyRights(var key) && !MayRemove(key, snapshot))
        {
            return Forbid($"{key.Name} may remove only its own snapshots, and @{snapshot.Name} needs --manage");
        }
        if (facts.Locks.IsLocked(snapshot, now)) { return WrongState(facts.Locks.Describe(snapshot, now)); }
        if (RestoredStore.WhyKeepsAll(facts.Store) is { } doubt) { return WrongState(doubt); }
        if (LockWitnesses.WhyNotRemove(facts, image) is { } unheard) { return Answer(unheard); }
        if (open.SubsystemOf(snapshot) is { } nqn)
        {
            return WrongState($"{name} is a volume of a subsystem: first 'fastblock subsystem remove "
                + $"{ShellText.Quote(Nqns.Shorten(Map.Cluster!.Uuid, nqn))} {name}'").With(ErrorCode.InUse);
        }
        if (WhyMirrorNeeds(snapshot, request.Force && rights.IsAdmin) is { } need)
        {
            return WrongState($"{name} is the consistent state of a standby, and stays until {need}");
        }
        if (snapshot.HeldBy != 0 && !rights.IsAdmin)
        {
            return Refuse(ControlStatus.StatusPermission,
                $"backups hold {name}, and only an administrator may remove it");
        }
        if (request.Force) { return null; }
        if (snapshot.HeldBy != 0)
        {
            return WrongState($"backups hold {name}, and remove it themselves; after --force the next one may be full");
        }
        if (request.Group == 0 && Map.Snapshots.Groups.TryGetValue(snapshot.Group, out ImageGroupRecord? group))
        {
            return WrongState($"{name} is a part of a group's snapshot: 'fastblock group snap rm "
                + $"{Map.FullName(group)}@{snapshot.Name}' removes all parts, --force this one alone");
        }
        if (Map.TryGetImage(image, out ImageInfo? info) && info.Unfinished is { } mark)
        {
            return WrongState($"an unfinished '{UnfinishedText.CommandOf(mark.Kind)}' may need {name}: let that "
                + "command end first, or give --force");
        }
        if (open.ReaderOf(snapshot) is { } reader)
        {
            return WrongState($"{name} is open in {reader}: stop that first; with --force its reads fail")
                .With(ErrorCode.InUse);
        }
        return !open.MayBeHeld(snapshot) ? null
            : Refuse(ControlStatus.StatusAgain, "the leading monitor has not heard all readers yet");
    }

    private bool MayRemove(ClientInfo key, SnapshotRecord snapshot)
    {
        ImageId image = new(snapshot.Image);
        if (PoolOf(snapshot) is not { } pool || key.Allows(AuthLevel.Manage, pool.Id, image)) { return true; }
        return snapshot.HeldBy == 0 && snapshot.Creator == key.Name && key.AllowsBackup(pool.Id, image);
    }

    /// <summary>Finds snapshots of a group, or with group 0 of an image.</summary>
    /// <param name="name">Null = all. Otherwise those with this name, or with <paramref name="id"/>.</param>
    /// <returns>Null, or the refusal.</returns>
    private MonVerdict? Find(ulong image, ulong group, string? name, out ImmutableList<SnapshotRecord> found,
        ulong id = 0)
    {
        found = Map.Snapshots.Of(image, group);
        ImageGroupRecord? of = Map.Snapshots.Groups.GetValueOrDefault(group);
        if (group != 0 && of is null) { return NoSuchGroup($"with id {group}"); }
        if (group == 0 && !(Map.TryGetImage(new ImageId(image), out ImageInfo? info) && info.IsNamed))
        {
            return NoSuchImage(image);
        }
        if (name is null) { return null; }
        if (id == 0 && WhyNotName(name) is { } wrong) { return Invalid(wrong); }
        found = found.FindAll(one => id != 0 ? one.Id == id : one.Name == name);
        if (!found.IsEmpty) { return null; }
        string owner = of is null ? Map.FullName(new ImageId(image)) : Map.FullName(of);
        string missing = id != 0 ? $"{id} of {owner}" : $"{owner}@{name}";
        string command = of is null ? "snap ls" : "group snap ls";
        return Refuse(ControlStatus.StatusNotFound,
            $"there is no snapshot {missing}: 'fastblock {command} {owner}' lists them").With(ErrorCode.NoSnapshot);
    }

    private PoolInfo? PoolOf(SnapshotRecord snapshot) =>
        Map.TryGetImage(new ImageId(snapshot.Image), out ImageInfo? image)
            && Map.TryGetPool(image.Pool, out PoolInfo? pool) ? pool : null;

    private static string? WhyNotParts(SnapshotName[] parts)
    {
        if (parts.Length is 0 or > ClusterLimits.MaxGroupImages)
        {
            return $"1 to {ClusterLimits.MaxGroupImages} images can share one moment";
        }
        if (parts.DistinctBy(part => part.Image).Count() < parts.Length) { return "an image is named twice"; }
        return parts.Select(part => WhyNotName(part.Name)).FirstOrDefault(why => why is not null);
    }

    private static string? WhyNotName(string name) =>
        Names.IsValidSnapshot(name) ? null : $"that is not a snapshot name: {Names.SnapshotRule}";
}
