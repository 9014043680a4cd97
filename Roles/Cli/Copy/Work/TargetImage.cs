using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Work;

/// <summary>An image that this command owns and writes. From before its first change until after its last, the monitors
/// have it marked as unfinished, with the source and the offset reached.</summary>
internal sealed class TargetImage(CopyRun run, CopyImage image, IImageKeys? keys)
{
    /// <summary>Length of one discard: each must end within --timeout.</summary>
    private const long DiscardBytes = 4 * Units.GiB;

    public CopyImage Image => image;
    public ImageSpec Spec => image.Spec;
    public ImageId Id => image.Client.ImageId;
    public int SectorBytes => image.Client.Info.SectorBytes;

    /// <summary>The mark as the monitors have it; null = the image is complete.</summary>
    public UnfinishedRecord? Mark { get; private set; } = image.Client.Info.Unfinished;

    /// <param name="keys">Null = the data is written as it is stored.</param>
    public static async ReactorTask<TargetImage> OwnAsync(CopyRun run, ImageSpec spec, ImageId id, IImageKeys? keys) =>
        await OfAsync(run, await run.OpenAsync(spec, id, ImageOpenMode.Write, keys), keys);

    /// <param name="image">Was just opened for writing.</param>
    public static async ReactorTask<TargetImage> OfAsync(CopyRun run, CopyImage image, IImageKeys? keys)
    {
        _ = await run.Step().LayoutAsync(); // the mark must be the last one of the previous owner
        return new TargetImage(run, image, keys);
    }

    /// <summary>Returns a mark at offset 0.</summary>
    /// <param name="version">Of the source; null = no later run may go on with this one's work.</param>
    /// <param name="prefix">Begins the source in the mark.</param>
    public static UnfinishedRecord MarkOf(UnfinishedKind kind, string? version, string prefix = "") =>
        new() { Kind = kind, Source = prefix + (version ?? $"{Guid.NewGuid():N}") };

    /// <summary>Adds the image's cuts and its pool's last recovery to the source. Either may remove data that was
    /// done, so a run after it must start over.</summary>
    public static UnfinishedRecord WithLosses(UnfinishedRecord mark, ulong cuts, ulong recoveredAt) =>
        new(mark) { Source = $"{mark.Source.Split('#')[0]}#{cuts} {recoveredAt}" };

    /// <summary>Marks images, and enlarges those that are too small. After a refusal, those that were complete are
    /// as they were.</summary>
    /// <param name="sizes">The size that each will have in the end.</param>
    public static async ReactorTask BeginAllAsync(List<TargetImage> targets, UnfinishedRecord mark, List<long> sizes)
    {
        List<(TargetImage Target, long SizeBytes)> whole =
            targets.FindAll(one => one.Mark is null).ConvertAll(one => (one, one.Image.SizeBytes));
        List<TargetImage> enlarged = [];
        try
        {
            foreach (TargetImage target in targets.FindAll(one => !one.Has(mark))) { await target.MarkAsync(mark); }
            for (int i = 0; i < targets.Count; i++)
            {
                if (sizes[i] <= targets[i].Image.SizeBytes) { continue; }
                await targets[i].ResizeAsync(sizes[i]);
                enlarged.Add(targets[i]);
            }
        }
        // Without an answer the image may have been enlarged. Its mark then lets the command be repeated.
        catch (OperatorException error) when (error.Code is not (ExitCode.Timeout or ExitCode.NoConnection))
        {
            foreach ((TargetImage target, long size) in whole.FindAll(one => one.Target.Mark is not null))
            {
                if (enlarged.Contains(target)) { await target.ResizeAsync(size); }
                await target.MarkAsync(null);
            }
            throw;
        }
    }

    /// <summary>Begins the estimate of the room that changes will take.</summary>
    /// <param name="getsSnapshot">True if a new snapshot will keep all present blocks.</param>
    public async ReactorTask<RoomEstimate> EstimateAsync(bool getsSnapshot)
    {
        ulong[] kept = image.Client.Info.Snapshots.Live;
        if (getsSnapshot || kept.Length == 0) { return new RoomEstimate(image, getsSnapshot, unshared: null); }
        ControlReply reply = await run.Snapshots.ListAsync(new SnapshotListRequest { Image = Id.Value });
        ClusterSession.Require(reply, $"the snapshots of image '{Spec}'");

        // A newer snapshot that stays for clones may keep everything.
        return new RoomEstimate(image, hasSnapshots: true, reply.SnapshotListResult.Snapshots is [.., { } newest]
            && newest.Record.Id == kept[^1] && !newest.UnsafeBase ? image.ChangesSince(newest) : null);
    }

    /// <summary>True if the image has this mark, at any offset.</summary>
    public bool Has(UnfinishedRecord mark) => Mark?.Kind == mark.Kind && Mark.Source == WithLosses(mark).Source;

    /// <param name="mark">Null = the image is complete.</param>
    /// <param name="sectorBytes">New size of the sectors of an unfinished image; 0 = they stay.</param>
    public async ReactorTask MarkAsync(UnfinishedRecord? mark, int sectorBytes = 0)
    {
        if (mark is null) { await run.RequireNoRecoveryAsync(); }
        else { mark = WithLosses(mark); }
        _ = await run.Calls.AskAsync(new ControlRequest
        {
            ImageProgress = new ImageProgressRequest
            {
                Image = Id.Value,
                Instance = UuidBytes.ToBytes(run.Step().Instance),
                Generation = image.Client.Generation,
                Unfinished = mark,
                SectorBytes = (uint)sectorBytes,
            },
        }, Mark is null ? $"image '{Spec}' was not changed" : $"the progress of image '{Spec}' was not stored");
        Mark = mark;
    }

