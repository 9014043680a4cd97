using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Roles.Shared.Client.Images;
using Xunit;

namespace Fastblock.Tests.Unit.Client;

/// <summary>Several clients on the links of one reactor. All open the one image of the fake cluster.</summary>
public sealed class SharedLinkTests
{
    [Fact]
    public void An_image_at_its_limit_takes_no_requests_of_another()
    {
        ClientBench bench = ClientBench.Opened(options: new ImageClientOptions { MaxRequests = 2 });
        ImageClient other = OpenReader(bench);
        bench.Cluster.Script = (_, op, _) => op == DataOp.Write ? FakeCluster.NoAnswer : null;
        long sent = bench.Client.Stats.Sent;
        for (int i = 0; i < 5; i++) { _ = bench.Start(ImageOp.Write, i * 4096, 4096, new byte[4096]); }
        Assert.Equal(2, bench.Client.Stats.Sent - sent);
        ImageIo read = Read(bench, other, 0);
        bench.Finish(read);
        Assert.Equal([read], bench.Completed);
    }

    [Fact]
    public void Images_take_turns_at_the_share_of_a_PG()
    {
        ClientBench bench = ClientBench.Opened(options: new ImageClientOptions { LinkBytes = 4 * 4096 });
        ImageClient other = OpenReader(bench);
        List<ImageIo> flood = [.. Enumerable.Range(0, 50).Select(i => Read(bench, bench.Client, i * 4096))];
        Assert.Equal(2, bench.Cluster.Requests.Count);
        ImageIo one = Read(bench, other, 0);
        flood.ForEach(bench.Finish);
        Assert.Equal(3, bench.Completed.IndexOf(one));
    }

    [Fact]
    public void An_image_that_is_alone_has_no_limit_of_bytes()
    {
        ClientBench bench = ClientBench.Opened(options: new ImageClientOptions { LinkBytes = 4 * 4096 });
        for (int i = 0; i < 50; i++) { _ = Read(bench, bench.Client, i * 4096); }
        Assert.Equal(50, bench.Cluster.Requests.Count);
    }

    [Fact]
    public void A_link_ends_with_the_last_image_that_uses_it()
    {
        ClientBench bench = ClientBench.Opened();
        ImageClient other = OpenReader(bench);
        bench.Finish(Read(bench, other, 0));
        FakeConnection[] all = [.. bench.Cluster.Up];
        Assert.Equal(3, all.Length);
        bench.Close();
        Assert.Contains(Assert.Single(bench.Cluster.Up), all);
        bench.Finish(Read(bench, other, 0));
        bench.Close(other);
        Assert.Empty(bench.Cluster.Up);
        Assert.Equal(0, bench.Buffers.Outstanding);
    }

    [Fact]
    public void All_images_of_a_link_tell_the_monitors_that_it_is_cut()
    {
        ClientBench bench = ClientBench.Opened();
        ImageClient other = OpenReader(bench);
        for (int at = 0; at < 8 << 20; at += FakeCluster.ObjectBytes) { bench.Finish(Read(bench, other, at)); }
        _ = bench.Cluster.Mute.Add(0);
        for (int at = 0; at < 8 << 20; at += FakeCluster.ObjectBytes) { _ = Read(bench, bench.Client, at); }
        long end = bench.Clock.NowNanos + (7 * Units.NanosPerSecond);
        while (bench.Clock.NowNanos < end) { bench.Step(); }
        bench.Close(other); // which was idle meanwhile
        Assert.Equal([0u], bench.Cluster.Load!.CutOff);
    }

    private static ImageClient OpenReader(ClientBench bench)
    {
        ImageClient image = new(bench.Links, bench.Links.Options, new Prng(3));
        ReactorTask<ImageOpenResult> opened =
            image.OpenAsync("vol", "demo", ImageOpenMode.ReadOnly, "other", Units.NanosPerSecond);
        Assert.True(opened.TakeResult().IsOk);
        return image;
    }

    private static ImageIo Read(ClientBench bench, ImageClient image, long offset)
    {
        ImageIo io = new(bench);
        io.Prepare(ImageOp.Read, offset, 4096);
        image.Submit(io);
        return io;
    }
}
