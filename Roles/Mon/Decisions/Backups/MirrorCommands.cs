using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Backups;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Decisions.Images;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Backups;

/// <summary>Decides one change of a series' role (docs/design/backups.md, "Mirrors").</summary>
/// <param name="sender">Instance of the command.</param>
internal sealed class MirrorCommands(MonFacts facts, OwnerCommands owners, MirrorChangeRequest request,
    ByteString sender, LeaderTime now)
{
    private readonly MonChanges _changes = new(facts.Store);
    private readonly SeriesTargets _targets = new(facts);

    private ClusterMap Map => facts.Map;
    private BackupTable Table => facts.Store.Backups;
    private MirrorEnd End => new(facts, _changes);

    public MonVerdict Decide()
    {
        SeriesRecord? series = Table.Series.GetValueOrDefault(request.Series)?.Clone();
        MonVerdict verdict = request.Change switch
        {
            MirrorChange.Add => WhyNotFollow() ?? WhyNotSettings() ?? Add(),
            MirrorChange.Follow => FollowPool(),
            MirrorChange.Unfollow => new FollowedPools(facts).Unfollow(request.Repo, request.Mirror?.Pool ?? ""),
            MirrorChange.Remove when request.Force => End.Abandon(request, series),
            _ when series is null => Refuse(ControlStatus.StatusNotFound,
                "there is no such mirror: 'fastblock mirror ls' lists them"),
            MirrorChange.Demote => WhyNotSettings() ?? Demote(series),
            MirrorChange.Rejoin => WhyNotFollow() ?? WhyNotSettings() ?? Rejoin(series),
            MirrorChange.Stop => Stop(series),
            MirrorChange.Promote => WhyNotRolledBack(series) ?? Restart(End.Promote(series, now.WallMillis)),
            MirrorChange.Remove when MirrorRules.HasNoState(series) => End.Remove(series, isRolledBack: false),
            MirrorChange.Remove => WhyNotRolledBack(series) ?? End.Remove(series, isRolledBack: true),
            MirrorChange.Hurry => Hurry(series),
            MirrorChange.Rate => WhyNotSettings() ?? SetRate(series),
            MirrorChange.Release => End.Release(series, request.Image) ?? Restart(series),
            _ => Invalid("this monitor does not know that change of a mirror"),
        };
        return request.CheckOnly ? Answer(verdict.Reply) : verdict;
    }

    private MonVerdict Add()
    {
        if (!Table.Repos.ContainsKey(request.Repo))
        {
            return Refuse(ControlStatus.StatusNotFound, "there is no such repository: 'fastblock repo ls' lists them");
        }
        if (!Names.TrySplit(request.Mirror.Name, out string pool, out _)) { return Invalid("a mirror needs a name"); }
        if (request.Mirror.Pool.Length == 0 && !Map.TryGetPool(pool, out _)) { return NoSuchPool(pool); }
        if (Table.Series.Values.FirstOrDefault(one => one.Repo == request.Repo && one.Lineage == request.Follow.Lineage)
            is { } same)
        {
            return Refuse(ControlStatus.StatusExists, $"this cluster has that volume already, as the "
                + $"{(same.Role is SeriesRole.Primary ? "primary" : "standby")} {NameOf(same)}");
        }
        if (SeriesCommands.WhyNoRoom(facts) is { } full) { return full; }
        return Follow(new SeriesWriter(facts, _changes).New(request.Repo, image: 0, group: 0, now.WallMillis));
    }

    private MonVerdict FollowPool()
    {
        if (request.Mirror is not { BytesPerSecond: >= 0 } mirror || !Names.IsValid(mirror.Site))
        {
            return Invalid($"a mirror needs the name of its site: {Names.Rule}");
        }
        MirrorRecord settings = new(Settings()) { Name = "", WholeSite = mirror.WholeSite };
        FollowedPool pool = new() { Cluster = request.Cluster, Name = mirror.Name, Mirror = settings };
        return new FollowedPools(facts).Follow(request.Repo, pool);
    }

    private MonVerdict Demote(SeriesRecord series)
    {
        ByteString heir = request.Mirror.Heir;
        if (!UuidBytes.TryRead(heir, out Guid cluster) || cluster == Guid.Empty || cluster == Map.Cluster!.Uuid)
        {
            return Invalid("a demotion needs the id of another cluster");
        }
        if (series.Role is not SeriesRole.Primary)
        {
            bool isRepeated = series.Role is not SeriesRole.Promoting
                && heir == (series.Role is SeriesRole.Demoting ? series.Mirror?.Heir : series.State.Heir);
            return isRepeated ? Hurry(series) : WrongRole(series);
        }
        if (series.State.Manifest.Length == 0)
        {
            return WrongState($"{NameOf(series)} has no backup yet that a standby could follow: wait for the first");
        }
        if (MarkMembers(series) is { } refusal) { return refusal; }
        series.Role = SeriesRole.Demoting;
        series.Mirror = new MirrorRecord(Settings()) { Heir = heir, Inherited = series.Mirror?.Inherited ?? "" };
        return Restart(series);
    }

    private MonVerdict Rejoin(SeriesRecord series)
    {
        if (series.Role is not (SeriesRole.Primary or SeriesRole.Standby)) { return WrongRole(series); }
        if (request.Follow.Lineage != series.Lineage) { return Invalid("that series is of another volume"); }
        if (request.Follow.Folder == series.Folder)
        {
            return series.Role is SeriesRole.Standby ? Hurry(series) : Invalid("a primary cannot follow itself");
        }
        SeriesState old = series.State;
        if (series.Role is SeriesRole.Primary)
        {
            if (MarkMembers(series) is { } refusal) { return refusal; }
            // A former member of the group is no standby.
            if (series.Base?.Images.Except(_targets.ImagesOf(series)).Any() is true) { series.Base = null; }
            old.Manifest = old.Manifest.Length == 0 ? "" : $"{series.Folder}/{old.Manifest}";
            old.Rules = _targets.RulesOf(series);
        }
        else if (KeepBase(series) is { } wrong) { return wrong; }
        series.State = series.Base is null ? new SeriesState()
            : new SeriesState { Manifest = old.Manifest, Backup = old.Backup, ProtectedMs = old.ProtectedMs };
        series.State.Rules = old.Rules;
        series.State.HighestEra = Math.Max(old.HighestEra, series.Era);
        series.Removals.Clear();
        return Follow(series);
    }

    /// <summary>Makes the base of a standby that rejoins an ordinary snapshot. It may have the last writes of a demoted
    /// or lost primary, which the other primary lacks.</summary>
    private MonVerdict? KeepBase(SeriesRecord series)
    {
        if (!MirrorRules.IsAtBase(series)) { return null; }
        if (!Names.IsValidSnapshot(request.Snapshot)) { return Invalid("a rejoin needs the name of a snapshot"); }
        foreach (ImageId image in series.Base.Images.Select(id => new ImageId(id)))
        {
            if (Map.Snapshots.Find(image, request.Snapshot) is not null)
            {
                return Refuse(ControlStatus.StatusExists, $"{Map.FullName(image)}@{request.Snapshot} exists already");
            }
            if (Map.Snapshots.Find(image, series.Base.Id) is not { } last) { continue; }
            _changes.Put(new SnapshotRecord(last) { Name = request.Snapshot, HeldBy = 0 });
        }
        return null;
    }

    private MonVerdict Follow(SeriesRecord series)
    {
        JobFolder follow = request.Follow;
        series.Role = SeriesRole.Standby;
        series.Mirror = Settings();
        series.CreatedMs = now.WallMillis;
        series.Folder = follow.Folder;
        series.Lineage = follow.Lineage;
        series.Era = follow.Era;
        return Restart(series);
    }

    private MonVerdict SetRate(SeriesRecord series)
    {
        if (series.Role is not SeriesRole.Standby) { return WrongRole(series); }
        series.Mirror.BytesPerSecond = request.Mirror.BytesPerSecond;
        return Hurry(series);
    }

    /// <summary>Makes all images of a primary standbys, or returns the refusal.</summary>
    private MonVerdict? MarkMembers(SeriesRecord series)
    {
        IReadOnlyList<ulong> all = _targets.ImagesOf(series);
        if (all.Count == 0 || !request.Members.Select(one => one.Image).Order().SequenceEqual(all)
            || request.Members.DistinctBy(one => one.Member).Count() < all.Count)
        {
            return WrongState($"{NameOf(series)} has no images, or they have changed: repeat the command");
        }
        foreach (ulong id in all)
        {
            if (_targets.FindImage(id) is not { IsNamed: true } image) { return NoSuchImage(id); }
            if (WhyNotMark(image) is { } refusal) { return refusal; }
            _changes.Put(image with { StandbyOf = series.Id });
        }
        series.Members.Clear();
        series.Members.AddRange(request.Members.Select(one =>
            new MirrorMember { Member = one.Member, Image = one.Image, LastSnapshot = one.LastSnapshot }));
        return null;
    }

    private MonVerdict? WhyNotMark(ImageInfo image)
    {
        string name = Map.FullName(image.Id);
        if (image.IsStandby) { return WrongState($"{name} {ImageInfo.StandbyText}"); }
        if (image.Unfinished is not null) { return WrongState(UnfinishedText.Of(Map, image)); }
        if (image.IsEmptied) { return WrongState($"{name}: {ImageInfo.EmptiedText}"); }
        if (AttachmentRules.WhyNotChange(Map, image) is { } attached) { return attached; }
        if ((IsOwn(image) ? owners.WhyInUse(image, now.Nanos) : "was opened by another client") is { } use)
        {
            return WrongState($"{name} {use}").With(ErrorCode.InUse);
        }
        // That round may have begun before the fence, and its snapshot must not become the last backup.
        return image.Snapshots.IsInRound ? Refuse(ControlStatus.StatusAgain, "a snapshot of it is being taken") : null;
    }

    /// <summary>Gives the turn to the sender. It is refused to every earlier worker or command from now on.</summary>
    private MonVerdict Stop(SeriesRecord series)
    {
        if (series.Role is SeriesRole.Primary) { return WrongRole(series); }
        End.ChooseMoment(series);
        if ((End.WhyIncomplete(series) ?? WhyNeedsForce(series)) is { } refusal) { return refusal; }
        series.Role = SeriesRole.Promoting;
        series.Turn = facts.Store.Revision + 1;
        return Restart(series);
    }

    private MonVerdict? WhyNeedsForce(SeriesRecord series)
    {
        bool hasHeir = MirrorRules.IsUntouched(series) || !series.State.Heir.IsEmpty;
        if (request.Force || (hasHeir && Sabotage.Is(SabotageKind.DemotedPromotesItself))) { return null; }
        if (MirrorRules.IsHeir(series, Map.Cluster!))
        {
            if (!new SeriesViews(facts, _targets).IsUsable(series.Base))
            {
                return WrongState($"a recovery may have changed {NameOf(series)}: wait for its next cycle, or give "
                    + "--force");
            }
            return series.State.Split.Length == 0 ? null
                : WrongState($"{series.State.Split}; see 'fastblock mirror rejoin', or give --force");
        }
        return WrongState(hasHeir
            ? $"{NameOf(series)} was handed to another cluster, which may be using it: --force risks two primaries"
            : $"the primary of {NameOf(series)} has not handed it over: run 'fastblock mirror demote' there; if that "
                + "site is lost, --force goes on from the last backup");
    }

    private MonVerdict? WhyNotRolledBack(SeriesRecord series)
    {
        if (series.Role is not SeriesRole.Promoting) { return WrongRole(series); }
        foreach (ImageInfo? image in series.Members.Select(member => _targets.FindImage(member.Image)))
        {
            if (request.Turn != series.Turn || image is null || !IsOwn(image))
            {
                return WrongState($"another command has taken {NameOf(series)} over");
            }
            if (Map.TryGetPool(image.Pool, out PoolInfo? pool) && pool.RecoveredAt > series.Turn)
            {
                return WrongState($"a recovery may have changed pool {pool.Name} meanwhile");
            }
        }
        return End.WhyIncomplete(series);
    }

    /// <summary>Puts a series with a new role. Its job and its waiting snapshots were those of the old one.</summary>
    private MonVerdict Restart(SeriesRecord series)
    {
        series.Worker = ByteString.Empty;
        series.VerifyAsked = false;
        series.Waiting.Clear();
        return Hurry(series);
    }

    private MonVerdict Hurry(SeriesRecord series)
    {
        SeriesReset.ClearTrouble(series);
        facts.JobPauses.Hurry(series.Id);
        if (request.Change is MirrorChange.Hurry) { facts.JobPauses.AwaitCycle(series); }
        if (!series.Equals(Table.Series.GetValueOrDefault(series.Id))) { Put(series); }
        SeriesStatus status = new SeriesViews(facts, _targets).StatusOf(series, now);
        ControlReply reply = new() { SeriesListResult = new() { Series = { status } } };
        return _changes.IsEmpty ? Answer(reply) : Do(_changes, reply);
    }

    /// <summary>Only a new base frees the snapshots of a standby, whose record may be older than its images.</summary>
    private void Put(SeriesRecord series)
    {
        if (series.Role is SeriesRole.Standby) { _changes.Put(series); }
        else { new SeriesWriter(facts, _changes).Put(series); }
    }

    private MonVerdict? WhyNotFollow() =>
        request.Follow is { Lineage: not 0, Era: < int.MaxValue, Folder: [_, ..] folder }
            && RequestChecks.IsText(folder) ? null : Invalid("a mirror needs a folder to follow");

    private MonVerdict? WhyNotSettings()
    {
        MirrorRecord? mirror = request.Mirror;
        bool hasValidName = mirror is not { Name.Length: > 0 } || Names.TrySplit(mirror.Name, out _, out _);
        if (mirror is not { BytesPerSecond: >= 0 } || !Names.IsValid(mirror.Site) || !hasValidName)
        {
            return Invalid($"a mirror needs the name of its site: {Names.Rule}");
        }
        return mirror.Pool.Length > 0 && !Map.TryGetPool(mirror.Pool, out _) ? NoSuchPool(mirror.Pool) : null;
    }

    private MirrorRecord Settings() => new()
    {
        Site = request.Mirror.Site,
        Pool = request.Mirror.Pool,
        Name = request.Mirror.Name,
        BytesPerSecond = request.Mirror.BytesPerSecond,
    };

    private MonVerdict WrongRole(SeriesRecord series) => WrongState($"{NameOf(series)} " + series.Role switch
    {
        SeriesRole.Primary => "is the primary in this cluster",
        SeriesRole.Demoting => "is demoted, and its last backup is still to be written: see 'fastblock mirror ls'",
        SeriesRole.Promoting => "is being promoted or removed: repeat that command first",
        _ => "is a standby in this cluster",
    });

    private bool IsOwn(ImageInfo image) => image.Owned && UuidBytes.ToBytes(image.OwnerInstance) == sender;

    private string NameOf(SeriesRecord series) => SeriesTargets.NameOf(Map, series);
}
