using System;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Nvmf.Local.State;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Management;

namespace Fastblock.Roles.Nvmf.Local;

/// <summary>The requests of the map service to the monitors. A refusal is an <see cref="OperatorException"/>.</summary>
internal sealed class HostCalls(ClusterSession session, MapServeOptions options, OsdLinks links, SlowWork work)
{
    private const long CallNanos = 10 * Units.NanosPerSecond;

    private readonly AttachmentAdmin _attachments = new(new MonCalls(session.Mon, CallNanos), links);
    private readonly SnapshotAdmin _snapshots = new(new MonCalls(session.Mon, CallNanos));

    /// <summary>Describes an image or a snapshot by its name.</summary>
    public async ReactorTask<DeviceEntry> FindAsync(ImageSpec spec)
    {
        ClusterMap map = await session.MapOfAsync(spec, CallNanos);
        if (!map.TryGetImage(spec.Pool, spec.Image, out ImageInfo? image))
        {
            throw map.TryGetPool(spec.Pool, out _) ? Missing($"image '{spec.Live}'", spec.Pool, ErrorCode.NoImage)
                : Missing($"pool '{spec.Pool}'", spec.Pool, ErrorCode.NoPool);
        }
        return EntryOf(image, spec.Snapshot is null ? null : await _snapshots.FindAsync(image.Id, spec.Snapshot));
    }

    /// <summary>Describes the volume of an old entry, whatever its name is now.</summary>
    public async ReactorTask<DeviceEntry> FindAsync(DeviceEntry old)
    {
        ClusterMap map = await session.MapOfAsync(image: null, CallNanos);
        RequireCluster(old.Cluster.ToString(), map.Cluster?.Uuid);
        await session.WatchAsync(old.Volume.Image, CallNanos);
        if (!map.TryGetImage(old.Volume.Image, out ImageInfo? image) || !image.IsNamed)
        {
            throw Missing($"image with id {old.Volume.Image.Value}", "POOL", ErrorCode.NoImage);
        }
        return EntryOf(image, old.Volume.Snapshot == 0 ? null
            : await _snapshots.ListAsync(new SnapshotListRequest { Image = image.Id.Value, Id = old.Volume.Snapshot }));
    }

    /// <summary>True also if either cluster is unknown.</summary>
    public static bool IsCluster(string? meant, Guid? own) =>
        string.IsNullOrEmpty(meant) || own is null || (Guid.TryParse(meant, out Guid id) && id == own);

    public static void RequireCluster(string? meant, Guid? own)
    {
        if (IsCluster(meant, own)) { return; }
        throw new OperatorException(ExitCode.WrongState, $"the map service belongs to cluster {own}, not to {meant}")
        {
            Reason = ErrorCode.Differs,
        };
    }

    /// <returns>The number of this host's attachment; 0 for a snapshot.</returns>
    public async ReactorTask<ulong> AttachAsync(NamespaceInfo volume, DeviceMapRequest request)
    {
        if (volume.Snapshot != 0) { return 0; }
        AttachMode mode = request.ReadOnly ? AttachMode.ReadOnly : request.Shared ? AttachMode.Shared
            : request.Incoming ? AttachMode.Incoming : AttachMode.Write;
        if (OwnAttachment(volume) is { } left && left.Mode != mode
            && !(request.Incoming && left.Mode is AttachMode.Write))
        {
            await DetachAsync(volume);
        }
        ControlReply reply = await _attachments.AttachAsync(new ImageAttachRequest
        {
            Image = volume.Image.Value,
            Host = options.Settings.Host,
            Machine = options.Machine,
            Mode = mode,
            OnlyExisting = request.OnlyAttached,
        });
        ClusterSession.Require(reply, $"attaching host {options.Settings.Host}");
        return reply.Attachment.Number;
    }

    /// <summary>Finds the attachment that this service has made. A copied machine may have the same id, so the name
    /// counts, too.</summary>
    /// <param name="number">That of a device, which may be older than the host's name.</param>
    public AttachmentRecord? OwnAttachment(NamespaceInfo volume, ulong number = 0) =>
        volume.Snapshot == 0 && session.Mon.Map.TryGetImage(volume.Image, out ImageInfo? image)
            && (image.Attachments.Find(number) ?? image.Attachments.Find(options.Settings.Host)) is { ByMap: true } own
            && own.Machine == options.Machine ? own : null;

