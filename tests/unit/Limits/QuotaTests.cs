using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Kit;
using Fastblock.Tests.Unit.Mon.Snapshots;
using Xunit;

namespace Fastblock.Tests.Unit.Limits;

/// <summary>Goal: the monitors keep pools within their quotas. The pool has three images of 1 GiB, and 8 PGs.</summary>
public sealed class QuotaTests : SnapFixture
{
    private PoolInfo Pool => Mon.Map.Pools.Single();

    [Fact]
    public void No_way_to_a_larger_sum_of_sizes_passes_the_quota()
    {
        Store(1);
        ulong taken = Take("base");
        Ok(Set(new() { MaxProvisionedBytes = 4 * Units.GiB }));
        Exceeds(Mon.CreateImage("d", Units.GiB + 512));
        Ok(Mon.CreateImage("d"));
        Exceeds(SizeTo(Units.GiB + 512));
        ImageCreateRequest clone = new() { Pool = "vol", Name = "e", Parent = new() { Image = A, Snapshot = taken } };
        Exceeds(Mon.Do(new() { ImageCreateShared = clone }));
        Ok(Mon.Do(new() { Trash = new() { Image = C, Change = TrashChange.Move } }));
        Ok(SizeTo(2 * Units.GiB));
        Exceeds(Mon.Do(new() { Trash = new() { Image = C, Change = TrashChange.Restore } }));
        Ok(SizeTo(Units.GiB));
        Ok(Mon.Do(new() { ImageCreateShared = clone }));
        Ok(Set(new() { MaxProvisionedBytes = 0 }));
        Ok(Mon.CreateImage("f"));
    }

    [Fact]
    public void A_pool_is_full_while_its_PGs_report_the_quota()
    {
        Store(1);
        Ok(Set(new() { MaxUsedBytes = 800 * Units.MiB }));
        foreach (int mib in (int[])[84, 85, 100, 150, 99, 10])
        {
            Store(mib);
            Assert.Equal((mib >= 100, mib >= 85), (Pool.IsFull, Mon.HasHealth("POOL_QUOTA")));
        }
        Assert.Equal(720 * Units.MiB, Mon.Do(new() { Df = new() }).DfResult.Pools[0].AvailableBytes);
    }

    [Fact]
    public void A_new_leader_leaves_a_pool_full_until_it_knows_better_or_the_quota_changes()
    {
        Store(100);
        Refused(Set(new() { MaxUsedBytes = Units.MiB }), ControlStatus.StatusOk, "takes no new data");
        Mon.Facts.Reset(Mon.Now);
        _ = Mon.Tick();
        Ok(Set(new() { MaxProvisionedBytes = Units.TiB }));
        Assert.True(Pool.IsFull);
        Ok(Set(new() { MaxUsedBytes = 0 }));
        Assert.Equal((false, Units.TiB), (Pool.IsFull, Pool.MaxProvisionedBytes));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [KnownFault]
    public void A_PG_without_a_leader_keeps_its_pool_full_only_if_no_whole_replica_reports(bool isWhole)
    {
        Store(100);
        Ok(Set(new() { MaxUsedBytes = 800 * Units.MiB }));
        Mon.PgBytes = Units.MiB;
        for (uint osd = 0; osd < 3; osd++)
        {
            OsdHeartbeatRequest beat = Mon.HeartbeatOf(osd);
            (beat.Pgs[0].Role, beat.Pgs[0].Whole) = (PgRole.Follower, isWhole);
            Ok(Mon.Do(new() { OsdHeartbeat = beat }));
        }
        _ = Mon.Tick();
        Assert.Equal(!isWhole, Pool.IsFull);
    }

    [Fact]
    public void A_negative_quota_is_refused() =>
        Refused(Set(new() { MaxUsedBytes = -1 }), ControlStatus.StatusInvalid, "negative");

    private static void Exceeds(ControlReply reply) => Refused(reply, ControlStatus.StatusWrongState, "the quota");

    private ControlReply Set(PoolQuotaRequest quota) => Mon.Do(new() { PoolQuota = new(quota) { Name = "vol" } });

    private ControlReply SizeTo(long bytes) =>
        Mon.Do(new() { ImageResize = new() { Pool = "vol", Name = "b", SizeBytes = bytes, AllowShrink = true } });

    private void Store(int mibPerPg)
    {
        Mon.PgBytes = mibPerPg * Units.MiB;
        for (uint osd = 0; osd < 3; osd++) { Report(osd); }
        _ = Mon.Tick();
    }
}
