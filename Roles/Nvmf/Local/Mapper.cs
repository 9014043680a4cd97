using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Nvmf.Local.State;
using Fastblock.Roles.Nvmf.Local.Volumes;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Management;

namespace Fastblock.Roles.Nvmf.Local;

/// <summary>Maps and unmaps. A repeated call completes one that a kill has cut short, at whichever step.
/// <code>
/// map    check the key, attach, open, save the entry, connect, link, note for the boot
/// unmap  check for users, forget for the boot, unlink, disconnect, remove the entry, close, detach
/// </code></summary>
internal sealed class Mapper(MonClient mon, Devices devices, HostCalls calls, BootList atBoot, Log log)
{
    /// <summary>Wait for a fresh map in calls that also work without one.</summary>
    private const long GlanceNanos = 2 * Units.NanosPerSecond;

    private int _shutdowns;

    private LocalTarget Target => devices.Target;

    /// <summary>Volumes that may have an attachment of this service, but no device.</summary>
    public HashSet<NamespaceInfo> Strays { get; } = [];

    /// <summary>Ends the maps under way. A shutdown sees only the devices that exist.</summary>
    public void OnShutdown() => _shutdowns++;

    /// <param name="isWanted">False once the caller has gone, or an unmap or a shutdown has come.</param>
    /// <param name="mayWait">Tells whether the caller still waits for a slow device at a time.</param>
    public async ReactorTask<DeviceMapRow> AddAsync(DeviceMapRequest request, Func<bool> isWanted,
        Func<long, bool> mayWait)
    {
        ImageSpec spec = Check(request);
        HostCalls.RequireCluster(request.Cluster, mon.Map.Cluster?.Uuid);
        DeviceEntry found = Target.Find(request.Image) is { IsOpen: true } known && !await TryCatchUpAsync()
            ? known.Entry : await calls.FindAsync(spec);
        if (spec.Snapshot is not null) { request = request with { ReadOnly = true }; }
        return await AddAsync(found, request, isWanted, mayWait);
    }

    /// <inheritdoc cref="AddAsync(DeviceMapRequest, Func{bool}, Func{long, bool})"/>
    public async ReactorTask<DeviceMapRow> AddAsync(DeviceEntry found, DeviceMapRequest request, Func<bool> isWanted,
        Func<long, bool> mayWait)
    {
        HostCalls.RequireCluster(request.Cluster, found.Cluster);
        await FreeNameAsync(found);
        using IDisposable turn = await devices.Turns.TakeAsync(found.Volume);
        if (!isWanted()) { throw new OperatorException(ExitCode.Timeout, "the request was given up"); }
        int shutdowns = _shutdowns;
        MappedVolume? volume = Target.Find(found.Volume);
        if (volume is not null && (volume.HasEnded || (await devices.LookAsync([volume]))[0] is null))
        {
            await devices.RequireUnusedAsync(volume);
            await devices.RemoveAsync(volume, force: false);
            volume = null;
        }
        bool isNew = volume is null && !atBoot.Has(found.Volume);
        if (volume is null) { volume = await CreateAsync(found, request); }
        else { await ConfirmAsync(volume, found, request); }
        if (shutdowns != _shutdowns && !volume.HasEnded)
        {
            await DropInTurnAsync(volume);
            throw new OperatorException(ExitCode.WrongState, "'fastblock map shutdown' has ended it");
        }
        try
        {
            DeviceMapRow row = await devices.AwaitReadyAsync(volume, mayWait);
            if (request.AtBoot || atBoot.Has(found.Volume))
            {
                await devices.TolerateAsync(atBoot.PutAsync(volume.Entry), mayFail: !request.AtBoot);
            }
            return row with { AtBoot = atBoot.Has(found.Volume) };
        }
        catch (OperatorException failure) when (isNew && failure.Code is not ExitCode.Timeout)
        {
            // Callers repeat or undo a request after a time-out, but not after a refusal.
            await RemoveInTurnAsync(found.Volume, force: true, detaches: true);
            throw;
        }
    }

