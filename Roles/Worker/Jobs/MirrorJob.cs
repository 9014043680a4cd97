using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Google.Protobuf;

namespace Fastblock.Roles.Worker.Jobs;

/// <summary>Runs one cycle of a standby: docs/design/backups.md, "Mirrors". It tells the primary of this standby, finds
/// the folder to follow, and applies that folder's newest backup unless the standby has it.
///
/// Invariant: the standby's base, a snapshot of all its images, equals one backup. So a cycle takes that snapshot only
/// when all images are complete.</summary>
internal sealed class MirrorJob(Job job, Repository repo)
{
    private readonly SeriesState _state = job.State.Clone();
    private readonly StandbyReporter _reporter = new(job, repo);

    /// <summary>The backup that the base equals; null = none.</summary>
    private (SeriesFolder Folder, RepoFileName File)? Applied
    {
        get
        {
            if (job.Series.Base is null) { return null; }
            if (job.State.Manifest.Split('/') is not [string first, string second]) { return null; }
            if (SeriesFolder.Parse(first) is not { } folder) { return null; }
            return RepoFileName.Parse(second) is { } file ? (folder, file) : null;
        }
    }

    public async ReactorTask RunAsync()
    {
        if (SeriesFolder.Parse(job.Series.Folder) is not { } followed)
        {
            throw new OperatorException(ExitCode.WrongState, "it follows no series: run 'fastblock mirror rejoin'");
        }
        RequireStandbys();
        LineageView sites = await LineageView.ReadAsync(repo, followed.Lineage, followed.Era);
        await AnnounceAsync(sites);
        if (_state.Warning.Length == 0)
        {
            await _reporter.ReportAsync();
            _state.Warning = _reporter.Warning;
        }

        SeriesHead head = await FollowAsync(sites, followed);
        string split = sites.DescribeRivalOf(head.Folder, head.Catalog.BeganMs);
        CatalogEntry newest = head.Listed[^1];
        bool isBehind =
            Applied is not { } applied || applied.Folder != head.Folder || applied.File.Turn < newest.Manifest.Turn;
        if (split.Length == 0) { RequirePrimary(sites, head, isBehind); }
        JobDone done = new() { State = _state };
        if (isBehind)
        {
            BackupPin pin = new(repo, head.Folder, [newest],
                error => job.Context.Log.Info($"the {job} cannot pin its backup: {error.Message}"));
            pin.Start();
            try { await ApplyAsync(head.Folder, newest, done); }
            finally { await pin.EndAsync(); }
        }

        _state.Rules = head.Catalog.Rules;
        _state.HighestEra = sites.HighestEra;
        _state.Split = split;
        // The heir may take over only with the primary's last backup, and only while no other site has done so.
        bool hasLast = _state.Manifest == $"{head.Folder}/{CatalogEntries.FileOf(head.Catalog.Backups[^1])}";
        bool isTakenOver = sites.Folders.Exists(one => one.Era > head.Folder.Era && !sites.Markers.HasEnded(one));
        bool heirMayTakeOver = hasLast && !isTakenOver && split.Length == 0;
        _state.Heir = heirMayTakeOver ? head.Catalog.Heir : ByteString.Empty;
        await job.FinishAsync(done);
        if (done.Snapshot != 0) { job.Context.Log.Info($"{job}: {newest.Name} is applied"); }
    }

    /// <summary>Throws if an image of the series was promoted. After 'mon recover' the series may be older than that
    /// promotion, and must not tell the other sites that this one is a standby.</summary>
    private void RequireStandbys()
    {
        ClusterMap map = job.Context.Mon.Map;
        foreach (MirrorMember member in job.Series.Members)
        {
            ImageId id = new(member.Image);
            if (!map.TryGetImage(id, out ImageInfo? image) || !image.IsNamed) { continue; }
            if (image.StandbyOf == job.Series.Id) { continue; }
            throw new OperatorException(ExitCode.WrongState, $"{map.FullName(id)} is no standby any more, as after "
                + "a promotion that restored monitors have forgotten: 'fastblock mirror rm --force' keeps it as it is");
        }
    }

    /// <summary>Throws if the writer of the followed folder has become a standby without naming an heir. A standby that
    /// is behind may still catch up first.</summary>
    private void RequirePrimary(LineageView sites, SeriesHead head, bool isBehind)
    {
        bool isAbandoned = head.Catalog.Heir.IsEmpty && sites.Markers.HasEnded(head.Folder);
        if (!isAbandoned) { return; }
        // A former primary must not catch up: two that have rejoined each other would only swap their contents.
        if (isBehind && !job.Series.Members.Any(member => MirrorRules.HasOwnState(job.Series, member))) { return; }
        throw new OperatorException(ExitCode.WrongState, "no site is a primary, since the writer of series "
            + $"{head.Folder.IdText} is a standby, too: make sure that no site uses the volume, and run 'fastblock "
            + "mirror promote --force' at one");
    }

