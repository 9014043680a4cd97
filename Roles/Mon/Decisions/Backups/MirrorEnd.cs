using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Backups;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Backups;

/// <summary>Turns standbys into ordinary images. One that is not known to be complete becomes unfinished, and keeps its
/// snapshots.</summary>
internal sealed class MirrorEnd(MonFacts facts, MonChanges changes)
{
    private readonly SeriesTargets _targets = new(facts);

    private ClusterMap Map => facts.Map;

    /// <returns>Null if the standbys can be brought to one moment, otherwise the refusal.</returns>
    public MonVerdict? WhyIncomplete(SeriesRecord series) => IsComplete(series) ? null
        : WrongState($"{SeriesTargets.NameOf(Map, series)} has no complete copy of a backup: wait for one, or end the "
            + "mirror with 'fastblock mirror rm --force'");

    /// <summary>Lets all members go back to the base if one has lost the snapshot of its rejoin.</summary>
    public void ChooseMoment(SeriesRecord series)
    {
        MirrorMember[] own = WithOwnState(series);
        if (!own.All(HasLast)) { Array.ForEach(own, member => member.LastSnapshot = 0); }
    }

    /// <summary>Changes a series that was rolled back into the primary of the next era. The caller puts it.</summary>
    public SeriesRecord Promote(SeriesRecord series, long wallMillis)
    {
        AddPlan(series, wallMillis);
        Unmark(series, isRolledBack: true);
        series.Mirror ??= new MirrorRecord();
        series.Mirror.Inherited = MirrorRules.IsHeir(series, Map.Cluster!) ? series.Folder : "";
        series.Mirror.Heir = ByteString.Empty;
        Inherit(series);
        series.Era = Math.Min(Math.Max(series.Era, series.State.HighestEra), MirrorRules.MaxEra - 1) + 1;
        series.Role = SeriesRole.Primary;
        series.Folder = "";
        series.State = new SeriesState();
        series.CreatedMs = wallMillis;
        series.Removals.Clear();
        return series;
    }

    public MonVerdict Remove(SeriesRecord series, bool isRolledBack)
    {
        Unmark(series, isRolledBack);
        new SeriesWriter(facts, changes).Delete(series);
        return Do(changes);
    }

    /// <summary>Takes a former member out of a series, which the caller puts. An unfinished cycle may have changed the
    /// image, so it becomes unfinished.</summary>
    /// <returns>Null, or the refusal.</returns>
    public MonVerdict? Release(SeriesRecord series, ulong image)
    {
        if (MirrorRules.FormerMember(series, image) is not { } member)
        {
            return WrongState($"that image is no former member of {SeriesTargets.NameOf(Map, series)}");
        }
        _ = series.Members.Remove(member);
        Unmark(image, series.Id, isComplete: false);
        return null;
    }

    /// <summary>Ends a mirror in any state. After 'mon recover' the series may be missing, or older than the marks of
    /// its images, so the sender lists those.</summary>
    public MonVerdict Abandon(MirrorChangeRequest request, SeriesRecord? series)
    {
        if (request.Series == 0 || request.Members.Count > MirrorSteps.MaxMembers)
        {
            return Invalid($"a mirror has an id, and at most {MirrorSteps.MaxMembers} images");
        }
        bool isMirror = series is { Role: not SeriesRole.Primary };
        foreach (MirrorMember member in request.Members)
        {
            if (isMirror && series!.Members.Any(one => one.Image == member.Image)) { continue; }
            Unmark(member.Image, request.Series, isComplete: false);
        }
        if (isMirror) { return Remove(series!, isRolledBack: false); }
        return changes.IsEmpty ? WrongState("it is no standby in this cluster") : Do(changes);
    }

    private bool IsComplete(SeriesRecord series)
    {
        if (!series.Members.All(member => _targets.FindImage(member.Image)?.StandbyOf == series.Id)) { return false; }
        if (MirrorRules.IsUntouched(series)) { return true; }
        if (WithOwnState(series) is [_, ..] own) { return own.All(HasLast); }
        return series.Base is { } held && held.Images.All(image => Exists(image, held.Id));
    }

    /// <summary>An heir keeps its base, so that its first backup can build on the last one of the former primary.
    /// </summary>
    private static void Inherit(SeriesRecord series)
    {
        string start = $"{series.Mirror.Inherited}/";
        bool keepsBase = series.Base is not null && series.State.Manifest.StartsWith(start, StringComparison.Ordinal);
        if (!keepsBase) { series.Base = null; }
        series.Mirror.InheritedManifest = keepsBase ? series.State.Manifest[start.Length..] : "";
        series.Mirror.InheritedBase = series.Base?.Id ?? 0;
    }

    private void Unmark(SeriesRecord series, bool isRolledBack)
    {
        foreach (MirrorMember member in series.Members)
        {
            Unmark(member.Image, series.Id, MirrorRules.IsUntouched(series)
                || (isRolledBack && Exists(member.Image, MirrorRules.CompleteSnapshot(series, member))));
            member.LastSnapshot = 0;
        }
    }

    private void Unmark(ulong id, ulong series, bool isComplete)
    {
        if (_targets.FindImage(id) is not { } image || image.StandbyOf != series) { return; }
        if (!isComplete)
        {
            image = image.EndWriters() with { Unfinished = new UnfinishedRecord { Kind = UnfinishedKind.Mirror } };
            foreach (SnapshotRecord held in Map.Snapshots.Of(image.Id).Where(one => one.HeldBy == series))
            {
                changes.Put(new SnapshotRecord(held) { HeldBy = 0 });
            }
        }
        changes.Put(image with { StandbyOf = 0 });
    }

    /// <summary>Takes over the primary's plan if that is possible, and the volume has none of its own. A promotion must
    /// not fail for it, so the command only warns.</summary>
    private void AddPlan(SeriesRecord series, long wallMillis)
    {
        if (series.State.Rules is not { } rules) { return; }
        if (_targets.PlanOf(series) is { } known && (known is not { Image: 0, Group: 0 } || known.Rules.Equals(rules)))
        {
            return;
        }
        if (new PlanCommands(facts, _targets).WhyWrong(rules) is not null) { return; } // they are from a file
        if (facts.Store.Backups.Plans.Count >= BackupLimits.Plans) { return; }
        changes.Put(new PlanRecord
        {
            Id = facts.Store.Revision + 1,
            Repo = series.Repo,
            Pool = _targets.FindImage(series.Image)?.Pool.Value
                ?? Map.Snapshots.Groups.GetValueOrDefault(series.Group)?.Pool ?? 0,
            Image = series.Image,
            Group = series.Group,
            Rules = rules,
            CreatedMs = wallMillis,
        });
    }

    private static MirrorMember[] WithOwnState(SeriesRecord series) =>
        [.. series.Members.Where(member => MirrorRules.HasOwnState(series, member))];

    private bool HasLast(MirrorMember member) => Exists(member.Image, member.LastSnapshot);

    private bool Exists(ulong image, ulong snapshot) => Map.Snapshots.Find(new ImageId(image), snapshot) is not null;
}
