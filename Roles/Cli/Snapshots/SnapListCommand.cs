using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using static Fastblock.Roles.Cli.Images.SnapshotText;

namespace Fastblock.Roles.Cli.Snapshots;

/// <summary><c>fastblock snap ls</c> and <c>fastblock group snap ls</c>.</summary>
internal static class SnapListCommand
{
    /// <summary>Time for each shard's figures. The list is needed most when OSDs are in trouble.</summary>
    private const long UsageNanos = 2 * Units.NanosPerSecond;

    public static Command OfImage() => Create(new ManualCommand("ls",
        "List the snapshots of an image, with the room that each holds (one copy).", "fastblock snap ls vol/demo")
    { Aliases = { "du" } }, ImageCommand.SpecArgument(), ImageSpec.Parse, ListImageAsync);

    public static Command OfGroup() => Create(new ManualCommand("ls", "List the snapshots of a group.",
        "fastblock group snap ls vol/db"), SnapSession.GroupArgument(), SnapSession.ParseGroup, ListGroupAsync);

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

    private static ManualCommand Create(ManualCommand list, Argument<string> name, Func<string, ImageSpec> parse,
        Func<SnapSession, ImageSpec, ReactorTask> run)
    {
        list.Aliases.Add("list");
        list.Arguments.Add(name);
        return list.Does(parsed =>
        {
            ImageSpec spec = parse(parsed.GetRequiredValue(name));
            return SnapSession.Run(parsed, session => run(session, spec));
        });
    }

    private static async ReactorTask ListImageAsync(SnapSession session, ImageSpec spec)
    {
        await GroupNames.RefuseAsImageAsync(session.Cluster, spec);
        (PoolInfo pool, ImageInfo image) = ImageShowCommands.Find(session.Cluster, session.Map, spec);
        IList<SnapshotStatus> all = await session.ListAsync(new SnapshotListRequest { Image = image.Id.Value });
        ulong[] ids = [.. all.Select(one => one.Record.Id)];
        long[] bytes = new long[ids.Length];
        if (ids.Length > 0)
        {
            _ = await ImageShowCommands.AskUsageAsync(session.Cluster, pool, image.Id,
                usage => AddUsage(ids, bytes, usage), UsageNanos);
        }
        CommandOutput.PrintList(session.Json, Enumerable.Range(0, ids.Length), (json, i) =>
        {
            WriteFields(json, all[i]);
            json.WriteNumber("size_bytes", all[i].Record.SizeBytes);
            json.WriteNumber("used_bytes", bytes[i]);
            json.WriteBoolean("of_group", all[i].Record.Group != 0);
        }, new TextTable(">ID", "NAME", ">SIZE", ">USED", "TAKEN", "NOTES"), i =>
        [
            $"{ids[i]}", all[i].Record.Name, SizeText.Format(all[i].Record.SizeBytes), SizeText.Format(bytes[i]),
            ImageShowCommands.Time(all[i].Record.CreatedMs), Notes(all[i], all[i].Record.Group != 0 ? "group" : null),
        ]);
    }

    private static async ReactorTask ListGroupAsync(SnapSession session, ImageSpec spec)
    {
        (_, ulong group) = await session.FindAsync(spec, isGroup: true, "--read");
        IList<SnapshotStatus> all = await session.ListAsync(new SnapshotListRequest { Group = group });
        CommandOutput.PrintList(session.Json, all.GroupBy(one => one.Record.Id, (_, parts) => parts.ToArray()),
            (json, parts) =>
            {
                WriteFields(json, Join(parts));
                json.WriteBoolean("complete", parts.Length == parts[0].Record.Members);
                CommandOutput.WriteStrings(json, "images",
                    parts.Select(one => session.Map.FullName(new ImageId(one.Record.Image))));
            }, new TextTable(">ID", "NAME", ">IMAGES", "TAKEN", "NOTES"), parts =>
            [
                $"{parts[0].Record.Id}", parts[0].Record.Name, $"{parts.Length}",
                ImageShowCommands.Time(parts[0].Record.CreatedMs),
                Notes(Join(parts), parts.Length < parts[0].Record.Members ? "incomplete" : null),
            ]);
    }

    /// <summary>Returns the state of a group's snapshot: each note of any part.</summary>
    private static SnapshotStatus Join(SnapshotStatus[] parts) => new()
    {
        Record = parts.MaxBy(one => one.Record.LockedUntilMs)!.Record,
        Locked = parts.Any(one => one.Locked),
        Open = parts.Any(one => one.Open),
        UnsafeBase = parts.Any(one => one.UnsafeBase),
    };
}
