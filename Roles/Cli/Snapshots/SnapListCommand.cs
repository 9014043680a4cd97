using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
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

    private static readonly Option<bool> Exact = new("--exact")
    {
        Description = "For an image: count what each removal frees, where the list would give a bound. This is slow.",
    };

    public static Command OfImage()
    {
        Argument<string> name = new("POOL[/IMAGE]") { Description = "An image, or all images of a pool." };
        ManualCommand list = new("ls",
            "List the snapshots of a pool, or those of an image with the space that each holds (one copy).",
            "fastblock snap ls vol/demo", "fastblock snap ls vol --label team=web --limit 100")
        {
            Aliases = { "du", "list" },
            Arguments = { name },
            Options = { All, Exact, ListOptions.Label, ListOptions.Prefix, ListOptions.After, ListOptions.Limit },
        };
        return list.Does(parsed =>
        {
            (string text, bool withRemoved) = (parsed.GetRequiredValue(name), parsed.GetValue(All));
            bool isExact = parsed.GetValue(Exact);
            ImageSpec? spec = Names.IsValid(text) && !withRemoved && !isExact ? null : ImageSpec.Parse(text);
            FindRequest search = ListOptions.Of(parsed, spec is null ? $"{text}/" : $"{spec}@", withRemoved);
            if (search.After.Length > 0 && !search.After.Contains('@', StringComparison.Ordinal))
            {
                throw new OperatorException(ExitCode.Usage, "--after: write IMAGE@SNAP");
            }
            if (isExact)
            {
                return CopyRun.Run(parsed, async run =>
                {
                    await ListImageAsync(new SnapSession(run.Step()), spec!, withRemoved, search, run);
                    return ExitCode.Ok;
                });
            }
            return SnapSession.Run(parsed, hasAllImages: spec is null, session => spec is null
                ? ListPoolAsync(session, new(search) { Pool = text, Snapshots = true })
                : ListImageAsync(session, spec, withRemoved, search));
        });
    }

    public static Command OfGroup()
    {
        Argument<string> name = SnapSession.GroupArgument();
        ManualCommand list = new("ls", "List the snapshots of a group.", "fastblock group snap ls vol/db") { name };
        list.Aliases.Add("list");
        return list.Does(parsed =>
        {
            ImageSpec spec = SnapSession.ParseGroup(parsed.GetRequiredValue(name));
            return SnapSession.Run(parsed, session => ListGroupAsync(session, spec));
        });
    }

    /// <summary>Asks no OSD, so the list lacks the used room.</summary>
    private static async ReactorTask ListPoolAsync(SnapSession session, FindRequest search)
    {
        _ = session.PoolOf(search.Pool);
        ControlReply reply = await session.Cluster.Images.FindAsync(search);
        ClusterSession.Require(reply, "snapshots");
        CommandOutput.PrintList(session.Json, reply.FindResult.Items, (json, one) =>
        {
            json.WriteString("image", one.Name.Split('@')[0]);
            json.WriteNumber("image_id", one.Image);
            WriteFields(json, new(one.Snapshot) { Labels = { one.Labels } });
            json.WriteNumber("size_bytes", one.Snapshot.Record.SizeBytes);
            json.WriteBoolean("of_group", one.Snapshot.Record.Group != 0);
            json.WriteNumber("clones", Math.Max(one.Snapshot.Clones,
                session.Map.Clones.CountChildren(new(one.Image), one.Snapshot.Record.Id)));
        }, new TextTable("SNAPSHOT", ">ID", ">SIZE", "TAKEN", "NOTES"), one =>
        [
            one.Name, $"{one.Snapshot.Record.Id}", SizeText.Format(one.Snapshot.Record.SizeBytes),
            ImageShowCommands.Time(one.Snapshot.Record.CreatedMs),
            Notes(one.Snapshot, one.Snapshot.Record.Group != 0 ? "group" : null),
        ]);
    }

    /// <param name="exact">Opens the snapshots to count what each removal frees; null = a bound is enough.</param>
    private static async ReactorTask ListImageAsync(SnapSession session, ImageSpec spec, bool withRemoved,
        FindRequest search, CopyRun? exact = null)
    {
        await GroupNames.RefuseAsImageAsync(session.Cluster, spec);
        (PoolInfo pool, ImageInfo image) = await ImageShowCommands.FindAsync(session.Cluster, spec);
        IList<SnapshotStatus> all = await session.Cluster.Snapshots.RequireListAsync(new() { Image = image.Id.Value });
        all = [.. all.Concat(image.Snapshots.Hidden.Select(id => new SnapshotStatus { Record = new() { Id = id } }))
            .OrderBy(one => one.Record.Id)];
        ulong[] ids = [.. all.Select(one => one.Record.Id)];
        long[] bytes = new long[ids.Length];
        if (ids.Length > 0)
        {
            _ = await ImageShowCommands.AskUsageAsync(session.Cluster, pool, image.Id,
                usage => AddUsage(ids, bytes, usage), UsageNanos);
        }
        IEnumerable<int> shown = Enumerable.Range(0, ids.Length)
            .Where(i => (withRemoved || !IsRemoved(i)) && LabelRules.Match(all[i].Labels, search));
        shown = [.. ListOptions.ByName(search, shown, i => all[i].Record.Name, i => $"{spec}@{all[i].Record.Name}")
            .Take(ListOptions.LimitOf(search))];
        CloneCounts counts = new(session.Cluster);
        await counts.AskAsync(new FindRequest { Image = image.Id.Value });
        long?[] frees = new long?[ids.Length];
        foreach (int i in shown)
        {
            frees[i] = ClonesOf(i) > 0 ? 0 : i == 0 || bytes[i] == 0 ? bytes[i] : exact is null ? null
                : await SnapshotRoom.CountAsync(exact, spec, image, all[i - 1], all[i], all.ElementAtOrDefault(i + 1));
        }
        CommandOutput.PrintList(session.Json, shown, (json, i) =>
        {
            json.WriteString("image", spec.ToString());
            json.WriteNumber("image_id", image.Id.Value);
            WriteFields(json, all[i]);
            json.WriteNumber("size_bytes", all[i].Record.SizeBytes);
            json.WriteNumber("used_bytes", bytes[i]);
            json.WriteNumber("frees_bytes", frees[i] ?? bytes[i]);
            json.WriteBoolean("frees_exact", frees[i] is not null);
            json.WriteBoolean("of_group", all[i].Record.Group != 0);
            json.WriteNumber("clones", ClonesOf(i));
            json.WriteBoolean("removed", IsRemoved(i));
        }, new TextTable(">ID", "NAME", ">SIZE", ">USED", ">FREES", "TAKEN", "NOTES"), i =>
        [
            $"{ids[i]}", IsRemoved(i) ? "-" : all[i].Record.Name,
            IsRemoved(i) ? "-" : SizeText.Format(all[i].Record.SizeBytes), SizeText.Format(bytes[i]),
            frees[i] is { } freed ? SizeText.Format(freed) : $"at most {SizeText.Format(bytes[i])}",
            ImageShowCommands.Time(all[i].Record.CreatedMs),
            Notes(all[i], IsRemoved(i) ? "removed" : all[i].Record.Group != 0 ? "group" : null,
                ClonesOf(i) switch { 0 => null, 1 => "1 clone", int clones => $"{clones} clones" }),
        ]);

        bool IsRemoved(int i) => all[i].Record.Name.Length == 0;
        int ClonesOf(int i) => counts.Of(image.Id, ids[i]);
    }

    private static async ReactorTask ListGroupAsync(SnapSession session, ImageSpec spec)
    {
        (_, ulong group) = await session.FindAsync(spec, isGroup: true, "--read");
        IList<SnapshotStatus> all = await session.Cluster.Snapshots.RequireListAsync(new() { Group = group });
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
        Labels = { parts[0].Labels },
        Locked = parts.Any(one => one.Locked),
        Open = parts.Any(one => one.Open),
        UnsafeBase = parts.Any(one => one.UnsafeBase),
        MarkedAt = parts.Max(one => one.MarkedAt),
    };
}
