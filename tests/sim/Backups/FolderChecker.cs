using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>Checks the folder of one series at each change. The head's backups have all their files, are called
/// damaged only if they are, and vanish only by retention or removal.</summary>
internal sealed class FolderChecker(RepoScenario scenario, Site site, SeriesFolder folder)
{
    private readonly SimStore _store = scenario.Store;
    private readonly BackupDecoder _decoder =
        new(scenario.Access, scenario.Options, scenario.Store.Written.GetValueOrDefault);
    private readonly HashSet<string> _needed = []; // looked up only
    private RepoFileName? _head;
    private BackupCatalog _catalog = new();

    /// <summary>By their turns.</summary>
    public SortedDictionary<ulong, KnownBackup> Backups { get; } = [];

    public List<CatalogEntry> Listed => [.. _catalog.Backups.Where(entry => entry.HiddenMs == 0)];

    /// <summary>True if its series has a reason to begin another folder.</summary>
    public bool MayEnd { get; set; }

    /// <summary>True from the loss of a head until a later catalog is accepted. An older one counts meanwhile.
    /// </summary>
    public bool HasLostHead { get; private set; }

    public bool IsDamaged(KnownBackup backup) => backup.Files.Exists(_store.Damaged.ContainsKey);

    public KnownBackup Find(string manifest) => Backups.GetValueOrDefault(RepoFileName.Parse(manifest)!.Value.Turn)
        ?? throw new SimFailure($"the monitors have accepted {manifest}, which no head has listed");

    /// <summary>True if the head is newer than the catalog that a series knows.</summary>
    public bool IsAheadOf(SeriesState state) => state.Catalog != $"{_head}";

    /// <summary>Reads a backup from the files as they are now.</summary>
    /// <param name="isExcused">Tells the damaged files that count as whole.</param>
    /// <exception cref="DamageException">It cannot be read.</exception>
    public void Restore(KnownBackup backup, Func<string, bool> isExcused)
    {
        string head = $"{folder.Path}/{_head}";
        // Files that are as they were written have been decoded before.
        if (backup.Files.Append(head).All(path => BytesOf(path) == _store.Written[path])) { return; }
        BackupDecoder now = new(scenario.Access, scenario.Options, BytesOf);
        CatalogEntry entry = now.CatalogAt(head).Backups.Single(one => Backups[one.Manifest.Turn] == backup);
        now.Read(folder, entry).Contents.RequireEqual(backup.Contents, backup.Path);

        byte[]? BytesOf(string path) =>
            isExcused(path) ? _store.Written[path] : _store.Files.GetValueOrDefault(path).Bytes;
    }

    public void OnChanged(string path, RepoFileName file)
    {
        if (file == _head && _store.Damaged.ContainsKey(path))
        {
            (MayEnd, HasLostHead) = (true, HasLostHead || _store.Lost.ContainsKey(path));
        }
        if (file.Kind == RepoFileKind.Catalog) { FindHead(); }
        else if (_needed.Contains(path)) { RequireFile(path); }
    }

    public void OnAccepted(SeriesState state)
    {
        if (_store.Lost.ContainsKey($"{folder.Path}/{state.Catalog}")) { return; }
        Require(state.Catalog == $"{_head}", $"the monitors have accepted {state.Catalog}, which is not the head");
        HasLostHead = false;
        if (state.Manifest.Length > 0) { Find(state.Manifest.Split('/')[^1]).IsAccepted = true; }
    }

    /// <summary>Requires that each backup holds one moment of the round that took its snapshots.</summary>
    public void CheckContents()
    {
        foreach (KnownBackup backup in Backups.Values)
        {
            string name = Contents.FirstName(backup.Manifest.Name.Split('/')[1]);
            (long from, long to) = site.Watch.Rounds[(backup.Contents.Keys.First(), backup.Manifest.TakenMs)];
            site.Guests.Single(one => one.Name == name).Ledger.RequireMoment(backup.Contents, from, to, backup.Path);
        }
    }

