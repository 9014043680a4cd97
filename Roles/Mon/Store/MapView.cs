using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.Store;

/// <summary>The part of the cluster that a peer may see. Peers with the same rights have equal views.</summary>
internal sealed class MapView
{
    /// <summary>Everything below "map/".</summary>
    public static readonly MapView All = new("*") { SeesAll = true, SeesStatus = true, SeesGateways = true };

    /// <summary>The same, and clients with their keys and rights: for nodes.</summary>
    public static readonly MapView OfNodes = new("**")
    {
        SeesAll = true,
        SeesStatus = true,
        SeesGateways = true,
        SeesClients = true,
    };

    /// <summary>For peers that may do nothing any more.</summary>
    public static readonly MapView Nothing = new("") { HidesDisks = true, HidesNames = true };

    private readonly SortedSet<uint> _pools = [];
    private readonly SortedSet<uint> _wholePools = [];
    private readonly SortedDictionary<ulong, uint> _images = [];
    private bool _allPools;
    private bool _allImages;
    private bool _makesSubsystems;

    private MapView(string signature) => Signature = signature;

    /// <summary>Equal for equal views.</summary>
    public string Signature { get; private set; }

    /// <summary>Tells views apart for watchers that come back; 0 = all is seen.</summary>
    public ulong Number => SeesAll ? 0
        : (1UL << 32) | (_allImages ? MapKeys.ViewOfAllImages : 0) | Crc32C.Compute(Encoding.UTF8.GetBytes(Signature));

    /// <summary>Equal for views with the same pools.</summary>
    public string PoolSignature { get; private set; } = "";

    public bool SeesAll { get; private init; }

    /// <summary>True if totals of the cluster are seen.</summary>
    public bool SeesStatus { get; private init; }

    /// <summary>True for a key that only uses images. It needs no details of the OSDs' machines.</summary>
    public bool HidesDisks { get; private set; }

    /// <summary>True if hosts, racks and gateways are seen only by their aliases.</summary>
    public bool HidesNames { get; private set; }

    public bool SeesClients { get; private init; }
    public bool SeesGateways { get; private set; }

    /// <summary>Images that are seen although their pool is not seen as a whole, with their pools.</summary>
    public IReadOnlyDictionary<ulong, uint> SingleImages => _images;

    /// <summary>Pools of which all images are seen, by a right to that pool.</summary>
    public IReadOnlyCollection<uint> WholePools => _wholePools;

    /// <summary>True if all images of some pool are seen.</summary>
    public bool SeesWholePools => SeesAll || _allImages || _wholePools.Count > 0;

    /// <summary>True if a key has only rights to single pools or images.</summary>
    public static bool IsLimited(ClientInfo client) =>
        client.May == 0 && client.Grants.All(grant => grant.Pool is not null);

    /// <param name="map">Adds the pools from which the client's clones inherit, without their images.</param>
    public static MapView Of(ClientInfo client, ClusterMap? map = null)
    {
        if (client.IsAdmin) { return All; }
        bool isHost = client.Has(AuthRight.Host) && HostClients.HostOf(client.Name) is not null;
        bool seesStatus = isHost || client.Has(AuthRight.SeeStatus);
        MapView view = new("") { _allPools = seesStatus, SeesStatus = seesStatus, SeesGateways = seesStatus };
        view.HidesDisks = client.May == 0;
        view.HidesNames = IsLimited(client) && !Sabotage.Is(SabotageKind.TenantSeesHosts);
        if (client.Has(AuthRight.Work)) { view._allPools = view._allImages = true; }
        foreach (AccessGrant grant in client.Grants)
        {
            if (grant.Level < AuthLevel.Read) { continue; }
            view.SeesGateways |= grant is { Level: >= AuthLevel.Write, Image: null };
            view._makesSubsystems |= grant is { Level: >= AuthLevel.Manage, Image: null };
            if (grant.Pool is not { } pool)
            {
                view._allPools = view._allImages = true;
                continue;
            }
            _ = view._pools.Add(pool.Value);
            if (grant.Image is { } image) { view._images[image.Value] = pool.Value; }
            else { _ = view._wholePools.Add(pool.Value); }
        }
        if (map is not null) { view.AddPoolsOfAncestors(map); }
        view.Sign();
        return view;
    }

