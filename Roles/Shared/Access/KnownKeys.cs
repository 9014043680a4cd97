using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Shared.Access;

/// <summary>What the cluster map says about keys, at one moment. Never changed once it is made, so any thread may read
/// it.</summary>
internal sealed record KnownKeys
{
    public static readonly KnownKeys None = new();

    /// <summary>Revision of the map that says so.</summary>
    public Epoch Epoch { get; private init; }

    /// <summary>False before the first map has come, or a stored one was read.</summary>
    public bool HasMap { get; private init; }

    /// <summary>True until a newer map comes: all monitors were lost, and new ones have other keys.</summary>
    public bool TakesNewMonitors { get; init; }

    /// <summary>At a monitor: each monitor with a lower id that the map lacks was removed.</summary>
    public ulong MonsRemovedBelow { get; init; }

    /// <summary>At a monitor from a backup: id of the first OSD that is newer. Otherwise null.</summary>
    public ulong? FirstLaterOsd { get; init; }

    /// <summary>At a monitor that replaces lost ones and lacks their map: their authority. Otherwise none.</summary>
    public PublicKey FormerAuthority { get; init; }

    /// <summary>Uuid of the cluster; Guid.Empty = not known yet.</summary>
    public Guid Cluster { get; private init; }

    public AuthMode Mode { get; init; }

    /// <summary>Key that signs the certificates of nodes; none = no node has one.</summary>
    public PublicKey Authority { get; init; }

    /// <summary>True if all connections are encrypted, not only signed.</summary>
    public bool Encrypts { get; init; }

    public ClientTable Clients { get; init; } = ClientTable.Empty;

    /// <summary>Addresses of nodes that have no key.</summary>
    public IReadOnlySet<NetAddress> PlainAddresses { get; private init; } = new HashSet<NetAddress>();

    /// <summary>True if a node without a certificate can get one: authority and a monitor have their keys.</summary>
    public bool CanCertify => Mode is not AuthMode.AuthOff && !Authority.IsNone && Mons.Count > 0;

    private Dictionary<uint, (PublicKey Key, Guid Device)> Osds { get; init; } = []; // looked up, never iterated
    private Dictionary<uint, (PublicKey Key, Guid Device)> Mons { get; init; } = [];

    /// <summary>Has all monitors, also those without a key.</summary>
    private ClusterInfo? Record { get; init; }

    public bool IsRemovedMon(PeerRole role, uint id) =>
        role is PeerRole.Mon && id < MonsRemovedBelow && Record is not null && Record.FindMon(new MonId(id)) is null;

    /// <summary>True for an OSD that the map cannot know. It may have the only copy of a newer map.</summary>
    public bool IsLaterOsd(PeerRole role, uint id) =>
        role is PeerRole.Osd && (id >= FirstLaterOsd || !FormerAuthority.IsNone) && KeyOf(role, id).IsNone;

    /// <returns>The key of a node; none if it has none, or if the map does not know the node.</returns>
    public PublicKey KeyOf(PeerRole role, uint id) => Find(role, id).Key;

    /// <returns>Uuid of the device of a node that has a key; Guid.Empty = not known.</returns>
    public Guid DeviceOf(PeerRole role, uint id) => Find(role, id).Device;

    private (PublicKey Key, Guid Device) Find(PeerRole role, uint id) =>
        (role is PeerRole.Mon ? Mons : Osds).GetValueOrDefault(id);

    /// <summary>Returns what a newer map says. An older one, from a monitor that lags, gives no right back.</summary>
    /// <param name="delta">Null = anything may have changed.</param>
    public KnownKeys Follow(ClusterMap map, MapDelta? delta)
    {
        if (map.Cluster is not { } cluster || map.Epoch < Epoch) { return this; }
        bool isAll = delta is null or { Full: true } or { Cluster: true };
        bool areNodesNew = isAll || delta!.Osds.Count > 0;
        if (!areNodesNew && delta!.Clients.Count == 0) { return this; }
        KnownKeys next = this with { Clients = map.Clients, Epoch = map.Epoch };
        if (!areNodesNew) { return next; }
        Dictionary<uint, (PublicKey, Guid)> osds = [], mons = [];
        foreach (OsdInfo osd in map.Osds)
        {
            if (!osd.Key.IsNone) { osds.Add(osd.Id.Value, (osd.Key, osd.Device)); }
        }
        foreach (MonInfo mon in cluster.Mons)
        {
            if (!mon.Key.IsNone) { mons.Add(mon.Id.Value, (mon.Key, mon.Store)); }
        }
        return next with
        {
            HasMap = true,
            Record = cluster,
            Cluster = cluster.Uuid,
            // A recovered map may name their keys a moment later. Without any, no monitor could ever send it.
            TakesNewMonitors = TakesNewMonitors && mons.Count == 0 && cluster.Auth is AuthMode.AuthRequired,
            Mode = cluster.Auth,
            Authority = cluster.Authority,
            Encrypts = cluster.Has(ClusterFlag.Encrypt),
            Osds = osds,
            Mons = mons,
            PlainAddresses = osds.Count == map.Osds.Count ? None.PlainAddresses : PlainOnes(map),
        };
    }

    /// <summary>Finds the addresses of nodes without a key. An address may stand in several records: ports are used
    /// again. Then the OSD that is up has it, or the one whose record is newer.</summary>
    private static HashSet<NetAddress> PlainOnes(ClusterMap map)
    {
        Dictionary<NetAddress, (bool Up, Epoch Changed, bool Plain)> holders = []; // looked up, then made into a set
        foreach (OsdInfo osd in map.Osds)
        {
            Note(osd.PublicAddress, osd.Up, osd.Changed, osd.Key.IsNone);
            Note(osd.ClusterAddress, osd.Up, osd.Changed, osd.Key.IsNone);
        }
        // All monitors of a cluster with an authority have keys, although the map may not name them yet.
        foreach (MonInfo mon in map.Cluster!.Mons) { Note(mon.Address, true, map.Epoch, isPlain: false); }
        HashSet<NetAddress> plain = [];
        foreach ((NetAddress address, (bool Up, Epoch Changed, bool Plain) holder) in holders)
        {
            if (holder.Plain) { _ = plain.Add(address); }
        }
        return plain;

        void Note(NetAddress? address, bool up, Epoch changed, bool isPlain)
        {
            if (address is null) { return; }
            bool isOlder = holders.TryGetValue(address, out (bool Up, Epoch Changed, bool Plain) other)
                && (other.Up, other.Changed.Value).CompareTo((up, changed.Value)) > 0;
            if (!isOlder) { holders[address] = (up, changed, isPlain); }
        }
    }
}
