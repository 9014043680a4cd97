using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Globalization;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy;

/// <summary><c>fastblock snap rollback</c> and <c>group snap rollback</c>. All images are marked before the first is
/// changed, and until the last is done. Ciphertext is copied as it is, so only a clone needs its key.</summary>
internal static class RollbackCommands
{
    private static readonly Option<bool> NoUndo = new("--no-undo")
    {
        Description = "Take no snapshot of the present state, which is then lost.",
    };

    public static Command CreateForImage() => Create(new ManualCommand("rollback",
        "Give an image the contents and the size of a snapshot. Its present state stays as a new snapshot.",
        "fastblock snap rollback vol/vm1@monday"), "POOL/IMAGE@SNAP", OfImageAsync);

    public static Command CreateForGroup() => Create(new ManualCommand("rollback",
        "Roll all images of a group back to its snapshot. The group must have the members of that time.",
        "fastblock group snap rollback vol/db@monday"), "POOL/GROUP@SNAP", OfGroupAsync);

    private static ManualCommand Create(ManualCommand command, string name,
        Func<CopyRun, ImageSpec, ReactorTask<ExitCode>> body)
    {
        Argument<string> snapshot = CopyOptions.Named(name, "The snapshot. No client may be writing.");
        command.Aliases.Add("revert");
        return command.With([snapshot], NoUndo, CopyOptions.WithoutRoom, CommonOptions.ImageKey, CopyOptions.Rate,
            CopyOptions.NoProgress).Does(parsed =>
        {
            ImageSpec spec = ImageSpec.ParseSnapshot(parsed.GetRequiredValue(snapshot));
            return CopyRun.Run(parsed, async run =>
            {
                try { return await body(run, spec); }
                catch (OperatorException error) when (error.Code is ExitCode.Permission && run.Aftermath.Length == 0)
                {
                    run.Aftermath = "the whole rollback needs --manage"; // each step names only its own right
                    throw;
                }
            });
        });
    }

    private static async ReactorTask<ExitCode> OfImageAsync(CopyRun run, ImageSpec spec)
    {
        ImageInfo image = await run.FindAsync(spec, "--manage");
        return await RollBackAsync(run, spec, [await run.FindAsync(image.Id, spec)], group: 0);
    }

    private static async ReactorTask<ExitCode> OfGroupAsync(CopyRun run, ImageSpec spec)
    {
        string refused = $"group '{spec.Live}' was not rolled back";
        ImageGroupRecord group = await GroupNames.FindAsync(run.Step(), spec, "--manage");
        ControlReply reply = await run.Snapshots.ListAsync(new() { Group = group.Id, Name = spec.Snapshot });
        ClusterSession.Require(reply, refused);
        List<SnapshotStatus> parts = [.. reply.SnapshotListResult.Snapshots];
        List<ulong> then = parts.ConvertAll(part => part.Record.Image);
        ClusterMap map = await run.Step().MapAsync();
        string[] changes = [.. group.Images.Except(then).Select(id => $"{SpecOf(map, id)} has joined"),
            .. then.Except(group.Images).Select(id => $"{SpecOf(map, id)} has left")];
        string? why = parts.Count != parts[0].Record.Members
            ? $"only {parts.Count} of the snapshot's {parts[0].Record.Members} parts are left"
            : changes.Length > 0 ? $"it needs the members of that time, but {string.Join(", ", changes)}" : null;
        return why is null ? await RollBackAsync(run, spec, parts, group.Id) : throw new OperatorException(
            ExitCode.WrongState, $"{refused}: {why}; 'fastblock snap rollback' takes single images");
    }

    private static ImageSpec SpecOf(ClusterMap map, ulong id) =>
        map.TryGetImage(new ImageId(id), out ImageInfo? image) && map.TryGetPool(image.Pool, out PoolInfo? pool)
            ? new ImageSpec(pool.Name, image.Name)
            : throw new OperatorException(ExitCode.NotFound, $"image {id} is gone, or this key has no right to it");

