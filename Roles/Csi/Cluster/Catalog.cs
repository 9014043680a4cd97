using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Csi.Calls;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Csi.Cluster;

/// <summary>Finds the images and snapshots behind the ids of calls, and keeps their records.</summary>
internal sealed class Catalog(ClusterLink cluster)
{
    /// <summary>Finds an image, also that of a deleted volume.</summary>
    /// <returns>Null only if it is certain that there is none. One that the key cannot see is an error.</returns>
    public KnownVolume? Find(ImageSpec? spec)
    {
        if (spec is null) { return null; }
        KnownVolume? found = null;
        cluster.Look(map =>
        {
            if (map.TryGetPool(spec.Pool, out PoolInfo? pool)
                && map.TryGetImage(pool.Id, spec.Image, out ImageInfo? it))
            {
                found = new KnownVolume(spec.Live, it, pool, []);
            }
            else { RequireSeen(spec.Pool); }
        }, spec);
        if (found is null) { return null; }
        ControlReply reply = cluster.Ask($"{found.Spec}", () => cluster.Images.LabelsAsync(found.Image.Id));
        return found with { Labels = reply.FindResult.Items[0].Labels };
    }

    /// <summary>Throws unless the key would see every image of a pool.</summary>
    public void RequireWhole(string pool) => cluster.Look(_ => RequireSeen(pool));

    public KnownVolume Volume(string id) => Find(CsiNames.Volume(id)) is { IsDeleted: false } volume ? volume
        : throw Refusal.NotFound($"there is no volume {id}");

    public (KnownVolume Volume, SnapshotStatus Snapshot) Snapshot(string id) =>
        CsiNames.Snapshot(id) is { } spec && Find(spec) is { } volume && FindSnapshot(volume, spec.Snapshot!) is { } it
            ? (volume, it) : throw Refusal.NotFound($"there is no snapshot {id}");

    public SnapshotStatus? FindSnapshot(KnownVolume volume, string name)
    {
        ControlReply reply = cluster.Run(() => cluster.Snapshots.FindAsync(volume.Image.Id, name));
        if (reply.Status is ControlStatus.StatusNotFound) { return null; }
        ClusterSession.Require(reply, $"{volume.Spec}@{name}");
        return reply.SnapshotListResult.Snapshots[0];
    }

    public FindResult FindSnapshots(FindRequest search)
    {
        search.Snapshots = true;
        return cluster.Ask("the snapshots were not listed", () => cluster.Images.FindAsync(search)).FindResult;
    }

    /// <summary>Takes snapshots of one moment, unless they exist.</summary>
    public void TakeSnapshots(SnapshotCreateRequest request)
    {
        request.IfMissing = true;
        cluster.Ask("the snapshot is not ready", () => cluster.Snapshots.CreateAsync(request));
    }

    /// <summary>Removes a snapshot, unless it is gone.</summary>
    public void RemoveSnapshot(KnownVolume volume, string name)
    {
        ControlReply reply = cluster.Run(() => cluster.Snapshots.RemoveAsync(new() { Image = volume.Id, Name = name }));
        if (reply.Status is ControlStatus.StatusNotFound) { return; }
        ClusterSession.Require(reply, $"{volume.Spec}@{name} was not removed");
    }

    /// <param name="value">Null removes the label.</param>
    public void Label(KnownVolume volume, string key, string? value)
    {
        LabelChangeRequest change = new() { Image = volume.Id };
        if (value is null) { change.Remove.Add(key); } else { change.Set[key] = value; }
        cluster.Ask($"{volume.Spec} was not labelled", () => cluster.Images.ChangeLabelsAsync(change));
    }

    /// <summary>Labels an image that the operator has made, so that the monitors refuse to rename it. The driver would
    /// take a renamed volume as deleted, while its node still writes.</summary>
    /// <returns>False if there is no room for the label.</returns>
    public bool TryAdopt(KnownVolume volume)
    {
        if (volume.Labels.ContainsKey(CsiLabels.Name) || volume.Labels.ContainsKey(CsiLabels.Adopted)) { return true; }
        if (LabelRules.WhyNot(new() { volume.Labels, { CsiLabels.Adopted, "yes" } }) is not null) { return false; }
        try { Label(volume, CsiLabels.Adopted, "yes"); }
        catch (OperatorException full) when (full.Reason is ErrorCode.NoSpace) { return false; }
        return true;
    }

    private void RequireSeen(string pool)
    {
        if (cluster.Session.Mon.CodeOfMissing(pool) is not ErrorCode.Permission) { return; }
        throw Refusal.Of(Grpc.Core.StatusCode.PermissionDenied, $"the driver's key does not see all of a pool "
            + $"'{pool}': the controller needs --manage {pool}, and nodes --write {pool}");
    }
}
