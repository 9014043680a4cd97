using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Csi.Calls;
using Fastblock.Roles.Csi.Proto;
using Grpc.Core;

namespace Fastblock.Roles.Csi.Node;

/// <summary>Gives a staged volume to a pod, by a bind mount of its file system or of its device's file.</summary>
internal sealed class Publishing(NodeDevices devices, BusyNames busy)
{
    public Nothing Publish(PublishCall call)
    {
        Refusal.Required(call.Volume, "id");
        string target = MountEntry.RequirePath(call.Target, "target path");
        VolumeUse use = VolumeUse.Supported(call.Capability, StatusCode.FailedPrecondition);
        if (call.Staging.Length == 0) { throw Refusal.WrongState("the staging path is missing"); }
        string staging = MountEntry.RequirePath(call.Staging, "staging path");
        using IDisposable held = busy.Hold(call.Volume);
        NodeDevice device = devices.Require(call.Volume).RequireLive();
        List<MountEntry> mounts = device.Mounts();
        MountEntry? staged = mounts.Find(one => one.IsAt(staging));
        bool isBlock = use.Mount is null;
        bool isReadOnly = call.ReadOnly || use.IsReadOnly || device.IsReadOnly || staged is { IsReadOnly: true };
        if (MountEntry.At(target) is { } there)
        {
            return mounts.Contains(there) && there.IsReadOnly == isReadOnly && device.HasFileSystem(there) != isBlock
                ? new Nothing() : throw Refusal.Exists($"{target} has another volume, or this one in another way");
        }
        // Otherwise the pod would write into the empty folder, on the node's own disk.
        if (isBlock != (staged is null)) { throw Refusal.WrongState($"{call.Volume} is not staged for this use"); }
        if (use.Mode is AccessMode.PodWrites && mounts.Find(one => !one.IsAt(staging)) is { } other)
        {
            throw Refusal.WrongState($"{call.Volume} is for one pod, and is published at {other.Point}");
        }
        Directory.CreateDirectory(isBlock ? Path.GetDirectoryName(target)! : target);
        if (isBlock && !File.Exists(target)) { File.WriteAllBytes(target, []); }
        string source = !isBlock ? staging : isReadOnly && !device.IsReadOnly ? device.MakeView() : device.Device;
        Errno error = MountCalls.Bind(source, target, isReadOnly);
        return error == Errno.None ? new Nothing()
            : throw Refusal.Of(StatusCode.Internal, $"{source} was not mounted at {target}: {ErrnoText.Of(error)}");
    }

    /// <summary>Needs neither the cluster nor the map service, so a pod can always end. Removes no data.</summary>
    public Nothing Unpublish(PlaceCall call)
    {
        string target = MountEntry.RequirePath(call.Place, "target path");
        using IDisposable held = busy.Hold(Refusal.Required(call.Volume, "id"));
        while (MountEntry.At(target) is not null) { MountEntry.Unmount(target); }
        if (Directory.Exists(target)) { Directory.Delete(target); }
        else if (Libc.lstat(target, out FileStatus file) == 0 && file is { IsRegularFile: true, SizeBytes: 0 })
        {
            File.Delete(target);
        }
        return new Nothing();
    }
}
