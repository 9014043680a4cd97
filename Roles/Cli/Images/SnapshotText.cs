using System;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Images;

/// <summary>Prints snapshots, alone and in lists.</summary>
internal static class SnapshotText
{
    /// <summary><c>fastblock image info POOL/IMAGE@SNAP</c>.</summary>
    public static async ReactorTask<ExitCode> ShowAsync(ClusterSession session, ImageSpec spec)
    {
        ImageInfo image = (await ImageShowCommands.FindAsync(session, spec.Live)).Image;
        ControlReply reply = await session.Snapshots.FindAsync(image.Id, spec.Snapshot!);
        ClusterSession.Require(reply, "image info");
        SnapshotStatus status = reply.SnapshotListResult.Snapshots[0];
        SnapshotRecord one = status.Record;
        ParentNames parents = await ParentNames.AskAsync(session, [image]);
        CommandOutput.PrintObject(session.Json, json =>
        {
            json.WriteString("image", spec.Live.ToString());
            WriteFields(json, status);
            json.WriteNumber("size_bytes", one.SizeBytes);
            json.WriteNumber("sector_bytes", image.SectorBytes);
            json.WriteBoolean("of_group", one.Group != 0);
            json.WriteBoolean("encrypted", image.Encryption is not null);
            parents.Write(json, image.AncestorsOf(one.Id));
        }, $"""
            snapshot '{spec}':
                id:          {one.Id}
                size:        {SizeText.Format(one.SizeBytes)} ({one.SizeBytes} bytes)
                encrypted:   {(image.Encryption is null ? "no" : "yes")}
                parent:      {parents.TextOf(image.AncestorsOf(one.Id))}
                taken:       {ImageShowCommands.Time(one.CreatedMs)}{(one.Creator is "" ? "" : $" by {one.Creator}")}
                notes:       {Notes(status, one.Group != 0 ? "group" : null)}
            """ + string.Concat(LabelText.Lines(status.Labels, "\n    label:       ")));
        return ExitCode.Ok;
    }

    public static void WriteFields(Utf8JsonWriter json, SnapshotStatus status)
    {
        json.WriteNumber("id", status.Record.Id);
        json.WriteString("name", status.Record.Name);
        json.WriteNumber("created_ms", status.Record.CreatedMs);
        json.WriteString("created_by", status.Record.Creator);
        json.WriteBoolean("scheduled", status.Record.Schedule != 0);
        json.WriteBoolean("held", status.Record.HeldBy != 0);
        json.WriteBoolean("locked", status.Locked);
        json.WriteNumber("locked_until_ms", status.Record.LockedUntilMs);
        json.WriteBoolean("open", status.Open);
        json.WriteBoolean("before_recovery", status.UnsafeBase);
        json.WriteBoolean("needs_trust", NeedsTrust(status));
        LabelText.Write(json, status.Labels);
    }

    public static string Notes(SnapshotStatus status, params string?[] first)
    {
        string?[] notes =
        [
            .. first, status.Record.Schedule != 0 ? "scheduled" : null, status.Open ? "open" : null,
            status.Record.HeldBy != 0 ? "held by backups" : null,
            status.UnsafeBase ? "before a recovery" : null,
            status.UnsafeBase && !NeedsTrust(status) ? "trusted" : null,
            status.Locked ? $"locked until {ImageShowCommands.Time(status.Record.LockedUntilMs)}" : null,
        ];
        return string.Join(", ", notes.Where(note => note is not null).DefaultIfEmpty("-"));
    }

    /// <summary>Monitors of the previous release report no mark, so the label is looked for, too.</summary>
    private static bool NeedsTrust(SnapshotStatus status) =>
        status.MarkedAt != 0 || (status.UnsafeBase && !status.Labels.ContainsKey(RecoveryMark.Label));

    /// <summary>Adds the bytes under each stamp to the newest snapshot up to it.</summary>
    /// <param name="ids">Ascending.</param>
    internal static void AddUsage(ulong[] ids, long[] bytes, ImageUsageResult usage)
    {
        foreach (StampUsage kept in usage.Kept)
        {
            int found = Array.BinarySearch(ids, kept.Stamp), at = found >= 0 ? found : ~found - 1;
            if (at >= 0) { bytes[at] += kept.Bytes; }
        }
    }
}
