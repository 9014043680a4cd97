using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Decisions.Backups;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;
using Case = Fastblock.Net.Proto.ControlRequest.CommandOneofCase;

namespace Fastblock.Roles.Mon.Decisions.Access;

/// <summary>
/// Says who may send each request to a monitor. The first row that matches counts. There is no default, so a new
/// request does not compile without a row. <see cref="CommandAccess"/> applies the table, and lists the further checks.
/// <list type="bullet">
/// <item>If the cluster asks a peer for no key, no row applies to it.</item>
/// <item>An administrator meets every demand but those for nodes.</item>
/// <item>A node meets only those, and <see cref="AnyKey"/>. A token meets only those that name it.</item>
/// <item>The right to manage includes those to write and to back up, and each of these that to read. A worker reads
/// all images. A host that has joined manages all pools.</item>
/// <item>An image whose id is gone needs no right. One whose name is unknown counts as its whole pool.</item>
/// </list>
/// The texts are the verbs of refusals: "NAME may not resize vol/disk".
/// </summary>
internal sealed class Demands(MonFacts facts)
{
    /// <summary>Any client or node. The decision shows or changes only what the caller's rights cover.</summary>
    private static readonly Demand AnyKey = new KeyDemand(AdmitsNodes: true);

    private static readonly Demand AnyClient = new KeyDemand(AdmitsNodes: false);
    private static readonly Demand AnyNode = new NodeDemand(Role: null, Id: null);
    private static readonly Demand Monitor = new NodeDemand(PeerRole.Mon, Id: null);
    private static readonly Demand Admin = new AdminDemand();
    private static readonly Demand AddOsds = new ClusterDemand(AuthRight.AddOsds, "add OSDs");
    private static readonly Demand SeeStatus = new ClusterDemand(AuthRight.SeeStatus, "see the status of the cluster");
    private static readonly Demand Work = new ClusterDemand(AuthRight.Work, "work with repositories");
    private static readonly Demand Host = new ClusterDemand(AuthRight.Host, "restart hosts");

    private readonly CommandTargets _of = new(facts);

