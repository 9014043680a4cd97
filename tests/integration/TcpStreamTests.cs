using System;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Net;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Tcp;
using Xunit;

namespace Fastblock.Tests.Integration;

/// <summary>Raw byte streams on the real kernel: TCP over both families, and unix sockets.</summary>
[Collection("kernel")]
public sealed class TcpStreamTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly UringRig _rig = new();
    private readonly TcpStreams _streams;

    public TcpStreamTests() =>
        _streams = new TcpStreams(_rig.Reactor, new TcpStreamOptions { MaxWideStreams = 1, WideNanos = 0 });

    public void Dispose()
    {
        _rig.Source.Dispose();
        _streams.Dispose();
        _rig.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("::1")]
    [InlineData("unix")]
    public void Bytes_arrive_in_order_in_both_directions(string kind)
    {
        (RawPeer client, RawPeer server) = Pair(AddressOf(kind));
        byte[] data = new byte[3_000_000];
        new Random(1).NextBytes(data);
        for (int at = 0; at < data.Length; at += 30_000)
        {
            Assert.Equal(Errno.None, client.Stream.TrySend(data.AsSpan(at, 30_000)));
            Assert.Equal(Errno.None, server.Stream.TrySend(data.AsSpan(at, 30_000)));
        }
        Assert.Equal(data.Length, client.Stream.QueuedBytes);
        _rig.Until(() => server.Received.Count == data.Length && client.Received.Count == data.Length);
        Assert.True(server.Received.SequenceEqual(data));
        Assert.True(client.Received.SequenceEqual(data));
        Assert.Equal(0, client.Stream.QueuedBytes);
        client.Stream.Close(Errno.Canceled);
        client.Stream.Close(Errno.Canceled);
        Assert.False(client.IsClosed); // never from within the call
        _rig.Until(() => client.IsClosed && server.IsClosed);
        Assert.Equal(Errno.ShutDown, server.Reason);
        _rig.Until(() => _streams.Count == 0);
    }

    /// <summary>Where the kernel has no BBR, or keeps it from us, nobody can have it by default either.</summary>
    [Theory]
    [InlineData("bbr", false)]
    [InlineData("reno", true)]
    public unsafe void Only_a_control_that_paces_is_replaced(string control, bool stays)
    {
        int fd = Libc.socket(Libc.AF_INET, Libc.SOCK_STREAM | Libc.SOCK_CLOEXEC, 0);
        byte[] name = Encoding.ASCII.GetBytes(control);
        fixed (byte* bytes = name)
        {
            _ = Libc.setsockopt(fd, Libc.IPPROTO_TCP, Libc.TCP_CONGESTION, bytes, (uint)name.Length);
        }
        CongestionControl.AvoidPacing(fd);
        Assert.Equal(stays, CongestionControl.Get(fd) == control);
        Assert.Equal(0, Libc.close(fd));
    }

    /// <summary>What connects is prepared by the same call. This one fails without it where
    /// BBR is the host's default.</summary>
    [Fact]
    public void No_listener_and_nothing_accepted_is_paced()
    {
        RawPeer client = new(), server = new();
        Assert.Equal(Errno.None,
            _streams.Listen(AddressOf("127.0.0.1"), new RawListener(_streams, server), out TcpListener? listener));
        client.Stream = _streams.Connect(listener!.Bound, client);
        _rig.Until(() => client.IsConnected && server.Stream is not null);
        string[] controls = [.. SocketsAt(listener.Bound.Internet!.Port).Select(CongestionControl.Get)];
        Assert.Equal(2, controls.Length); // the listener and the accepted one
        Assert.All(controls,
            name => Assert.False(name.Length == 0 || name.StartsWith("bbr", StringComparison.Ordinal), name));
        listener.Close();
    }

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("unix")]
    public void A_payload_can_be_received_straight_into_its_buffer(string kind)
    {
        (RawPeer client, RawPeer server) = Pair(AddressOf(kind));
        PooledBuffer source = _rig.Buffers.TryRent(1 << 20)!;
        new Random(2).NextBytes(source.Span(0, 1 << 20));
        PooledBuffer target = _rig.Buffers.TryRent(1 << 20)!;
        int round = 0;
        int[] sizes = [1, 4096, 16_383, 16_384, 100_000, 900_000];
        server.OnBytes = (stream, bytes) =>
        {
            // A message: 4 bytes "size", the payload, then "end".
            if (bytes.StartsWith("end"u8))
            {
                round++;
                return 3;
            }
            if (bytes.Length < 4) { return 0; }
            stream.ReceiveInto(target, 64, BitConverter.ToInt32(bytes));
            return 4;
        };
        for (int i = 0; i < sizes.Length; i++)
        {
            Assert.Equal(Errno.None, client.Stream.TrySend(BitConverter.GetBytes(sizes[i])));
            Assert.Equal(Errno.None, client.Stream.TrySend(new PayloadPart(source, 128, sizes[i])));
            Assert.Equal(Errno.None, client.Stream.TrySend("end"u8));
            _rig.Until(() => round == i + 1);
            Assert.Equal(i + 1, server.Filled);
            Assert.True(source.Span(128, sizes[i]).SequenceEqual(target.Span(64, sizes[i])));
            target.Span(0, 1 << 20).Clear();
        }
        source.Release();
        target.Release();
        _rig.Until(() => _rig.Buffers.Outstanding == 0);
    }

    [Fact]
    public void A_paused_stream_holds_its_sender_and_goes_on_after_resume()
    {
        (RawPeer client, RawPeer server) = Pair(AddressOf("127.0.0.1"));
        server.Stream.Pause();
        byte[] data = new byte[8 << 20];
        Assert.Equal(Errno.None, client.Stream.TrySend(data));
        Assert.Equal(Errno.Again, client.Stream.TrySend("x"u8));
        for (int i = 0; i < 200; i++) { _ = _rig.Reactor.RunOnce(); }
        Assert.True(client.Stream.QueuedBytes > 0 || server.Received.Count == 0);
        Assert.Empty(server.Received);
        server.Stream.Resume();
        _rig.Until(() => server.Received.Count == data.Length);
    }

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("unix")]
    public void A_paused_stream_finds_out_that_its_peer_has_gone_when_asked(string kind)
    {
        (RawPeer client, RawPeer server) = Pair(AddressOf(kind));
        server.Stream.Pause();
        Assert.Equal(Errno.None, client.Stream.TrySend("ends the receive that was under way"u8));
        _rig.Until(() => client.Stream.QueuedBytes == 0);
        for (int i = 0; i < 50; i++) { _ = _rig.Reactor.RunOnce(); }
        Assert.False(server.Stream.IsPeerGone);
        client.Stream.Close(Errno.Canceled);
        _rig.Until(() => server.Stream.IsPeerGone);
        Assert.False(server.IsClosed);
    }

    [Fact]
    public void Closing_when_sent_delivers_everything_first()
    {
        (RawPeer client, RawPeer server) = Pair(AddressOf("127.0.0.1"));
        Assert.Equal(Errno.None, client.Stream.TrySend("unread by the server"u8));
        server.OnBytes = (_, bytes) => bytes.Length;
        Assert.Equal(Errno.None, server.Stream.TrySend(new byte[1 << 20]));
        server.Stream.CloseWhenSent(Errno.Protocol);
        Assert.Equal(Errno.NotConnected, server.Stream.TrySend("x"u8));
        _rig.Until(() => client.IsClosed && server.IsClosed);
        Assert.Equal(1 << 20, client.Received.Count);
        Assert.Equal(Errno.ShutDown, client.Reason);
        Assert.Equal(Errno.Protocol, server.Reason);
    }

    [Fact]
    public void A_peer_that_ended_its_side_still_gets_everything_when_the_handler_wants_that()
    {
        (RawPeer client, RawPeer server) = Pair(AddressOf("127.0.0.1"));
        server.OutlivesInput = true;
        server.Stream.Pause();
        Assert.Equal(Errno.None, client.Stream.TrySend("the last words"u8));
        client.Stream.CloseWhenSent(Errno.Canceled);
        for (int i = 0; i < 50; i++) { _ = _rig.Reactor.RunOnce(); }
        Assert.False(server.IsInputEnded);
        server.Stream.Resume();
        _rig.Until(() => server.IsInputEnded);
        Assert.Equal("the last words"u8.ToArray(), server.Received);
        Assert.Equal(Errno.None, server.Stream.TrySend(new byte[1 << 20]));
        for (int i = 0; i < 50; i++) { _ = _rig.Reactor.RunOnce(); }
        Assert.False(server.IsClosed || client.IsClosed);
        server.Stream.CloseWhenSent(Errno.ShutDown);
        _rig.Until(() => client.IsClosed && server.IsClosed);
        Assert.Equal((Errno.ShutDown, Errno.Canceled), (server.Reason, client.Reason));
        _rig.Until(() => _streams.Count == 0);
    }

    /// <summary>Messages of 999 bytes leave a rest in the buffer at each change.</summary>
    [Fact]
    public void A_burst_gets_the_one_wide_buffer_and_gives_it_back_without_losing_a_byte()
    {
        const int MessageBytes = 999;
        byte[] data = new byte[3000 * MessageBytes];
        new Random(3).NextBytes(data);
        (RawPeer client, RawPeer server) = Pair(AddressOf("unix"));
        int total = 0, longest = 0, mostWide = 0, sent = data.Length - (100 * MessageBytes) + 1;
        foreach (RawPeer peer in new[] { client, server })
        {
            int at = 0;
            peer.OnBytes = (_, bytes) =>
            {
                Assert.True(data.AsSpan(at).StartsWith(bytes));
                int whole = bytes.Length / MessageBytes * MessageBytes;
                (at, total, longest) = (at + whole, total + whole, Math.Max(longest, bytes.Length));
                mostWide = Math.Max(mostWide, _streams.WideStaging.Rented);
                return whole;
            };
            Assert.Equal(Errno.None, peer.Stream.TrySend(data.AsSpan(0, sent)));
        }
        _rig.Until(() => total == 2 * (sent - 1));
        Assert.InRange(longest, _streams.Staging.BufferBytes + 1, _streams.WideStaging.BufferBytes);
        Assert.Equal(1, mostWide);
        for (int i = 0; i < 2; i++)
        {
            Assert.Equal(Errno.None, client.Stream.TrySend(data.AsSpan(sent, MessageBytes)));
            Assert.Equal(Errno.None, server.Stream.TrySend(data.AsSpan(sent, MessageBytes)));
            sent += MessageBytes;
            _rig.Until(() => total == 2 * (sent - 1));
        }
        Assert.Equal((0, 2), (_streams.WideStaging.Rented, _streams.Staging.Rented));
    }

    [Fact]
    public void A_message_that_never_fits_the_staging_buffer_ends_the_stream()
    {
        (RawPeer client, RawPeer server) = Pair(AddressOf("127.0.0.1"));
        server.OnBytes = (_, _) => 0;
        Assert.Equal(Errno.None, client.Stream.TrySend(new byte[70_000]));
        _rig.Until(() => server.IsClosed && client.IsClosed);
        Assert.Equal(Errno.Protocol, server.Reason);
    }

    [Fact]
    public unsafe void A_unix_socket_left_behind_is_replaced_and_a_live_one_is_not()
    {
        string path = _directory.File("socket");
        Fastblock.Native.Linux.SocketAddress address = default;
        uint addressBytes = address.SetUnix(path);
        int dead = Libc.socket(Libc.AF_UNIX, Libc.SOCK_STREAM, 0);
        Assert.Equal(0, Libc.bind(dead, &address, addressBytes));
        Assert.Equal(0, Libc.close(dead)); // the path stays, as after a kill -9
        Assert.True(File.Exists(path));
        RawPeer peer = new();
        Assert.Equal(Errno.None,
            _streams.Listen(StreamAddress.OfUnix(path), new RawListener(_streams, peer), out TcpListener? listener));
        const UnixFileMode Others = UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;
        Assert.Equal(UnixFileMode.None, File.GetUnixFileMode(path) & Others); // the usual umask leaves two of them
        Assert.Equal(Errno.AddressInUse,
            _streams.Listen(StreamAddress.OfUnix(path), new RawListener(_streams, peer), out _));
        _ = _rig.Reactor.RunOnce();
        listener!.Close();
        _rig.Until(() => !File.Exists(path));
        Assert.Equal(Errno.NotFound, Refused(StreamAddress.OfUnix(path)));
        Assert.Equal(Errno.Invalid, Refused(StreamAddress.OfUnix(new string('x', 200))));
    }

    [Fact]
    public void Streams_end_when_closed_in_the_middle_of_a_connect()
    {
        RawPeer peer = new();
        // A listener whose queue nobody empties: the second connect stays pending.
        using System.Net.Sockets.TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start(backlog: 0);
        ushort port = (ushort)((IPEndPoint)listener.LocalEndpoint).Port;
        using System.Net.Sockets.TcpClient first = new("127.0.0.1", port);
        _rig.Until(listener.Pending);
        peer.Stream = _streams.Connect(StreamAddress.OfInternet(new NetAddress(IPAddress.Loopback, port)), peer);
        for (int i = 0; i < 50; i++) { _ = _rig.Reactor.RunOnce(); }
        Assert.False(peer.IsClosed);
        peer.Stream.Close(Errno.Canceled);
        _rig.Until(() => peer.IsClosed && _streams.Count == 0);
        Assert.False(peer.IsConnected);
    }

    /// <summary>Descriptors of this process whose own end is at the port.</summary>
    private static int[] SocketsAt(int port) =>
    [
        .. Directory.EnumerateFiles("/proc/self/fd").Select(
            path => int.Parse(Path.GetFileName(path), CultureInfo.InvariantCulture)).Where(fd => IsAt(fd, port)),
    ];

    private static unsafe bool IsAt(int fd, int port)
    {
        Fastblock.Native.Linux.SocketAddress address = default;
        uint bytes = Fastblock.Native.Linux.SocketAddress.MaxBytes;
        return Libc.getsockname(fd, &address, ref bytes) == 0 && address.Family == Libc.AF_INET
            && address.ToInternet().Port == port;
    }

    private Errno Refused(StreamAddress address)
    {
        RawPeer peer = new();
        peer.Stream = _streams.Connect(address, peer);
        _rig.Until(() => peer.IsClosed);
        return peer.Reason;
    }

    private StreamAddress AddressOf(string kind) => kind == "unix"
        ? StreamAddress.OfUnix(_directory.File("socket"))
        : StreamAddress.OfInternet(new NetAddress(IPAddress.Parse(kind), 0));

    private (RawPeer Client, RawPeer Server) Pair(StreamAddress address)
    {
        RawPeer client = new(), server = new();
        Assert.Equal(Errno.None,
            _streams.Listen(address, new RawListener(_streams, server), out TcpListener? listener));
        client.Stream = _streams.Connect(listener!.Bound, client);
        _rig.Until(() => client.IsConnected && server.Stream is not null);
        listener.Close();
        return (client, server);
    }
}
