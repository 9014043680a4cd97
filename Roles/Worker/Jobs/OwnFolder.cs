using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Worker.Writing;

namespace Fastblock.Roles.Worker.Jobs;

/// <summary>The folder of a primary series during one job: its listing, and the catalog that the job is making.
/// docs/design/backups.md, "One backup" says why this needs no lock.</summary>
internal sealed class OwnFolder
{
    /// <summary>Packs that all jobs together may upload while they fill others.</summary>
    private const int SpareUploads = 4;

    private readonly Job _job;
    private readonly Repository _repo;
    private readonly SeriesHead _head;

    /// <summary>The start of the listing, by both clocks. The monotonic one may stand still with a virtual machine, and
    /// the wall clock may be set back.</summary>
    private readonly (long Nanos, long Millis) _listed;

    private OwnFolder(Job job, Repository repo, SeriesHead head, SeriesFiles listing, (long, long) listed)
    {
        (_job, _repo, _head, _listed, State) = (job, repo, head, listed, job.State.Clone());
        Catalog = new(head.Catalog) { Cluster = UuidBytes.ToBytes(job.Cluster), Follows = job.State.Catalog };
        State.CheckedMove = job.RepoMove;
        Files = new NewFiles(repo, head.Folder, job.Turn, listing,
            () => SpareUploads / (int)Math.Max(1, job.Context.Counters.Running));
    }

    public NewFiles Files { get; }

    public BackupCatalog Catalog { get; }

    /// <summary>The state that the job will report.</summary>
    public SeriesState State { get; }

    public SeriesFolder Name => _head.Folder;

    public ulong AcceptedTurn => RepoFileName.Parse(Catalog.Follows)?.Turn ?? 0;

    /// <summary>The backup that <see cref="State"/> names; null = none, or it was removed.</summary>
    public CatalogEntry? Newest => RepoFileName.Parse(State.Manifest) is { } file
        ? Catalog.Backups.FirstOrDefault(entry => CatalogEntries.FileOf(entry) == file) : null;

    /// <summary>Reads the series' folder, or begins a new one if there is none to build on.</summary>
    public static async ReactorTask<OwnFolder> OpenAsync(Job job, Repository repo)
    {
        ((long, long) began, string why) = ((repo.Reactor.NowNanos, job.NowMillis), "");
        if (SeriesFolder.Parse(job.Series.Folder) is { } name)
        {
            SeriesFiles listing = await SeriesFiles.ListAsync(repo, name);
            SeriesHead head = await SeriesHead.ReadAsync(repo, name, listing.Head);
            if (WhyNotOwn(job, head) is not { } fault)
            {
                OwnFolder own = new(job, repo, head, listing, began);
                if (job.HasMoved) { await own.MarkMissingAsync(); }
                return own;
            }
            await RepoIdentity.RequireAsync(repo, writes: true); // another disk may be mounted since the last probe
            why = $"series {name.IdText} cannot be continued: {fault}";
            // A new folder costs a full backup, so damage has to be seen twice. Without a plan, none would follow.
            if (job.Order is { Rules: null, Kind: not JobKind.Backup } ? !head.IsRemoved
                : head.Damage is not null && job.Series.Trouble.Length == 0)
            {
                throw new OperatorException(ExitCode.Failed, $"{why}; the next backup begins a new series");
            }
        }
        SeriesFolder next = new(job.Series.Lineage == 0 ? repo.Options.Draw() : job.Series.Lineage, job.Series.Era,
            SeriesFolder.SiteOf(job.Cluster), repo.Options.Draw());
        await job.StepAsync(new() { Folder = next.ToStep(why) });
        if (why.Length > 0) { job.Context.Log.Warn($"a new series of backups begins for {job.Order.Name}: {why}"); }
        return new OwnFolder(job, repo, new SeriesHead(next, null, new BackupCatalog()), new SeriesFiles(), began);
    }

    /// <summary>Runs a job that only hides and deletes backups.</summary>
    public static async ReactorTask TidyAsync(Job job, Repository repo) =>
        await (await OpenAsync(job, repo)).CommitAsync(new JobDone(), mustSweep: true);

