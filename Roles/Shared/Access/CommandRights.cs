using static Fastblock.Net.Proto.ControlRequest;

namespace Fastblock.Roles.Shared.Access;

/// <summary>The right that each control request needs, whichever server answers it. There is no default: a new request
/// does not compile before it has its line.</summary>
internal static class CommandRights
{
#pragma warning disable CS8524 // numbers without a name: the parser makes None of unknown commands
    public static CommandRight Of(CommandOneofCase command) => command switch
    {
        CommandOneofCase.None => CommandRight.None,
        CommandOneofCase.Watch => CommandRight.None,
        CommandOneofCase.Status => CommandRight.SeeStatus,
        CommandOneofCase.Health => CommandRight.SeeStatus,
        CommandOneofCase.Events => CommandRight.SeeStatus,
        CommandOneofCase.Df => CommandRight.None,
        CommandOneofCase.PgStats => CommandRight.None,
        CommandOneofCase.SessionList => CommandRight.None,
        CommandOneofCase.TopImages => CommandRight.None,
        CommandOneofCase.TopOsds => CommandRight.SeeStatus,

        CommandOneofCase.OsdNew => CommandRight.AddOsds,
        CommandOneofCase.OsdBoot => CommandRight.Node,
        CommandOneofCase.OsdHeartbeat => CommandRight.Node,
        CommandOneofCase.OsdStop => CommandRight.Node,
        CommandOneofCase.OsdMark => CommandRight.Admin,
        CommandOneofCase.OsdReweight => CommandRight.Admin,
        CommandOneofCase.OsdMove => CommandRight.Admin,
        CommandOneofCase.OsdRemove => CommandRight.Admin,
        CommandOneofCase.ClusterFlags => CommandRight.Admin,
        CommandOneofCase.ClusterElection => CommandRight.Admin,
        CommandOneofCase.MonAdd => CommandRight.Admin,
        CommandOneofCase.MonRemove => CommandRight.Admin,
        CommandOneofCase.MonBackup => CommandRight.Admin,
        CommandOneofCase.MonRecover => CommandRight.Admin,

        CommandOneofCase.Turn => CommandRight.Manage, // all pools; or a host
        CommandOneofCase.OkToStop => CommandRight.SeeServers,
        CommandOneofCase.Versions => CommandRight.SeeServers,
        CommandOneofCase.ServerReport => CommandRight.None, // about itself
        CommandOneofCase.ConfigSet => CommandRight.Admin,
        CommandOneofCase.ConfigList => CommandRight.Admin,

        CommandOneofCase.PoolCreate => CommandRight.Admin,
        CommandOneofCase.PoolCreateOfClass => CommandRight.Admin,
        CommandOneofCase.PoolSet => CommandRight.Admin,
        CommandOneofCase.PoolRemove => CommandRight.Admin,
        CommandOneofCase.PgRecover => CommandRight.Admin,

        CommandOneofCase.ImageCreate => CommandRight.Manage,
        CommandOneofCase.ImageCreateEncrypted => CommandRight.Manage,
        CommandOneofCase.ImageKeys => CommandRight.Read, // who opens the image needs them
        CommandOneofCase.ImageKeyChange => CommandRight.Manage,
        CommandOneofCase.ImageResize => CommandRight.Manage,
        CommandOneofCase.ImageRename => CommandRight.Manage,
        CommandOneofCase.ImageRemove => CommandRight.Manage,
        CommandOneofCase.ImageAcquire => CommandRight.Write,
        CommandOneofCase.ImageRelease => CommandRight.Write,
        CommandOneofCase.ImageRenew => CommandRight.Read, // an owner's: to write

        CommandOneofCase.SubsystemCreate => CommandRight.Manage,
        CommandOneofCase.SubsystemRemove => CommandRight.Manage,
        CommandOneofCase.SubsystemHost => CommandRight.Manage,
        CommandOneofCase.HostSecret => CommandRight.Manage,
        CommandOneofCase.HostSecrets => CommandRight.Write, // to all volumes of the subsystem
        CommandOneofCase.NamespaceAdd => CommandRight.Manage,
        CommandOneofCase.NamespaceRemove => CommandRight.Manage,
        CommandOneofCase.GatewayForget => CommandRight.Admin,
        CommandOneofCase.GatewayAnnounce => CommandRight.Write,
        CommandOneofCase.ImageOffer => CommandRight.Read, // a gateway may serve it read-only
        CommandOneofCase.HostView => CommandRight.Read,
        CommandOneofCase.Reservation => CommandRight.Write,

        CommandOneofCase.ImageUsage => CommandRight.Read,
        CommandOneofCase.LogLevel => CommandRight.Admin,
        CommandOneofCase.PgDigest => CommandRight.Admin,
        CommandOneofCase.PgScrub => CommandRight.Admin,
        CommandOneofCase.PgReplica => CommandRight.Admin,
        CommandOneofCase.Probe => CommandRight.None,
        CommandOneofCase.OsdMap => CommandRight.Monitor,

        CommandOneofCase.MonJoin => CommandRight.Monitor,
        CommandOneofCase.MonMove => CommandRight.Monitor,
        CommandOneofCase.StoreInstall => CommandRight.Monitor,
        CommandOneofCase.Overview => CommandRight.Monitor,
        CommandOneofCase.MonMetrics => CommandRight.Monitor,

        CommandOneofCase.HostToken => CommandRight.Admin,
        CommandOneofCase.HostJoin => CommandRight.Admin, // or a token, or the host itself

        CommandOneofCase.NodeKey => CommandRight.Node,
        CommandOneofCase.AuthAdd => CommandRight.Admin,
        CommandOneofCase.AuthRemove => CommandRight.Admin,
        CommandOneofCase.AuthRights => CommandRight.Admin,
        CommandOneofCase.AuthRotate => CommandRight.Admin,
        CommandOneofCase.AuthRecover => CommandRight.Monitor,
        CommandOneofCase.AuthMode => CommandRight.Admin,
        CommandOneofCase.AuthStatus => CommandRight.SeeStatus,
        CommandOneofCase.AuthList => CommandRight.None,
    };
#pragma warning restore CS8524
}
