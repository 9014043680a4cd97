using System;
using System.Net.Sockets;
using Fastblock.Roles.Osd.Sharing;
using Xunit;

namespace Fastblock.Tests.Integration;

/// <summary>Goal: a stand-in that was paused learns how its OSD has ended. Method: the log fills its socket.</summary>
public sealed class StandInLinkTests
{
    [Fact]
    public void The_last_notice_passes_a_full_socket()
    {
        using TempDirectory temp = new();
        UnixDomainSocketEndPoint place = new(temp.File("socket"));
        using Socket listener = NewSocket(), client = NewSocket();
        listener.Bind(place);
        listener.Listen();
        client.Connect(place);
        using StandInLink standIn = new(client);
        const int Lines = 100_000;
        using (StandInLink shared = new(listener.Accept()))
        {
            for (int i = 0; i < Lines; i++) { shared.Write("a line"); }
            shared.Send(NoticeKind.Grow);
        }
        int received = 0;
        NoticeKind notice;
        while ((notice = standIn.Receive(TimeSpan.FromMinutes(1), out _)) is NoticeKind.Log) { received++; }
        Assert.InRange(received, 1, Lines - 1);
        Assert.Equal(NoticeKind.Grow, notice);
    }

    private static Socket NewSocket() => new(AddressFamily.Unix, SocketType.Seqpacket, ProtocolType.Unspecified);
}
