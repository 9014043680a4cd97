using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Mon.Decisions.Keys;

/// <summary>Rights as operators name them. Records have ids instead: a right follows an image that is renamed, and
/// does not cover a new image with the old name.</summary>
internal sealed class GrantNames(MonFacts facts)
{
    private ClusterMap Map => facts.Map;

    /// <summary>Finds what a right names.</summary>
    /// <returns>Null, or what is wrong.</returns>
    public MonVerdict? TryResolve(AuthGrantName name, out AuthGrant grant)
    {
        grant = new AuthGrant { Level = name.Level, Backup = name.Backup };
        if (name.Level is < AuthLevel.Read or > AuthLevel.Manage)
        {
            return MonVerdict.Invalid("a right to images is read, write or manage");
        }
        if (name.Pool == "*")
        {
            grant.AllPools = true;
            return name.Image.Length == 0 ? null : MonVerdict.Invalid("a right to one image names its pool");
        }
        if (!Map.TryGetPool(name.Pool, out PoolInfo? pool)) { return MonVerdict.NoSuchPool(name.Pool); }
        grant.Pool = pool.Id.Value;
        if (name.Image.Length == 0) { return null; }
        if (!Map.TryGetImage(pool.Id, name.Image, out ImageInfo? image))
        {
            return MonVerdict.Refuse(ControlStatus.StatusNotFound,
                $"there is no image {name.Pool}/{name.Image}: make it first, or give the right to all of {name.Pool}");
        }
        grant.Image = image.Id.Value;
        return null;
    }

    /// <returns>Null if the pool or image is gone.</returns>
    public AuthGrantName? NameOf(AccessGrant grant)
    {
        AuthGrantName name = new() { Level = grant.Level, Pool = "*", Backup = grant.Backup };
        if (grant.Pool is not { } id) { return name; }
        if (!Map.TryGetPool(id, out PoolInfo? pool)) { return null; }
        name.Pool = pool.Name;
        if (grant.Image is not { } number) { return name; }
        if (!Map.TryGetImage(number, out ImageInfo? image) || image.State is ImageState.Purging) { return null; }
        name.Image = image.Name;
        return name;
    }

    public static string OptionFor(AuthLevel level, string pool, string image) =>
        $"--{WordFor(level)} {ShellText.Quote(image.Length > 0 ? $"{pool}/{image}" : pool)}";

    public static string WordFor(AuthRight right) => right switch
    {
        AuthRight.Admin => "admin",
        AuthRight.AddOsds => "add-osds",
        AuthRight.Host => "host",
        AuthRight.Work => "work",
        _ => "see-status",
    };

    private static string WordFor(AuthLevel level) => level switch
    {
        AuthLevel.Manage => "manage",
        AuthLevel.Write => "write",
        _ => "read",
    };
}
