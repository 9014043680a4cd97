using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Roles.Client.Images;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Unit.Client;

/// <summary>A client that changes between reading and owning.</summary>
public sealed class OwnershipTests
{
    private static readonly Guid Other = new(5, 5, 5, new byte[8]);

    private static ClientBench Reader()
    {
        ClientBench bench = new(options: new ImageClientOptions { ReadsAfterTakeover = true });
        Assert.True(bench.Open(ImageOpenMode.ReadOnly).IsOk);
        return bench;
    }

    [Theory]
    [InlineData(true, "may not read vol/demo: advice for --read vol/demo")]
    [InlineData(false, "may not write to vol/demo: advice for --write vol/demo")]
    public void Io_that_an_osd_refuses_names_the_missing_right(bool isRead, string text)
    {
        ClientBench bench = ClientBench.Opened();
        Assert.Equal(Errno.None, bench.Write(0, new byte[4096]));
        bench.Cluster.Script = (_, _, _) => DataStatus.NotPermitted;
        Assert.Equal(Errno.NotPermitted,
            isRead ? bench.Run(ImageOp.Read, 0, 4096).Status : bench.Write(0, new byte[4096]));
        Assert.EndsWith(text, bench.FaultText, StringComparison.Ordinal);
    }

    private static ImageOpenResult Own(ClientBench bench, ImageOpenMode mode = ImageOpenMode.Write, Guid from = default,
        Action? meanwhile = null)
    {
        ReactorTask<ImageOpenResult> task = bench.Client.OwnAsync(mode, from, 5 * Units.NanosPerSecond);
        meanwhile?.Invoke();
        for (int i = 0; i < 100_000 && !task.IsCompleted; i++) { bench.Step(); }
        Assert.True(task.IsCompleted);
        return task.TakeResult();
    }

    private static void StepDown(ClientBench bench)
    {
        ReactorTask task = bench.Client.StepDownAsync();
        for (int i = 0; i < 100_000 && !task.IsCompleted; i++) { bench.Step(); }
        Assert.True(task.IsCompleted);
        task.Start();
    }

    /// <summary>Another client opens the image, and every PG knows.</summary>
    private static void TakeAway(ClientBench bench)
    {
        bench.Cluster.Owner = ++bench.Cluster.LastGeneration;
        bench.Cluster.IsOwnerAlive = true;
    }

    [Fact]
    public void A_newer_owner_that_arrives_before_the_grant_is_noticed()
    {
        ClientBench bench = Reader();
        bench.Cluster.PutImage(bench.Client.Info.SizeBytes, new Epoch(50), bench.Cluster.LastGeneration + 2);
        bench.Cluster.NotifyMapChanged();
        _ = Own(bench);
        Assert.True(bench.Client.IsReadOnly);
        Assert.Equal(Errno.None, bench.Run(ImageOp.Read, 0, 4096).Status);
    }

    [Fact]
    public void A_reader_becomes_the_owner_and_a_reader_again()
    {
        ClientBench bench = Reader();
        byte[] data = ClientBench.Pattern(8192, 1);
        Assert.Equal(Errno.ReadOnly, bench.Write(0, data));
        for (int round = 0; round < 3; round++)
        {
            Assert.True(Own(bench).IsOk);
            for (uint pg = 0; pg < FakeCluster.PgCount; pg++)
            {
                Assert.Contains((new PgId(new PoolId(1), pg).Value, bench.Client.Generation), bench.Cluster.Sessions);
            }
            Assert.False(bench.Client.IsReadOnly);
            Assert.Equal(Errno.None, bench.Write(4096 * round, data));
            StepDown(bench);
            Assert.True(bench.Client.IsReadOnly);
            Assert.Empty(bench.Cluster.Sessions);
            Assert.Equal(round + 1, bench.Cluster.Releases);
            Assert.Equal(Errno.ReadOnly, bench.Write(0, data));
            Assert.Equal(data, bench.Read(4096 * round, data.Length));
        }
        Assert.Equal(Errno.None, bench.Fault);
        bench.Close();
        Assert.Equal(0, bench.Buffers.Outstanding);
    }

    [Fact]
    public void Reads_go_on_while_a_pg_does_not_answer_and_writes_wait_for_all()
    {
        ClientBench bench = Reader();
        bench.Cluster.Script = (_, op, _) => op == DataOp.OpenSession ? FakeCluster.NoAnswer : null;
        ImageOpenResult result = Own(bench, meanwhile: () =>
        {
            _ = bench.Read(0, 4096);
            Assert.True(bench.Client.IsReadOnly);
            Assert.Equal(Errno.ReadOnly, bench.Write(0, new byte[512]));
        });
        Assert.Equal(Errno.TimedOut, result.Status);
        Assert.Contains("did not answer", result.Text, StringComparison.Ordinal);
        Assert.Equal(1, bench.Cluster.Releases);
        bench.Cluster.Script = null;
        _ = bench.Read(0, 4096);
        Assert.True(Own(bench).IsOk);
        Assert.Equal(Errno.None, bench.Write(0, new byte[512]));
    }