    public bool Sees(PoolId pool) => SeesAll || _allPools || _pools.Contains(pool.Value);

    /// <summary>True if all images of the pool are seen.</summary>
    public bool SeesWhole(PoolId pool) => SeesAll || _allImages || _wholePools.Contains(pool.Value);

    public bool Sees(PoolId pool, ImageId image) => SeesWhole(pool)
        || (_images.TryGetValue(image.Value, out uint its) && its == pool.Value)
        || (_makesSubsystems && new ImageOf(pool, image) == ImageOf.None);

    public bool SeesAny(IReadOnlyList<ImageOf> images)
    {
        for (int i = 0; i < images.Count; i++)
        {
            if (Sees(images[i].Pool, images[i].Image)) { return true; }
        }
        return false;
    }

    /// <summary>True if the record of a key may be seen as it is at present.</summary>
    public bool Sees(ClusterMap map, string key) =>
        key == MapKeys.Cluster || key == MapKeys.Eras || MapKeys.TryParseOsd(key, out _)
        || (MapKeys.TryParsePg(key, out PgId pg) && Sees(pg.Pool))
        || (MapKeys.TryParsePool(key, out PoolId pool) && Sees(pool))
        || (MapKeys.TryParseGateway(key, out _) && SeesGateways)
        || SeesAny(ImageOf.Find(map, key));

    /// <summary>Returns the part of a visible record that may be seen.</summary>
    public StoreValue PartOf(MonStore store, string key, StoreValue value)
    {
        if (HidesNames) { value = value with { Bytes = store.Names.Hide(key, value.Bytes) }; }
        if (!HidesDisks || !MapKeys.TryParseOsd(key, out _)) { return value; }
        OsdRecord osd = OsdRecord.Parser.ParseFrom(value.Bytes);
        (osd.Disk, osd.PlacedOn, osd.RunsOn, osd.FormerHosts, osd.DownReason) = (null, "", "", "", "");
        return value with { Bytes = osd.ToByteArray() };
    }

    /// <summary>An image gains no ancestors after its creation. So only new rights or new links between pools widen a
    /// view.</summary>
    private void AddPoolsOfAncestors(ClusterMap map)
    {
        foreach ((uint pool, uint ancestors) in map.Clones.PoolLinks)
        {
            if (_wholePools.Contains(pool)) { _ = _pools.Add(ancestors); }
        }
        foreach (ulong id in _images.Keys)
        {
            if (!map.TryGetImage(new ImageId(id), out ImageInfo? image)) { continue; }
            foreach (AncestorRecord ancestor in image.Ancestors) { _ = _pools.Add(ancestor.Pool); }
        }
    }

    private void Sign()
    {
        StringBuilder text = new(_allPools ? "*" : "");
        if (!_allPools)
        {
            foreach (uint pool in _pools) { _ = text.Append(CultureInfo.InvariantCulture, $"{pool},"); }
        }
        if (!HidesDisks) { _ = text.Append('d'); }
        if (HidesNames) { _ = text.Append('a'); }
        PoolSignature = text.ToString();
        _ = text.Append(_allImages ? ";*" : ";").Append(SeesGateways ? 'g' : '-');
        if (_makesSubsystems) { _ = text.Append('m'); }
        foreach (uint pool in _wholePools) { _ = text.Append(CultureInfo.InvariantCulture, $"{pool},"); }
        _ = text.Append(';');
        foreach (ulong image in _images.Keys) { _ = text.Append(CultureInfo.InvariantCulture, $"{image},"); }
        Signature = text.ToString();
    }
}
