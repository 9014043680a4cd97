using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Backups;

/// <summary><c>fastblock backup ls</c>: the contents of a repository.</summary>
internal static class BackupListCommand
{
    private sealed record Summary(string Name, bool IsGroup, string[] Images, string Id, int Backups,
        CatalogEntry? Latest, string Volume, string State);

    public static Command Create()
    {
        ManualCommand list = new("ls", "List the series in a repository, or the backups of one image, group or series.",
            "fastblock backup ls", "fastblock backup ls vol/vm1 --repo ./nas.repo")
        { BackupCommand.Filter, RepoArguments.Repo, RepoArguments.Series };
        list.Aliases.Add("list");
        return list.Does(parsed =>
        {
            bool isOfOne = RepoArguments.SeriesOf(parsed) is not null
                || BackupCommand.FilterOf(parsed).Contains('/', StringComparison.Ordinal);
            return RepoSession.Run(parsed,
                (repo, _) => isOfOne ? BackupsAsync(repo, parsed) : SeriesAsync(repo, parsed));
        });
    }

    private static async ReactorTask<ExitCode> SeriesAsync(Repository repo, ParseResult parsed)
    {
        List<Summary> all = [];
        VolumeFates fates = await VolumeFates.ReadAsync(repo);
        await FoundSeries.VisitAsync(repo, parsed, one => all.Add(new Summary(one.Name, one.Head.Catalog.Group,
            [.. one.Head.Catalog.Images], one.Id, one.Head.Listed.Count, one.Head.Listed.LastOrDefault(),
            fates.Of(one.Head), one.State)));
        CommandOutput.PrintList(parsed.GetValue(CommonOptions.Json),
            all.OrderBy(one => one.Name, StringComparer.Ordinal).ThenBy(one => one.Latest?.TakenMs), (json, one) =>
            {
                json.WriteString("name", one.Name);
                json.WriteString("kind", one.IsGroup ? "group" : "image");
                CommandOutput.WriteStrings(json, "images", one.Images);
                json.WriteString("series", one.Id);
                json.WriteNumber("backups", one.Backups);
                json.WriteString("volume", one.Volume);
                WriteFields(json, one.Latest ?? new CatalogEntry(), one.State);
            }, new TextTable("NAME", "KIND", "SERIES", ">BACKUPS", "LATEST", ">SIZE", "VOLUME", "STATE"), one =>
            [
                one.Name, one.IsGroup ? "group" : "image", one.Id, $"{one.Backups}", one.Latest?.Name ?? "-",
                SizeText.Format(one.Latest?.SizeBytes ?? 0), one.Volume.Length > 0 ? one.Volume : "-", one.State,
            ]);
        return ExitCode.Ok;
    }

    private static async ReactorTask<ExitCode> BackupsAsync(Repository repo, ParseResult parsed)
    {
        List<(FoundSeries Series, CatalogEntry Entry, string State)> all = [];
        await FoundSeries.VisitAsync(repo, parsed, one =>
        {
            all.AddRange(one.Head.Listed
                .Select(entry => (one, entry, one.Damage is null ? FoundSeries.StateOf(entry) : "may be incomplete")));
            Notice.Tell(one.Doubt);
        });
        CommandOutput.PrintList(parsed.GetValue(CommonOptions.Json),
            all.OrderBy(one => one.Entry.TakenMs), (json, one) =>
        {
            json.WriteString("name", one.Series.Name);
            json.WriteString("series", one.Series.Id);
            WriteFields(json, one.Entry, one.State);
        }, new TextTable("BACKUP", "SERIES", ">SIZE", ">UPLOADED", "STATE"), one =>
        [
            $"{one.Series.Name}@{one.Entry.Name}", one.Series.Id, SizeText.Format(one.Entry.SizeBytes),
            SizeText.Format(one.Entry.UploadedBytes), one.State,
        ]);
        return ExitCode.Ok;
    }

    private static void WriteFields(Utf8JsonWriter json, CatalogEntry entry, string state)
    {
        json.WriteString("backup", entry.Name);
        json.WriteNumber("taken_ms", entry.TakenMs);
        json.WriteNumber("size_bytes", entry.SizeBytes);
        json.WriteNumber("uploaded_bytes", entry.UploadedBytes);
        json.WriteBoolean("full", entry.Full);
        json.WriteString("state", state);
    }
}