    /// <summary>Finds the newest checkpoint whose files no accepted job can have deleted.</summary>
    public async ReactorTask<BackupManifest?> CheckpointAsync()
    {
        List<RepoFileName> files = [.. Files.Listing.OfKind(RepoFileKind.Checkpoint)
            .OrderBy(file => file.Turn).ThenBy(Files.Listing.ModifiedMillisOf)];
        if (files is not [.., RepoFileName last] || last.Turn <= AcceptedTurn) { return null; }
        try
        {
            BackupManifest saved = await _repo.ManifestAsync(Name, last);
            return saved.Checkpoint.Follows == Catalog.Follows ? saved : null;
        }
        catch (DamageException) { return null; }
    }

    /// <summary>True if jobs that were cut off have left packs which no later one can use.</summary>
    public async ReactorTask<bool> HasOrphansAsync(BackupManifest? checkpoint)
    {
        HashSet<RepoFileName> used = [];
        try
        {
            if (checkpoint is not null) { await Garbage.MarkAsync(_repo, Name, checkpoint, used); }
        }
        catch (DamageException) { return true; }
        return Files.Listing.OfKind(RepoFileKind.Pack)
            .Exists(pack => pack.Turn > AcceptedTurn && pack.Turn < _job.Turn && !used.Contains(pack));
    }

    /// <summary>Ends the job with a catalog that adds no backup. Only such a catalog lets it delete the files of
    /// earlier turns: their worker may be merely frozen, and still write its own.</summary>
    public async ReactorTask DropLeftoversAsync()
    {
        if (Catalog.Name.Length == 0) { (Catalog.Name, Catalog.Group) = (_job.Order.Name, _job.Series.Group != 0); }
        await CommitAsync(new JobDone(), mustSweep: true);
        _job.Context.Log.Info($"the {_job} has deleted the files of interrupted attempts, and begins again");
    }

    /// <summary>Applies removals and retention, writes the catalog, and ends the job. Only then is anything deleted.
    /// </summary>
    public async ReactorTask CommitAsync(JobDone done, bool mustSweep)
    {
        done.State = State;
        done.Removed.AddRange(_job.Series.Removals);
        if (Catalog.Name.Length == 0)
        {
            State.Verifying = null;
            await _job.FinishAsync(done);
            return;
        }
        if (Files.UploadedBytes == 0) { await ReadStoreClockAsync(); }
        long pinsEndedMillis = Expire();
        Catalog.VerifiedMs = State.VerifiedMs;
        await SeriesIndex.AddAsync(_repo, Name, (_head with { Catalog = Catalog }).Names.Except(_head.Names));
        SeriesHead head = new(Name, await Files.WriteAsync(RepoFileKind.Catalog, Catalog), Catalog);

        bool prunesEarly = Sabotage.Is(SabotageKind.PruneWithoutTurn);
        SeriesFiles listing = prunesEarly ? await SeriesFiles.ListAsync(_repo, Name) : Files.Listing;
        Garbage garbage = await Garbage.FindAsync(_repo, head, listing, pinsEndedMillis,
            mustSweep || _job.State.Warning.Length > 0 || HasLeftovers(listing));
        if (prunesEarly) { await DeleteAsync(garbage); }
        SeriesSummary.Write(State, head, listing, garbage);
        // A verification names the damaged backups, so that the operator can remove them.
        if (garbage.Obstacle is not null && _job.State.Warning.Length == 0 && _job.Order.Kind != JobKind.Verify)
        {
            State.Verifying = new VerifyCursor();
        }
        if (_job.Series.Role == SeriesRole.Demoting && done.Snapshot != 0)
        {
            State.Manifest = $"{Name}/{State.Manifest}";
        }
        await _job.FinishAsync(done);
        _job.Context.Counters.UploadedBytes += Files.UploadedBytes;
        await DeleteAsync(garbage);
    }

    /// <returns>Null if the head is the accepted catalog, or that of a later job of this cluster.</returns>
    private static string? WhyNotOwn(Job job, SeriesHead head)
    {
        string accepted = job.State.Catalog;
        return head.IsRemoved ? "it was removed"
            : head.Damage is { } damage ? damage.Message
            : (head.File?.ToString() ?? "") == accepted || Sabotage.Is(SabotageKind.ForeignHeadAdopted) ? null
            : head.File is not { } file || file.Turn < RepoFileName.Parse(accepted)?.Turn ? "its newest catalog is gone"
            : file.Turn >= job.Turn || head.Catalog.Follows != accepted ? "a copy of this cluster has written to it"
            : null;
    }

