using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Net.Proto.ControlRequest;

namespace Fastblock.Roles.Mon.Decisions;

/// <summary>Finds the images and pools that a command concerns. The caller needs the command's right to each of
/// them.</summary>
internal sealed class CommandTargets(MonFacts facts)
{
    /// <summary>A pool that does not exist: only a right to all pools covers it.</summary>
    private static readonly PoolId NoPool = new(0);

    private ClusterMap Map => facts.Map;

    public List<CommandTarget> Of(ControlRequest request) => request.CommandCase switch
    {
        CommandOneofCase.ImageCreate => [Pool("make images in", request.ImageCreate.Pool)],
        CommandOneofCase.ImageCreateEncrypted => [Pool("make images in", request.ImageCreateEncrypted.Pool)],
        CommandOneofCase.ImageKeys => Image("open", request.ImageKeys.Image),
        CommandOneofCase.ImageKeyChange => Image("change the keys of", request.ImageKeyChange.Image),
        CommandOneofCase.ImageResize => [Image("resize", request.ImageResize.Pool, request.ImageResize.Name)],
        CommandOneofCase.ImageRename => [Image("rename", request.ImageRename.Pool, request.ImageRename.Name)],
        CommandOneofCase.ImageRemove => [Image("remove", request.ImageRemove.Pool, request.ImageRemove.Name)],
        CommandOneofCase.ImageResizeById => Of(new() { ImageResize = request.ImageResizeById }),
        CommandOneofCase.ImageRenameById when request.ImageRenameById is var rename =>
            [Image("rename", rename.Pool, ImageCommands.IsRenamed(Map, rename) ? rename.NewName : rename.Name)
                with { Name = $"{rename.Pool}/{rename.Name}" }],
        CommandOneofCase.ImageRemoveById => Of(new() { ImageRemove = request.ImageRemoveById }),
        CommandOneofCase.LabelChange => Image("label", request.LabelChange.Image),
        CommandOneofCase.ImageAcquire => Image("write to", request.ImageAcquire.Image),
        CommandOneofCase.ImageRelease => Image("write to", request.ImageRelease.Image),
        CommandOneofCase.ImageRenew =>
            Image(request.ImageRenew.Generation > 0 ? "write to" : "read", request.ImageRenew.Image),
        CommandOneofCase.ImageOffer => Image("serve", request.ImageOffer.Image),
        CommandOneofCase.Reservation => Image("write to", request.Reservation.Image),
        CommandOneofCase.ImageCreateUnfinished => [Pool("make images in", request.ImageCreateUnfinished.Pool)],
        CommandOneofCase.ImageCreateShared => [Pool("make images in", request.ImageCreateShared.Pool)],
        CommandOneofCase.ImageFlatten => Image("flatten", request.ImageFlatten.Image),
        CommandOneofCase.ImageWriters => Image("share", request.ImageWriters.Image),
        CommandOneofCase.ImageAttach => Image("attach", request.ImageAttach.Image),
        CommandOneofCase.ImageDetach => Image("detach", request.ImageDetach.Image),
        CommandOneofCase.ImageLimit => [Image("limit", request.ImageLimit.Pool, request.ImageLimit.Image)],
        CommandOneofCase.ImageProgress => Image("replace the contents of", request.ImageProgress.Image),
        CommandOneofCase.Trash => Image("remove or restore", request.Trash.Image),
        CommandOneofCase.SnapshotCreate when request.SnapshotCreate is var create => create.Group != 0
            ? Members("take snapshots of", 0, create.Group)
            : Images("take snapshots of", create.Snapshots.Select(one => one.Image)),
        CommandOneofCase.SeriesChange => Members("back up", request.SeriesChange.Image, request.SeriesChange.Group),
        CommandOneofCase.SeriesSnapshot =>
            facts.Store.Backups.Series.GetValueOrDefault(request.SeriesSnapshot.Series) is { } series
                ? Members("back up", series.Image, series.Group) : [],
        CommandOneofCase.SnapshotList => Members("read", request.SnapshotList.Image, request.SnapshotList.Group),
        CommandOneofCase.SnapshotRemove =>
            Members("remove snapshots of", request.SnapshotRemove.Image, request.SnapshotRemove.Group),
        CommandOneofCase.SnapshotRename => Image("rename snapshots of", request.SnapshotRename.Image),
        CommandOneofCase.SnapshotLock =>
            Members("lock snapshots of", request.SnapshotLock.Image, request.SnapshotLock.Group),
        CommandOneofCase.GroupChange =>
            [Pool("change groups in", request.GroupChange.Pool), .. Images("group", request.GroupChange.Images)],
        CommandOneofCase.ScheduleChange or CommandOneofCase.SchedulePause
            when (request.ScheduleChange?.Schedule ?? request.SchedulePause?.Schedule ?? new()) is var plan =>
            plan.Image != 0 ? Image("schedule snapshots of", plan.Image)
                : [Pool("schedule snapshots in", plan.Pool), .. Members("schedule snapshots of", 0, plan.Group),
                    .. FormerMembers(plan.Group)],
        CommandOneofCase.GatewayAnnounce => [new CommandTarget("be a gateway", null, null, "POOL")],
        CommandOneofCase.Turn => [new CommandTarget("restart hosts without managing", NoPool, null, "*")],
        CommandOneofCase.SubsystemCreate => request.SubsystemCreate.Pool is { Length: > 0 } owner
            ? [Pool("make subsystems in", owner)] : [new CommandTarget("make subsystems", null, null, "POOL")],
        CommandOneofCase.PoolParts => [Pool("see all of", request.PoolParts.Name)],
        CommandOneofCase.SubsystemRemove => Volumes("remove a subsystem with", request.SubsystemRemove.Subsystem),
        CommandOneofCase.SubsystemHost => Volumes("let hosts use", request.SubsystemHost.Subsystem),
        CommandOneofCase.HostSecret => Volumes("change the hosts of", request.HostSecret.Subsystem),
        CommandOneofCase.HostSecrets => Volumes("serve", request.HostSecrets.Subsystem) is [{ Pool: null }]
            ? [new CommandTarget("serve", NoPool, null, "*")] : Volumes("serve", request.HostSecrets.Subsystem),
        CommandOneofCase.NamespaceRemove => Volumes("change a subsystem with", request.NamespaceRemove.Subsystem),
        CommandOneofCase.Withdrawal => [], // the decision leaves out the images that the caller does not manage
        CommandOneofCase.NamespaceAdd =>
        [
            Image("let hosts use", request.NamespaceAdd.Pool, request.NamespaceAdd.Image.Split('@')[0]),
            .. Volumes("change a subsystem with", request.NamespaceAdd.Subsystem),
        ],
        _ => [new CommandTarget("use this command on", NoPool, null, "*")],
    };

