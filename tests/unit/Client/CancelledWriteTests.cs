using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Roles.Client.Images;
using Fastblock.Tests.Sim.Harness;
using Xunit;
using Xunit.Sdk;

namespace Fastblock.Tests.Unit.Client;

/// <summary>A write with an unanswered attempt fails only after its PG has cancelled its sequence.</summary>
public sealed class CancelledWriteTests
{
    private readonly List<(DataOp, ulong)> _seen = [];

    [Theory]
    [InlineData(nameof(DataStatus.NoSpace), nameof(Errno.NoSpace))]
    [InlineData(nameof(DataStatus.Io), nameof(Errno.Io))]
    [InlineData(nameof(DataStatus.OutOfRange), nameof(Errno.Invalid))]
    [Reaches("client: failed write cancelled")]
    public void The_refusal_of_a_retry_is_reported_after_the_cancel(string refusal, string error)
    {
        DataStatus refused = System.Enum.Parse<DataStatus>(refusal);
        // The first Cancel meets a copy of the write, and gets its refusal.
        ClientBench bench = Bench([FakeCluster.NoAnswer, refused, refused]);
        Assert.Equal(error, bench.Write(0, new byte[512]).ToString());
        Assert.Equal([(DataOp.Write, 1), (DataOp.Write, 1), (DataOp.Cancel, 1), (DataOp.Cancel, 1)], _seen);
        Assert.Equal(Errno.None, bench.Write(0, new byte[512]));
        Assert.Equal((DataOp.Write, 2UL), _seen[^1]);
    }

    [Fact]
    public void A_failure_without_a_cancel_is_noticed()
    {
        Sabotage.Use(SabotageKind.FailedWriteKept);
        try
        {
            _ = Assert.Throws<EqualException>(() => The_refusal_of_a_retry_is_reported_after_the_cancel("Io", "Io"));
        }
        finally { Sabotage.Use(SabotageKind.None); }
    }

    [Fact]
    public void The_refusal_of_the_only_attempt_needs_no_cancel()
    {
        Assert.Equal(Errno.NoSpace, Bench([DataStatus.NoSpace]).Write(0, new byte[512]));
        Assert.Equal([(DataOp.Write, 1)], _seen);
    }

    [Fact]
    public void A_cancel_is_repeated_until_an_OSD_of_the_previous_release_supports_it()
    {
        ClientBench bench = Bench([FakeCluster.NoAnswer, DataStatus.NoSpace, DataStatus.NotSupported]);
        Assert.Equal(Errno.NoSpace, bench.Write(0, new byte[512]));
        Assert.Equal([(DataOp.Write, 1), (DataOp.Write, 1), (DataOp.Cancel, 1), (DataOp.Cancel, 1)], _seen);
    }

    [Fact]
    public void A_cancel_that_is_refused_as_invalid_ends_its_write()
    {
        ClientBench bench = Bench([FakeCluster.NoAnswer, DataStatus.NoSpace, DataStatus.Invalid]);
        Assert.Equal(Errno.NoSpace, bench.Write(0, new byte[512]));
        Assert.Equal([(DataOp.Write, 1), (DataOp.Write, 1), (DataOp.Cancel, 1)], _seen);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_writer_that_cannot_cancel_says_that_the_outcome_is_unknown(bool hasOpenAttempt)
    {
        ClientBench bench =
            Bench(hasOpenAttempt ? [FakeCluster.NoAnswer, DataStatus.NotPermitted] : [DataStatus.NotPermitted]);
        Assert.Equal(Errno.NotPermitted, bench.Write(0, new byte[512]));
        Assert.Equal(hasOpenAttempt, bench.FaultText.EndsWith("writes is unknown", System.StringComparison.Ordinal));
    }

    [Fact]
    public void An_older_write_that_waits_for_room_holds_up_no_other()
    {
        ClientBench bench = Bench([], waits: true);
        bench.Cluster.Script = (_, op, sequence) =>
        {
            if (op != DataOp.Write) { return null; }
            return sequence == 2 ? DataStatus.Io : DataStatus.NoSpace;
        };
        ImageIo older = bench.Start(ImageOp.Write, 0, 512, new byte[512]);
        Assert.Equal(Errno.Io, bench.Write(4096, new byte[512]));
        Assert.Equal(Errno.None, bench.Run(ImageOp.Discard, 8192, 4096).Status);
        Assert.DoesNotContain(older, bench.Completed);
        bench.Cluster.Script = null;
        bench.Finish(older);
        Assert.Equal(Errno.None, older.Status);
    }

    [Fact]
    public void A_write_that_stops_waiting_for_room_is_cancelled()
    {
        ClientBench bench = Bench([FakeCluster.NoAnswer, DataStatus.NoSpace], waits: true);
        bench.Client.EndWaits();
        Assert.Equal(Errno.ShutDown, bench.Write(0, new byte[512]));
        Assert.Equal([(DataOp.Write, 1), (DataOp.Write, 1), (DataOp.Cancel, 1)], _seen);
    }

    [Fact]
    public void A_write_whose_attempts_were_all_refused_needs_no_cancel()
    {
        ClientBench bench =
            Bench([DataStatus.NoSpace, DataStatus.NoSpace, DataStatus.Io], waits: true);
        Assert.Equal(Errno.Io, bench.Write(0, new byte[512]));
        Assert.Equal([(DataOp.Write, 1), (DataOp.Write, 1), (DataOp.Write, 1)], _seen);
    }

    /// <param name="answers">For the first requests with a sequence. Later ones succeed.</param>
    private ClientBench Bench(DataStatus[] answers, bool waits = false)
    {
        ClientBench bench = ClientBench.Opened(new FakeCluster(),
            new ImageClientOptions { WaitsWhenFull = () => waits });
        bench.Cluster.Script = (_, op, sequence) =>
        {
            if (sequence == 0) { return null; }
            _seen.Add((op, sequence));
            return _seen.Count <= answers.Length ? answers[_seen.Count - 1] : null;
        };
        return bench;
    }
}