    private ClusterMap Map => facts.Map;

#pragma warning disable CS8524 // numbers without a name: the parser makes None of unknown commands
    public Demand Of(ControlRequest request, Rights rights) => request.CommandCase switch
    {
        // Reports. Case.None is a request of a newer version, and is answered with that.
        Case.None or Case.Watch or Case.Probe => AnyKey,
        Case.Df or Case.PgStats or Case.SessionList or Case.TopImages => AnyKey,
        Case.Status or Case.Health or Case.Events or Case.TopOsds => SeeStatus.Or(Also.AnyHost),
        Case.OkToStop or Case.Versions => SeeStatus.Or(Also.AnyHost | Also.ManagerOfAll),
        Case.ServerReport => AnyKey, // a server reports only about itself

        // The cluster and its monitors
        // An empty change is a question: clients learn the newest revision from its answer.
        Case.ClusterFlags when request.ClusterFlags is { Set: 0, Clear: 0 } => AnyKey.Or(Also.Token),
        Case.ClusterFlags or Case.ClusterElection or Case.DefaultShards => Admin,
        Case.ConfigSet or Case.ConfigList or Case.LogLevel => Admin,
        Case.MonAdd or Case.MonRemove => Admin.Or(Also.OwnHost),
        Case.MonRecover => Admin,
        Case.MonBackup => Admin, // and an encrypted connection
        Case.Turn when IsNamedAsHost(rights) => Host.Or(Also.ManagerOfAll),
        Case.Turn => Manage(CommandTargets.AllPools("restart hosts without managing")),
        Case.Overview or Case.MonMetrics => Monitor,
        Case.MonJoin or Case.MonMove or Case.StoreInstall => Monitor, // MonServer checks these three itself

        // OSDs
        Case.OsdNew => AddOsds.Or(Also.OwnHost),
        Case.OsdBoot => Osd(request.OsdBoot.Id),
        Case.OsdHeartbeat => Osd(request.OsdHeartbeat.Id),
        Case.OsdStop => Osd(request.OsdStop.Id),
        Case.PairPermit => Osd(request.PairPermit.Osd),
        Case.OsdMark or Case.OsdRemake or Case.OsdRemove => Admin.Or(Also.OwnHost),
        Case.OsdReweight or Case.OsdMove => Admin,

        // Keys and hosts
        Case.AuthList => AnyKey,
        Case.AuthStatus => SeeStatus.Or(Also.AnyHost),
        Case.AuthAdd or Case.AuthRights or Case.AuthRotate or Case.AuthMode or Case.HostToken => Admin,
        Case.AuthRemove => Admin.Or(Also.OwnHost),
        Case.AuthRecover => Monitor,
        Case.NodeKey => AnyNode,
        Case.HostJoin => Admin.Or(Also.Token | Also.OwnHost),

        // Pools
        Case.PoolCreate or Case.PoolCreateOfClass or Case.PoolSet or Case.PoolRemove or Case.PoolEmpty => Admin,
        Case.PoolKeep or Case.PoolLimit or Case.PoolQuota or Case.PoolTenant or Case.PgRecover => Admin,
        Case.PoolParts => Read(_of.Pool("see all of", request.PoolParts.Name)),

        // Making and changing images
        Case.ImageCreate => MakeImage(request.ImageCreate),
        Case.ImageCreateEncrypted => MakeImage(request.ImageCreateEncrypted),
        Case.ImageCreateUnfinished => MakeImage(request.ImageCreateUnfinished),
        Case.ImageCreateShared when request.ImageCreateShared.Parent is { } parent =>
            Both(MakeImage(request.ImageCreateShared), Read(_of.Image("read", parent.Image))),
        Case.ImageCreateShared => MakeImage(request.ImageCreateShared),
        Case.ImageResize => Manage(_of.Image("resize", request.ImageResize.Pool, request.ImageResize.Name)),
        Case.ImageResizeById => Manage(_of.Image("resize", request.ImageResizeById.Pool, request.ImageResizeById.Name)),
        Case.ImageRename => Manage(_of.Image("rename", request.ImageRename.Pool, request.ImageRename.Name)),
        Case.ImageRenameById => Manage(_of.RenamedImage("rename", request.ImageRenameById)),
        Case.ImageRemove => Manage(_of.Image("remove", request.ImageRemove.Pool, request.ImageRemove.Name)),
        Case.ImageRemoveById => Manage(_of.Image("remove", request.ImageRemoveById.Pool, request.ImageRemoveById.Name)),
        Case.Trash => Manage(_of.Image("remove or restore", request.Trash.Image)),
        Case.ImageFlatten => Manage(_of.Image("flatten", request.ImageFlatten.Image)),
        Case.ImageWriters => Manage(_of.Image("share", request.ImageWriters.Image)),
        Case.ImageKeyChange => Manage(_of.Image("change the keys of", request.ImageKeyChange.Image)),
        // A weight takes from the images of all pools.
        Case.ImageLimit when ChangesWeight(request.ImageLimit, rights) => Admin,
        Case.ImageLimit => Manage(_of.Image("limit", request.ImageLimit.Pool, request.ImageLimit.Image)),
        Case.LabelChange => Write(_of.Image("label", request.LabelChange.Image)),
        Case.LabelGet or Case.Find => AnyKey,

        // Using images
        Case.ImageKeys => Read(_of.Image("open", request.ImageKeys.Image)),
        Case.ImageAcquire => WriteOrWorkOnStandby(request.ImageAcquire.Image),
        Case.ImageRelease => WriteOrWorkOnStandby(request.ImageRelease.Image),
        // A renewal without a generation is that of a reader.
        Case.ImageRenew when request.ImageRenew.Generation > 0 => WriteOrWorkOnStandby(request.ImageRenew.Image),
        Case.ImageRenew => Read(_of.Image("read", request.ImageRenew.Image)),
        Case.ImagesRenew or Case.Gates => AnyKey, // the decision checks the right to each image, and the peer's role
        // A new mark keeps all others out, and stops the image's schedules.
        Case.ImageProgress when MarksAsUnfinished(request.ImageProgress) =>
            Manage(_of.Image("replace the contents of", request.ImageProgress.Image)),
        Case.ImageProgress => Write(_of.Image("replace the contents of", request.ImageProgress.Image)),

        // A map service names its machine, and needs only the right to its I/O.
        Case.ImageAttach when request.ImageAttach is { Machine.Length: > 0 } attach =>
            ReadOrWrite(attach.Mode, _of.Image("attach", attach.Image)),
        Case.ImageAttach => Manage(_of.Image("attach", request.ImageAttach.Image)),
        Case.ImageDetach when request.ImageDetach is { Number: not 0 } detach => FindAttachment(detach) switch
        {
            null => Read(_of.Image("detach", detach.Image)), // it has ended already
            { ByMap: true } mapped => ReadOrWrite(mapped.Mode, _of.Image("detach", detach.Image)),
            { ByMap: false } => Manage(_of.Image("detach", detach.Image)),
        },
        Case.ImageDetach => Manage(_of.Image("detach", request.ImageDetach.Image)),

        // Snapshots. With the right to back up, the decision removes only the caller's own.
        Case.SnapshotCreate when request.SnapshotCreate.Group != 0 =>
            BackUp(_of.Members("take snapshots of", 0, request.SnapshotCreate.Group)),
        Case.SnapshotCreate =>
            BackUp(_of.Images("take snapshots of", request.SnapshotCreate.Snapshots.Select(one => one.Image))),
        Case.SnapshotRemove =>
            BackUp(_of.Members("remove snapshots of", request.SnapshotRemove.Image, request.SnapshotRemove.Group)),
        Case.SnapshotList => Read(_of.Members("read", request.SnapshotList.Image, request.SnapshotList.Group)),
        Case.SnapshotRename => Manage(_of.Image("rename snapshots of", request.SnapshotRename.Image)),
        Case.SnapshotLock =>
            Manage(_of.Members("lock snapshots of", request.SnapshotLock.Image, request.SnapshotLock.Group)),
        Case.GroupChange => Both(Manage(_of.Pool("change groups in", request.GroupChange.Pool)),
            Manage(_of.Images("group", request.GroupChange.Images))),
        Case.ScheduleChange => Manage(_of.Scheduled(request.ScheduleChange.Schedule)),
        Case.SchedulePause => Manage(_of.Scheduled(request.SchedulePause.Schedule)),
        Case.GroupList or Case.ScheduleList => AnyKey,

        // NVMe over Fabrics
        Case.SubsystemCreate when request.SubsystemCreate.Pool is { Length: > 0 } pool =>
            Manage(_of.Pool("make subsystems in", pool)),
        Case.SubsystemCreate => Manage(CommandTargets.SomePool("make subsystems")),
        Case.SubsystemSet => Admin,
        Case.SubsystemRemove => ManageVolumes("remove a subsystem with", request.SubsystemRemove.Subsystem),
        Case.SubsystemHost => ManageVolumes("let hosts use", request.SubsystemHost.Subsystem),
        Case.HostSecret => ManageVolumes("change the hosts of", request.HostSecret.Subsystem),
        Case.HostSecrets => WriteVolumes("serve", request.HostSecrets.Subsystem),
        Case.NamespaceAdd => Both(
            Manage(_of.Image("let hosts use", request.NamespaceAdd.Pool, request.NamespaceAdd.Image.Split('@')[0])),
            ManageVolumes("change a subsystem with", request.NamespaceAdd.Subsystem)),
        Case.NamespaceRemove => ManageVolumes("change a subsystem with", request.NamespaceRemove.Subsystem),
        Case.Withdrawal => AnyClient, // the decision leaves out the images that the caller does not manage
        Case.GatewayAnnounce => Write(CommandTargets.SomePool("be a gateway")),
        Case.GatewayForget => Admin.Or(Also.OwnHost),
        Case.ImageOffer when UsesNqnOfSubsystem(request.ImageOffer) =>
            Both(Read(_of.Image("serve", request.ImageOffer.Image)), ManageNqn(request.ImageOffer.Nqn)),
        Case.ImageOffer => Read(_of.Image("serve", request.ImageOffer.Image)), // it may be offered read-only
        Case.Reservation => Write(_of.Image("write to", request.Reservation.Image)),

        // Backups and mirrors
        Case.RepoAdd => Admin, // and an encrypted connection
        Case.RepoAccess => Work, // and an encrypted connection
        Case.RepoRemove or Case.PlanChange => Admin,
        Case.BackupSetup => SeeStatus.Or(Also.AnyHost),
        Case.SeriesList => AnyKey,
        // 'backup now' prepares a series, and then takes its snapshots without a turn.
        Case.SeriesChange when request.SeriesChange is { Change: SeriesChange.Prepare } prepare =>
            BackUp(_of.Members("back up", prepare.Image, prepare.Group)),
        Case.SeriesChange => Admin,
        Case.SeriesSnapshot when request.SeriesSnapshot.Turn == 0 =>
            BackUp(_of.Series("back up", request.SeriesSnapshot.Series)),
        Case.SeriesSnapshot or Case.WorkPoll or Case.JobStep or Case.Site => Work,
        // Workers add the new volumes of a pool that an administrator has mirrored.
        Case.MirrorChange when new FollowedPools(facts).Covers(request.MirrorChange) => Admin.Or(Also.Worker),
        Case.MirrorChange => Admin,

        // Only OSDs answer these, by the rights in RequestRules. A monitor says at most that it does not know them.
        Case.ImageUsage => Read(CommandTargets.AllPools("use this command on")),
        Case.OsdGrow or Case.PgDigest or Case.PgScrub or Case.PgReplica => Admin,
        Case.OsdMap => Monitor,
    };
#pragma warning restore CS8524

