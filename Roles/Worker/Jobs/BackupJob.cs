using System;
using System.Buffers.Binary;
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
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Worker.Writing;
using Google.Protobuf;

namespace Fastblock.Roles.Worker.Jobs;

/// <summary>Makes one backup, in the steps of docs/design/backups.md, "One backup":
///
/// 1. Take the snapshots (<see cref="ChooseSnapshotsAsync"/>). If nothing differs from the base, only tell the monitors
///    (<see cref="IsUnchangedAsync"/>). The base is the snapshots that read like the last accepted backup.
/// 2. List the folder, and read its head (<see cref="OwnFolder.OpenAsync"/>).
/// 3. Write layers for the blocks that differ from the base (<see cref="WriteLayersAsync"/>).
/// 4. Write checkpoints on the way, from which a later job can go on (<see cref="ManifestWriter"/>).
/// 5. Write the manifest (<see cref="WriteBackupAsync"/>), and then the catalog.
/// 6. Have the monitors check the turn, accept the catalog, and release the old base.
/// 7. Only then delete the files that the catalog does not need.
///
/// <see cref="OwnFolder.CommitAsync"/> does all from the catalog on. <see cref="JobRunner"/> has already checked that
/// the repository answers.</summary>
internal sealed class BackupJob(Job job, OpenRepo repo)
{
    private readonly List<BackupMember> _members = [];
    private KnownStandbys _standbys = new();

    /// <summary>Null until step 2.</summary>
    private OwnFolder? _folder;

    /// <summary>The newest checkpoint of an earlier job; null = none.</summary>
    private BackupManifest? _checkpoint;

    /// <summary>The catalog of the former primary, if the backup builds on its last one.</summary>
    private BackupCatalog? _inherited;

    private bool IsMirrored => repo.Mirrored.Contains(job.Series.Lineage) || job.Series.Mirror is not null;

    /// <summary>The time before which layers are too old; 0 = none are.</summary>
    private long StaleMillis => job.Order.Rules is { RefreshMs: > 0 and long age }
        ? Math.Max(0, job.Context.Reactor.Clock.WallMillis - age) : 0;

    public async ReactorTask RunAsync()
    {
        if (job.Series.Waiting.Count > 0)
        {
            // Snapshots are waiting already. Step 2 comes first, since a checkpoint decides whether they are used.
            _folder = await OwnFolder.OpenAsync(job, repo.Repo);
            _checkpoint = await _folder.CheckpointAsync();
            // The packs of jobs that were cut off may take the space that this one needs.
            if (job.Series.LacksRoom && await _folder.HasOrphansAsync(_checkpoint))
            {
                await _folder.DropLeftoversAsync();
                return;
            }
        }
        HeldSnapshots held = await ChooseSnapshotsAsync();
        try { await BackUpAsync(held); }
        catch (OperatorException error)
        {
            if (_folder is not null) { await _folder.Files.AbandonAsync(); }
            if (error is StoreException || job.Meter.IsStopped || !MustFinish(held)) { throw; }
            // Each attempt would read the same snapshot, which may have lost blocks for good.
            if (!HasCheckpoint(held) && _members.Exists(one => one.Source.HasMetDamage))
            {
                job.Unreadable = held.Id;
                throw;
            }
            // The next job will use these snapshots again, so the operator needs a way out.
            SnapshotStatus? snapshot = await job.Images.SnapshotAsync(held, held.Images[0]);
            throw new OperatorException(error.Code, $"{error.Message}; to go on with a new snapshot, run "
                + $"'fastblock snap rm {job.Context.Mon.Map.FullName(snapshot!.Record)} --force'")
            { Reason = error.Reason };
        }
    }

    /// <summary>True for snapshots that were asked for, or are partly uploaded. Others are replaced.</summary>
    private bool MustFinish(HeldSnapshots held)
    {
        if (held.Asked) { return true; }
        return held.Id == _checkpoint?.Checkpoint.Snapshot && !Sabotage.Is(SabotageKind.CheckpointOfOtherSnapshot);
    }

    /// <summary>True if an earlier job or this one has written a checkpoint of the snapshots.</summary>
    private bool HasCheckpoint(HeldSnapshots held)
    {
        if (held.Id == _checkpoint?.Checkpoint.Snapshot) { return true; }
        if (_folder is null) { return false; }
        return _folder.Files.Listing.OfKind(RepoFileKind.Checkpoint).Exists(file => file.Turn == job.Turn);
    }

