using System;
using System.Linq;
using Fastblock.Roles.Nbd;
using Xunit;

namespace Fastblock.Tests.Unit.Nbd;

/// <summary>Goal: writes that a dead client has left unread never follow the changes of the next client. A client that
/// is alive delays those changes only briefly. Each of the two is served by its own core.</summary>
public sealed class SuccessorTests
{
    private const int Writes = NbdLimits.MaxRequests + 200; // more than the stream stages

    private readonly NbdBench _first, _second;
    private readonly FakeStream _old, _next;

    public SuccessorTests()
    {
        NbdOrphans orphans = new();
        (_first, _second) = (new NbdBench { Orphans = orphans }, new NbdBench { Orphans = orphans });
        (_old, _next) = (_first.Ready(), _second.Ready());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_discard_waits_for_the_unread_writes_of_a_dead_client(bool isEndHidden)
    {
        Congest(_first, _old);
        _old.IsPeerGone = !isEndHidden;
        _old.EndInput();
        _next.Type([.. NbdBench.Command(NbdWire.CMD_READ, 1, 0, 512), .. Discard]);
        Pass(NbdLimits.LookNanos * 3);
        Assert.True(_second.Image.Submitted == 1, "the discard has passed unread writes");
        Release(_first);
        Pass(NbdLimits.OrphanNanos);
        Assert.Equal((Writes, 2), (_first.Image.Submitted, _second.Image.Submitted));
        _first.AssertAtRest();
        _second.AssertAtRest();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_answer_without_a_reset_shows_that_a_busy_client_is_there(bool isReset)
    {
        _old.HasEndlessInput = true;
        _next.Type(Discard);
        Pass(NbdLimits.LookNanos * 3);
        _old.Type(Write(1));
        _first.Pump();
        Pass(NbdLimits.LookNanos / 2);
        Assert.Equal(0, _second.Image.Submitted);
        _old.IsPeerGone = isReset;
        Pass(NbdLimits.LookNanos);
        Assert.Equal(isReset ? 0 : 1, _second.Image.Submitted);
        if (isReset) { _old.HangUp(); }
        _first.Pump();
        _next.Type(Discard);
        Pass(NbdLimits.OrphanNanos);
        Assert.Equal(2, _second.Image.Submitted);
    }

    [Fact]
    public void A_client_whose_commands_are_all_read_delays_nobody()
    {
        _first.Image.IsStuck = true;
        _old.Type(Write(1));
        _first.Pump();
        _next.Type(Discard);
        _second.Pump(2);
        Assert.Equal((1, 1), (_first.Image.Pending, _second.Image.Submitted));
    }

    [Fact]
    public void A_client_that_takes_no_answers_is_passed_and_its_unread_writes_are_dropped()
    {
        _old.IsStuck = true;
        _first.Image.Mapped.AsSpan().Fill(true);
        _old.Type([.. Enumerable.Repeat(NbdBench.Command(NbdWire.CMD_READ, 1, 0, 1 << 20), 40).SelectMany(c => c)]);
        _old.Type(Write(2));
        _old.IsPeerGone = true;
        _first.Pump();
        int reads = _first.Image.Submitted;
        _next.Type(Discard);
        Pass(NbdLimits.LongPauseNanos / 2);
        Assert.Equal(0, _second.Image.Submitted);
        Pass(NbdLimits.LongPauseNanos);
        Assert.Equal(1, _second.Image.Submitted);
        _old.IsStuck = false;
        Pass(NbdLimits.LookNanos * 2);
        Assert.Equal((true, reads), (_old.IsClosed, _first.Image.Submitted));
        _first.AssertAtRest();
    }

    [Fact]
    public void Connections_that_begin_together_do_not_wait_for_each_other()
    {
        _old.HasEndlessInput = _next.HasEndlessInput = true;
        _next.Type(Discard);
        _second.Pump();
        _old.Type(Write(1));
        Pass(NbdLimits.LookNanos * 2);
        Assert.Equal((1, 1), (_first.Image.Submitted, _second.Image.Submitted));
    }

    /// <summary>Shows a known limit.</summary>
    [Fact]
    public void A_client_that_has_written_before_waits_only_after_a_long_pause()
    {
        _next.Type(Discard);
        _second.Pump();
        Congest(_first, _old);
        _old.IsPeerGone = true;
        _next.Type(Discard);
        Pass(NbdLimits.LongPauseNanos + NbdLimits.LookNanos);
        Assert.Equal(2, _second.Image.Submitted);
        _next.Type(Discard);
        Pass(NbdLimits.LookNanos);
        Assert.Equal(2, _second.Image.Submitted);
    }

    private static byte[] Discard => NbdBench.Command(NbdWire.CMD_TRIM, 2, 0, 4096);

    private static byte[] Write(int cookie) =>
        [.. NbdBench.Command(NbdWire.CMD_WRITE, (ulong)cookie, 0, 512), .. new byte[512]];

    private static void Congest(NbdBench bench, FakeStream stream)
    {
        bench.Image.IsStuck = true;
        stream.Type([.. Enumerable.Range(0, Writes).SelectMany(Write)]);
        bench.Pump();
        Assert.Equal(NbdLimits.MaxRequests, bench.Image.Pending);
    }

    private static void Release(NbdBench bench)
    {
        bench.Image.IsStuck = false;
        bench.Image.Kick();
        bench.Pump();
    }

    /// <summary>Runs both cores for at least so long, with equal clocks.</summary>
    private void Pass(long nanos)
    {
        long now = long.Max(_first.Clock.NowNanos, _second.Clock.NowNanos);
        for (long end = now + nanos + (2 * NbdLimits.OrphanNanos); now <= end; now += NbdLimits.OrphanNanos)
        {
            _first.Clock.NowNanos = _second.Clock.NowNanos = now;
            _first.Pump(2);
            _second.Pump(2);
        }
    }
}
