using System;
using System.Collections.Generic;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Setup.Manual;

/// <summary>The cluster's answer to a completion.</summary>
/// <param name="Clients">Names of the clients with keys, if they were asked for. The map of a client has none.</param>
internal sealed record ClusterNames(ClusterMap Map, List<string> Clients)
{
    public IReadOnlyList<MonInfo> Mons => Map.Cluster?.Mons ?? [];

    /// <summary>Returns the hosts that have an OSD or a key.</summary>
    public SortedSet<string> Hosts()
    {
        SortedSet<string> hosts = new(Map.Osds.ConvertAll(osd => osd.Host), StringComparer.Ordinal);
        hosts.UnionWith(Clients.ConvertAll(client => HostClients.HostOf(client) ?? ""));
        _ = hosts.Remove("");
        return hosts;
    }
}
