using System;
using System.Net;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Rdma;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Rdma;
using Xunit;
using Peer = Fastblock.Tests.Integration.TransportRig.Peer;

namespace Fastblock.Tests.Integration.Rdma;

/// <summary>Goal: the settings of both sides decide on a lane, and only the two ends of a connection get at it.
/// </summary>
[Collection("kernel")]
public sealed class LaneRuleTests
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void Where_one_side_has_it_off_nothing_is_tried_or_said(bool client, bool server)
    {
        using RdmaRig rig = new(client ? RdmaMode.Auto : RdmaMode.Off, server ? RdmaMode.Auto : RdmaMode.Off);
        (Peer from, Peer to) = rig.Tcp.Pair();
        rig.Pass(from, to, 10, 4096);
        rig.Pass(to, from, 10, 4096);
        Assert.Equal((2, 2), (rig.Tcp.Client.Counters.FramesSent, rig.Tcp.Server.Counters.FramesSent));
        Assert.Equal(1, rig.Server.Counters.Connections(true, false));
        Assert.Empty(rig.Lines);
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 1)]
    public void Where_one_side_requires_it_a_connection_is_up_only_with_its_lane(int client, int server)
    {
        using RdmaRig rig = new((RdmaMode)client, (RdmaMode)server, Protection.Tags, devices: "other,fake0");
        rig.Verbs.Failing = "ibv_reg_mr";
        Assert.Contains("RDMA is required: fake0 refuses", rig.Refused().Detail);
        Assert.StartsWith("vm1 at 127.0.0.1: the peer says: fake0 refuses", Assert.Single(rig.Waiting(rig.Server)));
        Assert.Contains(rig.Lines, line => line.Contains("client: I/O waits") && line.Contains("osd.7 at 127.0.0.1"));

        rig.Verbs.Failing = null;
        (Peer from, Peer to) = rig.Tcp.Pair();
        Assert.Equal(1, rig.Lanes);
        rig.Pass(from, to, 10, 4096);
        Assert.True(rig.Verbs.SharedBytes > 4096);
        Assert.Empty(rig.Waiting(rig.Server));
    }

    [Theory]
    [InlineData(0, 2, "here", "there")]
    [InlineData(2, 0, "there", "here")]
    public void Where_one_side_requires_it_and_the_other_has_it_off_both_say_so(int client, int server, string atClient,
        string atServer)
    {
        using RdmaRig rig = new((RdmaMode)client, (RdmaMode)server);
        Assert.StartsWith($"RDMA is required: net.rdma is \"off\" {atClient}", rig.Refused().Detail);
        Assert.StartsWith($"a client at 127.0.0.1: net.rdma is \"off\" {atServer}",
            Assert.Single(rig.Waiting(rig.Server)));
        _ = Assert.Single(rig.Lines, line => line.Contains("client: I/O waits"));

        Peer command = new();
        command.Connection = rig.Tcp.Client.Connect(rig.Tcp.Address, TransportRig.ClientHello with { IsControl = true },
            command);
        rig.Until(() => command.IsUp);
        Assert.Equal(Errno.None, command.Connection.TrySend(FrameType.DataRequest, [1]));
        rig.Until(() => server == (int)RdmaMode.Require ? command.Closed == 1 : rig.Tcp.Accepted[0].Frames == 1);
    }

    [Fact]
    public void A_device_that_is_not_named_is_not_used()
    {
        using RdmaRig rig = new(RdmaMode.Require, devices: "fake,fake01");
        Assert.Contains("belongs to fake0, which net.rdma_devices does not name", rig.Refused().Detail);
    }

    [Fact]
    public void The_ticket_does_not_travel_in_clear_over_TCP()
    {
        using RdmaRig rig = new(protection: Protection.Tags);
        byte[] ticket = [];
        rig.Verbs.OnConnect = (_, data) => (ticket = data[..RdmaLane.TicketBytes]) is not null;
        Wiretap tap = new(rig.Tcp);
        Peer client = new();
        client.Connection = rig.Tcp.Client.Connect(tap.Address, TransportRig.ClientHello, client);
        rig.Until(() => rig.Lanes == 1);
        Assert.Contains(ticket, value => value != 0);
        Assert.Equal(-1, CollectionsMarshal.AsSpan(tap.FromServer).IndexOf(ticket));
    }

    [Fact]
    public void The_ticket_of_another_connection_opens_nothing()
    {
        using RdmaRig rig = new(protection: Protection.Tags);
        byte[]? first = null;
        rig.Verbs.OnConnect = (_, data) =>
        {
            (first ??= data[..RdmaLane.TicketBytes]).CopyTo(data, 0);
            return true;
        };
        _ = rig.PairOnLane();
        (Peer client, Peer server) = rig.Tcp.Pair();
        rig.Until(() => rig.Lines.Exists(line => line.Contains("the peer has refused the RDMA connection")));
        rig.Pass(client, server, 10, 4096);
        Assert.Equal(1, rig.Lanes);
    }

    /// <summary>The private data of rdma_cm are not encrypted.</summary>
    [Fact]
    public void A_third_party_that_is_quicker_with_the_ticket_gets_no_byte()
    {
        using RdmaRig rig = new(protection: Protection.Tags);
        (int Port, byte[] Data)? seen = null;
        rig.Verbs.OnConnect = (port, data) => data[^1] == 1 || (seen ??= (port, data)).Port == 0;
        (Peer client, Peer server) = rig.Tcp.Pair();
        rig.Until(() => seen is not null);
        using RdmaHub hub = new(rig.Tcp.Rig.Reactor, new Log("stranger", rig.Tcp.Rig.Reactor.Clock, rig),
            rig.Verbs.Functions);
        Stranger[] strangers = [new([.. seen!.Value.Data[..16], 0, .. new byte[38], 1]),
            new([.. seen.Value.Data[..16], 1, .. new byte[38], 1])];
        foreach (Stranger one in strangers)
        {
            _ = hub.Resolve(IPAddress.Loopback, new IPEndPoint(IPAddress.Loopback, seen.Value.Port), one);
        }
        rig.Until(() => Array.TrueForAll(strangers, one => one.IsConnected));
        rig.Pass(server, client, 10, 128 * 1024);
        rig.Pass(client, server, 10, 128 * 1024);
        Assert.Equal((0, 0, 0), (rig.Verbs.SharedBytes, rig.Verbs.DirectBytes, rig.Lanes));
    }

    [Theory]
    [InlineData(new byte[] { })]
    [InlineData(new byte[] { 9, 1 })]
    [InlineData(new byte[] { (byte)LaneStep.Switch, 1 })]
    [InlineData(new byte[] { (byte)LaneStep.Offer, 1 })]
    public void A_frame_about_lanes_that_is_out_of_place_ends_the_connection(byte[] body)
    {
        using RdmaRig rig = new();
        rig.Verbs.OnConnect = (_, _) => false;
        (Peer client, Peer server) = rig.Tcp.Pair();
        Assert.Equal(Errno.None, client.Connection.TrySend(FrameType.Lane, body));
        rig.Until(() => server.Closed == 1);
        Assert.Equal(Errno.Protocol, server.Reason);
        rig.UntilAllIsFreed();
    }

    private sealed class Stranger(byte[] data) : IRdmaHandler
    {
        public bool IsConnected { get; private set; }

        public void OnReady(RdmaEndpoint endpoint) => endpoint.CreateQueuePair(1, 1, 1, null, () =>
        {
            RdmaMemory memory = endpoint.Device!.TryAllocate(1 << 20, out _)!;
            _ = endpoint.PostReceive(0, memory.SegmentAt(0, 1 << 20));
            endpoint.Connect(data);
        });

        public void OnEstablished(RdmaEndpoint endpoint) => IsConnected = true;

        public void OnFailed(RdmaEndpoint endpoint, string? why) => Assert.Fail(why ?? "disconnected");
    }
}
