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

/// <summary>Makes one backup: docs/design/backups.md, "One backup".</summary>
internal sealed class BackupJob(Job job, OpenRepo repo)
{
    private readonly List<BackupMember> _members = [];
    private OwnFolder? _folder;
    private BackupManifest? _checkpoint;
    private KnownStandbys _standbys = new();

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
            _folder = await OwnFolder.OpenAsync(job, repo.Repo);
            _checkpoint = await _folder.CheckpointAsync();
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
            SnapshotStatus? snapshot = await job.Images.SnapshotAsync(held, held.Images[0]);
            throw new OperatorException(error.Code, $"{error.Message}; to go on with a new snapshot, run "
                + $"'fastblock snap rm {job.Context.Mon.Map.FullName(snapshot!.Record)} --force'")
            { Reason = error.Reason };
        }
    }

    /// <summary>True for snapshots that were asked for, or are partly uploaded. Others are replaced.</summary>
    private bool MustFinish(HeldSnapshots held) => held.Asked
        || (held.Id == _checkpoint?.Checkpoint.Snapshot && !Sabotage.Is(SabotageKind.CheckpointOfOtherSnapshot));

    private bool HasCheckpoint(HeldSnapshots held) => held.Id == _checkpoint?.Checkpoint.Snapshot
        || _folder?.Files.Listing.OfKind(RepoFileKind.Checkpoint).Exists(file => file.Turn == job.Turn) is true;

    private async ReactorTask<HeldSnapshots> ChooseSnapshotsAsync()
    {
        if (job.Series.Waiting.FirstOrDefault(MustFinish) is { } old) { return old; }
        await job.TakeSnapshotsAsync([]);
        return job.Series.Waiting.FirstOrDefault() ?? throw SnapshotLost();
    }

    private async ReactorTask BackUpAsync(HeldSnapshots held)
    {
        foreach (ulong image in held.Images) { _members.Add(await BackupMember.OpenAsync(job, held, image)); }
        (ulong facts, long taken) = (HashOfFacts(), _members[0].TakenMillis);
        if (!held.Asked && await IsUnchangedAsync(facts))
        {
            await RequireSnapshotsAsync(held.Id, job.Series.Base.Id);
            await job.FinishAsync(new JobDone { Snapshot = held.Id, State = new(job.State) { ProtectedMs = taken } });
            return;
        }
        OwnFolder folder = _folder ??= await OwnFolder.OpenAsync(job, repo.Repo);
        if (folder.Catalog.Backups.Count >= FormatRules.MaxBackups)
        {
            throw new OperatorException(ExitCode.WrongState, $"the series has {FormatRules.MaxBackups} backups, which "
                + "is the limit: remove some with 'fastblock backup rm'")
            { Reason = ErrorCode.QuotaExceeded };
        }
        if (IsMirrored) { _standbys = await KnownStandbys.ReadAsync(repo.Repo, folder.Name.Lineage, job.Cluster); }
        BackupManifest manifest = new() { Name = job.Order.Name, Group = job.Series.Group != 0, TakenMs = taken };
        CatalogEntry entry = await WriteAsync(folder, held, manifest);

        SeriesState state = folder.State;
        (state.Manifest, state.Backup, state.Facts) = ($"{CatalogEntries.FileOf(entry)}", entry.Name, facts);
        (state.ProtectedMs, state.BackupMs, state.UploadedBytes) = (taken, taken, entry.UploadedBytes);
        state.OldestLayerMs = manifest.Images.SelectMany(image => image.Tables).Min(one => (long?)one.OldestMs) ?? 0;
        bool isFirst = folder.AcceptedTurn == 0 || folder.Catalog.BeganMs == 0;
        if (isFirst) { (state.VerifiedMs, folder.Catalog.BeganMs) = (taken, taken); }
        // Copies are no better checked than their originals.
        if (_inherited is { } old) { state.VerifiedMs = Math.Min(taken, Math.Max(old.VerifiedMs, old.BeganMs)); }
        JobDone done = new() { Snapshot = held.Id };
        await NoteSitesAsync(folder, done);
        await folder.CommitAsync(done, mustSweep: _inherited is not null);
        job.Context.Log.Info($"{job}: {entry.Name} is complete, {SizeText.Format(entry.UploadedBytes)} uploaded");
    }

    /// <summary>True if the last backup can stand for this one. Its catalog must still be the head, or an idle
    /// image would count as protected after its folder was deleted.</summary>
    private async ReactorTask<bool> IsUnchangedAsync(ulong facts)
    {
        SeriesState state = job.State;
        if (_folder is not null || IsMirrored || state.Facts != facts || state.Standbys.Count > 0 || job.HasMoved
            || state is not { NeedsRepair: false, Warning: "", Split: "" }
            || Math.Abs(job.NowMillis - state.BackupMs) >= job.Context.RenewMillis
            || (state.OldestLayerMs > 0 && state.OldestLayerMs < StaleMillis))
        {
            return false;
        }
        foreach (BackupMember member in _members)
        {
            if (await member.HasChangedAsync() && !Sabotage.Is(SabotageKind.ChangeOverlooked)) { return false; }
        }
        return SeriesFolder.Parse(job.Series.Folder) is { } name
            && $"{(await SeriesFiles.ListAsync(repo.Repo, name, RepoFileKind.Catalog)).Head}" == state.Catalog;
    }

    /// <summary>Writes the data and the manifest, and adds the backup to the folder's new catalog.</summary>
    private async ReactorTask<CatalogEntry> WriteAsync(OwnFolder folder, HeldSnapshots held, BackupManifest manifest)
    {
        CatalogEntry? known = folder.Newest?.Clone();
        List<PreviousImage?> previous = await FindPreviousAsync(folder);
        ulong since = previous.Exists(image => image is not null) ? job.Series.Base.Id : 0;
        ManifestWriter writer = new(folder.Files, job.Meter, manifest,
            new() { Follows = folder.Catalog.Follows, Snapshot = held.Id, Base = since }, job.Context.CheckpointNanos);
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
        // Before the manifest, since the restore of a site takes one that no catalog lists.
        await RequireSnapshotsAsync(held.Id, since);
        RepoFileName file = await writer.FinishAsync();

        // New damage may have hit older backups, too.
        if (!Equals(known, folder.Newest)) { folder.State.Verifying = new VerifyCursor(); }
        // Backups that were never accepted must not push others out of retention.
        foreach (CatalogEntry attempt in folder.Catalog.Backups.Where(one => one.Manifest.Turn > folder.AcceptedTurn))
        {
            CatalogExpiry.Hide(attempt, job.NowMillis);
        }
        CatalogEntry entry = CatalogEntries.Append(folder.Catalog, file, manifest);
        (entry.UploadedBytes, entry.Full) = (writer.UploadedBytes, since == 0);
        return entry;
    }

    /// <returns>For each member the backup to build on, or null.</returns>
    private async ReactorTask<List<PreviousImage?>> FindPreviousAsync(OwnFolder folder)
    {
        SeriesFolder source = folder.Name;
        CatalogEntry? entry = folder.Newest;
        PackCopies? copies = null;
        if (entry is null && await FindInheritedAsync() is ({ } head, { } last))
        {
            SeriesFiles packs = await SeriesFiles.ListAsync(repo.Repo, head.Folder, RepoFileKind.Pack);
            source = head.Folder;
            entry = last;
            _inherited = head.Catalog;
            copies = new PackCopies(folder.Files, source, packs);
        }
        BackupManifest? manifest = null;
        if (entry is { Differs: false } && job.Series.Base is not null)
        {
            try { manifest = await repo.Repo.ManifestAsync(source, CatalogEntries.FileOf(entry)); }
            catch (DamageException) { DamagedRanges.Add(entry, 0, 0, ClusterLimits.MaxImageBytes); }
        }
        return _members.ConvertAll(member => member.Changes is not null
            && SavedImage.Of(repo.Repo, source, manifest, member.Record.Member) is { } old
            && old.Record.Ancestors.Equals(member.Record.Ancestors) // a flatten ends the use of their keys
                ? new PreviousImage(old, entry!, member.Changes, StaleMillis)
                {
                    Reported = _standbys.Damage,
                    Copies = copies,
                }
                : null);
    }

    /// <returns>Null unless the base of an heir still equals the last backup of the former primary.</returns>
    private async ReactorTask<(SeriesHead Head, CatalogEntry Entry)?> FindInheritedAsync()
    {
        if (!MirrorRules.HasInheritedBase(job.Series) || SeriesFolder.Parse(job.Series.Mirror.Inherited) is not { } old)
        {
            return null;
        }
        SeriesHead head = await SeriesHead.ReadAsync(repo.Repo, old);
        return head.Listed.Find(one => $"{CatalogEntries.FileOf(one)}" == job.Series.Mirror.InheritedManifest)
            is { } entry ? (head, entry) : null;
    }

    /// <summary>Throws if a removal or a recovery may have changed what was read.</summary>
    /// <param name="since">The base that was used; 0 = none.</param>
    private async ReactorTask RequireSnapshotsAsync(ulong held, ulong since)
    {
        await job.StepAsync(new JobStepRequest());
        if (!job.Series.Waiting.Any(one => one.Id == held) || (since != 0 && job.Series.Base?.Id != since))
        {
            throw SnapshotLost();
        }
    }

    /// <summary>Looks for standbys and for a second primary. The last backup of a demoted series names its heir.
    /// </summary>
    private async ReactorTask NoteSitesAsync(OwnFolder folder, JobDone done)
    {
        (SeriesState state, BackupCatalog catalog) = (folder.State, folder.Catalog);
        (catalog.Inherited, catalog.Heir, state.Split) = (job.Series.Mirror?.Inherited ?? "", ByteString.Empty, "");
        state.Standbys.Clear();
        if (!IsMirrored) { return; }
        LineageView sites = await LineageView.ReadAsync(repo.Repo, folder.Name.Lineage, uint.MaxValue);
        (state.Split, state.HighestEra) = (sites.DescribeRivalOf(folder.Name, catalog.BeganMs), sites.HighestEra);
        state.Standbys.AddRange(sites.Markers.Sites.Where(site => site.Cluster != catalog.Cluster)
            .Select(site => _standbys.Describe(site, job.State, catalog.BeganMs, state.BackupMs)));
        if (job.Series.Role != SeriesRole.Demoting) { return; }
        (catalog.Heir, state.Heir) = (job.Series.Mirror!.Heir, job.Series.Mirror.Heir);
        state.Facts = 0;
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
