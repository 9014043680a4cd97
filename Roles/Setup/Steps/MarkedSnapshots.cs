using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>Finds the snapshots that the previous release serves, and that this one would not open again because of
/// their <see cref="RecoveryMark"/>.</summary>
internal static class MarkedSnapshots
{
    /// <returns>The full names of those that a client has open.</returns>
    public static async ReactorTask<List<string>> FindOpenAsync(ClusterSession session)
    {
        List<string> names = [];
        if ((await session.LayoutAsync()).Pools.All(pool => pool.RecoveredAt == 0)) { return names; }
        ClusterMap map = await session.MapAsync();
        List<SessionStatus> users = await session.Images.RequireSessionsAsync();
        foreach (ulong image in users.Where(one => one.Reader).Select(one => one.Image).Distinct())
        {
            if (!map.TryGetImage(new ImageId(image), out ImageInfo? info) || info.Snapshots.Count == 0) { continue; }
            IList<SnapshotStatus> all = await session.Snapshots.RequireListAsync(new() { Image = image });
            names.AddRange(all.Where(one => one.Open && RecoveryMark.Of(map, one) != 0)
                .Select(one => $"{map.FullName(info.Id)}@{one.Record.Name}"));
        }
        return names;
    }

    public static void RequireNone(List<string> open)
    {
        if (open.Count == 0) { return; }
        throw new OperatorException(ExitCode.WrongState, "restart: nothing was stopped, because front ends serve "
            + "snapshots that a recovery may have changed, and would not open them again. Run 'fastblock snap trust' "
            + $"for each, or stop serving it: {string.Join(", ", open)}");
    }
}
