using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Cli.Backups;

/// <summary>Finds the images that no series covers, such as one that was moved out of its plan's pool.</summary>
internal static class UnprotectedImages
{
    /// <summary>Returns a status without a repository for each.</summary>
    /// <param name="filter">POOL or POOL/IMAGE; empty = all.</param>
    /// <param name="series">All that the filter has found.</param>
    public static async ReactorTask<List<SeriesStatus>> ListAsync(ClusterSession session, string filter,
        List<SeriesStatus> series)
    {
        ClusterMap map = await session.MapAsync();
        HashSet<ulong> covered = [.. series.Select(one => one.Record.Image)];
        // A group may have members in other pools than its own.
        bool isOfPool = filter.Length > 0 && !filter.Contains('/');
        List<SeriesStatus> all = isOfPool ? await BackupQueries.SeriesAsync(session, new()) : series;
        HashSet<ulong> groups = [.. all.Select(one => one.Record.Group).Where(group => group != 0)];
        if (groups.Count > 0)
        {
            ControlReply reply = await session.Snapshots.GroupsAsync("", "");
            ClusterSession.Require(reply, "groups");
            covered.UnionWith(
                reply.GroupListResult.Groups.Where(one => groups.Contains(one.Id)).SelectMany(one => one.Images));
        }
        List<SeriesStatus> found = [];
        foreach (ImageInfo image in map.Images)
        {
            if (image is not { IsNamed: true, IsStandby: false } || covered.Contains(image.Id.Value)) { continue; }
            string name = map.FullName(image.Id);
            if (filter.Length > 0 && name != filter && name.Split('/')[0] != filter) { continue; }
            found.Add(new SeriesStatus { Name = name, Record = new() { Image = image.Id.Value, State = new() } });
        }
        return found;
    }
}
