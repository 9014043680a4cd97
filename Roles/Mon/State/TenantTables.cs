using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;

namespace Fastblock.Roles.Mon.State;

/// <summary>Compares the records of a tenant, or those of all other pools, with their part of each common
/// table.</summary>
internal sealed class TenantTables(MonFacts facts, TenantPart part)
{
    private const string Sessions = "sessions", Bytes = "record_bytes";

    private ClusterMap Map => facts.Map;

    public List<TablePart> List() => Rows(Used(), withSessions: true);

    /// <returns>Null if the records may grow so, otherwise the refusal. A table that does not grow is not
    /// judged.</returns>
    public ControlReply? WhyNotAdd(PoolUse more)
    {
        if (!Map.HasTenants) { return null; }
        PoolUse used = Used();
        foreach ((TablePart row, TablePart after) in
            Rows(used, withSessions: more.Images > 0).Zip(Rows(used.Plus(more), withSessions: false)))
        {
            if (after.Used > row.Used && after.Used > row.Limit) { return Refusal(row); }
        }
        return null;
    }

    private PoolUse Used()
    {
        PoolLedger ledger = facts.Store.Ledger;
        return part.IsTenant ? ledger.Of(part.Pool) : Map.Pools.Where(pool => pool.IsTenant)
            .Aggregate(ledger.Total, (rest, pool) => rest.Plus(ledger.Of(pool.Id), -1));
    }

    private List<TablePart> Rows(PoolUse use, bool withSessions)
    {
        List<TablePart> rows =
        [
            new() { Table = "images", Used = use.Images, Limit = part.Of(ClusterLimits.MaxImages) },
            new() { Table = "snapshots", Used = use.Snapshots, Limit = part.Of(ClusterLimits.MaxSnapshots) },
            new() { Table = "groups", Used = use.Groups, Limit = part.Of(ClusterLimits.MaxGroups) },
            new() { Table = "schedules", Used = use.Schedules, Limit = part.Of(ClusterLimits.MaxSchedules) },
            new() { Table = "subsystems", Used = use.Subsystems, Limit = part.Of(ClusterLimits.MaxSubsystems) },
        ];
        if (!part.IsTenant) { return rows; }
        long bytes = part.Of(RecordBudget.ForImages(facts.SmallestStore().LogBytes));
        rows.Add(new() { Table = Sessions, Used = use.Images, Limit = withSessions ? ImagesOnOsds() : 0 });
        rows.Add(new() { Table = Bytes, Used = use.Bytes, Limit = bytes });
        return rows;
    }

    /// <summary>Returns the number of images whose sessions fit the part of every shard's log. Each replica of a PG
    /// keeps one for each image.</summary>
    private long ImagesOnOsds()
    {
        Dictionary<(OsdId, int), int> replicas = []; // looked up only
        long images = part.Of(ClusterLimits.MaxImages);
        foreach (PgInfo? pg in Map.PgsOf(part.Pool))
        {
            foreach (PgMember member in pg?.Members ?? [])
            {
                int shard = Map.ShardOf(pg!, member.Osd);
                if (!facts.TryGetReport(member.Osd, out OsdReport? report) || shard >= report!.Records.Count)
                {
                    continue;
                }
                int count = replicas[(member.Osd, shard)] = replicas.GetValueOrDefault((member.Osd, shard)) + 1;
                long room = part.Of(RecordBudget.ForImages(report.Records[shard].LogBytes));
                images = Math.Min(images, room / count / RecordBudget.OpenSessionBytes);
            }
        }
        return images;
    }

    private ControlReply Refusal(TablePart row)
    {
        string things = row.Table switch
        {
            Sessions => "images, which is what the OSDs' logs have space for",
            Bytes => "bytes of records at the monitors, such as labels",
            _ => row.Table,
        };
        string text = Map.TryGetPool(part.Pool, out PoolInfo? pool)
            ? $"pool {pool.Name} may have {row.Limit} {things}: remove some for good, or have an "
                + $"administrator raise its part of {TenantPart.Format(part.PerMille)}; "
                + $"'fastblock pool parts {pool.Name}' shows its use"
            : $"the tenants' parts leave {row.Limit} {things} to all other pools: remove some, or lower a part";
        return ControlCodec.Reply(ControlStatus.StatusWrongState, text, ErrorCode.QuotaExceeded);
    }
}