    /// <summary>Tells the other sites that this one is a standby. Without the right to write, the mirror goes on.
    /// </summary>
    private async ReactorTask AnnounceAsync(LineageView sites)
    {
        StandbyMarker marker = sites.MarkerOf(job.Cluster, job.Series.Mirror.Site);
        _state.Warning = "";
        _state.Damage = "";
        _state.Differs = "";
        if (sites.Markers.Has(marker)) { return; }
        // The marker calls all folders of this site ended. After a promotion one of them could be in use, but then this
        // step throws.
        await job.StepAsync(new JobStepRequest());
        try { await sites.Markers.SetAsync(job.Cluster, marker); }
        catch (StoreException error) when (error.Fault is StoreFault.Denied or StoreFault.Full)
        {
            _state.Warning = $"the primary may not know of this standby: {error.Message}";
        }
    }

    /// <summary>Finds the folder with the newest backups, and tells the monitors if it is another one.</summary>
    private async ReactorTask<SeriesHead> FollowAsync(LineageView sites, SeriesFolder followed)
    {
        SeriesHead? head = sites.SuccessorOf(followed);
        // A standby never goes back to older data by itself.
        bool isOtherOfSameEra = head is not null && head.Folder != followed && head.Folder.Era == followed.Era;
        if (isOtherOfSameEra && head!.Listed[^1].TakenMs < _state.ProtectedMs) { head = null; }
        head ??= sites.Heads.Find(one => one.Folder == followed);
        if (head is null)
        {
            throw new OperatorException(ExitCode.NotFound,
                $"series {followed.IdText} has no readable backup: check the primary, or run 'fastblock mirror rejoin'");
        }
        if (head.Folder != followed)
        {
            await job.StepAsync(new() { Folder = head.Folder.ToStep($"series {head.Folder.IdText} has taken over") });
        }
        return head;
    }

    private async ReactorTask ApplyAsync(SeriesFolder folder, CatalogEntry entry, JobDone done)
    {
        BackupManifest manifest = await repo.ManifestAsync(folder, CatalogEntries.FileOf(entry));
        BackupManifest? old = await AppliedManifestAsync(folder);
        ulong beganEpoch = job.Context.Mon.Map.Epoch.Value;
        bool isUntouched = EqualsBase(old);
        job.Meter.TotalBytes = old is null ? manifest.Images.Sum(one => one.Tables.Sum(table => table.DataBytes)) : 0;

        List<ulong> images = [];
        _state.UploadedBytes = 0; // a standby counts its downloads here
        foreach (ManifestImage member in manifest.Images)
        {
            AncestorRecord? parent = await FillAncestorsAsync(folder, member);
            ulong image = await PrepareAsync(member, parent);
            images.Add(image);
            CopyImage target = await job.Images.OwnAsync(image, job.Turn);
            SnapshotStatus? since = await job.Images.SnapshotAsync(job.Series.Base, image);
            await RunAsync(new BackupApplier(new SavedImage(repo, folder, member), target.Port, job.Meter)
            {
                Applied = since is { UnsafeBase: false } ? SavedImage.Of(repo, folder, old, member.Member) : null,
                Changes = since is null || isUntouched ? null : target.ChangesSince(since),
            });
            // The primary was flattened, so the standby is flattened, too.
            if (member.Ancestors.Count == 0 && await InheritsNothingAsync(target)) { done.Flat.Add(image); }
        }
        job.Context.Counters.DownloadedBytes += _state.UploadedBytes;
        done.Snapshot = await job.TakeSnapshotsAsync(images);
        if (images.Exists(image => job.Images.Find(image).Pool.RecoveredAt > beganEpoch))
        {
            throw new OperatorException(ExitCode.WrongState, "a recovery may have changed the standby meanwhile");
        }
        if (manifest.Group && Names.TrySplit(manifest.Name, out string pool, out string name))
        {
            done.Group = $"{PoolFor(pool)}/{name}";
        }
        _state.Manifest = $"{folder}/{CatalogEntries.FileOf(entry)}";
        _state.Backup = entry.Name;
        _state.ProtectedMs = entry.TakenMs;
        _state.Facts = VersionOf(images);
    }

