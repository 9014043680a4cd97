using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Nbd;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Client;
using Fastblock.Tests.Unit.Limits;
using Xunit;
using static Fastblock.Roles.Nbd.NbdError;
using static Fastblock.Roles.Nbd.NbdWire;

namespace Fastblock.Tests.Unit.Nbd;

/// <summary>Goal: `nbd --all` lets one connection write to a free image, and leaves nothing open.</summary>
public sealed class NbdAllTests
{
    private readonly AllBench _bench = new();

    private FakeCluster Cluster => _bench.Cluster;

    [Theory]
    [InlineData(1, EPERM)]
    [InlineData(2, None)]
    public void Two_connections_write_together_only_if_that_is_allowed(int allowed, uint error)
    {
        AllBench bench = new(allowed);
        FakeStream a = bench.Open(), b = bench.Open();
        Assert.Equal(allowed > 1, (a.Sent[^22] & (FLAG_CAN_MULTI_CONN >> 8)) != 0);
        Assert.False(bench.Cluster.IsOwnerAlive);
        AllBench.Begin(a, CMD_WRITE, fill: 7);
        bench.Pump(1);
        bench.Cluster.IsOwnerAlive = false; // the monitors would grant the image to this server again
        Assert.Equal(error, bench.Run(b, CMD_WRITE, fill: 8));
        Assert.Equal(None, bench.Run(b, CMD_READ));
        Assert.Equal((error == None ? 8 : 7, 1UL), (bench.Cluster.Data[0], bench.Cluster.LastGeneration));
        bench.Stop();
    }

    [Fact]
    public void The_image_is_free_when_the_socket_of_its_writer_closes_and_a_refusal_lasts()
    {
        FakeStream writer = _bench.Open(), refused = _bench.Open(), idle = _bench.Open();
        Assert.Equal(None, _bench.Run(writer, CMD_WRITE));
        Assert.Equal(EPERM, _bench.Run(refused, CMD_TRIM));
        AllBench.Begin(writer, CMD_DISC);
        for (int i = 0; i < 100 && !writer.IsClosed; i++) { _bench.Pump(1); }
        Assert.Equal((true, 1, true), (writer.IsClosed, Cluster.Releases, Cluster.WereAllClosed));
        Assert.Equal(EPERM, _bench.Run(refused, CMD_WRITE));
        Assert.Equal(EPERM, _bench.Run(idle, CMD_WRITE));
        Assert.Equal(None, _bench.Run(_bench.Open(), CMD_WRITE));
        _bench.Stop();
    }

    [Fact]
    public void A_handshake_beside_a_writer_gets_a_read_only_export_with_its_contexts()
    {
        Assert.Equal(None, _bench.Run(_bench.Open(), CMD_WRITE));
        FakeStream reader = _bench.Connect();
        _bench.Ask(reader, OPT_SET_META_CONTEXT, NbdBench.Context("vol/demo", "base:allocation"));
        _bench.Ask(reader, OPT_GO, NbdBench.GoData("vol/demo"));
        Assert.Empty(reader.Sent);
        _bench.Skip(NbdLimits.WriterNanos);
        Assert.NotEqual(0, reader.Sent[^21] & FLAG_READ_ONLY);
        Assert.Equal((None, EPERM), (_bench.Run(reader, CMD_BLOCK_STATUS), _bench.Run(reader, CMD_WRITE)));
        _bench.Stop();
    }

