using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Worker.Jobs;

/// <summary>The images and snapshots that a job has open, as they are stored.</summary>
internal sealed class JobImages(WorkerContext context)
{
    private readonly CopyImages _open =
        new(context.Links, context.Description, context.TimeoutNanos) { Limit = "in time" };

    public (ImageInfo Image, PoolInfo Pool) Find(ulong id)
    {
        ClusterMap map = context.Mon.Map;
        if (!map.TryGetImage(new ImageId(id), out ImageInfo? image) || !image.IsNamed
            || !map.TryGetPool(image.Pool, out PoolInfo? pool))
        {
            throw new OperatorException(ExitCode.NotFound, $"the image with id {id} was removed");
        }
        return (image, pool);
    }

    /// <returns>Null if these snapshots do not include the image.</returns>
    public async ReactorTask<SnapshotStatus?> SnapshotAsync(HeldSnapshots? held, ulong image)
    {
        if (held is null || !held.Images.Contains(image)) { return null; }
        return (await new SnapshotAdmin(context.Calls).RequireListAsync(new() { Image = image, Id = held.Id }))[0];
    }

    public ReactorTask<CopyImage> ReadAsync(SnapshotRecord snapshot) => OpenAsync(snapshot.Image, snapshot, 0);

    /// <summary>Opens a standby, and fences the worker of any earlier turn.</summary>
    public ReactorTask<CopyImage> OwnAsync(ulong image, ulong turn) => OpenAsync(image, null, turn);

    public ReactorTask CloseAsync(CopyImage image) => _open.CloseAsync(image);

    public ReactorTask CloseAsync() => _open.CloseAllAsync();

    private ReactorTask<CopyImage> OpenAsync(ulong id, SnapshotRecord? snapshot, ulong turn)
    {
        (ImageInfo image, PoolInfo pool) = Find(id);
        return _open.OpenStoredAsync(pool, image, snapshot,
            snapshot is null ? ImageOpenMode.TakeOver : ImageOpenMode.ReadOnly,
            context.Links.Options with { StandbyTurn = turn, WaitsWhenFull = null });
    }
}
