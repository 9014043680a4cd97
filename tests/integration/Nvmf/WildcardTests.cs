using System;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Target;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.Integration.Nvmf;

/// <summary>A port on all addresses learns from each socket which of them the host has used.</summary>
public sealed class WildcardTests
{
    [Fact]
    public void A_connection_has_the_address_that_its_host_has_asked_for()
    {
        IPAddress asked = IPAddress.Parse("127.0.0.9");
        UringRig rig = new();
        using TcpStreams streams = new(rig.Reactor, new TcpStreamOptions());
        using (rig)
        {
            TargetCore core = new(rig.Reactor, 0, streams);
            Assert.Equal(Errno.None, streams.Listen(StreamAddress.OfInternet(new NetAddress(asked, 0)),
                new Port(fd => core.Accept(new TargetBench().Gateway, fd,
                    new PortRecord(1, new NetAddress(IPAddress.Any, 4420)))), out TcpListener? listener));
            using SocketWire host = new(new IPEndPoint(asked, listener!.Bound.Internet!.Port));
            rig.Until(() => core.Queues.Count > 0);
            Assert.Equal("127.0.0.9:4420", core.Queues[0].Port!.Text);
        }
    }

    private sealed class Port(Action<int> accept) : IStreamListener
    {
        public void OnAccepted(int fd) => accept(fd);
    }
}
