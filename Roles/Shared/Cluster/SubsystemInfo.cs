using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Google.Protobuf;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>A subsystem of NVMe over Fabrics: volumes, and the hosts that may connect to them.</summary>
internal sealed record SubsystemInfo
{
    public string Nqn { get; init; } = "";

    /// <summary>Serial number that hosts see, unique in the cluster.</summary>
    public string Serial { get; init; } = "";

    /// <summary>Model number that hosts see. No record has it.</summary>
    public string Model { get; init; } = VolumeIds.Model;

    /// <summary>Volumes by ascending number. An image may be gone: an older monitor let it be removed.</summary>
    public IReadOnlyList<NamespaceInfo> Namespaces { get; init; } = [];

    /// <summary>NQNs of the hosts that may connect, in order.</summary>
    public IReadOnlyList<string> Hosts { get; init; } = [];

    /// <summary>Those of them that have to prove who they are, in order.</summary>
    public IReadOnlyList<SecuredHost> Secured { get; init; } = [];

    /// <summary>Grows with each change of a secret; 0 = there was none.</summary>
    public ulong SecretsVersion { get; init; }

    /// <summary>True if every host may connect.</summary>
    public bool AnyHost { get; init; }

    /// <summary>True if hosts without a secret may connect. Gateways serve those only if they trust the peer.</summary>
    public bool BelievesHosts => AnyHost || Hosts.Count > Secured.Count;

    /// <summary>The owner as it is recorded; 0 = none. Older versions record none: see <see cref="OwnerIn"/>.</summary>
    public PoolId Pool { get; init; }

    /// <summary>The key for single pools or images that has let hosts in; * = several; empty = none.</summary>
    public string AllowedBy { get; init; } = "";

    /// <summary>True if one of these keys has managed only single images of a pool.</summary>
    public bool IsNarrow { get; init; }

    public long CreatedMillis { get; init; }

    /// <summary>Number of the volume that was added last.</summary>
    public uint LastNsid { get; init; }

    /// <summary>Numbers that have had a volume; empty until one is added at this version's level.</summary>
    public NsidSet UsedNsids { get; init; } = NsidSet.Empty;

    /// <summary>Revision of the last change of this record.</summary>
    public Epoch Changed { get; init; }

    /// <summary>Returns the pool of the first volume, or else the recorded one; 0 = none, or it is gone.</summary>
    public PoolId OwnerIn(ClusterMap map) =>
        Namespaces is [var first, ..] && map.TryGetImage(first.Image, out ImageInfo? image) ? image.Pool
            : map.TryGetPool(Pool, out _) ? Pool : default;

    /// <summary>True if the manager of any pool may take it over. Secrets go to no one by chance.</summary>
    public bool IsFreeIn(ClusterMap map) => (OwnerIn(map) == default && Secured.Count == 0 && !map.HasTenants)
        || Sabotage.Is(SabotageKind.SubsystemOwnerIgnored);

    public bool Admits(string hostNqn)
    {
        if (AnyHost) { return true; }
        foreach (string host in Hosts)
        {
            if (host == hostNqn) { return true; }
        }
        return false;
    }

    /// <summary>Finds a host that has to prove who it is.</summary>
    public bool TryGetSecured(string hostNqn, out SecuredHost found)
    {
        foreach (SecuredHost one in Secured)
        {
            found = one;
            if (one.Nqn == hostNqn) { return true; }
        }
        found = default;
        return false;
    }

    public bool TryGetNamespace(uint nsid, out NamespaceInfo found)
    {
        (int from, int to) = (0, Namespaces.Count);
        while (from < to)
        {
            int middle = from + ((to - from) / 2);
            found = Namespaces[middle];
            if (found.Nsid == nsid) { return true; }
            if (found.Nsid < nsid) { from = middle + 1; } else { to = middle; }
        }
        found = default;
        return false;
    }

    /// <returns>False if the bytes are no valid record.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, Epoch changed, out SubsystemInfo info)
    {
        info = new SubsystemInfo();
        if (!ProtoReader.TryParse(SubsystemRecord.Parser, bytes, out SubsystemRecord record)
            || !Nqns.IsValid(record.Nqn) || !Nqns.IsSerial(record.Serial)
            || record.Namespaces.Count > ClusterLimits.MaxNamespaces)
        {
            return false;
        }
        NamespaceInfo[] namespaces = new NamespaceInfo[record.Namespaces.Count];
        uint last = 0;
        for (int i = 0; i < namespaces.Length; i++)
        {
            NamespaceRecord one = record.Namespaces[i];
            if (one.Nsid <= last || one.Nsid > ClusterLimits.MaxNamespaces || one.Image == 0) { return false; }
            last = one.Nsid;
            namespaces[i] = new NamespaceInfo(one.Nsid, new ImageId(one.Image),
                one.Snapshot & ~(NamespaceInfo.LargeBlocks | NamespaceInfo.ReadOnly), one.Reused,
                (one.Snapshot & NamespaceInfo.LargeBlocks) != 0, (one.Snapshot & NamespaceInfo.ReadOnly) != 0);
        }
        SortedSet<string> hosts = new(record.Hosts, StringComparer.Ordinal);
        List<SecuredHost> secured = [];
        foreach (SecuredHostRecord one in record.Secured)
        {
            secured.Add(new SecuredHost(one.Host, one.Secret, one.ControllerSecret, one.Tls));
            _ = hosts.Add(one.Host);
        }
        info = new SubsystemInfo
        {
            Nqn = record.Nqn,
            Serial = record.Serial,
            Namespaces = namespaces,
            Hosts = [.. hosts],
            Secured = secured,
            SecretsVersion = record.SecretsVersion,
            AnyHost = record.AnyHost,
            CreatedMillis = record.CreatedMs,
            LastNsid = record.LastNsid,
            UsedNsids = new NsidSet(record.UsedNsids),
            Pool = new PoolId(record.Pool),
            AllowedBy = record.AllowedBy,
            IsNarrow = record.Narrow,
            Changed = changed,
        };
        return true;
    }

    public byte[] ToBytes()
    {
        SubsystemRecord record = new()
        {
            Nqn = Nqn,
            Serial = Serial,
            AnyHost = AnyHost,
            CreatedMs = CreatedMillis,
            LastNsid = LastNsid,
            UsedNsids = UsedNsids.Bits,
            Pool = Pool.Value,
            AllowedBy = AllowedBy,
            Narrow = IsNarrow,
            SecretsVersion = SecretsVersion,
        };
        foreach (string host in Hosts)
        {
            if (!TryGetSecured(host, out _)) { record.Hosts.Add(host); }
        }
        foreach (SecuredHost one in Secured)
        {
            record.Secured.Add(new SecuredHostRecord
            {
                Host = one.Nqn,
                Secret = one.HasSecret,
                ControllerSecret = one.HasControllerSecret,
                Tls = one.HasTls,
            });
        }
        foreach (NamespaceInfo one in Namespaces)
        {
            record.Namespaces.Add(new NamespaceRecord
            {
                Nsid = one.Nsid,
                Image = one.Image.Value,
                Snapshot = one.Variant | (one.IsReadOnly ? NamespaceInfo.ReadOnly : 0),
                Reused = one.IsReused,
            });
        }
        return record.ToByteArray();
    }
}
