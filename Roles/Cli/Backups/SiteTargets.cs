using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Sites;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Backups;

/// <summary>Finds in this cluster what the ids of a description stand for.</summary>
/// <param name="pools">The one pool that is restored, and its name here; null = the whole site.</param>
internal sealed class SiteTargets(CopyRun run, SiteView site, (string From, string To)? pools)
{
    private Dictionary<(uint Pool, string Name), ImageGroupRecord> _groups = []; // looked up only

    public SiteView Site => site;

    public ClusterMap Map => run.Calls.Mon.Map;

    /// <summary>The described images that this run makes or finishes. Only these get limits, groups, rights and NVMe
    /// hosts: a finished image of the same name may be a stranger's.</summary>
    public HashSet<ulong> Open { get; } = [];

    /// <summary>The pools that are restored.</summary>
    public IEnumerable<PoolRecord> Pools => site.Description.Pools.Where(pool => Covers(pool.Name));

    public bool IsWholeSite => pools is null;

    /// <summary>True if the described site lives on, and hands its volumes over.</summary>
    public bool IsMirror { get; init; }

    public bool Covers(string pool) => pools is null || pools.Value.From == pool;

    public string Local(string pool) => pools?.To ?? pool;

    public ImageSpec Local(ImageSpec name) => new(Local(name.Pool), name.Image);

    /// <summary>Reads what the steps so far have made.</summary>
    public async ReactorTask RefreshAsync()
    {
        _ = await run.Step().MapAsync();
        _groups = (await run.Snapshots.RequireGroupsAsync("")).ToDictionary(one => (one.Pool, one.Name));
    }

    public ImageInfo? FindImage(ImageSpec described) =>
        Map.TryGetImage(Local(described.Pool), described.Image, out ImageInfo? image) ? image : null;

    public ImageGroupRecord? FindGroup(ImageSpec described) => Map.TryGetPool(Local(described.Pool), out PoolInfo? pool)
        ? _groups.GetValueOrDefault((pool.Id.Value, described.Image)) : null;

    /// <summary>Returns the name of the target of a plan or a schedule; null if it was gone.</summary>
    public string? NameOf(uint pool, ulong image, ulong group) => (image, group) is (0, 0)
        ? site.Pools.GetValueOrDefault(pool)?.Name : site.NameOf(image, group)?.ToString();

    /// <summary>Finds the target of a plan or a schedule here.</summary>
    public (uint Pool, ulong Image, ulong Group)? Find(uint pool, ulong image, ulong group)
    {
        if (site.NameOf(image, group) is not { } name)
        {
            bool isPool = (image, group) is (0, 0) && site.Pools.ContainsKey(pool);
            return isPool && Map.TryGetPool(site.Pools[pool].Name, out PoolInfo? found) ? (found.Id.Value, 0, 0) : null;
        }
        if (image != 0) { return FindImage(name) is { } own ? (own.Pool.Value, own.Id.Value, 0) : null; }
        return FindGroup(name) is { } record ? (record.Pool, 0, record.Id) : null;
    }

    /// <summary>Like <see cref="Find"/>, for a step that needs it.</summary>
    public (uint Pool, ulong Image, ulong Group) Require(uint pool, ulong image, ulong group) =>
        Find(pool, image, group) ?? throw new OperatorException(ExitCode.NotFound, "it was not restored");
}
