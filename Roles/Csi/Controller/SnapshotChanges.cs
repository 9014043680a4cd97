using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Csi.Calls;
using Fastblock.Roles.Csi.Cluster;
using Fastblock.Roles.Csi.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Google.Protobuf.Collections;
using Grpc.Core;

namespace Fastblock.Roles.Csi.Controller;

/// <summary>Takes and removes snapshots. A group snapshot is only a label on snapshots of one name and one moment. Its
/// id is POOL/NAME, with the pool of its first volume.</summary>
internal sealed class SnapshotChanges(Catalog catalog, BusyNames busy, VolumeRemoval removal)
{
    public SnapshotAnswer Create(CreateSnapshotCall call)
    {
        string[] volumes = [Refusal.Required(call.Volume, "volume's id")];
        return new() { Snapshot = Take(call.Name, volumes, call.Parameters, group: "")[0] };
    }

    public Nothing Delete(Named call)
    {
        if (CsiNames.Snapshot(call.Id) is not { } spec) { return new Nothing(); }
        using IDisposable held = busy.Hold($"{spec.Live}");
        if (catalog.Find(spec) is not { } volume) { return new Nothing(); }
        if (catalog.FindSnapshot(volume, spec.Snapshot!)?.Labels.GetValueOrDefault(CsiLabels.Group) is { } group)
        {
            throw Refusal.Invalid($"{spec} is a part of the group snapshot {group}: delete that");
        }
        removal.RemoveSnapshot(volume, spec.Snapshot!);
        return new Nothing();
    }

    public GroupAnswer CreateGroup(GroupCall call)
    {
        string[] volumes = [.. call.Members.Distinct().Order(StringComparer.Ordinal)];
        if (volumes.Length is 0 or > ClusterLimits.MaxGroupImages)
        {
            throw Refusal.Invalid($"a group snapshot has 1 to {ClusterLimits.MaxGroupImages} volumes");
        }
        string id = $"{volumes[0].Split('/')[0]}/{CsiNames.Fit(call.Group)}";
        return AnswerOf(Take(call.Group, volumes, call.Parameters, id));
    }

    public GroupAnswer GetGroup(GroupCall call)
    {
        Snapshot[] members = MembersOf(call);
        return members.Length == 0 ? throw Refusal.NotFound($"there is no group snapshot {call.Group}")
            : members.Length < call.Members.Count ? throw Refusal.Invalid($"{call.Group} lacks some of these snapshots")
            : AnswerOf(members);
    }

    public Nothing DeleteGroup(GroupCall call)
    {
        if (CsiNames.Volume(call.Group) is not { Image: { } name }) { return new Nothing(); }
        // An earlier call may have removed a snapshot, but not yet the image of its deleted volume.
        ImageSpec[] specs = [.. MembersOf(call).Select(one => one.Id).Union(call.Members).Select(id =>
            CsiNames.Snapshot(id) is { } spec && spec.Snapshot == name ? spec : throw Stranger(id))];
        using IDisposable held = busy.Hold(Array.ConvertAll(specs, spec => $"{spec.Live}"));
        KnownVolume[] volumes = [.. specs.Select(catalog.Find).OfType<KnownVolume>()];
        foreach (KnownVolume volume in volumes)
        {
            if (catalog.FindSnapshot(volume, name) is { } it
                && it.Labels.GetValueOrDefault(CsiLabels.Group) != call.Group)
            {
                throw Stranger($"{volume.Spec}@{name}");
            }
        }
        foreach (KnownVolume volume in volumes) { removal.RemoveSnapshot(volume, name); }
        return new Nothing();

        RpcException Stranger(string id) => Refusal.Invalid($"{id} is no part of {call.Group}");
    }

    private Snapshot[] Take(string given, string[] volumes, MapField<string, string> parameters, string group)
    {
        foreach (string key in parameters.Keys)
        {
            if (key.StartsWith(CsiLabels.SideCarPrefix, StringComparison.Ordinal)) { continue; }
            throw Refusal.Invalid($"a class of snapshots has no parameters, so '{key}' is unknown");
        }
        string name = CsiNames.Fit(given), kind = group.Length > 0 ? "volumegroupsnapshot" : "volumesnapshot";
        SnapshotCreateRequest request = new() { Labels = { CsiLabels.For(given, kind, parameters) } };
        if (group.Length > 0) { request.Labels[CsiLabels.Group] = group; }
        using IDisposable held = busy.Hold([$"@{name}", .. volumes]);
        Snapshot[] taken = Namesakes();
        if (taken.Length == 0)
        {
            request.Snapshots.Add(
                volumes.Select(id => new SnapshotName { Image = catalog.Volume(id).Id, Name = name }));
            catalog.TakeSnapshots(request);
            taken = Namesakes();
        }
        return taken.Length == volumes.Length && taken.All(one => volumes.Contains(one.Volume) && one.Group == group)
            ? taken : throw Refusal.Exists($"the name {given} belongs to a snapshot of other volumes");

        Snapshot[] Namesakes() => With(CsiLabels.Name, request.Labels[CsiLabels.Name], name);
    }

    private Snapshot[] MembersOf(GroupCall call)
    {
        if (CsiNames.Volume(call.Group) is not { } group) { return []; }
        catalog.RequireWhole(group.Pool);
        Snapshot[] members = With(CsiLabels.Group, call.Group, group.Image);
        return call.Members.Count > 0 && Array.Find(members, one => !call.Members.Contains(one.Id)) is { } unlisted
            ? throw Refusal.Invalid($"{unlisted.Id} is a part of {call.Group}, too") : members;
    }

    private Snapshot[] With(string label, string value, string name) =>
    [
        .. catalog.FindSnapshots(new FindRequest { Labels = { [label] = value } }).Items
            .Where(one => one.Snapshot.Record.Name == name).Select(SnapshotQuestions.Describe),
    ];

    private static GroupAnswer AnswerOf(Snapshot[] members) => new()
    {
        Group = new() { Id = members[0].Group, Members = { members }, Created = members[0].Created, Ready = true },
    };
}
