using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Fabrics;

/// <summary>Decides to which pool a subsystem belongs, and which volumes may enter it. No volume reaches a host that
/// was let in by a key without a right to it.</summary>
internal sealed class SubsystemOwners(MonFacts facts)
{
    private const string Several = "*";

    private ClusterMap Map => facts.Map;

    /// <summary>Returns the owner of an NQN: that of its subsystem, or else the tenant that it is named
    /// after.</summary>
    public PoolId HomeOf(string nqn) => Map.Fabrics.TryGetSubsystem(nqn, out SubsystemInfo? subsystem)
        ? subsystem.OwnerIn(Map) : TenantIn(Nqns.Shorten(Map.Cluster!.Uuid, nqn));

    /// <summary>Returns the tenant of a name POOL.NAME; 0 = none.</summary>
    public PoolId TenantIn(string name) => TenantPart.OfPool(Map, PoolIn(name)).Pool;

    /// <summary>Returns the pool of a name POOL.NAME; 0 = none.</summary>
    public PoolId PoolIn(string name) => Names.IsValid(name) && name.Split('.') is [{ } first, _, ..]
        && Map.TryGetPool(first, out PoolInfo? pool) ? pool.Id : default;

    /// <summary>Gives a subsystem without an owner to the first pool that the key manages, unless it manages
    /// all.</summary>
    /// <param name="letsIn">True if the key allows hosts, or sets their secrets.</param>
    public SubsystemInfo ChangedBy(SubsystemInfo subsystem, Rights rights, bool letsIn)
    {
        if (rights is not KeyRights(var key) || key.Allows(AuthLevel.Manage, default)) { return subsystem; }
        if (subsystem.Pool == default)
        {
            PoolInfo? first = Map.Pools.FirstOrDefault(pool => key.Allows(AuthLevel.Manage, pool.Id));
            subsystem = subsystem with { Pool = first?.Id ?? default };
        }
        if (!letsIn) { return subsystem; }
        bool isOnlyKey = subsystem.AllowedBy.Length == 0 || subsystem.AllowedBy == key.Name;
        bool managesSingleImages = key.Grants.Any(grant =>
            grant is { Level: AuthLevel.Manage, Pool: { } pool } && !key.Allows(AuthLevel.Manage, pool));
        return subsystem with
        {
            AllowedBy = isOnlyKey ? key.Name : Several,
            IsNarrow = subsystem.IsNarrow || managesSingleImages,
        };
    }

    /// <returns>Null if the image may become a volume of the subsystem, otherwise the refusal.</returns>
    public MonVerdict? WhyNotAdd(SubsystemInfo subsystem, ImageInfo image)
    {
        bool hasPool = subsystem.Pool == image.Pool || PoolsOf(subsystem).Contains(image.Pool);
        if (hasPool && !subsystem.IsNarrow) { return null; } // each key that let hosts in has managed that whole pool
        string name = Nqns.Shorten(Map.Cluster!.Uuid, subsystem.Nqn);
        if (subsystem.Pool != default && TenantPart.OfPool(Map, subsystem.Pool) != TenantPart.OfPool(Map, image.Pool))
        {
            return WrongState($"subsystem {name} belongs to another pool, and a tenant shares none: make a new one");
        }
        bool isAllowedByManager = Map.Clients.TryGet(subsystem.AllowedBy, out ClientInfo? key)
            && key.Allows(AuthLevel.Manage, image.Pool, image.Id);
        bool isTrusted =
            subsystem.AllowedBy.Length == 0 || isAllowedByManager || Sabotage.Is(SabotageKind.SubsystemOwnerIgnored);
        string pool = Map.FullName(subsystem.Namespaces.Count > 0 ? subsystem.Pool : image.Pool, "").TrimEnd('/');
        return isTrusted ? null : WrongState($"keys for other images have let hosts into subsystem {name}, which would "
            + $"get {Map.FullName(image.Id)}: use another subsystem, or have an administrator check its hosts and run "
            + $"'fastblock subsystem set {ShellText.Quote(name)} --pool {pool}'");
    }

    /// <summary>Returns the pool of each volume.</summary>
    public IEnumerable<PoolId> PoolsOf(SubsystemInfo subsystem)
    {
        foreach (NamespaceInfo volume in subsystem.Namespaces)
        {
            if (Map.TryGetImage(volume.Image, out ImageInfo? image)) { yield return image.Pool; }
        }
    }

    /// <returns>Null unless a subsystem has volumes of this pool and of another; then the remedy.</returns>
    public string? FindMixed(PoolInfo pool) => Map.Fabrics.Subsystems
        .Where(one => PoolsOf(one).Contains(pool.Id) && PoolsOf(one).Any(other => other != pool.Id))
        .Select(one => $"subsystem {Nqns.Shorten(Map.Cluster!.Uuid, one.Nqn)} has volumes of pool {pool.Name} and of "
            + "another: first take one kind out with 'fastblock subsystem remove'").FirstOrDefault();
}
