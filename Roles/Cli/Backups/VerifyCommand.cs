using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Backups;

/// <summary><c>fastblock backup verify</c>. It writes only pins: the worker of a series records the findings.</summary>
internal sealed class VerifyCommand(Repository repo, ParseResult parsed, ClusterSession? cluster)
{
    /// <summary>Most files, and most faults, that are named.</summary>
    private const int MaxNamed = 10_000;

    private readonly WorkMeter _meter = new(repo.Reactor) { BytesPerSecond = CopyOptions.RateOf(parsed) };
    private readonly HashSet<string> _told = [];
    private readonly List<Fault> _faults = [];
    private BackupVerifier? _verifier;
    private long _readBytes, _backups, _damaged;

    private sealed record Fault(string Series, string Name, string Backup, string Text, DamagedRange? Range = null);

    public static Command Create() => new ManualCommand("verify",
        "Read all data of backups, and name the damaged ones. Exits with code 1 if there are any.",
        "fastblock backup verify", "fastblock backup verify vol/vm1 --repo ./nas.repo")
        .With([BackupCommand.Filter], RepoArguments.Repo, RepoArguments.Series, CopyOptions.Rate,
            CopyOptions.NoProgress)
        .Does(parsed => RepoSession.Run(parsed,
            (repo, cluster) => new VerifyCommand(repo, parsed, cluster).RunAsync()));

    private async ReactorTask<ExitCode> RunAsync()
    {
        (List<(SeriesFolder, bool IsIndexed)> folders, long totalBytes) = ([], 0);
        if (await RepoIdentity.FindDamageAsync(repo) is { } lost) { _faults.Add(new Fault("", "", "", lost)); }
        await FoundSeries.VisitAsync(repo, parsed, one => folders.Add((one.Head.Folder, one.IsIndexed)));
        foreach ((SeriesFolder folder, _) in ProgressLine.IsWanted(parsed) ? folders : [])
        {
            totalBytes += (await SeriesFiles.ListAsync(repo, folder, RepoFileKind.Pack)).TotalBytes;
        }
        using (new TimedProgress(parsed, repo.Reactor, totalBytes,
            () => _readBytes + (_verifier?.DownloadedBytes ?? 0)))
        {
            foreach ((SeriesFolder folder, bool isIndexed) in folders)
            {
                // Backups of the first listing may have expired by now.
                if (await FoundSeries.ReadSettledAsync(repo, folder) is not { } series) { continue; }
                await CheckAsync(series with { IsIndexed = isIndexed });
            }
        }
        if (_backups == 0 && _faults.Count == 0)
        {
            throw new OperatorException(ExitCode.NotFound, $"{repo.Store.Location} has no backup to verify");
        }
        Print();
        return _faults.Count == 0 ? ExitCode.Ok : throw new OperatorException(ExitCode.Failed,
            $"{repo.Store.Location} has damage: " + (cluster is null
                ? "give --repo the repository's name instead of its file, so that the cluster learns of it"
                : _damaged == 0 ? "the backups that 'fastblock backup ls' shows are intact: restore them by their names"
                : "'fastblock backup restore --skip-damaged' saves the rest of a damaged backup"));
    }

    private async ReactorTask CheckAsync(FoundSeries series)
    {
        List<CatalogEntry> entries = series.Head.Listed;
        bool wasSound = !series.HasUnlisted && series.Damage is null && entries.TrueForAll(CatalogEntries.IsSound);
        BackupPin pin = new(repo, series.Head.Folder, entries,
            _ => TellOnce("backups cannot be pinned, so one that expires meanwhile will seem damaged"));
        pin.Start();
        _verifier = new(repo, series.Head.Folder, _meter) { OnDamage = damage => TellOnce(damage.Message) };
        try
        {
            await _verifier.OpenAsync(entries);
            await _verifier.CheckAllAsync();
        }
        finally { await pin.EndAsync(); }
        _faults.AddRange(FaultsOf(series, _verifier).Take(MaxNamed - _faults.Count));
        int damaged = entries.Count(entry => !CatalogEntries.IsSound(entry));
        (_backups, _damaged) = (_backups + entries.Count, _damaged + damaged);
        (_readBytes, _verifier) = (_readBytes + _verifier.DownloadedBytes, null);
        if (cluster is null || (damaged == 0 && wasSound)) { return; }
        Notice.Tell(await DamageReport.SendAsync(cluster, series.Head.Folder));
    }

    private static IEnumerable<Fault> FaultsOf(FoundSeries series, BackupVerifier verifier)
    {
        if (series.Damage is { } damage) { yield return new(series.Id, series.Name, "", damage); }
        if (series.HasUnlisted) { yield return new(series.Id, series.Name, "", FoundSeries.Unlisted); }
        foreach (CatalogEntry entry in series.Head.Listed)
        {
            if (entry.Differs)
            {
                yield return new(series.Id, series.Name, entry.Name, "it may differ from its snapshot");
            }
            foreach (DamagedRange range in entry.Damaged)
            {
                yield return verifier.ManifestOf(entry)?.Images.FirstOrDefault(one => one.Member == range.Member)
                    is { } image
                    ? new(series.Id, $"{image.Pool}/{image.Name}", entry.Name,
                        $"damage within {SizeText.Format(range.Length)} at byte {range.Offset}", range)
                    : new(series.Id, series.Name, entry.Name, "its manifest is damaged");
            }
        }
    }

    private void TellOnce(string text) => Notice.Tell(_told.Count < MaxNamed && _told.Add(text) ? text : null);

    private void Print() => CommandOutput.PrintObject(parsed.GetValue(CommonOptions.Json), json =>
    {
        json.WriteNumber("backups", _backups);
        json.WriteNumber("damaged_backups", _damaged);
        json.WriteNumber("read_bytes", _readBytes);
        json.WriteStartArray("faults");
        foreach (Fault fault in _faults)
        {
            json.WriteStartObject();
            json.WriteString("name", fault.Name);
            json.WriteString("series", fault.Series);
            json.WriteString("backup", fault.Backup);
            json.WriteString("text", fault.Text);
            json.WriteNumber("offset_bytes", fault.Range?.Offset ?? 0);
            json.WriteNumber("length_bytes", fault.Range?.Length ?? 0);
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }, string.Concat(_faults.Select(one => one.Series.Length == 0 ? $"{one.Text}\n"
            : $"{one.Name}@{one.Backup}".TrimEnd('@') + $" (series {one.Series}): {one.Text}\n"))
        + $"backups: {_backups - _damaged} intact, {_damaged} damaged; {SizeText.Format(_readBytes)} read");
}