    private async ReactorTask<HeldSnapshots> ChooseSnapshotsAsync()
    {
        if (job.Series.Waiting.FirstOrDefault(MustFinish) is { } old) { return old; }
        await job.TakeSnapshotsAsync([]);
        if (job.Series.Waiting.Count == 0) { throw SnapshotLost(); }
        return job.Series.Waiting[0];
    }

    private async ReactorTask BackUpAsync(HeldSnapshots held)
    {
        // The rest of step 1: compare the snapshots with the base.
        foreach (ulong image in held.Images) { _members.Add(await BackupMember.OpenAsync(job, held, image)); }
        ulong facts = HashOfFacts();
        long taken = _members[0].TakenMillis;
        if (!held.Asked && await IsUnchangedAsync(facts))
        {
            await RequireSnapshotsAsync(held.Id, job.Series.Base.Id);
            await job.FinishAsync(new JobDone { Snapshot = held.Id, State = new(job.State) { ProtectedMs = taken } });
            return;
        }

        // Step 2: the folder.
        _folder ??= await OwnFolder.OpenAsync(job, repo.Repo);
        OwnFolder folder = _folder;
        if (folder.Catalog.Backups.Count >= FormatRules.MaxBackups)
        {
            throw new OperatorException(ExitCode.WrongState, $"the series has {FormatRules.MaxBackups} backups, which "
                + "is the limit: remove some with 'fastblock backup rm'")
            { Reason = ErrorCode.QuotaExceeded };
        }
        if (IsMirrored) { _standbys = await KnownStandbys.ReadAsync(repo.Repo, folder.Name.Lineage, job.Cluster); }

        // Steps 3 to 5: layers, checkpoints and the manifest.
        BackupManifest manifest = new() { Name = job.Order.Name, Group = job.Series.Group != 0, TakenMs = taken };
        CatalogEntry entry = await WriteBackupAsync(folder, held, manifest);

        // Steps 5 to 7: the catalog, its acceptance, and the deletion of old files.
        NoteBackup(folder, manifest, entry, facts);
        JobDone done = new() { Snapshot = held.Id };
        await NoteSitesAsync(folder, done);
        await folder.CommitAsync(done, mustSweep: _inherited is not null);
        job.Context.Log.Info($"{job}: {entry.Name} is complete, {SizeText.Format(entry.UploadedBytes)} uploaded");
    }

    /// <summary>True if the last backup can stand for this one.</summary>
    private async ReactorTask<bool> IsUnchangedAsync(ulong facts)
    {
        if (MustWriteAnyway(facts)) { return false; }
        foreach (BackupMember member in _members)
        {
            if (await member.HasChangedAsync() && !Sabotage.Is(SabotageKind.ChangeOverlooked)) { return false; }
        }
        // Its catalog must still be the head, or an idle image would count as protected after its folder was deleted.
        if (SeriesFolder.Parse(job.Series.Folder) is not { } name) { return false; }
        SeriesFiles catalogs = await SeriesFiles.ListAsync(repo.Repo, name, RepoFileKind.Catalog);
        return $"{catalogs.Head}" == job.State.Catalog;
    }

    /// <summary>True if a new backup is needed even if no block has changed.</summary>
    private bool MustWriteAnyway(ulong facts)
    {
        SeriesState state = job.State;
        bool snapshotsWereWaiting = _folder is not null;
        if (snapshotsWereWaiting || state.Facts != facts) { return true; }
        // A standby gets a backup in each period, so that silence means trouble.
        if (IsMirrored || state.Standbys.Count > 0) { return true; }
        // Only a job that opens the folder can check or clear these.
        if (job.HasMoved || state is not { NeedsRepair: false, Warning: "", Split: "" }) { return true; }
        // A backup notices lost packs, so an idle image gets one now and then.
        if (Math.Abs(job.NowMillis - state.BackupMs) >= job.Context.RenewMillis) { return true; }
        bool hasStaleLayer = state.OldestLayerMs > 0 && state.OldestLayerMs < StaleMillis;
        return hasStaleLayer;
    }

