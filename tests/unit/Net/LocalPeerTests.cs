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
    public void A_peer_on_loopback_is_local_until_it_has_reset_the_connection(string address)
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
        Assert.True(LocalPeer.IsBehind(fd));
        Assert.Equal(Libc.geteuid(), LocalPeer.UserOf(fd));
        _ = peer.Send("commands that are not encrypted"u8);
        peer.LingerState = new LingerOption(true, 0);
        peer.Close();
        Assert.True(SpinWait.SpinUntil(() => !LocalPeer.IsBehind(fd), TimeSpan.FromSeconds(10)));
        Assert.False(LocalPeer.IsRootOrOwnUser(fd)); // the kernel may show a closed socket as root's
    }

    [Fact]
    public void A_peer_of_a_unix_socket_is_local_even_after_it_has_gone()
    {
        string path = Path.Combine(Path.GetTempPath(), $"fastblock-{Guid.NewGuid():N}");
        using Socket listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(path));
        listener.Listen();
        using Socket peer = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        peer.Connect(new UnixDomainSocketEndPoint(path));
        using Socket accepted = listener.Accept();
        peer.Close();
        Assert.True(LocalPeer.IsBehind((int)accepted.SafeHandle.DangerousGetHandle()));
        Assert.Equal(Libc.geteuid(), LocalPeer.UserOf((int)accepted.SafeHandle.DangerousGetHandle()));
        File.Delete(path);
    }
}