    /// <summary>Ends the <see cref="OwnAttachment"/>, if there is one.</summary>
    public async ReactorTask DetachAsync(NamespaceInfo volume, ulong number = 0)
    {
        if (OwnAttachment(volume, number) is not { } own) { return; }
        ImageDetachRequest request = new() { Image = volume.Image.Value, Host = own.Host, Number = own.Number };
        ClusterSession.Require(await _attachments.DetachAsync(request),
            "the device is gone, but the host stays attached until the cluster answers");
    }

    /// <summary>Checks that an image can be unlocked: now, and at boot if the request asks for that.</summary>
    /// <returns>The data key, if the caller has brought its secret.</returns>
    public async ReactorTask<DataKey?> UnlockAsync(NamespaceInfo volume, DeviceMapRequest request)
    {
        if (!session.Mon.Map.TryGetImage(volume.Image, out ImageInfo? image) || image.Encryption is not { } how)
        {
            return request.ImageKey is null ? null
                : throw new OperatorException(ExitCode.Permission, "it is not encrypted, but a key was given for it");
        }
        if (OpenSslLibrary.WhyMissing is { } missing)
        {
            throw NoKey($"it is encrypted, which needs OpenSSL: {missing}");
        }
        string name = session.Mon.Map.FullName(image.Id), place = session.Config.Client.ImageKeys;
        long deadline = session.Reactor.NowNanos + CallNanos;
        (Errno status, ImageKeyRecord? slots, string text) = await links.Authority.KeysAsync(image.Id, deadline);
        if (slots is null) { throw new OperatorException(OperatorException.CodeOf(status), text); }
        if (request.AtBoot)
        {
            const string Needs = "--at-boot needs a key that the service finds after a reboot, by [client] image_keys";
            if (place.Length == 0 || place.StartsWith("/run/", StringComparison.Ordinal)) { throw NoKey(Needs); }
            // The session's keyring also knows keys whose files are gone.
            ImageKeyring fresh = new(new SecretPlace(place), false, session.Reactor.Clock, session.ImageOptions.Log!);
            UnlockResult found = await fresh.UnlockAsync(session.Reactor, name, image, slots, deadline);
            if (found.Key is null) { throw NoKey($"{Needs}: {found.Text}"); }
        }
        if (request.ImageKey is null)
        {
            UnlockResult found = await session.ImageKeys.UnlockAsync(session.Reactor, name, image, slots, deadline);
            return found.Key is null ? throw NoKey(found.Text) : null;
        }
        CoreDumps.Forbid();
        ImageSecret secret = ImageSecret.Parse(Encoding.UTF8.GetBytes(request.ImageKey), "the given key");
        OpenedSlot slot =
            await work.GetAsync(SlowWork.Kind.Unlock, () => KeySlots.Unwrap(slots, secret, name, how.Check));
        return slot.Key ?? throw NoKey(slot.WhyNot);
    }

    public static OperatorException NoKey(string why) =>
        new(ExitCode.Permission, why) { Reason = ErrorCode.NoImageKey };

    private OperatorException Missing(string what, string pool, ErrorCode code) =>
        new(ExitCode.NotFound, $"there is no {what}{session.Mon.Unseen($"--write {pool}")}") { Reason = code };

    /// <param name="listed">The answer about its snapshot; null = the image itself is meant.</param>
    private DeviceEntry EntryOf(ImageInfo image, ControlReply? listed)
    {
        ClusterMap map = session.Mon.Map;
        SnapshotRecord? snapshot = null;
        if (listed is not null)
        {
            if (listed.Status != ControlStatus.StatusNotFound) { ClusterSession.Require(listed, "its snapshots"); }
            snapshot = listed.SnapshotListResult?.Snapshots is [{ Record: { Id: > 0 } found }]
                && ImageInfo.IsValidSize(found.SizeBytes) ? found
                : throw new OperatorException(ExitCode.NotFound, "no such snapshot") { Reason = ErrorCode.NoSnapshot };
        }
        if (map.Cluster is not { } cluster || !map.TryGetPool(image.Pool, out PoolInfo? pool))
        {
            throw Missing("such pool", "POOL", ErrorCode.NoPool);
        }
        ImageSpec name =
            ImageSpec.ParseInPool(pool.Name, snapshot is null ? image.Name : $"{image.Name}@{snapshot.Name}");
        return new DeviceEntry(cluster.Uuid, new NamespaceInfo(1, image.Id, snapshot?.Id ?? 0), name.ToString())
        {
            SizeBytes = snapshot?.SizeBytes ?? image.SizeBytes,
            HasLargeBlocks = image.HasLargeSectors,
            AtomicBytes = ImageClient.AtomicBytesOf(pool),
        };
    }
}
