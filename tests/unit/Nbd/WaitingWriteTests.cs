using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Nbd;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Client;
using Fastblock.Tests.Unit.Limits;
using Xunit;

namespace Fastblock.Tests.Unit.Nbd;

/// <summary>Goal: a write that waits for a limit or for room harms neither its guest nor other clients.</summary>
public sealed class WaitingWriteTests
{
    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 0)]
    public void It_passes_the_limit_some_time_after_a_goodbye_and_at_once_on_a_shared_image(int writers, int left)
    {
        ClientBench cluster = ClientBench.Opened();
        ImageInfo image = cluster.Client.Info with { Writers = new ImageWriters { Most = writers } };
        Assert.True(cluster.Cluster.Map.TryPut(MapKeys.Image(image.Id), image.ToBytes(), new Epoch(100)));
        cluster.Cluster.NotifyMapChanged();
        cluster.Client.Limiter.Local = ThrottleTests.Of((LimitKind.Iops, 1));
        _ = cluster.Read(0, 4096);
        NbdBench bench = new() { Export = new NbdExport("vol/demo", cluster.Client, false, null) };
        FakeStream stream = bench.Ready();
        stream.Type([.. NbdBench.Command(NbdWire.CMD_TRIM, 1, 0, 4096), .. Goodbye]);
        bench.Pump();
        Assert.Equal(1, cluster.Client.Throttled);
        _ = cluster.Start(ImageOp.Discard, 8192, 4096); // of another client, whose limit holds
        stream.EndInput();
        bench.Pump();
        Assert.Equal(left + 1, cluster.Client.Throttled);
        bench.Clock.NowNanos += NbdLimits.FarewellNanos;
        bench.Pump();
        Assert.Equal(1, cluster.Client.Throttled);
        for (int i = 0; i < 10; i++)
        {
            cluster.Cluster.Deliver();
            cluster.Reactor.RunOnce();
        }
        bench.Pump();
        Assert.Equal(NbdError.None, new NbdReplies().Parse(stream.Sent).Errors[1]);
    }

    [Theory]
    [InlineData(Errno.ShutDown, true, false)]
    [InlineData(Errno.ShutDown, false, false)]
    [InlineData(Errno.Stale, true, true)]
    [InlineData(Errno.NoSpace, true, true)]
    internal void A_stop_leaves_it_unanswered(Errno status, bool knowsOfStop, bool isAnswered)
    {
        NbdBench bench = new();
        FakeStream stream = bench.Ready();
        bench.Image.IsStuck = true;
        stream.Type(Write(1));
        bench.Pump();
        if (knowsOfStop) { bench.StopAll(); }
        (bench.Image.IsStuck, bench.Image.Failure) = (false, status);
        bench.Image.Kick();
        bench.Pump();
        Assert.Equal((isAnswered, true), (stream.Sent.Count > 0, stream.IsClosed));
        bench.AssertAtRest();
    }

    [Fact]
    public void Small_ones_of_many_connections_empty_no_class_of_buffers()
    {
        const int Connections = 12, Half = 300;
        NbdBench bench = new(seat: new WriterSeat(Connections));
        bench.Image.IsStuck = true;
        byte[] writes = [.. Enumerable.Range(0, NbdLimits.MaxRequests).SelectMany(Write)];
        for (int i = 0; i < Connections; i++) { bench.Ready().Type(writes); }
        bench.Pump();
        Assert.InRange(bench.Image.Pending, Half, Half + Connections);
        bench.Image.IsStuck = false;
        bench.Image.Kick();
        bench.Pump();
        Assert.Equal(Connections * NbdLimits.MaxRequests, bench.Image.Submitted);
        bench.AssertAtRest();
    }

    /// <summary>The second case shows a known limit: behind unread commands, a goodbye counts as a hang-up.</summary>
    [Theory]
    [InlineData(0, 0)]
    [InlineData(1, NbdLimits.MaxRequests)]
    public void A_full_connection_hears_a_goodbye(int unread, int abandoned)
    {
        NbdBench bench = new();
        FakeStream stream = bench.Ready();
        bench.Image.IsStuck = true;
        stream.Type([.. Enumerable.Range(0, NbdLimits.MaxRequests + unread).SelectMany(Write), .. Goodbye]);
        stream.EndInput();
        stream.IsPeerGone = true;
        bench.Pump();
        Assert.Equal((NbdLimits.MaxRequests, abandoned), (bench.Image.Pending, bench.Image.Abandoned));
    }

    private static byte[] Goodbye => NbdBench.Command(NbdWire.CMD_DISC, 2, 0, 0);

    private static byte[] Write(int cookie) =>
        [.. NbdBench.Command(NbdWire.CMD_WRITE, (ulong)cookie, 0, 512), .. new byte[512]];
}
