using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Tests.Sim.Cluster;
using Xunit;

namespace Fastblock.Tests.Sim.Links;

/// <summary>An old copy of a write reaches the leader after the client's newest one, for example through a follower.
/// </summary>
public sealed class OvertakenWriteTests
{
    private const ulong Old = 10, Newest = 11, Next = 12;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Each_copy_is_answered_and_one_is_written(bool hasOwnLink)
    {
        using OnePg pg = new(1);
        OneClient detour = hasOwnLink ? new OneClient(OnePg.ShardOf(pg.Leader)) : pg.Client;
        long writes = OnePg.ShardOf(pg.Leader).Counters.Writes;

        Assert.Equal(DataStatus.Again, pg.Ask(Newest, shard =>
        {
            pg.Client.Write(shard, sequence: 1, Units.BlockBytes, tag: Newest);
            detour.Write(shard, sequence: 1, Units.BlockBytes, tag: Old);
        }));
        pg.Until("the old copy is answered", () => detour.Answers.ContainsKey(Old));

        Assert.Equal(DataStatus.Ok, detour.Answers[Old]);
        Assert.Equal(DataStatus.Ok, pg.Ask(Next, shard => pg.Client.Write(shard, 1, Units.BlockBytes, tag: Next)));
        Assert.Equal(writes + 1, OnePg.ShardOf(pg.Leader).Counters.Writes);
    }
}
