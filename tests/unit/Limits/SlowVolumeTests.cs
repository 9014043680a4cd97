using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Limits;

/// <summary>Goal: at an NVMe gateway, the writes of a limited volume leave buffers for their queue's reads.</summary>
public sealed class SlowVolumeTests
{
    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public void A_read_reaches_the_image_beside_waiting_writes(bool isLimited, int reads)
    {
        TargetBench bench = new();
        HostQueue queue = bench.Host().Queues[0];
        bench.Image.MayDelayWrites = isLimited;
        byte[] data = Bytes.Random(1, 1 << 20);
        _ = queue.Run(NvmeCommand.Write(1, 0, 2048), data).Ok();
        bench.Image.IsStuck = true;
        for (int i = 0; i < 32; i++) { _ = queue.Submit(NvmeCommand.Write(1, 0, 2048), data); }
        bench.Pump();
        int writes = bench.Image.Pending;
        _ = queue.Submit(NvmeCommand.Read(1, 0, 8));
        bench.Pump();
        Assert.Equal(writes + reads, bench.Image.Pending);
        bench.Image.IsStuck = false;
        bench.Image.Kick();
        bench.AssertAtRest();
    }
}