    private CommandTarget Pool(string doing, string name) =>
        new(doing, Map.TryGetPool(name, out PoolInfo? pool) ? pool.Id : NoPool, null, name);

    /// <summary>The caller has given a number, and does not learn the name.</summary>
    private static CommandTarget Pool(string doing, uint id) => new(doing, new PoolId(id), null, "POOL");

    /// <summary>Decisions refuse more images than a group can have.</summary>
    private List<CommandTarget> Images(string doing, IEnumerable<ulong> ids) =>
        [.. ids.Distinct().Take(ClusterLimits.MaxGroupImages + 1).SelectMany(id => Image(doing, id))];

    /// <summary>Finds the images of a group, or with group 0 the image. An empty group counts as its pool.</summary>
    private List<CommandTarget> Members(string doing, ulong image, ulong group) => group == 0 ? Image(doing, image)
        : !Map.Snapshots.Groups.TryGetValue(group, out ImageGroupRecord? found) ? []
        : found.Images.Count == 0 ? [Pool(doing, found.Pool)] : Images(doing, found.Images);

    /// <summary>Finds all images with snapshots of a group. A schedule's retention may remove those.</summary>
    private IEnumerable<CommandTarget> FormerMembers(ulong group) => Map.Snapshots.Of(0, group)
        .Select(one => one.Image).Distinct().SelectMany(id => Image("remove snapshots of", id));

    /// <summary>An image that does not exist counts as its whole pool. So a client without rights does not learn
    /// whether it exists.</summary>
    private CommandTarget Image(string doing, string pool, string name) => Pool(doing, pool) with
    {
        Image = Map.TryGetImage(pool, name, out ImageInfo? image) ? image.Id : null,
        Name = $"{pool}/{name}",
    };

    /// <summary>An image that is gone needs no right: the answer says that it is gone.</summary>
    private List<CommandTarget> Image(string doing, ulong id)
    {
        bool isThere = Map.TryGetImage(new ImageId(id), out ImageInfo? image) && image.State is ImageState.Ready;
        if (!isThere) { return []; }
        string pool = Map.TryGetPool(image!.Pool, out PoolInfo? info) ? info.Name : "";
        return [new CommandTarget(doing, image.Pool, image.Id, $"{pool}/{image.Name}") { IsById = true }];
    }

    /// <summary>Finds the volumes of a subsystem. One without volumes counts as its whole pool.</summary>
    public List<CommandTarget> Volumes(string doing, string name)
    {
        List<CommandTarget> volumes = [];
        string nqn = Nqns.Resolve(Map.Cluster!.Uuid, name) ?? "";
        bool isKnown = Map.Fabrics.TryGetSubsystem(nqn, out SubsystemInfo? subsystem);
        foreach (NamespaceInfo volume in isKnown ? subsystem!.Namespaces : [])
        {
            volumes.AddRange(Image(doing, volume.Image.Value));
        }
        if (volumes.Count == 0 && isKnown && !subsystem!.IsFreeIn(Map))
        {
            volumes.Add(Pool(doing, subsystem.Pool.Value));
        }
        return volumes.Count > 0 ? volumes.ConvertAll(one => one with { Subsystem = name }) : [NoVolumes];
    }

    /// <summary>The target of a subsystem that is free to take, or does not exist.</summary>
    public static CommandTarget NoVolumes { get; } = new("change subsystems", null, null, "POOL");
}