    /// <summary>True if no cycle has changed the images since their base was taken. No OSD has to be asked for changes
    /// then.</summary>
    /// <param name="applied">The manifest that the base equals; null = unknown.</param>
    private bool EqualsBase(BackupManifest? applied)
    {
        if (Sabotage.Is(SabotageKind.ResumeOtherBackup)) { return true; }
        return applied is not null && VersionOf(job.Series.Base.Images) == job.State.Facts;
    }

    /// <summary>True for an encrypted clone that has all its blocks itself.</summary>
    private static async ReactorTask<bool> InheritsNothingAsync(CopyImage standby) => standby.Port.Ancestors.Count > 0
        && (await new ImageSource(standby.Port, BlockRuns.Inherited(standby.Port)).NextAsync(0)).Length == 0;

    private async ReactorTask RunAsync(BackupApplier applier)
    {
        try { await applier.RunAsync(); }
        catch (DamageException damage) when (damage.File is { Kind: RepoFileKind.Pack } pack)
        {
            // The primary would not notice this itself: each backup reads manifests and tables, but no data.
            await _reporter.ReportAsync(new PackDamage { Pack = pack.ToRef(), Zone = (uint)applier.Zone });
            throw;
        }
        _state.UploadedBytes += applier.DownloadedBytes;
    }

    /// <summary>Brings the new standby of an encrypted clone up to its last stage.</summary>
    /// <returns>The parent for that; null = the standby needs none, or has it.</returns>
    private async ReactorTask<AncestorRecord?> FillAncestorsAsync(SeriesFolder folder, ManifestImage member)
    {
        AncestorRecord? parent = null;
        for (int stage = CloneStages.StageOf(member, FindStandby(member)); stage > 0; stage--)
        {
            ManifestImage record = CloneStages.RecordOf(member, stage);
            ulong image = await PrepareAsync(record, parent);
            CopyImage target = await job.Images.OwnAsync(image, job.Turn);
            await RunAsync(new BackupApplier(new(repo, folder, record), target.Port, job.Meter) { Origin = stage });
            await job.Images.CloseAsync(target);
            parent = CloneStages.AsParent(member, stage, image);
        }
        return parent;
    }

    /// <summary>Finds the standby of a member, also by its name: after 'mon recover' the series may not list it.
    /// </summary>
    private ImageInfo? FindStandby(ManifestImage member)
    {
        ClusterMap map = job.Context.Mon.Map;
        ulong listed = job.Series.Members.FirstOrDefault(one => one.Member == member.Member)?.Image ?? 0;
        if (map.TryGetImage(new ImageId(listed), out ImageInfo? image) && image.IsNamed) { return image; }
        return map.TryGetImage(PoolFor(member.Pool), member.Name, out image) ? image : null;
    }

    /// <returns>Null if it lies in another folder, or has expired.</returns>
    private async ReactorTask<BackupManifest?> AppliedManifestAsync(SeriesFolder folder)
    {
        if (Applied is not { } applied || applied.Folder != folder) { return null; }
        try { return await repo.ManifestAsync(folder, applied.File with { Kind = RepoFileKind.Manifest }); }
        catch (DamageException) { return null; }
    }

    /// <summary>Makes or updates the standby of a member, and returns its id.</summary>
    private async ReactorTask<ulong> PrepareAsync(ManifestImage member, AncestorRecord? parent)
    {
        await job.StepAsync(new()
        {
            Standby = new JobStandby
            {
                Member = member.Member,
                Pool = PoolFor(member.Pool),
                Name = member.Name,
                SizeBytes = member.SizeBytes,
                SectorBytes = member.SectorBytes,
                Cipher = member.Cipher,
                KeyCheck = member.KeyCheck,
                Keys = { member.Keys },
                Labels = { member.Labels },
                MaxWriters = member.MaxWriters,
                Parent = parent,
            },
        });
        if (job.Series.Members.FirstOrDefault(one => one.Member == member.Member) is { } standby)
        {
            return standby.Image;
        }
        // The monitors may first have had to remove a stage of no use. The next step then makes the image.
        return await PrepareAsync(member, parent);
    }

    private string PoolFor(string ofPrimary) => job.Series.Mirror.Pool is { Length: > 0 } own ? own : ofPrimary;

    /// <summary>Returns a number that rises whenever one of the images gets a new writer or is shrunk.</summary>
    private ulong VersionOf(IEnumerable<ulong> images) => images.Select(id => job.Images.Find(id).Image)
        .Aggregate(1UL, (sum, image) => unchecked(sum + image.OwnerGeneration + image.SizeGeneration));
}
