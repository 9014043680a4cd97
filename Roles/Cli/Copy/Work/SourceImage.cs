using System;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Client.Copy;
using Fastblock.Roles.Shared.Client.Images;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.ImageKeys;

namespace Fastblock.Roles.Cli.Copy.Work;

/// <summary>A snapshot or an image that is read, with the snapshot of --from-snap. An image has one moment only as long
/// as no client owns it.</summary>
internal sealed class SourceImage(CopyRun run, CopyImage image, ImageInfo before, SnapshotStatus? snapshot,
    SnapshotStatus? since)
{
    public long SizeBytes { get; } = image.SizeBytes;

    /// <summary>Differs whenever the extents may differ.</summary>
    public string Version => $"{run.Step().Mon.Map.Cluster?.Uuid:N} {before.Id.Value} {since?.Record.Id} "
        + (snapshot is null ? VersionOf(before) : $"@{snapshot.Record.Id}") + $" {run.RecoveredAt(image.Spec.Pool)}";

    /// <param name="keys">Null = as it is stored.</param>
    public static async ReactorTask<SourceImage> OpenAsync(CopyRun run, ImageSpec spec, ImageInfo info,
        IImageKeys? keys, string? fromSnap = null)
    {
        if (spec.Snapshot is null && info.Unfinished is not null)
        {
            throw new OperatorException(ExitCode.WrongState, UnfinishedText.Of(run.Step().Mon.Map, info));
        }
        ImageSpec earlier = spec with { Snapshot = fromSnap };
        SnapshotStatus? snapshot = spec.Snapshot is null ? null : await run.FindAsync(info.Id, spec),
            since = fromSnap is null ? null : await run.TryFindAsync(info.Id, fromSnap)
                ?? throw new OperatorException(ExitCode.NotFound, $"there is no snapshot '{earlier}': 'fastblock snap "
                    + $"ls {spec.Live}' lists them; if it is gone, begin anew with a full backup, without --from-snap");
        if (since?.Record.Id >= snapshot?.Record.Id)
        {
            throw new OperatorException(ExitCode.Usage, $"--from-snap: '{earlier}' is not older than '{spec}'");
        }
        if (since is { UnsafeBase: true })
        {
            throw new OperatorException(ExitCode.WrongState, $"a recovery may have changed '{earlier}', so the changes "
                + "since then are unknown: make a full backup of a new snapshot, without --from-snap");
        }
        if (snapshot is { UnsafeBase: true }) { WarnOfRecovery(spec); }
        CopyImage image = await run.OpenAsync(spec, info.Id, ImageOpenMode.ReadOnly, keys, snapshot?.Record.Id ?? 0);
        return new SourceImage(run, image, info, snapshot, since);
    }

    public static void WarnOfRecovery(ImageSpec snapshot) =>
        Console.Error.WriteLine($"fastblock: a recovery may have changed '{snapshot}': check the result");

    public ImageSource Extents(long from) => new(image.Port, since is null ? null : image.ChangesSince(since), from);

    /// <summary>Throws if a client may have changed the image since the command began.</summary>
    public async ReactorTask RequireStillAsync()
    {
        if (snapshot is not null) { return; }
        ClusterMap map = await run.Step().MapAsync();
        if (!map.TryGetImage(before.Id, out ImageInfo? now) || now.State == ImageState.Purging)
        {
            throw new OperatorException(ExitCode.NotFound, $"image '{image.Spec}' was removed");
        }
        string? why = now.Owned || before.Owned ? $"is open for writing ({now.OwnerDescription})"
            : VersionOf(now) != VersionOf(before) ? "was opened for writing, or resized, meanwhile" : null;
        if (why is null) { return; }
        throw new OperatorException(ExitCode.WrongState, $"image '{image.Spec}' {why}, so a copy would mix several "
            + $"moments: run 'fastblock snap create {image.Spec}@NAME', and name that snapshot");
    }

    private static string VersionOf(ImageInfo info) => $"{info.OwnerGeneration} {info.SizeGeneration} {info.SizeBytes}";
}
