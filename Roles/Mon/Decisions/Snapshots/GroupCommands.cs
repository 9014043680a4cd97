using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Snapshots;

/// <summary>Decides which images form a group. An image is in one group at most. A group's snapshot keeps the images of
/// its time.</summary>
internal sealed class GroupCommands(MonFacts facts)
{
    private ClusterMap Map => facts.Map;

    private IEnumerable<ImageGroupRecord> Groups => Map.Snapshots.Groups.Values;

    public MonVerdict Change(GroupChangeRequest request)
    {
        if (!Map.TryGetPool(request.Pool, out PoolInfo? pool)) { return NoSuchPool(request.Pool); }
        if (!Names.IsValid(request.Name)) { return Invalid($"that is not a group name: {Names.Rule}"); }
        string name = $"{request.Pool}/{request.Name}";
        ImageGroupRecord? group = Groups.FirstOrDefault(one => one.Pool == pool.Id.Value && one.Name == request.Name);
        return request.Change switch
        {
            GroupChange.Create when group is not null =>
                Refuse(ControlStatus.StatusExists, $"there is a group {name} already"),
            GroupChange.Create when Map.Snapshots.Groups.Count >= ClusterLimits.MaxGroups => Refuse(
                ControlStatus.StatusFailed, $"the cluster has {ClusterLimits.MaxGroups} groups, which is the limit"),
            GroupChange.Create =>
                Add(new() { Id = facts.Store.Revision + 1, Pool = pool.Id.Value, Name = request.Name },
                    [.. request.Images]),
            _ when group is null => NoSuchGroup(name),
            GroupChange.Add => Add(group, [.. request.Images]),
            GroupChange.Remove => Remove(group, [.. request.Images]),
            GroupChange.Delete => Delete(group, name),
            _ => Invalid("this monitor does not know that change of a group"),
        };
    }

    /// <summary>Lists the groups of the pools that a client sees as a whole, and those whose images it sees.</summary>
    public MonVerdict List(GroupListRequest request, MapView view)
    {
        _ = Map.TryGetPool(request.Pool, out PoolInfo? pool);
        GroupListResult page = new();
        int bytes = 0;
        foreach (ImageGroupRecord group in Groups)
        {
            bool isInPool = request.Pool.Length == 0 || group.Pool == pool?.Id.Value;
            bool hasName = request.Name.Length == 0 || group.Name == request.Name;
            if (group.Id <= request.After || !isInPool || !hasName || !IsSeen(group, view)) { continue; }
            page.More = bytes >= MonLimits.PushBytes;
            if (page.More) { break; }
            page.Groups.Add(group);
            bytes += group.CalculateSize();
        }
        return request.Name.Length > 0 && page.Groups.Count == 0 ? NoSuchGroup($"{request.Pool}/{request.Name}")
            : Answer(new ControlReply { GroupListResult = page });
    }

    /// <returns>Null unless a group ties this pool to another; then the remedy.</returns>
    public static string? FindMixed(ClusterMap map, PoolInfo pool) => map.Snapshots.Groups.Values
        .Where(group => group.Images.Any(id => map.TryGetImage(new ImageId(id), out ImageInfo? image)
            && (image.Pool == pool.Id) != (group.Pool == pool.Id.Value)))
        .Select(group => $"group {map.FullName(group)} ties pool {pool.Name} to another: first take images out with "
            + "'fastblock group remove'").FirstOrDefault();

    /// <summary>Gives a group exactly these images.</summary>
    public MonVerdict Refill(ImageGroupRecord group, SortedSet<ulong> images)
    {
        ImageGroupRecord staying = group.Clone();
        staying.Images.Clear();
        staying.Images.AddRange(group.Images.Where(images.Contains));
        return Add(staying, [.. images.Except(group.Images)]);
    }

    private bool IsSeen(ImageGroupRecord group, MapView view) => view.SeesWhole(new PoolId(group.Pool))
        || (group.Images.Count > 0 && group.Images.All(id =>
            Map.TryGetImage(new ImageId(id), out ImageInfo? image) && view.Sees(image.Pool, image.Id)));

    private MonVerdict Add(ImageGroupRecord group, SortedSet<ulong> images)
    {
        if (group.Images.Count + images.Count > ClusterLimits.MaxGroupImages)
        {
            return Refuse(ControlStatus.StatusFailed, $"a group has at most {ClusterLimits.MaxGroupImages} images");
        }
        foreach (ulong id in images)
        {
            if (!Map.TryGetImage(new ImageId(id), out ImageInfo? image) || !image.IsNamed) { return NoSuchImage(id); }
            if (TenantPart.OfPool(Map, image.Pool) != TenantPart.OfPool(Map, new PoolId(group.Pool)))
            {
                return WrongState($"{Map.FullName(image.Id)} is of another pool, and a tenant shares no group");
            }
        }
        if (Groups.FirstOrDefault(one => images.Overlaps(one.Images)) is { } other)
        {
            ImageId id = new(other.Images.First(images.Contains));
            return Refuse(ControlStatus.StatusExists, $"{Map.FullName(id)} is in group {Map.FullName(other)} already");
        }
        images.UnionWith(group.Images);
        return Put(group, images);
    }

    private MonVerdict Remove(ImageGroupRecord group, SortedSet<ulong> images) => images.IsSubsetOf(group.Images)
        ? Put(group, group.Images.Where(id => !images.Contains(id)))
        : Refuse(ControlStatus.StatusNotFound,
            $"{Map.FullName(new ImageId(images.First(id => !group.Images.Contains(id))))} is not in the group");

    private MonVerdict Put(ImageGroupRecord group, IEnumerable<ulong> images)
    {
        ImageGroupRecord changed = group.Clone();
        changed.Images.Clear();
        changed.Images.AddRange(images);
        MonChanges changes = new(facts.Store);
        changes.Put(MapKeys.Group(group.Id), changed.ToByteArray());
        return Do(changes);
    }

    private MonVerdict Delete(ImageGroupRecord group, string name)
    {
        if (!Map.Snapshots.Of(0, group.Id).IsEmpty)
        {
            return WrongState($"group {name} has snapshots: 'fastblock group snap purge {name}' removes them");
        }
        MonChanges changes = new(facts.Store);
        changes.Delete(MapKeys.Group(group.Id));
        changes.DeleteSchedules(schedule => schedule.Group == group.Id);
        return Do(changes);
    }
}
