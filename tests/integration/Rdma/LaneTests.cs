using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Rdma;
using Fastblock.Net.Transport.Tcp;
using Xunit;
using Peer = Fastblock.Tests.Integration.TransportRig.Peer;

namespace Fastblock.Tests.Integration.Rdma;

/// <summary>Goal: frames on a lane are what they are on TCP, whatever the device does. Method: real transports over
/// <see cref="FakeVerbs"/>, which also objects to every broken rule of the libraries.</summary>
[Collection("kernel")]
public sealed class LaneTests
{
    private const int Room = LaneLimits.MessageBytes - LaneHead.SizeBytes - FrameHeader.SizeBytes;

    [Theory]
    [InlineData(Protection.None, false)]
    [InlineData(Protection.Tags, true)]
    [InlineData(Protection.Encryption, true)]
    public void Frames_of_every_length_at_a_border_arrive(Protection protection, bool isLate)
    {
        using RdmaRig rig = new(protection: protection);
        rig.Verbs.IsLate = isLate;
        (Peer client, Peer server) = rig.PairOnLane();
        if (protection is not Protection.Encryption) { rig.PassDirect(client, server); }
        long direct = rig.Verbs.DirectBytes;
        int[] bodies = [0, 1, Room - 1, Room, Room + 1, 65536 - 33, 65536 - 32, 65536 - 31];
        int[] payloads = [0, 1, Room - 1, Room, Room + 1, LaneLimits.DirectBytes - 1, LaneLimits.DirectBytes,
            NetLimits.MaxPayloadBytes];
        foreach ((int body, int payload) in bodies.SelectMany(body => payloads.Select(payload => (body, payload))))
        {
            rig.Pass(client, server, body, payload);
            rig.Pass(server, client, body, payload);
        }
        rig.Pass(server, client, 3 << 20, 0);
        Assert.Equal(protection is not Protection.Encryption, rig.Verbs.DirectBytes > direct);
        Assert.Empty(rig.Lines);
        client.Connection.Close(Errno.ShutDown);
        rig.UntilAllIsFreed();
        Assert.Equal(Errno.ShutDown, server.Reason);
        Assert.Empty(rig.Lines);
    }

    [Theory]
    [InlineData(Protection.None)]
    [InlineData(Protection.Encryption)]
    public void Frames_keep_their_order_while_the_connection_moves(Protection protection)
    {
        using RdmaRig rig = new(protection: protection);
        rig.Verbs.IsLate = true;
        (Peer client, Peer server) = rig.Tcp.Pair();
        client.OnFrameAction = server.OnFrameAction = (Peer peer, in Frame frame) =>
            Assert.Equal(peer.Frames, BitConverter.ToInt32(frame.Body));
        int sent = 0, after = 0;
        rig.Until(() =>
        {
            sent++;
            foreach (Peer peer in (Peer[])[client, server])
            {
                Assert.Equal(Errno.None, peer.Connection.TrySend(FrameType.Raft, BitConverter.GetBytes(sent)));
            }
            return rig.Lanes == 1 && ++after > 20;
        });
        rig.Until(() => client.Frames == sent && server.Frames == sent);
        Assert.True(rig.Verbs.SharedBytes > 0);
    }

    [Fact]
    public void A_receiver_without_buffers_stops_its_sender_and_nobody_else()
    {
        using RdmaRig rig = new(sendSlots: 2);
        rig.Verbs.IsLate = true;
        (Peer client, Peer server) = rig.PairOnLane();
        (Peer other, Peer otherServer) = rig.PairOnLane();
        PooledBuffer part = rig.Buffers.TryRent(4096)!;
        List<PooledBuffer> all = [];
        while (rig.Buffers.TryRent(1) is { } buffer) { all.Add(buffer); }
        int sent = 0;
        PayloadPart block = new(part, 0, 4096);
        while (client.Connection.TrySend(FrameType.Raft, [1], [block]) is Errno.None) { sent++; }
        rig.Until(() => rig.Verbs.SharedBytes >= LaneLimits.OwnCredits * LaneLimits.MessageBytes);

        Assert.Equal(Errno.None, other.Connection.TrySend(FrameType.Raft, [2]));
        Assert.Equal(Errno.None, server.Connection.TrySend(FrameType.Raft, [3]));
        rig.Until(() => otherServer.Frames == 1 && client.Frames == 1);
        Assert.Equal(0, server.Frames);
        Assert.InRange(client.Connection.QueuedBytes, 7 << 20, NetLimits.MaxSendQueueBytes);

        all.ForEach(buffer => buffer.Release());
        rig.Until(() => server.Frames == sent && rig.Verbs.SharedBuffers == 128);
        part.Release();
    }