    /// <summary>Writes the data and the manifest, and adds the backup to the folder's new catalog.</summary>
    private async ReactorTask<CatalogEntry> WriteBackupAsync(OwnFolder folder, HeldSnapshots held,
        BackupManifest manifest)
    {
        CatalogEntry? newestAtStart = folder.Newest?.Clone();
        List<PreviousImage?> previous = await FindPreviousAsync(folder);
        ulong since = previous.Exists(image => image is not null) ? job.Series.Base.Id : 0;
        BackupCheckpoint identity = new() { Follows = folder.Catalog.Follows, Snapshot = held.Id, Base = since };
        ManifestWriter writer = new(folder.Files, job.Meter, manifest, identity, job.Context.CheckpointNanos);
        await WriteLayersAsync(writer, previous);

        // This check comes before the manifest, since the restore of a site also takes one that no catalog lists.
        await RequireSnapshotsAsync(held.Id, since);
        RepoFileName file = await writer.FinishAsync();

        // The writer marks the damage that it meets in the previous backup. That may have hit older backups, too.
        bool hasMetDamage = !Equals(newestAtStart, folder.Newest);
        if (hasMetDamage) { folder.State.Verifying = new VerifyCursor(); }
        // Backups that were never accepted must not push others out of retention.
        foreach (CatalogEntry attempt in folder.Catalog.Backups.Where(one => one.Manifest.Turn > folder.AcceptedTurn))
        {
            CatalogExpiry.Hide(attempt, job.NowMillis);
        }
        CatalogEntry entry = CatalogEntries.Append(folder.Catalog, file, manifest);
        entry.UploadedBytes = writer.UploadedBytes;
        entry.Full = since == 0;
        return entry;
    }

    /// <param name="previous">For each member the backup to build on, or null.</param>
    private async ReactorTask WriteLayersAsync(ManifestWriter writer, List<PreviousImage?> previous)
    {
        Invariant.Require(previous.Count == _members.Count); // Zip would leave members out
        if (_checkpoint is not null) { await writer.ResumeAsync(_checkpoint); }
        foreach ((BackupMember member, PreviousImage? before) in _members.Zip(previous))
        {
            job.Meter.TotalBytes += await new ImageSource(member.Source.Port, before?.Changes).CountAsync();
        }
        foreach ((BackupMember member, PreviousImage? before) in _members.Zip(previous))
        {
            await writer.AddAsync(member.Record, member.Source.Port, before);
        }
        if (previous.Exists(image => image?.Copies is { IsRefused: true }))
        {
            job.Context.Log.Info($"{job}: the repository has refused a copy, so the data was uploaded again");
        }
    }

    /// <returns>For each member the backup to build on, or null.</returns>
    private async ReactorTask<List<PreviousImage?>> FindPreviousAsync(OwnFolder folder)
    {
        SeriesFolder source = folder.Name;
        CatalogEntry? entry = folder.Newest;
        PackCopies? copies = null;
        if (entry is null && await FindInheritedAsync() is ({ } head, { } last))
        {
            // The first backup of an heir builds on the last one of the former primary, and copies its packs.
            SeriesFiles packs = await SeriesFiles.ListAsync(repo.Repo, head.Folder, RepoFileKind.Pack);
            source = head.Folder;
            entry = last;
            _inherited = head.Catalog;
            copies = new PackCopies(folder.Files, source, packs);
        }
        BackupManifest? manifest = null;
        // A backup that differs from its snapshot would spoil all that build on it.
        if (entry is { Differs: false } && job.Series.Base is not null)
        {
            try { manifest = await repo.Repo.ManifestAsync(source, CatalogEntries.FileOf(entry)); }
            catch (DamageException) { DamagedRanges.Add(entry, 0, 0, ClusterLimits.MaxImageBytes); }
        }
        return _members.ConvertAll(PreviousOf);

        PreviousImage? PreviousOf(BackupMember member)
        {
            if (member.Changes is null) { return null; }
            if (SavedImage.Of(repo.Repo, source, manifest, member.Record.Member) is not { } old) { return null; }
            // The backup after a flatten is full, so that it needs no key of the former ancestors.
            if (!old.Record.Ancestors.Equals(member.Record.Ancestors)) { return null; }
            return new PreviousImage(old, entry!, member.Changes, StaleMillis)
            {
                Reported = _standbys.Damage,
                Copies = copies,
            };
        }
    }

