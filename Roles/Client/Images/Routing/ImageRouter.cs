using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Client.Images.Routing;

/// <summary>The ways from one image to the PGs of its pool: the PG of each object, the requests of each PG, and the
/// links that it uses. It follows the map, and reports outcomes to its listener.</summary>
internal sealed class ImageRouter
{
    /// <summary>Time for which requests wait for a map that an OSD has asked for. It adds to the pause of a
    /// failover if the client's monitor was on the failed host.</summary>
    private const long MapWaitNanos = 250 * Units.NanosPerMilli;

    private readonly OsdLinks _links;
    private readonly PgTable _pgs = new();
    private readonly List<OsdLink> _used = [];
    private readonly Dictionary<(uint Osd, int Shard), OsdLink> _usedIndex = []; // looked up, never iterated
    private readonly Dictionary<OsdLink, LinkDepth> _depths = []; // the same

    /// <summary>Epoch that a PG waits for before it sends again.</summary>
    private Epoch _awaitedEpoch;
    private long _awaitedSinceNanos;

    /// <summary>True if a PG may lack a record of its own, so that the changes of others concern it.</summary>
    private bool _followsAncestor;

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

    /// <summary>The pool as it was at <see cref="UsePool"/>; null before.</summary>
    public PoolInfo? Pool { get; private set; }

    /// <inheritdoc cref="PgTable.All"/>
    public ReadOnlySpan<PgRequests> Pgs => _pgs.All;

    /// <summary>The windows of the image's PGs, among those that the pool was made with.</summary>
    public SequenceWindow[] Windows { get; private set; } = [];

    /// <summary>A PG that has not opened the session; null = all have.</summary>
    public PgRequests? WithoutSession
    {
        get
        {
            foreach (PgRequests pg in Pgs)
            {
                if (!pg.HasSession) { return pg; }
            }
            return null;
        }
    }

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
    /// <param name="windows">Those of the client that this one joins; null = new ones.</param>
    public void UsePool(PoolInfo pool, bool areOpen, SequenceWindow[]? windows = null)
    {
        Pool = pool;
        Windows = windows ?? MakeWindows();
        for (uint number = 0; number < Windows.Length; number++)
        {
            PgRange range = PgRange.OfStrand(Image.Id, number, PgRange.DepthOf(pool.FirstPgCount));
            _pgs.Add(new PgRequests(this, range, Windows[number]) { IsOpen = areOpen });
        }
        _links.WatchKey();
    }

    /// <summary>Begins the numbers of another ownership. No request may hold a number.</summary>
    /// <inheritdoc cref="UsePool"/>
    public void UseWindows(SequenceWindow[]? windows = null) => _pgs.UseWindows(Windows = windows ?? MakeWindows());

    private SequenceWindow[] MakeWindows()
    {
        SequenceWindow[] windows = new SequenceWindow[Math.Min(Pool!.FirstPgCount, Band.Of(Image.Id).Strands)];
        for (int i = 0; i < windows.Length; i++)
        {
            windows[i] = Options.IsShared ? new SharedSequenceWindow() : new SequenceWindow();
        }
        return windows;
    }

    /// <summary>Leaves the links. No request may be left.</summary>
    public void Stop()
    {
        foreach (PgRequests pg in Pgs) { Reactor.Disarm(pg); }
        foreach (OsdLink link in _used) { _depths.GetValueOrDefault(link)?.Stop(); }
        _links.Leave(this, _used);
    }

    public PgRequests PgOf(uint objectIndex) => _pgs.Find(new ObjectId(Image.Id, objectIndex));

    /// <summary>Follows the splits of a PG that an OSD or another core has told of. The children begin to
    /// send.</summary>
    public void OnSplit(PgRequests pg, int depth)
    {
        int first = Pgs.Length;
        if (!StaysInPg(pg, depth)) { FollowRecord(pg); }
        FollowRecords(first);
    }

    /// <summary>Follows the splits of a PG up to a depth.</summary>
    /// <returns>False if its requests now go to a child, which has a depth of its own.</returns>
    private bool StaysInPg(PgRequests pg, int depth)
    {
        PgId id = pg.Id;
        while (pg.Range.Depth < depth && pg.Id == id)
        {
            if (pg.Range.Depth < Band.Of(Image.Id).Bits) { _pgs.Add(pg.Split()); } else { pg.FollowStrand(); }
        }
        return pg.Id == id;
    }

    /// <summary>Applies the map to the PGs from <paramref name="first"/> on.</summary>
    private void FollowRecords(int first)
    {
        // A request that ends here may let the image close, which must take no link after that.
        for (int i = first; i < Pgs.Length && Image.Fault == Errno.None; i++) { FollowRecord(Pgs[i]); }
    }

    private void FollowRecord(PgRequests pg)
    {
        if (Map.TryGetPg(pg.Id, out PgInfo? info) && !StaysInPg(pg, info.Depth))
        {
            FollowRecord(pg);
            return;
        }
        _followsAncestor |= info is null;
        bool wasRecovered = Map.TryGetPool(Pool!.Id, out PoolInfo? pool) && pool.RecoveredAt != 0;
        pg.OnRoutesChanged(info ?? RecordOfAncestor(pg.Id), wasRecovered || info?.Recovery is not null);
    }

    /// <summary>A child that the map lacks began on the OSDs of its parent.</summary>
    private PgInfo? RecordOfAncestor(PgId id)
    {
        while (id.Number >= Pool!.FirstPgCount)
        {
            id = new PgId(id.Pool, PgRange.ParentOf(id.Number));
            if (Map.TryGetPg(id, out PgInfo? info)) { return info; }
        }
        return null;
    }

    /// <inheritdoc cref="IRouteListener.OnRoutesChanged"/>
    public void OnMapChanged(IReadOnlyList<PgId>? pgs)
    {
        // Most changes concern no PG, and an image may have many.
        if (pgs is { Count: 0 } && (_awaitedEpoch == default || Map.Epoch < _awaitedEpoch)) { return; }
        if (pgs is not null && _awaitedEpoch == default && !_followsAncestor)
        {
            int known = Pgs.Length;
            for (int i = 0; i < pgs.Count && Image.Fault == Errno.None; i++)
            {
                if (_pgs.Find(pgs[i]) is { } pg) { FollowRecord(pg); }
            }
            FollowRecords(first: known);
            return;
        }
        _followsAncestor = false;
        _awaitedEpoch = default;
        foreach (OsdLink link in _used) { link.OnMapChanged(); }
        FollowRecords(first: 0);
    }

    /// <summary>Notes that an OSD has asked for a newer map.</summary>
    public void AwaitMap(Epoch epoch)
    {
        if (_awaitedEpoch == default) { _awaitedSinceNanos = Reactor.NowNanos; }
        _awaitedEpoch = epoch;
        _links.Authority.NotifyAllUntil(epoch);
    }

    /// <summary>Same as <see cref="ClientLocation.DistanceTo"/>.</summary>
    public int DistanceTo(OsdId osd) =>
        Options.Place is { } place && Map.TryGetOsd(osd, out OsdInfo? info)
            ? place.DistanceTo(info, _links.Authority.OwnPlace) : ClientLocation.Elsewhere;

    /// <summary>Returns the link to a PG's shard on one OSD, which the image uses from now on.</summary>
    public OsdLink LinkOf(OsdId osd, PgInfo pg)
    {
        int shard = Map.ShardOf(pg, osd);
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
