using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Decisions.Fabrics;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Access;

/// <summary>Refuses a tenant's requests that its rights would allow: those that lift its limits, take others' names, or
/// act on the leader's memory before <see cref="TenantGuard"/> sees their changes.</summary>
internal sealed class TenantRules(MonFacts facts)
{
    private readonly SubsystemOwners _owners = new(facts);

    private ClusterMap Map => facts.Map;

    /// <summary>Keeps the names POOL.NAME for their tenant, and the tenant to them. Asked before its rights, so that
    /// the answer does not tell whether a foreign name is taken.</summary>
    public MonVerdict? WhyNotName(ControlRequest request, ClientInfo key)
    {
        string? name = request.SubsystemCreate?.Subsystem ?? request.ImageOffer?.Nqn;
        if (!Map.HasTenants || name is null || TenantPart.ServesAll(key)) { return null; }
        if (Sabotage.Is(SabotageKind.TenantNamesFree)) { return null; }
        if (Nqns.Resolve(Map.Cluster!.Uuid, name) is not { } nqn) { return null; } // the decision refuses it
        PoolId own = TenantPart.OfKey(Map, key).Pool;
        string serial = request.SubsystemCreate?.Serial ?? "";
        if (TenantPart.OfPool(Map, _owners.HomeOf(nqn)).Pool == own
            && (serial == "" || _owners.TenantIn(serial) == own))
        {
            return null;
        }
        if (!Map.TryGetPool(own, out PoolInfo? pool))
        {
            return Forbid("that name is kept for a tenant: choose another");
        }
        string example = $"{pool.Name}.db";
        if (request.ImageOffer is not null) { example = $"--nqn {Nqns.Resolve(Map.Cluster.Uuid, example)}"; }
        return Forbid(
            $"the names and serial numbers of this tenant's subsystems begin with '{pool.Name}.', as in {example}");
    }

    /// <param name="key">Has the rights for the request.</param>
    public MonVerdict? WhyNot(ControlRequest request, ClientInfo key)
    {
        if (!Map.TryGetPool(TenantPart.OfKey(Map, key).Pool, out PoolInfo? pool)) { return null; }
        if (request.GatewayAnnounce is not null)
        {
            return Forbid($"{key.Name} is a tenant's key, and all NVMe hosts would learn of its gateway: use the "
                + "cluster's gateways, or give 'fastblock nvmf' one image");
        }
        if (Sabotage.Is(SabotageKind.TenantLiftsLimits)) { return null; }
        if (request.ImageLimit is { } limit && RaisesLimit(limit, pool))
        {
            return Forbid("a tenant may lower a limit, but not raise or unset it: ask an administrator");
        }
        if (request.Trash is { } trash && ShortensGrace(trash, pool))
        {
            return Forbid($"pool {pool.Name} keeps removed images for {PeriodText.Format(pool.GraceMillis)}, and a "
                + "tenant may not shorten that: ask an administrator");
        }
        return key.Allows(AuthLevel.Manage, pool.Id) || !TakesFromPool(request) ? null
            : Forbid($"{key.Name} may not enlarge or rename an image, which takes the quota and the names of the whole "
                + $"pool: {RightsAdvice.Grant(key.Name, $"--manage {pool.Name}")}");
    }

    private bool RaisesLimit(LimitRequest request, PoolInfo pool)
    {
        if (!Map.TryGetImage(pool.Id, request.Image, out ImageInfo? image)) { return false; }
        IoLimits after = image.Limits.With(request.Set, request.Unset).In(pool);
        return !after.IsSame(after.Under(image.Limits.In(pool)));
    }

    private static bool ShortensGrace(TrashRequest request, PoolInfo pool) =>
        pool.GraceMillis > 0 && (request.Force || (request.GraceMs > 0 && request.GraceMs < pool.GraceMillis));

    private bool TakesFromPool(ControlRequest request) =>
        (request.ImageRename ?? request.ImageRenameById) is not null || request.Trash is { Name.Length: > 0 }
        || ((request.ImageResize ?? request.ImageResizeById) is { } resize
            && Map.TryGetImage(resize.Pool, resize.Name, out ImageInfo? image) && resize.SizeBytes > image.SizeBytes);
}
