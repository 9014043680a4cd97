using System;
using System.Linq;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Csi.Calls;
using Fastblock.Roles.Csi.Cluster;
using Fastblock.Roles.Csi.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Grpc.Core;

namespace Fastblock.Roles.Csi.Controller;

/// <summary>Deletes volumes. The image of one with snapshots stays until the last of them goes.</summary>
internal sealed class VolumeRemoval(ClusterLink cluster, Catalog catalog, BusyNames busy, Log log)
{
    private const int LookMillis = 250;

    public Nothing Delete(VolumeCall call)
    {
        using IDisposable held = busy.Hold(call.Volume);
        if (catalog.Find(CsiNames.Volume(call.Volume)) is not { } volume) { return new Nothing(); }
        if (volume.Image.Attachments.All is [{ } attached, ..])
        {
            throw Refusal.WrongState($"{volume.Spec} is still attached to {attached.Host}");
        }
        int ofBackups = CountHeld(volume);
        if (volume.Image.Snapshots.Live.Length == ofBackups)
        {
            Remove(volume);
            return new Nothing();
        }
        // The attempt finds other users before any block is discarded. A killed driver has made it already.
        bool isResumed = VolumeContents.IsOwner(volume.Image);
        ControlReply? attempt = volume.Image.Snapshots.Count > ofBackups && !isResumed ? AskToRemove(volume) : null;
        if (attempt is { KeptByGroup: false } && IsGone(volume, attempt)) { return new Nothing(); }
        Empty(volume, new VolumeKeys(cluster, call.Secrets), attempt);
        foreach (FoundItem one in catalog.FindSnapshots(new FindRequest { Image = volume.Id }).Items)
        {
            string name = one.Snapshot.Record.Name;
            if (CsiNames.IsHelper(name)) { catalog.RemoveSnapshot(volume, name); } // of a clone that was given up
        }
        Sweep(volume);
        return new Nothing();
    }

    /// <summary>Removes a snapshot, and with the last one the image of a deleted volume.</summary>
    public void RemoveSnapshot(KnownVolume volume, string name)
    {
        catalog.RemoveSnapshot(volume, name);
        if (catalog.Find(volume.Spec) is { IsDeleted: true } deleted) { Sweep(deleted); }
    }

    public void Remove(KnownVolume volume)
    {
        if (!TryRemove(volume)) { throw Refusal.Of(StatusCode.Aborted, $"{volume.Spec} has just got a snapshot"); }
    }

    /// <summary>Counts the snapshots that backups hold. They go with the image.</summary>
    private int CountHeld(KnownVolume volume) => volume.Image.Snapshots.Count == 0 ? 0
        : catalog.FindSnapshots(new FindRequest { Image = volume.Id }).Items.Select(one => one.Snapshot.Record)
            .Count(one => one.HeldBy != 0 && volume.Image.Snapshots.IsReadable(one.Id));

    /// <returns>False if nothing but its snapshots keeps the image.</returns>
    private bool TryRemove(KnownVolume volume)
    {
        ControlReply reply = AskToRemove(volume);
        return IsGone(volume, reply.KeptByGroup && TryLeaveGroup(volume) ? AskToRemove(volume) : reply);
    }

    private ControlReply AskToRemove(KnownVolume volume)
    {
        ImageRemoveRequest request = new() { Pool = volume.Spec.Pool, Name = volume.Spec.Image, Id = volume.Id };
        return cluster.Run(() => cluster.Images.RemoveAsync(request));
    }

    /// <summary>Throws for any refusal but that for snapshots.</summary>
    private static bool IsGone(KnownVolume volume, ControlReply reply)
    {
        if (reply.Code is ErrorCode.HasSnapshots) { return false; }
        if (reply.Status is not ControlStatus.StatusNotFound) { ClusterSession.Require(reply, $"{volume.Spec} stays"); }
        return true;
    }

    /// <summary>The earlier snapshots of the group keep their parts.</summary>
    /// <returns>False if the volume is in no group that the key sees.</returns>
    private bool TryLeaveGroup(KnownVolume volume)
    {
        bool HasIt(ImageGroupRecord one) => one.Images.Contains(volume.Id);
        ControlReply listed =
            cluster.Ask("the groups were not listed", () => cluster.Snapshots.GroupsAsync("", "", until: HasIt));
        if (listed.GroupListResult.Groups.FirstOrDefault(HasIt) is not { } group) { return false; }
        GroupChangeRequest leave = new() { Name = group.Name, Change = GroupChange.Remove, Images = { volume.Id } };
        cluster.Look(map => leave.Pool = map.TryGetPool(new PoolId(group.Pool), out PoolInfo? pool) ? pool.Name : "");
        if (leave.Pool.Length == 0) { return false; }
        cluster.Ask($"{volume.Spec} stays in group {leave.Pool}/{leave.Name}",
            new ControlRequest { GroupChange = leave });
        return true;
    }

