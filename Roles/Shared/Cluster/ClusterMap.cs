using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>The cluster map as typed records. On monitors it is a view of their store, elsewhere a mirror
/// kept by a watch. Records are immutable and replaced as a whole, so a reference taken from here stays valid
/// as a snapshot. One thread.</summary>
internal sealed class ClusterMap
{
    /// <summary>Number of images from which the whole map is a burden for a process.</summary>
    public const int ManyImages = 10_000;

    private OrderedTable<uint, OsdInfo> _osds = new();
    private SortedDictionary<uint, PoolPgs> _pools = [];
    private SortedTable<ulong, ImageInfo> _images = new();
    private SortedDictionary<ulong, ImageInfo> _freeing = [];
    private SortedDictionary<uint, long> _provisioned = [];

    /// <summary>Null until an image is sought by its name, which OSDs never do. Never iterated.</summary>
    private Dictionary<(uint Pool, string Name), ImageInfo>? _imagesByName;
    private FabricsMap _fabrics = new();
    private int _pgCount;

    /// <summary>Revision of the newest change; 0 = empty.</summary>
    public Epoch Epoch { get; private set; }

    /// <summary>Null until the map has been received.</summary>
    public ClusterInfo? Cluster { get; private set; }

    /// <summary>Leadership of a monitor in which the map took its current state (ErasRecord); 0 = unknown.</summary>
    public ulong Era { get; private set; }

    /// <summary>First epoch after the last 'mon recover'; 0 = none.</summary>
    public ulong RecoveredAt { get; private set; }

    /// <summary>Highest incarnation of a PG in the map that 'mon recover' took. Later ones are higher.</summary>
    public ulong RecoveredIncarnation { get; private set; }

    /// <summary>Records of NVMe over Fabrics.</summary>
    public FabricsMap Fabrics
    {
        get
        {
            Invariant.Require(!IsNarrow);
            return _fabrics;
        }
    }

    /// <summary>Clients with keys, and their rights. Empty at clients, which do not see them.</summary>
    public ClientTable Clients { get; private set; } = ClientTable.Empty;

    /// <summary>Names of snapshots, groups and schedules. Empty at clients, which ask the monitors.</summary>
    public SnapshotTable Snapshots { get; private set; } = SnapshotTable.Empty;

    /// <summary>Empty except at OSDs. Monitors read labels from their store.</summary>
    public LabelTable Labels { get; set; } = LabelTable.Empty;

    public CloneIndex Clones { get; private set; } = new();

    /// <summary>OSDs by ascending id; not to be changed.</summary>
    public List<OsdInfo> Osds => _osds.Values;

    /// <summary>Images by ascending id, including those being purged.</summary>
    public IReadOnlyCollection<ImageInfo> Images
    {
        get
        {
            Invariant.Require(!IsNarrow);
            return _images;
        }
    }

    /// <summary>True if the map has only the images that its client has asked for, and no <see cref="Fabrics"/>.
    /// </summary>
    public bool IsNarrow { get; set; }

    /// <summary>True if the map is narrow, and its client has asked for no PGs.</summary>
    public bool LacksPgs { get; set; }

    /// <summary>Ids of the images that this map has, also if it is narrow.</summary>
    public IEnumerable<ulong> ImageIds => _images.Select(image => image.Id.Value);

    /// <summary>Returns <see cref="Images"/> from an id on.</summary>
    public IEnumerable<ImageInfo> ImagesFrom(ulong id) => _images.From(id);

    /// <summary>Images that were removed or cut and are not freed everywhere yet, by ascending id. There are few,
    /// however many images exist.</summary>
    public SortedDictionary<ulong, ImageInfo>.ValueCollection Freeing => _freeing.Values;

    /// <summary>The sum of the parts of all tenants.</summary>
    public int TenantsPerMille { get; private set; }

    public bool HasTenants => TenantsPerMille > 0;

    public int OsdCount => _osds.Count;
    public int PoolCount => _pools.Count;
    public int ImageCount => _images.Count;
    public int PgCount => _pgCount;

    /// <summary>Pools by ascending id.</summary>
    public IEnumerable<PoolInfo> Pools
    {
        get
        {
            foreach (PoolPgs pool in _pools.Values)
            {
                if (pool.Info is not null) { yield return pool.Info; }
            }
        }
    }

    /// <summary>All PGs of all pools in order.</summary>
    public IEnumerable<PgInfo> Pgs
    {
        get
        {
            Invariant.Require(!LacksPgs);
            foreach (PoolPgs pool in _pools.Values)
            {
                foreach (PgInfo? pg in pool.Pgs)
                {
                    if (pg is not null) { yield return pg; }
                }
            }
        }
    }

