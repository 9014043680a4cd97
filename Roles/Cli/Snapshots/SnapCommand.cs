using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Globalization;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Snapshots;

/// <summary><c>fastblock snap ...</c> and <c>fastblock group snap ...</c>, with the commands that change
/// snapshots.</summary>
internal static class SnapCommand
{
    public static ManualCommand Create() => new("snap", "Take, list, schedule, lock and remove snapshots.")
    {
        SnapCreateCommand.Create(isGroup: false), SnapListCommand.OfImage(), CreateRemove(isGroup: false),
        CreatePurge(isGroup: false), CreateRename(), CreateLock(isGroup: false), SnapTrustCommand.Create(),
        ScheduleCommand.Create(),
    };

    public static ManualCommand OfGroup() => new("snap", "Take, list, lock and remove snapshots of a group.")
    {
        SnapCreateCommand.Create(isGroup: true), SnapListCommand.OfGroup(), CreateRemove(isGroup: true),
        CreatePurge(isGroup: true), CreateLock(isGroup: true),
    };

    private static Option<bool> ForceOption() => new("--force")
    {
        Description = "Also if a client reads it, whose reads then fail, or if its group's snapshot loses a part.",
    };

    private static ManualCommand CreateRemove(bool isGroup)
    {
        (Argument<string> name, Option<bool> force) = (SnapSession.SnapshotArgument(isGroup), ForceOption());
        ManualCommand remove = new("rm", "Remove a snapshot. Its space is given back soon after, also in a full pool.",
            isGroup ? "fastblock group snap rm vol/db@monday" : "fastblock snap rm vol/demo@monday") { name, force };
        remove.Options.Add(RepeatOptions.Id);
        remove.Aliases.Add("remove");
        return remove.Does(parsed =>
        {
            ImageSpec spec = ImageSpec.ParseSnapshot(parsed.GetRequiredValue(name));
            SnapshotRemoveRequest request =
                new() { Name = spec.Snapshot, Force = parsed.GetValue(force), Id = RepeatOptions.IdOf(parsed) };
            return SnapSession.Run(parsed, hasAllImages: false, async session =>
            {
                (request.Image, request.Group) = await session.FindAsync(spec, isGroup, "--backup");
                SnapshotRecord[] parts = await FindAsync(session, request);
                _ = MonCalls.Accepted(await session.Cluster.Snapshots.RemoveAsync(request),
                    $"snapshot '{spec}' was not removed");
                string[] kept = await FindKeptAsync(session, parts);
                CommandOutput.PrintObject(session.Json, json =>
                {
                    json.WriteString("removed", spec.ToString());
                    json.WriteBoolean("kept_for_clones", kept.Length > 0);
                }, $"snapshot '{spec}' removed{KeptText(kept)}");
            });
        });
    }

    private static ManualCommand CreatePurge(bool isGroup)
    {
        Argument<string> name = isGroup ? SnapSession.GroupArgument() : ImageCommand.SpecArgument();
        Option<bool> force = ForceOption();
        ManualCommand purge = new("purge",
            $"Remove all snapshots of {(isGroup ? "a group" : "an image")}. Locked ones stay, with exit code 5.",
            isGroup ? "fastblock group snap purge vol/db" : "fastblock snap purge vol/demo") { name, force };
        return purge.Does(parsed =>
        {
            string text = parsed.GetRequiredValue(name);
            ImageSpec spec = isGroup ? SnapSession.ParseGroup(text) : ImageSpec.Parse(text);
            return SnapSession.Run(parsed, hasAllImages: false, async session =>
            {
                SnapshotRemoveRequest request = new() { All = !isGroup, Force = parsed.GetValue(force) };
                (request.Image, request.Group) = await session.FindAsync(spec, isGroup, "--manage");
                SnapshotRecord[] parts = await FindAsync(session, request);
                ControlReply reply = isGroup ? await PurgeGroupAsync(session, request) : MonCalls.Accepted(
                    await session.Cluster.Snapshots.RemoveAsync(request),
                    $"the snapshots of '{spec}' were not removed");
                uint count = reply.SnapshotListResult.Removed;
                string[] kept = await FindKeptAsync(session, parts);
                CommandOutput.PrintObject(session.Json, json =>
                {
                    json.WriteNumber("removed", count);
                    json.WriteBoolean("kept_for_clones", kept.Length > 0);
                }, $"{count} snapshot{(count == 1 ? "" : "s")} of '{spec}' removed{KeptText(kept)}");
                if (reply.Text.Length == 0) { return; }
                throw new OperatorException(ExitCode.WrongState, $"not all were removed: {reply.Text}");
            });
        });
    }

