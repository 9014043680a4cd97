using Fastblock.Net;
using Fastblock.Net.Proto;
using Fastblock.Roles.Migration;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Goal: records of earlier releases keep their meaning, and new ones tell 0.4.0 what it asks for.</summary>
public sealed class MonMigrationTests
{
    private readonly MonFixture _mon = new MonFixture().WithOsds(3).WithPool();

    [Fact]
    public void Missing_flags_are_added_once_and_the_others_stay()
    {
        ClusterInfo old = _mon.Map.Cluster! with { Flags = (ulong)ClusterFlag.Noout | (ulong)ClusterFlag.Snapshots };
        ClusterInfo? migrated = MonMigration.Migrate(old);
        Assert.Equal(1UL + 8 + 16 + 32, migrated?.Flags);
        Assert.Null(MonMigration.Migrate(migrated!));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(false, false)]
    public void A_held_pool_has_a_fixed_number_of_PGs_also_after_it_was_written_again(bool isUnheld, bool splits)
    {
        PoolInfo pool = Assert.Single(_mon.Map.Pools);
        PoolRecord record = PoolRecord.Parser.ParseFrom(pool.ToBytes());
        record.AutoPgs = true;
        record.Unheld = isUnheld;
        Assert.True(_mon.Map.TryPut(MapKeys.Pool(pool.Id), record.ToByteArray(), pool.Changed));
        PoolInfo read = Assert.Single(_mon.Map.Pools);
        Assert.Equal(splits, read.HasAutoPgs);
        PoolRecord written = PoolRecord.Parser.ParseFrom(read.ToBytes());
        Assert.Equal((splits, true, true), (written.AutoPgs, written.Unheld, written.NeedsSplits));
    }

    /// <summary>A leader of 0.4.0 would not ask this owner to hold its changes for a snapshot otherwise.</summary>
    [Fact]
    public void The_record_of_an_owned_image_has_the_features_of_its_owner()
    {
        ulong id = _mon.CreateImage().ImageCreateResult.Id;
        ulong generation = _mon.Acquire(id, _mon.Client).ImageAcquireResult.Generation;
        ImageRecord record = ImageRecord.Parser.ParseFrom(Assert.Single(_mon.Map.Images).ToBytes());
        Assert.Equal((Previous.ClientFeatures, generation), (record.OwnerFeatures, record.OwnerFeaturesOf));
    }
}
