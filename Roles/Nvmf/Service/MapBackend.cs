using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Nvmf.Target;
using Fastblock.Roles.Nvmf.Wire;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Nvmf.Service;

/// <summary>The images of the cluster, as its map has them.</summary>
/// <param name="instance">Uuid of this process, under which it owns images.</param>
/// <param name="isReadOnly">True if no host may write.</param>
internal sealed class MapBackend(MonClient mon, Guid instance, IReadOnlyList<ImageCore> cores, bool isReadOnly)
    : IVolumeBackend
{
    private const long OpenNanos = 10 * Units.NanosPerSecond;

    /// <summary>False for a gateway of one image. No registered gateway serves its subsystem.</summary>
    public required bool FollowsRecords { get; init; }

    public SnapshotVolumes Snapshots { get; } = new(cores[0].Reactor, mon);

    public IVolumeBackend.VolumeDescription? Describe(in NamespaceInfo volume)
    {
        SnapshotRecord? snapshot = volume.Snapshot == 0 ? null : Snapshots.Find(in volume);
        if ((volume.Snapshot != 0 && snapshot is null) || mon.Map.Cluster is not { } cluster
            || !mon.Map.TryGetImage(volume.Image, out ImageInfo? image) || image.State == ImageState.Purging
            || !mon.Map.TryGetPool(image.Pool, out PoolInfo? pool))
        {
            return null;
        }
        return new IVolumeBackend.VolumeDescription($"{pool.Name}/{NameOf(image, snapshot)}",
            VolumeIds.UuidOf(cluster.Uuid, volume.Image, volume.Variant), snapshot?.SizeBytes ?? image.SizeBytes,
            isReadOnly || snapshot is not null)
        {
            AtomicBytes = ImageClient.AtomicBytesOf(pool),
            WithdrawnAt = image.WithdrawnAt,
        };
    }

    public bool HasOtherGateway => FollowsRecords && mon.Map.Fabrics.HasGatewayBeside(instance);

    public TenantPart? PartOf(PoolId pool) => FollowsRecords ? TenantPart.OfPool(mon.Map, pool) : null;

    public async ReactorTask<(ushort Status, ReservationInfo? Now)> ReserveAsync(ImageId image, Guid host,
        ReservationChange change)
    {
        if (!mon.Map.TryGetImage(image, out ImageInfo? info)) { return (NvmeStatus.InvalidNamespace, null); }
        ReservationAction? action = ActionOf(change);
        if (action is null) { return (NvmeStatus.InvalidField, null); }
        ControlReply reply = await mon.RequestAsync(new ControlRequest
        {
            Reservation = new ReservationRequest
            {
                Image = image.Value,
                Instance = UuidBytes.ToBytes(instance),
                Generation = info.OwnerGeneration,
                Host = UuidBytes.ToBytes(host),
                Action = action.Value,
                Type = change.Options >> 8 & 0xFF,
                CurrentKey = change.CurrentKey,
                OtherKey = change.OtherKey,
                IgnoreKey = (change.Options >> 3 & 1) != 0,
                Persistence = change.Opcode == NvmeOpcode.ReservationRegister ? change.Options >> 30 : 0,
            },
        }, OpenNanos);
        if (reply is not { Status: ControlStatus.StatusOk, ReservationResult: { } result })
        {
            return (reply.Status switch
            {
                ControlStatus.StatusInvalid => NvmeStatus.InvalidField, // such as a host without an identifier
                ControlStatus.StatusPermission => NvmeStatus.AccessTransition,
                _ => NvmeStatus.InternalError,
            }, null);
        }
        ushort status = result.Outcome switch
        {
            ReservationOutcome.ReservationDone => NvmeStatus.Success,
            ReservationOutcome.ReservationConflict => NvmeStatus.ReservationConflict,
            _ => NvmeStatus.InvalidField,
        };
        bool isKnown = result.Record is not null
            & ReservationInfo.TryRead(result.Record ?? new ReservationRecord(), new Epoch(reply.Revision),
                out ReservationInfo now);
        return (status, isKnown ? now : null);
    }

    public async ReactorTask<bool> FenceReadsAsync(ImageId image, Epoch epoch)
    {
        long deadline = cores[0].Reactor.NowNanos + OpenNanos;
        if (!await mon.WaitForEpochAsync(epoch, OpenNanos)) { return false; }
        bool canLog = mon.Map.Cluster!.HasOwnLevel;
        if (!canLog || !mon.Map.TryGetImage(image, out ImageInfo? info) || info.WithdrawnAt == 0) { return true; }
        ReadFence fence = new() { Image = image.Value, Epoch = info.WithdrawnAt };
        return (await PgFence.TellAsync(cores[0].Links, fence, deadline)).Status is ControlStatus.StatusOk;
    }

    private static ReservationAction? ActionOf(ReservationChange change) => (change.Opcode, change.Options & 7) switch
    {
        (NvmeOpcode.ReservationRegister, 0) => ReservationAction.ReservationRegister,
        (NvmeOpcode.ReservationRegister, 1) => ReservationAction.ReservationUnregister,
        (NvmeOpcode.ReservationRegister, 2) => ReservationAction.ReservationReplace,
        (NvmeOpcode.ReservationAcquire, 0) => ReservationAction.ReservationAcquire,
        (NvmeOpcode.ReservationAcquire, 1 or 2) => ReservationAction.ReservationPreempt,
        (NvmeOpcode.ReservationRelease, 0) => ReservationAction.ReservationRelease,
        (NvmeOpcode.ReservationRelease, 1) => ReservationAction.ReservationClear,
        _ => null,
    };

    public async ReactorTask<(IVolume? Volume, ImageOpenResult Result)> OpenAsync(NamespaceInfo volume)
    {
        if (!mon.Map.TryGetImage(volume.Image, out ImageInfo? image)
            || !mon.Map.TryGetPool(image.Pool, out PoolInfo? pool))
        {
            return (null, new ImageOpenResult(Errno.NotFound, $"the image was removed{mon.Unseen("--write POOL")}"));
        }
        SnapshotRecord? snapshot = null;
        if (volume.Snapshot != 0 && (snapshot = await Snapshots.AskAsync(volume)) is null)
        {
            return (null, new ImageOpenResult(Errno.NotFound, "the monitors do not name the snapshot"));
        }
        ClusterVolume opened = new(cores);
        ImageOpenResult result = await opened.OpenAsync(pool.Name, NameOf(image, snapshot),
            ClientDescription.Of("nvmf"), OpenNanos, image.Id);
        if (result.IsOk && opened.Snapshot != volume.Snapshot)
        {
            await opened.CloseAsync();
            result = new ImageOpenResult(Errno.Again, "another snapshot has just got its name");
        }
        return (result.IsOk ? opened : null, result);
    }

    private static string NameOf(ImageInfo image, SnapshotRecord? snapshot) =>
        snapshot is null ? image.Name : $"{image.Name}@{snapshot.Name}";
}
