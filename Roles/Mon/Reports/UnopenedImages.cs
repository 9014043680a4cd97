using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Lists the images that front ends report they cannot open, for the health.</summary>
internal sealed class UnopenedImages(MonFacts facts)
{
    /// <param name="view">What the caller may see. Other images appear without their names and causes.</param>
    /// <param name="troublesOf">Selects one list of a report.</param>
    /// <returns>A line for each image and server, and the number of images.</returns>
    public async ReactorTask<(List<string> Lines, int Images)> ListAsync(MapView view, long nowNanos,
        Func<ServerReport, IList<ImageTrouble>> troublesOf)
    {
        List<string> lines = [];
        HashSet<ulong> images = [];
        foreach (ServerReport report in facts.Servers.Clients(nowNanos))
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            IList<ImageTrouble> troubles = troublesOf(report);
            for (int i = 0; i < Math.Min(troubles.Count, ImageTroubles.MaxListed); i++)
            {
                if (LineOf(view, report, troubles[i]) is not { } line) { continue; }
                lines.Add(line);
                _ = images.Add(troubles[i].Image);
            }
        }
        lines.Sort(StringComparer.Ordinal);
        return (lines, images.Count);
    }

    /// <summary>Names the volumes to which no running gateway has the right. A gateway does not see these, and so
    /// reports nothing.</summary>
    public async ReactorTask<List<string>> ListUnservedAsync(MapView view)
    {
        ClusterMap map = facts.Map;
        List<ClientInfo> keys = [];
        foreach (GatewayInfo gateway in map.Fabrics.Gateways.Where(one => one.IsAlive))
        {
            if (!map.Clients.TryGet(gateway.Client, out ClientInfo? key) || key.Allows(AuthLevel.Write, default))
            {
                return [];
            }
            keys.Add(key);
        }
        if (keys.Count == 0) { return []; }
        SortedSet<string> names = new(StringComparer.Ordinal);
        foreach (NamespaceInfo volume in map.Fabrics.Subsystems.SelectMany(one => one.Namespaces))
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            AuthLevel level = volume.Snapshot == 0 ? AuthLevel.Write : AuthLevel.Read;
            if (map.TryGetImage(volume.Image, out ImageInfo? it)
                && !keys.Exists(key => key.Allows(level, it.Pool, it.Id)))
            {
                _ = names.Add(view.Sees(it.Pool, it.Id) ? map.FullName(it.Id) : $"image {it.Id.Value}");
            }
        }
        return [.. names];
    }

    private string? LineOf(MapView view, ServerReport report, ImageTrouble trouble)
    {
        if (!facts.Map.TryGetImage(new ImageId(trouble.Image), out ImageInfo? image)
            || !facts.Map.TryGetPool(image.Pool, out PoolInfo? pool) || !MaySpeakOf(report, image))
        {
            return null;
        }
        if (!view.Sees(image.Pool, image.Id)) { return $"image {image.Id.Value}"; }
        return $"{pool.Name}/{image.Name} at {report.Name} on {report.Host}: {ImageTroubles.Clean(trouble.Text)}"
            + (trouble.More > 0 ? $" (and {trouble.More} more there)" : "");
    }

    /// <summary>Any key may report as a front end. Its word counts only for images that it may read.</summary>
    private bool MaySpeakOf(ServerReport report, ImageInfo image) => report.KeyName.Length == 0
        || (facts.Map.Clients.TryGet(report.KeyName, out ClientInfo? client)
            && client.Allows(AuthLevel.Read, image.Pool, image.Id));
}