    public async ReactorTask RemoveAsync(string name, bool force, string? cluster)
    {
        ImageSpec spec = ImageSpec.ParseImageOrSnapshot(name);
        bool isFresh = await TryCatchUpAsync();
        ImageInfo? image = mon.Map.TryGetImage(spec.Pool, spec.Image, out ImageInfo? named) ? named : null;
        if (isFresh && Target.Find(name) is null)
        {
            foreach (MappedVolume one in Target.Volumes.Where(one => one.Entry.Volume.Image == image?.Id).ToList())
            {
                await one.FollowSnapshotAsync();
            }
        }
        DeviceEntry? entry = Target.Find(name)?.Entry
            ?? atBoot.Entries.FirstOrDefault(one => one.Name == name && Target.Find(one.Volume) is null);
        if (entry is null && !HostCalls.IsCluster(cluster, mon.Map.Cluster?.Uuid)) { return; }
        HostCalls.RequireCluster(cluster, entry?.Cluster);
        NamespaceInfo? volume = entry?.Volume;
        if (image is not null && spec.Snapshot is null) { volume ??= new NamespaceInfo(1, image.Id); }
        if (volume is not null) { await RemoveAsync(volume.Value, force, detaches: isFresh || !force); }
    }

    /// <summary>Removes a device for a shutdown. An image of the boot list stays attached.</summary>
    public async ReactorTask DropAsync(MappedVolume volume)
    {
        using IDisposable turn = await devices.Turns.TakeAsync(volume.Entry.Volume);
        await DropInTurnAsync(volume);
    }

    private async ReactorTask DropInTurnAsync(MappedVolume volume)
    {
        NamespaceInfo id = volume.Entry.Volume;
        if (Target.Find(id) != volume) { return; }
        _ = Strays.Add(id);
        await devices.RemoveAsync(volume, force: true);
        if (!atBoot.Has(id)) { await TryDetachAsync(id, volume.Entry.Attachment); }
    }

    /// <summary>Ends the attachments that a reboot, a kill or an absent cluster has left behind.</summary>
    public async ReactorTask SweepAsync()
    {
        foreach (NamespaceInfo id in Strays.ToList())
        {
            if (devices.Turns.IsTaken(id) || !mon.IsConnected) { continue; }
            using IDisposable turn = await devices.Turns.TakeAsync(id);
            _ = Strays.Remove(id);
            if (Target.Find(id) is null && !atBoot.Has(id)) { await TryDetachAsync(id); }
        }
    }

    /// <summary>Refuses a request that contradicts itself.</summary>
    public static ImageSpec Check(DeviceMapRequest request)
    {
        ImageSpec spec = ImageSpec.ParseImageOrSnapshot(request.Image);
        bool reads = request.ReadOnly || spec.Snapshot is not null;
        string? wrong = (reads ? 1 : 0) + (request.Incoming ? 1 : 0) + (request.Shared ? 1 : 0) > 1
            ? "--read-only, --incoming and --shared exclude each other, and a snapshot is read-only"
            : request.ImageKey?.Length > ImageSecret.MaxBytes
                ? $"a key has at most {ImageSecret.MaxBytes} bytes" : null;
        return wrong is null ? spec : throw new OperatorException(ExitCode.Usage, wrong);
    }

    private async ReactorTask<bool> TryCatchUpAsync() => await mon.CatchUpAsync(GlanceNanos) == ControlStatus.StatusOk;

    /// <summary>Removes the device of a removed image or snapshot whose name has gone to this one.</summary>
    private async ReactorTask FreeNameAsync(DeviceEntry found)
    {
        if (Target.Find(found.Name) is not { } other || other.Entry.Volume == found.Volume) { return; }
        HostCalls.RequireCluster(other.Entry.Cluster.ToString(), found.Cluster);
        await other.FollowSnapshotAsync();
        if (other.Entry.Name == found.Name) { await RemoveAsync(other.Entry.Volume, force: false, detaches: true); }
    }

