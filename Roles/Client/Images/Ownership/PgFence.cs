using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Client.Images.Ownership;

/// <summary>Carries out one <see cref="FenceOrder"/> or <see cref="ReadFence"/>. It owns nothing, so it disturbs no
/// newer owner, and leaves nothing behind when it is killed.</summary>
internal sealed class PgFence : IRequestListener, IRouteListener
{
    private readonly OsdLinks _links;
    private readonly OpenImage _image;
    private readonly ImageRouter _router;
    private readonly SessionRound _round;

    /// <param name="withdrawnAt">Epoch to log instead of opening a session; 0 = none.</param>
    public PgFence(OsdLinks links, ImageInfo image, FenceOrder order, ulong withdrawnAt = 0)
    {
        _links = links;
        _image = new OpenImage { OnlyFences = true, WithdrawnAt = withdrawnAt };
        _image.Follow(image);
        (_image.Name, _image.GrantedGeneration) = (links.Map.FullName(image.Id), order.Generation);
        _image.Fellows = order.Fellows.Count > 0 ? [.. order.Fellows] : null;
        _router = new ImageRouter(links, links.Options, links.Reactor.Prng, _image, listener: this);
        _round = new SessionRound(_router);
    }

    /// <summary>Carries out an order of the monitors. The links' map must be as new as their answer.</summary>
    public static ReactorTask<ControlReply> TellAsync(OsdLinks links, ImageId id, FenceOrder? order,
        long deadlineNanos) => TellAsync(links, id, order, withdrawnAt: 0, deadlineNanos);

    /// <summary>Makes every PG refuse the readers whose maps are older than an epoch. The links' map must have that
    /// epoch, and the cluster this release's level.</summary>
    public static ReactorTask<ControlReply> TellAsync(OsdLinks links, ReadFence fence, long deadlineNanos) =>
        TellAsync(links, new ImageId(fence.Image), new FenceOrder(), fence.Epoch, deadlineNanos);

    private static async ReactorTask<ControlReply> TellAsync(OsdLinks links, ImageId id, FenceOrder? order,
        ulong withdrawnAt, long deadlineNanos)
    {
        if (!await links.Authority.WatchImageAsync(id, deadlineNanos))
        {
            return ControlCodec.Reply(ControlStatus.StatusTimeout, "the image's record did not come in time");
        }
        if (order is not { Fellows.Count: <= DataLimits.MaxFellows } || !links.Map.TryGetImage(id, out ImageInfo? image)
            || !links.Map.TryGetPool(image.Pool, out PoolInfo? pool))
        {
            return ControlCodec.Reply(ControlStatus.StatusFailed, "the map does not fit their answer");
        }
        ImageOpenResult told = await new PgFence(links, image, order, withdrawnAt).RunAsync(pool, deadlineNanos);
        return told.IsOk ? new ControlReply() : ControlCodec.Reply(told.Status switch
        {
            Errno.TimedOut => ControlStatus.StatusTimeout,
            Errno.NotPermitted => ControlStatus.StatusPermission,
            _ => ControlStatus.StatusFailed,
        }, told.Text);
    }

    /// <returns>Success if every PG has the generation or the epoch, or a newer one, or the image is gone.</returns>
    public async ReactorTask<ImageOpenResult> RunAsync(PoolInfo pool, long deadlineNanos)
    {
        if (!_router.TryStart()) { return new ImageOpenResult(Errno.NoBuffers, "no buffer is free"); }
        _router.UsePool(pool, areOpen: false);
        _links.Authority.AddListener(this, _image.Id);
        _router.OnMapChanged(pgs: null);
        DataOp op = _image.WithdrawnAt == 0 ? DataOp.OpenSession : DataOp.Withdraw;
        Errno status = await _round.AskAllAsync(op, deadlineNanos);
        string text = status is Errno.TimedOut ? _round.WaitingText : ErrnoText.Of(status);
        await _links.Reactor.Delay(1); // the round may have ended inside the handler of a link
        _image.Fault = Errno.ShutDown;
        _round.DropUnsent();
        foreach (PgRequests pg in _router.Pgs) { pg.FailAll(Errno.ShutDown); }
        _links.Authority.RemoveListener(this);
        _router.Stop();
        return new ImageOpenResult(status is Errno.NotFound ? Errno.None : status, text);
    }

    /// <summary>Ends a run that has begun.</summary>
    public void Cancel() => _round.End(Errno.Canceled);

    void IRouteListener.OnRoutesChanged(IReadOnlyList<PgId>? pgs) => _router.OnMapChanged(pgs);

    void IRequestListener.OnFinished(ObjectOp op, Errno status)
    {
        op.Pg.HasSession = status == Errno.None;
        _router.Requests.Free(op);
        if (_round.HasEnded) { return; }
        _round.SendMore();
        if (status == Errno.None) { _round.OnAgreed(); } else { _round.End(status); }
    }

    void IRequestListener.OnNotPermitted(bool isRead) => _round.End(Errno.NotPermitted);

    void IRequestListener.OnRemoved() => _round.End(Errno.NotFound);

    void IRequestListener.OnStale(string text) => _round.End(Errno.Protocol);

    void IRequestListener.OnParked(ObjectOp op) => op.Pg.Unpark(op, Errno.Protocol);

    void IRequestListener.OnInherited(ObjectOp op, ReadOnlySpan<byte> blocks) => _round.End(Errno.Protocol);
}
