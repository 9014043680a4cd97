using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using System.Text.Json;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Backups;

/// <summary><c>fastblock backup status</c>: the monitors' view of each series. It reads no repository.</summary>
internal static class BackupStatusCommand
{
    public static Command Create()
    {
        ManualCommand status = new("status", "Show each volume's last complete backup, or why it lacks one.",
            "fastblock backup status", "fastblock backup status vol/vm1") { BackupCommand.Filter };
        return status.Does(parsed => ClusterSession.Run(parsed, async session =>
        {
            string name = BackupCommand.FilterOf(parsed);
            List<SeriesStatus> all = await BackupQueries.SeriesAsync(session, new() { Name = name });
            if (all.Count == 0)
            {
                Notice.Tell($"{(name.Length == 0 ? "nothing is" : $"'{name}' is not")} backed up "
                    + "yet: see 'fastblock backup plan'");
            }
            all.AddRange(await UnprotectedImages.ListAsync(session, name, all));
            CommandOutput.PrintList(session.Json,
                all.Where(one => one.Record.Role is SeriesRole.Primary or SeriesRole.Demoting)
                .OrderBy(one => one.Name, StringComparer.Ordinal), WriteFields,
                new TextTable("NAME", "REPO", "PROTECTED AS OF", ">BACKUPS", ">STORED", "STATE"), one =>
                [
                    one.Name, one.Repo.Length == 0 ? "-" : one.Repo,
                    ProtectedMillisOf(one) is > 0 and long millis ? WallTime.Format(millis) : "-",
                    $"{one.Record.State.Backups}", SizeText.Format(one.Record.State.StoredBytes), StateOf(one),
                ]);
            return ExitCode.Ok;
        }));
    }

    public static void WriteFields(Utf8JsonWriter json, SeriesStatus one)
    {
        SeriesState state = one.Record.State;
        json.WriteString("name", one.Name);
        json.WriteString("kind", one.Record.Group == 0 ? "image" : "group");
        json.WriteString("repo", one.Repo);
        json.WriteString("series", SeriesFolder.Parse(one.Record.Folder)?.IdText ?? "");
        json.WriteString("backup", state.Backup);
        json.WriteNumber("protected_ms", ProtectedMillisOf(one));
        json.WriteNumber("every_ms", one.Rules?.EveryMs ?? 0);
        json.WriteNumber("verified_ms", state.VerifiedMs);
        json.WriteNumber("backups", state.Backups);
        json.WriteNumber("uploaded_bytes", state.UploadedBytes);
        json.WriteNumber("stored_bytes", state.StoredBytes);
        json.WriteNumber("undeleted_bytes", state.UndeletedBytes);
        json.WriteString("running", JobOf(one));
        json.WriteString("host", one.Host);
        json.WriteNumber("done_bytes", one.Progress?.DoneBytes ?? 0);
        json.WriteNumber("total_bytes", one.Progress?.TotalBytes ?? 0);
        json.WriteNumber("left_seconds", one.Progress?.LeftSeconds ?? 0);
        json.WriteBoolean("slowed", one.Progress is { Slowed: true });
        foreach ((string field, string text) in FaultsOf(one)) { json.WriteString(field, text); }
    }

    /// <returns>0 if no backup is known to be there.</returns>
    public static long ProtectedMillisOf(SeriesStatus one) =>
        one.Unchecked || one.Record.State.Backup.Length == 0 ? 0 : one.Record.State.ProtectedMs;

    public static (string Field, string Text)[] FaultsOf(SeriesStatus one) =>
    [
        ("late", one.Late), ("trouble", one.Record.Trouble), ("damage", one.Record.State.Damage),
        ("differs", one.Record.State.Differs), ("warning", one.Record.State.Warning), ("split", one.Record.State.Split),
        ("unchecked", one.Unchecked ? "the repository has moved, and a worker has to look for the files" : ""),
        ("unverified", one.Unverified),
    ];

    private static string JobOf(SeriesStatus one) => one.Running switch
    {
        JobKind.None => "",
        JobKind.Backup => "backup",
        JobKind.Verify => "verification",
        JobKind.Tidy => "cleanup",
        _ => "job",
    };

    private static string StateOf(SeriesStatus one)
    {
        if (one.Repo.Length == 0) { return "not backed up"; }
        List<string> parts = [.. FaultsOf(one).Where(fault => fault.Text.Length > 0
            && (fault.Field == "late" || !one.Late.Contains(fault.Text, StringComparison.Ordinal)))
            .Select(fault => $"{fault.Field}: {fault.Text}")];
        if (one.Running is not JobKind.None)
        {
            parts.Insert(0, $"{JobOf(one)} running" + (one.Progress is not { TotalBytes: > 0 } job ? ""
                : $", {SizeText.Format(job.DoneBytes)} of about {SizeText.Format(job.TotalBytes)}"
                    + (job.LeftSeconds == 0 ? "" : $", {ProgressLine.LeftText(job.LeftSeconds)}")));
            if (one.Progress is { Slowed: true }) { parts.Insert(1, "slowed, since the worker's host is busy"); }
        }
        else if (one.Record.Waiting.Count > 0 || one is { Rules: not null, Record.State.Backup: "" })
        {
            parts.Add("queued");
        }
        if (one.Record.State.UndeletedBytes is > 0 and long stuck)
        {
            parts.Add($"the repository refuses to delete {SizeText.Format(stuck)}");
        }
        if (one.Rules is null) { parts.Add(one.Grouped ? "backed up with its group" : "no plan"); }
        return string.Join("; ", parts.DefaultIfEmpty("ok"));
    }
}