    /// <summary>An OSD speaks for itself alone.</summary>
    private static NodeDemand Osd(uint id) => new(PeerRole.Osd, id);

    private static ImagesDemand Read(params List<CommandTarget> targets) => new(AuthLevel.Read, targets);

    private static ImagesDemand Write(params List<CommandTarget> targets) => new(AuthLevel.Write, targets);

    private static ImagesDemand Manage(params List<CommandTarget> targets) => new(AuthLevel.Manage, targets);

    private static BackupDemand BackUp(List<CommandTarget> targets) => new(targets);

    private static BothDemands Both(Demand first, Demand second) => new(first, second);

    private static ImagesDemand ReadOrWrite(AttachMode mode, List<CommandTarget> image) =>
        mode is AttachMode.ReadOnly ? Read(image) : Write(image);

    private ImagesDemand MakeImage(ImageCreateRequest request) => Manage(_of.Pool("make images in", request.Pool));

    private Demand WriteOrWorkOnStandby(ulong id)
    {
        Demand write = Write(_of.Image("write to", id));
        bool isStandby = Map.TryGetImage(new ImageId(id), out ImageInfo? image) && image.IsStandby;
        return isStandby ? write.Or(Also.Worker) : write;
    }

    private SubsystemDemand ManageVolumes(string doing, string subsystem) =>
        new(AuthLevel.Manage, subsystem, _of.Volumes(doing, subsystem), CommandTargets.SomePool("change subsystems"));

