using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Nvmf.Paths;

/// <summary>Executes what <see cref="HostPaths"/> decides. Moves images itself, and leaves the hosts to a
/// <see cref="IPathTarget"/>. Lives on the gateway's first core.</summary>
internal sealed class PathKeeper : IRunnable, IMapListener
{
    /// <summary>Maximum time of one attempt to acquire an image. A PG without a majority holds it up.</summary>
    private const long TakeNanos = 10 * Units.NanosPerSecond;

    /// <summary>Silence of the cluster, in seconds, after which hosts are sent to other gateways.</summary>
    private const int CutOffSeconds = 5;

    private static readonly FabricsMap NoFabrics = new();

    private readonly Reactor _reactor;
    private readonly MonClient _mon;
    private readonly Guid _instance;
    private readonly IPathTarget _target;
    private readonly Log _log;
    private readonly CallbackTimer _timer;
    private readonly CallbackTimer _watch;
    private readonly List<(PathVolume Paths, IVolume Volume)> _volumes = [];
    private int _silentSeconds;
    private bool _isQueued;
    private bool _isStopped;

    /// <param name="instance">Uuid of this process, under which it owns images.</param>
    public PathKeeper(Reactor reactor, MonClient mon, Guid instance, IPathTarget target, Log log,
        PathLimits? limits = null)
    {
        (_reactor, _mon, _instance, _target, _log) = (reactor, mon, instance, target, log);
        _timer = new CallbackTimer(now =>
        {
            Paths!.Tick(now);
            Wake();
        });
        _watch = new CallbackTimer(LookAround);
        Paths = new HostPaths(instance, limits ?? new PathLimits()) { Woken = Wake };
        mon.AddListener(this);
        reactor.Arm(_watch, reactor.NowNanos + Units.NanosPerSecond);
        Wake(); // the first look at calm volumes is due, whether a host writes or not
    }

    /// <summary>The rules. Events of hosts go there directly.</summary>
    public HostPaths Paths { get; }

    /// <summary>Number of images whose new generation has not reached all PGs. Their older writes have ended here, but
    /// may still land.</summary>
    public int UnfinishedTakes => _volumes.Count(one => one.Paths.Mode is PathMode.Taking
        || (one.Paths is { Mode: PathMode.Reader, Failures: > 0 } && one.Paths.Place.Owner == _instance));

    /// <summary>Adds an image, once, whatever number of subsystems has it.</summary>
    /// <param name="volume">The image, open for reading.</param>
    /// <param name="tag">For the caller's use.</param>
    public PathVolume Add(ImageId image, IVolume volume, object? tag)
    {
        PathVolume paths = Paths.Add(image, tag, PlaceOf(image), _reactor.NowNanos);
        volume.FaultListener = new Fault(this, paths);
        _volumes.Add((paths, volume));
        return paths;
    }

    /// <summary>Removes an image, and closes it after the I/O in flight.</summary>
    public async ReactorTask RemoveAsync(PathVolume paths)
    {
        int index = _volumes.FindIndex(volume => volume.Paths == paths);
        if (index < 0) { return; }
        IVolume volume = _volumes[index].Volume;
        _volumes.RemoveAt(index);
        Paths.Remove(paths);
        volume.FaultListener = null;
        await volume.CloseAsync();
    }

    /// <inheritdoc cref="IImage.EndWaits"/>
    public void EndWaits() => _volumes.ForEach(static one => one.Volume.ImageOn(0).EndWaits());

    /// <summary>Decides nothing any more. The caller removes the volumes.</summary>
    public void Stop()
    {
        _isStopped = true;
        _mon.RemoveListener(this);
        _reactor.Disarm(_timer);
        _reactor.Disarm(_watch);
    }

    void IRunnable.Run()
    {
        _isQueued = false;
        if (_isStopped) { return; }
        while (Paths.Actions.TryPopFront(out PathAction action))
        {
            switch (action.Kind)
            {
                case PathActionKind.Take or PathActionKind.StepDown when action.Volume!.IsRemoved:
                    break; // its image is being closed
                case PathActionKind.Take:
                    TakeAsync(action.Volume!, action.From).Forget();
                    break;
                case PathActionKind.StepDown:
                    StepDownAsync(action.Volume!).Forget();
                    break;
                default:
                    _target.Do(in action);
                    break;
            }
        }
        _reactor.Arm(_timer, Math.Max(Paths.DueNanos, _reactor.NowNanos));
    }

