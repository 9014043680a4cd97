using System;
using System.Net.Sockets;
using System.Threading;
using Fastblock.Roles.Osd.Sharing;
using Xunit;

namespace Fastblock.Tests.Integration;

/// <summary>Goal: the log of an OSD hides neither its end nor its silence from the stand-in.</summary>
public sealed class StandInLinkTests : IDisposable
{
    private const int Lines = 100_000;

    private readonly TempDirectory _temp = new();
    private readonly StandInLink _standIn, _shared;

    public StandInLinkTests()
    {
        UnixDomainSocketEndPoint place = new(_temp.File("socket"));
        using Socket listener = NewSocket();
        listener.Bind(place);
        listener.Listen();
        Socket client = NewSocket();
        client.Connect(place);
        (_standIn, _shared) = (new StandInLink(client), new StandInLink(listener.Accept()));
    }

    public void Dispose()
    {
        _standIn.Dispose();
        _shared.Dispose();
        _temp.Dispose();
    }

    [Fact]
    public void The_last_notice_passes_a_full_socket()
    {
        for (int i = 0; i < Lines; i++) { _shared.Write("a line"); }
        _shared.Send(NoticeKind.Grow);
        _shared.Dispose();
        int received = 0;
        Assert.Equal(NoticeKind.Grow, _standIn.ReceiveBesideLog(TimeSpan.FromMinutes(1), _ => received++, out _));
        Assert.InRange(received, 1, Lines - 1);
    }

    [Fact]
    public void An_endless_log_does_not_prolong_the_wait_for_a_notice()
    {
        int left = 100;
        _shared.Write("a line");
        NoticeKind notice = _standIn.ReceiveBesideLog(TimeSpan.FromMilliseconds(100), _ =>
        {
            Thread.Sleep(10);
            if (--left > 0) { _shared.Write("a line"); } else { _shared.Send(NoticeKind.Health); }
        }, out _);
        Assert.Equal(NoticeKind.None, notice);
        Assert.InRange(left, 1, 99);
    }

    private static Socket NewSocket() => new(AddressFamily.Unix, SocketType.Seqpacket, ProtocolType.Unspecified);
}
