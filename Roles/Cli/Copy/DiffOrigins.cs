using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Formats;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy;

/// <summary>Ties the origins in the seals of diffs to the snapshots of this cluster:
/// docs/design/snapshots.md, "Sealed diffs".</summary>
internal sealed class DiffOrigins(CopyRun run)
{
    private const string Label = "diff.origin";

    /// <summary>Returns the origin of a snapshot that a sealed diff has made; unknown for all others.</summary>
    public static SnapshotOrigin ImportedAs(SnapshotStatus snapshot) =>
        !snapshot.UnsafeBase && snapshot.Labels.TryGetValue(Label, out string? text) ? SnapshotOrigin.Parse(text)
            : default;

    /// <param name="snapshot">Null = the image itself.</param>
    public SnapshotOrigin Of(ImageId image, SnapshotStatus? snapshot) =>
        snapshot is not null && ImportedAs(snapshot) is { IsKnown: true } origin ? origin
            : new SnapshotOrigin(Cluster, image.Value, snapshot?.Record.Id ?? 0);

    /// <summary>Returns the origin at which an export ends. Diffs from before a recovery must not fit it.</summary>
    public SnapshotOrigin EndOf(ImageId image, SourceImage source) => source.Snapshot is { UnsafeBase: true }
        ? Of(image, source.Snapshot).AfterRecovery(source.RecoveredAt) : Of(image, source.Snapshot);

    private Guid Cluster => run.Step().Mon.Map.Cluster?.Uuid ?? Guid.Empty;

    /// <summary>Takes the snapshot at the end of a diff, together with its label.</summary>
    public async ReactorTask TakeAsync(TargetImage target, string name, SnapshotOrigin origin)
    {
        await run.RequireNoRecoveryAsync();
        SnapshotCreateRequest create = new();
        create.Snapshots.Add(new SnapshotName { Image = target.Id.Value, Name = name });
        if (origin.IsKnown) { create.Labels[Label] = origin.ToString(); }
        ClusterSession.Require(await run.Snapshots.CreateAsync(create),
            $"snapshot '{target.Spec}@{name}' was not taken");
    }

    /// <summary>Judges the snapshot that has the name at which a diff begins.</summary>
    /// <param name="wanted">Unknown if the diff has no ids.</param>
    /// <returns>Null, or the refusal of the diff.</returns>
    public async ReactorTask<OperatorException?> JudgeAsync(TargetImage target, SnapshotStatus found, string file,
        SnapshotOrigin wanted)
    {
        SnapshotOrigin own = Of(target.Id, found);
        string name = $"'{target.Spec}@{found.Record.Name}'";
        if (!wanted.IsKnown) { return UnlessTrusted(file, name, "the diff has no id of its base"); }
        if (wanted == own) { return null; }
        OperatorException wrong = new(ExitCode.WrongState, $"{file} does not begin at {name}, but at "
            + (wanted.HasImageOf(own) ? "another snapshot" : "another image's snapshot")
            + " of that name, and would give a disk that never existed: import a full backup into a new image");
        if (await TryOpenAsync(target, wanted) is { } original)
        {
            return await AreSameAsync(original, await target.OpenAsync(found), wrong) ? null : wrong;
        }
        if (ImportedAs(found).IsKnown || wanted.HasImageOf(own)) { return wrong; }
        return UnlessTrusted(file, name, "no sealed diff has made that snapshot, and the real base cannot be read");
    }

    private OperatorException? UnlessTrusted(string file, string snapshot, string why) =>
        run.Parsed.GetValue(CopyOptions.TrustBase) ? null
            : DiffSeal.Unproven($"only the name shows that {file} begins at {snapshot}, since {why}");

    /// <returns>Null unless the snapshot is in this cluster, and this command can read it.</returns>
    private async ReactorTask<CopyImage?> TryOpenAsync(TargetImage target, SnapshotOrigin origin)
    {
        ClusterMap map = await run.Step().LayoutAsync();
        await run.Step().WatchAsync(new ImageId(origin.Image));
        if (origin.Cluster != Cluster || !map.TryGetImage(new ImageId(origin.Image), out ImageInfo? info)
            || origin.IsRecovered || !info.IsNamed || (info.Encryption is not null && info.Id != target.Id)
            || !ImageSpec.TryParse(map.FullName(info.Id), out ImageSpec? spec))
        {
            return null;
        }
        ControlReply reply = await run.Snapshots.ListAsync(new() { Image = origin.Image, Id = origin.Snapshot });
        if (reply.Status is ControlStatus.StatusNotFound or ControlStatus.StatusPermission) { return null; }
        ClusterSession.Require(reply, $"the snapshots of image '{spec}'");
        if (reply.SnapshotListResult.Snapshots is not [{ UnsafeBase: false } snapshot]) { return null; }
        return await (info.Id == target.Id ? target.OpenAsync(snapshot) : run.OpenAsync(
            spec with { Snapshot = snapshot.Record.Name }, info.Id, ImageOpenMode.ReadOnly, null, origin.Snapshot));
    }

    private async ReactorTask<bool> AreSameAsync(CopyImage one, CopyImage other, OperatorException differs)
    {
        try
        {
            if (one.SizeBytes != other.SizeBytes) { return false; }
            await new ReadBack(other, differs).RequireAsync(run, new ImageSource(one.Port, changes: null));
            return true;
        }
        catch (OperatorException error) when (error == differs) { return false; }
        finally
        {
            await one.CloseAsync();
            await other.CloseAsync();
        }
    }
}
