using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Kubernetes;

namespace Fastblock.Roles.Setup.Node;

/// <summary>Stops the node's servers once the cluster can spare them, or the time is up. A pod that is deleted has
/// passed no disruption budget.</summary>
internal sealed class NodeStop(HostLayout files, string node, ClusterCalls cluster, Log log)
{
    private readonly DetachedServers _servers = new(files, node);

    public void Run()
    {
        // The turn is kept until the servers have ended.
        using RestartTurn turn = new(cluster, node, Guid.NewGuid());
        string? trouble = NodeLoop.TroubleOf(() =>
        {
            if (new NodeNotes(files) is not { Joined: not null, HasLeft: false }) { return null; }
            (cluster with { Patience = TimeSpan.FromSeconds(KubeNames.LingerSeconds) })
                .Until("the moment to stop", session => WhyNotAsync(session, turn));
            return null;
        });
        if (trouble is not null) { log.Warn($"the servers stop although I/O may pause: {trouble}"); }
        List<Server> running = _servers.Running();
        running.Reverse();
        running.ForEach(_servers.Stop);
    }

    private async ReactorTask<string?> WhyNotAsync(ClusterSession session, RestartTurn turn)
    {
        if (_servers.Running().Count == 0) { return null; } // a shutdown signals all processes
        ClusterMap map = await cluster.MapAsync(session);
        OkToStopRequest request = new();
        foreach (OsdInfo osd in map.Osds.FindAll(one => one.Host == node)) { request.Osds.Add(osd.Id.Value); }
        Guid? store = ThisHost.LabelOf(files.MonStore)?.Device;
        if (map.Cluster!.FindMon(mon => mon.Store == store) is { } own) { request.Mons.Add(own.Id.Value); }
        if (map.PoolCount == 0 || request.Osds.Count + request.Mons.Count == 0) { return null; }
        if (request.Osds.Count == map.OsdCount)
        {
            session.Mon.Widen();
            return WhyInUse(await cluster.MapAsync(session));
        }
        // A node that must wait takes no turn: the node that it waits for may need one. The answer counts only if
        // this node has had the turn all the while.
        return await WhyNeededAsync(session, request) ?? await turn.WhyNotAsync(session)
            ?? await WhyNeededAsync(session, request) ?? await turn.WhyNotAsync(session);
    }

    private async ReactorTask<string?> WhyNeededAsync(ClusterSession session, OkToStopRequest request) =>
        RollingRestart.WhyWait((await cluster.AskAsync(session, new() { OkToStop = request })).OkToStopResult, node);

    private static string? WhyInUse(ClusterMap map)
    {
        foreach (ImageInfo image in map.Images)
        {
            if (image.Attachments.All.Length > 0) { return $"{map.FullName(image.Id)} is attached"; }
        }
        return null;
    }
}
