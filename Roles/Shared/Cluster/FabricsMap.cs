using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>The part of the cluster map about NVMe over Fabrics: subsystems, gateways and reservations. Records are
/// immutable and replaced as a whole.</summary>
internal sealed class FabricsMap
{
    private readonly SortedDictionary<string, SubsystemInfo> _subsystems = new(StringComparer.Ordinal);
    private readonly SortedDictionary<uint, GatewayInfo> _gateways = [];
    private readonly SortedDictionary<ulong, ReservationInfo> _reservations = [];

    /// <summary>Numbers of volumes. Null until one is sought, which OSDs never do. Never iterated.</summary>
    private Dictionary<(ImageId Image, bool IsSnapshot), int>? _volumes;

    /// <summary>Subsystems in the order of their NQNs.</summary>
    public IReadOnlyCollection<SubsystemInfo> Subsystems => _subsystems.Values;

    /// <summary>Gateways by ascending number, alive or not.</summary>
    public IReadOnlyCollection<GatewayInfo> Gateways => _gateways.Values;

    public IReadOnlyCollection<ReservationInfo> Reservations => _reservations.Values;

    /// <summary>Keys of all records.</summary>
    public IEnumerable<string> Keys
    {
        get
        {
            foreach (SubsystemInfo subsystem in _subsystems.Values) { yield return MapKeys.Subsystem(subsystem.Nqn); }
            foreach (GatewayInfo gateway in _gateways.Values) { yield return MapKeys.Gateway(gateway.Number); }
            foreach (ReservationInfo one in _reservations.Values) { yield return MapKeys.Reservation(one.Image); }
        }
    }

    public bool TryGetSubsystem(string nqn, [NotNullWhen(true)] out SubsystemInfo? subsystem) =>
        _subsystems.TryGetValue(nqn, out subsystem);

    public bool TryGetGateway(uint number, [NotNullWhen(true)] out GatewayInfo? gateway) =>
        _gateways.TryGetValue(number, out gateway);

    public bool TryGetGateway(string name, [NotNullWhen(true)] out GatewayInfo? gateway)
    {
        foreach (GatewayInfo one in _gateways.Values)
        {
            if (one.Name == name)
            {
                gateway = one;
                return true;
            }
        }
        gateway = null;
        return false;
    }

    /// <summary>Finds the gateway that an owner of an image is, or was before its last starts.</summary>
    public bool TryGetGatewayOf(Guid instance, [NotNullWhen(true)] out GatewayInfo? gateway)
    {
        foreach (GatewayInfo one in _gateways.Values)
        {
            if (one.Is(instance))
            {
                gateway = one;
                return true;
            }
        }
        gateway = null;
        return false;
    }

    /// <summary>True if a gateway other than this process is registered, alive or not.</summary>
    public bool HasGatewayBeside(Guid instance) => _gateways.Count > (TryGetGatewayOf(instance, out _) ? 1 : 0);

    /// <summary>Returns the reservation of a volume; without a record there are no registrants.</summary>
    public ReservationInfo ReservationOf(ImageId image) =>
        _reservations.TryGetValue(image.Value, out ReservationInfo? reservation) ? reservation
            : new ReservationInfo { Image = image };

    /// <summary>Finds the subsystem that has an image, or a snapshot of it, among its volumes.</summary>
    /// <param name="snapshot">Only this one, where 0 is the image itself; null = any.</param>
    public bool TryFindImage(ImageId image, [NotNullWhen(true)] out SubsystemInfo? subsystem, out NamespaceInfo found,
        ulong? snapshot = null)
    {
        bool mayHave = (snapshot is null or 0 && Has(image, isSnapshot: false))
            || (snapshot != 0 && Has(image, isSnapshot: true));
        foreach (SubsystemInfo one in mayHave ? Subsystems : [])
        {
            foreach (NamespaceInfo volume in one.Namespaces)
            {
                if (volume.Image == image && volume.Snapshot == (snapshot ?? volume.Snapshot))
                {
                    (subsystem, found) = (one, volume);
                    return true;
                }
            }
        }
        (subsystem, found) = (null, default);
        return false;
    }

    /// <summary>True if a subsystem has the image itself, or any of its snapshots.</summary>
    public bool Has(ImageId image, bool isSnapshot)
    {
        if (_volumes is null)
        {
            _volumes = [];
            foreach (SubsystemInfo one in Subsystems) { CountVolumes(one, 1); }
        }
        return _volumes.ContainsKey((image, isSnapshot));
    }