    public bool TryGetOsd(OsdId id, [NotNullWhen(true)] out OsdInfo? osd) => _osds.TryGetValue(id.Value, out osd);

    public bool TryGetPool(PoolId id, [NotNullWhen(true)] out PoolInfo? pool)
    {
        pool = _pools.TryGetValue(id.Value, out PoolPgs? entry) ? entry.Info : null;
        return pool is not null;
    }

    public bool TryGetPool(string name, [NotNullWhen(true)] out PoolInfo? pool)
    {
        foreach (PoolPgs entry in _pools.Values)
        {
            if (entry.Info is not null && entry.Info.Name == name) { pool = entry.Info; return true; }
        }
        pool = null;
        return false;
    }

    /// <summary>Returns the PGs of a pool by number; a missing one is null. Empty if there is no such pool.</summary>
    public ReadOnlySpan<PgInfo?> PgsOf(PoolId pool)
    {
        Invariant.Require(!LacksPgs);
        return _pools.TryGetValue(pool.Value, out PoolPgs? entry) ? entry.Pgs : default(ReadOnlySpan<PgInfo?>);
    }

    /// <summary>Returns the PG that holds an object. A child that is still forking counts as its parent.</summary>
    public PgId PgOf(PoolInfo pool, ObjectId target)
    {
        PgId deeper = new(pool.Id, Placement.PgNumber(target, pool.PgCount * 2));
        return TryGetPg(deeper, out PgInfo? pg) && pg.State is not PgState.Forking ? deeper
            : new PgId(pool.Id, deeper.Number % (uint)pool.PgCount);
    }

    /// <summary>Returns the shard on which an OSD holds a PG, or would.</summary>
    public int ShardOf(PgInfo pg, OsdId osd) =>
        TryGetPool(pg.Id.Pool, out PoolInfo? pool) && pool.Deals is { } deals && TryGetOsd(osd, out OsdInfo? info)
            ? deals.ShardOf(pg.Id, osd, info.Shards) : pg.Shard;

    /// <summary>Returns the child into which a PG is splitting; null = it is not.</summary>
    public PgInfo? ForkingChildOf(PgInfo pg) => TryGetPool(pg.Id.Pool, out PoolInfo? pool)
        && TryGetPg(new PgId(pool.Id, pool.RangeOf(pg).Child.Number), out PgInfo? child)
        && child.State is PgState.Forking ? child : null;

    /// <summary>Returns the PG that is splitting into this one; null = this one is not forking.</summary>
    public PgInfo? ParentOfForking(PgInfo pg) => pg is { State: PgState.Forking, Id.Number: > 0 }
        && TryGetPg(new PgId(pg.Id.Pool, PgRange.ParentOf(pg.Id.Number)), out PgInfo? parent) ? parent : null;

    /// <summary>Counts the PGs of a pool that may be half split.</summary>
    public int CountPgs(PoolId pool, bool withForking = false)
    {
        int count = 0;
        foreach (PgInfo? pg in PgsOf(pool))
        {
            if (pg is not null && (withForking || pg.State is not PgState.Forking)) { count++; }
        }
        return count;
    }

    /// <summary>Returns the sum of the sizes of a pool's images, without the trash.</summary>
    public long ProvisionedBytesOf(PoolId pool) => _provisioned.GetValueOrDefault(pool.Value);

    private void Provision(ImageInfo? image, int sign)
    {
        if (image is not { IsNamed: true }) { return; }
        long sum = unchecked(ProvisionedBytesOf(image.Pool) + (sign * image.SizeBytes));
        if (sum == 0) { _ = _provisioned.Remove(image.Pool.Value); } else { _provisioned[image.Pool.Value] = sum; }
    }

    public bool TryGetPg(PgId id, [NotNullWhen(true)] out PgInfo? pg)
    {
        ReadOnlySpan<PgInfo?> pgs = PgsOf(id.Pool);
        pg = id.Number < (uint)pgs.Length ? pgs[(int)id.Number] : null;
        return pg is not null;
    }

    public bool TryGetImage(ImageId id, [NotNullWhen(true)] out ImageInfo? image) =>
        _images.TryGetValue(id.Value, out image);

    /// <summary>Finds an image by name, except for those being purged or in the trash.</summary>
    public bool TryGetImage(PoolId pool, string name, [NotNullWhen(true)] out ImageInfo? image)
    {
        if (_imagesByName is null)
        {
            _imagesByName = new(_images.Count);
            foreach (ImageInfo one in _images) { AddName(one); }
        }
        return _imagesByName.TryGetValue((pool.Value, name), out image);
    }

