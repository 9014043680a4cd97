using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Decisions.Images;
using Fastblock.Roles.Mon.Decisions.Snapshots;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Backups;

/// <summary>Decides the steps of a job that concern a mirror. The caller has checked the turn. Each method changes a
/// copy of the series, which the caller puts, and returns null or the refusal.</summary>
internal sealed class MirrorSteps(MonFacts facts, ImageCommands images)
{
    /// <summary>Standbys of one series, with those that the primary has dropped from its group.</summary>
    public const int MaxMembers = ClusterLimits.MaxGroupImages + 64;

    private ClusterMap Map => facts.Map;

    /// <summary>Makes the standby of a member, or brings its size, labels and key slots up to date.</summary>
    public MonVerdict? Standby(SeriesRecord series, JobStandby step, MonChanges changes, LeaderTime now)
    {
        if (series.Role is not SeriesRole.Standby) { return WrongState("only the job of a mirror makes standbys"); }
        if (WhyNot(step) is { } wrong) { return wrong; }
        if (series.Members.FirstOrDefault(one => one.Member == step.Member) is not { } member)
        {
            if (series.Members.Count >= MaxMembers)
            {
                return Failed($"the mirror has {MaxMembers} images, which is the limit: remove it, and add it anew");
            }
            series.Members.Add(member = new MirrorMember { Member = step.Member });
        }
        if (changes.NewestImage(member.Image) is { } stage && IsUselessStage(series, stage, step))
        {
            return Discard(series, member, stage, changes, now);
        }
        MonVerdict verdict = changes.NewestImage(member.Image) switch
        {
            { IsNamed: true } known when step.Parent?.Image != member.Image => Resize(series, known, step),
            { IsNamed: true } parent => Replace(series, member, parent, step, now),
            _ => Create(series, member, step, now),
        };
        if (verdict.Reply.Status is not ControlStatus.StatusOk) { return AsFailure(verdict); }
        if (verdict.Changes is { } made) { changes.Add(made); }
        ImageInfo image = changes.NewestImage(member.Image)!;
        int writers = (int)Math.Max(1, step.MaxWriters);
        if (!image.IsStandby || image.Writers.Most != writers)
        {
            changes.Put(image with { StandbyOf = series.Id, Writers = image.Writers with { Most = writers } });
        }
        if (step.Cipher != 0) { new ImageKeyCommands(facts).Replace(changes, image.Id, step.Keys, now); }
        if (facts.Store.LabelsOf(member.Image).Equals(step.Labels)) { return null; }
        changes.PutLabels(member.Image, snapshot: 0, step.Labels);
        return LabelCommands.WhyNotStore(facts, step.Labels) is { } unfit ? AsFailure(unfit) : null;
    }

    /// <summary>Completes a job whose state and base the series has already.</summary>
    public MonVerdict? Done(SeriesRecord series, JobDone done, MonChanges changes)
    {
        if (series.Role is SeriesRole.Demoting && done.Members.Count > 0)
        {
            // The demotion has dropped all waiting snapshots, so a new base was taken after it.
            if (done.Snapshot == 0) { return Invalid("the last backup of a demoted primary needs a new snapshot"); }
            series.Role = SeriesRole.Standby;
            series.State.Heir = series.Mirror.Heir;
            series.Mirror.Heir = ByteString.Empty;
            series.Mirror.Inherited = "";
            series.Removals.Clear();
            return null;
        }
        if (series.Role is not SeriesRole.Standby || done.Snapshot == 0) { return null; }
        KeepDropped(series, changes);
        foreach (ulong image in series.Base.Images.Intersect(done.Flat)) { Flatten(image, changes); }
        if (done.Group.Length > 0 && series.Image == 0) { return PutGroup(series, done.Group, changes); }
        if (series is not { Group: 0, Base.Images: [ulong only] }) { return Invalid("these standbys need a group"); }
        series.Image = only;
        return null;
    }

    /// <summary>Leaves its last complete snapshot to a member that the new base lacks. An unfinished cycle may have
    /// changed it since.</summary>
    private void KeepDropped(SeriesRecord series, MonChanges changes)
    {
        ulong before = facts.Store.Backups.Series[series.Id].Base?.Id ?? 0;
        foreach (MirrorMember member in series.Members)
        {
            if (series.Base.Images.Contains(member.Image)) { member.LastSnapshot = 0; }
            else if (before > member.LastSnapshot && Map.Snapshots.Find(new ImageId(member.Image), before) is { } last)
            {
                member.LastSnapshot = before;
                changes.Put(new SnapshotRecord(last) { HeldBy = 0 });
            }
            // One that was never complete has no such snapshot, but counts as dropped from now on.
            else if (member.LastSnapshot == 0) { member.LastSnapshot = series.Base.Id; }
        }
    }

    /// <summary>Ends the link to ancestors whose keys the primary has dropped. After a refusal, the next cycle asks
    /// again.</summary>
    private void Flatten(ulong image, MonChanges changes)
    {
        // A recovery since the new snapshot may have lost writes.
        ulong began = changes.NewestImage(image)?.Snapshots.Taken ?? 0;
        if (new CloneCommands(facts).Flatten(new() { Image = image, Began = began }).Changes is { } flat)
        {
            changes.Add(flat);
        }
    }