    /// <summary>Returns the snapshots that a removal means. Refusals are left to the removal.</summary>
    private static async ReactorTask<SnapshotRecord[]> FindAsync(SnapSession session, SnapshotRemoveRequest request)
    {
        ControlReply reply = await session.Cluster.Snapshots.ListAsync(
            new() { Image = request.Image, Group = request.Group, Name = request.Name });
        SnapshotRecord[] found = [.. reply.SnapshotListResult?.Snapshots.Select(one => one.Record) ?? []];
        foreach (SnapshotRecord one in found) { await session.Cluster.WatchAsync(new ImageId(one.Image)); }
        return found;
    }

    /// <summary>Names the images that keep one of these removed snapshots for clones.</summary>
    private static async ReactorTask<string[]> FindKeptAsync(SnapSession session, SnapshotRecord[] removed)
    {
        _ = await session.Cluster.Mon.CatchUpAsync(session.Cluster.LeftNanos); // the removal holds in any case
        return [.. removed.Where(one => session.Map.TryGetImage(new ImageId(one.Image), out ImageInfo? image)
            && image.Snapshots.Hidden.Contains(one.Id)).Select(one => session.Map.FullName(new ImageId(one.Image)))];
    }

    private static string KeptText(string[] images) => images.Length == 0 ? ""
        : $"; data stays for clones until they are flattened or removed: see 'fastblock image children {images[0]}'";

    /// <summary>Removes one snapshot at a time: all of a group's would not fit into one transaction.</summary>
    /// <returns>An answer like that to the purge of an image.</returns>
    private static async ReactorTask<ControlReply> PurgeGroupAsync(SnapSession session, SnapshotRemoveRequest request)
    {
        ControlReply sum = new() { SnapshotListResult = new() };
        int refused = 0;
        IList<SnapshotStatus> parts = await session.Cluster.Snapshots.RequireListAsync(new() { Group = request.Group });
        foreach (string name in parts.Select(part => part.Record.Name).Distinct())
        {
            session.Cluster.RenewTimeout();
            ControlReply reply = await session.Cluster.Snapshots.RemoveAsync(new(request) { Name = name });
            if (reply.Status is ControlStatus.StatusWrongState)
            {
                sum.Text = ++refused == 1 ? reply.Text : $"{refused} stay; the newest: {reply.Text}";
            }
            else if (reply.Status is not ControlStatus.StatusNotFound)
            {
                ClusterSession.Require(reply, $"snapshot '{name}' and the later ones were not removed");
                sum.SnapshotListResult.Removed++;
            }
        }
        return sum;
    }