    [Fact]
    public void Clients_beyond_their_share_stay_on_TCP_until_there_is_room()
    {
        using RdmaRig rig = new(receiveSlots: 32);
        (Peer first, _) = rig.PairOnLane();
        _ = rig.PairOnLane();
        (Peer client, Peer server) = rig.Tcp.Pair();
        rig.Until(() => rig.Lines.Exists(line => line.Contains("fake0 has no capacity for a further")));
        rig.Pass(client, server, 10, 4096);
        (Peer osd, _) = rig.OsdsOnLane();
        osd.Connection.Close(Errno.ShutDown);
        first.Connection.Close(Errno.ShutDown);
        rig.Until(() => rig.Client.Counters.Connections(false, false) == 0 && rig.Lanes == 2);
        rig.Pass(client, server, 10, 4096);
    }

    [Theory]
    [InlineData("rdma_create_event_channel", "is the module rdma_ucm loaded?")]
    [InlineData("rdma_create_id", "no RDMA endpoint can be made")]
    [InlineData("rdma_bind_addr", "the address 127.0.0.1 cannot be used")]
    [InlineData("rdma_listen", "cannot listen")]
    [InlineData("rdma_resolve_addr", "the address 127.0.0.1 cannot be used")]
    [InlineData("rdma_resolve_route", "there is no route")]
    [InlineData("ibv_query_device", "fake0 refuses its limits")]
    [InlineData("ibv_alloc_pd", "fake0 refuses a completion queue")]
    [InlineData("ibv_create_comp_channel", "fake0 refuses a completion queue")]
    [InlineData("ibv_create_cq", "fake0 refuses a completion queue")]
    [InlineData("ibv_create_srq", "fake0 refuses a shared receive queue")]
    [InlineData("ibv_reg_mr", "LimitMEMLOCK")]
    [InlineData("post_srq_recv", "the card takes no request")]
    [InlineData("rdma_create_qp", "fake0 refuses a queue pair")]
    [InlineData("rdma_connect", "the RDMA connection cannot be made")]
    [InlineData("rdma_accept", "the RDMA connection cannot be made")]
    public void A_failed_attempt_costs_one_line_and_is_repeated(string function, string cause)
    {
        using RdmaRig rig = new();
        rig.Verbs.Failing = function;
        (Peer client, Peer server) = rig.Tcp.Pair();
        rig.Until(() => rig.Client.Counters.Failures >= 3);
        rig.Pass(client, server, 10, 65536);
        foreach (string side in (string[])["client: ", "server: "])
        {
            _ = Assert.Single(rig.Lines, line => line.Contains(side) && line.Contains("I/O goes over TCP")
                && line.Contains(cause));
        }
        Assert.Empty(rig.Waiting(rig.Server));
        rig.Verbs.Failing = null;
        rig.Until(() => rig.Lanes == 1);
        rig.Pass(client, server, 10, 65536);
        Assert.Contains(rig.Lines, line => line.Contains("RDMA works with osd.7 at 127.0.0.1 again"));
    }

    [Fact]
    public void A_request_that_fails_at_any_point_ends_the_connection_and_loses_no_buffer()
    {
        using RdmaRig rig = new();
        rig.Verbs.IsLate = true;
        for (int good = 0; good < 6; good++)
        {
            (Peer client, Peer server) = rig.PairOnLane();
            rig.PassDirect(client, server);
            rig.Verbs.FailsAfter = good;
            for (int i = 0; i < 4; i++) { _ = rig.Send(client, 100, 128 * 1024); }
            rig.Until(() => client.Closed == 1 && server.Closed == 1);
            rig.UntilAllIsFreed();
        }
        Assert.Contains(rig.Lines, line => line.Contains("the card reports: transport retry counter"));
    }

    [Fact]
    public void A_removed_device_is_let_go_and_used_again_when_it_is_back()
    {
        using RdmaRig rig = new();
        (Peer client, Peer server) = rig.PairOnLane();
        rig.PassDirect(client, server);
        rig.Verbs.RemoveDevice();
        rig.Until(() => client.Closed == 1 && server.Closed == 1);
        rig.UntilAllIsFreed();

        (client, server) = rig.Tcp.Pair();
        rig.Until(() => rig.Client.Counters.Failures >= 3);
        _ = Assert.Single(rig.Lines, line => line.Contains("client: I/O goes over TCP"));
        rig.Pass(client, server, 10, 65536);
        rig.Verbs.AddDevice();
        rig.Until(() => rig.Lanes == 1);
        rig.PassDirect(client, server);
    }