    /// <summary>A reader of the image itself would get errors.</summary>
    private void RequireNoReader(KnownVolume volume)
    {
        SessionListResult users = AskUsers();
        for (long waited = 0; users.MayLackReaders; waited += LookMillis * Units.NanosPerMilli)
        {
            if (waited >= cluster.TimeoutNanos)
            {
                throw Refusal.Of(StatusCode.Unavailable, "the leading monitor has not heard all readers yet");
            }
            Thread.Sleep(LookMillis);
            users = AskUsers();
        }
        if (users.Sessions.FirstOrDefault(one => one.Reader && one.Image == volume.Id
            && one.ImageName == volume.Spec.Image) is { } reader)
        {
            throw Refusal.WrongState($"{volume.Spec} is being read by {reader.Description}: it stays until that ends");
        }

        SessionListResult AskUsers() => cluster.Ask($"{volume.Spec} stays",
            new ControlRequest { SessionList = new() { Image = volume.Id } }).SessionListResult;
    }

    /// <summary>A reader that has missed the deletion would take discarded blocks for zeros, at an OSD that has missed
    /// it, too.</summary>
    private void FenceReaders(KnownVolume volume)
    {
        ReadFence fence = new() { Image = volume.Id };
        bool canLog = false;
        cluster.Look(map =>
        {
            canLog = map.Cluster!.HasOwnLevel;
            _ = map.TryGetImage(volume.Image.Id, out ImageInfo? image);
            fence.Epoch = (image?.Changed ?? map.Epoch).Value;
        }, volume.Spec);
        if (!canLog) { return; }
        cluster.Ask($"{volume.Spec} keeps its blocks until all its PGs know of its deletion",
            () => PgFence.TellAsync(cluster.Links, fence, cluster.Session.Reactor.NowNanos + cluster.TimeoutNanos));
    }

    /// <summary>Marks an image that snapshots or clones keep, and frees the blocks that only the volume had. A pool
    /// with a grace time keeps those, so that the deletion can be undone.</summary>
    /// <param name="attempt">The refusal of its removal, if that was tried.</param>
    private void Empty(KnownVolume volume, VolumeKeys keys, ControlReply? attempt)
    {
        bool isServed = false; // hosts may use a volume that no gateway owns at present
        cluster.LookAtAll(map => isServed = map.Fabrics.TryFindImage(volume.Image.Id, out _, out _));
        if (isServed) { throw Refusal.WrongState($"{volume.Spec} is a volume of an NVMe subsystem"); }
        using VolumeContents? contents = volume.Pool.GraceMillis == 0 && volume.Image.MayHaveData ? Open() : null;
        if (contents is not null && !volume.Image.IsEmptied) { RequireNoReader(volume); }
        if (attempt is { KeptByGroup: true } && !TryLeaveGroup(volume))
        {
            ClusterSession.Require(attempt, $"{volume.Spec} stays");
        }
        bool isEmptied = contents is not null || volume.Image.IsEmptied;
        catalog.Label(volume, CsiLabels.Deleted, isEmptied ? LabelRules.Emptied.Value : "true");
        if (contents is not null) { FenceReaders(volume); }
        try { contents?.Discard(); }
        catch (OperatorException error) when (error.Code is ExitCode.WrongState) { Tell(error.Message); } // no room

        VolumeContents? Open()
        {
            try { return VolumeContents.Open(cluster, volume, ImageOpenMode.Write, keys); }
            catch (RpcException noKey)
                when (noKey.StatusCode is StatusCode.InvalidArgument or StatusCode.PermissionDenied)
            {
                Tell(noKey.Status.Detail);
                return null;
            }
        }

        void Tell(string why) => log.Warn($"{volume.Spec} keeps its blocks until its snapshots and clones go: {why}");
    }

    /// <summary>No call would ever remove the snapshots of a schedule. They go with the image, through the trash,
    /// which obeys their locks.</summary>
    private void Sweep(KnownVolume volume)
    {
        if (TryRemove(volume)) { return; }
        FindResult left = catalog.FindSnapshots(new FindRequest { Image = volume.Id });
        if (left.Items.Any(one => one.Snapshot.Record is { Schedule: 0, HeldBy: 0 })) { return; }
        long millis = Math.Max(1, volume.Pool.GraceMillis);
        TrashRequest move = new() { Image = volume.Id, Change = TrashChange.Move, GraceMs = millis };
        cluster.Ask($"{volume.Spec} stays", () => cluster.Images.TrashAsync(move));
    }
}
