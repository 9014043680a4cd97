using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Client.Images.Ownership;

/// <summary>The monitors as an <see cref="ImageClient"/> sees them. The owner starts
/// and stops the <see cref="MonClient"/> beneath.</summary>
internal sealed class MonImageAuthority : IImageAuthority, IMapListener
{
    private readonly Reactor _reactor;
    private readonly MonClient _mons;
    private readonly Guid _instance;
    private readonly GateReporter _gates;
    private readonly RenewalBatcher _renewals;
    private readonly List<(IRouteListener Listener, ImageId Image)> _listeners = [];
    private readonly HashSet<ulong> _changedImages = [];
    private Epoch _notifiesAllUntil;

    /// <param name="instance">Uuid of this client process: the same that the MonClient
    /// and the ImageClient carry.</param>
    public MonImageAuthority(Reactor reactor, MonClient mons, Guid instance)
    {
        _reactor = reactor;
        _mons = mons;
        _instance = instance;
        _gates = new GateReporter(reactor, mons, new GatesRequest { Instance = UuidBytes.ToBytes(instance) });
        _renewals = new RenewalBatcher(reactor, mons);
        mons.AddListener(this);
    }

    public ClusterMap Map => _mons.Map;

    public PlaceAliases? OwnPlace => _mons.OwnPlace;

    /// <summary>The only owner from which an image is taken over; Guid.Empty = any owner.</summary>
    public Guid OnlyFrom { get; init; }

    /// <summary>Client that the monitors keep away from the image after a fence; null = this is no fence.</summary>
    public ImageBan? Ban { get; init; }

    /// <summary>Generations of the writers that <see cref="ImageOpenMode.FenceSome"/> ends.</summary>
    public IReadOnlyList<ulong> Ends { get; init; } = [];

    /// <summary>Tells whether the process of an owner has ended. Null = unknown: the client waits for
    /// the owner's time to live.</summary>
    public IOwnerProcesses? Processes { get; init; }

    public string Refusal => _mons.IsConnected ? "" : _mons.NoConnectionText();

    public string WhyNoMap => _mons.WhyNoMap;

    public long? RefusedSinceNanos => _mons.RefusedSinceNanos;

    public string Advice(string option) => _mons.Advice(option);

    public string Unseen(string option, string doing) => _mons.Unseen(option, doing);

    public ErrorCode CodeOfMissing(string pool) => _mons.CodeOfMissing(pool);

    public void AddListener(IRouteListener listener, ImageId image) => _listeners.Add((listener, image));

    public void RemoveListener(IRouteListener listener) => _listeners.RemoveAll(one => one.Listener == listener);

    public void NotifyAllUntil(Epoch epoch) => _notifiesAllUntil = new(Math.Max(epoch.Value, _notifiesAllUntil.Value));

    public async ReactorTask<Errno> WaitForMapAsync(long deadlineNanos)
    {
        ControlStatus status = await _mons.CatchUpAsync(deadlineNanos - _reactor.NowNanos);
        return status == ControlStatus.StatusOk ? Errno.None
            : status == ControlStatus.StatusPermission ? Errno.NotPermitted
            : status == ControlStatus.StatusWrongState ? Errno.Stale
            : _mons.IsConnected ? Errno.TimedOut : Errno.NotConnected;
    }

    public void AskForEpoch(Epoch epoch) => _mons.AskForEpoch(epoch);

    public ReactorTask<bool> WatchImageAsync(ImageId id, long deadlineNanos) =>
        _mons.WatchImageAsync(id, deadlineNanos);

    public ReactorTask<bool> WatchImageAsync(string pool, string name, long deadlineNanos) =>
        _mons.WatchImageAsync(pool, name, deadlineNanos);

    public async ReactorTask<(Errno Status, ImageKeyRecord? Slots, string Text)> KeysAsync(ImageId image,
        long deadlineNanos)
    {
        ControlReply reply = await _mons.RequestAsync(new ControlRequest
        {
            ImageKeys = new ImageKeysRequest { Image = image.Value },
        }, deadlineNanos - _reactor.NowNanos);
        return reply.Status == ControlStatus.StatusOk
            ? (Errno.None, reply.ImageKeysResult?.Keys ?? new ImageKeyRecord(), "")
            : (StatusOf(reply.Status), null, $"its keys: {reply.Text}");
    }

