using System;
using System.Linq;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Nbd;
using Xunit;

namespace Fastblock.Tests.Unit.Nbd;

/// <summary>Goal: writes that a dead client has left unread never follow the changes of the next client. A client that
/// is alive delays those changes only briefly. Each of the two is served by its own core.</summary>
public sealed class SuccessorTests
{
    private const int Writes = NbdLimits.MaxRequests + 10;
    private static readonly TcpProgress Backlog = new(HasUnread: true, SilentNanos: 0, 1000, AcknowledgedBytes: 900);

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
        (_old.IsPeerGone, _old.Progress) = (!isEndHidden, isEndHidden ? Backlog : null);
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
    public void Only_the_acknowledgement_of_a_new_answer_shows_that_a_busy_client_is_there(bool isClosed)
    {
        _old.Progress = Backlog;
        _next.Type(Discard);
        _second.Pump();
        _old.Progress = Backlog with { SentBytes = 1016, AcknowledgedBytes = 1000 };
        Pass(NbdLimits.LookNanos * 3);
        Assert.Equal(0, _second.Image.Submitted);
        (_old.IsPeerGone, _old.Progress) = (isClosed, Backlog with { SentBytes = 1016, AcknowledgedBytes = 1016 });
        Pass(NbdLimits.OrphanNanos);
        Assert.Equal(isClosed ? 0 : 1, _second.Image.Submitted);
        if (isClosed) { _old.HangUp(); }
        _next.Type(Discard);
        Pass(NbdLimits.OrphanNanos);
        Assert.Equal(2, _second.Image.Submitted);
    }

    [Theory]
    [InlineData(true, NbdLimits.SilenceNanos - 1, 0)]
    [InlineData(true, NbdLimits.SilenceNanos, 1)]
    [InlineData(false, 0, 1)]
    public void Without_unread_bytes_only_a_writer_that_still_sends_is_in_doubt(bool writes, long silence, int begun)
    {
        _first.Image.IsStuck = writes;
        _old.Progress = Backlog with { HasUnread = false, SilentNanos = silence };
        _old.Type(Write(1));
        _first.Pump();
        _next.Type(Discard);
        _second.Pump(2);
        Assert.Equal(begun, _second.Image.Submitted);
    }

    [Fact]
    public void A_client_that_says_goodbye_while_it_waits_loses_no_write()
    {
        _old.Progress = Backlog;
        _next.Type([.. Write(1), .. NbdBench.Command(NbdWire.CMD_DISC, 2, 0, 0)]);
        _next.EndInput();
        _next.IsPeerGone = true;
        Pass(NbdLimits.LookNanos);
        _old.Progress = Backlog with { AcknowledgedBytes = 1001 };
        Pass(NbdLimits.OrphanNanos);
        Assert.Equal(NbdError.None, new NbdReplies().Parse(_next.Sent).Errors[1]);
    }

    [Fact]
    public void A_client_that_gives_up_a_long_wait_writes_nothing()
    {
        _old.Progress = Backlog;
        _next.Type(Write(1));
        Pass(NbdLimits.LongPauseNanos + (3 * NbdLimits.LookNanos));
        (_next.IsPeerGone, _old.Progress) = (true, null);
        Pass(NbdLimits.LookNanos * 2);
        Assert.Equal((true, 0), (_next.IsClosed, _second.Image.Submitted));
    }

    /// <summary>Shows a known limit: no answer reveals that the waiting client has died.</summary>
    [Fact]
    public void The_writes_of_a_waiting_client_whose_end_is_hidden_are_done_however_late()
    {
        _old.Progress = _next.Progress = Backlog;
        _next.Type(Write(1));
        Pass(NbdLimits.LongPauseNanos * 2);
        _old.Type(Write(1));
        Pass(NbdLimits.OrphanNanos);
        Assert.Equal((1, 0), (_first.Image.Submitted, _second.Image.Submitted));
        _old.Progress = null;
        Pass(NbdLimits.LookNanos * 2);
        Assert.Equal(1, _second.Image.Submitted);
    }

    /// <summary>Shows a known limit.</summary>
    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public void A_live_client_that_is_congested_holds_up_others(bool isTcp, int early)
    {
        Congest(_first, _old);
        _old.Progress = isTcp ? Backlog : null;
        _next.Type(Discard);
        Pass(NbdLimits.LongPauseNanos);
        _old.Progress = Backlog;
        _next.Type(Discard);
        Pass(NbdLimits.LookNanos);
        Assert.Equal(early, _second.Image.Submitted);
        _old.Progress = null;
        Release(_first);
        Pass(NbdLimits.LookNanos * 2);
        Assert.Equal(2, _second.Image.Submitted);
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
        _old.Progress = _next.Progress = Backlog;
        _next.Type(Discard);
        _second.Pump();
        _old.Type(Write(1));
        Pass(NbdLimits.OrphanNanos);
        Assert.Equal((1, 0), (_first.Image.Submitted, _second.Image.Submitted));
        _old.Progress = Backlog with { AcknowledgedBytes = 1001 };
        Pass(NbdLimits.OrphanNanos);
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
