using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Case = Fastblock.Net.Proto.ControlRequest.CommandOneofCase;

namespace Fastblock.Roles.Client.Monitors;

/// <summary>The refusal of a request that the leading monitor does not know. Its exit code is 2, 5 or 8. Released
/// commands keep theirs, so the rows never change, and a new request needs none. A caller with better advice, such as
/// <c>top</c>, replaces the refusal with its own. <see cref="UnknownRequest"/> recognises only refusals with exit code
/// 2, so new callers test for <see cref="ErrorCode.UpgradeNeeded"/>.</summary>
internal static class OldMonitor
{
    /// <summary>Returns the refusal if the monitor does not know the request, and any other reply as it is.</summary>
    public static ControlReply Explain(ControlRequest request, ControlReply reply, Asker asker = Asker.Ordinary)
    {
        if (!UnknownRequest.Is(reply)) { return reply; }
        return ExitOf(request, asker) switch
        {
            ExitCode.WrongState => ControlCodec.Reply(ControlStatus.StatusWrongState,
                "the leading monitor is too old for this: upgrade the monitors; 'fastblock versions' lists them",
                ErrorCode.UpgradeNeeded),
            ExitCode.Permission => ControlCodec.Reply(ControlStatus.StatusPermission,
                $"the leading monitor is older than this command ({ThisAssembly.Version}): "
                    + "restart the monitors with the new version, one at a time, and wait for HEALTH_OK after each",
                ErrorCode.UpgradeNeeded),
            _ => reply,
        };
    }

    private static ExitCode ExitOf(ControlRequest request, Asker asker) => request.CommandCase switch
    {
        // These commands recognise the monitor's own words, and some go on without the request.
        _ when asker is Asker.Hosts => ExitCode.Usage,
        // The driver would take the other two codes as final, and remove a new volume.
        _ when asker is Asker.Csi => ExitCode.WrongState,

        Case.ImageFlatten => request.ImageFlatten.CheckOnly ? ExitCode.Usage : ExitCode.WrongState,

        Case.SnapshotCreate or Case.SnapshotList or Case.SnapshotRemove or Case.SnapshotRename or Case.SnapshotLock
            or Case.GroupChange or Case.GroupList or Case.ScheduleChange or Case.SchedulePause or Case.ScheduleList
            or Case.ImageCreateShared or Case.ImageCreateUnfinished or Case.ImageProgress or Case.ImageWriters
            or Case.ImageResizeById or Case.ImageRenameById or Case.ImageRemoveById or Case.Trash or Case.PoolKeep
            or Case.ImageAttach or Case.ImageDetach or Case.LabelChange or Case.LabelGet or Case.Find =>
            ExitCode.WrongState,

        Case.Versions or Case.OkToStop or Case.ConfigSet or Case.ConfigList
            or Case.DefaultShards or Case.ImageLimit or Case.PoolLimit or Case.PoolQuota or Case.PoolTenant
            or Case.PoolParts or Case.SubsystemSet => ExitCode.Permission,
        // Each new request takes a number above the highest.
        >= Case.PoolEmpty => ExitCode.Permission,

        _ => ExitCode.Usage,
    };
}
