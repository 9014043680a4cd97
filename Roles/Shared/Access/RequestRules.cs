using By = Fastblock.Roles.Shared.Access.AnsweredBy;
using Case = Fastblock.Net.Proto.ControlRequest.CommandOneofCase;

namespace Fastblock.Roles.Shared.Access;

/// <summary>The rule of each control request. There is no default, so a new request does not compile before it is
/// classified.</summary>
internal static class RequestRules
{
    /// <summary>The leader answers, and changes nothing for a client.</summary>
    private static RequestRule Query => Plain(By.Leader);

    /// <summary>A client asks the leader for a change.</summary>
    private static RequestRule Change => Query with { NeedsTicket = true };

#pragma warning disable CS8524 // numbers without a name: the parser makes None of unknown commands
    public static RequestRule Of(Case request) => request switch
    {
        // Queries
        Case.Status or Case.Health or Case.Events or Case.Df or Case.PgStats or Case.SessionList => Query,
        Case.TopImages or Case.TopOsds or Case.OkToStop or Case.Versions or Case.Overview => Query,
        Case.ConfigList or Case.MonBackup or Case.PoolParts or Case.HostSecrets => Query,
        Case.ImageKeys or Case.LabelGet or Case.Find => Query,
        Case.SnapshotList or Case.GroupList or Case.ScheduleList => Query,
        Case.RepoAccess or Case.BackupSetup or Case.SeriesList or Case.Site => Query,
        Case.AuthStatus or Case.AuthList => Query with { ListsPeers = true },

        // Renewals, and requests of servers and workers
        Case.ImageRenew or Case.ImagesRenew or Case.Gates or Case.ServerReport => Plain(By.Leader),
        Case.OsdBoot or Case.OsdHeartbeat or Case.OsdStop or Case.PairPermit => Plain(By.Leader),
        Case.MonMetrics or Case.NodeKey or Case.AuthRecover => Plain(By.Leader),
        Case.WorkPoll or Case.JobStep => Plain(By.Leader) with { TakesId = true },

        // Changes
        Case.ClusterFlags or Case.ClusterElection or Case.DefaultShards or Case.ConfigSet or Case.Turn => Change,
        Case.MonAdd or Case.MonRemove or Case.MonRecover => Change,
        Case.OsdNew or Case.OsdRemake => Change with { TakesId = true },
        Case.OsdMark or Case.OsdReweight or Case.OsdMove or Case.OsdRemove => Change,
        Case.AuthAdd or Case.AuthRemove or Case.AuthRights or Case.HostToken or Case.HostJoin => Change,
        // An OSD answers AuthRotate, too, for its own key.
        Case.AuthRotate or Case.AuthMode => Change with { ListsPeers = true },
        Case.PoolCreate or Case.PoolCreateOfClass => Change with { TakesId = true },
        Case.PoolSet or Case.PoolRemove or Case.PoolEmpty or Case.PgRecover => Change,
        Case.PoolKeep or Case.PoolLimit or Case.PoolQuota or Case.PoolTenant => Change,
        Case.ImageCreate or Case.ImageCreateEncrypted => Change with { TakesId = true },
        Case.ImageCreateUnfinished or Case.ImageCreateShared => Change with { TakesId = true },
        Case.ImageAcquire or Case.ImageAttach or Case.ImageDetach => Change with { TakesId = true },
        Case.ImageResize or Case.ImageRename or Case.ImageRemove or Case.Trash => Change,
        Case.ImageResizeById or Case.ImageRenameById or Case.ImageRemoveById => Change,
        Case.ImageKeyChange or Case.ImageFlatten or Case.ImageWriters or Case.ImageLimit => Change,
        Case.ImageRelease or Case.ImageProgress or Case.LabelChange => Change,
        Case.SnapshotCreate or Case.SeriesSnapshot => Change with { TakesId = true },
        Case.SnapshotRemove or Case.SnapshotRename or Case.SnapshotLock => Change,
        Case.GroupChange or Case.ScheduleChange or Case.SchedulePause => Change,
        Case.SubsystemCreate or Case.SubsystemRemove or Case.SubsystemSet or Case.SubsystemHost => Change,
        Case.HostSecret or Case.NamespaceAdd or Case.NamespaceRemove or Case.Withdrawal => Change,
        Case.GatewayAnnounce or Case.GatewayForget or Case.ImageOffer or Case.Reservation => Change,
        Case.RepoAdd or Case.RepoRemove or Case.PlanChange or Case.SeriesChange or Case.MirrorChange => Change,

        // Requests that the server which is asked answers itself
        Case.Watch or Case.MonJoin or Case.MonMove or Case.StoreInstall => Plain(By.Monitor),
        Case.None or Case.Probe => Plain(By.Any) with { Right = CommandRight.None },
        Case.LogLevel => Plain(By.Any) with { Right = CommandRight.Admin },
        Case.ImageUsage => Plain(By.Osd) with { Right = CommandRight.Read },
        // The host of the OSD may send OsdGrow, too.
        Case.OsdGrow or Case.OsdMap or Case.PgDigest or Case.PgScrub or Case.PgReplica =>
            Plain(By.Osd) with { Right = CommandRight.Admin },
    };
#pragma warning restore CS8524

    private static RequestRule Plain(By by) => new(by, NeedsTicket: false, TakesId: false, ListsPeers: false);
}