    void IMapListener.OnMapChanged(ClusterMap map, MapDelta delta)
    {
        bool isForAll = delta.Full || delta.Gateways.Count > 0;
        if (!isForAll && delta.Images.Count == 0) { return; }
        foreach ((PathVolume paths, _) in _volumes)
        {
            if (isForAll || delta.Images.Contains(paths.Image))
            {
                Paths.SetPlace(paths, PlaceOf(paths.Image), _reactor.NowNanos);
            }
        }
    }

    private void Wake()
    {
        if (_isQueued) { return; }
        _isQueued = true;
        _reactor.Enqueue(this);
    }

    private async ReactorTask TakeAsync(PathVolume paths, Guid from)
    {
        IVolume volume = VolumeOf(paths);
        ImageOpenResult taken = await volume.OwnAsync(from, TakeNanos);
        // Another gateway may have been quick: from here on, the loss is reported.
        if (taken.IsOk && volume.ImageOn(0).IsReadOnly)
        {
            taken = new ImageOpenResult(Errno.Stale, "another client owns the image now");
        }
        _log.Info(taken.IsOk ? $"{volume.ImageOn(0).Name}: hosts write here now"
            : $"{volume.ImageOn(0).Name}: hosts cannot write here: {taken.Text}");
        Paths.Taken(paths, in taken, _reactor.NowNanos);
    }

    private async ReactorTask StepDownAsync(PathVolume paths)
    {
        await VolumeOf(paths).StepDownAsync();
        Paths.SteppedDown(paths, _reactor.NowNanos);
    }

    private IVolume VolumeOf(PathVolume paths) => _volumes.Find(volume => volume.Paths == paths).Volume;

    /// <summary>The map service has a narrow map, and knows no other gateway.</summary>
    private FabricsMap Fabrics => _mon.Map.IsNarrow ? NoFabrics : _mon.Map.Fabrics;

    private PathPlace PlaceOf(ImageId image)
    {
        FabricsMap fabrics = Fabrics;
        // A gateway without a record serves a single machine: it neither takes nor gives volumes.
        bool isMember = fabrics.TryGetGatewayOf(_instance, out _);
        Guid preferred = isMember && fabrics.PreferredFor(image) is { } best ? best.Instance : Guid.Empty;
        if (!_mon.Map.TryGetImage(image, out ImageInfo? info) || !info.Owned)
        {
            PathOwnerKind kind = info is { HasWriters: true } ? PathOwnerKind.Client : PathOwnerKind.None;
            return new PathPlace(kind, Guid.Empty, info?.OwnerGeneration ?? 0, false, preferred);
        }
        bool isSelf = info.OwnerInstance == _instance;
        bool isGateway = fabrics.TryGetGatewayOf(info.OwnerInstance, out GatewayInfo? gateway);
        return new PathPlace(isSelf || (isMember && isGateway) ? PathOwnerKind.Gateway : PathOwnerKind.Client,
            info.OwnerInstance, info.OwnerGeneration,
            isSelf || (gateway is { IsAlive: true } && gateway.Instance == info.OwnerInstance), preferred);
    }

    /// <summary>Notes, once a second, whether the cluster can be reached. Idle OSDs are silent, and monitors may be
    /// away for long, so that only both together count.</summary>
    private void LookAround(long now)
    {
        bool isStuck = false, isServed = false;
        foreach ((_, IVolume volume) in _volumes)
        {
            VolumePulse pulse = volume.TakePulse();
            isStuck |= pulse == VolumePulse.Stuck;
            isServed |= pulse == VolumePulse.Served;
        }
        _silentSeconds = !_mon.IsConnected && isStuck && !isServed ? _silentSeconds + 1 : 0;
        Paths.SetCutOff(_silentSeconds >= CutOffSeconds && HasOthers(), now);
        _reactor.Arm(_watch, now + Units.NanosPerSecond);
    }

    private bool HasOthers()
    {
        foreach (GatewayInfo gateway in Fabrics.Gateways)
        {
            if (gateway.IsAlive && gateway.Instance != _instance) { return true; }
        }
        return false;
    }

    private sealed class Fault(PathKeeper keeper, PathVolume paths) : IImageFaultListener
    {
        public void OnImageFault(Errno status, string text)
        {
            if (status == Errno.Stale) { keeper.Paths.Lost(paths, keeper._reactor.NowNanos); }
        }
    }
}
