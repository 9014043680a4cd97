using System;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Csi.Calls;
using Fastblock.Roles.Csi.Cluster;
using Fastblock.Roles.Csi.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Csi.Controller;

/// <summary>Answers what a volume can do, and how much room a class has.</summary>
internal sealed class VolumeQuestions(ClusterLink cluster, Catalog catalog)
{
    public ValidateAnswer Validate(ValidateCall call)
    {
        VolumeUse[] uses = call.Capabilities.Count > 0 ? [.. call.Capabilities.Select(one => new VolumeUse(one))]
            : throw Refusal.Invalid("the volume's capabilities are missing");
        string? why = new VolumeClass(call.Parameters, call.Attributes).WhyNot(catalog.Volume(call.Volume), uses);
        Confirmation all = new()
        {
            Capabilities = { call.Capabilities },
            Parameters = { call.Parameters },
            Attributes = { call.Attributes },
        };
        return why is null ? new ValidateAnswer { Confirmed = all } : new ValidateAnswer { WhyNot = why };
    }

    /// <summary>Without a pool, the answer is that of the roomiest one: pools share their OSDs.</summary>
    public CapacityAnswer Capacity(CapacityCall call)
    {
        string? name = new VolumeClass(call.Parameters, []).Pool;
        CapacityAnswer answer = new() { LargestVolume = new Number() };
        // The provisioner asks with a capability that has no access mode.
        if (call.Capabilities.Any(it => it.Mode?.Value > 0 && new VolumeUse(it).WhyNot is not null)) { return answer; }
        DfResult usages = cluster.Ask("the free space is unknown", new ControlRequest { Df = new() }).DfResult;
        foreach (PoolUsage pool in usages.Pools)
        {
            long quota = pool.MaxProvisionedBytes > 0 ? pool.MaxProvisionedBytes - pool.ProvisionedBytes
                : long.MaxValue;
            long room = Math.Min(pool.AvailableBytes, quota);
            if ((name ?? pool.Name) != pool.Name || room <= answer.AvailableBytes || !TakesImages(pool)) { continue; }
            // Volumes are thin, so one may be larger than the room.
            (answer.AvailableBytes, answer.LargestVolume.Value) = (room, Math.Min(quota, ClusterLimits.MaxImageBytes));
        }
        return answer;
    }

    /// <summary>False for a tenant's pool that has as many images as its part allows.</summary>
    private bool TakesImages(PoolUsage usage)
    {
        bool isTenant = false;
        cluster.Look(map => isTenant = map.TryGetPool(usage.Name, out PoolInfo? pool) && pool.IsTenant);
        return !isTenant
            || !cluster.Ask("the free space is unknown", new ControlRequest { PoolParts = new() { Name = usage.Name } })
                .PoolPartsResult.Tables.Any(part => part.Table is "images" or "sessions" && part.Used >= part.Limit);
    }
}
