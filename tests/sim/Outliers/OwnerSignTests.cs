using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster;
using Xunit;

namespace Fastblock.Tests.Sim.Outliers;

/// <summary>Signs of life that owners without monitors leave with an OSD.</summary>
public sealed class OwnerSignTests
{
    /// <summary>A client's rights are checked for the pool of the PG only.</summary>
    [Fact]
    public void A_sign_of_life_counts_only_for_an_image_of_the_pool_that_it_was_sent_to()
    {
        using OneShard world = new(1);
        OneClient client = new(world);
        ImageInfo foreign = OneClient.Image with { Id = new ImageId(4), Name = "foreign", Pool = new PoolId(2) };
        world.Do(shard =>
        {
            OneClient.PutImage(shard, foreign, epoch: 9);
            Assert.True(shard.Map.TryGetImage(foreign.Id, out _));
            client.SendSignOfLife(shard, foreign.Id);
            client.SendSignOfLife(shard, new ImageId(5));
            client.SendSignOfLife(shard, OneClient.Image.Id);
        });
        world.Sim.RunFor(2 * Units.NanosPerSecond);
        Assert.Equal(OneClient.Image.Id.Value,
            Assert.Single(world.Reports.SelectMany(report => report.Condition.Owners)).Image);
    }
}
