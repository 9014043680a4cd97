using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;
using Case = Fastblock.Net.Proto.ControlRequest.CommandOneofCase;

namespace Fastblock.Roles.Mon.Decisions.Cluster;

/// <summary>Keeps monitors from serving a second map: those that 'mon alone' has removed (docs/design/monitors.md,
/// "Without a quorum"), and one that replaces lost ones. A change would be lost with that map, and a name in it may
/// mean another image. Only the OSDs can tell which side is the cluster.</summary>
internal sealed class SplitGuard(MonFacts facts)
{
    /// <returns>Null if the request may be decided.</returns>
    public MonVerdict? WhyNot(ControlRequest request, Caller caller, Rights rights, long nowNanos)
    {
        bool isAlwaysServed = IsAlwaysServed(request, caller);
        // The backup of an empty store could take the place of a good one.
        if (facts.ReplacesLostMons && (!isAlwaysServed || request.MonBackup is not null))
        {
            return MonVerdict.WrongState(MonNotes.LacksMapText);
        }
        if (isAlwaysServed) { return null; }
        if (facts.OsdReports.HearsAny(nowNanos, facts.Options.OsdDownAfterNanos) || !facts.HasBootedOsds)
        {
            return null;
        }
        if (facts.Map.Cluster!.FindMon(mon => facts.HasGoneAlone(mon.Id.Value, nowNanos)) is { } survivor)
        {
            return RefuseForGood(survivor, nowNanos);
        }
        MonStatus? absent =
            facts.Mons.FirstOrDefault(mon => mon is { State: MonRecordState.MonMember, InQuorum: false });
        if (absent is null || HelpsToRecover(request, rights) || Sabotage.Is(SabotageKind.SecondMapServes))
        {
            return null;
        }
        return MonVerdict.Refuse(ControlStatus.StatusAgain, $"no OSD reports to these monitors, and mon.{absent.Id} is "
            + $"missing, which may have gone on alone: start one of them, or try --mon {absent.Address}. If that "
            + $"monitor is lost for good, and has never gone on alone, run 'fastblock mon rm {absent.Id} --force'");
    }

    private MonVerdict RefuseForGood(MonInfo survivor, long nowNanos)
    {
        if (nowNanos - facts.SinceNanos < facts.Options.OsdDownAfterNanos)
        {
            return MonVerdict.Refuse(ControlStatus.StatusAgain, "the cluster has two maps; waiting for an OSD");
        }
        return MonVerdict.WrongState($"mon.{survivor.Id.Value} has gone on alone, and no OSD uses these monitors: "
            + $"repeat the command with --mon {survivor.Address}, and see MON_SPLIT_BRAIN in docs/reference/health.md");
    }

    /// <summary>True for servers, and for what the operator needs to end a split.</summary>
    private static bool IsAlwaysServed(ControlRequest request, Caller caller) =>
        caller.Role is PeerRole.Osd or PeerRole.Mon
        || request.CommandCase is Case.OsdBoot or Case.OsdHeartbeat or Case.OsdStop or Case.PairPermit or Case.NodeKey
        || request.CommandCase is Case.Status or Case.Health or Case.Events or Case.MonBackup;

    /// <summary>True for what an ordinary cluster needs while a monitor and all OSDs are down. None of it finds an
    /// image by its name.</summary>
    private static bool HelpsToRecover(ControlRequest request, Rights rights) => request.CommandCase switch
    {
        Case.ClusterFlags => request.ClusterFlags is { Set: 0, Clear: 0, OnlyServers: true },
        // Afterwards no member is missing, so removed monitors would serve their map.
        Case.MonRemove => request.MonRemove.Force,
        Case.Df or Case.PgStats or Case.TopOsds or Case.OkToStop or Case.Versions => true,
        Case.AuthList or Case.AuthStatus or Case.ConfigList or Case.BackupSetup => true,
        // Running clients must not be taken for dead.
        Case.ServerReport or Case.ImagesRenew or Case.ImageRenew or Case.GatewayAnnounce => true,
        // 'restart', and 'join' on a member, start its OSDs.
        Case.Turn => true,
        Case.HostJoin => rights is not KeyRights { Key.IsToken: true },
        _ => false,
    };
}
