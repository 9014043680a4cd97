using System.Collections.Generic;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Decisions.Fabrics;
using Fastblock.Roles.Mon.Decisions.Keys;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Access;

/// <summary>Compares a client's key with a demand. A refusal names the right that is missing, but nothing that the key
/// may not see.</summary>
internal readonly struct DemandCheck(ClusterMap map, ClientInfo key)
{
    /// <returns>Null if the key meets the demand, otherwise the refusal.</returns>
    public MonVerdict? WhyNot(Demand demand) => demand switch
    {
        KeyDemand => null,
        NodeDemand => Forbid($"{key.Name} is a client: only nodes may ask this"),
        AdminDemand => key.IsAdmin ? null : RefuseForAdmin(),
        ClusterDemand(var right, var doing) =>
            key.Has(right) ? null : Refuse(doing, $"--may {GrantNames.WordFor(right)}"),
        ImagesDemand(var level, var targets) => WhyNotAll(level, targets),
        BackupDemand(var targets) => WhyNotBackUp(targets),
        SubsystemDemand subsystem => WhyNotVolumes(subsystem),
        NqnDemand(var nqn, var targets) => WhyNotAll(AuthLevel.Manage, targets) is null ? null
            : Forbid($"{nqn} is the NQN of a subsystem that {key.Name} may not manage: give another one with --nqn"),
        BothDemands(var first, var second) => WhyNot(first) ?? WhyNot(second),
    };

    private MonVerdict? WhyNotAll(AuthLevel level, List<CommandTarget> targets)
    {
        foreach (CommandTarget target in targets)
        {
            if (!Allows(level, target)) { return Refuse(level, target); }
        }
        return null;
    }

    private MonVerdict? WhyNotBackUp(List<CommandTarget> targets)
    {
        foreach (CommandTarget target in targets)
        {
            if (key.AllowsBackup(target.Pool!.Value, target.Image)) { continue; }
            string name = Allows(AuthLevel.Read, target) ? target.Name : "POOL/IMAGE";
            return Refuse($"{target.Doing} {name}", $"--backup {name}");
        }
        return null;
    }

    private MonVerdict? WhyNotVolumes(SubsystemDemand demand)
    {
        foreach (CommandTarget volume in demand.Volumes)
        {
            if (Allows(AuthLevel.Read, volume)) { return WhyNotAll(demand.Level, demand.Volumes); }
        }
        if (!Allows(demand.Level, demand.Otherwise)) { return Refuse(demand.Level, demand.Otherwise); }
        // A subsystem that the key may not see is answered like one that does not exist.
        return demand.Volumes.Count == 0 ? null : SubsystemCommands.NoSuchSubsystem(demand.Name);
    }

    private bool Allows(AuthLevel level, CommandTarget target)
    {
        if (target.Pool is { } pool)
        {
            return target.Image is { } image ? key.Allows(level, pool, image) : key.Allows(level, pool);
        }
        foreach (AccessGrant grant in key.Grants)
        {
            if (grant.Level >= level && grant.Image is null) { return true; }
        }
        return key.IsAdmin;
    }

    private MonVerdict Refuse(AuthLevel level, CommandTarget target)
    {
        if (target.Pool is not { } id) { return Refuse(target.Doing, GrantNames.OptionFor(level, target.Name, "")); }
        bool isSeen = Allows(AuthLevel.Read, target);
        if (target.IsById && !isSeen)
        {
            string byNumber = $"{target.Doing} image {target.Image!.Value.Value}";
            return Refuse(byNumber, GrantNames.OptionFor(level, "POOL", "IMAGE"));
        }
        // A pool may have been given by its number, or stand for an image that does not exist.
        string name = target.Name;
        if (isSeen && target.Image is null && map.TryGetPool(id, out PoolInfo? pool)) { name = pool.Name; }
        string[] parts = name.Split('/');
        string image = parts.Length > 1 ? parts[1] : "";
        return Refuse($"{target.Doing} {name}", GrantNames.OptionFor(level, parts[0], image));
    }

    private MonVerdict Refuse(string doing, string option) =>
        Forbid($"{key.Name} may not {doing}: {AdviceForTenant(option) ?? RightsAdvice.Grant(key.Name, option)}");

    private MonVerdict RefuseForAdmin() => Forbid($"{key.Name} may not do this, being no administrator: "
        + (AdviceForTenant("") ?? RightsAdvice.ForAdmin(key.Name)));

    /// <returns>Null unless the right would lead a tenant out of its pool. No refusal advises that.</returns>
    private string? AdviceForTenant(string option) =>
        map.TryGetPool(TenantPart.OfKey(map, key).Pool, out PoolInfo? pool) ? RightsAdvice.ForTenant(pool.Name, option)
            : null;
}