    /// <summary>Only a gateway for all pools gets the secrets of a subsystem that belongs to none.</summary>
    private SubsystemDemand WriteVolumes(string doing, string subsystem) =>
        new(AuthLevel.Write, subsystem, _of.Volumes(doing, subsystem), CommandTargets.AllPools(doing));

    private NqnDemand ManageNqn(string nqn) =>
        new(nqn, _of.Volumes("", nqn) is [_, ..] volumes ? volumes : [CommandTargets.SomePool("")]);

    private static bool IsNamedAsHost(Rights rights) =>
        rights is KeyRights(var key) && HostClients.HostOf(key.Name) is not null;

    private bool ChangesWeight(LimitRequest request, Rights rights)
    {
        if (request.Set.Any(one => one.Kind is LimitKind.Weight)) { return true; }
        if (!request.Unset.Contains(LimitKind.Weight)) { return false; }
        // A key that may not read the image must not learn from its refusal that the image has a weight.
        return Map.TryGetImage(request.Pool, request.Image, out ImageInfo? image)
            && image.Limits[LimitKind.Weight] is not null && rights.Allows(AuthLevel.Read, image.Pool, image.Id);
    }

    private bool MarksAsUnfinished(ImageProgressRequest request) => request.Unfinished is not null
        && Map.TryGetImage(new ImageId(request.Image), out ImageInfo? image) && image.Unfinished is null;

    private AttachmentRecord? FindAttachment(ImageDetachRequest request) =>
        Map.TryGetImage(new ImageId(request.Image), out ImageInfo? image) ? image.Attachments.Find(request.Number)
            : null;

    /// <summary>An offer under the NQN of a subsystem uses up its number 1, and its hosts could take the image for one
    /// of theirs. The offer of volume 1 itself changes nothing.</summary>
    private bool UsesNqnOfSubsystem(ImageOfferRequest offer)
    {
        if (!Map.Fabrics.TryGetSubsystem(offer.Nqn, out SubsystemInfo? subsystem)) { return false; }
        NamespaceInfo offered = new(1, new ImageId(offer.Image), offer.Snapshot, HasLargeBlocks: offer.LargeBlocks);
        return !subsystem.TryGetNamespace(1, out NamespaceInfo first) || !first.IsSameAs(offered);
    }
}
