using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Client.Images.Ownership;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Shared.Client.Images.Routing;

/// <summary>The ways from one image to the PGs of its pool: the PG of each object, the requests of each PG, and the
/// connections to OSDs. It follows the map, and reports outcomes to its listener.</summary>
internal sealed class ImageRouter
{
    /// <summary>Time for which requests wait for a map that an OSD has asked for.</summary>
    private const long MapWaitNanos = Units.NanosPerSecond;

    private const long KeyCheckNanos = Units.NanosPerSecond;

    private readonly IImageAuthority _authority;
    private readonly List<OsdLink> _links = [];
    private readonly Dictionary<(uint Osd, int Shard), OsdLink> _linkIndex = []; // looked up, never iterated
    private readonly CallbackTimer _keyTimer;
    private RequestScratch? _scratch;

    /// <summary>Epoch that a PG waits for before it sends again.</summary>
    private Epoch _awaitedEpoch;
    private long _awaitedSinceNanos;
    private long _heardNanos;

    /// <param name="prng">Randomises the pauses.</param>
    public ImageRouter(Reactor reactor, ITransport transport, IImageAuthority authority, ImageClientOptions options,
        Prng prng, OpenImage image, IRequestListener listener)
    {
        (Reactor, Transport, _authority, Options, Prng) = (reactor, transport, authority, options, prng);
        (Image, Listener) = (image, listener);
        Requests = new RequestTable(options.MaxRequests);
        _keyTimer = new CallbackTimer(_ => RenewOneLink());
    }

    public Reactor Reactor { get; }
    public ITransport Transport { get; }
    public ImageClientOptions Options { get; }
    public Prng Prng { get; }
    public OpenImage Image { get; }
    public IRequestListener Listener { get; }
    public ClusterMap Map => _authority.Map;
    public RequestScratch Scratch => _scratch!;

    /// <summary>Every request of the image, whatever PG it is for.</summary>
    public RequestTable Requests { get; }

    /// <summary>Null before <see cref="UsePool"/>.</summary>
    public PoolInfo? Pool { get; private set; }

    /// <summary>The PGs of the pool, by number.</summary>
    public PgRequests[] Pgs { get; private set; } = [];

    /// <summary>True if several clients take the numbers of their writes from one window.</summary>
    public bool IsShared => Options.IsShared || Image.HasJoined;

    /// <summary>True if the awaited map has not come in time. Requests then go by the old one.</summary>
    public bool IsMapOverdue => _awaitedEpoch != default && Reactor.NowNanos - _awaitedSinceNanos >= MapWaitNanos
        && !Sabotage.Is(SabotageKind.MapAwaitedForEver);

    /// <summary>Time of the last log line about a PG that no OSD serves.</summary>
    public long WaitLoggedNanos { get; set; } = long.MinValue;

    /// <summary>Time at which an OSD was last heard.</summary>
    public long HeardNanos
    {
        get
        {
            foreach (OsdLink link in _links) { _heardNanos = Math.Max(_heardNanos, link.HeardNanos); }
            return _heardNanos;
        }
    }

    /// <summary>Takes the one buffer that is kept until <see cref="Stop"/>.</summary>
    /// <returns>False if none is free.</returns>
    public bool TryRentScratch()
    {
        _scratch = Reactor.Buffers.TryRent(Units.BlockBytes) is { } zeros ? new RequestScratch(zeros) : null;
        return _scratch is not null;
    }

    /// <summary>Makes the PGs. They send after the next <see cref="OnMapChanged"/>.</summary>
    /// <param name="areOpen">True if they need no session first.</param>
    public void UsePool(PoolInfo pool, SequenceWindow[] windows, bool areOpen)
    {
        Pool = pool;
        Pgs = new PgRequests[windows.Length];
        for (int i = 0; i < Pgs.Length; i++)
        {
            Pgs[i] = new PgRequests(this, new PgId(pool.Id, (uint)i), windows[i]) { IsOpen = areOpen };
        }
        WatchKey();
    }

    /// <summary>Drops the connections, and gives the buffer back. No request may be left.</summary>
    public void Stop()
    {
        Reactor.Disarm(_keyTimer);
        foreach (PgRequests pg in Pgs) { Reactor.Disarm(pg); }
        foreach (OsdLink link in _links)
        {
            Reactor.Disarm(link.Watch);
            link.Close(Errno.ShutDown);
        }
        Scratch.ZeroBlock.Release();
    }

    public PgRequests PgOf(uint objectIndex) =>
        Pgs[Placement.PgNumber(new ObjectId(Image.Id, objectIndex), Pool!.PgCount)];

    /// <param name="imagesOnly">True if PGs, OSDs and pools have not changed.</param>
    public void OnMapChanged(bool imagesOnly)
    {
        // Every open of an image anywhere changes the map, and there may be many PGs.
        if (imagesOnly && (_awaitedEpoch == default || Map.Epoch < _awaitedEpoch)) { return; }
        _awaitedEpoch = default;
        foreach (OsdLink link in _links) { link.OnMapChanged(); }
        foreach (PgRequests pg in Pgs) { pg.OnRoutesChanged(); }
    }

    /// <summary>Notes that an OSD has asked for a newer map.</summary>
    public void AwaitMap(Epoch epoch)
    {
        if (_awaitedEpoch == default) { _awaitedSinceNanos = Reactor.NowNanos; }
        _awaitedEpoch = epoch;
    }

    /// <summary>Same as <see cref="ClientLocation.DistanceTo"/>.</summary>
    public int DistanceTo(OsdId osd) =>
        Options.Place is { } place && Map.TryGetOsd(osd, out OsdInfo? info) ? place.DistanceTo(info)
            : ClientLocation.Elsewhere;

    /// <summary>Returns the connection to one shard of one OSD; made at the first call.</summary>
    public OsdLink LinkOf(OsdId osd, int shard)
    {
        if (!_linkIndex.TryGetValue((osd.Value, shard), out OsdLink? link))
        {
            link = new OsdLink(this, osd, shard);
            _linkIndex.Add((osd.Value, shard), link);
            _links.Add(link);
        }
        return link;
    }

    public void OnLinkUp(OsdLink link)
    {
        foreach (PgRequests pg in Pgs) { pg.OnLinkUp(link); }
    }

    public void OnLinkDown(OsdLink link)
    {
        foreach (PgRequests pg in Pgs) { pg.OnLinkDown(link); }
    }

    private void WatchKey()
    {
        if (Transport.Keys is not null) { Reactor.Arm(_keyTimer, Reactor.NowNanos + KeyCheckNanos); }
    }

    /// <summary>Renews a connection when this process has got another key, or has to encrypt. One at a time: what was
    /// sent over a closed one is repeated, which must not happen to all of it at once.</summary>
    private void RenewOneLink()
    {
        if (_links.Find(static link => link.IsOutdated) is { } old) { old.Close(Errno.Stale); }
        WatchKey();
    }
}
