using System;
using System.IO;
using System.Linq;
using Fastblock.Roles.Csi.Node;
using Fastblock.Roles.Csi.Proto;
using Fastblock.Tests.E2e.Kit;

namespace Fastblock.Tests.E2e.Platforms.Csi;

/// <summary>A node with its driver and a stand-in of its map service, called as by kubelet.</summary>
internal sealed class CsiNode : IDisposable
{
    public const string Host = "worker";

    private readonly CsiCluster _rig;

    public CsiNode(CsiCluster rig)
    {
        (_rig, Map) = (rig, new MapStandIn(rig.Cluster, Host));
        // A link and a blank: the kernel's table shows other paths than the calls.
        Folder = rig.PathOf(Path.GetRandomFileName());
        Directory.CreateSymbolicLink(Folder, Directory.CreateDirectory($"{Folder} real").FullName);
        Driver = Start();
    }

    public MapStandIn Map { get; }
    public CsiDriver Driver { get; }
    public string Folder { get; }

    public CsiDriver Start(params string[] options) => new(_rig.Cluster,
        ["--node", "other-name", "--map-socket", Map.Socket, "--key", _rig.PathOf("node.secret"), .. options]);

    public string StagingOf(string volume) => $"{Folder}/{volume}/staged";

    /// <summary>Attaches and stages.</summary>
    public void Stage(string volume, Capability use, string? key = null)
    {
        _rig.Controller.Attach(volume, Host, use);
        StageCall call = new() { Volume = volume, Staging = StagingOf(volume), Capability = use };
        if (key is not null) { call.Secrets["image-key"] = key; }
        Driver.Call("NodeStageVolume", call);
    }

    public string Publish(string volume, Capability use, string pod, bool isReadOnly = false)
    {
        PublishCall call = new() { Volume = volume, Staging = StagingOf(volume), Capability = use };
        (call.Target, call.ReadOnly) = ($"{Folder}/{pod}/mount", isReadOnly);
        Driver.Call("NodePublishVolume", call);
        return call.Target;
    }

    /// <summary>Unpublishes, unstages and detaches.</summary>
    public void Release(string volume, params string[] targets)
    {
        foreach (string target in targets) { Driver.Call("NodeUnpublishVolume", Claims.At(volume, target)); }
        Driver.Call("NodeUnstageVolume", Claims.At(volume, StagingOf(volume)));
        _rig.Controller.Detach(volume, Host);
    }

    public long Expand(string volume, string path, long bytes) => Driver.Call<Number>("NodeExpandVolume",
        new NodeExpandCall
        {
            Volume = volume,
            Path = path,
            Size = new() { LeastBytes = _rig.Controller.Expand(volume, bytes) },
        }).Value;

    public Usage Measure(string volume, string path) =>
        Driver.Call<UsageAnswer>("NodeGetVolumeStats", Claims.At(volume, path)).All[0];

    public void Dispose()
    {
        Driver.Dispose();
        foreach (MountEntry left in Enumerable.Reverse(MountEntry.All()))
        {
            if (left.Point.StartsWith(Folder, StringComparison.Ordinal)) { Shell.Run("umount", left.Point); }
        }
        Map.Dispose();
    }
}
