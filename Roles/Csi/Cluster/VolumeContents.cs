using System;
using System.Collections.Generic;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Csi.Calls;
using Fastblock.Roles.Csi.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Grpc.Core;

namespace Fastblock.Roles.Csi.Cluster;

/// <summary>An image or snapshot that one call has open. Its I/O fails if the OSDs are silent for too long.</summary>
internal sealed class VolumeContents : IDisposable
{
    /// <summary>Most images that are open. They share the buffers of one reactor.</summary>
    private const int MaxOpen = 16;

    private const string Role = "csi";
    private const long TickNanos = 250 * Units.NanosPerMilli, DiscardBytes = 256 * Units.MiB;

    private static readonly SemaphoreSlim Places = new(MaxOpen);

    private readonly ClusterLink _cluster;
    private readonly CopyImage _image;
    private readonly CallbackTimer _tick;
    private readonly BlockRuns _runs;

    private VolumeContents(ClusterLink cluster, CopyImage image, SnapshotStatus? since)
    {
        (_cluster, _image, _tick) = (cluster, image, new CallbackTimer(OnTick));
        _runs = since is null ? new BlockRuns(image.Port, 0, image.SizeBytes) : image.ChangesSince(since);
        OnTick(cluster.Session.Reactor.NowNanos);
    }

    /// <param name="keys">Only an encrypted clone needs its key, which leads to its ancestors.</param>
    /// <param name="snapshot">Null = the image itself.</param>
    /// <param name="since">Makes <see cref="Ranges"/> those that have changed since this snapshot.</param>
    public static VolumeContents Open(ClusterLink cluster, KnownVolume volume, ImageOpenMode mode, VolumeKeys keys,
        SnapshotRecord? snapshot = null, SnapshotStatus? since = null)
    {
        ulong id = snapshot?.Id ?? 0;
        bool needsKey = volume.Image.Encryption is not null && volume.Image.AncestorsOf(id).Length > 0;
        ImageClientOptions options = cluster.Session.ImageOptions with
        {
            IgnoresLimits = true,
            Finishes = volume.Image is { IsEmptied: true, Unfinished: null },
            Keys = needsKey ? new KnownKey(keys.Unlock(volume), "it was replaced by an image with another key") : null,
            KeepsCiphertext = !needsKey,
        };
        ImageSpec spec = volume.Spec with { Snapshot = snapshot?.Name };
        if (!Places.Wait((int)(cluster.TimeoutNanos / Units.NanosPerMilli)))
        {
            throw Refusal.Of(StatusCode.Unavailable, $"{MaxOpen} other volumes are being examined or copied");
        }
        try { return cluster.Run(OpenAsync); }
        catch
        {
            Places.Release();
            throw;
        }

        async ReactorTask<VolumeContents> OpenAsync()
        {
            ImageClient client = new(cluster.Links, options, cluster.Session.Reactor.Prng);
            ImageOpenResult opened = await client.OpenAsync(spec.Pool, spec.NameInPool, mode,
                ClientDescription.Of(Role), cluster.TimeoutNanos, volume.Image.Id);
            if (!opened.IsOk && opened != ImageOpenResult.Replaced)
            {
                throw new OperatorException(OperatorException.CodeOf(opened.Status), $"{spec}: {opened.Text}");
            }
            if (opened.IsOk && client.Snapshot == id)
            {
                return new VolumeContents(cluster, new CopyImage(client, spec), since);
            }
            await client.CloseAsync();
            throw Refusal.Of(StatusCode.Aborted, $"{spec} was replaced while it was opened");
        }
    }

    /// <summary>True if a driver, alive or not, has opened the image for writing.</summary>
    public static bool IsOwner(ImageInfo image) =>
        Array.Exists(image.ListWriters(), one => one.Description.StartsWith($"{Role} ", StringComparison.Ordinal));

    /// <summary>Returns the next ranges with own or inherited data, in order. There are none at the end.</summary>
    public List<ByteRange> Ranges(long from, int most) => _cluster.Run(async ReactorTask<List<ByteRange>> () =>
    {
        List<ByteRange> ranges = [];
        for (long at = from; at < _image.SizeBytes && ranges.Count < most;)
        {
            (long end, bool isSet) = await _runs.AtAsync(at);
            end = Math.Min(end, _image.SizeBytes);
            if (isSet) { ranges.Add(new ByteRange { Offset = at, Length = end - at }); }
            at = end;
        }
        return ranges;
    });

    /// <summary>Frees all blocks that no snapshot has.</summary>
    public void Discard()
    {
        ImageIo io = new(_image.Port);
        for (long at = 0; Ranges(at, 1) is [{ } next];)
        {
            long begin = next.Offset - (next.Offset % DiscardBytes);
            at = begin + DiscardBytes;
            _cluster.Do(() =>
            {
                io.Prepare(ImageOp.Discard, begin, Math.Min(DiscardBytes, _image.SizeBytes - begin));
                return _image.Port.DoAsync(io);
            });
        }
    }

    /// <summary>Copies the inherited data that a clone still lacks, and ends its link to the parent.</summary>
    public void Flatten()
    {
        string refused = $"{_image.Spec} was not flattened";
        PoolRoom room = new(_cluster.Calls, _cluster.Session.Reactor, _image.Spec.Pool, refused);
        _cluster.Ask(refused, () => _cluster.Images.FlattenAsync(_image, _cluster.Links.Map.Epoch, room));
    }

    public void Dispose()
    {
        _cluster.Do(() =>
        {
            _cluster.Session.Reactor.Disarm(_tick);
            return _image.CloseAsync();
        });
        Places.Release();
    }

    private void OnTick(long nowNanos)
    {
        _cluster.Session.Reactor.Arm(_tick, nowNanos + TickNanos);
        _image.Watch(TickNanos, _cluster.TimeoutNanos);
    }
}
