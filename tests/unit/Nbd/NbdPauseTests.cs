using System;
using Fastblock.Native.Base;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Nbd;
using Xunit;

namespace Fastblock.Tests.Unit.Nbd;

/// <summary>Connections that had to wait: for I/O of others, for budget, for a client
/// that may have gone meanwhile.</summary>
public sealed class NbdPauseTests
{
    /// <summary>A client that waited too long has sent the same again elsewhere, and newer data behind it.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void What_was_unread_for_long_is_done_only_if_the_client_is_still_there(bool hasGone)
    {
        NbdBench bench = new();
        FakeStream stream = bench.Ready();
        bench.Image.IsStuck = true;
        for (ulong cookie = 1; cookie <= NbdLimits.MaxRequests + 1; cookie++)
        {
            stream.Type(NbdBench.Command(NbdWire.CMD_WRITE, cookie, 4096 * cookie, 512));
            stream.Type(new byte[512]);
        }
        bench.Pump(50);
        Assert.Equal(NbdLimits.MaxRequests, bench.Image.Pending);
        bench.Clock.NowNanos += 30 * Units.NanosPerSecond;
        stream.IsPeerGone = hasGone;
        bench.Image.IsStuck = false;
        bench.Image.Kick();
        bench.Pump(50);
        Assert.Equal(NbdLimits.MaxRequests, new NbdReplies().Parse(stream.Sent).Errors.Count);
        Assert.Equal(NbdLimits.MaxRequests, bench.Image.Submitted);
        bench.Clock.NowNanos += NbdLimits.LookNanos;
        bench.Pump(50);
        Assert.Equal(hasGone, stream.IsClosed);
        Assert.Equal(NbdLimits.MaxRequests + (hasGone ? 0 : 1), bench.Image.Submitted);
        bench.AssertAtRest();
    }

    [Fact]
    public void Whatever_the_budget_is_spent_on_there_are_buffers_for_it()
    {
        (int Bytes, int Count)[] classes = FrontEndBuffers.Classes;
        for (int i = 1; i < classes.Length; i++)
        {
            Assert.True((long)classes[i].Count * classes[i - 1].Bytes >= FrontEndBuffers.BudgetBytes,
                $"{classes[i].Bytes}");
        }
        Assert.Equal(NbdLimits.PieceBytes, classes[^1].Bytes);
    }

