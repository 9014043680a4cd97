using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Google.Protobuf;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>One OSD as the map knows it.</summary>
internal sealed record OsdInfo
{
    /// <summary>The <see cref="DownReason"/> of an OSD that runs, but whose device hangs. It is on the wire.</summary>
    public const string HungReason = "its device does not answer";

    public OsdId Id { get; init; }

    /// <summary>Uuid of the OSD's device. Never changes: another uuid under this id is refused.</summary>
    public Guid Device { get; init; }

    /// <summary>Address for clients; null until the first boot.</summary>
    public NetAddress? PublicAddress { get; init; }

    /// <summary>Address for other OSDs.</summary>
    public NetAddress? ClusterAddress { get; init; }

    public string Host { get; init; } = "";
    public string Rack { get; init; } = "";

    /// <summary>Machine for which host and rack were given; empty = an older version wrote the record.</summary>
    public string PlacedOn { get; init; } = "";

    /// <summary>Machine of the last boot; empty = unknown.</summary>
    public string RunsOn { get; init; } = "";

    /// <summary>Hosts that the OSD has left on its own word, one in a line. 'osd move' confirms its place, and clears
    /// them.</summary>
    public string FormerHosts { get; init; } = "";

    /// <summary>nvme, ssd, hdd, or a name of the operator's; empty = none.</summary>
    public string DeviceClass { get; init; } = "";

    /// <summary>The physical disk at the last boot, never changed; null = not known.</summary>
    public DiskRecord? Disk { get; init; }

    /// <summary>Share of the data, relative to other OSDs; by default the size in MiB.</summary>
    public ulong Weight { get; init; }

    public int Shards { get; init; }

    /// <summary>True if the OSD was heard recently. Says nothing about quorums, which the PGs determine
    /// themselves.</summary>
    public bool Up { get; init; }

    /// <summary>True if the OSD takes part in placement.</summary>
    public bool In { get; init; }

    /// <summary>True if the monitors put the OSD out because it was silent. It comes
    /// back in with its next boot.</summary>
    public bool AutoOut { get; init; }

    public long SizeBytes { get; init; }

    /// <summary>Size of the device for which the weight stands; 0 = that of its mkfs.</summary>
    public long GrownBytes { get; init; }

    /// <summary>The OSD that 'osd remake' has replaced by this one; null = none.</summary>
    public OsdId? Predecessor { get; init; }

    /// <summary>Number of boots, by which a late heartbeat of an earlier one is recognised.</summary>
    public ulong Boots { get; init; }

    /// <summary>True if the OSD takes no new data. PGs with a replica there refuse writes that need room.</summary>
    public bool Full { get; init; }

    /// <summary>True if the OSD is nearly full.</summary>
    public bool NearFull { get; init; }

    /// <summary>Reason why the OSD stopped, if it could report one; cleared by its next boot.</summary>
    public string DownReason { get; init; } = "";

    /// <summary>True if the OSD is down although it runs: its peers do not reach it. It
    /// comes back when they do.</summary>
    public bool Unreachable { get; init; }

    /// <summary>Newest line of the device that began with an old copy; 0 = none.</summary>
    public uint RestoredLine { get; init; }

    /// <summary>True if the device was found to be an old copy, until the operator clears the mark.</summary>
    public bool IsRestored { get; init; }

    /// <summary>Key by which the OSD proves who it is; none = it has none yet.</summary>
    public PublicKey Key { get; init; }

    /// <summary>Revision of the last change of this record.</summary>
    public Epoch Changed { get; init; }

    /// <summary>The disk for people: "/dev/nvme1n1 MODEL SERIAL", or "-".</summary>
    public string DiskText => Disk is null ? "-"
        : string.Join(' ', Array.FindAll([Disk.Path, Disk.Model, Disk.Serial], part => part.Length > 0));

    public bool WasOn(string host) => host.Length > 0 && Array.IndexOf(FormerHosts.Split('\n'), host) >= 0;

    /// <summary>Returns the weight after a change of the device's size. A weight of 0 stays.</summary>
    public ulong WeightFor(long bytes, long formerBytes) => Weight == 0 || bytes <= 0 || formerBytes <= 0 ? Weight
        : (ulong)Int128.Clamp((((Int128)Weight * bytes) + (formerBytes / 2)) / formerBytes, 1, ClusterLimits.MaxWeight);

    /// <returns>False if the bytes are no valid record.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, Epoch changed, out OsdInfo info)
    {
        info = new OsdInfo();
        if (!ProtoReader.TryParse(OsdRecord.Parser, bytes, out OsdRecord record)) { return false; }
        if (!UuidBytes.TryRead(record.DeviceUuid, out Guid device) || record.Id >= ClusterLimits.IdsEnd)
        {
            return false;
        }
        if (!TryReadAddress(record.PublicAddress, out NetAddress? publicAddress)) { return false; }
        if (!TryReadAddress(record.ClusterAddress, out NetAddress? clusterAddress)) { return false; }
        if (record.Shards > ClusterLimits.MaxShards || record.SizeBytes < 0) { return false; }
        info = new OsdInfo
        {
            Id = new OsdId(record.Id),
            Device = device,
            PublicAddress = publicAddress,
            ClusterAddress = clusterAddress,
            Host = record.Host,
            Rack = record.Rack,
            PlacedOn = record.PlacedOn,
            RunsOn = record.RunsOn,
            FormerHosts = record.FormerHosts,
            DeviceClass = record.DeviceClass,
            Disk = record.Disk,
            Weight = record.Weight,
            Shards = (int)record.Shards,
            Up = record.Up,
            In = record.In,
            SizeBytes = record.SizeBytes,
            GrownBytes = record.GrownBytes,
            Predecessor = record.Predecessor == 0 ? null : new OsdId(record.Predecessor - 1),
            Boots = record.Boots,
            Full = record.Full,
            NearFull = record.NearFull,
            AutoOut = record.AutoOut,
            DownReason = record.DownReason,
            Unreachable = record.Unreachable,
            RestoredLine = record.RestoredLine,
            IsRestored = record.Restored,
            Key = PublicKey.TryRead(record.PublicKey.Span, out PublicKey key) ? key : default,
            Changed = changed,
        };
        return true;
    }

    public byte[] ToBytes() => new OsdRecord
    {
        Id = Id.Value,
        DeviceUuid = UuidBytes.ToBytes(Device),
        PublicAddress = PublicAddress?.ToString() ?? "",
        ClusterAddress = ClusterAddress?.ToString() ?? "",
        Host = Host,
        Rack = Rack,
        PlacedOn = PlacedOn,
        RunsOn = RunsOn,
        FormerHosts = FormerHosts,
        DeviceClass = DeviceClass,
        Disk = Disk,
        Weight = Weight,
        Shards = (uint)Shards,
        Up = Up,
        In = In,
        SizeBytes = SizeBytes,
        GrownBytes = GrownBytes,
        Predecessor = (Predecessor?.Value + 1) ?? 0,
        Boots = Boots,
        Full = Full,
        NearFull = NearFull,
        AutoOut = AutoOut,
        DownReason = DownReason,
        Unreachable = Unreachable,
        RestoredLine = RestoredLine,
        Restored = IsRestored,
        PublicKey = KeyBytes.Of(Key),
    }.ToByteArray();

    private static bool TryReadAddress(string text, out NetAddress? address)
    {
        address = null;
        return text.Length == 0 || NetAddress.TryParse(text, 0, out address);
    }
}
