using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>Restores what 'backup status' calls protected, at each commit of a site and each change of the store. The
/// result must be the volume as of the time that is shown. Damage is excused only if it is newer than the start of the
/// last verification, and, for a status without a fault, if no accepted job has read it.</summary>
internal sealed class ProtectionChecker(RepoScenario scenario, Site site)
{
    private readonly SimStore _store = scenario.Store;
    private readonly List<(KnownBackup Backup, long Millis)> _claims = [];

    /// <summary>What the last check of each series has seen; looked up only.</summary>
    private readonly Dictionary<ulong, (SeriesState State, string Trouble, long Losses)> _checked = [];

    /// <summary>The time at which an accepted job has read a damaged file; looked up only.</summary>
    private readonly Dictionary<string, long> _readAt = [];

    public int Claims => _claims.Count;

    public void OnChanged(SeriesRecord old, SeriesRecord series)
    {
        if (series.Accepted == old.Accepted || series.Accepted == 0 || series.Role is SeriesRole.Standby) { return; }
        long granted = site.Watch.TimeOf(series.Accepted);
        long began = series.State.Verifying?.BeganMs ?? 0;
        if (series.Job is JobKind.Verify)
        {
            _ = scenario.VerificationStarts.TryAdd(began == 0 ? series.State.VerifiedMs : began, granted);
        }
        foreach (WorkerNode worker in site.Workers)
        {
            foreach ((string path, long at) in worker.DamageRead(old.Worker, series.Folder))
            {
                if (at >= granted) { _readAt[path] = at; }
            }
        }
    }

    public void Look()
    {
        foreach (SeriesRecord series in site.Watch.Series.Values)
        {
            if (series.Role is not (SeriesRole.Primary or SeriesRole.Demoting)) { continue; }
            (SeriesState, string, long) now = (series.State, series.Trouble, _store.Losses);
            if (_checked.GetValueOrDefault(series.Id).Equals(now)) { continue; }
            _checked[series.Id] = now;
            bool hasMoved = site.Watch.Store.Backups.Repos[series.Repo].Moved != series.State.CheckedMove;
            Check(new SeriesStatus { Record = series, Unchecked = hasMoved });
        }
    }

    /// <summary>Requires that each backup was the volume's state at the times that were shown for it.</summary>
    public void CheckContents()
    {
        foreach ((KnownBackup backup, long millis) in _claims)
        {
            // The monitors cut a time that lies ahead of their clock.
            (string, long) snapshot = (backup.Contents.Keys.First(), millis);
            if (!site.Watch.Rounds.TryGetValue(snapshot, out (long From, long To) round)) { continue; }
            string name = Contents.FirstName(backup.Manifest.Name.Split('/')[1]);
            site.Guests.Single(one => one.Name == name).Ledger
                .RequireMoment(backup.Contents, round.From, round.To, $"what is protected as of {millis}");
        }
    }

    private void Check(SeriesStatus status)
    {
        if (BackupStatusCommand.ProtectedMillisOf(status) is not (> 0 and long millis)) { return; }
        SeriesRecord series = status.Record;
        FolderChecker folder = scenario.FolderOf(series.Folder);
        // The scenario has taken the repository, or the monitors, back in time.
        if (folder.HasLostHead || (folder.MayEnd && folder.IsAheadOf(series.State))) { return; }
        KnownBackup backup = series.State.NeedsRepair
            ? folder.Backups.Values.Last(one => one.Manifest.TakenMs == millis) : scenario.NewestOf(series)!;
        if (_claims.LastOrDefault() != (backup, millis)) { _claims.Add((backup, millis)); }
        if (backup.MayVanish) { return; }
        if (!folder.Listed.Exists(entry => folder.Backups[entry.Manifest.Turn] == backup))
        {
            throw new SimFailure($"{backup.Path} is called protected, but is not listed");
        }
        bool isOk = BackupStatusCommand.FaultsOf(status).All(fault => fault.Text.Length == 0);
        long verified = scenario.VerificationStarts.GetValueOrDefault(series.State.VerifiedMs);
        try { folder.Restore(backup, IsExcused); }
        catch (DamageException damage)
        {
            throw new SimFailure($"{backup.Path} is called protected, but does not restore: {damage.Message}");
        }

        bool IsExcused(string path) => _store.Damaged.TryGetValue(path, out long at) && at >= verified
            && !(isOk && _readAt.GetValueOrDefault(path, -1) >= at);
    }
}