    /// <summary>They hold what is theirs, and what was for all.</summary>
    [Theory]
    [InlineData(4, true, 4 << 20)]
    [InlineData(4, false, 4 << 20)]
    [InlineData(20, true, 65536)]
    public void Clients_that_do_not_read_their_answers_stop_nobody_else(int count, bool structured, int length)
    {
        NbdBench bench = new(seat: new WriterSeat(2));
        Array.Fill(bench.Image.Mapped, true);
        FakeStream[] deaf = new FakeStream[count];
        for (int i = 0; i < count; i++)
        {
            deaf[i] = bench.Ready(structured);
            deaf[i].IsStuck = true;
        }
        for (ulong cookie = 1; cookie <= 200; cookie++)
        {
            foreach (FakeStream stream in deaf)
            {
                stream.Type(NbdBench.Command(NbdWire.CMD_READ, cookie, 0, (uint)length));
            }
        }
        bench.Pump(100);
        Assert.InRange(bench.Budget.UnderWayBytes, 30 << 20, (48 << 20) + (count * NbdLimits.GuaranteedBytes));
        foreach (bool isStructured in (bool[])[true, false])
        {
            FakeStream other = bench.Ready(isStructured);
            other.Type(NbdBench.Command(NbdWire.CMD_READ, 1, 0, 1 << 20));
            other.Type(NbdBench.Command(NbdWire.CMD_WRITE, 2, 0, 3 << 20));
            other.Type(new byte[3 << 20]);
            other.Type(NbdBench.Command(NbdWire.CMD_READ, 3, 0, 6 << 20));
            bench.Pump(250);
            NbdReplies replies = new();
            replies.Expect(1, 0, 1 << 20);
            replies.Expect(3, 0, 6 << 20);
            _ = replies.Parse(other.Sent);
            Assert.Equal((0u, 0u, 0u), (replies.Errors[1], replies.Errors[2], replies.Errors[3]));
        }
        foreach (FakeStream stream in deaf)
        {
            stream.IsStuck = false;
            stream.HangUp();
        }
        bench.AssertAtRest();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void With_a_small_budget_all_other_connections_may_stall(bool structured)
    {
        NbdBench bench = new(budgetBytes: 4 << 20);
        new Random(1).NextBytes(bench.Image.Data);
        Array.Fill(bench.Image.Mapped, true);
        FakeStream[] deaf = new FakeStream[NbdLimits.MaxConnections - 1];
        for (int i = 0; i < deaf.Length; i++)
        {
            deaf[i] = bench.Ready();
            deaf[i].IsStuck = true;
            deaf[i].Type(NbdBench.Command(NbdWire.CMD_READ, 1, 0, 4 << 20));
        }
        bench.Pump(100);
        Assert.InRange(bench.Budget.UnderWayBytes, 4 << 20, 20 << 20);
        FakeStream other = bench.Ready(structured);
        other.Type(NbdBench.Command(NbdWire.CMD_READ, 1, 512, 1 << 20));
        other.Type(NbdBench.Command(NbdWire.CMD_WRITE, 2, 8 << 20, 1 << 20));
        other.Type(new byte[1 << 20]);
        other.Type(NbdBench.Command(NbdWire.CMD_READ, 3, 0, 2 << 20));
        bench.Pump(1000);
        NbdReplies replies = new();
        replies.Expect(1, 512, 1 << 20);
        replies.Expect(3, 0, 2 << 20);
        _ = replies.Parse(other.Sent);
        Assert.Equal((0u, 0u, 0u), (replies.Errors[1], replies.Errors[2], replies.Errors[3]));
        Assert.True(replies.Data(1).AsSpan().SequenceEqual(bench.Image.Data.AsSpan(512, 1 << 20)));
        foreach (FakeStream stream in deaf)
        {
            stream.IsStuck = false;
            stream.HangUp();
        }
        bench.AssertAtRest();
    }

    /// <summary>Its answer has one head, so the next answer has to wait for the end of it.</summary>
    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, NbdWire.CMD_FLAG_DF)]
    public void A_read_in_one_answer_that_others_leave_no_room_for_is_sent_piece_by_piece(bool structured, ushort flags)
    {
        const int Offset = 4096 + 512, Length = 20 << 20;
        NbdBench bench = new(budgetBytes: 32 << 20);
        new Random(1).NextBytes(bench.Image.Data);
        Array.Fill(bench.Image.Mapped, true);
        FakeStream first = bench.Ready(structured: false), second = bench.Ready(structured);
        first.IsStuck = true;
        first.Type(NbdBench.Command(NbdWire.CMD_READ, 1, 0, Length));
        bench.Pump(20);
        second.Type(NbdBench.Command(NbdWire.CMD_READ, 2, Offset, Length, flags));
        second.Type(NbdBench.Command(NbdWire.CMD_READ, 3, 0, 4096));
        bench.Pump(1000);
        NbdReplies replies = new();
        replies.Expect(2, Offset, Length);
        replies.Expect(3, 0, 4096);
        Assert.Equal([2UL, 3UL], replies.Parse(second.Sent).Order);
        Assert.Equal((0u, 0u), (replies.Errors[2], replies.Errors[3]));
        Assert.True(replies.Data(2).AsSpan().SequenceEqual(bench.Image.Data.AsSpan(Offset, Length)));
        first.IsStuck = false;
        bench.AssertAtRest();
    }

    /// <summary>The head of the answer said that all is well.</summary>
    [Fact]
    public void An_error_in_the_middle_of_an_answer_ends_the_connection()
    {
        NbdBench bench = new(budgetBytes: 32 << 20);
        FakeStream first = bench.Ready(structured: false), second = bench.Ready(structured: false);
        bench.Image.IsStuck = true;
        first.Type(NbdBench.Command(NbdWire.CMD_READ, 1, 0, 20 << 20));
        bench.Pump(20);
        second.Type(NbdBench.Command(NbdWire.CMD_READ, 2, 0, 20 << 20));
        bench.Pump(20);
        Assert.Equal(2, bench.Image.Pending);
        bench.Image.IsStuck = false;
        bench.Image.Kick();
        for (int i = 0; i < 100 && second.Sent.Count <= NbdLimits.PieceBytes; i++) { bench.Pump(1); }
        int sent = second.Sent.Count;
        Assert.InRange(sent, NbdLimits.PieceBytes + 1, 19 << 20);
        bench.Image.Failure = Errno.Io;
        bench.Pump(20);
        Assert.True(second.IsClosed);
        Assert.Equal(0, (second.Sent.Count - 16) % NbdLimits.PieceBytes); // no second head
        bench.AssertAtRest();
    }

    [Fact]
    public void A_read_that_waited_while_the_image_shrank_is_refused_and_the_next_one_served()
    {
        NbdBench bench = new(budgetBytes: 32 << 20);
        FakeStream first = bench.Ready(structured: false), second = bench.Ready(structured: false);
        bench.Image.IsStuck = true;
        first.Type(NbdBench.Command(NbdWire.CMD_READ, 1, 0, 20 << 20));
        bench.Pump(20);
        second.Type(NbdBench.Command(NbdWire.CMD_READ, 1, 0, 4096)); // with one under way the next waits for budget
        second.Type(NbdBench.Command(NbdWire.CMD_READ, 2, 10 << 20, 20 << 20));
        second.Type(NbdBench.Command(NbdWire.CMD_READ, 3, 0, 4096));
        bench.Pump(20);
        bench.Image.SizeBytes = 24 << 20;
        bench.Image.IsStuck = false;
        bench.Image.Kick();
        bench.Pump();
        NbdReplies replies = new();
        replies.Expect(1, 0, 4096);
        replies.Expect(3, 0, 4096);
        _ = replies.Parse(second.Sent);
        Assert.Equal(NbdError.EINVAL, replies.Errors[2]);
        Assert.Equal(0u, replies.Errors[3]);
        bench.AssertAtRest();
    }

    [Fact]
    public void A_client_that_has_said_goodbye_is_waited_for_as_long_as_it_reads()
    {
        NbdBench bench = new();
        FakeStream stream = bench.Ready(structured: false);
        stream.IsStuck = true;
        stream.Type(NbdBench.Command(NbdWire.CMD_READ, 1, 0, 8 << 20));
        stream.Type(NbdBench.Command(NbdWire.CMD_DISC, 2, 0, 0));
        bench.Pump(20);
        for (int i = 0; i < 5; i++)
        {
            stream.ReadSome(1 << 20);
            bench.Clock.NowNanos += NbdLimits.FarewellNanos;
            bench.Pump(20);
            Assert.False(stream.IsClosed);
        }
        bench.Clock.NowNanos += NbdLimits.FarewellNanos;
        bench.Pump(20);
        Assert.True(stream.IsClosed);
        bench.AssertAtRest();
    }

    /// <summary>The first piece is short, so what the read took for four pieces is too little for a fifth.</summary>
    [Fact]
    public void A_paused_read_keeps_no_budget_from_others_and_gets_its_turn_behind_them()
    {
        const int Offset = NbdLimits.PieceBytes - 512;
        NbdBench bench = new(budgetBytes: 32 << 20);
        FakeStream first = bench.Ready(), second = bench.Ready(structured: false);
        bench.Image.IsStuck = true;
        first.Type(NbdBench.Command(NbdWire.CMD_READ, 1, Offset, 8 << 20));
        bench.Pump(20);
        second.Type(NbdBench.Command(NbdWire.CMD_READ, 2, 0, 32 << 20));
        bench.Pump(20);
        bench.Image.IsStuck = false;
        bench.Image.Kick();
        bench.Pump();
        NbdReplies replies = new();
        replies.Expect(1, Offset, 8 << 20);
        replies.Expect(2, 0, 32 << 20);
        Assert.Equal(0u, replies.Parse(first.Sent).Errors[1]);
        Assert.Equal(0u, replies.Parse(second.Sent).Errors[2]);
        bench.AssertAtRest();
    }
}
