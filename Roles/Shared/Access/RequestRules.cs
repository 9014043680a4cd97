using By = Fastblock.Roles.Shared.Access.AnsweredBy;
using Case = Fastblock.Net.Proto.ControlRequest.CommandOneofCase;
using Right = Fastblock.Roles.Shared.Access.CommandRight;

namespace Fastblock.Roles.Shared.Access;

/// <summary>The rule of each control request. There is no default, and a rule has no optional field: a new request
/// does not compile before it is classified.</summary>
internal static class RequestRules
{
#pragma warning disable CS8524 // numbers without a name: the parser makes None of unknown commands
    public static RequestRule Of(Case request) => request switch
    {
        Case.None => new(Right.None, By.Any, TakesId: false, ListsPeers: false),
        Case.Watch => new(Right.None, By.Monitor, TakesId: false, ListsPeers: false),
        Case.Status => new(Right.SeeStatus, By.Leader, TakesId: false, ListsPeers: false),
        Case.Health => new(Right.SeeStatus, By.Leader, TakesId: false, ListsPeers: false),
        Case.Events => new(Right.SeeStatus, By.Leader, TakesId: false, ListsPeers: false),
        Case.Df => new(Right.None, By.Leader, TakesId: false, ListsPeers: false),
        Case.PgStats => new(Right.None, By.Leader, TakesId: false, ListsPeers: false),
        Case.SessionList => new(Right.None, By.Leader, TakesId: false, ListsPeers: false),
        Case.TopImages => new(Right.None, By.Leader, TakesId: false, ListsPeers: false),
        Case.TopOsds => new(Right.SeeStatus, By.Leader, TakesId: false, ListsPeers: false),

        Case.OsdNew => new(Right.AddOsds, By.Leader, TakesId: true, ListsPeers: false),
        Case.OsdBoot => new(Right.Node, By.Leader, TakesId: false, ListsPeers: false),
        Case.OsdHeartbeat => new(Right.Node, By.Leader, TakesId: false, ListsPeers: false),
        Case.OsdStop => new(Right.Node, By.Leader, TakesId: false, ListsPeers: false),
        Case.PairPermit => new(Right.Node, By.Leader, TakesId: false, ListsPeers: false),
        Case.OsdMark => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.OsdReweight => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.OsdMove => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.OsdRemake => new(Right.Admin, By.Leader, TakesId: true, ListsPeers: false),
        Case.OsdRemove => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.ClusterFlags => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.DefaultShards => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.ClusterElection => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.MonAdd => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.MonRemove => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.MonBackup => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.MonRecover => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),

