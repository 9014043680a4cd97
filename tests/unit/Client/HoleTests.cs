using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Unit.Client;

/// <summary>Ranges of which nothing is stored: what they cost, and what must be asked all the same.</summary>
public sealed class HoleTests
{
    private const int Objects = 64;
    private const long ImageBytes = (long)Objects * FakeCluster.ObjectBytes;

    private static ClientBench Opened(ImageClientOptions? options = null) =>
        ClientBench.Opened(new FakeCluster(ImageBytes), options);

    /// <summary>Lists are only asked for when they pay.</summary>
    private static void LetItList(ClientBench bench)
    {
        Assert.Equal(Errno.None, bench.Run(ImageOp.BlockMap, 0, ImageBytes).Status);
        for (int i = 0; i < 20; i++) { bench.Step(); }
    }

    private static int Cost(ClientBench bench, Action action)
    {
        int before = bench.Cluster.Handled;
        action();
        return bench.Cluster.Handled - before;
    }

    [Theory]
    [InlineData(ImageOp.Discard)]
    [InlineData(ImageOp.WriteZeroes)]
    [InlineData(ImageOp.BlockMap)]
    internal void Cost_one_request_and_no_log(ImageOp op)
    {
        ClientBench bench = Opened();
        LetItList(bench);
        int logged = 0;
        bench.Cluster.Script = (_, _, sequence) =>
        {
            logged += sequence > 0 ? 1 : 0;
            return null;
        };
        Assert.Equal(1, Cost(bench, () => Assert.Equal(Errno.None, bench.Run(op, 4096, ImageBytes - 8192).Status)));
        Assert.Equal(0, logged);
    }

    [Theory]
    [InlineData(1000, false)]
    [InlineData(1, false)]
    [InlineData(1000, true)]
    public void Are_never_taken_for_data_nor_data_for_them(int page, bool onTwoCores)
    {
        ClientBench bench = Opened(options: new ImageClientOptions { IsShared = onTwoCores });
        bench.Cluster.ListPage = page;
        ClientBench writer = bench;
        if (onTwoCores)
        {
            writer = new ClientBench(bench.Cluster);
            bench.Cluster.NowNanos = () => Math.Max(bench.Reactor.NowNanos, writer.Reactor.NowNanos);
            Join(writer, bench.Client.Share());
        }
        Prng prng = new(3);
        byte[] model = new byte[ImageBytes];
        for (int round = 0; round < 300; round++)
        {
            long offset = 4096 * prng.Between(0, (ImageBytes / 4096) - 1);
            int kind = prng.Below(8);
            bench.Clock.NowNanos = writer.Clock.NowNanos = Math.Max(bench.Clock.NowNanos, writer.Clock.NowNanos);
            if (kind < 2)
            {
                byte[] data = ClientBench.Pattern(4096, round);
                Assert.Equal(Errno.None, writer.Write(offset, data));
                data.CopyTo(model, offset);
                continue;
            }
            long length = 4096 * prng.Between(1, (ImageBytes - offset) / 4096);
            if (kind < 4)
            {
                length = Math.Min(length, 5 * FakeCluster.ObjectBytes);
                Assert.Equal(Errno.None,
                    bench.Run(kind == 2 ? ImageOp.Discard : ImageOp.WriteZeroes, offset, length).Status);
                model.AsSpan((int)offset, (int)length).Clear();
                continue;
            }
            ImageIo io = bench.Run(ImageOp.BlockMap, offset, length);
            Assert.Equal(Errno.None, io.Status);
            for (long at = offset; at < offset + length;)
            {
                long end = io.FindRunEnd(at, out bool hasData);
                Assert.True(end > at);
                Assert.True(hasData || !model.AsSpan((int)at, (int)(end - at)).ContainsAnyExcept((byte)0));
                at = end;
            }
        }
        Assert.Equal(model, bench.Cluster.Data);
    }

    [Fact]
    public void Are_no_answer_for_an_owner_that_has_been_replaced()
    {
        ClientBench bench = Opened();
        LetItList(bench);
        bench.Cluster.Owner = 99;
        Assert.Equal(Errno.Stale, bench.Run(ImageOp.Discard, 0, ImageBytes).Status);
    }

    /// <summary>A list may come to its PG behind the end of the session; the image has to
    /// be given back all the same.</summary>
    [Fact]
    public void Do_not_hinder_a_client_that_closes_while_it_asks_for_lists()
    {
        ClientBench bench = Opened();
        bool isClosing = false;
        bench.Cluster.Script = (_, op, _) =>
        {
            isClosing |= op == DataOp.CloseSession;
            return op != DataOp.ListObjects ? null : isClosing ? DataStatus.UnknownSession : DataStatus.Again;
        };
        Assert.Equal(Errno.None, bench.Run(ImageOp.BlockMap, 0, ImageBytes).Status);
        bench.Close();
        Assert.True(isClosing);
        Assert.Equal((Errno.None, 1), (bench.Fault, bench.Cluster.Releases));
        Assert.Empty(bench.Cluster.Sessions);
    }