    private async ReactorTask MarkMissingAsync()
    {
        if (Sabotage.Is(SabotageKind.MovedRepositoryTrusted)) { return; }
        MissingFiles missing = new(_repo, Name, Files.Listing);
        foreach (CatalogEntry entry in Catalog.Backups.Where(one => one.HiddenMs == 0))
        {
            _job.Meter.Advance(0);
            await missing.MarkAsync(entry);
        }
    }

    /// <summary>True if failed jobs, or checkpoints, have left files.</summary>
    private bool HasLeftovers(SeriesFiles listing)
    {
        ulong accepted = AcceptedTurn;
        return listing.Sorted(file => file.Kind == RepoFileKind.Checkpoint
            || (file.Turn > accepted && file.Turn != _job.Turn)).Count > 0;
    }

    /// <summary>Writes a pin that keeps no backup, since only a write tells the store's clock.</summary>
    private async ReactorTask ReadStoreClockAsync()
    {
        string path = Name.PathOf(Files.NewName(RepoFileKind.Pin));
        await _repo.Store.PutAsync(path, []);
        try { await _repo.Store.DeleteAsync(path); }
        catch (StoreException) { } // the next job deletes it
    }

    /// <returns>The time before which pins have ended; 0 while the clocks are in doubt.</returns>
    private long Expire()
    {
        (long now, long grace, long before) = (_job.NowMillis, _repo.Options.GraceMillis, 0);
        foreach (CatalogEntry entry in Catalog.Backups.Where(one => _job.Series.Removals.Contains(one.Manifest.Turn)))
        {
            CatalogExpiry.Hide(entry, now);
        }
        if (Newest is not { HiddenMs: 0 }) { (State.Manifest, State.Backup) = ("", ""); }
        (Catalog.Rules, State.Warning) = (_job.Order.Rules, WhyNoRetention());
        if (State.Warning.Length == 0)
        {
            if (Catalog.Rules?.Keep is { } rule && _job.Order.Kind != JobKind.Verify)
            {
                CatalogExpiry.Retain(Catalog.Backups.Where(IsSettled), rule, now);
            }
            foreach (CatalogEntry entry in Catalog.Backups) { entry.HiddenMs = Math.Min(entry.HiddenMs, now); }
            long age = (_repo.Reactor.NowNanos - _listed.Nanos) / Units.NanosPerMilli;
            before = Math.Min(_listed.Millis, now - age) - grace;
            CatalogExpiry.Drop(Catalog, Files.Listing, before, RepoFileName.Parse(_job.State.Manifest));
        }
        // Frequent backups delete in passing, so they get time for it.
        State.TidyMs = State.Warning.Length == 0 && Catalog.Backups.All(entry => entry.HiddenMs == 0) ? 0
            : now + grace + Math.Min(Catalog.Rules?.EveryMs ?? 0, grace);
        return before;
    }

    /// <summary>False for a backup of a failed job that is newer than the base, which it must not expire.</summary>
    private bool IsSettled(CatalogEntry entry) =>
        entry.Manifest.Turn <= (RepoFileName.Parse(State.Manifest)?.Turn ?? AcceptedTurn);

    private string WhyNoRetention()
    {
        (long mons, long store) = (_job.MonSkewMillis, _repo.Store.ClockSkewMillis);
        long spread = Math.Max(0, Math.Max(mons, store)) - Math.Min(0, Math.Min(mons, store));
        return spread < _job.Context.MaxSkewMillis ? "" : "no backup expires, since the clocks of the leading monitor, "
            + $"the worker on {_job.Context.Host} and the repository differ by {spread / 60_000} minutes: set them";
    }

    private async ReactorTask DeleteAsync(Garbage garbage)
    {
        StoreException? failure;
        try { failure = await garbage.DeleteAsync(_repo, Name); }
        catch (StoreException error) { failure = error; }
        if (failure is not null) { _job.Context.Log.Info($"the {_job} leaves old files for later: {failure.Message}"); }
    }
}
