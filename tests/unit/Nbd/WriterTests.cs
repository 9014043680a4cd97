using System;
using System.Buffers.Binary;
using System.Linq;
using Fastblock.Roles.Nbd;
using Xunit;
using static Fastblock.Roles.Nbd.NbdError;
using static Fastblock.Roles.Nbd.NbdWire;

namespace Fastblock.Tests.Unit.Nbd;

/// <summary>Goal: one connection writes at a time, and the next one begins only after its last write.</summary>
public sealed class WriterTests
{
    private readonly NbdBench _bench = new();

    [Theory]
    [InlineData(CMD_WRITE)]
    [InlineData(CMD_TRIM)]
    [InlineData(CMD_WRITE_ZEROES)]
    public void A_connection_never_writes_once_another_has_written_since_its_handshake(ushort type)
    {
        FakeStream late = _bench.Ready(), idle = _bench.Ready(), writer = _bench.Ready();
        Assert.Equal(None, Run(_bench, writer, CMD_WRITE));
        Assert.Equal(EPERM, Run(_bench, late, type));
        writer.HangUp();
        _bench.Pump();
        Assert.Equal((EPERM, EPERM), (Run(_bench, late, type), Run(_bench, idle, type)));
        Assert.Equal((None, None), (Run(_bench, late, CMD_READ), Run(_bench, late, CMD_FLUSH)));
        Assert.Equal(1, _bench.Image.Data[0]);
        Assert.Equal(2, _bench.Lines.Count(line => line.Contains("--writing-connections", StringComparison.Ordinal)));
        _bench.AssertAtRest();
    }

    [Fact]
    public void Readers_and_wrong_writes_keep_nobody_from_writing()
    {
        FakeStream probe = _bench.Ready(), early = _bench.Ready();
        probe.Type(NbdBench.Command(CMD_TRIM, 2, NbdBench.ImageBytes, 512));
        Assert.Equal((None, None), (Run(_bench, probe, CMD_READ), Run(_bench, probe, CMD_FLUSH)));
        Assert.Equal(0, FlagsOf(Ask(_bench)) & (FLAG_READ_ONLY | FLAG_CAN_MULTI_CONN));
        Assert.Equal(None, Run(_bench, early, CMD_WRITE));
        _bench.AssertAtRest();
    }

    [Fact]
    public void Beside_a_writer_a_handshake_waits_and_then_gets_a_read_only_export()
    {
        FakeStream writer = _bench.Ready();
        Assert.Equal(None, Run(_bench, writer, CMD_WRITE));
        FakeStream reader = Ask(_bench);
        Assert.Null(FlagsOf(reader));
        Skip(NbdLimits.WriterNanos);
        const int Expected = FLAG_READ_ONLY | FLAG_CAN_MULTI_CONN;
        Assert.Equal(Expected, FlagsOf(reader) & Expected);
        Assert.Equal(None, Run(_bench, writer, CMD_WRITE));
        writer.HangUp();
        _bench.Pump();
        Assert.Equal((None, EPERM), (Run(_bench, reader, CMD_READ), Run(_bench, reader, CMD_WRITE)));
        _bench.AssertAtRest();
    }

    [Theory]
    [InlineData("reset")]
    [InlineData("end of input")]
    [InlineData("goodbye")]
    public void A_handshake_on_another_core_waits_for_the_last_write_of_a_writer_that_has_left(string how)
    {
        NbdBench other = new(seat: _bench.Export.Seat);
        FakeStream old = _bench.Ready();
        _bench.Image.IsStuck = true;
        Begin(old, CMD_WRITE);
        _bench.Pump();
        if (how == "reset") { old.HangUp(); }
        else if (how == "end of input") { old.EndInput(); }
        else { Begin(old, CMD_DISC); }
        _bench.Pump();
        FakeStream next = Ask(other);
        other.Clock.NowNanos += 2 * NbdLimits.WriterNanos;
        other.Pump();
        Assert.Null(FlagsOf(next));
        _bench.AssertAtRest();
        other.Pump();
        Assert.Equal(0, FlagsOf(next) & FLAG_READ_ONLY);
        Assert.Equal(None, Run(other, next, CMD_WRITE));
        other.AssertAtRest();
    }

    [Fact]
    public void A_write_that_never_ends_leaves_the_next_client_a_read_only_export()
    {
        FakeStream old = _bench.Ready();
        _bench.Image.IsStuck = true;
        Begin(old, CMD_WRITE);
        old.EndInput();
        _bench.Pump();
        FakeStream next = Ask(_bench);
        Skip(NbdLimits.LeavingWriterNanos);
        Assert.Equal(FLAG_READ_ONLY, FlagsOf(next) & FLAG_READ_ONLY);
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_client_that_asks_many_times_waits_once_and_is_logged_once()
    {
        Assert.Equal(None, Run(_bench, _bench.Ready(), CMD_WRITE));
        FakeStream lister = _bench.Connect();
        lister.Type([0, 0, 0, 3]);
        for (int i = 0; i < 3; i++) { NbdBench.Option(lister, OPT_INFO, NbdBench.GoData("")); }
        NbdBench.Option(lister, OPT_ABORT, []);
        _bench.Pump();
        Skip(NbdLimits.WriterNanos);
        Assert.True(lister.IsClosed);
        Assert.Single(_bench.Lines, line => line.Contains("read-only", StringComparison.Ordinal));
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_stop_ends_a_handshake_that_waits()
    {
        Assert.Equal(None, Run(_bench, _bench.Ready(), CMD_WRITE));
        FakeStream waiting = Ask(_bench);
        _bench.StopAll();
        _bench.Pump();
        Assert.True(waiting.IsClosed);
        Assert.Null(FlagsOf(waiting));
        _bench.AssertAtRest();
    }

    [Fact]
    public void The_override_admits_so_many_writers_and_no_more()
    {
        NbdBench bench = new(seat: new WriterSeat(2));
        FakeStream first = bench.Ready(), third = bench.Ready();
        Assert.Equal(None, Run(bench, first, CMD_WRITE));
        FakeStream second = Ask(bench);
        Assert.Equal(FLAG_CAN_MULTI_CONN, FlagsOf(second) & (FLAG_READ_ONLY | FLAG_CAN_MULTI_CONN));
        Assert.Equal((None, EPERM), (Run(bench, second, CMD_WRITE), Run(bench, third, CMD_WRITE)));
        bench.AssertAtRest();
    }

    /// <summary>Connects, and asks for the export.</summary>
    private static FakeStream Ask(NbdBench bench)
    {
        FakeStream stream = bench.Connect();
        stream.Sent.Clear();
        stream.Type([0, 0, 0, 3, .. NbdBench.OptionBytes(OPT_EXPORT_NAME, [])]);
        bench.Pump();
        return stream;
    }

    /// <returns>The flags of the export; null = the handshake waits.</returns>
    private static int? FlagsOf(FakeStream asked) =>
        asked.Sent.Count == 0 ? null : BinaryPrimitives.ReadUInt16BigEndian(asked.Sent.ToArray().AsSpan(8));

    private static void Begin(FakeStream stream, ushort type) => AllBench.Begin(stream, type);

    private static uint Run(NbdBench bench, FakeStream stream, ushort type)
    {
        Begin(stream, type);
        bench.Pump();
        NbdReplies replies = new();
        if (type == CMD_READ) { replies.Expect(1, 0, 512); }
        return replies.Parse(stream.Sent).Errors[1];
    }

    private void Skip(long nanos)
    {
        _bench.Clock.NowNanos += nanos;
        _bench.Pump();
    }
}