    private static async ReactorTask<ExitCode> RollBackAsync(CopyRun run, ImageSpec spec, List<SnapshotStatus> parts,
        ulong group)
    {
        ClusterMap map = await run.Step().MapAsync();
        if (parts.Find(part => part.MarkedAt != 0) is { Record: { } marked })
        {
            throw new OperatorException(ExitCode.WrongState,
                RecoveryMark.Refusal($"{SpecOf(map, marked.Image)}@{marked.Name}"));
        }
        List<TargetImage> targets = [];
        foreach (ulong id in parts.ConvertAll(part => part.Record.Image))
        {
            bool needsKey = map.TryGetImage(new ImageId(id), out ImageInfo? image) && image.Encryption is not null
                && image.AncestorsOf(parts[0].Record.Id).Length > 0;
            targets.Add(await TargetImage.OwnAsync(run, SpecOf(map, id), new ImageId(id), needsKey ? run.Keys : null));
        }
        bool hasUndo = !run.Parsed.GetValue(NoUndo);
        UnfinishedRecord mark = TargetImage.MarkOf(UnfinishedKind.Rollback, $"{parts[0].Record.Id}");
        if (run.CountsRoom) { await RequireRoomAsync(run, targets, parts, mark, hasUndo); }
        ulong undoGroup = targets.TrueForAll(target => target.Mark is null) ? group : 0;
        string? undo = hasUndo ? await KeepPresentAsync(run, targets, undoGroup) : null;
        try { await TargetImage.BeginAllAsync(targets, mark, parts.ConvertAll(part => part.Record.SizeBytes)); }
        catch (OperatorException error) when (undo is not null
            && error.Code is ExitCode.WrongState or ExitCode.Permission)
        {
            await DropUndoAsync(run, targets, undoGroup, undo);
            throw;
        }
        string back = $"{(undoGroup == 0 ? "" : "group ")}snap rollback "
            + (undoGroup == group ? $"{spec.Live}" : "POOL/IMAGE");
        run.Aftermath = $"'{spec.Live}' is unfinished: repeat the command, with this or another snapshot"
            + (undo is null ? "" : $"; 'fastblock {back}@{undo}' brings its former contents back");
        long size = 0, bytes = 0, done = 0;
        for (int i = 0; i < targets.Count; i++)
        {
            done += targets[i].Mark!.DoneBytes;
            bytes += await targets[i].RestoreAsync(parts[i]);
            size += targets[i].Image.SizeBytes;
            await targets[i].SaveAsync(targets[i].Image.SizeBytes);
        }
        foreach (TargetImage target in targets) { await target.MarkAsync(null); }
        CopyResult result = new($"{spec}", $"{spec.Live}", size, bytes, done);
        CommandOutput.PrintObject(run.Json, json =>
        {
            result.WriteFields(json);
            json.WriteString("undo_snapshot", undo);
        }, $"'{spec.Live}' rolled back to '{spec.Snapshot}': {result.Amounts}"
            + (undo is null ? "" : $"; snapshot '{undo}' has its former state"));
        return ExitCode.Ok;
    }

    /// <summary>Refuses a rollback that lacks room: it would leave a working image unfinished.</summary>
    private static async ReactorTask RequireRoomAsync(CopyRun run, List<TargetImage> targets,
        List<SnapshotStatus> parts, UnfinishedRecord mark, bool hasUndo)
    {
        foreach (IGrouping<string, (TargetImage, SnapshotStatus)> pool in
            targets.Zip(parts).GroupBy(one => one.First.Spec.Pool))
        {
            (long bytes, long growth) = (0, 0);
            foreach ((TargetImage target, SnapshotStatus part) in pool)
            {
                RoomEstimate estimate = await target.EstimateAsync(getsSnapshot: hasUndo && target.Mark is null);
                CopyImage old = await target.OpenAsync(part);
                await estimate.AddAsync(new ImageSource(old.Port, target.Image.ChangesSince(part),
                    target.Has(mark) ? target.Mark!.DoneBytes : 0));
                await old.CloseAsync();
                bytes += estimate.Bytes;
                growth += Math.Max(0, part.Record.SizeBytes - target.Image.SizeBytes);
            }
            await run.RoomOf(pool.Key, "nothing was rolled back", hasUndo ? "; --no-undo may need less" : "")
                .RequireAsync(bytes, growth);
        }
    }

    /// <summary>Removes the snapshot for undoing after a refusal. The monitors keep it for a marked image.</summary>
    private static async ReactorTask DropUndoAsync(CopyRun run, List<TargetImage> targets, ulong group, string name)
    {
        foreach (ulong image in group != 0 ? [0] : targets.ConvertAll(target => target.Id.Value))
        {
            ControlReply reply = await run.Snapshots.RemoveAsync(new() { Image = image, Group = group, Name = name });
            if (reply.Status is ControlStatus.StatusOk or ControlStatus.StatusNotFound) { continue; }
            run.Aftermath = $"snapshot '{name}' is left";
        }
    }

    /// <summary>Takes the snapshot for undoing. An unfinished image has no state that is worth it.</summary>
    /// <returns>Its name; null = none was needed.</returns>
    private static async ReactorTask<string?> KeepPresentAsync(CopyRun run, List<TargetImage> targets, ulong group)
    {
        List<TargetImage> whole = targets.FindAll(target => target.Mark is null);
        if (whole.Count == 0) { return null; }
        string name = string.Create(CultureInfo.InvariantCulture, $"undo-{DateTime.UtcNow:yyyyMMdd-HHmmss.fff}");
        SnapshotCreateRequest request = group != 0
            ? new() { Group = group, Name = name }
            : new() { Snapshots = { whole.ConvertAll(one => new SnapshotName { Image = one.Id.Value, Name = name }) } };
        ClusterSession.Require(await run.Snapshots.CreateAsync(request),
            "nothing was rolled back, since the snapshot for undoing was not taken (--no-undo goes without)");
        return name;
    }
}
