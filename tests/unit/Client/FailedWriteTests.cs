using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Images;
using Xunit;
using Xunit.Sdk;

namespace Fastblock.Tests.Unit.Client;

/// <summary>A PG rejects a late copy of a failed write only after a later write has said that it is finished. That
/// needs all older writes to have ended.</summary>
public sealed class FailedWriteTests
{
    [Fact]
    public void New_writes_wait_until_those_before_the_failed_one_have_ended()
    {
        ClientBench bench = ClientBench.Opened();
        int refusals = 20, refusalsAtThird = -1;
        bench.Cluster.Script = (_, op, sequence) =>
        {
            if (op == DataOp.Write && sequence == 3) { refusalsAtThird = refusals; }
            if (op != DataOp.Write || sequence > 2) { return null; }
            if (sequence == 2) { return DataStatus.NoSpace; }
            return refusals-- > 0 ? DataStatus.BadChecksum : null;
        };
        ImageIo older = bench.Start(ImageOp.Write, 0, 512, new byte[512]);
        Assert.Equal(Errno.NoSpace, bench.Write(4096, new byte[512]));
        Assert.DoesNotContain(older, bench.Completed);
        ImageIo newer = bench.Start(ImageOp.Write, 4096, 512, new byte[512]);
        _ = bench.Read(8192, 512);
        Assert.DoesNotContain(older, bench.Completed);
        bench.Finish(newer);
        Assert.Equal((Errno.None, -1), (newer.Status, refusalsAtThird));
        Assert.Contains(older, bench.Completed);
    }

    [Fact]
    public void A_write_that_does_not_wait_is_noticed()
    {
        Sabotage.Use(SabotageKind.FailedWriteOvertaken);
        try { _ = Assert.Throws<EqualException>(New_writes_wait_until_those_before_the_failed_one_have_ended); }
        finally { Sabotage.Use(SabotageKind.None); }
    }

    [Fact]
    public void An_older_write_that_waits_for_room_holds_up_no_other()
    {
        ClientBench bench = ClientBench.Opened(options: new ImageClientOptions { WaitsWhenFull = () => true });
        bench.Cluster.Script = (_, op, sequence) =>
            op != DataOp.Write ? null : sequence == 2 ? DataStatus.Io : DataStatus.NoSpace;
        ImageIo older = bench.Start(ImageOp.Write, 0, 512, new byte[512]);
        Assert.Equal(Errno.Io, bench.Write(4096, new byte[512]));
        Assert.Equal(Errno.None, bench.Run(ImageOp.Discard, 8192, 4096).Status);
        Assert.DoesNotContain(older, bench.Completed);
        bench.Cluster.Script = null;
        bench.Finish(older);
        Assert.Equal(Errno.None, older.Status);
    }

    [Fact]
    public void A_comparison_goes_on_waiting_for_room_when_a_later_write_fails()
    {
        ClientBench bench = ClientBench.Opened(new FakeCluster { Features = HelloFeatures.CompareAndWrite },
            new ImageClientOptions { WaitsWhenFull = () => true });
        int refusals = 3;
        bench.Cluster.Script = (_, op, _) => op == DataOp.Write ? DataStatus.Io
            : op == DataOp.CompareAndWrite && refusals-- > 0 ? DataStatus.NoSpace : null;
        ImageIo comparison = bench.Start(ImageOp.CompareAndWrite, 0, 512, new byte[1024]);
        Assert.Equal(Errno.Io, bench.Write(4096, new byte[512]));
        bench.Finish(comparison);
        Assert.Equal(Errno.None, comparison.Status);
    }
}
