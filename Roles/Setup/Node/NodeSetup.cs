using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Setup.Disks;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Kubernetes;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Node;

/// <summary>Makes the node a member of the cluster: it founds, joins, or follows a new address. Then
/// <see cref="MemberDuties"/> goes on. Each round reads everything again, so a pod may be killed at any moment.
/// </summary>
/// <param name="address">The node's address in Kubernetes.</param>
/// <param name="cluster">Reached with the host's key.</param>
internal sealed class NodeSetup(KubeApi api, HostLayout files, string node, string address, ClusterCalls cluster,
    NodeChanges changes, Log log)
{
    private readonly NodeNotes _notes = new(files);
    private readonly NodeDisks _disks = new(files);
    private readonly NodeKeyring _keys = new(api, files, log);

    /// <returns>Null if nothing is left to do, otherwise what the node waits for.</returns>
    public string? Step()
    {
        StoragePlan plan = StoragePlan.Read(api);
        StorageNode? listed = plan.Nodes.Find(one => one.Name == node);
        _notes.Listed = [.. listed?.Disks ?? []];
        _notes.Nodes = [.. plan.Nodes.ConvertAll(one => one.Name)];
        string report = Report();
        SharedState state = new(api);
        _notes.Dropped = [.. state.Reporters.FindAll(other => !plan.Nodes.Exists(one => one.Name == other))];
        state.Ensure(SharedState.ReportOf + node, report);
        if (_notes.HasLeft)
        {
            NodeKeyring.DeleteCopies(files);
            return "this node has left its cluster. To use it again, run 'fastblock node erase', then delete the pod";
        }
        KeyFile? admin = _keys.Read(KubeNames.AdminSecret);
        if (WhyApart(state, plan, admin) is { } apart) { return apart; }
        string network = plan.Network.Length > 0 ? plan.Network : address;
        if (_notes.Joined is not null) { FollowAddress(state, network); }
        if (listed is null) { return "this node is not listed: run 'fastblock leave', then delete its StatefulSet"; }
        if (_notes.Joined is null)
        {
            if (Enter(state, plan, admin, network) is { } why) { return why; }
            _notes.Joined = _notes.Cluster;
            return Step();
        }
        return new MemberDuties(files, node, _keys, changes).Do(cluster, admin, state, plan);
    }

    private string Report() => _notes.HasLeft ? NodeReport.Left
        : _notes.Cluster is { } own ? $"{NodeReport.Member}{own}"
        : Array.Exists([files.State, files.Config, files.MonStore, files.AdminKey], File.Exists) ? NodeReport.Begun
        : _disks.Report();

    /// <returns>Null unless the node must be left as it is.</returns>
    private string? WhyApart(SharedState state, StoragePlan plan, KeyFile? admin)
    {
        HostState host = new(files);
        if (host.Exists && host.Host != node) { return $"this node has the files of {host.Host}, and needs that name"; }
        if (host.Leaving.Length > 0) { return "this node is leaving: 'fastblock leave' finishes that"; }
        if (_notes.Cluster is not { } own) { return null; }
        if (admin is not null)
        {
            return admin.Cluster == own ? null
                : $"this node is in cluster {own}, but the Secret {KubeNames.AdminSecret} is for {admin.Cluster}";
        }
        StorageNode? rival = plan.Nodes.Find(one => state[SharedState.ReportOf + one.Name] is var report
            && report.StartsWith(NodeReport.Member, StringComparison.Ordinal) && report != $"{NodeReport.Member}{own}");
        return rival is null ? null : $"this node and {rival.Name} are in different clusters: list the nodes of one";
    }

    /// <returns>Null once the node is a member.</returns>
    private string? Enter(SharedState state, StoragePlan plan, KeyFile? admin, string network)
    {
        if (!new HostState(files).IsFounder)
        {
            if (admin is not null) { return Join(state, admin, network); }
            if (Founding.TryClaim(api, state, plan.Nodes, node) is { } why) { return why; }
        }
        else if (_notes.Cluster is null && (admin is not null || state[SharedState.Founder] != node))
        {
            return "this node has begun a founding that was given up: run 'fastblock leave --force --yes' here";
        }
        changes.Host("init", "", DiskChoice.None, "--network", network);
        return null;
    }

    private string? Join(SharedState state, KeyFile key, string network)
    {
        ClusterCalls admin = cluster.With(key, $"the Secret {KubeNames.AdminSecret}",
            state[SharedState.Mons].Length > 0 ? state.Addresses() : key.Mons);
        List<OsdInfo> osds;
        try { osds = admin.Map().Osds.FindAll(osd => osd.Host == node); }
        catch (OperatorException silence) when (silence.Code is ExitCode.NoConnection or ExitCode.Timeout)
        {
            return $"cluster {key.Cluster} does not answer: {silence.Message}. {Founding.Advice}";
        }
        AuthClient? former = NodeKeyring.FindClient(admin, HostClients.NameOf(node));
        bool isKnown = former is not null || osds.Count > 0;
        if (isKnown && !NodeKeyring.Has(former, ThisHost.KeyIn(files.HostKey)))
        {
            List<MonStatus> mons = [.. admin.Ask(new ControlRequest { Status = new() }).StatusResult.Mons];
            if (osds.Exists(osd => osd.Up) || mons.Exists(mon => mon.Host == node && mon.InQuorum))
            {
                return $"servers of another host {node} are running: this node replaces it once they are down";
            }
        }
        if (state[SharedState.ReportOf + node] == NodeReport.Blank)
        {
            state.Write(SharedState.ReportOf + node, NodeReport.Begun);
        }
        if (osds.Count > 0) { _disks.SpendDevices(); }
        changes.Host("join", JoinToken.Make(admin, files, isKnown ? node : ""), DiskChoice.None, "--network", network);
        return null;
    }

    private void FollowAddress(SharedState state, string network)
    {
        if (NetAddress.TryParse(new HostState(files).MonAddress, 0, out NetAddress? noted)
            && HostNetwork.Around(noted.Address, ListenPlace.Own()) is null)
        {
            _notes.IsMoving = true;
        }
        if (!_notes.IsMoving) { return; }
        if (File.Exists(files.MonStore))
        {
            HostNetwork now = HostNetwork.Named(network, "--network", ListenPlace.Own());
            state.Ensure(SharedState.AddressOf + node, new NetAddress(now.Address, MonNames.PortDefault).ToString());
        }
        List<string> mons = state.Addresses();
        mons.AddRange(MonsFile.Read(files.Mons).FindAll(one => !mons.Contains(one)));
        changes.Host("join", "", DiskChoice.None, "--network", network, "--mon", string.Join(',', mons));
        _notes.IsMoving = false;
    }
}