    /// <summary>Requires, after a verification, that the head marks each backup that cannot be read.</summary>
    public void CheckReports(SeriesState state)
    {
        BackupDecoder now = new(scenario.Access, scenario.Options, path => _store.Files.GetValueOrDefault(path).Bytes);
        foreach (CatalogEntry entry in Listed.Where(one => IsDamaged(Backups[one.Manifest.Turn])))
        {
            try { _ = now.Read(folder, entry); }
            catch (DamageException damage)
            {
                Require(entry.Damaged.Count > 0 && state.Damage.Length > 0, $"not reported: {damage.Message}");
                Require(entry.Name != state.Backup, $"the newest backup is not whole: {damage.Message}");
            }
        }
    }

    /// <returns>Null if the folder has only its listed backups, and two catalogs.</returns>
    public string? FindGarbage() => Listed.Count < _catalog.Backups.Count ? "hidden backups are left"
        : _store.Under(folder.Path).FirstOrDefault(path => !_needed.Contains(path)
            && path != $"{folder.Path}/{_head}" && path != $"{folder.Path}/{_catalog.Follows}");

    private void FindHead()
    {
        SeriesFiles files = new();
        foreach (StoreEntry entry in _store.List(folder.Path, RepoFileName.PrefixOf(RepoFileKind.Catalog)))
        {
            files.Add(RepoFileName.Parse(entry.Name)!.Value, 0, entry.ModifiedMillis);
        }
        if (files.Head == _head) { return; }
        _head = files.Head;
        _catalog = _head is { } head ? _decoder.CatalogAt(folder.PathOf(head)) : new();
        _needed.Clear();
        foreach (CatalogEntry entry in _catalog.Backups) { Check(entry); }
        CheckRetention();
    }

    private void Check(CatalogEntry entry)
    {
        if (!Backups.TryGetValue(entry.Manifest.Turn, out KnownBackup? backup))
        {
            try { backup = Backups[entry.Manifest.Turn] = _decoder.Read(folder, entry); }
            catch (DamageException damage) { throw new SimFailure($"a backup lacks a file: {damage.Message}"); }
            long granted = site.Watch.TimeOf(entry.Manifest.Turn);
            string? lost = backup.Files.Find(path => _store.Lost.GetValueOrDefault(path, long.MaxValue) < granted);
            Require(lost is null, $"a new backup builds on the lost file {lost}");
        }
        foreach (string path in backup.Files.Where(_needed.Add)) { RequireFile(path); }
        if (entry.HiddenMs != 0) { backup.HiddenMillis = Math.Min(backup.HiddenMillis, entry.HiddenMs); }
        if (entry.Differs) { CheckContents(); }
        Require(!entry.Differs, $"{entry.Name} is falsely said to differ");
        Require(entry.Damaged.Count == 0 || IsDamaged(backup) || HasLostHead, $"false damage in {entry.Name}");
    }

    private void CheckRetention()
    {
        List<CatalogEntry> listed = Listed;
        foreach ((ulong turn, KnownBackup backup) in Backups)
        {
            if (!backup.IsAccepted || backup.MayVanish || listed.Exists(one => one.Manifest.Turn == turn)) { continue; }
            int newer = listed.Count(one => one.Manifest.Turn > turn && (one.Damaged.Count == 0 || IsDamaged(backup)));
            backup.MayVanish = newer >= scenario.Rules.Keep.Last;
            Require(backup.MayVanish || HasLostHead, $"the accepted {backup.Path} has vanished");
        }
    }

    private void RequireFile(string path)
    {
        if (_store.Files.ContainsKey(path) || _store.Lost.ContainsKey(path)) { return; }
        Require(HasLostHead, $"a backup lacks a file: {path}");
    }

    private void Require(bool holds, string complaint)
    {
        if (!holds) { throw new SimFailure($"{complaint}; the head is {folder}/{_head}"); }
    }
}
