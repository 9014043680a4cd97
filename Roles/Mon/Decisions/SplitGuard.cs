using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Decisions;

/// <summary>Keeps monitors from serving a second map: those that 'mon alone' has removed (docs/design/monitors.md,
/// "Without a quorum"), and one that replaces lost ones. A change would be lost with that map, and a name in it may
/// mean another image. Only the OSDs can tell which side is the cluster.</summary>
internal sealed class SplitGuard(MonFacts facts)
{
    /// <param name="rights">Null = the caller has all.</param>
    /// <returns>Null if the request may be decided.</returns>
    public MonVerdict? WhyNot(ControlRequest request, Caller caller, ClientInfo? rights, long nowNanos)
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
        caller.Role is PeerRole.Osd or PeerRole.Mon || RequestRules.Of(request.CommandCase).Right is CommandRight.Node
        || request is { Status: not null } or { Health: not null } or { Events: not null } or { MonBackup: not null };

    /// <summary>True for what an ordinary cluster needs while a monitor and all OSDs are down. None of it finds an
    /// image by its name.</summary>
    private static bool HelpsToRecover(ControlRequest request, ClientInfo? rights) => request switch
    {
        { ClusterFlags: { Set: 0, Clear: 0, OnlyServers: true } } => true,
        // Afterwards no member is missing, so removed monitors would serve their map.
        { MonRemove.Force: true } => true,
        { Df: not null } or { PgStats: not null } or { AuthList: not null } or { ConfigList: not null } => true,
        // Running clients must not be taken for dead.
        { ServerReport: not null } or { ImagesRenew: not null } or { ImageRenew: not null } => true,
        { GatewayAnnounce: not null } => true,
        // 'restart', and 'join' on a member, start its OSDs.
        { Turn: not null } => true,
        { HostJoin: not null } => rights is not { IsToken: true },
        _ => RequestRules.Of(request.CommandCase).Right is CommandRight.SeeStatus or CommandRight.SeeServers,
    };
}