    /// <summary>Gives an unfinished image its sectors, once it has its final size. A pipe tells both late.</summary>
    public async ReactorTask SetSectorsAsync(int bytes)
    {
        if (bytes == SectorBytes) { return; }
        await SectorOption.CheckAsync(run.Step(), bytes);
        await MarkAsync(Mark, bytes);
    }

    public ReactorTask SaveAsync(long reached) => MarkAsync(new UnfinishedRecord(Mark) { DoneBytes = reached });

    public async ReactorTask ResizeAsync(long bytes)
    {
        if (bytes == image.SizeBytes) { return; }
        if ((await run.FindAsync(Spec)).Id != Id) { throw Changed(); }
        ImageResizeRequest request =
            new() { Pool = Spec.Pool, Name = Spec.Image, Id = Id.Value, SizeBytes = bytes, AllowShrink = true };
        _ = MonCalls.Accepted(await run.Step().Images.ResizeAsync(request), $"image '{Spec}' was not resized");
        _ = await run.Step().LayoutAsync();
        if (bytes != image.SizeBytes) { throw Changed(); }

        OperatorException Changed() => new(ExitCode.WrongState, $"another command has changed image '{Spec}'");
    }

    /// <summary>Undoes the work of an earlier run with another source, and begins under a new mark.</summary>
    /// <param name="snapshot">The state before that run; null = no data.</param>
    public async ReactorTask StartOverAsync(UnfinishedRecord mark, SnapshotStatus? snapshot, string prefix = "")
    {
        Console.Error.WriteLine($"fastblock: image '{Spec}' is unfinished, but it or its source may have "
            + "changed: starting over");
        await MarkAsync(MarkOf(mark.Kind, version: null, prefix)); // neither source may go on from a half-undone image
        if (snapshot is null) { await DiscardAllAsync(); }
        else { _ = await RestoreAsync(snapshot); }
        await MarkAsync(mark);
    }

    /// <summary>Writes back the blocks that have changed since a snapshot, from the offset of the mark on.</summary>
    /// <returns>Bytes of data.</returns>
    public async ReactorTask<long> RestoreAsync(SnapshotStatus snapshot)
    {
        CopyImage old = await OpenAsync(snapshot);
        await ResizeAsync(old.SizeBytes);
        long bytes = await run.CopyAsync(new ImageSource(old.Port, image.ChangesSince(snapshot), Mark!.DoneBytes),
            batch => image.Port.WriteAsync(batch, isEmpty: false), SaveAsync);
        await old.CloseAsync();
        return bytes;
    }

    /// <summary>Throws unless the image reads like a snapshot. The list of changed blocks alone does not tell: a
    /// rollback changes blocks, too.</summary>
    /// <param name="snapshot">Null = all zeros.</param>
    public async ReactorTask RequireSameAsync(SnapshotStatus? snapshot, OperatorException differs)
    {
        if (snapshot is null)
        {
            _ = await run.CopyAsync(new ImageSource(image.Port, changes: null), batch =>
                Array.TrueForAll(batch.Extents.ToArray(), one => one.IsZero) ? ReactorTask.Completed : throw differs);
            return;
        }
        if (snapshot.Record.SizeBytes != image.SizeBytes) { throw differs; }
        CopyImage old = await OpenAsync(snapshot);
        // Each side's data against the other side. Ranges that are holes in both are never read.
        foreach ((CopyImage one, CopyImage other) in ((CopyImage, CopyImage)[])[(image, old), (old, image)])
        {
            _ = await run.CopyAsync(new ImageSource(one.Port, image.ChangesSince(snapshot)),
                batch => other.Port.CompareAsync(batch, differs));
        }
        await old.CloseAsync();
    }

    public async ReactorTask TakeSnapshotAsync(string name, bool checkOnly = false)
    {
        await run.RequireNoRecoveryAsync();
        ClusterSession.Require(await run.Snapshots.CreateAsync(new SnapshotCreateRequest
        {
            Snapshots = { new SnapshotName { Image = Id.Value, Name = name } },
            CheckOnly = checkOnly,
        }), $"snapshot '{Spec}@{name}' {(checkOnly ? "cannot be" : "was not")} taken");
    }

    private UnfinishedRecord WithLosses(UnfinishedRecord mark) =>
        WithLosses(mark, image.Client.Info.SizeGeneration, run.RecoveredAt(Spec.Pool));

    public ReactorTask<CopyImage> OpenAsync(SnapshotStatus snapshot) => run.OpenAsync(
        Spec with { Snapshot = snapshot.Record.Name }, Id, ImageOpenMode.ReadOnly, keys, snapshot.Record.Id);

    private async ReactorTask DiscardAllAsync()
    {
        ImageIo io = new(image.Port);
        for (long at = 0; at < image.SizeBytes; at += DiscardBytes)
        {
            io.Prepare(ImageOp.Discard, at, Math.Min(DiscardBytes, image.SizeBytes - at));
            await image.Port.DoAsync(io);
        }
    }
}
