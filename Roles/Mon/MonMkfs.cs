using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Raft.Host;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Device;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Label;
using Fastblock.Storage.Log;

namespace Fastblock.Roles.Mon;

/// <summary>Parameters from which `mon mkfs` makes a device.</summary>
internal sealed record MonMkfs
{
    /// <summary>Uuid of the cluster, the same for all its monitors.</summary>
    public required Guid Cluster { get; init; }

    public required MonId Id { get; init; }

    /// <summary>New cluster: the address of each monitor, 1, 3 or 5 of them. A monitor's id
    /// is its place in the list.</summary>
    public IReadOnlyList<NetAddress> Mons { get; init; } = [];

    /// <summary>Existing cluster: its monitors, including this one, which then joins instead of founding a group. Empty
    /// for a new cluster.</summary>
    public IReadOnlyList<MonInfo> Joins { get; init; } = [];

    /// <summary>Address of this monitor, by which all others know it.</summary>
    public NetAddress? Address
    {
        get
        {
            foreach (MonInfo mon in Joins)
            {
                if (mon.Id == Id) { return mon.Address; }
            }
            return Id.Value < Mons.Count ? Mons[(int)Id.Value] : null;
        }
    }

    /// <summary>Revision of the cluster's store at which <see cref="Joins"/> were its monitors.</summary>
    public ulong JoinsRevision { get; init; }

    /// <summary>Default number of shards of new OSDs.</summary>
    public int Shards { get; init; } = 1;

    /// <summary>A new, random uuid for the store on this device.</summary>
    public required Guid Store { get; init; }

    /// <summary>Key of a monitor that joins, with its certificate. Null = it makes one at its first start.</summary>
    public NodeKeyBlock? Key { get; init; }

    /// <summary>Keys that a new cluster requires from its first moment; null = it admits everybody.</summary>
    public FoundingKeys? Founding { get; init; }

    /// <summary>Contents of the store; null = it begins empty.</summary>
    public MonBackup? Backup { get; private init; }

    /// <summary>True to overwrite a valid label.</summary>
    public bool Force { get; init; }

    public long CreatedWallMillis { get; init; }

    /// <summary>Returns the parameters of a monitor that takes the place of the one that gave a backup. The OSDs know
    /// its id, store and key.</summary>
    public static MonMkfs Of(MonBackup backup, ClusterInfo cluster, NetAddress address)
    {
        MonInfo self = cluster.FindMon(new MonId(backup.MonId))! with { Address = address };
        return new MonMkfs
        {
            Cluster = cluster.Uuid,
            Id = self.Id,
            Joins = [self],
            Shards = cluster.Shards,
            Store = self.Store,
            Key = backup.MonSecret.IsEmpty ? null : new NodeKeyBlock
            {
                Secret = backup.MonSecret.ToByteArray(),
                Authority = cluster.Authority.IsNone ? [] : cluster.Authority.ToBytes(),
                Sequence = 1,
            },
            Backup = backup,
            Force = true,
            CreatedWallMillis = cluster.CreatedMillis,
        };
    }

    /// <summary>Checks the parameters of a new cluster.</summary>
    /// <returns>Null if they are valid, otherwise what is wrong.</returns>
    public string? WhyNot()
    {
        if (Mons.Count is not (1 or 3 or 5)) { return $"{Mons.Count} monitors: use 1, 3 or 5"; }
        if (Id.Value >= Mons.Count)
        {
            return $"monitor id {Id.Value}: must be below the number of monitors, {Mons.Count}";
        }
        if (Shards is < 1 or > ClusterLimits.MaxShards)
        {
            return $"{Shards} shards: must be 1 to {ClusterLimits.MaxShards}";
        }
        if (Cluster == Guid.Empty || Store == Guid.Empty) { return "the uuid must not be all zeros"; }
        SortedSet<string> seen = new(StringComparer.Ordinal);
        foreach (NetAddress mon in Mons)
        {
            if (mon.Port == 0) { return $"{mon}: a monitor needs a fixed port"; }
            if (mon.IsWildcard)
            {
                return $"{mon}: no peer can connect there; give the address that others reach it by, and 'fastblock "
                    + $"mon --listen' where it listens";
            }
            if (!seen.Add(mon.ToString())) { return $"{mon} is named twice"; }
        }
        return null;
    }

    private FormatOptions Format => new()
    {
        Cluster = Cluster,
        Kind = NodeKind.Mon,
        NodeId = Id.Value,
        Device = Store,
        CreatedWallMillis = CreatedWallMillis,
        Force = Force,
    };

