using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Mon.Upkeep;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Mon.Decisions.Pools;

/// <summary>Decides the quotas of pools.</summary>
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
}