    [Fact]
    public void A_pool_that_cannot_be_registered_ends_one_connection_only()
    {
        using RdmaRig rig = new();
        (Peer client, Peer server) = rig.PairOnLane();
        rig.Verbs.LockedLimit = rig.Verbs.LockedBytes + (17 << 20); // for the sender's piece
        server.OnFrameAction = (Peer _, in Frame _) => { };
        rig.Until(() =>
        {
            if (client.Connection is { IsUp: true, QueuedBytes: 0 }) { _ = rig.Send(client, 10, 128 * 1024); }
            return client.Closed == 1 && server.Closed == 1;
        });
        Assert.Contains("LimitMEMLOCK", server.Detail);

        (client, server) = rig.Tcp.Pair();
        long failures = rig.Client.Counters.Failures;
        rig.Until(() => rig.Client.Counters.Failures > failures + 2);
        rig.Pass(client, server, 10, 128 * 1024);
        Assert.Equal(0, rig.Lanes);
    }

    [Fact]
    public void A_peer_that_takes_no_messages_loses_its_connection()
    {
        using RdmaRig rig = new(options: new TcpTransportOptions
        {
            PingIntervalNanos = 20 * Units.NanosPerMilli,
            DeadAfterNanos = 200 * Units.NanosPerMilli,
        });
        (Peer client, Peer server) = rig.PairOnLane();
        rig.Verbs.IsStalled = true;
        rig.Until(() => client.Closed == 1 && server.Closed == 1);
        Assert.Contains(rig.Lines, line => line.Contains("I/O goes over TCP"));
        rig.UntilAllIsFreed();
    }

    [Fact]
    public void Clients_that_take_no_messages_leave_slots_to_OSDs()
    {
        using RdmaRig rig = new(sendSlots: 16);
        List<Peer> ends = [.. Enumerable.Range(0, 6).Select(_ => rig.PairOnLane().Server)];
        (Peer osd, Peer server) = rig.OsdsOnLane();
        rig.Until(() => rig.Lanes == 6 && rig.Client.Counters.Connections(false, true) == 7);
        rig.Verbs.IsStalled = true;
        long before = rig.Server.Counters.CopiedBytes;
        ends.ForEach(end => rig.Send(end, 100_000, 0));
        rig.Until(() => rig.Server.Counters.CopiedBytes >= before + (15 * LaneLimits.MessageBytes));
        rig.Verbs.IsStalled = false; // what is posted stays, since nothing asks the fake to go on with it
        rig.Tcp.Rig.Reactor.RemovePoller(rig.Verbs);
        rig.Pass(server, osd, 100_000, 0);
    }

    [Fact]
    public void Attempts_beyond_a_limit_are_put_off()
    {
        using RdmaRig rig = new(maxUnsettled: 2);
        rig.Verbs.OnConnect = (_, _) => false;
        Peer[] clients = [rig.Tcp.Pair().Client, rig.Tcp.Pair().Client, rig.Tcp.Pair().Client];
        rig.Until(() => rig.Lines.Exists(line => line.Contains("too many attempts are under way")));
        Assert.Equal(2, rig.Server.Unsettled);
        Array.ForEach(clients, client => client.Connection.Close(Errno.ShutDown));
        rig.Until(() => rig.Server.Unsettled == 0 && rig.Client.Unsettled == 0);
    }

    /// <summary>The loop of production, in which only an event ends a wait.</summary>
    [Fact]
    public void An_idle_reactor_sleeps_and_a_message_wakes_it()
    {
        using RdmaRig rig = new(options: new TcpTransportOptions { PingIntervalNanos = 600 * Units.NanosPerSecond });
        (Peer client, Peer server) = rig.PairOnLane();
        Reactor reactor = rig.Tcp.Rig.Reactor;
        reactor.RemovePoller(rig.Verbs);
        reactor.Strategy = WaitStrategy.Sleep;
        rig.Verbs.IsLate = true;
        Iterations iterations = new();
        reactor.AddIterationHook(iterations);
        server.OnFrameAction = (Peer _, in Frame _) => reactor.RequestStop();
        reactor.Arm(new CallbackTimer(_ => reactor.RequestStop()), reactor.NowNanos + (60 * Units.NanosPerSecond));
        _ = rig.Send(client, 10, 0);
        using Timer card = new(_ => rig.Verbs.Poll(), null, 100, 100);
        reactor.Run();
        Assert.Equal(1, server.Frames);
        Assert.InRange(iterations.Count, 1, 50);
    }

    private sealed class Iterations : IIterationHook
    {
        public int Count { get; private set; }

        public void OnIterationEnd() => Count++;
    }
}
