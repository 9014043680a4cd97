using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Images;

namespace Fastblock.Roles.Nvmf.Paths;

/// <summary>An image of the cluster. The first core's client opens it, and owns it at times. Those of the other cores
/// follow: no host gets an answer before all have the present generation.</summary>
/// <param name="cores">The first is the caller's.</param>
internal sealed class ClusterVolume(IReadOnlyList<ImageCore> cores) : IVolume
{
    private readonly MultiCoreImage _image = new(cores[0], isShared: cores.Count > 1);
    private long _answered;

    public IImageFaultListener? FaultListener { get => _image.FaultListener; set => _image.FaultListener = value; }

    public ImageId Id => _image.First.ImageId;

    /// <inheritdoc cref="ImageClient.Snapshot"/>
    public ulong Snapshot => _image.First.Snapshot;

    /// <summary>Opens the image for reading. Once; after a failure the volume cannot be used.</summary>
    /// <param name="description">Names this gateway to other clients.</param>
    public async ReactorTask<ImageOpenResult> OpenAsync(string pool, string image, string description,
        long timeoutNanos, ImageId known = default)
    {
        ImageOpenResult opened =
            await _image.OpenAsync(pool, image, ImageOpenMode.ReadOnly, description, timeoutNanos, known);
        if (!opened.IsOk) { return opened; }
        for (int i = 1; i < cores.Count; i++)
        {
            if (await _image.JoinAsync(cores[i], timeoutNanos) is not string wrong) { continue; }
            await CloseAsync();
            return new ImageOpenResult(Errno.Io, wrong);
        }
        return opened;
    }

    public IImage ImageOn(int core) => _image.Clients[core];

    public async ReactorTask<ImageOpenResult> OwnAsync(Guid from, long timeoutNanos)
    {
        ImageOpenResult owned = await _image.First.OwnAsync(
            from == Guid.Empty ? ImageOpenMode.Write : ImageOpenMode.TakeOver, from, timeoutNanos);
        if (owned.IsOk) { await _image.FollowAsync(); }
        return owned;
    }

    public async ReactorTask StepDownAsync()
    {
        await _image.First.StepDownAsync();
        await _image.FollowAsync();
    }

    public ReactorTask CloseAsync() => _image.CloseAsync();

    public VolumePulse TakePulse()
    {
        long answered = 0, throttled = 0;
        for (int i = 0; i < cores.Count; i++)
        {
            ImageClientStats stats = _image.Clients[i].Stats; // other threads count: a value may be a moment old
            answered += stats.ReadStages.Wire.Count + stats.WriteStages.Wire.Count + stats.WaitsForRoom;
            throttled += _image.Clients[i].Throttled;
        }
        bool isServed = answered != _answered;
        _answered = answered;
        return isServed ? VolumePulse.Served : _image.Outstanding > throttled ? VolumePulse.Stuck : VolumePulse.Idle;
    }
}
