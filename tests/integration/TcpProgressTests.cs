using System;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Threading;
using Fastblock.Net.Transport.Tcp;
using Xunit;

namespace Fastblock.Tests.Integration;

/// <summary>Goal: the kernel's counts tell a live peer from a closed one whose end is behind unread bytes.</summary>
public sealed class TcpProgressTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_closed_peer_acknowledges_no_new_bytes(bool isClosed)
    {
        using Socket client = NewSocket(), server = Accept(client);
        TcpProgress Now() => TcpProgress.Of((int)server.Handle)!.Value;
        Assert.False(Now().HasBacklog);
        Fill(client);
        if (isClosed) { client.Close(); }
        Until(() => Now().HasBacklog);
        long sent = Now().SentBytes;
        _ = server.Send(new byte[16]);
        Until(() => server.Poll(0, SelectMode.SelectError) || Now().AcknowledgedBytes > sent);
        Assert.Equal(isClosed ? sent : sent + 16, Now().AcknowledgedBytes);
    }

    [Theory]
    [InlineData(28)]
    [InlineData(540)]
    [InlineData(4124)]
    [InlineData(131_100)]
    public void Only_a_socket_that_is_nearly_full_has_a_backlog(int commandBytes)
    {
        using Socket client = NewSocket(), server = Accept(client);
        TcpProgress Now() => TcpProgress.Of((int)server.Handle)!.Value;
        client.NoDelay = true;
        _ = client.Send(new byte[16384]);
        Until(() => server.Available == 16384);
        Assert.False(Now().HasBacklog);
        Fill(client, commandBytes);
        Until(() => Now().HasBacklog);
    }

    [Fact]
    public void A_peer_that_reads_nothing_answers_probes_and_resets_the_connection_when_it_closes()
    {
        using Socket client = NewSocket(), server = Accept(client);
        TcpProgress Now() => TcpProgress.Of((int)server.Handle)!.Value;
        Assert.False(Now().IsPeerFull);
        Fill(client);
        Fill(server);
        Until(() => Now() is { IsPeerFull: true, IsUnreachable: false });
        for (int probes = 0; probes < 2; probes++)
        {
            TcpProgress before = Now();
            Until(() => Now().ShowsPeerSince(before));
        }
        client.Close();
        Until(() => server.Poll(0, SelectMode.SelectError));
    }

    [Fact]
    public unsafe void A_full_peer_that_ignores_the_probes_of_its_window_does_not_show_itself()
    {
        const int SO_ATTACH_FILTER = 26, TCP_INFO = 11, WindowProbesAt = 3;
        using Socket client = NewSocket(), server = Accept(client);
        TcpProgress Now() => TcpProgress.Of((int)server.Handle)!.Value;
        byte[] info = new byte[8];
        int Unanswered() => server.GetRawSocketOption((int)ProtocolType.Tcp, TCP_INFO, info) > 0
            ? info[WindowProbesAt] : 0;
        Fill(server);
        Until(() => Now().IsPeerFull);
        long dropAll = 6; // one BPF instruction: return 0
        client.SetRawSocketOption(1, SO_ATTACH_FILTER, MemoryMarshal.AsBytes<long>([1, (long)&dropAll]));
        Until(() => Unanswered() >= 1);
        (TcpProgress before, int probes) = (Now(), Unanswered());
        Until(() => Unanswered() > probes);
        Assert.False(Now().ShowsPeerSince(before));
    }

    [Fact]
    public void A_unix_socket_has_none()
    {
        using Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        Assert.Null(TcpProgress.Of((int)socket.Handle));
    }

    private static Socket NewSocket() => new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    private static Socket Accept(Socket client)
    {
        using Socket listener = NewSocket();
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        client.Connect(listener.LocalEndPoint!);
        return listener.Accept();
    }

    private static void Fill(Socket sender, int bytes = 65536)
    {
        sender.Blocking = false;
        while (sender.Send(new byte[bytes], SocketFlags.None, out SocketError _) > 0) { }
    }

    private static void Until(Func<bool> holds) => Assert.True(SpinWait.SpinUntil(holds, TimeSpan.FromMinutes(1)));
}