    [Fact]
    public void An_image_that_another_client_owns_is_taken_only_from_the_one_that_is_named()
    {
        ClientBench bench = Reader();
        bench.Cluster.IsOwnerAlive = true;
        Assert.Equal(Errno.Busy, Own(bench).Status);
        _ = bench.Read(0, 4096);
        Assert.True(Own(bench, ImageOpenMode.TakeOver, Other).IsOk);
        Assert.Equal(Other, bench.Cluster.OnlyFrom);
    }

    [Fact]
    [Reaches("client: goes on as a reader")]
    public void An_owner_that_is_replaced_goes_on_as_a_reader()
    {
        ClientBench bench = Reader();
        Assert.True(Own(bench).IsOk);
        byte[] data = ClientBench.Pattern(4096, 1);
        Assert.Equal(Errno.None, bench.Write(0, data));
        ImageIo write = bench.Start(ImageOp.Write, 4096, 4096, data);
        ImageIo read = bench.Start(ImageOp.Read, 0, 4096);
        ImageIo distant = bench.Start(ImageOp.Read, 5 * FakeCluster.ObjectBytes, 4096);
        TakeAway(bench);
        bench.Finish(write);
        bench.Finish(read);
        bench.Finish(distant);
        Assert.Equal((Errno.Stale, Errno.None, Errno.None), (write.Status, read.Status, distant.Status));
        Assert.Equal(Errno.Stale, bench.Fault);
        Assert.True(bench.Client.IsReadOnly);
        Assert.Equal(data, bench.Read(0, 4096));
        Assert.True(Own(bench, ImageOpenMode.TakeOver).IsOk);
        Assert.Equal(Errno.None, bench.Write(4096, data));
    }

    /// <summary>Both ways: what an answer says about an earlier role does not count.</summary>
    [Fact]
    public void An_owner_that_opens_anew_shuts_out_its_own_writes()
    {
        ClientBench bench = Reader();
        Assert.True(Own(bench).IsOk);
        ImageIo write = bench.Start(ImageOp.Write, 0, 4096, new byte[4096]);
        ImageIo read = bench.Start(ImageOp.Read, 0, 4096);
        Assert.True(Own(bench, ImageOpenMode.TakeOver).IsOk);
        bench.Finish(write);
        bench.Finish(read);
        Assert.Equal((Errno.Stale, Errno.None), (write.Status, read.Status));
        Assert.Equal(2UL, bench.Client.Generation);
        Assert.Equal(Errno.None, bench.Write(0, new byte[4096]));
        Assert.Equal(Errno.None, bench.Fault);
    }

    [Fact]
    public void A_client_on_another_core_follows()
    {
        ClientBench bench = new(options: new ImageClientOptions { ReadsAfterTakeover = true, IsShared = true });
        Assert.True(bench.Open(ImageOpenMode.ReadOnly).IsOk);
        ImageClient second = new(bench.Reactor, bench.Cluster, bench.Cluster,
            new ImageClientOptions { ReadsAfterTakeover = true },
            new Prng(3));
        ReactorTask<ImageOpenResult> joined = second.JoinAsync(bench.Client.Share(), Units.NanosPerSecond);
        for (int i = 0; i < 1000 && !joined.IsCompleted; i++) { bench.Step(); }
        Assert.True(joined.TakeResult().IsOk);
        Assert.True(Own(bench).IsOk);
        Assert.True(second.IsReadOnly);
        second.Follow(bench.Client.Share());
        byte[] data = ClientBench.Pattern(4096, 1);
        ImageIo io = new(bench);
        PooledBuffer buffer = bench.Buffers.TryRent(4096)!;
        data.CopyTo(buffer.Span(0, 4096));
        io.Prepare(ImageOp.Write, 0, 4096);
        io.AddData(buffer, 0, 4096);
        io.Owner = buffer;
        second.Submit(io);
        bench.Finish(io);
        Assert.Equal(Errno.None, io.Status);
        Assert.Equal(data, bench.Read(0, 4096));
        StepDown(bench);
        second.Follow(bench.Client.Share());
        Assert.True(second.IsReadOnly);
    }

    [Fact]
    public void A_close_in_the_middle_gives_everything_back()
    {
        ClientBench bench = Reader();
        bench.Cluster.Script = (_, op, _) => op == DataOp.OpenSession ? FakeCluster.NoAnswer : null;
        ReactorTask<ImageOpenResult> task = bench.Client.OwnAsync(ImageOpenMode.Write, default, Units.NanosPerSecond);
        for (int i = 0; i < 20; i++) { bench.Step(); }
        bench.Close();
        for (int i = 0; i < 100 && !task.IsCompleted; i++) { bench.Step(); }
        Assert.False(task.TakeResult().IsOk);
        Assert.Equal(1, bench.Cluster.Releases);
        Assert.Equal(0, bench.Buffers.Outstanding);
    }

    [Fact]
    public void A_reader_that_has_become_the_owner_is_not_listed_after_its_close()
    {
        ClientBench bench = Reader();
        for (int i = 0; i < 100 && bench.Cluster.Readers == 0; i++) { bench.Step(); }
        Assert.True(Own(bench).IsOk);
        Assert.Equal(1, bench.Cluster.Readers);
        bench.Close();
        Assert.Equal(0, bench.Cluster.Readers);
    }
}
