using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Setup.Node;

/// <summary>Tells whether the node's monitor and replicas run and are up to date, so that another node may stop. The
/// probe reads the verdict from a file, and believes only a fresh one.</summary>
/// <param name="setupTrouble">Returns what <see cref="NodeSetup"/> waits for.</param>
internal sealed class Readiness(HostLayout files, string node, ClusterCalls cluster, Func<string?> setupTrouble)
{
    private const long FreshMillis = 20_000;

    private readonly NodeNotes _notes = new(files);
    private readonly DetachedServers _servers = new(files, node);
    private readonly SteadyVerdict _verdict = new(Environment.TickCount64);

    /// <returns>Null if the pod is ready, otherwise the reason.</returns>
    public static string? Read(HostLayout files) =>
        File.Exists(PathOf(files)) && SmallFile.ReadText(PathOf(files), 1 << 20).Split('\n', 2) is [var time, var why]
        && long.TryParse(time, CultureInfo.InvariantCulture, out long at) && Environment.TickCount64 - at < FreshMillis
            ? why.Length == 0 ? null : why : "no 'fastblock node' has looked at this node lately";

    /// <summary>Deletes the verdict of an earlier container.</summary>
    public static void Forget(HostLayout files) => HostLayout.Delete(PathOf(files));

    /// <param name="runs">True if the process of a server exists.</param>
    /// <param name="isCertain">True if a server is down. Otherwise only reports may be missing.</param>
    /// <returns>Null if the node is ready, otherwise the reason.</returns>
    public static string? Judge(string node, ClusterMap map, IEnumerable<MonStatus> mons, IEnumerable<PgStatus> pgs,
        Func<Server, bool> runs, out bool isCertain)
    {
        string? doubt = null;
        isCertain = true;
        foreach (MonStatus mon in mons)
        {
            if (mon.Host != node) { continue; }
            if (!runs(Server.Mon)) { return $"mon.{mon.Id} at {mon.Address} does not run"; }
            if (mon is not { UpToDate: true, State: MonRecordState.MonMember })
            {
                doubt = $"mon.{mon.Id} at {mon.Address} is not up to date";
            }
        }
        foreach (OsdInfo osd in map.Osds.FindAll(one => one.Host == node))
        {
            uint id = osd.Id.Value;
            bool isUp = osd.Up && runs(Server.Osd(id));
            foreach (PgStatus status in pgs)
            {
                if (!map.TryGetPg(new PgId(status.Pg), out PgInfo? pg) || !pg.Has(osd.Id)) { continue; }
                if (!isUp) { return $"osd.{id} is down, and its replicas are not made elsewhere yet"; }
                if (pg.State is not PgState.Forking && (!status.MembersSeen.Contains(id) || status.LostOn.Contains(id)))
                {
                    doubt ??= $"osd.{id} is not up to date";
                }
            }
        }
        isCertain = false;
        return doubt;
    }

    /// <summary>The disruption budget counts only listed nodes. While the cluster needs another one, no pod is ready,
    /// and so none is evicted.</summary>
    /// <returns>Null unless a host that is not listed still has servers, and has had a pod or is down. A
    /// reinstallation forgets the pods, and a host that runs without one may be outside of Kubernetes.</returns>
    public static string? WhyBudgetIsShort(string[] listed, string[] dropped, ClusterMap map, List<MonStatus> mons)
    {
        List<string> hosts = [.. mons.ConvertAll(mon => mon.Host), .. map.Osds.ConvertAll(osd => osd.Host)];
        string? needed = hosts.Find(host => host.Length > 0 && Array.IndexOf(listed, host) < 0
            && (Array.IndexOf(dropped, host) >= 0 || IsDown(host)));
        return needed is null ? null : $"{needed} is not listed, but still has servers, so drains wait. List it again, "
            + $"run 'fastblock leave' in its pod, or if it is gone 'fastblock host rm {needed}'";

        bool IsDown(string host) =>
            mons.Exists(mon => mon.Host == host && mon is { InQuorum: false, State: MonRecordState.MonMember })
            || (map.Osds.Exists(osd => osd.Host == host && osd.Boots > 0)
                && !map.Osds.Exists(osd => osd.Host == host && osd.Up));
    }

    /// <summary>Watches the node over one connection, until that fails.</summary>
    public string? Step()
    {
        string? trouble = NodeLoop.TroubleOf(() =>
        {
            if (IsMember) { _ = ClusterSession.Run(cluster.Config(), json: false, cluster.Timeout, WatchAsync); }
            return null;
        });
        Write(trouble ?? setupTrouble() ?? "the node is being set up", isCertain: !IsMember);
        return trouble;
    }

    private bool IsMember => _notes is { IsSetUp: true, HasLeft: false };

    private static string PathOf(HostLayout files) => Path.Combine(files.Run, "ready");

    private async ReactorTask<ExitCode> WatchAsync(ClusterSession session)
    {
        while (IsMember)
        {
            ControlReply status = await cluster.AskAsync(session, new ControlRequest { Status = new() });
            ControlReply pgs = await cluster.AskAsync(session, new ControlRequest { PgStats = new() });
            ClusterMap map = await cluster.MapAsync(session);
            if (WhyBudgetIsShort(_notes.Nodes, _notes.Dropped, map, [.. status.StatusResult.Mons]) is { } why)
            {
                Write(why, isCertain: true);
                throw new OperatorException(ExitCode.WrongState, why);
            }
            Write(Judge(node, map, status.StatusResult.Mons, pgs.PgStatsResult.Pgs, _servers.IsRunning,
                out bool isCertain), isCertain);
            await session.Reactor.Delay(2 * Units.NanosPerSecond);
        }
        return ExitCode.Ok;
    }

    private void Write(string? why, bool isCertain)
    {
        long now = Environment.TickCount64;
        why = _verdict.Next(why, isCertain, now);
        // "Ready" is as old as its evidence. Otherwise a loop that hangs would double the time of doubt.
        HostLayout.Write(PathOf(files), $"{(why is null ? _verdict.ProvenMillis : now)}\n{why}", HostLayout.ForAll);
    }
}
