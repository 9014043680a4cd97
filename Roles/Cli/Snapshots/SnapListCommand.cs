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

    private static readonly Option<bool> All = new("--all", "-a")
    {
        Description = "Also removed snapshots that stay for clones.",
    };

    public static Command OfImage() => Create(new ManualCommand("ls",
        "List the snapshots of an image, with the room that each holds (one copy).", "fastblock snap ls vol/demo")
    { Aliases = { "du" }, Options = { All } }, ImageCommand.SpecArgument(), ImageSpec.Parse,
        (session, spec, parsed) => ListImageAsync(session, spec, parsed.GetValue(All)));

    public static Command OfGroup() => Create(new ManualCommand("ls", "List the snapshots of a group.",
        "fastblock group snap ls vol/db"), SnapSession.GroupArgument(), SnapSession.ParseGroup,
        (session, spec, _) => ListGroupAsync(session, spec));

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
        Func<SnapSession, ImageSpec, ParseResult, ReactorTask> run)
    {
        list.Aliases.Add("list");
        list.Arguments.Add(name);
        return list.Does(parsed =>
        {
            ImageSpec spec = parse(parsed.GetRequiredValue(name));
            return SnapSession.Run(parsed, session => run(session, spec, parsed));
        });
    }

    private static async ReactorTask ListImageAsync(SnapSession session, ImageSpec spec, bool withRemoved)
    {
        await GroupNames.RefuseAsImageAsync(session.Cluster, spec);
        (PoolInfo pool, ImageInfo image) = ImageShowCommands.Find(session.Cluster, session.Map, spec);
        IList<SnapshotStatus> all = await session.ListAsync(new SnapshotListRequest { Image = image.Id.Value });
        all = [.. all.Concat(image.Snapshots.Hidden.Select(id => new SnapshotStatus { Record = new() { Id = id } }))
            .OrderBy(one => one.Record.Id)];
        ulong[] ids = [.. all.Select(one => one.Record.Id)];
        long[] bytes = new long[ids.Length];
        if (ids.Length > 0)
        {
            _ = await ImageShowCommands.AskUsageAsync(session.Cluster, pool, image.Id,
                usage => AddUsage(ids, bytes, usage), UsageNanos);
        }
        IEnumerable<int> shown = Enumerable.Range(0, ids.Length).Where(i => withRemoved || !IsRemoved(i));
        CommandOutput.PrintList(session.Json, shown, (json, i) =>
        {
            WriteFields(json, all[i]);
            json.WriteNumber("size_bytes", all[i].Record.SizeBytes);
            json.WriteNumber("used_bytes", bytes[i]);
            json.WriteBoolean("of_group", all[i].Record.Group != 0);
            json.WriteNumber("clones", ClonesOf(i));
            json.WriteBoolean("removed", IsRemoved(i));
        }, new TextTable(">ID", "NAME", ">SIZE", ">USED", "TAKEN", "NOTES"), i =>
        [
            $"{ids[i]}", IsRemoved(i) ? "-" : all[i].Record.Name,
            IsRemoved(i) ? "-" : SizeText.Format(all[i].Record.SizeBytes), SizeText.Format(bytes[i]),
            ImageShowCommands.Time(all[i].Record.CreatedMs),
            Notes(all[i], IsRemoved(i) ? "removed" : all[i].Record.Group != 0 ? "group" : null,
                ClonesOf(i) switch { 0 => null, 1 => "1 clone", int clones => $"{clones} clones" }),
        ]);

        bool IsRemoved(int i) => all[i].Record.Name.Length == 0;
        int ClonesOf(int i) => session.Map.Clones.CountChildren(image.Id, ids[i]);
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