    private MonVerdict? PutGroup(SeriesRecord series, string name, MonChanges changes)
    {
        // After 'mon recover' the series may be older than its group.
        ImageGroupRecord? group = Map.Snapshots.Groups.GetValueOrDefault(series.Group)
            ?? Map.Snapshots.Groups.Values.FirstOrDefault(one => one.Images.Contains(series.Base.Images[0]));
        if (group is null)
        {
            if (!Names.TrySplit(name, out string pool, out string own)) { return Invalid("that is not a group name"); }
            MonVerdict made = new GroupCommands(facts).Change(
                new() { Change = GroupChange.Create, Pool = pool, Name = own, Images = { series.Base.Images } });
            if (made.Changes is null) { return AsFailure(made); }
            changes.Add(made.Changes);
        }
        else if (!group.Images.SequenceEqual(series.Base.Images.Order()))
        {
            MonVerdict filled = new GroupCommands(facts).Refill(group, [.. series.Base.Images]);
            if (filled.Changes is null) { return AsFailure(filled); }
            changes.Add(filled.Changes);
        }
        series.Group = group?.Id ?? facts.Store.Revision + 1;
        return null;
    }

    private MonVerdict Create(SeriesRecord series, MirrorMember member, JobStandby step, LeaderTime now)
    {
        if (Map.TryGetImage(step.Pool, step.Name, out ImageInfo? other))
        {
            // Only 'mon recover' leaves a standby that its series does not list.
            if (other.StandbyOf != series.Id || series.Members.Any(one => one.Image == other.Id.Value))
            {
                return Refuse(ControlStatus.StatusExists, $"there is another image {step.Pool}/{step.Name} already: "
                    + "rename it, or add the mirror with --pool");
            }
            member.Image = other.Id.Value;
            return Resize(series, other, step);
        }
        return step.Parent is null ? Make(member, step, now) : Failed("the parent of the standby is gone");
    }

    /// <summary>True for the ancestor of an encrypted clone that was flattened before its standby was complete.
    /// </summary>
    private static bool IsUselessStage(SeriesRecord series, ImageInfo image, JobStandby step) =>
        image is { IsNamed: true, Snapshots.Live: [], Encryption: null or { Check: 0 } } && image.StandbyOf == series.Id
        && step is { Parent: null, KeyCheck: not 0 };

    /// <summary>The name is free only after this commit, so the worker repeats its step.</summary>
    private MonVerdict? Discard(SeriesRecord series, MirrorMember member, ImageInfo stage, MonChanges changes,
        LeaderTime now)
    {
        MonVerdict freed = new ImageRemoval(facts, images).Free(stage with { StandbyOf = 0 }, now);
        if (freed.Changes is null) { return AsFailure(freed); }
        changes.Add(freed.Changes);
        _ = series.Members.Remove(member);
        return null;
    }

    private MonVerdict Replace(SeriesRecord series, MirrorMember member, ImageInfo parent, JobStandby step,
        LeaderTime now) => parent.StandbyOf == series.Id && Map.TryGetPool(parent.Pool, out PoolInfo? pool)
        ? Make(member, new(step) { Pool = pool.Name, Name = parent.Name }, now)
        : Failed($"{Map.FullName(parent.Id)} is no standby of this mirror any more: remove the mirror");

    private MonVerdict Make(MirrorMember member, JobStandby step, LeaderTime now)
    {
        MonVerdict made = images.Create(new ControlRequest
        {
            ImageCreateShared = new ImageCreateRequest
            {
                Pool = step.Pool,
                Name = step.Name,
                SizeBytes = step.SizeBytes,
                SectorBytes = step.SectorBytes,
                Cipher = step.Cipher,
                KeyCheck = step.KeyCheck,
                Key = step.Keys.FirstOrDefault(),
                Parent = step.Parent,
                ReplacesParent = step.Parent is not null,
            },
        }, now);
        member.Image = made.Reply.ImageCreateResult?.Id ?? 0;
        return made;
    }

    private MonVerdict Resize(SeriesRecord series, ImageInfo image, JobStandby step)
    {
        if (FindDifference(series, image, step) is { } wrong)
        {
            return Failed($"{Map.FullName(image.Id)} {wrong}: remove the mirror");
        }
        string pool = Map.TryGetPool(image.Pool, out PoolInfo? info) ? info.Name : "";
        return images.Resize(new() { Pool = pool, Name = image.Name, SizeBytes = step.SizeBytes, AllowShrink = true });
    }

    private static string? FindDifference(SeriesRecord series, ImageInfo image, JobStandby step)
    {
        if (image.StandbyOf != series.Id) { return "is no standby of this mirror any more"; }
        if (image.Encryption != ImageCipherInfo.Of(step.Cipher, step.KeyCheck))
        {
            return "has another data key than its backup";
        }
        return image.SectorBytes == SectorSize.FromField(step.SectorBytes) ? null : "has other sectors than its backup";
    }

    private static MonVerdict? WhyNot(JobStandby step)
    {
        if (step.Keys.Count > ClusterLimits.MaxImageKeys) { return Invalid("the backup has too many key slots"); }
        foreach (ImageKeySlot slot in step.Keys)
        {
            if (ImageKeyCommands.WhyNot(slot) is { } wrong) { return Invalid(wrong); }
        }
        return WriterCommands.WhyNotAllow(Math.Max(1, step.MaxWriters)) is { } many ? AsFailure(many) : null;
    }

    /// <summary>A worker would take STATUS_WRONG_STATE for the loss of its turn, and not report it.</summary>
    private static MonVerdict AsFailure(MonVerdict refusal) =>
        refusal.Reply.Status is ControlStatus.StatusWrongState ? Failed(refusal.Reply.Text) : refusal;

    private static MonVerdict Failed(string text) => Refuse(ControlStatus.StatusFailed, text);
}
