using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Mon.Upkeep;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Mon.Decisions;

/// <summary>Decides the quotas of pools, and checks the sizes of images against them.</summary>
internal sealed class QuotaCommands(MonFacts facts, FullPools full)
{
    public async ReactorTask<MonVerdict> SetAsync(PoolQuotaRequest request)
    {
        if (!facts.Map.TryGetPool(request.Name, out PoolInfo? pool)) { return MonVerdict.NoSuchPool(request.Name); }
        if (request.MaxProvisionedBytes < 0 || request.MaxUsedBytes < 0)
        {
            return MonVerdict.Invalid("a quota must not be negative");
        }
        if (pool.IsTenant && request is { HasMaxUsedBytes: true, MaxUsedBytes: 0 })
        {
            return MonVerdict.WrongState($"pool {pool.Name} is a tenant's, and needs this quota: give --tenant 0, too");
        }
        if (request.HasMaxProvisionedBytes) { pool = pool with { MaxProvisionedBytes = request.MaxProvisionedBytes }; }
        string note = "";
        if (request.HasMaxUsedBytes)
        {
            long stored = (await full.MeasureAsync(pool)).Bytes;
            pool = FullPools.Marked(pool with { MaxUsedBytes = request.MaxUsedBytes }, stored, most: stored);
            if (pool.IsFull) { note = $"it stores {SizeText.Format(stored)} already, and takes no new data"; }
        }
        MonChanges changes = new(facts.Store);
        changes.Put(pool);
        return MonVerdict.Do(changes, ControlCodec.Reply(ControlStatus.StatusOk, note));
    }

    /// <returns>Null if the images of a pool may grow by these bytes, otherwise the refusal.</returns>
    public static MonVerdict? WhyNotProvision(ClusterMap map, PoolId id, long bytes) =>
        map.TryGetPool(id, out PoolInfo? pool) && pool.MaxProvisionedBytes > 0
        && bytes > pool.MaxProvisionedBytes - map.ProvisionedBytesOf(id)
            ? MonVerdict.WrongState($"{SizeText.Format(bytes)} more exceed the quota of pool {pool.Name}: its images "
                + $"have {SizeText.Format(map.ProvisionedBytesOf(id))} of {SizeText.Format(pool.MaxProvisionedBytes)}; "
                + $"remove some, or an administrator raises it with 'fastblock pool set {pool.Name} --max-provisioned "
                + $"{SizeText.FormatAtLeast(map.ProvisionedBytesOf(id) + bytes)}'")
                .With(ErrorCode.QuotaExceeded) : null;
}
