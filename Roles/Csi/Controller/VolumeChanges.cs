using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Csi.Calls;
using Fastblock.Roles.Csi.Cluster;
using Fastblock.Roles.Csi.Proto;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Csi.Controller;

/// <summary>Attaches, detaches, expands and limits volumes.</summary>
internal sealed class VolumeChanges(ClusterLink cluster, Catalog catalog, BusyNames busy, Log log)
{
    public Nothing Attach(AttachCall call)
    {
        VolumeUse use = VolumeUse.Supported(call.Capability);
        Refusal.Required(call.Node, "node's id");
        using IDisposable held = busy.Hold(call.Volume);
        KnownVolume volume = catalog.Volume(call.Volume);
        string host = CsiNames.Host(call.Node) ?? throw Refusal.NotFound($"no node has reported the id '{call.Node}'");
        AttachMode mode = ModeFor(volume, host, use, call.ReadOnly);
        if (!catalog.TryAdopt(volume))
        {
            log.Warn($"{volume.Spec} has no free space for the label that protects its name: do not rename it");
        }
        ImageAttachRequest request = new() { Image = volume.Id, Host = host, Mode = mode };
        cluster.Ask($"attaching {volume.Spec}", () => cluster.Attachments.AttachAsync(request));
        return new Nothing();
    }

    /// <summary>Fences the node, even if the monitors list it no more: an earlier call may have missed a PG.</summary>
    public Nothing Detach(PlaceCall call)
    {
        using IDisposable held = busy.Hold(call.Volume);
        if (catalog.Find(CsiNames.Volume(call.Volume)) is not { } volume) { return new Nothing(); }
        string host = CsiNames.Host(call.Place) ?? call.Place;
        ImageDetachRequest request = new() { Image = volume.Id, Host = host, All = call.Place.Length == 0 };
        cluster.Ask($"detaching {volume.Spec}", () => cluster.Attachments.DetachAsync(request));
        return new Nothing();
    }

    public ExpandAnswer Expand(ExpandCall call)
    {
        if (call.Size is null) { throw Refusal.Invalid("the capacity range is missing"); }
        if (call.Capability is not null) { VolumeUse.Supported(call.Capability); }
        using IDisposable held = busy.Hold(call.Volume);
        KnownVolume volume = catalog.Volume(call.Volume);
        ImageResizeRequest request = new() { Pool = volume.Spec.Pool, Name = volume.Spec.Image, Id = volume.Id };
        request.SizeBytes = VolumeClass.SizeIn(call.Size, volume.Image.SizeBytes, hasContents: true);
        try { cluster.Ask($"expanding {volume.Spec}", () => cluster.Images.ResizeAsync(request)); }
        catch (OperatorException error) when (error.Reason is ErrorCode.QuotaExceeded)
        {
            // After any other code, the resizer repeats this size even if the claim is lowered.
            throw Refusal.OutOfRange(error.Message);
        }
        // Also for a block volume: the node waits until its kernel shows the size.
        return new ExpandAnswer { SizeBytes = request.SizeBytes, NeedsNode = true };
    }

    public Nothing Modify(VolumeCall call)
    {
        VolumeClass attributes = new([], call.Attributes);
        using IDisposable held = busy.Hold(call.Volume);
        attributes.Limit(cluster, catalog.Volume(call.Volume).Spec);
        return new Nothing();
    }

    /// <summary>Chooses the mode of an attachment. Throws if another attachment is in the way.</summary>
    private static AttachMode ModeFor(KnownVolume volume, string host, VolumeUse use, bool isReadOnly)
    {
        AttachmentRecord[] all = volume.Image.Attachments.All;
        AttachMode mode = isReadOnly || use.IsReadOnly ? AttachMode.ReadOnly
            : use.IsShared ? AttachMode.Shared : AttachMode.Write;
        if (volume.Image.Attachments.Find(host) is { } own)
        {
            if (mode is not AttachMode.ReadOnly && volume.ModeOf(own) != own.Mode)
            {
                throw Refusal.Exists($"{volume.Spec} is attached to host {host} for reading: detach it first");
            }
            return use.OnlyReadsFiles && volume.Replay is not null && own.Mode is AttachMode.Write ? own.Mode : mode;
        }
        bool isReplayDue = use.OnlyReadsFiles && volume.Replay == CsiLabels.ReplayIsDue;
        // The cluster allows readers beside a writer. Their file systems would see its changes as damage.
        if (!use.IsShared && Array.Find(all,
            one => use.Mode is not AccessMode.NodesRead || volume.ModeOf(one) is not AttachMode.ReadOnly) is { } other)
        {
            throw Refusal.WrongState($"{volume.Spec} is attached to the node {CsiNames.NodePrefix}{other.Host}"
                + (isReplayDue ? ", which must replay its journal first" : ""));
        }
        return isReplayDue && all.Length == 0 ? AttachMode.Write : mode;
    }
}
