using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Nbd;
using Xunit;

namespace Fastblock.Tests.Unit.Nbd;

/// <summary>Goal: writes of a dead client never follow the commands of the next client. A client that is alive delays
/// only commands for the blocks that it writes. Each of the two is served by its own core.</summary>
public sealed class SuccessorTests
{
    /// <summary>The old client writes each sector once, from the first. Those from this one on stay unread.</summary>
    private const int Unread = NbdLimits.MaxRequests, Writes = Unread + 200, Elsewhere = 10_000;
    private const long Moment = 10 * NbdLimits.TurnNanos;

    private readonly NbdBench _first, _second;
    private FakeStream _old;
    private readonly FakeStream _next;
    private FakeTcp? _tcp;

    public SuccessorTests()
    {
        NbdOrder order = new();
        (_first, _second) = (new NbdBench { Order = order }, new NbdBench { Order = order });
        (_old, _next) = (_first.Ready(), _second.Ready());
    }

    [Theory]
    [InlineData(false, NbdWire.CMD_TRIM)]
    [InlineData(false, NbdWire.CMD_READ)]
    [InlineData(true, NbdWire.CMD_WRITE_ZEROES)]
    [InlineData(true, NbdWire.CMD_BLOCK_STATUS)]
    public void A_command_waits_only_for_a_dead_client_s_write_to_its_own_blocks(bool isTcp, ushort type)
    {
        Congest(isTcp);
        Die();
        _next.Type([.. Command(type, Elsewhere), .. Command(type, Unread - 1)]);
        Pass(NbdLimits.LookNanos);
        Assert.Equal(1, _second.Image.Submitted);
        Release();
        Assert.Equal(2, _second.Image.Submitted);
        _first.AssertAtRest();
        _second.AssertAtRest();
    }

