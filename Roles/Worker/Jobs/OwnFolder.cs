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
/// docs/design/backups.md, "One backup" says why this needs no lock.
///
/// A catalog lists the backups that are kept. Its name has the turn of the job that wrote it, and only the one with the
/// highest turn counts: the head. The monitors store the name of the last catalog that they have accepted, and each
/// catalog names the accepted one that it follows.
///
/// Invariants: a job writes at most one catalog, since the turn could not order two. It deletes the files of other jobs
/// only after the monitors have accepted that catalog.</summary>
internal sealed class OwnFolder
{
    /// <summary>Packs that all jobs together may upload while they fill others.</summary>
    private const int SpareUploads = 4;

    private readonly Job _job;
    private readonly Repository _repo;
    private readonly SeriesHead _head;
    private readonly ListingTime _listed;
    private bool _hasCommitted;

    /// <summary>The start of the listing, by both clocks. The monotonic one may stand still with a virtual machine, and
    /// the wall clock may be set back.</summary>
    private readonly record struct ListingTime(long Nanos, long Millis);

    private OwnFolder(Job job, Repository repo, SeriesHead head, SeriesFiles listing, ListingTime listed)
    {
        _job = job;
        _repo = repo;
        _head = head;
        _listed = listed;
        Catalog = new(head.Catalog) { Cluster = UuidBytes.ToBytes(job.Cluster), Follows = job.State.Catalog };
        State = job.State.Clone();
        State.CheckedMove = job.RepoMove;
        Files = new NewFiles(repo, head.Folder, job.Turn, listing,
            () => SpareUploads / (int)Math.Max(1, job.Context.Counters.Running));
    }

    public NewFiles Files { get; }

    /// <summary>The catalog that the job will write. It begins as a copy of the head.</summary>
    public BackupCatalog Catalog { get; }

    /// <summary>The state that the job will report.</summary>
    public SeriesState State { get; }

    public SeriesFolder Name => _head.Folder;

    /// <summary>The turn of the last catalog that the monitors have accepted; 0 = none.</summary>
    public ulong AcceptedTurn => RepoFileName.Parse(Catalog.Follows)?.Turn ?? 0;

    /// <summary>The backup that <see cref="State"/> names; null = none, or it was removed.</summary>
    public CatalogEntry? Newest => RepoFileName.Parse(State.Manifest) is { } file
        ? Catalog.Backups.FirstOrDefault(entry => CatalogEntries.FileOf(entry) == file) : null;

    /// <summary>Opens the folder in which the job works. There are three outcomes:
    ///
    /// 1. The series goes on in its folder, if this cluster has written the head (<see cref="WhyNotOwn"/>).
    /// 2. The job fails, if the head is of no use, but it is too early to give the folder up
    ///    (<see cref="MayGiveUp"/>).
    /// 3. Otherwise the series begins an empty folder, as it does in its first job. Its next backup is then full. The
    ///    old folder stays in the repository until the operator removes it.</summary>
    public static async ReactorTask<OwnFolder> OpenAsync(Job job, Repository repo)
    {
        ListingTime began = new(repo.Reactor.NowNanos, job.NowMillis);
        if (SeriesFolder.Parse(job.Series.Folder) is not { } name)
        {
            return await BeginFolderAsync(job, repo, began, why: "");
        }
        SeriesFiles listing = await SeriesFiles.ListAsync(repo, name);
        SeriesHead head = await SeriesHead.ReadAsync(repo, name, listing.Head);
        if (WhyNotOwn(job, head) is not { } fault)
        {
            OwnFolder own = new(job, repo, head, listing, began);
            // The copy of a repository to its new place may have stopped early.
            if (job.HasMoved) { await own.MarkMissingAsync(); }
            return own;
        }

        // The folder also looks lost if another disk was mounted there since the last probe. This throws in that case.
        await RepoIdentity.RequireAsync(repo, writes: true);
        string why = $"series {name.IdText} cannot be continued: {fault}";
        if (!MayGiveUp(job, head))
        {
            throw new OperatorException(ExitCode.Failed, $"{why}; the next backup begins a new series");
        }
        return await BeginFolderAsync(job, repo, began, why);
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
        if (Catalog.Name.Length == 0)
        {
            // The folder has no catalog yet, and the commit writes none without a name.
            Catalog.Name = _job.Order.Name;
            Catalog.Group = _job.Series.Group != 0;
        }
        await CommitAsync(new JobDone(), mustSweep: true);
        _job.Context.Log.Info($"the {_job} has deleted the files of interrupted attempts, and begins again");
    }