    [Fact]
    public void A_handshake_that_has_waited_for_the_writer_knows_the_image_as_that_one_left_it()
    {
        FakeStream writer = _bench.Open(), next = _bench.Connect();
        Assert.Equal(None, _bench.Run(writer, CMD_WRITE));
        _bench.Change(image => image with { Owned = true, OwnerGeneration = Cluster.LastGeneration });
        _bench.Ask(next, OPT_GO, NbdBench.GoData("vol/demo"));
        Assert.Empty(next.Sent);
        writer.HangUp();
        _bench.Change(image => image with { Owned = false });
        _bench.Pump();
        Assert.Equal((None, None), (_bench.Run(next, CMD_READ), _bench.Run(next, CMD_WRITE)));
        _bench.Stop();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_delayed_first_write_does_not_follow_those_of_another_server(bool wasOwnerBefore)
    {
        _bench.Change(image => image with { Owned = wasOwnerBefore, OwnerGeneration = wasOwnerBefore ? 5UL : 4 });
        FakeStream late = _bench.Open();
        Cluster.LastGeneration = 5;
        _bench.Change(image => image with { Owned = false, OwnerGeneration = 5 });
        Assert.Equal((EPERM, 0), (_bench.Run(late, CMD_WRITE), Cluster.Data[0]));
        _bench.Stop();
    }

    [Theory]
    [InlineData("nothing", None)]
    [InlineData("a writer since", EPERM)]
    [InlineData("a writer then", EPERM)]
    [InlineData("a cut", EPERM)]
    public void A_connection_does_not_write_on_outdated_reads(string cause, uint error)
    {
        _bench.Change(image => image with { Owned = cause == "a writer then" });
        FakeStream writing = _bench.Open();
        Assert.Equal(None, _bench.Run(writing, CMD_READ));
        Cluster.LastGeneration = 5;
        _bench.Change(image => cause == "a cut" ? image.CutTo(4096)
            : image with { Owned = false, OwnerGeneration = cause == "a writer since" ? 5UL : 0 });
        Assert.Equal(error, _bench.Run(writing, CMD_WRITE));
        Assert.Equal(error == None, Cluster.IsOwnerAlive);
        _bench.Stop();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Contexts_hold_also_after_a_look_at_another_export(bool looks)
    {
        AddSnapshots("a");
        FakeStream stream = _bench.Connect();
        _bench.Ask(stream, OPT_SET_META_CONTEXT, NbdBench.Context("vol/demo", "base:allocation"));
        if (looks) { _bench.Ask(stream, OPT_INFO, NbdBench.GoData("vol/demo@a")); }
        _bench.Ask(stream, OPT_GO, NbdBench.GoData("vol/demo"));
        Assert.Equal(None, _bench.Run(stream, CMD_BLOCK_STATUS));
        _bench.Stop();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_GO_gets_the_answer_of_the_INFO_right_before_it(bool isNext)
    {
        FakeStream stream = _bench.Connect();
        _bench.Ask(stream, OPT_INFO, NbdBench.GoData("vol/demo"));
        byte[] sizeAndFlags = [.. stream.Sent[^30..^20]];
        _bench.Change(image => image with { Name = "renamed", SizeBytes = 2 * image.SizeBytes });
        if (!isNext) { _bench.Ask(stream, OPT_GO, NbdBench.GoData("vol/none")); }
        Assert.Equal(isNext ? REP_ACK : REP_ERR_UNKNOWN, _bench.Ask(stream, OPT_GO, NbdBench.GoData("vol/demo")).Last);
        Assert.Equal(isNext, sizeAndFlags.SequenceEqual(stream.Sent[^30..^20]));
        _bench.Stop();
    }

    [Fact]
    public void The_snapshot_of_a_bitmap_is_open_as_long_as_its_connection()
    {
        AddSnapshots("a", "b");
        FakeStream stream = _bench.Connect();
        _bench.Ask(stream, OPT_SET_META_CONTEXT, NbdBench.Context("vol/demo@b", "qemu:dirty-bitmap:a"));
        _bench.Ask(stream, OPT_GO, NbdBench.GoData("vol/demo@b"));
        Assert.Equal(2, Cluster.Readers);
        _bench.Stop();
        Assert.Equal(0, Cluster.Readers);
    }

    [Fact]
    public void An_attachment_that_comes_while_the_image_is_taken_wins()
    {
        FakeStream stream = _bench.Open();
        Cluster.Down.UnionWith([0, 1, 2]);
        AllBench.Begin(stream, CMD_WRITE);
        _bench.Pump();
        AttachmentRecord host = new() { Host = "h", Number = 1, Mode = AttachMode.ReadOnly };
        _bench.Change(image => image with { Attachments = image.Attachments.With(host) });
        Cluster.Down.Clear();
        _bench.Pump(2000);
        Assert.Equal(EPERM, new NbdReplies().Parse(stream.Sent).Errors[1]);
        Assert.Equal(1, Cluster.Releases);
        _bench.Stop();
    }

    [Fact]
    public void A_fenced_connection_never_writes_again_but_another_may()
    {
        FakeStream fenced = _bench.Open();
        Assert.Equal(None, _bench.Run(fenced, CMD_WRITE));
        (Cluster.LastGeneration, Cluster.IsOwnerAlive) = (5, false);
        _bench.Change(image => image with { OwnerGeneration = 5 });
        Assert.Equal(ESHUTDOWN, _bench.Run(fenced, CMD_WRITE));
        Assert.Equal(None, _bench.Run(_bench.Open(), CMD_WRITE));
        _bench.Stop();
    }

    [Fact]
    public void Writes_that_wait_leave_buffers_for_other_exports_and_do_not_hold_up_a_stop()
    {
        _bench.Change(image => image with { Id = new ImageId(2), Name = "other" });
        FakeStream stuck = _bench.Open();
        Cluster.Script = (_, op, _) => op == DataOp.Write ? FakeCluster.NoAnswer : null;
        for (int i = 0; i < NbdLimits.MaxRequests; i++) { AllBench.Begin(stuck, CMD_WRITE); }
        _bench.Pump();
        Assert.InRange(_bench.Images.Outstanding, 32, 64); // the pool has 128 of that size, and 170 in all
        (Cluster.Script, Cluster.IsOwnerAlive) = (null, false);
        Assert.Equal(None, _bench.Run(_bench.Open("vol/other"), CMD_WRITE));
        _bench.Stop();
        Assert.Equal(2, Cluster.Releases);
    }

    [Fact]
    public void A_write_whose_client_has_left_during_a_long_wait_for_the_image_is_dropped()
    {
        FakeStream stream = _bench.Open();
        Cluster.Down.UnionWith([0, 1, 2]);
        AllBench.Begin(stream, CMD_WRITE, fill: 9);
        _bench.Pump(1000);
        stream.HangUp();
        Cluster.Down.Clear();
        _bench.Pump(2000);
        Assert.Equal((0, 1, true), (Cluster.Data[0], Cluster.Releases, Cluster.WereAllClosed));
        _bench.Stop();
    }

    [Fact]
    public void Wrong_names_are_refused_and_the_handshake_goes_on()
    {
        FakeStream stream = _bench.Connect();
        foreach (string name in (string[])["", "vol", "/vol/demo", "vol/demo/", "vol/demo@", "vol/demo@a@b", "@",
            "vol/demo\n", "vol/demo\0", "vol/../demo", "vol/d\u00e9mo", "vol/no", "vol/demo@no", new('x', 4096)])
        {
            Assert.Equal(REP_ERR_UNKNOWN, _bench.Ask(stream, OPT_GO, NbdBench.GoData(name)).Last);
        }
        NbdBench.Option(stream, OPT_EXPORT_NAME, "vol/demo"u8);
        _bench.Pump();
        Assert.Equal(None, _bench.Run(stream, CMD_READ));
        _bench.Stop();
    }

    [Fact]
    public void An_export_has_the_bitmaps_of_sound_snapshots_up_to_itself()
    {
        AddSnapshots("unsafe", "a", "b", "c");
        const string A = "qemu:dirty-bitmap:a", B = "qemu:dirty-bitmap:b", C = "qemu:dirty-bitmap:c";
        FakeStream stream = _bench.Connect();
        Assert.Equal("vol/demo vol/demo@a vol/demo@b vol/demo@c vol/demo@unsafe",
            _bench.Ask(stream, OPT_LIST, []).Names);
        Assert.Equal($"base:allocation {A} {B}",
            _bench.Ask(stream, OPT_LIST_META_CONTEXT, NbdBench.Context("vol/demo@b")).Names);
        Assert.Equal(B, _bench.Ask(stream, OPT_SET_META_CONTEXT, NbdBench.Context("vol/demo", C, B)).Names);
        Assert.Equal(REP_ACK, _bench.Ask(stream, OPT_GO, NbdBench.GoData("vol/demo@c")).Last);
        Assert.Equal(EINVAL, _bench.Run(stream, CMD_BLOCK_STATUS)); // the context was set for another export
        Assert.Equal(EPERM, _bench.Run(stream, CMD_WRITE));
        Assert.Equal(1, _bench.Images.Count);
        _bench.Stop();
    }

    [Fact]
    public void A_client_may_leave_at_any_moment()
    {
        AddSnapshots("a");
        for (int millis = 0; millis < 25; millis++)
        {
            FakeStream stream = _bench.Connect();
            NbdBench.Option(stream, OPT_SET_META_CONTEXT, NbdBench.Context("vol/demo", "qemu:dirty-bitmap:a"));
            NbdBench.Option(stream, OPT_GO, NbdBench.GoData("vol/demo"));
            AllBench.Begin(stream, CMD_WRITE);
            _bench.Pump(millis);
            stream.HangUp();
            _bench.Pump();
            Assert.Equal((0, false), (_bench.Images.Count, Cluster.IsOwnerAlive));
        }
        Assert.NotEqual(0, Cluster.Releases);
        _bench.Stop();
    }

    [Fact]
    public void A_list_that_is_too_long_is_refused_not_cut()
    {
        AddSnapshots([.. Enumerable.Range(0, 100).Select(i => $"s{i}")]);
        for (ulong id = 2; id <= NbdLimits.MaxListed / 100; id++)
        {
            _bench.Change(image => image with { Id = new ImageId(id), Name = $"i{id}" });
        }
        Assert.Equal((REP_ERR_POLICY, ""), _bench.Ask(_bench.Connect(), OPT_LIST, []));
    }

    [Theory]
    [InlineData("never", None)]
    [InlineData("before the grant", EPERM)]
    [InlineData("after the timeout", EPERM)]
    public void A_first_write_that_has_timed_out_can_be_repeated_unless_another_client_wrote(string when, uint error)
    {
        _bench.Change(image => image with { OwnerGeneration = 4, ClosedGeneration = 4 });
        FakeStream stream = _bench.Open();
        Assert.Equal(None, _bench.Run(stream, CMD_READ));
        Cluster.LastGeneration = 5;
        Cluster.Script = (_, _, _) => DataStatus.Again;
        AllBench.Begin(stream, CMD_WRITE);
        _bench.Pump();
        ulong closed = when == "before the grant" ? 5UL : 4;
        _bench.Change(image => image with { Owned = true, OwnerGeneration = 6, ClosedGeneration = closed });
        _bench.Skip(60 * Units.NanosPerSecond);
        Cluster.Script = null;
        _bench.Pump(500);
        Assert.Equal((EIO, false), (new NbdReplies().Parse(stream.Sent).Errors[1], Cluster.IsOwnerAlive));
        if (when == "after the timeout") { Cluster.LastGeneration++; }
        _bench.Change(image =>
            image with { Owned = false, OwnerGeneration = Cluster.LastGeneration, ClosedGeneration = 0 });
        Assert.Equal(error, _bench.Run(stream, CMD_WRITE, fill: 9));
        Assert.Equal(error == None ? 9 : 0, Cluster.Data[0]);
        _bench.Stop();
    }

    [Fact]
    public void A_new_connection_pays_for_the_writes_of_the_last()
    {
        _bench.Change(image => image with { Limits = ThrottleTests.Of((LimitKind.WriteBytes, 1)) });
        FakeStream first = _bench.Open();
        Assert.Equal(None, _bench.Run(first, CMD_WRITE, fill: 1));
        AllBench.Begin(first, CMD_DISC);
        _bench.Pump();
        AllBench.Begin(_bench.Open(), CMD_WRITE, fill: 2);
        _bench.Pump();
        Assert.Equal((1, 1L), (Cluster.Data[0], _bench.Images.Outstanding));
        _bench.Stop();
    }

    private void AddSnapshots(params string[] names)
    {
        Cluster.Snapshots.AddRange(names.Select((name, i) =>
            new SnapshotRecord { Image = 1, Id = (ulong)i + 1, Name = name, SizeBytes = Units.MiB }));
        ulong[] ids = [.. Cluster.Snapshots.Select(one => one.Id)];
        _bench.Change(image =>
            image with { Snapshots = new ImageSnapshots { Stamp = ids[^1], Taken = ids[^1], Live = ids } });
    }
}
