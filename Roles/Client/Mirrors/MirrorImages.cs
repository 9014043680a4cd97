using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Client.Mirrors;

/// <summary>The images that a change of sides has open. Ciphertext is copied as it is. Only the rollback of an
/// encrypted clone may need a key.</summary>
/// <param name="options">Their instance must be that of <paramref name="calls"/>.</param>
/// <param name="description">Names this client to others.</param>
internal sealed class MirrorImages(MonCalls calls, OsdLinks links, ImageClientOptions options, string description)
{
    private readonly CopyImages _open = new(links, description, calls.TimeoutNanos);

    /// <summary>Copies with the caller's rate and progress, and returns the bytes; null = at full speed.</summary>
    public Func<ICopySource, Func<CopyBatch, ReactorTask>, ReactorTask<long>>? Copy { get; init; }

    /// <summary>Returns the map, as new as the cluster is now.</summary>
    public async ReactorTask<ClusterMap> MapAsync() =>
        await calls.Mon.CatchUpAsync(calls.TimeoutNanos) is ControlStatus.StatusOk ? calls.Mon.Map
            : throw new OperatorException(ExitCode.Timeout, "the monitors did not send the cluster map in time");

    /// <summary>Owns an ordinary image. That fences a silent writer, and is refused while a writer lives.</summary>
    public ReactorTask<CopyImage> OwnAsync(ulong image) => OpenAsync(image, null, ImageOpenMode.Write, turn: 0);

    /// <summary>Takes a standby from its worker.</summary>
    public ReactorTask<CopyImage> TakeAsync(ulong image, ulong turn) =>
        OpenAsync(image, null, ImageOpenMode.TakeOver, turn);

    /// <summary>Gives an image the size and the contents of its snapshot. A second run repeats all of it.</summary>
    /// <param name="turn">The one with which the image was taken.</param>
    public async ReactorTask RollBackAsync(CopyImage image, SnapshotStatus snapshot, ulong turn)
    {
        CopyImage old = await OpenAsync(snapshot.Record.Image, snapshot.Record, ImageOpenMode.ReadOnly, turn: 0);
        if (old.Port.Ancestors.Count > 0 && await InheritsAnyAsync(old, image.ChangesSince(snapshot)))
        {
            // What the snapshot inherits must be encrypted anew, with the clone's key.
            old = await ReopenWithKeyAsync(old, ImageOpenMode.ReadOnly, turn: 0);
            image = await ReopenWithKeyAsync(image, ImageOpenMode.TakeOver, turn);
        }
        if (image.SizeBytes != old.SizeBytes) { await ResizeAsync(image, old.SizeBytes); }
        ImageSource changed = new(old.Port, image.ChangesSince(snapshot));
        if (Copy is null) { await new ImageCopier(links.Reactor, changed, WriteAsync).RunAsync(); }
        else { _ = await Copy(changed, WriteAsync); }
        await old.CloseAsync();

        ReactorTask WriteAsync(CopyBatch batch) => image.Port.WriteAsync(batch, isEmpty: false);
    }

    public ReactorTask CloseAllAsync() => _open.CloseAllAsync();

    private static async ReactorTask<bool> InheritsAnyAsync(CopyImage clone, BlockRuns changes)
    {
        BlockRuns inherited = BlockRuns.Inherited(clone.Port);
        for (long at = 0; at < clone.SizeBytes;)
        {
            (long end, bool isChanged) = await changes.AtAsync(at);
            if (isChanged)
            {
                (long inheritedEnd, bool isInherited) = await inherited.AtAsync(at);
                if (isInherited) { return true; }
                end = Math.Min(end, inheritedEnd);
            }
            at = end;
        }
        return false;
    }

    private async ReactorTask<CopyImage> ReopenWithKeyAsync(CopyImage image, ImageOpenMode mode, ulong turn)
    {
        await _open.CloseAsync(image);
        ImageClient closed = image.Client;
        try
        {
            return await _open.OpenAsync(image.Spec, closed.ImageId, closed.Snapshot, mode,
                options with { StandbyTurn = turn });
        }
        catch (OperatorException error) when (error.Reason is ErrorCode.NoImageKey)
        {
            throw new OperatorException(error.Code,
                $"{error.Message}; an unfinished cycle has changed this clone, and its rollback needs --image-key")
            { Reason = error.Reason };
        }
    }

    private async ReactorTask ResizeAsync(CopyImage image, long bytes)
    {
        _ = MonCalls.Accepted(await new ImageAdmin(calls).ResizeAsync(new ImageResizeRequest
        {
            Pool = image.Spec.Pool,
            Name = image.Spec.Image,
            Id = image.Client.ImageId.Value,
            SizeBytes = bytes,
            AllowShrink = true,
        }), $"image '{image.Spec}' was not resized");
        _ = await MapAsync();
        if (image.SizeBytes == bytes) { return; }
        throw new OperatorException(ExitCode.WrongState, $"another command has changed '{image.Spec}'");
    }

    private ReactorTask<CopyImage> OpenAsync(ulong id, SnapshotRecord? snapshot, ImageOpenMode mode, ulong turn)
    {
        ClusterMap map = calls.Mon.Map;
        if (!map.TryGetImage(new ImageId(id), out ImageInfo? info) || !map.TryGetPool(info.Pool, out PoolInfo? pool))
        {
            throw new OperatorException(ExitCode.NotFound, $"image {id} is gone, or this key has no right to it");
        }
        return _open.OpenStoredAsync(pool, info, snapshot, mode, options with { StandbyTurn = turn });
    }
}
