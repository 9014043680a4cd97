using System;
using System.IO;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using Fastblock.Native.Linux;
using Fastblock.Net.Transport.Tcp;
using Xunit;

namespace Fastblock.Tests.Unit.Net;

public sealed class LocalPeerTests
{
    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("::1")]
    [InlineData("::ffff:127.0.0.1")]
    public void A_peer_on_loopback_has_its_user_until_it_has_reset_the_connection(string address)
    {
        IPAddress loopback = IPAddress.Parse(address);
        using Socket listener = new(loopback.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        if (loopback.IsIPv4MappedToIPv6) { listener.DualMode = true; }
        listener.Bind(new IPEndPoint(loopback, 0));
        listener.Listen();
        using Socket peer = new(loopback.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        if (loopback.IsIPv4MappedToIPv6) { peer.DualMode = true; }
        peer.Connect(listener.LocalEndPoint!);
        using Socket accepted = listener.Accept();
        int fd = (int)accepted.SafeHandle.DangerousGetHandle();
        Assert.Equal(loopback.IsIPv4MappedToIPv6 ? IPAddress.Loopback : loopback, LocalPeer.AddressOf(fd));
        Assert.Equal(Libc.geteuid(), LocalPeer.UserOf(fd));
        peer.Shutdown(SocketShutdown.Send);
        Assert.Equal(0, accepted.Receive(new byte[1]));
        Assert.True(LocalPeer.IsRootOrOwnUser(fd));
        peer.LingerState = new LingerOption(true, 0);
        peer.Close();
        // The kernel may show a closed socket as root's.
        Assert.True(SpinWait.SpinUntil(() => !LocalPeer.IsRootOrOwnUser(fd), TimeSpan.FromSeconds(10)));
    }

    [Fact]
    public void A_peer_of_a_unix_socket_has_its_user_even_after_it_has_gone()
    {
        string path = Path.Combine(Path.GetTempPath(), $"fastblock-{Guid.NewGuid():N}");
        using Socket listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(path));
        listener.Listen();
        using Socket peer = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        peer.Connect(new UnixDomainSocketEndPoint(path));
        using Socket accepted = listener.Accept();
        peer.Close();
        Assert.True(LocalPeer.IsUnix((int)accepted.SafeHandle.DangerousGetHandle()));
        Assert.Equal(Libc.geteuid(), LocalPeer.UserOf((int)accepted.SafeHandle.DangerousGetHandle()));
        File.Delete(path);
    }
}
