using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Images;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Decisions.Access;

/// <summary>Finds the images and pools that the names and ids in a request stand for.</summary>
internal sealed class CommandTargets(MonFacts facts)
{
    /// <summary>A pool that does not exist: only a right to all pools covers it.</summary>
    public static readonly PoolId NoPool = new(0);

    private ClusterMap Map => facts.Map;

    public static CommandTarget AllPools(string doing) => new(doing, NoPool, null, "*");

    /// <summary>A right to any whole pool covers this target.</summary>
    public static CommandTarget SomePool(string doing) => new(doing, null, null, "POOL");

    public CommandTarget Pool(string doing, string name) =>
        new(doing, Map.TryGetPool(name, out PoolInfo? pool) ? pool.Id : NoPool, null, name);

    /// <summary>An image that does not exist counts as its whole pool. So a client without rights does not learn
    /// whether it exists.</summary>
    public CommandTarget Image(string doing, string pool, string name) => Pool(doing, pool) with
    {
        Image = Map.TryGetImage(pool, name, out ImageInfo? image) ? image.Id : null,
        Name = $"{pool}/{name}",
    };

    /// <summary>An image that is gone needs no right: the answer says that it is gone.</summary>
    public List<CommandTarget> Image(string doing, ulong id)
    {
        if (!Map.TryGetImage(new ImageId(id), out ImageInfo? image) || image.State is not ImageState.Ready)
        {
            return [];
        }
        string pool = Map.TryGetPool(image.Pool, out PoolInfo? info) ? info.Name : "";
        return [new CommandTarget(doing, image.Pool, image.Id, $"{pool}/{image.Name}") { IsById = true }];
    }

    /// <summary>Finds the image under its new name if the request is repeated. A refusal names the old one.</summary>
    public CommandTarget RenamedImage(string doing, ImageRenameRequest request)
    {
        string name = ImageCommands.IsRenamed(Map, request) ? request.NewName : request.Name;
        return Image(doing, request.Pool, name) with { Name = $"{request.Pool}/{request.Name}" };
    }

    /// <summary>Decisions refuse more images than a group can have.</summary>
    public List<CommandTarget> Images(string doing, IEnumerable<ulong> ids) =>
        [.. ids.Distinct().Take(ClusterLimits.MaxGroupImages + 1).SelectMany(id => Image(doing, id))];

    /// <summary>Finds the images of a group, or with group 0 the image. An empty group counts as its pool.</summary>
    public List<CommandTarget> Members(string doing, ulong image, ulong group)
    {
        if (group == 0) { return Image(doing, image); }
        if (!Map.Snapshots.Groups.TryGetValue(group, out ImageGroupRecord? found)) { return []; }
        return found.Images.Count == 0 ? [Pool(doing, found.Pool)] : Images(doing, found.Images);
    }

    /// <summary>Finds the images that a series backs up.</summary>
    public List<CommandTarget> Series(string doing, ulong id) =>
        facts.Store.Backups.Series.TryGetValue(id, out SeriesRecord? series)
            ? Members(doing, series.Image, series.Group) : [];

    /// <summary>Finds the image of a schedule, or else its pool and the images of its group.</summary>
    public List<CommandTarget> Scheduled(ScheduleRecord? schedule)
    {
        schedule ??= new ScheduleRecord();
        if (schedule.Image != 0) { return Image("schedule snapshots of", schedule.Image); }
        // The schedule's retention may remove the group's snapshots of images that have left it.
        IEnumerable<ulong> withSnapshots = Map.Snapshots.Of(0, schedule.Group).Select(one => one.Image).Distinct();
        return
        [
            Pool("schedule snapshots in", schedule.Pool),
            .. Members("schedule snapshots of", 0, schedule.Group),
            .. withSnapshots.SelectMany(id => Image("remove snapshots of", id)),
        ];
    }

    /// <summary>Finds the volumes of a subsystem. One without volumes counts as its whole pool.</summary>
    /// <returns>Nothing if the subsystem does not exist, or is free to take.</returns>
    public List<CommandTarget> Volumes(string doing, string name)
    {
        string nqn = Nqns.Resolve(Map.Cluster!.Uuid, name) ?? "";
        if (!Map.Fabrics.TryGetSubsystem(nqn, out SubsystemInfo? subsystem)) { return []; }
        List<CommandTarget> volumes = [.. subsystem.Namespaces.SelectMany(volume => Image(doing, volume.Image.Value))];
        return volumes.Count > 0 || subsystem.IsFreeIn(Map) ? volumes : [Pool(doing, subsystem.Pool.Value)];
    }

    /// <summary>The caller has given a number, and does not learn the name.</summary>
    private static CommandTarget Pool(string doing, uint id) => new(doing, new PoolId(id), null, "POOL");
}