    private static ManualCommand CreateRename()
    {
        Argument<string> name = SnapSession.SnapshotArgument(isGroup: false);
        Argument<string> target = new("NAME") { Description = "The new name, with or without POOL/IMAGE@." };
        return new ManualCommand("rename", "Rename a snapshot. A schedule no longer removes it then.",
            "fastblock snap rename vol/demo@monday vol/demo@before-upgrade")
        { name, target, RepeatOptions.Id }.Does(parsed =>
        {
            ImageSpec spec = ImageSpec.ParseSnapshot(parsed.GetRequiredValue(name));
            string text = parsed.GetRequiredValue(target);
            ImageSpec renamed =
                ImageSpec.ParseSnapshot(text.Contains('@', StringComparison.Ordinal) ? text : $"{spec.Live}@{text}");
            if (renamed.Live != spec.Live)
            {
                throw new OperatorException(ExitCode.Usage, $"a snapshot stays with its image, '{spec.Live}'");
            }
            SnapshotRenameRequest request =
                new() { Name = spec.Snapshot, NewName = renamed.Snapshot, Id = RepeatOptions.IdOf(parsed) };
            return SnapSession.Run(parsed, hasAllImages: false, async session =>
            {
                (request.Image, _) = await session.FindAsync(spec, isGroup: false, "--manage");
                _ = await session.Cluster.AskAsync(new() { SnapshotRename = request },
                    $"snapshot '{spec}' was not renamed");
                CommandOutput.PrintObject(session.Json, json =>
                {
                    json.WriteString("renamed", spec.ToString());
                    json.WriteString("snapshot", renamed.ToString());
                }, $"snapshot '{spec}' is now '{renamed}'");
            });
        });
    }

    private static ManualCommand CreateLock(bool isGroup)
    {
        Argument<string> name = SnapSession.SnapshotArgument(isGroup);
        Option<string?> until = new("--until")
        {
            Description = "End of the lock: 2030-01-31 or 2030-01-31T18:00, in UTC unless it has an offset.",
            HelpName = "DATE",
        };
        Option<string?> length = PeriodText.Option("--for", "Length of the lock from now, such as 30d.");
        string line = isGroup ? "fastblock group snap lock vol/db@monday" : "fastblock snap lock vol/demo@monday";
        return new ManualCommand("lock", "Keep a snapshot until a date. No key removes it before, or ends the lock.",
            $"{line} --for 30d", $"{line} --until 2030-01-31") { name, until, length }.Does(parsed =>
        {
            ImageSpec spec = ImageSpec.ParseSnapshot(parsed.GetRequiredValue(name));
            SnapshotLockRequest request = new() { Name = spec.Snapshot, ForMs = PeriodText.Of(parsed, length) ?? 0 };
            if ((parsed.GetValue(until) is null) == (request.ForMs == 0))
            {
                throw new OperatorException(ExitCode.Usage, "snap lock: give either --until DATE or --for TIME");
            }
            if (parsed.GetValue(until) is { } date) { request.UntilMs = ParseDate(date); }
            return SnapSession.Run(parsed, hasAllImages: false, async session =>
            {
                (request.Image, request.Group) = await session.FindAsync(spec, isGroup, "--manage");
                _ = await session.Cluster.AskAsync(new() { SnapshotLock = request },
                    $"snapshot '{spec}' was not locked");
                SnapshotListRequest find = new() { Image = request.Image, Group = request.Group, Name = request.Name };
                long ends = (await session.Cluster.Snapshots.RequireListAsync(find))[0].Record.LockedUntilMs;
                CommandOutput.PrintObject(session.Json, json =>
                {
                    json.WriteString("snapshot", spec.ToString());
                    json.WriteNumber("locked_until_ms", ends);
                }, $"snapshot '{spec}' is locked until {WallTime.Format(ends)}");
            });
        });
    }

    /// <summary>Takes only dates that mean the same in every country: a lock cannot be undone.</summary>
    internal static long ParseDate(string text) => DateTimeOffset.TryParseExact(
        text.ToUpperInvariant().Replace("UTC", "Z", StringComparison.Ordinal).Replace('T', ' ').Replace('/', '-'),
        ["yyyy-M-d", "yyyy-M-d H:mmK", "yyyy-M-d H:mm:ssK", "yyyy-M-d H:mm:ss.FFFFFFFK"], CultureInfo.InvariantCulture,
        DateTimeStyles.AssumeUniversal | DateTimeStyles.AllowWhiteSpaces, out DateTimeOffset date)
        ? date.ToUnixTimeMilliseconds()
        : throw new OperatorException(ExitCode.Usage,
            $"--until '{text}': write 2030-01-31 or 2030-01-31T18:00, or give a length such as --for 30d");
}
