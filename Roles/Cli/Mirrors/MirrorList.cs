using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Mirrors;

/// <summary><c>fastblock mirror ls</c>.</summary>
internal static class MirrorList
{
    public static bool IsMirrored(SeriesStatus series) =>
        series.Record is { Role: not SeriesRole.Primary } or { Mirror: not null } or { State.Standbys.Count: > 0 };

    public static async ReactorTask<ExitCode> ShowAsync(ClusterSession session, string name)
    {
        ClusterMap map = await session.MapAsync();
        List<SeriesStatus> all = await BackupQueries.SeriesAsync(session, new() { Name = name });
        CommandOutput.PrintList(session.Json, all.Where(IsMirrored), (json, one) =>
        {
            (SeriesRecord series, SeriesState state) = (one.Record, one.Record.State);
            json.WriteString("name", one.Name);
            json.WriteString("role", MirrorRules.NameOf(series.Role));
            json.WriteString("repo", one.Repo);
            json.WriteString("series", SeriesFolder.Parse(series.Folder)?.IdText);
            json.WriteString("site", series.Mirror?.Site);
            json.WriteString("backup", state.Backup);
            json.WriteNumber("recovery_point_ms", PointOf(series));
            json.WriteNumber("transferred_bytes", state.UploadedBytes);
            json.WriteBoolean("handed_over", MirrorRules.IsHeir(series, map.Cluster!));
            json.WriteString("late", LateOf(one));
            json.WriteString("trouble", series.Trouble);
            json.WriteString("split", state.Split);
            CommandOutput.WriteStrings(json, "standbys", StandbysOf(series).Select(site => site.Name));
        }, new TextTable("VOLUME", "ROLE", "REPO", "RECOVERY POINT", "STATE"), one =>
        [
            one.Name, MirrorRules.NameOf(one.Record.Role), one.Repo,
            PointOf(one.Record) is > 0 and long point ? WallTime.Format(point) : "-",
            StateOf(one, map.Cluster!),
        ]);
        return ExitCode.Ok;
    }

    private static List<SiteName> StandbysOf(SeriesRecord series) =>
        series.Role is SeriesRole.Primary ? [.. series.State.Standbys] : [];

    /// <summary>A site that writes backups has the point of its best standby; 0 = none is known.</summary>
    private static long PointOf(SeriesRecord series) => series.Role is SeriesRole.Primary or SeriesRole.Demoting
        ? series.State.Standbys.Max(site => (long?)site.AppliedMs) ?? 0 : series.State.ProtectedMs;

    private static string LateOf(SeriesStatus status) =>
        status.Late.Length > 0 ? status.Late : StandbyText.DescribeLate(status.Record);

    private static string DescribeStandbys(List<SiteName> sites)
    {
        if (sites.Count == 0) { return "no standby is known"; }
        return sites.TrueForAll(site => site is { AppliedMs: > 0, Trouble: "" })
            ? $"ok, followed by {string.Join(", ", sites.Select(site => site.Name))}"
            : string.Join("; ", sites.Select(StandbyText.Describe));
    }

    private static string StateOf(SeriesStatus status, ClusterInfo cluster) => status.Record switch
    {
        { Role: SeriesRole.Promoting } => "stopped by 'mirror promote' or 'mirror rm'",
        { State.Split: [_, ..] split } => $"split: {split}",
        { Trouble: [_, ..] trouble } => $"failing: {trouble}",
        { } series when MirrorRules.IsHeir(series, cluster) => "ready for 'mirror promote'",
        _ when LateOf(status) is [_, ..] late => $"late: {late}",
        _ when status.Progress is { TotalBytes: > 0 } job =>
            $"copying, {SizeText.Format(job.DoneBytes)} of {SizeText.Format(job.TotalBytes)}",
        { Role: SeriesRole.Demoting } => "waiting for the last backup",
        { State.ProtectedMs: 0 } => "waiting for the first backup",
        { State.Heir.IsEmpty: false } => "waiting for the new primary",
        { Role: SeriesRole.Primary } series => DescribeStandbys(StandbysOf(series)),
        _ => "ok",
    };
}