    private void CountVolumes(SubsystemInfo? subsystem, int step)
    {
        if (_volumes is null || subsystem is null) { return; }
        foreach (NamespaceInfo volume in subsystem.Namespaces)
        {
            (ImageId, bool) key = (volume.Image, volume.Snapshot != 0);
            if ((_volumes[key] = _volumes.GetValueOrDefault(key) + step) == 0) { _ = _volumes.Remove(key); }
        }
    }

    /// <returns>Epoch of the last change of a record, and a function that returns its bytes; null = there is no such
    /// record.</returns>
    public (Epoch Changed, Func<byte[]>? Read) RecordOf(string key)
    {
        if (MapKeys.TryParseSubsystem(key, out string nqn))
        {
            return _subsystems.TryGetValue(nqn, out SubsystemInfo? info) ? (info.Changed, info.ToBytes) : default;
        }
        if (MapKeys.TryParseGateway(key, out uint number))
        {
            return _gateways.TryGetValue(number, out GatewayInfo? info) ? (info.Changed, info.ToBytes) : default;
        }
        return MapKeys.TryParseReservation(key, out ImageId image)
            && _reservations.TryGetValue(image.Value, out ReservationInfo? reservation)
            ? (reservation.Changed, reservation.ToBytes) : default;
    }

    /// <summary>Returns the gateway that should serve a volume while all is well. Every process that has the same map
    /// finds the same one. When a gateway comes or goes, only its own share of the volumes moves.</summary>
    /// <returns>Null if no gateway is alive.</returns>
    public GatewayInfo? PreferredFor(ImageId image)
    {
        GatewayInfo? best = null;
        ulong most = 0;
        foreach (GatewayInfo gateway in _gateways.Values)
        {
            ulong weight = Mix.Fold(gateway.Number, image.Value);
            if (!gateway.IsAlive || (best is not null && weight <= most)) { continue; }
            (best, most) = (gateway, weight);
        }
        return best;
    }

    /// <inheritdoc cref="ClusterMap.TryPut"/>
    internal bool TryPut(string key, ReadOnlySpan<byte> value, Epoch revision)
    {
        if (MapKeys.TryParseSubsystem(key, out string nqn))
        {
            if (!SubsystemInfo.TryRead(value, revision, out SubsystemInfo subsystem) || subsystem.Nqn != nqn)
            {
                return false;
            }
            CountVolumes(_subsystems.GetValueOrDefault(nqn), -1);
            CountVolumes(_subsystems[nqn] = subsystem, 1);
        }
        else if (MapKeys.TryParseGateway(key, out uint number))
        {
            if (!GatewayInfo.TryRead(value, revision, out GatewayInfo gateway) || gateway.Number != number)
            {
                return false;
            }
            _gateways[number] = gateway;
        }
        else if (MapKeys.TryParseReservation(key, out ImageId image))
        {
            if (!ReservationInfo.TryRead(value, revision, out ReservationInfo reservation)
                || reservation.Image != image)
            {
                return false;
            }
            _reservations[image.Value] = reservation;
        }
        return true;
    }

    internal void Remove(string key)
    {
        if (MapKeys.TryParseSubsystem(key, out string nqn))
        {
            if (_subsystems.Remove(nqn, out SubsystemInfo? old)) { CountVolumes(old, -1); }
        }
        else if (MapKeys.TryParseGateway(key, out uint number)) { _ = _gateways.Remove(number); }
        else if (MapKeys.TryParseReservation(key, out ImageId image)) { _ = _reservations.Remove(image.Value); }
    }

    /// <inheritdoc cref="ClusterMap.Follow"/>
    internal void Follow(FabricsMap source, MapDelta delta)
    {
        _volumes = null;
        if (delta.Full)
        {
            Replace(_subsystems, source._subsystems);
            Replace(_gateways, source._gateways);
            Replace(_reservations, source._reservations);
        }
        foreach (string nqn in delta.Subsystems) { Copy(_subsystems, source._subsystems, nqn); }
        foreach (uint number in delta.Gateways) { Copy(_gateways, source._gateways, number); }
        foreach (ImageId image in delta.Reservations) { Copy(_reservations, source._reservations, image.Value); }
    }

    private static void Replace<TKey, T>(SortedDictionary<TKey, T> table, SortedDictionary<TKey, T> source)
        where TKey : notnull
    {
        table.Clear();
        foreach ((TKey key, T value) in source) { table.Add(key, value); }
    }

    private static void Copy<TKey, T>(SortedDictionary<TKey, T> table, SortedDictionary<TKey, T> source, TKey key)
        where TKey : notnull
    {
        if (source.TryGetValue(key, out T? value)) { table[key] = value; }
        else { _ = table.Remove(key); }
    }
}
