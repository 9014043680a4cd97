using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Rdma;
using Fastblock.Net.Transport.Tcp;
using Xunit;
using Peer = Fastblock.Tests.Integration.TransportRig.Peer;

namespace Fastblock.Tests.Integration.Rdma;

/// <summary>Two transports over real TCP, which add lanes on a fake device.</summary>
internal sealed class RdmaRig : ILogOutput, IDisposable
{
    private readonly Prng _prng = new(7);

    public RdmaRig(RdmaMode client = RdmaMode.Auto, RdmaMode server = RdmaMode.Auto,
        Protection protection = Protection.None, int receiveSlots = 128, int sendSlots = 32, string devices = "",
        TcpTransportOptions? options = null, int maxUnsettled = 128, byte trafficClass = 0)
    {
        Tcp = new TransportRig(options, [(4096, 64), (65536, 16), (1 << 20, 40)], protection: protection);
        Tcp.Rig.Reactor.AddPoller(Verbs);
        Tcp.Client.UseRdma(OptionsFor(client), new Log("client", BootClock.Instance, this));
        Tcp.Server.UseRdma(OptionsFor(server), new Log("server", BootClock.Instance, this));

        RdmaOptions OptionsFor(RdmaMode mode) => new()
        {
            Mode = mode,
            Functions = Verbs.Functions,
            Devices = devices,
            TrafficClass = trafficClass,
            ReceiveSlots = receiveSlots,
            SendSlots = sendSlots,
            MaxUnsettled = maxUnsettled,
            RetryNanos = 10 * Units.NanosPerMilli,
        };
    }

    public FakeVerbs Verbs { get; } = new();

    public TransportRig Tcp { get; }

    public List<string> Lines { get; } = [];

    public BufferPool Buffers => Tcp.Rig.Buffers;

    public RdmaLanes Client => Tcp.Client.Rdma!;

    public RdmaLanes Server => Tcp.Server.Rdma!;

    /// <summary>Number of connections whose frames go over lanes in both directions.</summary>
    public long Lanes => Math.Min(Client.Counters.Connections(false, true), Server.Counters.Connections(true, true));

    public void Write(string line) => Lines.Add(line);

    public void Until(Func<bool> condition) => Tcp.Rig.Until(condition);

    public (Peer Client, Peer Server) PairOnLane()
    {
        long before = Lanes;
        (Peer, Peer) pair = Tcp.Pair();
        Until(() => Lanes > before);
        return pair;
    }

    /// <summary>The same for a connection between OSDs.</summary>
    public (Peer Dialer, Peer Server) OsdsOnLane()
    {
        Peer dialer = new();
        dialer.Connection = Tcp.Client.Connect(Tcp.Address, TransportRig.ServerHello with { NodeId = 8 }, dialer);
        Until(() => Server.Counters.Connections(false, true) > 0);
        return (dialer, Tcp.Accepted[^1]);
    }

    /// <summary>Connects, and waits until that has failed.</summary>
    public Peer Refused()
    {
        Peer client = new();
        client.Connection = Tcp.Client.Connect(Tcp.Address, TransportRig.ClientHello, client);
        Until(() => client.Closed > 0 && Tcp.Server.Connections == 0);
        Assert.False(client.IsUp);
        Assert.Empty(Tcp.Accepted);
        return client;
    }

    /// <summary>Queues a frame with random contents, and returns these.</summary>
    public (byte[] Body, byte[] Payload) Send(Peer from, int bodyBytes, int payloadBytes)
    {
        (byte[] body, byte[] payload) = (Noise(bodyBytes), Noise(payloadBytes));
        PooledBuffer buffer = Buffers.TryRent(payloadBytes)!;
        payload.CopyTo(buffer.Span(0, payloadBytes));
        Assert.Equal(Errno.None,
            from.Connection.TrySend(FrameType.Control, body, [new PayloadPart(buffer, 0, payloadBytes)]));
        buffer.Release();
        return (body, payload);
    }

    /// <summary>Sends a frame, and checks what arrives.</summary>
    public void Pass(Peer from, Peer to, int bodyBytes, int payloadBytes)
    {
        int before = to.Frames;
        (byte[] body, byte[] payload) = Send(from, bodyBytes, payloadBytes);
        Until(() => to.Frames > before || to.Closed > 0);
        Assert.True(to.Closed == 0, $"{bodyBytes} + {payloadBytes} bytes: {to.Reason} {to.Detail}");
        Assert.True(body.AsSpan().SequenceEqual(to.LastBody) && payload.AsSpan().SequenceEqual(to.LastPayload));
    }

    /// <summary>Passes large payloads until both sides have registered their buffers.</summary>
    public void PassDirect(Peer from, Peer to)
    {
        long before = Verbs.DirectBytes;
        Until(() =>
        {
            if (Verbs.DirectBytes == before) { Pass(from, to, 100, 128 * 1024); }
            return Verbs.DirectBytes > before;
        });
    }

    /// <summary>Waits until nothing is left of the lanes.</summary>
    public void UntilAllIsFreed() => Until(() => Verbs.OpenObjects == 0 && Buffers.Outstanding == 0);

    public List<string> Waiting(RdmaLanes side)
    {
        List<string> lines = [];
        side.Troubles.ListWaiting(lines, 8);
        return lines;
    }

    public void Dispose()
    {
        Tcp.Dispose();
        int open = Verbs.OpenObjects;
        Verbs.Dispose();
        Assert.Equal(0, open);
    }

    private byte[] Noise(int bytes)
    {
        byte[] noise = new byte[bytes + 8];
        for (int i = 0; i < bytes; i += 8) { _ = BitConverter.TryWriteBytes(noise.AsSpan(i), _prng.Next()); }
        return noise[..bytes];
    }
}