    [Fact]
    public void Are_told_of_in_one_long_stretch_and_data_up_to_a_limit()
    {
        const long Large = 3L << 30;
        FakeCluster cluster = new(ImageBytes);
        ClientBench bench = ClientBench.Opened(cluster);
        LetItList(bench);
        cluster.PutImage(Large, new Epoch(11));
        cluster.NotifyMapChanged();
        ImageIo io = bench.Run(ImageOp.BlockMap, 4096, 2L << 30);
        Assert.Equal((Errno.None, 2L << 30), (io.Status, io.LengthBytes));
        Assert.Equal(4096 + (2L << 30), io.FindRunEnd(4096, out bool hasData));
        Assert.False(hasData);
        Assert.Equal(Errno.None, bench.Write(ImageBytes - FakeCluster.ObjectBytes, new byte[4096]));
        io = bench.Run(ImageOp.BlockMap, 0, 2L << 30);
        Assert.Equal(ImageIo.MaxMapRangeBytes, io.LengthBytes);
    }

    /// <summary>It asks for lists when that pays, and trusts none that is older than its question.</summary>
    [Fact]
    [Reaches("client: reader looks for the next object")]
    public void Cost_a_reader_no_request_for_each_object()
    {
        const long Large = 64L << 30;
        (ClientBench reader, FakeCluster cluster) = Reader(Large);
        cluster.ListPage = 1;
        long mapLimit = ImageIo.MaxMapRangeBytes / FakeCluster.ObjectBytes;
        Assert.InRange(Cost(reader, () => Assert.Empty(FindData(reader, Large))), mapLimit, 3 * mapLimit);
        cluster.Written[^2] = true; // by another client
        Assert.Equal([ImageBytes - 4096], FindData(reader, Large));
        reader.Close();
    }

    /// <summary>The lists are asked for at the end of the image, and come in many parts.</summary>
    [Fact]
    public void Are_listed_once_for_a_snapshot()
    {
        const long Size = 64L << 30;
        FakeCluster cluster = new(ImageBytes) { ListPage = 1 };
        cluster.Snapshots.Add(new SnapshotRecord { Id = 20, Name = "s", SizeBytes = Size });
        List<long> stored = [];
        for (long at = 0; at < ImageBytes; at += 2 * FakeCluster.ObjectBytes) { stored.Add(at); }
        stored.ForEach(at => cluster.Written[at / 4096] = true);
        ClientBench reader = new(cluster);
        ChangeGateTests.Show(reader, ChangeGateTests.Taken(20));
        Assert.True(reader.Open(ImageOpenMode.ReadOnly, image: "demo@s").IsOk);
        for (int i = 0; i < 2; i++) { _ = reader.Run(ImageOp.BlockMap, Size / 2, Size / 2); }
        Assert.Equal(stored.Count + 1, Cost(reader, () => Assert.Equal(stored, FindData(reader, Size))));
    }

    [Fact]
    public void Hide_nothing_from_a_reader_whose_lists_end_empty_and_unfinished()
    {
        (ClientBench reader, FakeCluster cluster) = Reader(64L << 30);
        Assert.Empty(FindData(reader, 2 * ImageIo.MaxMapRangeBytes));
        _ = reader.Run(ImageOp.BlockMap, 0, ImageIo.MaxMapRangeBytes); // the next long map asks for lists
        (cluster.ListPage, cluster.Written[^2]) = (0, true);
        Assert.Equal([ImageBytes - 4096], FindData(reader, 64L << 30));
    }

    [Fact]
    public void Keep_no_reader_open_whose_lists_do_not_come()
    {
        (ClientBench reader, FakeCluster cluster) = Reader(2L << 30);
        Assert.Equal(ImageIo.MaxMapRangeBytes, reader.Run(ImageOp.BlockMap, 0, 2L << 30).LengthBytes);
        int asked = 0;
        cluster.Script = (_, op, _) =>
        {
            asked += op == DataOp.ListObjects ? 1 : 0;
            return DataStatus.Again;
        };
        ImageIo io = reader.Start(ImageOp.BlockMap, 0, 2L << 30);
        reader.Close();
        Assert.True(asked > 0);
        Assert.Contains(io, reader.Completed);
        Assert.Equal(Errno.ShutDown, io.Status);
    }

    private static (ClientBench Reader, FakeCluster Cluster) Reader(long imageBytes)
    {
        FakeCluster cluster = new(ImageBytes);
        cluster.PutImage(imageBytes, new Epoch(11));
        ClientBench reader = new(cluster);
        Assert.Equal(Errno.None, reader.Open(ImageOpenMode.ReadOnly).Status);
        return (reader, cluster);
    }

    /// <summary>Where stretches of data begin, as a backup asks for them.</summary>
    private static List<long> FindData(ClientBench bench, long imageBytes)
    {
        List<long> found = [];
        for (long at = 0; at < imageBytes;)
        {
            ImageIo io = bench.Run(ImageOp.BlockMap, at, imageBytes - at);
            Assert.Equal(Errno.None, io.Status);
            for (long end = at + io.LengthBytes; at < end;)
            {
                long next = io.FindRunEnd(at, out bool hasData);
                if (hasData) { found.Add(at); }
                at = next;
            }
        }
        return found;
    }

    private static void Join(ClientBench bench, SharedImage open)
    {
        ReactorTask<ImageOpenResult> task = bench.Client.JoinAsync(open, Units.NanosPerSecond);
        for (int i = 0; i < 1000 && !task.IsCompleted; i++) { bench.Step(); }
        Assert.True(task.TakeResult().IsOk);
    }
}
