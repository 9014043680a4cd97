using System;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Csi.Calls;
using Fastblock.Roles.Csi.Cluster;
using Fastblock.Roles.Csi.Proto;
using Fastblock.Roles.Shared.Management;

namespace Fastblock.Roles.Csi.Node;

/// <summary>The node's devices, as its map service has them. The driver itself carries no I/O.</summary>
/// <param name="node">The name by which Kubernetes knows this node.</param>
internal sealed class NodeDevices(DeviceMapClient service, string node, Log log)
{
    /// <summary>The one segment of all nodes. The provisioner reports no capacity for nodes without any.</summary>
    private const string Segment = "csi.fastblock.io/node";

    public string Host() => service.Host().Host;

    public NodeAnswer Describe()
    {
        DeviceMapHost host = service.Host();
        log.Info($"the volumes of node {node} are attached to host {host.Host}");
        if (host.LacksMultipath)
        {
            log.Warn("this node's kernel has no NVMe multipath, so pods get I/O errors in a long pause: "
                + "boot with nvme_core.multipath=Y");
        }
        int ownDevices = service.List().FindAll(row => !row.Guest).Count;
        return new NodeAnswer
        {
            Id = CsiNames.NodePrefix + host.Host,
            MostVolumes = Math.Max(1, host.MaxDevices - ownDevices), // 0 would mean no limit
            Topology = new() { Segments = { [Segment] = "true" } },
        };
    }

    public NodeDevice? Find(string volume) =>
        CsiNames.Volume(volume) is not null && service.List().Find(row => row.Image == volume) is { } found
            ? DeviceOf(found) : null;

    public NodeDevice Require(string volume) =>
        Find(volume) ?? throw Refusal.NotFound($"no volume {volume} is staged on node {node}");

    /// <summary>Maps as a guest's disk: the node must not activate the LVM or RAID that a claim may hold.</summary>
    public NodeDevice Map(KnownVolume volume, AttachMode mode, string? key, string cluster) =>
        DeviceOf(service.Add(new DeviceMapRequest($"{volume.Spec}")
        {
            ReadOnly = mode is AttachMode.ReadOnly,
            Shared = mode is AttachMode.Shared,
            Guest = true,
            OnlyAttached = true,
            ImageKey = key,
            Cluster = cluster,
        }));

    public void Unmap(string volume) => service.Remove(volume);

    /// <summary>Unmounts a file system whose device was taken away, as by 'unmap --force'.</summary>
    public static void UnmountOrphan(string path)
    {
        if (MountEntry.At(path) is { Type: VolumeUse.Ext4 or VolumeUse.Xfs } mount
            && !Directory.Exists($"/sys/dev/block/{mount.Number}"))
        {
            MountEntry.Unmount(path);
        }
    }

    private static NodeDevice DeviceOf(DeviceMapRow row) =>
        new(row.Id, row.Device, row.SizeBytes, row.ReadOnly, row.State == DeviceMapRow.Ended ? row.Reason : null);
}
