using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Shared.Client.Images.Routing;

/// <summary>The ways from one image to the PGs of its pool: the PG of each object, the requests of each PG, and the
/// links that it uses. It follows the map, and reports outcomes to its listener.</summary>
internal sealed class ImageRouter
{
    /// <summary>Time for which requests wait for a map that an OSD has asked for.</summary>
    private const long MapWaitNanos = Units.NanosPerSecond;

    private readonly OsdLinks _links;
    private readonly List<OsdLink> _used = [];
    private readonly Dictionary<(uint Osd, int Shard), OsdLink> _usedIndex = []; // looked up, never iterated
    private readonly Dictionary<OsdLink, LinkDepth> _depths = []; // the same

    /// <summary>Epoch that a PG waits for before it sends again.</summary>
    private Epoch _awaitedEpoch;
    private long _awaitedSinceNanos;

    /// <param name="prng">Randomises the pauses.</param>
    public ImageRouter(OsdLinks links, ImageClientOptions options, Prng prng, OpenImage image,
        IRequestListener listener)
    {
        (_links, Reactor, Options, Prng, Image, Listener) = (links, links.Reactor, options, prng, image, listener);
        Requests = new ImageRequests(links.Requests, options.MaxRequests);
    }

    public Reactor Reactor { get; }
    public OsdLinks Links => _links;
    public ITransport Transport => _links.Transport;
    public ImageClientOptions Options { get; }
    public Prng Prng { get; }
    public OpenImage Image { get; }
    public IRequestListener Listener { get; }
    public ClusterMap Map => _links.Map;
    public RequestScratch Scratch => _links.Scratch;

    /// <summary>Every request of the image, whatever PG it is for.</summary>
    public ImageRequests Requests { get; }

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

    /// <summary>Takes part in the links until <see cref="Stop"/>.</summary>
    /// <returns>False if no buffer is free.</returns>
    public bool TryStart() => _links.TryJoin();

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
        _links.WatchKey();
    }

    /// <summary>Leaves the links. No request may be left.</summary>
    public void Stop()
    {
        foreach (PgRequests pg in Pgs) { Reactor.Disarm(pg); }
        foreach (OsdLink link in _used) { _depths.GetValueOrDefault(link)?.Stop(); }
        _links.Leave(this, _used);
    }

    public PgRequests PgOf(uint objectIndex) =>
        Pgs[Placement.PgNumber(new ObjectId(Image.Id, objectIndex), Pool!.PgCount)];

    /// <param name="imagesOnly">True if PGs, OSDs and pools have not changed.</param>
    public void OnMapChanged(bool imagesOnly)
    {
        // Every open of an image anywhere changes the map, and there may be many PGs.
        if (imagesOnly && (_awaitedEpoch == default || Map.Epoch < _awaitedEpoch)) { return; }
        _awaitedEpoch = default;
        foreach (OsdLink link in _used) { link.OnMapChanged(); }
        // A request that ends here may let the image close, which must take no link after that.
        for (int i = 0; i < Pgs.Length && Image.Fault == Errno.None; i++) { Pgs[i].OnRoutesChanged(); }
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

    /// <summary>Returns the link to one shard of one OSD, which the image uses from now on.</summary>
    public OsdLink LinkOf(OsdId osd, int shard)
    {
        if (!_usedIndex.TryGetValue((osd.Value, shard), out OsdLink? link))
        {
            link = _links.Use(this, osd, shard);
            _usedIndex.Add((osd.Value, shard), link);
            _used.Add(link);
        }
        return link;
    }

    public LinkDepth DepthOf(OsdLink link) =>
        _depths.TryGetValue(link, out LinkDepth? depth) ? depth : _depths[link] = new LinkDepth(Reactor);

    public void OnLinkUp(OsdLink link)
    {
        foreach (PgRequests pg in Pgs) { pg.OnLinkUp(link); }
    }

    public void OnLinkDown(OsdLink link)
    {
        foreach (PgRequests pg in Pgs) { pg.OnLinkDown(link); }
    }
}
