using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Cli.Snapshots;

/// <summary><c>fastblock group ...</c>: images whose snapshots share one moment.</summary>
internal static class GroupCommand
{
    /// <param name="snap">The command <c>group snap</c>.</param>
    public static Command Create(Command snap) =>
        new ManualCommand("group", "Group images, so that their snapshots have one moment.")
        {
            Change(new("create", "Make a group. Its name lies in a pool; its images may lie in any.",
                "fastblock group create vol/db vol/data fast/log"), GroupChange.Create, "made"),
            Change(new("add", "Add images to a group. An image is in one group at most.",
                "fastblock group add vol/db vol/index"), GroupChange.Add, "changed"),
            Change(new("remove", "Take images out of a group. They keep their parts of its snapshots.",
                "fastblock group remove vol/db vol/index"), GroupChange.Remove, "changed"),
            CreateList(),
            Change(new("rm", "Remove a group that has no snapshots. Its images stay.", "fastblock group rm vol/db"),
                GroupChange.Delete, "removed"),
            snap,
        };

    private static ManualCommand Change(ManualCommand command, GroupChange change, string verb)
    {
        Argument<string> name = SnapSession.GroupArgument();
        Argument<string[]> images = new("POOL/IMAGE")
        {
            Description = "The images.",
            Arity = change is GroupChange.Create ? ArgumentArity.ZeroOrMore : ArgumentArity.OneOrMore,
        };
        command.Arguments.Add(name);
        if (change is not GroupChange.Delete) { command.Arguments.Add(images); }
        if (change is GroupChange.Create) { command.Options.Add(RepeatOptions.IfMissing); }
        return command.Does(parsed =>
        {
            ImageSpec group = SnapSession.ParseGroup(parsed.GetRequiredValue(name));
            ImageSpec[] specs = Array.ConvertAll(parsed.GetValue(images) ?? [], ImageSpec.Parse);
            return SnapSession.Run(parsed, async session =>
            {
                GroupChangeRequest request = new() { Pool = group.Pool, Name = group.Image, Change = change };
                request.Images.AddRange(specs.Select(spec => session.ImageOf(spec, "--manage")));
                Creation creation = new(change is GroupChange.Create && parsed.GetValue(RepeatOptions.IfMissing));
                bool existed = await creation.RunAsync(() => ExistsAsync(session, request), async () => _ =
                    await session.Cluster.AskAsync(new() { GroupChange = request }, $"group '{group}' was not {verb}"));
                CommandOutput.PrintObject(session.Json, json =>
                {
                    json.WriteString(verb, group.ToString());
                    creation.WriteOutcome(json, existed);
                }, $"group '{group}' {(existed ? "exists" : verb)}");
            });
        });
    }

    private static async ReactorTask<bool> ExistsAsync(SnapSession session, GroupChangeRequest wanted)
    {
        IList<ImageGroupRecord> groups = await session.Cluster.Snapshots.RequireGroupsAsync(wanted.Pool);
        if (groups.FirstOrDefault(one => one.Name == wanted.Name) is not { } group) { return false; }
        if (group.Images.ToHashSet().SetEquals(wanted.Images)) { return true; }
        throw Creation.Differs($"a group {wanted.Pool}/{wanted.Name}", "other images");
    }

    private static ManualCommand CreateList()
    {
        Argument<string?> pool = SnapSession.PoolArgument();
        ManualCommand list = new("ls", "List the groups and their images.", "fastblock group ls") { pool };
        list.Aliases.Add("list");
        return list.Does(parsed => SnapSession.Run(parsed, async session =>
        {
            if (parsed.GetValue(pool) is { } name) { _ = session.PoolOf(name); }
            IList<ImageGroupRecord> groups =
                await session.Cluster.Snapshots.RequireGroupsAsync(parsed.GetValue(pool) ?? "");
            CommandOutput.PrintList(session.Json, groups, (json, group) =>
            {
                json.WriteNumber("id", group.Id);
                json.WriteString("group", session.Map.FullName(group));
                CommandOutput.WriteStrings(json, "images", ImagesOf(group));
            }, new TextTable("GROUP", "IMAGES"),
                group => [session.Map.FullName(group), string.Join(' ', ImagesOf(group).DefaultIfEmpty("-"))]);

            IEnumerable<string> ImagesOf(ImageGroupRecord group) =>
                group.Images.Select(id => session.Map.FullName(new ImageId(id)));
        }));
    }
}
