using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Roles.Setup.Disks;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Node;

/// <summary>One round of a node that is a member. It adds what is missing: the administrator's Secret, a monitor, OSDs,
/// the pool, and the driver's keys.</summary>
internal sealed class MemberDuties(HostLayout files, string node, NodeKeyring keys, NodeChanges changes)
{
    private readonly NodeNotes _notes = new(files);
    private readonly NodeDisks _disks = new(files);
    private readonly DetachedServers _servers = new(files, node);
    private readonly List<string> _troubles = [];

    /// <param name="cluster">Reached with the host's key, so a host that was removed gets no further.</param>
    /// <param name="shared">The key in the administrator's Secret.</param>
    /// <returns>Null if nothing is left to do, otherwise what the node waits for.</returns>
    public string? Do(ClusterCalls cluster, KeyFile? shared, SharedState state, StoragePlan plan)
    {
        ClusterMap map = cluster.Map();
        ClusterCalls admin = keys.ShareAdmin(shared, cluster);
        List<string> mons = MonsFile.MembersOf(map.Cluster!);
        state.Ensure(SharedState.Mons, string.Join('\n', mons));
        Try(() => AddMonitor(admin, map.Cluster!));
        if (mons.Count < plan.Copies && map.PoolCount == 0)
        {
            return $"the disks are formatted when {plan.Copies} monitors run; the cluster has {mons.Count}";
        }
        Try(AddWorker);
        Try(() => FollowOsds(map));
        foreach (string entry in _notes.Listed) { Try(() => _disks.Take(entry, map.Cluster!.Uuid, AddDisk)); }
        Try(() => PrepareDriver(admin, map, plan));
        return _troubles.Count == 0 ? null : string.Join("; ", _troubles);
    }

    /// <summary>Runs a step whose failure must not hold up the others.</summary>
    private void Try(Func<string?> step)
    {
        if (NodeLoop.TroubleOf(step) is { } trouble) { _troubles.Add(trouble); }
    }

    private void AddDisk(string path) => changes.Host("join", "", path);

    private string? AddMonitor(ClusterCalls admin, ClusterInfo cluster)
    {
        string address = new HostState(files).MonAddress;
        if (cluster.FindMon(mon => mon.Address.ToString() == address) is null ? HostClients.LacksMonitors(cluster)
            : !File.Exists(files.MonStore))
        {
            changes.Host("join", JoinToken.Make(admin, files, node), DiskChoice.None);
        }
        return null;
    }

    private string? AddWorker()
    {
        if (File.Exists(files.MonStore) && new HostState(files).Worker is WorkerState.None or WorkerState.Offered
            && Names.IsValid(HostClients.WorkerNameOf(node)))
        {
            changes.Admin("worker", "enable");
        }
        return null;
    }

    /// <summary>Finds the node's OSDs that its files do not name, and forgets removed ones whose disks are gone.
    /// </summary>
    private string? FollowOsds(ClusterMap map)
    {
        List<Server> noted = _servers.Osds().FindAll(osd => File.Exists(files.EnvironmentOf(osd)));
        if (noted.Exists(osd => !map.TryGetOsd(new OsdId(osd.Id!.Value), out _)
            && _disks.LabelOf(_servers.DeviceOf(osd)) is null))
        {
            AddDisk(DiskChoice.None);
        }
        foreach (OsdInfo osd in map.Osds)
        {
            if (osd.Host == node && !osd.Up && !noted.Contains(Server.Osd(osd.Id.Value))
                && _disks.Labelled(hung: []).FindAll(disk => disk.Label!.Device == osd.Device) is [Disk only])
            {
                AddDisk(only.Path);
            }
        }
        return null;
    }

    private string? PrepareDriver(ClusterCalls admin, ClusterMap map, StoragePlan plan)
    {
        // Only the first installation makes the pool. One that the operator has removed stays away.
        if (!map.TryGetPool(plan.Pool, out _) && NodeKeyring.FindClient(admin, NodeKeyring.Controller) is null)
        {
            HashSet<string> hosts = [.. map.Osds.FindAll(osd => osd.Up).ConvertAll(osd => osd.Host)];
            if (hosts.Count < plan.Copies)
            {
                return $"the pool needs OSDs on {plan.Copies} nodes, and has them on {hosts.Count}";
            }
            try { changes.Admin("pool", "create", plan.Pool, "--replicas", $"{plan.Copies}"); }
            catch (OperatorException)
            {
                if (!admin.Map().TryGetPool(plan.Pool, out _)) { throw; } // otherwise another pod was first
            }
        }
        string? missing = keys.Share(admin, NodeKeyring.Controller, plan.Pool)
            ?? keys.Share(admin, NodeKeyring.Node, plan.Pool);
        if (missing is not null) { return missing; }
        _notes.IsSetUp = true;
        return map.TryGetPool(plan.Pool, out _) || admin.Map().TryGetPool(plan.Pool, out _) ? null
            : $"there is no pool {plan.Pool}: create it, and give it to both CSI keys by 'auth rights --add'";
    }
}