    /// <summary>Finds an image by pool and image name.</summary>
    public bool TryGetImage(string pool, string name, [NotNullWhen(true)] out ImageInfo? image)
    {
        image = null;
        return TryGetPool(pool, out PoolInfo? info) && TryGetImage(info.Id, name, out image);
    }

    /// <summary>Returns POOL/NAME.</summary>
    public string FullName(PoolId pool, string name) =>
        $"{(TryGetPool(pool, out PoolInfo? info) ? info.Name : "")}/{name}";

    /// <summary>Returns POOL/IMAGE, or the id of an image that the map lacks.</summary>
    public string FullName(ImageId id) =>
        TryGetImage(id, out ImageInfo? image) ? FullName(image.Pool, image.Name) : $"image {id.Value}";

    /// <summary>Returns POOL/IMAGE@SNAP.</summary>
    public string FullName(SnapshotRecord snapshot) => $"{FullName(new ImageId(snapshot.Image))}@{snapshot.Name}";

    /// <summary>Returns POOL/GROUP.</summary>
    public string FullName(ImageGroupRecord group) => FullName(new PoolId(group.Pool), group.Name);

    /// <summary>Applies one changed record. Unknown keys are ignored, so that newer monitors may add some.</summary>
    /// <returns>False if the value is no valid record; the map keeps the old one.</returns>
    public bool TryPut(string key, ReadOnlySpan<byte> value, Epoch revision)
    {
        if (key == MapKeys.Cluster)
        {
            if (!ClusterInfo.TryRead(value, revision, out ClusterInfo cluster)) { return false; }
            Cluster = cluster;
        }
        else if (key == MapKeys.Eras)
        {
            if (!ProtoReader.TryParse(ErasRecord.Parser, value, out ErasRecord eras) || eras.Eras.Count == 0)
            {
                return false;
            }
            (Era, RecoveredAt) = (eras.Eras[^1].Id, eras.RecoveredAt);
            RecoveredIncarnation = eras.RecoveredIncarnation;
        }
        else if (MapKeys.TryParseOsd(key, out OsdId osdId))
        {
            if (!OsdInfo.TryRead(value, revision, out OsdInfo osd) || osd.Id != osdId) { return false; }
            Set(osdId, osd);
        }
        else if (MapKeys.TryParsePool(key, out PoolId poolId))
        {
            if (!PoolInfo.TryRead(value, revision, out PoolInfo pool) || pool.Id != poolId) { return false; }
            Set(poolId, pool);
        }
        else if (MapKeys.TryParsePg(key, out PgId pgId))
        {
            if (!PgInfo.TryRead(value, revision, out PgInfo pg) || pg.Id != pgId) { return false; }
            Set(pgId, pg);
        }
        else if (MapKeys.TryParseImage(key, out ImageId imageId))
        {
            if (!ImageInfo.TryRead(value, revision, out ImageInfo image) || image.Id != imageId) { return false; }
            Set(imageId, image);
        }
        else if (MapKeys.TryParseClient(key, out string name))
        {
            if (!ClientInfo.TryRead(value, revision, out ClientInfo client) || client.Name != name) { return false; }
            Clients = Clients.With(name, client);
        }
        else if (MapKeys.IsSnap(key))
        {
            if (Snapshots.With(key, value) is not { } table) { return false; }
            Snapshots = table;
        }
        else if (MapKeys.IsLabels(key)) { Labels = Labels.With(key, value.ToArray()); }
        else if (!_fabrics.TryPut(key, value, revision)) { return false; }
        Advance(revision);
        return true;
    }

    /// <summary>Applies one deleted record; an unknown key is ignored.</summary>
    public void Remove(string key, Epoch revision)
    {
        if (MapKeys.TryParseOsd(key, out OsdId osdId)) { Set(osdId, null); }
        else if (MapKeys.TryParsePool(key, out PoolId poolId)) { Set(poolId, null); }
        else if (MapKeys.TryParsePg(key, out PgId pgId)) { Set(pgId, null); }
        else if (MapKeys.TryParseImage(key, out ImageId imageId)) { Set(imageId, null); }
        else if (MapKeys.TryParseClient(key, out string name)) { Clients = Clients.With(name, null); }
        else if (MapKeys.IsSnap(key)) { Snapshots = Snapshots.Without(key); }
        else if (MapKeys.IsLabels(key)) { Labels = Labels.With(key, null); }
        else { _fabrics.Remove(key); }
        Advance(revision);
    }

    /// <summary>States that the map is complete up to this revision, even if nothing in it changed.</summary>
    public void Advance(Epoch revision)
    {
        if (revision > Epoch) { Epoch = revision; }
    }