    /// <returns>Null unless the base of an heir still equals the last backup of the former primary.</returns>
    private async ReactorTask<(SeriesHead Head, CatalogEntry Entry)?> FindInheritedAsync()
    {
        if (!MirrorRules.HasInheritedBase(job.Series)) { return null; }
        if (SeriesFolder.Parse(job.Series.Mirror.Inherited) is not { } old) { return null; }
        SeriesHead head = await SeriesHead.ReadAsync(repo.Repo, old);
        string manifest = job.Series.Mirror.InheritedManifest;
        CatalogEntry? entry = head.Listed.Find(one => $"{CatalogEntries.FileOf(one)}" == manifest);
        return entry is null ? null : (head, entry);
    }

    /// <summary>Throws if a removal or a recovery may have changed what was read.</summary>
    /// <param name="since">The base that was used; 0 = none.</param>
    private async ReactorTask RequireSnapshotsAsync(ulong held, ulong since)
    {
        await job.StepAsync(new JobStepRequest());
        bool hasSnapshots = job.Series.Waiting.Any(one => one.Id == held);
        bool hasBase = since == 0 || job.Series.Base?.Id == since;
        if (!hasSnapshots || !hasBase) { throw SnapshotLost(); }
    }

    /// <summary>Enters the new backup in the state that the monitors will get.</summary>
    private void NoteBackup(OwnFolder folder, BackupManifest manifest, CatalogEntry entry, ulong facts)
    {
        SeriesState state = folder.State;
        long taken = manifest.TakenMs;
        state.Manifest = $"{CatalogEntries.FileOf(entry)}";
        state.Backup = entry.Name;
        state.Facts = facts;
        state.ProtectedMs = taken;
        state.BackupMs = taken;
        state.UploadedBytes = entry.UploadedBytes;
        state.OldestLayerMs = manifest.Images.SelectMany(image => image.Tables).Min(one => (long?)one.OldestMs) ?? 0;
        bool isFirst = folder.AcceptedTurn == 0 || folder.Catalog.BeganMs == 0;
        if (isFirst)
        {
            state.VerifiedMs = taken;
            folder.Catalog.BeganMs = taken;
        }
        // Copied packs are no better checked than their originals.
        if (_inherited is { } old) { state.VerifiedMs = Math.Min(taken, Math.Max(old.VerifiedMs, old.BeganMs)); }
    }

    /// <summary>Looks for standbys and for a second primary. The last backup of a demoted series names its heir.
    /// </summary>
    private async ReactorTask NoteSitesAsync(OwnFolder folder, JobDone done)
    {
        SeriesState state = folder.State;
        BackupCatalog catalog = folder.Catalog;
        catalog.Inherited = job.Series.Mirror?.Inherited ?? "";
        catalog.Heir = ByteString.Empty;
        state.Split = "";
        state.Standbys.Clear();
        if (!IsMirrored) { return; }

        LineageView sites = await LineageView.ReadAsync(repo.Repo, folder.Name.Lineage, uint.MaxValue);
        state.Split = sites.DescribeRivalOf(folder.Name, catalog.BeganMs);
        state.HighestEra = sites.HighestEra;
        state.Standbys.AddRange(sites.Markers.Sites.Where(site => site.Cluster != catalog.Cluster)
            .Select(site => _standbys.Describe(site, job.State, catalog.BeganMs, state.BackupMs)));
        if (job.Series.Role != SeriesRole.Demoting) { return; }

        catalog.Heir = job.Series.Mirror!.Heir;
        state.Heir = catalog.Heir;
        state.Facts = 0; // the series becomes a standby, for which this field has another meaning
        done.Members.AddRange(_members.Select(member =>
            new MirrorMember { Member = member.Record.Member, Image = member.Source.Client.ImageId.Value }));
    }

    /// <summary>Hashes all that a backup records besides its data and its time.</summary>
    private ulong HashOfFacts()
    {
        BackupManifest facts = new() { Name = job.Order.Name, Images = { _members.Select(member => member.Record) } };
        return BinaryPrimitives.ReadUInt64LittleEndian(
            Blobs.HashOf([.. facts.ToByteArray(), .. job.Order.Rules?.ToByteArray() ?? []]));
    }

    private static OperatorException SnapshotLost() =>
        new(ExitCode.WrongState, "a snapshot was removed meanwhile, or a recovery may have changed it");
}