    /// <summary>Runs <see cref="RunAsync"/> with a mark on the device until it has ended. If it is interrupted, the
    /// next run recognises the leftovers.</summary>
    public async ReactorTask<LabelResult> RunMarkedAsync(Reactor reactor, IBlockDevice device)
    {
        LabelStatus planned = DeviceGeometry.TryPlan(device.SizeBytes, Format, out _, out string text);
        // the device stays as it was
        if (planned is not LabelStatus.Ok) { return new LabelResult(planned, null, text); }
        Errno status = await MkfsMark.WriteAsync(device, NodeKind.Mon, Cluster, Store);
        if (status is not Errno.None) { return Failed(null, status); }
        LabelResult made = await RunAsync(reactor, device);
        if (made.Status is not LabelStatus.Ok) { return made; }
        status = await MkfsMark.ClearAsync(device);
        return status is Errno.None ? made : Failed(made.Label, status);
    }

    /// <summary>Writes the label, an empty store, and the identity of this monitor. All
    /// are durable on return.</summary>
    /// <returns>Ok, or what went wrong in words.</returns>
    public async ReactorTask<LabelResult> RunAsync(Reactor reactor, IBlockDevice device)
    {
        Errno written = Key is null ? Errno.None : await Key.WriteAsync(device, Store, device.SizeBytes);
        if (written is not Errno.None) { return Failed(null, written); }
        LabelResult made = await LabelledDevice.FormatAsync(reactor, device, Format);
        if (made.Status is not LabelStatus.Ok) { return made; }
        DeviceLabel label = made.Label!;
        DevicePartition part = new(reactor, device, label.PartOffset(0), label.PartBytes);
        ShardLayoutResult layout = await ShardLayout.OpenAsync(reactor, part, label, 0);
        if (layout.Status is not LabelStatus.Ok) { return new LabelResult(layout.Status, label, layout.Text); }
        using KvStore kv = new();
        LogOpenResult opened = await DiskLog.OpenAsync(reactor, layout.Layout!, new DiskLogOptions(),
            new RaftReplay(), kv);
        if (opened.Status is not Errno.None) { return new LabelResult(LabelStatus.Io, label, opened.Text); }
        DurableSignal stored = new();
        MonDisk disk = new(kv);
        // The identity comes last: a device without one does not start.
        Errno status = Backup is null ? Errno.None : await FillAsync(reactor, device, disk, Backup);
        ulong sequence = 0;
        if (status is Errno.None) { status = disk.WriteIdentity(Identity(), stored, out sequence); }
        if (status is Errno.None)
        {
            stored.Sequence = sequence;
            status = await stored.Signal;
        }
        Errno closed = await opened.Log!.CloseAsync();
        status = status is Errno.None ? closed : status;
        return status is Errno.None ? made : Failed(label, status);
    }

    private async ReactorTask<Errno> FillAsync(Reactor reactor, IBlockDevice device, MonDisk disk, MonBackup backup)
    {
        foreach ((string key, byte[] value, ulong revision) in RestoredStore.RecordsOf(backup, reactor.Prng))
        {
            disk.AddValue(key, value, revision);
        }
        disk.AddState(backup.Revision, applied: 1);
        while (!disk.TryFlush() || !disk.IsDurable)
        {
            if (disk.HasFailed) { return Errno.Io; }
            if (disk.IsStuck) { return Errno.NoSpace; }
            await reactor.Delay(Units.NanosPerMilli);
        }
        return await new MonOrder(AloneState.Wanted, Address!.ToString()).WriteAsync(device, Store);
    }

    private static LabelResult Failed(DeviceLabel? label, Errno status) =>
        new(LabelStatus.Io, label, $"the device failed: {ErrnoText.Of(status)}");

    private MonIdentity Identity()
    {
        MonIdentity identity = new()
        {
            ClusterUuid = UuidBytes.ToBytes(Cluster),
            MonId = Id.Value,
            StoreUuid = UuidBytes.ToBytes(Store),
            Shards = (uint)Shards,
            CreatedMs = CreatedWallMillis,
            Joins = Joins.Count > 0 && Backup is null,
            Restored = Backup is not null,
            MembersRevision = JoinsRevision,
            Founding = Founding,
            MakesOpen = Mons.Count > 0 && Founding is null,
        };
        foreach (MonInfo mon in Joins)
        {
            identity.Members.Add(new MonIdentityMember
            {
                Id = mon.Id.Value,
                Address = mon.Address.ToString(),
                StoreUuid = UuidBytes.ToBytes(mon.Store),
            });
        }
        for (int i = 0; i < Mons.Count; i++)
        {
            identity.Members.Add(new MonIdentityMember
            {
                Id = (uint)i,
                Address = Mons[i].ToString(),
                StoreUuid = i == Id.Value ? UuidBytes.ToBytes(Store) : Google.Protobuf.ByteString.Empty,
            });
        }
        return identity;
    }
}