    /// <summary>Applies the changes of another map. The records are shared: they never change.</summary>
    /// <param name="source">Map with the records that <paramref name="delta"/> names, except for deleted ones.</param>
    public void Follow(ClusterMap source, MapDelta delta)
    {
        if (delta.Full)
        {
            TakeOver(new ClusterMap());
            foreach (OsdInfo osd in source.Osds) { Set(osd.Id, osd); }
            foreach (PoolInfo pool in source.Pools) { Set(pool.Id, pool); }
            foreach (PgInfo pg in source.Pgs) { Set(pg.Id, pg); }
            foreach (ImageInfo image in source.Images) { Set(image.Id, image); }
        }
        foreach (OsdId id in delta.Osds) { Set(id, source._osds.GetValueOrDefault(id.Value)); }
        foreach (PoolId id in delta.Pools) { Set(id, source.TryGetPool(id, out PoolInfo? pool) ? pool : null); }
        foreach (PgId id in delta.Pgs) { Set(id, source.TryGetPg(id, out PgInfo? pg) ? pg : null); }
        FollowImages(source, delta);
        _fabrics.Follow(source._fabrics, delta);
        if (delta.Full || delta.Clients.Count > 0) { Clients = source.Clients; }
        if (delta.Full || delta.Cluster) { Cluster = source.Cluster; }
        Snapshots = source.Snapshots;
        Labels = source.Labels;
        (Era, RecoveredAt) = (source.Era, source.RecoveredAt);
        RecoveredIncarnation = source.RecoveredIncarnation;
        Advance(source.Epoch);
    }

    /// <summary>Like <see cref="Follow"/>, but only for images.</summary>
    public void FollowImages(ClusterMap source, MapDelta delta)
    {
        foreach (ImageId id in delta.Images) { Set(id, source._images.Find(id.Value)); }
    }

    /// <summary>Takes the contents of <paramref name="other"/>, which must no longer be used.</summary>
    public void TakeOver(ClusterMap other)
    {
        _osds = other._osds;
        _pools = other._pools;
        _images = other._images;
        _freeing = other._freeing;
        _provisioned = other._provisioned;
        _imagesByName = other._imagesByName;
        _pgCount = other._pgCount;
        _fabrics = other._fabrics;
        Clients = other.Clients;
        Cluster = other.Cluster;
        Snapshots = other.Snapshots;
        Labels = other.Labels;
        Clones = other.Clones;
        TenantsPerMille = other.TenantsPerMille;
        (Era, RecoveredAt) = (other.Era, other.RecoveredAt);
        RecoveredIncarnation = other.RecoveredIncarnation;
        Epoch = other.Epoch;
    }

    // ---- one record; null = it is gone ----

    private void Set(OsdId id, OsdInfo? osd)
    {
        if (osd is null) { _ = _osds.Remove(id.Value, out _); } else { _osds.Set(id.Value, osd); }
    }

    private void Set(PoolId id, PoolInfo? pool)
    {
        PoolPgs entry = PoolOf(id);
        TenantsPerMille += (pool?.TenantPerMille ?? 0) - (entry.Info?.TenantPerMille ?? 0);
        entry.Set(pool);
        if (entry.IsEmpty) { _pools.Remove(id.Value); }
    }

    private void Set(PgId id, PgInfo? pg)
    {
        PoolPgs entry = PoolOf(id.Pool);
        _pgCount += pg is null ? -entry.Remove(id.Number) : entry.Put(pg);
        if (entry.IsEmpty) { _pools.Remove(id.Pool.Value); }
    }

    private void Set(ImageId id, ImageInfo? image)
    {
        if (_images.TryGetValue(id.Value, out ImageInfo? old))
        {
            if (image is null) { _ = _images.Remove(id.Value); }
            if (old.IsFreeing) { _ = _freeing.Remove(id.Value); }
            (uint, string) name = (old.Pool.Value, old.Name);
            if (_imagesByName?.GetValueOrDefault(name)?.Id == id) { _ = _imagesByName.Remove(name); }
        }
        Clones.Replace(old, image);
        Provision(old, -1);
        Provision(image, 1);
        if (image is null) { return; }
        _images.Set(id.Value, image);
        if (old is null && _images.Count == ManyImages) { GarbageMode.UseForLargeHeap(); }
        if (image.IsFreeing) { _freeing[id.Value] = image; }
        AddName(image);
    }

    private void AddName(ImageInfo image)
    {
        if (image.IsNamed) { _imagesByName?[(image.Pool.Value, image.Name)] = image; }
    }

    private PoolPgs PoolOf(PoolId id)
    {
        if (!_pools.TryGetValue(id.Value, out PoolPgs? entry))
        {
            entry = new PoolPgs();
            _pools[id.Value] = entry;
        }
        return entry;
    }
}
