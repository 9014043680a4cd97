using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Work;

/// <summary>A snapshot or an image that is read, with the snapshot of --from-snap. An image has one moment only as long
/// as it has no writer.</summary>
internal sealed class SourceImage(CopyRun run, CopyImage image, ImageInfo before, SnapshotStatus? snapshot,
    SnapshotStatus? since)
{
    public long SizeBytes { get; } = image.SizeBytes;
    public SnapshotStatus? Snapshot => snapshot;
    public SnapshotStatus? Since => since;
    public ulong RecoveredAt => run.RecoveredAt(image);

    /// <summary>Differs whenever the extents may differ.</summary>
    public string Version => $"{run.Step().Mon.Map.Cluster?.Uuid:N} {before.Id.Value} {since?.Record.Id} "
        + (snapshot is null ? VersionOf(before) : $"@{snapshot.Record.Id}") + $" {RecoveredAt}";

    /// <param name="keys">Null = as it is stored.</param>
    /// <param name="onlyMaps">True if no data is read. An encrypted clone needs its key even then.</param>
    public static async ReactorTask<SourceImage> OpenAsync(CopyRun run, ImageSpec spec, ImageInfo info,
        IImageKeys? keys, string? fromSnap = null, bool onlyMaps = false)
    {
        if (spec.Snapshot is null && info.Unfinished is not null)
        {
            throw new OperatorException(ExitCode.WrongState, UnfinishedText.Of(run.Step().Mon.Map, info));
        }
        ImageSpec earlier = spec with { Snapshot = fromSnap };
        SnapshotStatus? snapshot = spec.Snapshot is null ? null : await run.FindAsync(info.Id, spec),
            since = fromSnap is null ? null : await run.TryFindAsync(info.Id, fromSnap)
                ?? throw new OperatorException(ExitCode.NotFound, $"there is no snapshot '{earlier}': 'fastblock snap "
                    + $"ls {spec.Live}' lists them; if it is gone, begin anew with a full backup, without --from-snap")
                { Reason = ErrorCode.NoSnapshot };
        if (since?.Record.Id >= snapshot?.Record.Id)
        {
            throw new OperatorException(ExitCode.Usage, $"--from-snap: '{earlier}' is not older than '{spec}'");
        }
        if (since is { UnsafeBase: true })
        {
            throw new OperatorException(ExitCode.WrongState, $"a recovery may have changed '{earlier}', so the changes "
                + "since then are unknown: make a full backup of a new snapshot, without --from-snap");
        }
        if (keys is null && info.Encryption is not null && info.AncestorsOf(snapshot?.Record.Id ?? 0).Length > 0)
        {
            keys = onlyMaps ? run.Keys : throw new OperatorException(ExitCode.WrongState, $"'{spec}' inherits data "
                + $"that its own key has not encrypted: give --plain, or run 'fastblock image flatten {spec.Live}' "
                + "and take a new snapshot");
        }
        CopyImage image = await run.OpenAsync(spec, info.Id, ImageOpenMode.ReadOnly, keys, snapshot?.Record.Id ?? 0);
        return new SourceImage(run, image, info, snapshot, since);
    }

    public ImageSource Extents(long from) => new(image.Port, since is null ? null : image.ChangesSince(since), from);

    /// <summary>Throws if a client may have changed the image since the command began.</summary>
    public async ReactorTask RequireStillAsync()
    {
        if (snapshot is not null) { return; }
        ClusterMap map = await run.Step().LayoutAsync();
        if (!map.TryGetImage(before.Id, out ImageInfo? now) || now.State == ImageState.Purging || now.IsRetired)
        {
            throw new OperatorException(ExitCode.NotFound, $"image '{image.Spec}' was removed");
        }
        string? why = now.ListWriters().Concat(before.ListWriters()).FirstOrDefault() is { } writer
            ? $"is open for writing ({writer.Description})"
            : VersionOf(now) != VersionOf(before) ? "was opened for writing, or resized, meanwhile" : null;
        if (why is null) { return; }
        throw new OperatorException(ExitCode.WrongState, $"image '{image.Spec}' {why}, so a copy would mix several "
            + $"moments: run 'fastblock snap create {image.Spec}@NAME', and name that snapshot");
    }

    private static string VersionOf(ImageInfo info) => $"{info.OwnerGeneration} {info.SizeGeneration} {info.SizeBytes}";
}
