using System;
using System.Diagnostics;
using System.Linq;
using System.Net;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Secure;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Integration;

/// <summary>Connections with keys over the real loopback network: who is let in, and what somebody between both ends
/// can do.</summary>
[Collection("kernel")]
public sealed class KeyTransportTests
{
    private const string Secret = "the contents of a block";

    private static TransportRig.Peer Connect(TransportRig rig, NetAddress? address = null, Hello? hello = null)
    {
        TransportRig.Peer client = new();
        client.Connection = rig.Client.Connect(address ?? rig.Address, hello ?? TransportRig.ClientHello, client);
        rig.Rig.Until(() => client.IsUp || client.Closed == 1);
        return client;
    }

    private static string Outcome(TransportRig.Peer client) => client.IsUp ? "up" : $"{client.Reason}: {client.Detail}";

    [Fact]
    public void Both_ends_learn_whose_key_the_other_has_and_others_are_refused_in_words()
    {
        using TransportRig rig = new(protection: Protection.Tags);
        KeyCounters counters = KeyCounters.OfProcess;
        (long Admitted, long Refused, long BadTags) before = (counters.Admitted, counters.Refused, counters.BadTags);
        TransportRig.Peer client = Connect(rig);
        Assert.Equal(("osd.7", "vm1"),
            (client.Connection.PeerHello.Identity!.Name, rig.Accepted[0].Connection.PeerHello.Identity!.Name));
        Assert.Equal("NotPermitted: the key is that of vm1, not of osd.1",
            Outcome(Connect(rig, hello: new Hello { Role = PeerRole.Osd, NodeId = 1 })));

        ListedKeys stranger = new("vm2");
        rig.Client.Keys = stranger;
        Assert.Equal($"NotPermitted: this cluster does not know the key {rig.ServerKeys.Own!.Key.Public}",
            Outcome(Connect(rig)));
        stranger.Add(rig.ServerKeys.Own.Certificate);
        Assert.Equal($"NotPermitted: this cluster does not know the key {stranger.Own!.Key.Public}",
            Outcome(Connect(rig)));

        stranger.IsProtecting = false;
        Assert.Equal("NotPermitted: a key is needed: --key FILE", Outcome(Connect(rig)));
        rig.ServerKeys.AdmitsPlain = true;
        Assert.Equal("up", Outcome(Connect(rig)));
        rig.Server.Keys = null;
        stranger.IsProtecting = true;
        Assert.Equal("NotPermitted: this server has no key yet", Outcome(Connect(rig)));
        Assert.Equal((1, 2, 0), (counters.Admitted - before.Admitted, counters.Refused - before.Refused,
            counters.BadTags - before.BadTags));
    }

    [Theory]
    [InlineData(false, false, true)]
    [InlineData(true, false, false)]
    [InlineData(false, true, false)]
    public void Payloads_are_encrypted_if_either_side_insists(bool client, bool server, bool isReadable)
    {
        using TransportRig rig = new(protection: Protection.Tags);
        (rig.ClientKeys.Encrypts, rig.ServerKeys.Encrypts) = (client, server);
        Wiretap tap = new(rig);
        TransportRig.Peer peer = Connect(rig, tap.Address);
        Assert.Equal(Errno.None, peer.Connection.TrySend(FrameType.DataRequest, Encoding.ASCII.GetBytes(Secret)));
        rig.Rig.Until(() => rig.Accepted[0].Frames == 1);
        Assert.Equal(Secret, Encoding.ASCII.GetString(rig.Accepted[0].LastBody));
        Assert.Equal(isReadable, tap.FromClient.ToArray().AsSpan().IndexOf(Encoding.ASCII.GetBytes(Secret)) >= 0);
        Assert.Equal((!isReadable, !isReadable),
            (peer.Connection.PeerHello.IsEncrypted, rig.Accepted[0].Connection.PeerHello.IsEncrypted));
    }