    [Theory]
    [InlineData(NbdWire.CMD_TRIM)]
    [InlineData(NbdWire.CMD_READ)]
    public void An_unread_write_is_refused_if_a_client_that_was_busy_before_has_used_its_blocks(ushort type)
    {
        _next.Type(Command(type, Elsewhere));
        Pass(Moment);
        Congest(isTcp: false);
        Die();
        _next.Type(Command(type, Unread + 1));
        Pass(Moment);
        Assert.Equal(2, _second.Image.Submitted);
        _next.HangUp(); // its commands still count
        Release();
        Assert.Equal([Unread + 1UL], Refused);
        Assert.Contains("writes to vol/demo are refused", Assert.Single(_first.Lines), StringComparison.Ordinal);
        Assert.Equal(Writes - 1, _first.Image.Submitted);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_live_client_that_is_congested_holds_up_nobody_and_loses_no_write(bool isTcp)
    {
        Congest(isTcp);
        Pass(NbdLimits.LongPauseNanos);
        _next.Type([.. Discard(Elsewhere), .. Discard(0), .. Discard(Unread)]);
        Pass(NbdLimits.LookNanos + Moment);
        Assert.Equal(3, _second.Image.Submitted);
        Release();
        Pass(NbdLimits.LookNanos);
        Assert.Equal((Writes, 0), (_first.Image.Submitted, Refused.Length));
    }

    /// <summary>Shows a known limit: the magic number has only four bytes to send ahead.</summary>
    [Fact]
    public void The_fifth_command_for_the_stuck_blocks_of_a_congested_TCP_client_waits_and_is_logged()
    {
        Congest(isTcp: true);
        _next.Type([.. Enumerable.Range(0, 6).SelectMany(Discard)]);
        Pass(NbdLimits.LongPauseNanos * 3);
        Assert.Equal((4, 4), (_second.Image.Submitted, _old.Sent.Count));
        Assert.Contains("vol/demo at byte 2048 waits", Assert.Single(_second.Lines), StringComparison.Ordinal);
        Release();
        Pass(NbdLimits.LookNanos * 2);
        Assert.Equal((6, 0), (_second.Image.Submitted, Refused.Length));
    }

    [Theory]
    [InlineData(true, Errno.None)]
    [InlineData(true, Errno.NoSpace)]
    [InlineData(false, Errno.None)]
    [InlineData(false, Errno.NoSpace)]
    internal void The_answer_whose_first_byte_was_a_probe_is_whole(bool structured, Errno status)
    {
        _old = _first.Ready(structured);
        BeginOverSlowLink();
        _old.Type(Write(0));
        _first.Image.Failure = status;
        Pass(Moment);
        Assert.Equal(NbdError.Of(status), new NbdReplies().Parse(_old.Sent).Errors[0]);
        Assert.Equal(structured ? 0x66 : 0x67, _old.Sent[0]); // without a probe, both would get a simple reply
    }

    [Fact]
    public void A_write_that_comes_over_a_slow_link_after_a_new_client_s_is_dropped_if_its_host_resets()
    {
        BeginOverSlowLink();
        (_tcp!.IsDead, _tcp.HasUnsent) = (true, true);
        _old.Type(Write(0));
        Pass(Moment);
        Assert.Equal((true, 0), (_old.IsClosed, _first.Image.Submitted));
        _first.AssertAtRest();
    }

    [Fact]
    public void An_empty_socket_does_not_show_that_a_congested_client_is_there()
    {
        Congest(isTcp: true, writes: Unread + 1);
        (_tcp!.HasUnsent, _tcp.IsMute) = (true, true);
        _next.Type(Discard(Unread));
        Pass(Moment);
        Release();
        Assert.Equal(Unread, _first.Image.Submitted);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(Unread + 1, false)]
    [InlineData(Unread + 1, true)]
    public void The_writes_of_a_crashed_host_do_not_follow_those_of_its_successor(int writes, bool wasActive)
    {
        _tcp = new FakeTcp(_old);
        _next.Type(wasActive ? Discard(Elsewhere) : []);
        Pass(Moment);
        _old.Type(Write(Elsewhere)); // its proof ends the first doubt
        Pass(Moment);
        _first.Image.IsStuck = true;
        _old.Type([.. Enumerable.Range(0, writes).SelectMany(Write)]);
        Pass(Moment);
        (_tcp.IsMute, int before) = (true, _second.Image.Submitted);
        int submitted = _first.Image.Submitted;
        _next.Type([.. Discard(Unread), .. Discard(0)]);
        Pass(Moment);
        Assert.Equal(before + 1, _second.Image.Submitted);
        _tcp.IsUnreachable = true;
        Pass(Moment);
        Release();
        Assert.Equal((true, submitted, before + 2), (_old.IsClosed, _first.Image.Submitted, _second.Image.Submitted));
    }

    [Fact]
    public void An_acknowledgement_from_before_a_new_client_began_ends_no_doubt()
    {
        BeginOverSlowLink();
        _old.Type(Write(Elsewhere));
        Pass(Moment);
        (_tcp!.IsDead, _tcp.HasUnsent) = (true, true);
        _second.Ready().Type(Discard(1));
        Pass(Moment);
        _old.Type(Write(1));
        Pass(Moment);
        Assert.Equal((true, 1), (_old.IsClosed, _first.Image.Submitted));
    }

    [Fact]
    public void A_host_that_vanishes_within_a_write_is_disconnected_when_another_client_needs_the_blocks()
    {
        _tcp = new FakeTcp(_old) { IsMute = true };
        _old.Type(Write(0).AsSpan(..^1));
        Pass(Moment);
        _next.Type(Discard(0));
        Pass(Moment);
        Assert.Equal((false, 0), (_old.IsClosed, _second.Image.Submitted));
        _tcp.IsUnreachable = true;
        Pass(Moment);
        Assert.Equal((true, 1), (_old.IsClosed, _second.Image.Submitted));
        Assert.Contains("its host does not answer", Assert.Single(_first.Lines), StringComparison.Ordinal);
        _first.AssertAtRest();
    }

    [Fact]
    public void A_client_that_reads_no_answers_is_there_once_its_host_answers_a_probe_of_its_window()
    {
        BeginOverSlowLink();
        _tcp!.IsFull = true;
        _old.Type(Write(0));
        Pass(Moment);
        Assert.Equal(0, _first.Image.Submitted);
        _tcp.AnswerWindowProbe();
        Pass(Moment);
        Assert.Equal(1, _first.Image.Submitted);
    }

    [Fact]
    public void A_host_that_crashes_with_a_closed_window_does_not_pass_as_alive()
    {
        Congest(isTcp: true);
        _tcp!.IsFull = true;
        _tcp.AnswerWindowProbe();
        Pass(Moment);
        _next.Type([.. Discard(Unread), .. Discard(0)]);
        Pass(Moment);
        Assert.Equal(1, _second.Image.Submitted);
        Release();
        Assert.Equal((Unread, 2), (_first.Image.Submitted, _second.Image.Submitted));
    }

    [Fact]
    public void A_write_that_no_other_connection_waits_for_outlasts_an_outage()
    {
        BeginOverSlowLink();
        (_tcp!.IsMute, _tcp.IsUnreachable) = (true, true);
        _old.Type(Write(0));
        Pass(Moment);
        Assert.Equal((false, 0), (_old.IsClosed, _first.Image.Submitted));
        (_tcp.IsMute, _tcp.IsUnreachable) = (false, false);
        Pass(Moment);
        Assert.Equal((false, 1), (_old.IsClosed, _first.Image.Submitted));
    }

    [Fact]
    public void A_client_s_idle_time_does_not_count_as_a_pause()
    {
        _old.Type(Write(Elsewhere));
        Pass(NbdLimits.LongPauseNanos + Moment);
        BeginOverSlowLink();
        _old.Type(Write(0));
        Pass(Moment);
        Assert.Equal(2, _first.Image.Submitted);
    }

    [Fact]
    public void Later_commands_for_its_blocks_do_not_starve_a_write_whose_proof_is_slow()
    {
        BeginOverSlowLink(roundTripNanos: Units.NanosPerSecond);
        _old.Type([.. Enumerable.Range(0, Writes).SelectMany(Write)]);
        for (int i = 0; i < 30; i++)
        {
            _next.Type(Discard(0));
            Pass(Units.NanosPerSecond / 10);
        }
        Assert.Equal(Writes, _first.Image.Submitted);
    }

    [Fact]
    public void The_core_that_must_send_a_probe_is_woken()
    {
        Congest(isTcp: true);
        Assert.False(_first.Reactor.RunOnce());
        _next.Type(Discard(0));
        _second.Pump();
        Assert.True(_first.Reactor.RunOnce());
    }

    [Theory]
    [InlineData(1, true, 0)]
    [InlineData(1, false, 1)]
    [InlineData(NbdLimits.RecentCommands + 1, true, 0)]
    [InlineData(NbdLimits.RecentCommands + 1, false, 1)]
    public void A_write_before_a_goodbye_is_done_if_it_is_read_at_once(int reads, bool saysGoodbye, int refused)
    {
        Read(reads, sector: 0);
        _old.Type([.. Write(0), .. saysGoodbye ? NbdBench.Command(NbdWire.CMD_DISC, 1, 0, 0) : []]);
        Die();
        Pass(Moment);
        Assert.Equal((1 - refused, refused), (_first.Image.Submitted, Refused.Length));
    }

    [Fact]
    public void A_core_that_stood_still_refuses_a_write_before_a_goodbye_after_a_new_client_s()
    {
        _old.Type([.. Write(0), .. NbdBench.Command(NbdWire.CMD_DISC, 1, 0, 0)]);
        Die();
        Read(1, sector: 0);
        Pass(Moment);
        Assert.Equal([0UL], Refused);
    }

    [Fact]
    public void All_unread_writes_of_a_dead_client_are_refused_once_later_commands_are_forgotten()
    {
        Congest(isTcp: false);
        Die();
        Read(NbdLimits.RecentCommands + 1, Elsewhere);
        Release();
        Assert.Equal(Writes - Unread, Refused.Length);
    }

    [Fact]
    public void A_client_that_gives_up_a_long_wait_writes_nothing()
    {
        Congest(isTcp: false);
        Die();
        _next.Type(Write(0));
        Pass(NbdLimits.LongPauseNanos + (3 * NbdLimits.LookNanos));
        _next.IsPeerGone = true;
        Release();
        Assert.Equal((true, 0), (_next.IsClosed, _second.Image.Submitted));
        _second.AssertAtRest();
    }

    /// <summary>Shows a known limit. Behind a proxy, or after a crash of its host, the client
    /// seems to be there in the same way.</summary>
    [Fact]
    public void A_write_that_the_network_has_delayed_lands_after_that_of_a_connected_client()
    {
        Read(1, Elsewhere);
        _tcp = new FakeTcp(_old) { IsDead = true, HasUnsent = true };
        _next.Type(Write(0));
        Pass(Moment);
        _old.Type(Write(0));
        Pass(Moment);
        Assert.Equal((1, 2), (_first.Image.Submitted, _second.Image.Submitted));
    }

    private ulong[] Refused =>
        [.. new NbdReplies().Parse(_old.Sent).Errors.Where(one => one.Value != 0).Select(one => one.Key)];

    private static byte[] Command(ushort type, int sector) =>
        NbdBench.Command(type, (ulong)sector, (ulong)sector * 512, 512);

    private static byte[] Discard(int sector) => Command(NbdWire.CMD_TRIM, sector);

    private static byte[] Write(int sector) => [.. Command(NbdWire.CMD_WRITE, sector), .. new byte[512]];

    /// <summary>Lets the next client read, while the old one's core stands still.</summary>
    private void Read(int times, int sector)
    {
        _next.Type([.. Enumerable.Repeat(sector, times).SelectMany(one => Command(NbdWire.CMD_READ, one))]);
        _second.Pump();
        Assert.Equal(times, _second.Image.Submitted);
    }

    /// <summary>The next client begins with sector 0, while the old one is idle on TCP.</summary>
    private void BeginOverSlowLink(long roundTripNanos = 0)
    {
        _tcp = new FakeTcp(_old, roundTripNanos);
        _next.Type(Discard(0));
        Pass(Moment);
    }

    private void Congest(bool isTcp, int writes = Writes)
    {
        _tcp = isTcp ? new FakeTcp(_old) : null;
        _first.Image.IsStuck = true;
        _old.Type([.. Enumerable.Range(0, writes).SelectMany(Write)]);
        Pass(Moment);
        Assert.Equal(NbdLimits.MaxRequests, _first.Image.Pending);
    }

    private void Die()
    {
        if (_tcp is null) { _old.IsPeerGone = true; } else { _tcp.IsDead = true; }
        _old.EndInput();
    }

    private void Release()
    {
        _first.Image.IsStuck = false;
        _first.Image.Kick();
        Pass(Moment);
    }

    /// <summary>Runs both cores for at least so long, with equal clocks.</summary>
    private void Pass(long nanos)
    {
        long now = long.Max(_first.Clock.NowNanos, _second.Clock.NowNanos);
        for (long end = now + nanos; now <= end; now += Units.NanosPerMilli)
        {
            _first.Clock.NowNanos = _second.Clock.NowNanos = now;
            _tcp?.Pump(now);
            _first.Pump(1);
            _second.Pump(1);
        }
    }
}