    public async ReactorTask<(Errno Status, SnapshotRecord? Found, string Text)> FindSnapshotAsync(ImageId image,
        string name, long deadlineNanos)
    {
        if (name.Length == 0) { return (Errno.Invalid, null, "the name of the snapshot is missing"); }
        ControlRequest find = new() { SnapshotList = new() { Image = image.Value, Name = name } };
        ControlReply reply = await _mons.RequestAsync(find, deadlineNanos - _reactor.NowNanos);
        if (reply.Status != ControlStatus.StatusOk) { return (StatusOf(reply.Status), null, reply.Text); }
        if (reply.SnapshotListResult?.Snapshots is not [{ Record: { Id: > 0 } found } status]
            || !ImageInfo.IsValidSize(found.SizeBytes))
        {
            return (Errno.Protocol, null, "the monitors sent an invalid snapshot");
        }
        if (!await WaitForMapOfAsync(reply, deadlineNanos))
        {
            return (Errno.TimedOut, null, "the monitors did not send their map in time");
        }
        return status.MarkedAt == 0 ? (Errno.None, found, "")
            : (Errno.Busy, null, RecoveryMark.Refusal($"{Map.FullName(image)}@{name}"));
    }

    public void Report(GateReport report) => _gates.Add(report);

    public long RenewalDue(long latestNanos) => SharesRenewals ? _renewals.Align(latestNanos) : latestNanos;

    /// <summary>True if several images are open on this core.</summary>
    private bool SharesRenewals => _listeners.Count > 1;

    private ReactorTask<bool> WaitForMapOfAsync(ControlReply reply, long deadlineNanos) =>
        _mons.WaitForEpochAsync(new Epoch(reply.Revision), deadlineNanos - _reactor.NowNanos);

    public async ReactorTask<OwnershipGrant> AcquireAsync(ImageId image, string description, ImageOpenMode mode,
        Guid onlyFrom, ImageClientOptions options, long deadlineNanos)
    {
        ImageAcquireRequest request = RequestToOwn(image, description, mode, options.Finishes);
        (request.Attachment, request.StandbyTurn) = (options.Attachment, options.StandbyTurn);
        request.FromInstance = UuidBytes.ToBytes(onlyFrom == Guid.Empty ? OnlyFrom : onlyFrom);
        ControlReply reply =
            await _mons.RequestAsync(new ControlRequest { ImageAcquire = request }, deadlineNanos - _reactor.NowNanos);
        string note = "";
        if (reply.Status == ControlStatus.StatusWrongState && !request.TakeOver && OwnerThatHasEnded(image) is { } dead)
        {
            // Only from that owner: another client may have been faster.
            request = new(request) { TakeOver = true, FromInstance = UuidBytes.ToBytes(dead.OwnerInstance) };
            reply = await _mons.RequestAsync(new ControlRequest { ImageAcquire = request },
                deadlineNanos - _reactor.NowNanos);
            note = $"taken over from {dead.OwnerDescription}, which has ended without giving the image back";
        }
        Errno status = reply.Status != ControlStatus.StatusWrongState ? StatusOf(reply.Status)
            : reply.ImageAcquireResult is { KeptAwayUntilMs: > 0 } || reply.Code is ErrorCode.NotAttached
                ? Errno.Stale : Errno.Busy;
        bool isSound = reply.ImageAcquireResult is { Generation: > 0, Fellows.Count: <= DataLimits.MaxFellows };
        if (status == Errno.None && !isSound) { status = Errno.Protocol; }
        // This monitor may lag behind the leader: wait for the map that names this client as
        // owner, with the current size and stamp. With an older one, a gateway would write for hosts that are removed.
        if (status == Errno.None && !await WaitForMapOfAsync(reply, deadlineNanos) && options.ReadsAfterTakeover)
        {
            return new OwnershipGrant(Errno.TimedOut, 0, 0, "the monitors did not send their map in time");
        }
        if (status != Errno.None) { return new OwnershipGrant(status, 0, 0, reply.Text) { Code = reply.Code }; }
        ImageAcquireResult result = reply.ImageAcquireResult;
        return new OwnershipGrant(status, result.Generation, result.TtlMs * Units.NanosPerMilli, note)
        {
            Fellows = result.Shared ? [.. result.Fellows] : null,
            LimitShare = result.LimitShare,
        };
    }

    public async ReactorTask<(Errno Status, float LimitShare)> RenewAsync(ImageId image, ulong generation, IoLoad load,
        long deadlineNanos)
    {
        ControlReply reply = await _renewals.RenewAsync(new ImageRenewRequest
        {
            Image = image.Value,
            Version = ThisAssembly.Version,
            Instance = UuidBytes.ToBytes(_instance),
            Generation = generation,
            Features = Previous.ClientFeatures,
            Load = load,
        }, deadlineNanos, SharesRenewals);
        // From a monitor that accepts this client, it means that another client owns the image. Monitors that refuse
        // this client say nothing about the image.
        return (reply.Status == ControlStatus.StatusPermission && !_mons.IsRefused ? Errno.Stale
            : StatusOf(reply.Status), reply.ImageAcquireResult?.LimitShare ?? 0);
    }

