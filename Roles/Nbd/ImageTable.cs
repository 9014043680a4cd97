using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Limits;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Nbd;

/// <summary>The open images and snapshots, by their ids. Each is open from its first connection to its last
/// (docs/design/front-ends.md, "NBD"). A connection holds its export and the snapshot of its bitmap, opens one more at
/// a time, and ends only after that. So <see cref="NbdLimits.MaxConnections"/> limits both.</summary>
internal sealed class ImageTable(ExportContext context)
{
    private readonly List<ImageUse> _uses = [];
    private readonly List<(ImageId Image, ulong Snapshot, IoLimiter Limiter)> _debts = []; // of closed images
    private volatile ServedImage[] _images = []; // replaced, never changed: the thread of the metrics reads it

    public int Count => _images.Length;

    /// <summary>I/Os in flight; from any thread.</summary>
    public long Outstanding => Clients.Sum(client => client.Outstanding);

    private IEnumerable<ImageClient> Clients =>
        _images.SelectMany(image => new[] { image.Reader, image.Writer }).OfType<ImageClient>();

    /// <summary>Adds a connection to the image that has this name now, or throws.</summary>
    public async ReactorTask<ImageUse> JoinAsync(ImageSpec spec, int pid, long deadline)
    {
        (ImageId id, ulong snapshot) = await ResolveAsync(spec, deadline);
        ServedImage? image;
        while ((image = Array.Find(_images, one => one.Id == id && one.Snapshot == snapshot && !one.HasFailed))
            is { Changes: > 0 })
        {
            await image.SettleAsync(deadline);
        }
        if (image is null)
        {
            image = new ServedImage(id, snapshot, context.NewClient(TakeLimiter(id, snapshot)))
            {
                Seat = new WriterSeat(context.WritingConnections),
                Changes = 1,
            };
            await OpenAsync(image, spec, deadline);
            image.Changes--;
        }
        // Connections that write together need one owner.
        ImageUse? use = context.WritingConnections > 1 ? _uses.Find(one => one.Image == image) : null;
        if (use is null) { _uses.Add(use = new ImageUse(context, image, spec.ToString(), pid)); }
        use.Connections++;
        return use;
    }

    /// <summary>Takes away a connection that has no I/O in flight, and closes the clients that only it used.</summary>
    public async ReactorTask LeaveAsync(ImageUse use)
    {
        if (--use.Connections > 0) { return; }
        ServedImage image = use.Image;
        image.Changes++;
        await context.Reactor.Delay(1); // the call may come from within a client that hands back its last I/O
        await use.GiveBackAsync();
        _ = _uses.Remove(use);
        if (!_uses.Exists(one => one.Image == image)) { await CloseAsync(image); }
        image.Changes--;
    }

    /// <summary>Opens no more images, and ends the waits for limits and for room.</summary>
    public void Stop()
    {
        context.IsStopping = true;
        foreach (ImageClient client in Clients) { client.EndWaits(); }
    }

    /// <summary>Ends the I/O and the opens that wait for OSDs. Their connections can then give the images
    /// back.</summary>
    /// <returns>Number of I/Os that were given up.</returns>
    public long GiveUp()
    {
        long ios = Outstanding;
        foreach (ImageClient client in Clients)
        {
            if (client.Outstanding > 0) { client.FailAll(Errno.ShutDown); } else { client.CancelOpen(); }
        }
        return ios;
    }

    private async ReactorTask<(ImageId Id, ulong Snapshot)> ResolveAsync(ImageSpec spec, long deadline)
    {
        await context.CatchUpAsync(deadline);
        if (!context.Map.TryGetImage(spec.Pool, spec.Image, out ImageInfo? info))
        {
            throw new OperatorException(ExitCode.NotFound,
                $"there is no image '{spec.Live}'{context.Authority.Unseen($"--read {spec.Live}")}");
        }
        if (spec.Snapshot is null) { return (info.Id, 0); }
        (Errno status, SnapshotRecord? found, string text) =
            await context.Authority.FindSnapshotAsync(info.Id, spec.Snapshot, deadline);
        return (info.Id, found?.Id ?? throw new OperatorException(OperatorException.CodeOf(status), text));
    }

    private async ReactorTask OpenAsync(ServedImage image, ImageSpec spec, long deadline)
    {
        _images = [.. _images, image];
        try
        {
            await context.OpenAsync(image.Reader, spec, image.Id, ImageOpenMode.ReadOnly, deadline);
            if (image.Reader.Snapshot != image.Snapshot)
            {
                throw new OperatorException(ExitCode.WrongState, "it was replaced while it was being opened");
            }
            image.Reader.FaultListener = image;
        }
        catch (OperatorException)
        {
            await CloseAsync(image);
            image.Changes--;
            throw;
        }
    }

    private async ReactorTask CloseAsync(ServedImage image)
    {
        await image.Reader.CloseAsync();
        _images = Array.FindAll(_images, other => other != image);
        _debts.Add((image.Id, image.Snapshot, image.Reader.Limiter));
        _ = _debts.RemoveAll(one => one.Limiter.PaidNanos() <= context.Reactor.NowNanos);
        if (_debts.Count > NbdLimits.MaxDebts) { _debts.RemoveAt(0); }
    }

    /// <summary>I/O that is not paid for outlives its connection. A client could otherwise pass the limits by
    /// connecting anew.</summary>
    private IoLimiter TakeLimiter(ImageId id, ulong snapshot)
    {
        IoLimiter limiter = _debts.Find(one => one.Image == id && one.Snapshot == snapshot).Limiter ?? new();
        _ = _debts.RemoveAll(one => one.Limiter == limiter);
        return limiter;
    }
}
