using Fastblock.Native.Reactor;
using Fastblock.Roles.Bench;
using Fastblock.Tests.Unit.Client;
using Xunit;

namespace Fastblock.Tests.Unit.Bench;

public sealed class RwEngineTests
{
    [Fact]
    public void A_fill_writes_every_block_although_buffers_run_out()
    {
        const int ImageBytes = 8 << 20;
        ClientBench bench = ClientBench.Opened(new FakeCluster(ImageBytes));
        // The pool has 42 buffers of this size or more.
        RwEngine engine = new(bench.Reactor, bench.Client, new RwOptions { BlockBytes = 65536, QueueDepth = 60 });
        ReactorTask fill = engine.FillAsync();
        for (int i = 0; i < 100_000 && !fill.IsCompleted; i++) { bench.Step(); }
        Assert.True(fill.IsCompleted);
        fill.Start();
        Assert.Null(engine.Failure);
        Assert.DoesNotContain(false, bench.Cluster.Written[..(ImageBytes / 4096)]);
    }
}