    public async ReactorTask<OwnershipGrant> AnnounceReaderAsync(ImageId image, ulong snapshot, string description,
        bool isOpen, IoLoad load, long deadlineNanos)
    {
        ControlReply reply = await _renewals.RenewAsync(new ImageRenewRequest
        {
            Image = image.Value,
            Version = ThisAssembly.Version,
            Instance = UuidBytes.ToBytes(_instance),
            Description = description,
            Closed = !isOpen,
            Features = Previous.ClientFeatures,
            Snapshot = snapshot,
            Load = load,
        }, deadlineNanos, SharesRenewals);
        long ttlNanos = (reply.ImageAcquireResult?.TtlMs ?? 0) * Units.NanosPerMilli;
        return new OwnershipGrant(StatusOf(reply.Status), 0, ttlNanos, reply.Text);
    }

    public async ReactorTask<Errno> ReleaseAsync(ImageId image, ulong generation, bool allClosed, long deadlineNanos)
    {
        ControlReply reply = await _mons.RequestAsync(new ControlRequest
        {
            ImageRelease = new ImageReleaseRequest
            {
                AllClosed = allClosed,
                Image = image.Value,
                Instance = UuidBytes.ToBytes(_instance),
                Generation = generation,
            },
        }, deadlineNanos - _reactor.NowNanos);
        return StatusOf(reply.Status);
    }

    void IMapListener.OnMapChanged(ClusterMap map, MapDelta delta)
    {
        List<PgId>? pgs = delta is { Full: false, Cluster: false, Osds: [], Pools: [] } ? delta.Pgs : null;
        bool concernsAll = pgs is not [] || _notifiesAllUntil != default;
        if (map.Epoch >= _notifiesAllUntil) { _notifiesAllUntil = default; }
        _changedImages.Clear();
        foreach (ImageId image in delta.Images) { _ = _changedImages.Add(image.Value); }

        // A listener may remove itself, or add another, during the call.
        for (int i = _listeners.Count - 1; i >= 0; i--)
        {
            if (i < _listeners.Count && (concernsAll || _changedImages.Contains(_listeners[i].Image.Value)))
            {
                _listeners[i].Listener.OnRoutesChanged(pgs);
            }
        }
    }

    private ImageAcquireRequest RequestToOwn(ImageId image, string description, ImageOpenMode mode, bool finishes)
    {
        WriterRecord[] writers = Map.TryGetImage(image, out ImageInfo? info) ? info.Writers.Open : [];
        writers = Array.FindAll(writers, one => Processes?.HasSurelyEnded(one.Process) is true);
        return new ImageAcquireRequest
        {
            Image = image.Value,
            Instance = UuidBytes.ToBytes(_instance),
            Description = description,
            TakeOver = mode is ImageOpenMode.TakeOver or ImageOpenMode.Fence,
            Shares = mode is ImageOpenMode.Shared or ImageOpenMode.FenceSome,
            Ends = { Ends, writers.Select(one => one.Generation) },
            Process = Processes?.Own ?? "",
            Host = Processes is null ? "" : HostName.Full,
            Ban = Ban,
            Finishes = finishes,
            KnowsEncryption = Previous.Knows,
            MoreFeatures = Previous.ClientFeatures,
        };
    }

    /// <summary>Returns the owner in the map if its process has ended.</summary>
    private ImageInfo? OwnerThatHasEnded(ImageId image) =>
        Map.TryGetImage(image, out ImageInfo? info) && info.Owned && Processes is { } processes
            && processes.HasSurelyEnded(info.OwnerProcess)
            ? info : null;

    private static Errno StatusOf(ControlStatus status) => status switch
    {
        ControlStatus.StatusOk => Errno.None,
        ControlStatus.StatusInvalid => Errno.Invalid,
        ControlStatus.StatusNotFound => Errno.NotFound,
        ControlStatus.StatusExists => Errno.Exists,
        ControlStatus.StatusWrongState => Errno.Busy,
        ControlStatus.StatusTimeout => Errno.TimedOut,
        ControlStatus.StatusNoConnection => Errno.NotConnected,
        ControlStatus.StatusPermission => Errno.NotPermitted,
        _ => Errno.Io,
    };
}
