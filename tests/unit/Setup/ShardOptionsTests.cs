using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Xunit;

namespace Fastblock.Tests.Unit.Setup;

public sealed class ShardOptionsTests
{
    [Theory]
    [InlineData(16, false, "^run .* --pgs 64', and wait .* 64 PGs$")]
    [InlineData(32, true, "^run .* --pgs 64', wait .* '--pgs auto' again$")]
    [InlineData(64, true, "^wait .* 64 PGs$")]
    [InlineData(1024, false, "^wait .* 64 PGs$")]
    public void The_advice_for_more_pgs_keeps_what_the_pool_was_set_to(int wanted, bool isAuto, string advice)
    {
        PoolInfo pool = new() { Name = "vol", PgCount = 16, WantedPgCount = wanted, HasAutoPgs = isAuto };
        Assert.Matches(advice, ShardOptions.AdviceFor(pool, shards: 64));
    }
}
