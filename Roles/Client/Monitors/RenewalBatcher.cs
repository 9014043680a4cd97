using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Client.Monitors;

/// <summary>Lets the renewals of one core come due together, and share a request. A renewal that the monitors do not
/// grant there is repeated singly, so each caller gets the answer that it would get alone.</summary>
internal sealed class RenewalBatcher(Reactor reactor, MonClient mons) : IRunnable
{
    /// <summary>Time without batches after the leader has refused one. It may be older.</summary>
    private const long RefusedNanos = 60 * Units.NanosPerSecond;

    private readonly List<Waiting> _unsent = [];

    /// <summary>Readers that have announced themselves. The first announcement and the close go singly, so that they
    /// keep their order in the leader's queue.</summary>
    private readonly HashSet<(ulong Image, ulong Snapshot)> _readers = []; // looked up only
    private long _dueNanos = long.MinValue;
    private long _refusedUntilNanos = long.MinValue;
    private bool _isQueued;

    /// <summary>Returns the time of the core's next renewals, if that is early enough.</summary>
    public long Align(long latestNanos)
    {
        if (_dueNanos <= reactor.NowNanos) { _dueNanos = latestNanos; }
        return reactor.NowNanos < _refusedUntilNanos ? latestNanos : long.Min(_dueNanos, latestNanos);
    }

    /// <param name="mayShare">False if the renewal is to go at once, behind those that wait.</param>
    public async ReactorTask<ControlReply> RenewAsync(ImageRenewRequest renewal, long deadlineNanos, bool mayShare)
    {
        (ulong, ulong)? reader = renewal.Generation == 0 ? (renewal.Image, renewal.Snapshot) : null;
        if (reader is { } key)
        {
            mayShare &= !_readers.Add(key) && !renewal.Closed;
            if (renewal.Closed) { _ = _readers.Remove(key); }
        }
        if (mayShare && reactor.NowNanos >= _refusedUntilNanos)
        {
            Waiting waiting = new(renewal, deadlineNanos);
            _unsent.Add(waiting);
            if (!_isQueued) { reactor.Enqueue(this); }
            _isQueued = true;
            if (await waiting.Reply is { } shared) { return shared; }
            if (reader is { } gone && !_readers.Contains(gone)) { return new ControlReply(); } // it has closed since
        }
        else { Flush(); }
        return await mons.RequestAsync(new ControlRequest { ImageRenew = renewal }, deadlineNanos - reactor.NowNanos);
    }

    void IRunnable.Run()
    {
        _isQueued = false;
        Flush();
    }

    private void Flush()
    {
        while (_unsent.Count > 0)
        {
            List<Waiting> batch = _unsent[..int.Min(_unsent.Count, ClusterLimits.MaxRenewals)];
            _unsent.RemoveRange(0, batch.Count);
            if (batch is [Waiting only]) { only.Reply.Set(null); } else { SendAsync(batch).Forget(); }
        }
    }

    private async ReactorTask SendAsync(List<Waiting> batch)
    {
        ImageRenewRequest any = batch[0].Renewal;
        ImagesRenewRequest request =
            new() { Instance = any.Instance, Version = any.Version, Features = Previous.ClientFeatures };
        foreach (ImageRenewRequest one in batch.Select(waiting => waiting.Renewal))
        {
            request.Renewals.Add(new ImageRenewRequest
            {
                Image = one.Image,
                Generation = one.Generation,
                Snapshot = one.Snapshot,
                Description = one.Description,
                Load = one.Load,
            });
        }
        ControlReply reply = await mons.RequestAsync(new ControlRequest { ImagesRenew = request },
            batch.Min(waiting => waiting.DeadlineNanos) - reactor.NowNanos);
        ControlReply? outcome = reply.ImagesRenewResult is { } result
            ? new ControlReply { ImageAcquireResult = new() { TtlMs = result.TtlMs } }
            : reply.Status is ControlStatus.StatusTimeout or ControlStatus.StatusNoConnection ? reply : null;
        if (outcome is null) { _refusedUntilNanos = reactor.NowNanos + RefusedNanos; }
        HashSet<uint> singly = [.. reply.ImagesRenewResult?.AskSingly ?? []]; // looked up only
        ControlReply? passedOver = Sabotage.Is(SabotageKind.FastRenewalFences)
            ? new ControlReply { Status = ControlStatus.StatusPermission } : null;
        for (int i = 0; i < batch.Count; i++) { batch[i].Reply.Set(singly.Contains((uint)i) ? passedOver : outcome); }
    }

    private sealed class Waiting(ImageRenewRequest renewal, long deadlineNanos)
    {
        public ImageRenewRequest Renewal => renewal;
        public long DeadlineNanos => deadlineNanos;

        /// <summary>Null = the renewal has to be sent singly.</summary>
        public ReactorSignal<ControlReply?> Reply { get; } = new();
    }
}
