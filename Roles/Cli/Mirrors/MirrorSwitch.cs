using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Mirrors;

/// <summary><c>fastblock mirror demote</c>, <c>promote</c> and <c>rejoin</c>.</summary>
internal static class MirrorSwitch
{
    public const string FailingAdvice = "mend what 'fastblock mirror ls' says there; the next backup here tells of it";

    public static async ReactorTask DemoteAsync(MirrorRun mirror, string? to)
    {
        SeriesStatus series = await mirror.FindAsync();
        MirrorRecord settings = MirrorOptions.SettingsOf(mirror.Parsed, mirror.Name, series.Record.Mirror);
        SiteName heir = await mirror.WithRepoAsync(series.Repo,
            repo => new MirrorSources(mirror, repo).FindHeirAsync(series.Record, to));
        if (series.Record.Role is SeriesRole.Primary
            && series.Record.State.Standbys.Any(site => site.Cluster == heir.Cluster && site.Trouble.Length > 0))
        {
            throw new OperatorException(ExitCode.WrongState,
                $"'{mirror.Name}' was not demoted, since its standby at site '{heir.Name}' fails: {FailingAdvice}");
        }
        settings.Heir = heir.Cluster;
        series = await mirror.Admin.DemoteAsync(series.Record.Id, settings);
        mirror.Aftermath = $"'{mirror.Name}' stays demoted, and workers go on trying: repeat the command, or take "
            + "it back with 'fastblock mirror promote --force'";
        series = await new MirrorWait(mirror).UntilAsync(series, one => one.Role is not SeriesRole.Demoting);
        mirror.Aftermath = "";
        if (series.Record.Role is not SeriesRole.Standby)
        {
            throw new OperatorException(ExitCode.WrongState, $"another command has taken '{mirror.Name}' back");
        }
        mirror.Print($"'{mirror.Name}' demoted; run 'fastblock mirror promote' at site '{heir.Name}'", json =>
        {
            json.WriteString("to", heir.Name);
            json.WriteString("to_cluster", MirrorSources.IdOf(heir));
            json.WriteString("backup", series.Record.State.Backup);
        });
    }

    public static async ReactorTask PromoteAsync(MirrorRun mirror, bool force)
    {
        SeriesStatus series = await mirror.FindAsync();
        if (!force) { await AwaitLastBackupAsync(mirror, series); }
        SeriesRecord? before = await mirror.Admin.PromoteAsync(series.Record.Id, force);
        List<string> unfinished = await mirror.WarnOfUnfinishedAsync(before?.Members.Select(one => one.Image) ?? []);
        long point = before is null || MirrorRules.IsUntouched(before)
            || before.Members.Any(member => MirrorRules.HasOwnState(before, member)) ? 0 : before.State.ProtectedMs;
        bool isForced = before is not null && !MirrorRules.IsHeir(before, mirror.Map.Cluster!);
        if ((await mirror.Admin.FindAsync(series.Record.Id)).Rules is not { } rules)
        {
            Console.Error.WriteLine($"fastblock: '{mirror.Name}' has no backup plan, so no other site can follow it: "
                + "see 'fastblock backup plan add'");
        }
        else if (before?.State.Rules is { } former && !former.Equals(rules))
        {
            Console.Error.WriteLine($"fastblock: the plan of '{mirror.Name}' at this site differs from the former "
                + "primary's: see 'fastblock backup plan ls'");
        }
        mirror.Print(before is null ? $"'{mirror.Name}' is the primary already"
            : !isForced ? $"'{mirror.Name}' promoted; no write was lost"
            : $"'{mirror.Name}' promoted{(point == 0 ? "" : $", with the state of {WallTime.Format(point)}")}; keep "
                + "its guests at the other site stopped, and run 'fastblock mirror rejoin' there", json =>
        {
            json.WriteBoolean("changed", before is not null);
            json.WriteBoolean("forced", isForced);
            json.WriteNumber("recovery_point_ms", point);
            CommandOutput.WriteStrings(json, "unfinished", unfinished);
        });
    }

    public static async ReactorTask RejoinAsync(MirrorRun mirror)
    {
        SeriesStatus found = await mirror.FindAsync();
        SeriesRecord series = found.Record;
        if (series.Role is SeriesRole.Promoting)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"'{mirror.Name}' is being promoted or removed: repeat that command first");
        }
        MirrorRecord settings = MirrorOptions.SettingsOf(mirror.Parsed, mirror.Name, series.Mirror);
        SeriesHead? rival =
            await mirror.WithRepoAsync(found.Repo, repo => new MirrorSources(mirror, repo).FindRivalAsync(series));
        SeriesFolder folder = rival?.Folder
            ?? (series.Role is SeriesRole.Standby ? SeriesFolder.Parse(series.Folder) : null)
            ?? throw new OperatorException(ExitCode.WrongState, $"repository '{found.Repo}' has no backup of "
                + $"'{mirror.Name}' from another primary: wait for its first one after the promotion");
        string name = string.Create(CultureInfo.InvariantCulture, $"split-{DateTime.UtcNow:yyyyMMdd-HHmmss}");
        _ = await mirror.Admin.RejoinAsync(series.Id, folder.ToStep(), settings, name);
        await TryAnnounceAsync(mirror, found, settings.Site);
        string? kept = series.Role is SeriesRole.Primary
            || (MirrorRules.IsAtBase(series) && series.Folder != $"{folder}") ? name : null;
        mirror.Print($"'{mirror.Name}' follows series {folder.IdText}"
            + (kept is null ? "" : $"; snapshot '{kept}' has its former state"), json =>
        {
            json.WriteString("series", folder.IdText);
            json.WriteString("snapshot", kept);
        });
    }

    /// <summary>Does not leave the marker to the worker: until it is there, the other site could rejoin this one, and
    /// no primary would be left.</summary>
    private static async ReactorTask TryAnnounceAsync(MirrorRun mirror, SeriesStatus series, string site)
    {
        try
        {
            _ = await mirror.WithRepoAsync(series.Repo, async repo =>
            {
                LineageView sites = await LineageView.ReadAsync(repo, series.Record.Lineage);
                await sites.Markers.SetAsync(mirror.Cluster, sites.MarkerOf(mirror.Cluster, site));
                return true;
            });
        }
        catch (OperatorException error)
        {
            Console.Error.WriteLine($"fastblock: other sites still take this one for a primary: {error.Message}");
        }
    }

    /// <summary>Lets cycles run until one finds a demotion. The last one begins after --timeout.</summary>
    private static async ReactorTask AwaitLastBackupAsync(MirrorRun mirror, SeriesStatus series)
    {
        (MirrorWait wait, Reactor reactor) = (new(mirror), mirror.Copy.Reactor);
        long deadline = reactor.NowNanos + mirror.Copy.Calls.TimeoutNanos;
        for (bool isLast = false; series.Record.Role is SeriesRole.Standby && !isLast;)
        {
            // Even an heir looks once more: the other site may have undone its demotion since the last cycle.
            isLast = reactor.NowNanos >= deadline;
            series = await mirror.Admin.HurryAsync(series.Record.Id);
            ulong turn = series.Record.Turn;
            mirror.Aftermath = "nothing was promoted; --force goes on from the last complete backup";
            series = await wait.UntilAsync(series, one => one.Accepted > turn || one.Role is not SeriesRole.Standby);
            mirror.Aftermath = "";
            if (series.Record.State is not { Heir.IsEmpty: true, Split: "" }) { break; }
            wait.Tell("no 'fastblock mirror demote' has ended at the primary");
            if (!isLast) { await reactor.Delay(Units.NanosPerSecond); }
        }
    }
}
