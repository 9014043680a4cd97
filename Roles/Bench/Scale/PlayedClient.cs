using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Bench.Scale;

/// <summary>Acquires and renews the images of one host, as one core of a front end does. It asks no OSD.</summary>
internal sealed class PlayedClient
{
    private readonly Guid _instance = Guid.NewGuid();
    private readonly Stage _stage;
    private readonly ulong[] _images;
    private readonly ulong[] _generations;
    private readonly long[] _heardNanos;
    private readonly MonClient _mons;
    private readonly RenewalBatcher _renewals;

    public PlayedClient(Stage stage, int number, ulong[] images, Epoch epoch)
    {
        (_stage, _images) = (stage, images);
        (_generations, _heardNanos) = (new ulong[images.Length], new long[images.Length]);
        _mons = stage.Connect(_instance);
        _renewals = new RenewalBatcher(stage.Reactor, _mons);
        Watch = new DiscardedWatch(stage, number, PeerRole.Client, _instance,
            new WatchRequest { FromRevision = epoch.Value, Narrow = true, Images = { images } });
    }

    public DiscardedWatch Watch { get; }

    /// <summary>Longest time for which the monitors have not confirmed one of the ownerships.</summary>
    public long LongestGapNanos { get; private set; }

    /// <summary>Acquires its first images, all at once, also if it owns them already.</summary>
    public ReactorTask OpenAsync(int count) => Stage.AllAsync(count, async i =>
    {
        ImageAcquireRequest request = new()
        {
            Image = _images[i],
            Instance = UuidBytes.ToBytes(_instance),
            Description = $"bench scale, client {_instance}",
            KnowsEncryption = Previous.Knows,
            MoreFeatures = Previous.ClientFeatures,
        };
        _generations[i] = 0;
        _ = await _mons.AskRevisionAsync(_stage.Reactor.NowNanos + Stage.PatienceNanos);
        ImageAcquireResult grant = (await Stage.AskAsync(_mons, new() { ImageAcquire = request })).ImageAcquireResult;
        (_generations[i], _heardNanos[i]) = (grant.Generation, _stage.Reactor.NowNanos);
        RenewAsync(i, grant.TtlMs * Units.NanosPerMilli).Forget();
    });

    private async ReactorTask RenewAsync(int i, long ttlNanos)
    {
        Reactor reactor = _stage.Reactor;
        ImageRenewRequest renewal = new()
        {
            Image = _images[i],
            Generation = _generations[i],
            Instance = UuidBytes.ToBytes(_instance),
            Version = ThisAssembly.Version,
            Features = Previous.ClientFeatures,
            Load = new IoLoad { Source = _images[i], Reads = 10, Writes = 10, ReadBytes = 1e5f, WriteBytes = 1e5f },
        };
        while (true)
        {
            await reactor.Delay(_renewals.Align(reactor.NowNanos + (ttlNanos / 3)) - reactor.NowNanos);
            if (renewal.Generation != _generations[i]) { return; }
            ControlReply reply = await _renewals.RenewAsync(renewal, reactor.NowNanos + ttlNanos, mayShare: true);
            LongestGapNanos = Math.Max(LongestGapNanos, reactor.NowNanos - _heardNanos[i]);
            if (reply.Status is ControlStatus.StatusOk) { _heardNanos[i] = reactor.NowNanos; }
        }
    }
}