    private async ReactorTask<MappedVolume> CreateAsync(DeviceEntry found, DeviceMapRequest request)
    {
        _ = Strays.Add(found.Volume);
        DeviceEntry entry = found with
        {
            Key = await calls.UnlockAsync(found.Volume, request),
            Attachment = await calls.AttachAsync(found.Volume, request),
            ReadOnly = request.ReadOnly,
            Shared = request.Shared,
            // The write with which udev assembles a RAID would take the image from its running writer.
            Guest = request.Guest || request.Incoming,
            Ended = "",
        };
        // From now on the image cannot shrink.
        if (entry.Attachment != 0 && mon.Map.TryGetImage(found.Volume.Image, out ImageInfo? image))
        {
            entry = entry with { SizeBytes = image.SizeBytes };
        }
        try
        {
            MappedVolume volume = await devices.CreateAsync(entry);
            log.Info($"{entry.Name} is mapped");
            return volume;
        }
        catch (OperatorException) when (Target.Find(found.Volume) is null && !atBoot.Has(found.Volume))
        {
            await TryDetachAsync(found.Volume);
            throw;
        }
    }

    /// <summary>Handles a request for an image that has a device.</summary>
    private async ReactorTask ConfirmAsync(MappedVolume volume, DeviceEntry found, DeviceMapRequest request)
    {
        HostCalls.RequireCluster(volume.Entry.Cluster.ToString(), found.Cluster);
        string? how = volume.Entry.ReadOnly != request.ReadOnly ? (request.ReadOnly ? "for writing" : "read-only")
            : volume.Entry.Shared && !request.Shared ? "with --shared"
            : request.Guest && !volume.Entry.Guest ? "without --guest" : null;
        if (how is not null)
        {
            throw new OperatorException(ExitCode.Exists, $"it is mapped {how} already: unmap it first")
            {
                Reason = ErrorCode.Differs,
            };
        }
        if (found.Volume.Snapshot != 0) { volume.Entry = volume.Entry with { Name = found.Name }; }
        if ((request.AtBoot || (request.ImageKey is not null && !volume.IsOpen))
            && await calls.UnlockAsync(found.Volume, request) is { } key)
        {
            volume.Entry = volume.Entry with { Key = key };
        }
        await devices.SaveAsync(volume);
    }

    /// <param name="detaches">False to leave the attachment to <see cref="SweepAsync"/>.</param>
    private async ReactorTask RemoveAsync(NamespaceInfo id, bool force, bool detaches)
    {
        if (force) { Target.Find(id)?.End("it is being unmapped"); } // ends a call that has the turn, and waits
        using IDisposable turn = await devices.Turns.TakeAsync(id);
        await RemoveInTurnAsync(id, force, detaches);
    }

    private async ReactorTask RemoveInTurnAsync(NamespaceInfo id, bool force, bool detaches)
    {
        MappedVolume? volume = Target.Find(id);
        if (volume is not null && !force) { await devices.RequireUnusedAsync(volume); }
        await devices.TolerateAsync(atBoot.RemoveAsync(id, force), force);
        _ = Strays.Add(id);
        if (volume is not null)
        {
            await devices.RemoveAsync(volume, force);
            log.Info($"{volume.Entry.Name} is unmapped");
        }
        ulong number = volume?.Entry.Attachment ?? 0;
        if (detaches) { await (force ? TryDetachAsync(id, number) : calls.DetachAsync(id, number)); }
    }

    private async ReactorTask TryDetachAsync(NamespaceInfo id, ulong number = 0)
    {
        try { await calls.DetachAsync(id, number); }
        catch (OperatorException) { _ = Strays.Add(id); }
    }
}
