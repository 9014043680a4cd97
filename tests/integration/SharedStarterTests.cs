using System;
using System.Net.Sockets;
using System.Text;
using System.Threading;
using Fastblock.Roles.Osd.Sharing;
using Xunit;

namespace Fastblock.Tests.Integration;

/// <summary>Goal: a stand-in knows whether the process that it has asked for still runs. Method: the test is the
/// service manager.</summary>
public sealed class SharedStarterTests
{
    [Fact]
    public void A_start_is_under_way_until_its_connection_closes()
    {
        using TempDirectory temp = new();
        using Socket manager = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        manager.Bind(new UnixDomainSocketEndPoint(temp.File("starter")));
        manager.Listen();
        using SharedFolder folder = new(SharedPlace.Of(0, "mem:1G", temp.File("shared")));
        using SharedStarter starter = new(folder, temp.File("starter"));
        Assert.False(starter.IsUnderWay);

        starter.Start();
        using (Socket input = manager.Accept())
        {
            byte[] line = new byte[1024];
            Assert.Equal($"{folder.Place}\n", Encoding.UTF8.GetString(line, 0, input.Receive(line)));
            Assert.True(starter.IsUnderWay);
        }
        // The child of another test may hold it for a moment.
        Assert.True(SpinWait.SpinUntil(() => !starter.IsUnderWay, TimeSpan.FromMinutes(1)));
    }
}
