using System.Linq;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>A pair survives the loss of a host only if the monitors do.</summary>
internal static class TieBreaker
{
    public const string Advice = "join a third machine with 'fastblock join --disks none'";

    /// <returns>Null if the monitors keep their majority without any one address, otherwise the reason.</returns>
    public static string? WhyMissing(ClusterInfo cluster)
    {
        string[] hosts = [.. cluster.Mons.Where(mon => mon.IsMember).Select(mon => $"{mon.Address.Address}")];
        return hosts.FirstOrDefault(host => 2 * hosts.Count(other => other == host) >= hosts.Length) is { } needed
            ? $"the monitors have no majority without the host {needed}" : null;
    }
}