        // Turn needs the right to all pools, or the key of a host.
        Case.Turn => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.OkToStop => new(Right.SeeServers, By.Leader, TakesId: false, ListsPeers: false),
        Case.Versions => new(Right.SeeServers, By.Leader, TakesId: false, ListsPeers: false),
        // A server reports only about itself.
        Case.ServerReport => new(Right.None, By.Leader, TakesId: false, ListsPeers: false),
        Case.ConfigSet => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.ConfigList => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),

        Case.PoolCreate => new(Right.Admin, By.Leader, TakesId: true, ListsPeers: false),
        Case.PoolCreateOfClass => new(Right.Admin, By.Leader, TakesId: true, ListsPeers: false),
        Case.PoolSet => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.PoolRemove => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.PgRecover => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),

        Case.ImageCreate => new(Right.Manage, By.Leader, TakesId: true, ListsPeers: false),
        Case.ImageCreateEncrypted => new(Right.Manage, By.Leader, TakesId: true, ListsPeers: false),
        // Each client that opens an image needs its key slots.
        Case.ImageKeys => new(Right.Read, By.Leader, TakesId: false, ListsPeers: false),
        Case.ImageKeyChange => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.ImageResize => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.ImageRename => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.ImageRemove => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.ImageAcquire => new(Right.Write, By.Leader, TakesId: true, ListsPeers: false),
        Case.ImageRelease => new(Right.Write, By.Leader, TakesId: false, ListsPeers: false),
        // The renewal of an owner needs the right to write.
        Case.ImageRenew => new(Right.Read, By.Leader, TakesId: false, ListsPeers: false),

        // The right to answer for a gate is checked for each report.
        Case.ImagesRenew => new(Right.None, By.Leader, TakesId: false, ListsPeers: false),
        Case.Gates => new(Right.None, By.Leader, TakesId: false, ListsPeers: false),
        Case.SnapshotCreate => new(Right.Backup, By.Leader, TakesId: true, ListsPeers: false),
        Case.SnapshotList => new(Right.Read, By.Leader, TakesId: false, ListsPeers: false),
        Case.SnapshotRemove => new(Right.Backup, By.Leader, TakesId: false, ListsPeers: false),
        Case.SnapshotRename => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.SnapshotLock => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.GroupChange => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.GroupList => new(Right.None, By.Leader, TakesId: false, ListsPeers: false),
        Case.ScheduleChange => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.SchedulePause => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.ScheduleList => new(Right.None, By.Leader, TakesId: false, ListsPeers: false),
        Case.ImageCreateUnfinished => new(Right.Manage, By.Leader, TakesId: true, ListsPeers: false),
        // The next two decisions ask for Snapshots themselves, where they set a new mark.
        Case.ImageProgress => new(Right.Write, By.Leader, TakesId: false, ListsPeers: false),
        Case.Trash => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.PoolKeep => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),

        // A clone needs the right to read its parent, too. The decision asks for the features that it needs.
        Case.ImageCreateShared => new(Right.Manage, By.Leader, TakesId: true, ListsPeers: false),
        Case.ImageFlatten => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.ImageWriters => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        // A map service needs less for the next two: the right to its I/O.
        Case.ImageAttach => new(Right.Manage, By.Leader, TakesId: true, ListsPeers: false),
        Case.ImageDetach => new(Right.Manage, By.Leader, TakesId: true, ListsPeers: false),
        Case.ImageLimit => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.PoolLimit => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.PoolQuota => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.PoolTenant => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.PoolParts => new(Right.Read, By.Leader, TakesId: false, ListsPeers: false),
        Case.PoolEmpty => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),

        // The decision asks for Snapshots itself, before the first label of a cluster.
        Case.LabelChange => new(Right.Write, By.Leader, TakesId: false, ListsPeers: false),
        Case.LabelGet => new(Right.None, By.Leader, TakesId: false, ListsPeers: false),
        Case.Find => new(Right.None, By.Leader, TakesId: false, ListsPeers: false),
        Case.ImageResizeById => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.ImageRenameById => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.ImageRemoveById => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),

        Case.SubsystemCreate => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.SubsystemRemove => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.SubsystemSet => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.SubsystemHost => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.HostSecret => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        // HostSecrets needs the right to all volumes of the subsystem.
        Case.HostSecrets => new(Right.Write, By.Leader, TakesId: false, ListsPeers: false),
        Case.NamespaceAdd => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.NamespaceRemove => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.Withdrawal => new(Right.Manage, By.Leader, TakesId: false, ListsPeers: false),
        Case.GatewayForget => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.GatewayAnnounce => new(Right.Write, By.Leader, TakesId: false, ListsPeers: false),
        // A gateway may offer an image read-only.
        Case.ImageOffer => new(Right.Read, By.Leader, TakesId: false, ListsPeers: false),
        Case.Reservation => new(Right.Write, By.Leader, TakesId: false, ListsPeers: false),

        Case.RepoAdd => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.RepoRemove => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.RepoAccess => new(Right.Work, By.Leader, TakesId: false, ListsPeers: false),
        Case.PlanChange => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.BackupSetup => new(Right.SeeStatus, By.Leader, TakesId: false, ListsPeers: false),
        Case.SeriesList => new(Right.None, By.Leader, TakesId: false, ListsPeers: false),
        // That right serves 'backup now'. Other changes need Admin, and a snapshot with a turn needs Work.
        Case.SeriesChange => new(Right.Backup, By.Leader, TakesId: false, ListsPeers: false),
        Case.SeriesSnapshot => new(Right.Backup, By.Leader, TakesId: true, ListsPeers: false),
        Case.MirrorChange => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.WorkPoll => new(Right.Work, By.Leader, TakesId: true, ListsPeers: false),
        Case.Site => new(Right.Work, By.Leader, TakesId: false, ListsPeers: false),
        Case.JobStep => new(Right.Work, By.Leader, TakesId: true, ListsPeers: false),

        Case.ImageUsage => new(Right.Read, By.Osd, TakesId: false, ListsPeers: false),
        Case.LogLevel => new(Right.Admin, By.Any, TakesId: false, ListsPeers: false),
        // The host of the OSD may send OsdGrow, too.
        Case.OsdGrow => new(Right.Admin, By.Osd, TakesId: false, ListsPeers: false),
        Case.PgDigest => new(Right.Admin, By.Osd, TakesId: false, ListsPeers: false),
        Case.PgScrub => new(Right.Admin, By.Osd, TakesId: false, ListsPeers: false),
        Case.PgReplica => new(Right.Admin, By.Osd, TakesId: false, ListsPeers: false),
        Case.Probe => new(Right.None, By.Any, TakesId: false, ListsPeers: false),
        Case.OsdMap => new(Right.Monitor, By.Osd, TakesId: false, ListsPeers: false),

        Case.MonJoin => new(Right.Monitor, By.Monitor, TakesId: false, ListsPeers: false),
        Case.MonMove => new(Right.Monitor, By.Monitor, TakesId: false, ListsPeers: false),
        Case.StoreInstall => new(Right.Monitor, By.Monitor, TakesId: false, ListsPeers: false),
        Case.Overview => new(Right.Monitor, By.Leader, TakesId: false, ListsPeers: false),
        Case.MonMetrics => new(Right.Monitor, By.Leader, TakesId: false, ListsPeers: false),

        Case.HostToken => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        // A token, or the host itself, may send HostJoin, too.
        Case.HostJoin => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),

        Case.NodeKey => new(Right.Node, By.Leader, TakesId: false, ListsPeers: false),
        Case.AuthAdd => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.AuthRemove => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        Case.AuthRights => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: false),
        // An OSD answers AuthRotate, too, for its own key.
        Case.AuthRotate => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: true),
        Case.AuthRecover => new(Right.Monitor, By.Leader, TakesId: false, ListsPeers: false),
        // AuthMode asks for KeyRecords itself, if it makes an authority.
        Case.AuthMode => new(Right.Admin, By.Leader, TakesId: false, ListsPeers: true),
        Case.AuthStatus => new(Right.SeeStatus, By.Leader, TakesId: false, ListsPeers: true),
        Case.AuthList => new(Right.None, By.Leader, TakesId: false, ListsPeers: true),
    };
#pragma warning restore CS8524
}