    [Theory]
    [InlineData("own key")]
    [InlineData("server's key")]
    [InlineData("encryption")]
    public void Only_the_dialling_end_finds_its_connection_outdated(string change)
    {
        using TransportRig rig = new(protection: Protection.Tags);
        (TransportRig.Peer client, TransportRig.Peer server) = rig.Pair();
        Assert.False(client.Connection.IsOutdated);
        if (change == "own key") { rig.ClientKeys.Own = new ListedKeys("vm2").Own; }
        else if (change == "encryption") { rig.ClientKeys.Encrypts = rig.ServerKeys.Encrypts = true; }
        else { rig.ClientKeys.Forget(rig.ServerKeys.Own!.Key.Public); }
        Assert.Equal((true, false), (client.Connection.IsOutdated, server.Connection.IsOutdated));
    }

    [Fact]
    public void A_conversation_that_is_changed_cut_or_repeated_carries_nothing_out()
    {
        using TransportRig rig = new(new TcpTransportOptions { HelloTimeoutNanos = 200 * Units.NanosPerMilli },
            protection: Protection.Tags);
        long badTags = KeyCounters.OfProcess.BadTags;
        Wiretap tap = new(rig);
        byte[] whole = Talk(rig, tap);
        Assert.Equal(1, rig.Accepted[0].Frames);
        for (int at = 0; at < whole.Length - 1; at += 23)
        {
            bool isCut = at / 23 % 2 == 0;
            tap.Changes = (before, bytes) =>
            {
                if (at < before || at >= before + bytes.Length) { return bytes; }
                if (isCut) { return null; }
                bytes[at - before] ^= 0x10;
                return bytes;
            };
            int before = rig.Accepted.Count;
            _ = Talk(rig, tap);
            foreach (TransportRig.Peer peer in rig.Accepted.Skip(before)) { Assert.Equal(0, peer.Frames); }
        }
        int accepted = rig.Accepted.Count;
        tap.Changes = (before, bytes) => before == 0 ? whole : [];
        _ = Talk(rig, tap);
        Assert.Equal(accepted, rig.Accepted.Count);

        tap.Changes = (_, bytes) => bytes;
        _ = Talk(rig, tap);
        Assert.Equal(1, rig.Accepted[^1].Frames);
        Assert.NotEqual(badTags, KeyCounters.OfProcess.BadTags);
    }

    /// <summary>Connects, sends one frame, and goes when the server has it or has ended the connection.</summary>
    /// <returns>What the client sent.</returns>
    private static byte[] Talk(TransportRig rig, Wiretap tap)
    {
        tap.FromClient.Clear();
        int before = rig.Accepted.Count;
        TransportRig.Peer client = Connect(rig, tap.Address);
        if (client.IsUp) { _ = client.Connection.TrySend(FrameType.DataRequest, "a command"u8); }
        rig.Rig.Until(() => client.Closed == 1 || (rig.Accepted.Count > before && rig.Accepted[^1].Frames == 1));
        client.Connection.Close(Errno.Canceled);
        rig.Rig.Until(() => rig.Server.Connections == 0);
        return [.. tap.FromClient];
    }

