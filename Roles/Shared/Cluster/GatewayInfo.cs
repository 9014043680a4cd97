using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Google.Protobuf;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>A process that serves volumes by NVMe over Fabrics.</summary>
internal sealed record GatewayInfo
{
    /// <summary>Number of earlier processes that are remembered: more than can start within an owner's time to
    /// live.</summary>
    public const int EarlierKept = 8;

    /// <summary>1 to 62. Stays with the name over restarts.</summary>
    public uint Number { get; init; }

    public string Name { get; init; } = "";

    /// <summary>Uuid of the process, under which it owns images.</summary>
    public Guid Instance { get; init; }

    /// <summary>Processes before this one, the newest first. They may still own images.</summary>
    public IReadOnlyList<Guid> Earlier { get; init; } = [];

    /// <summary>Addresses at which hosts reach the gateway over TCP.</summary>
    public IReadOnlyList<NetAddress> Addresses { get; init; } = [];

    /// <summary>The same for RDMA.</summary>
    public IReadOnlyList<NetAddress> RdmaAddresses { get; init; } = [];

    /// <summary>Full name of the machine.</summary>
    public string Host { get; init; } = "";

    /// <summary>Name of the key that the gateway came with; empty = none.</summary>
    public string Client { get; init; } = "";

    /// <summary>True if the gateway is known to trust no network: hosts on other machines need a secret or
    /// TLS.</summary>
    public bool NeedsProof { get; init; }

    /// <summary>True if the gateway was heard within its time to live.</summary>
    public bool IsAlive { get; init; }

    /// <summary>True if the gateway ended in an orderly way.</summary>
    public bool IsStopped { get; init; }

    public long StartedMillis { get; init; }

    /// <summary>Revision of the last change of this record.</summary>
    public Epoch Changed { get; init; }

    /// <summary>True if a process is this gateway, or was before its last starts.</summary>
    public bool Is(Guid instance)
    {
        if (instance == Guid.Empty) { return false; }
        if (Instance == instance) { return true; }
        foreach (Guid earlier in Earlier)
        {
            if (earlier == instance) { return true; }
        }
        return false;
    }

    /// <summary>Returns the addresses of both kinds, as an operator writes them.</summary>
    public string[] AddressTexts()
    {
        List<string> texts = [];
        foreach (NetAddress address in Addresses) { texts.Add(address.ToString()); }
        foreach (NetAddress address in RdmaAddresses) { texts.Add($"{NetAddress.RdmaScheme}{address}"); }
        return [.. texts];
    }

    /// <returns>False if the bytes are no valid record.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, Epoch changed, out GatewayInfo info)
    {
        info = new GatewayInfo();
        if (!ProtoReader.TryParse(GatewayRecord.Parser, bytes, out GatewayRecord record)
            || record.Number is 0 or > ClusterLimits.MaxGateways || !Names.IsValid(record.Name)
            || !UuidBytes.TryRead(record.Instance, out Guid instance)
            || AddressesOf(record.Addresses) is not { } addresses || AddressesOf(record.RdmaAddresses) is not { } rdma)
        {
            return false;
        }
        List<Guid> earlier = [];
        foreach (ByteString uuid in record.Earlier)
        {
            if (!UuidBytes.TryRead(uuid, out Guid one)) { return false; }
            earlier.Add(one);
        }
        info = new GatewayInfo
        {
            Number = record.Number,
            Name = record.Name,
            Instance = instance,
            Earlier = earlier,
            Addresses = addresses,
            RdmaAddresses = rdma,
            Host = record.Host,
            Client = record.Client,
            NeedsProof = record.NeedsProof,
            IsAlive = record.Alive,
            IsStopped = record.Stopped,
            StartedMillis = record.StartedMs,
            Changed = changed,
        };
        return true;
    }

    public byte[] ToBytes()
    {
        GatewayRecord record = new()
        {
            Number = Number,
            Name = Name,
            Instance = UuidBytes.ToBytes(Instance),
            Host = Host,
            Client = Client,
            NeedsProof = NeedsProof,
            Alive = IsAlive,
            Stopped = IsStopped,
            StartedMs = StartedMillis,
        };
        foreach (NetAddress address in Addresses) { record.Addresses.Add(address.ToString()); }
        foreach (NetAddress address in RdmaAddresses) { record.RdmaAddresses.Add(address.ToString()); }
        foreach (Guid one in Earlier) { record.Earlier.Add(UuidBytes.ToBytes(one)); }
        return record.ToByteArray();
    }

    /// <returns>Null if a text is no address.</returns>
    private static List<NetAddress>? AddressesOf(IEnumerable<string> texts)
    {
        List<NetAddress> addresses = [];
        foreach (string text in texts)
        {
            if (!NetAddress.TryParse(text, 0, out NetAddress? address)) { return null; }
            addresses.Add(address);
        }
        return addresses;
    }
}