    /// <summary>Applies removals and retention, writes the catalog, and ends the job. Only then is anything deleted.
    /// </summary>
    /// <param name="mustSweep">False if unneeded packs may stay until there are more of them.</param>
    public async ReactorTask CommitAsync(JobDone done, bool mustSweep)
    {
        Invariant.Require(!_hasCommitted);
        _hasCommitted = true;
        done.State = State;
        done.Removed.AddRange(_job.Series.Removals);
        if (Catalog.Name.Length == 0)
        {
            // The folder never had a backup, so there is nothing to list, delete or verify.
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
        bool hadWarning = _job.State.Warning.Length > 0;
        bool sweeps = mustSweep || hadWarning || HasLeftovers(listing);
        Garbage garbage = await Garbage.FindAsync(_repo, head, listing, pinsEndedMillis, sweeps);
        if (prunesEarly) { await DeleteAsync(garbage); }
        SeriesSummary.Write(State, head, listing, garbage);
        // Damage keeps the garbage from being found. A verification names the damaged backups, so that the operator
        // can remove them.
        if (garbage.Obstacle is not null && !hadWarning && _job.Order.Kind != JobKind.Verify)
        {
            State.Verifying = new VerifyCursor();
        }
        // This backup makes the series a standby, and a standby names its manifest together with the folder.
        if (_job.Series.Role == SeriesRole.Demoting && done.Snapshot != 0)
        {
            State.Manifest = $"{Name}/{State.Manifest}";
        }

        await _job.FinishAsync(done); // throws unless the monitors accept the catalog
        _job.Context.Counters.UploadedBytes += Files.UploadedBytes;
        await DeleteAsync(garbage);
    }

    /// <returns>The reason why the job cannot build on the head; null if it can.</returns>
    private static string? WhyNotOwn(Job job, SeriesHead head)
    {
        if (head.IsRemoved) { return "it was removed"; }
        if (head.Damage is { } damage) { return damage.Message; }
        string accepted = job.State.Catalog; // empty in a folder that has none yet
        if ((head.File?.ToString() ?? "") == accepted) { return null; }
        if (Sabotage.Is(SabotageKind.ForeignHeadAdopted)) { return null; }
        if (head.File is not { } file || file.Turn < RepoFileName.Parse(accepted)?.Turn)
        {
            return "its newest catalog is gone";
        }
        // An earlier job may have written its catalog, and ended before the monitors accepted it. Any other catalog
        // comes from a restored or copied cluster, which repeats the turns of this one.
        bool isOfEarlierJob = file.Turn < job.Turn && head.Catalog.Follows == accepted;
        return isOfEarlierJob ? null : "a copy of this cluster has written to it";
    }

    /// <summary>True if this job may leave a folder whose head is of no use, and begin a new one.</summary>
    private static bool MayGiveUp(Job job, SeriesHead head)
    {
        // Without a plan, a verification or a clean-up would leave the series with an empty folder that no backup
        // fills. So it gives up only a folder that the operator has removed.
        bool backupFollows = job.Order.Rules is not null || job.Order.Kind is JobKind.Backup;
        if (!backupFollows) { return head.IsRemoved; }

        // A new folder costs a full backup, so damage must be seen twice. The first job fails, and the next one finds
        // that failure in the series' record. It does not check what the failure was.
        bool isFirstDamage = head.Damage is not null && job.Series.Trouble.Length == 0;
        return !isFirstDamage;
    }

    /// <summary>Draws the name of a new folder, and has the monitors record it before any file is written there.
    /// </summary>
    /// <param name="why">The reason why the folder before it is given up; empty = the series has none.</param>
    private static async ReactorTask<OwnFolder> BeginFolderAsync(Job job, Repository repo, ListingTime began,
        string why)
    {
        // All folders of a volume share its lineage, which is drawn for the first one.
        ulong lineage = job.Series.Lineage == 0 ? repo.Options.Draw() : job.Series.Lineage;
        SeriesFolder next = new(lineage, job.Series.Era, SeriesFolder.SiteOf(job.Cluster), repo.Options.Draw());
        await job.StepAsync(new() { Folder = next.ToStep(why) });
        if (why.Length > 0) { job.Context.Log.Warn($"a new series of backups begins for {job.Order.Name}: {why}"); }
        return new OwnFolder(job, repo, new SeriesHead(next, null, new BackupCatalog()), new SeriesFiles(), began);
    }

    /// <summary>Marks the listed backups as damaged where the listing lacks their files.</summary>
    private async ReactorTask MarkMissingAsync()
    {
        if (Sabotage.Is(SabotageKind.MovedRepositoryTrusted)) { return; }
        MissingFiles missing = new(_repo, Name, Files.Listing);
        foreach (CatalogEntry entry in Catalog.Backups.Where(one => one.HiddenMs == 0))
        {
            _job.Meter.Advance(0); // throws if the job was stopped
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

    /// <summary>Hides the backups that the operator has removed. Unless the clocks are in doubt, it also applies the
    /// retention, and drops the hidden backups that no reader pins.</summary>
    /// <returns>The time before which pins have ended; 0 while the clocks are in doubt.</returns>
    private long Expire()
    {
        long now = _job.NowMillis;
        foreach (CatalogEntry entry in Catalog.Backups.Where(one => _job.Series.Removals.Contains(one.Manifest.Turn)))
        {
            CatalogExpiry.Hide(entry, now);
        }
        if (Newest is not { HiddenMs: 0 })
        {
            // The next backup has nothing to build on.
            State.Manifest = "";
            State.Backup = "";
        }
        Catalog.Rules = _job.Order.Rules;
        State.Warning = WhyNoRetention();
        bool clocksAgree = State.Warning.Length == 0;
        long pinsEndedMillis = clocksAgree ? RetainAndDrop(now) : 0;

        // Hidden backups need a later job to delete them. Frequent backups do that in passing, so the clean-up waits
        // for one more of them.
        bool isTidy = clocksAgree && Catalog.Backups.All(entry => entry.HiddenMs == 0);
        long grace = _repo.Options.GraceMillis;
        State.TidyMs = isTidy ? 0 : now + grace + Math.Min(Catalog.Rules?.EveryMs ?? 0, grace);
        return pinsEndedMillis;
    }

    /// <returns>The time before which pins have ended.</returns>
    private long RetainAndDrop(long now)
    {
        if (Catalog.Rules?.Keep is { } rule && _job.Order.Kind != JobKind.Verify)
        {
            CatalogExpiry.Retain(Catalog.Backups.Where(IsSettled), rule, now);
        }
        // The grace time of a backup whose time of hiding lies in the future begins now.
        foreach (CatalogEntry entry in Catalog.Backups) { entry.HiddenMs = Math.Min(entry.HiddenMs, now); }

        // The listing lacks the pins that were written since it began, so the grace time counts back from then. Of the
        // two clocks, the one that gives the earlier time is the safe one.
        long listingAge = (_repo.Reactor.NowNanos - _listed.Nanos) / Units.NanosPerMilli;
        long pinsEndedMillis = Math.Min(_listed.Millis, now - listingAge) - _repo.Options.GraceMillis;
        CatalogExpiry.Drop(Catalog, Files.Listing, pinsEndedMillis, RepoFileName.Parse(_job.State.Manifest));
        return pinsEndedMillis;
    }

    /// <summary>False for the backup of a failed job that is newer than the base. The retention leaves it out, since it
    /// must not make the base expire.</summary>
    private bool IsSettled(CatalogEntry entry) =>
        entry.Manifest.Turn <= (RepoFileName.Parse(State.Manifest)?.Turn ?? AcceptedTurn);

    /// <returns>Empty if the clocks agree.</returns>
    private string WhyNoRetention()
    {
        // Both are differences from the worker's clock, which therefore stands at 0.
        long mons = _job.MonSkewMillis;
        long store = _repo.Store.ClockSkewMillis;
        long spread = Math.Max(0, Math.Max(mons, store)) - Math.Min(0, Math.Min(mons, store));
        if (spread < _job.Context.MaxSkewMillis) { return ""; }
        return "no backup expires, since the clocks of the leading monitor, "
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