    [Fact]
    public void A_server_that_skips_the_handshake_or_talks_out_of_turn_is_left()
    {
        using TransportRig rig = new(protection: Protection.Tags);
        Wiretap tap = new(rig);
        _ = Connect(rig, tap.Address);
        byte[] hello = TcpTransportTests.HelloFrame(TransportRig.ServerHello), records = [.. tap.FromServer];
        byte[] broken = [0x16, 3, 3, 0xff, 0xff, 1];
        TcpStreams raw = new(rig.Rig.Reactor);
        foreach (byte[] answer in (byte[][])[hello, records, broken, [.. broken.AsSpan(0, 3), 0, 1, 7]])
        {
            RawPeer server = new();
            _ = raw.Listen(StreamAddress.OfInternet(new NetAddress(IPAddress.Loopback, 0)),
                new RawListener(raw, server), out TcpListener? listener);
            TransportRig.Peer client = new();
            client.Connection = rig.Client.Connect(listener!.Bound.Internet!, TransportRig.ClientHello, client);
            rig.Rig.Until(() => server.Stream is not null);
            _ = server.Stream.TrySend(answer);
            rig.Rig.Until(() => server.IsClosed);
            Assert.False(client.IsUp);
            listener.Close();
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Dates_of_certificates_do_not_matter(bool isOfFuture)
    {
        using TransportRig rig = new(protection: Protection.Tags);
        byte[] der = rig.ClientKeys.Own!.Certificate.Der.ToArray();
        int end = der.AsSpan().IndexOf("99991231235959Z"u8);
        // Its own signature becomes wrong, but nobody relies on that.
        if (isOfFuture) { "99990101000000Z"u8.CopyTo(der.AsSpan(der.AsSpan().IndexOf("19700101000000Z"u8))); }
        else { "19700101000001Z"u8.CopyTo(der.AsSpan(end)); }
        rig.ClientKeys.Own = rig.ClientKeys.Own with { Certificate = Certificate.TryRead(der)! };
        Assert.Equal("up", Outcome(Connect(rig)));
    }

    [Fact]
    public void Peers_that_stop_in_the_handshake_keep_no_other_out()
    {
        using TransportRig rig = new(
            new TcpTransportOptions
            {
                MaxGreeting = 8,
                HelloTimeoutNanos = 300 * Units.NanosPerMilli,
                HandshakePauseNanos = 20 * Units.NanosPerMilli,
            },
            protection: Protection.Tags);
        Wiretap tap = new(rig);
        _ = Connect(rig, tap.Address);
        TcpStreams raw = new(rig.Rig.Reactor);
        RawPeer[] crowd = new RawPeer[40];
        for (int i = 0; i < crowd.Length; i++)
        {
            RawPeer peer = crowd[i] = new RawPeer();
            byte[] start = [.. tap.FromClient.Take(i * 8)]; // up to a whole first message, and no answer to the next
            peer.OnUp = () => _ = peer.Stream.TrySend(start);
            peer.Stream = raw.Connect(StreamAddress.OfInternet(rig.Address), peer);
        }
        while (!Connect(rig).IsUp) { Assert.False(crowd.All(peer => peer.IsClosed)); }
        rig.Rig.Until(() => crowd.All(peer => peer.IsClosed));

        // A peer that never stops is gone before its first message is whole. Frames go on between its bytes.
        TransportRig.Peer client = Connect(rig);
        while (!client.IsUp) { client = Connect(rig); } // a slow machine may miss the time limit
        TransportRig.Peer server = rig.Accepted[^1];
        RawPeer slow = new();
        slow.Stream = raw.Connect(StreamAddress.OfInternet(rig.Address), slow);
        rig.Rig.Until(() => slow.IsConnected);
        int firstBytes = 5 + (tap.FromClient[3] << 8) + tap.FromClient[4], sent = 0;
        while (!slow.IsClosed)
        {
            Assert.True(sent < firstBytes - 1, "bytes that trickle keep a handshake alive");
            _ = slow.Stream.TrySend([tap.FromClient[sent++]]);
            long next = rig.Rig.Reactor.NowNanos + (20 * Units.NanosPerMilli);
            Assert.Equal(Errno.None, client.Connection.TrySend(FrameType.DataRequest, "a command"u8));
            rig.Rig.Until(() => server.Frames == sent && rig.Rig.Reactor.NowNanos >= next);
        }
        Assert.Empty(slow.Received); // not refused for its bytes
        Assert.Equal((0, 0), (client.Closed, server.Closed));
    }

    [Theory]
    [InlineData("-alpn fastblock-seal", true)]
    [InlineData("-alpn fastblock-sign", false)]
    [InlineData("-alpn fastblock-seal -tls1_2", false)]
    [InlineData("", false)]
    public void Openssl_connects_with_tls_1_3_and_the_protocol_that_the_server_wants(string options, bool connects)
    {
        using TransportRig rig = new(protection: Protection.Encryption);
        using Process client = Process.Start(new ProcessStartInfo("openssl",
            $"s_client -connect {rig.Address} {options}")
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        client.StandardInput.Close();
        rig.Rig.Until(() => client.HasExited);
        string said = client.StandardOutput.ReadToEnd();
        Assert.Equal(connects, said.Contains("ALPN protocol: fastblock-seal", StringComparison.Ordinal)
            && said.Contains("TLS_AES_128_GCM_SHA256", StringComparison.Ordinal)
            && said.Contains("osd.7", StringComparison.Ordinal));
    }
}
