using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Fastblock.Net.Transport.Tls;
using Fastblock.Tests.Unit.Native;
using Xunit;

namespace Fastblock.Tests.Unit.Tls;

/// <summary>TLS between a stream and its handler, against OpenSSL as the client.</summary>
public sealed class TlsByteStreamTests : IClassFixture<TlsByteStreamTests.OneFolder>
{
    private readonly OneFolder _shared;

    public TlsByteStreamTests(OneFolder shared) => _shared = shared;

    /// <summary>Certificates take a while to make, so all tests share them.</summary>
    public sealed class OneFolder : IDisposable
    {
        internal TlsFiles Files { get; } = new();

        public void Dispose() => Files.Dispose();
    }

    private TlsContext Context()
    {
        TlsServerOptions options = new()
        {
            CertificatePath = _shared.Files.At("server-cert.pem"),
            KeyPath = _shared.Files.At("server-key.pem"),
            AuthorityPath = _shared.Files.At("ca-cert.pem"),
            Psks = PskTable.Parse($"{TlsFiles.PskName}:{Convert.ToHexString(TlsFiles.Psk)}", out _),
        };
        TlsContext? context = TlsContext.TryCreate(options, out string whyNot);
        Assert.True(context is not null, whyNot);
        return context;
    }

    private TlsPeer Connect(EchoBench bench, bool withPsk, bool old) => withPsk
        ? new TlsPeer(bench.Stream, null, (TlsFiles.PskName, TlsFiles.Psk), old)
        : new TlsPeer(bench.Stream, _shared.Files, null, old);

    private static byte[] Message(int bytes)
    {
        byte[] message = new byte[4 + bytes];
        BinaryPrimitives.WriteInt32LittleEndian(message, bytes);
        for (int i = 0; i < bytes; i++) { message[4 + i] = (byte)((i * 31 + bytes) & 0xff); }
        return message;
    }

    [Theory]
    [InlineData(false, false, 32768, false)]
    [InlineData(false, true, 32768, true)]
    [InlineData(true, false, 999, true)]
    [InlineData(true, true, 5000, false)]
    public void Messages_of_all_sizes_come_back(bool withPsk, bool old, int grain, bool pauses)
    {
        EchoBench bench = new(Context()) { Pauses = pauses };
        bench.Stream.Grain = grain;
        using TlsPeer peer = Connect(bench, withPsk, old);
        List<byte> expected = [];
        bench.RunUntil(peer, () => peer.IsOpen && bench.PeerName is not null);
        Assert.Equal(withPsk ? TlsFiles.PskName : "vm1", bench.PeerName);
        foreach (int bytes in (int[])[1, 7, 4096, 16320, 16321, 100_000, 3, 300_000, 20])
        {
            byte[] message = Message(bytes);
            peer.Send(message);
            expected.AddRange(message);
        }
        bench.RunUntil(peer, () => peer.Plain.Count == expected.Count);
        Assert.Equal(expected, peer.Plain);
        bench.Pauses = false;
        bench.Tls.Resume();
        peer.Close();
        bench.RunUntil(peer, () => bench.IsClosed);
        Assert.True(bench.HasInputEnded);
        Assert.Equal(TlsStep.Ended, peer.Step);
        Assert.Equal(0, bench.Reactor.Buffers.Outstanding);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Who_proves_nothing_gets_no_further_than_the_handshake(bool hasWrongPsk)
    {
        EchoBench bench = new(Context());
        using TlsPeer peer = hasWrongPsk ? new TlsPeer(bench.Stream, null, (TlsFiles.PskName, new byte[32]))
            : new TlsPeer(bench.Stream, null);
        bench.RunUntil(peer, () => bench.IsClosed);
        Assert.Null(bench.PeerName);
        Assert.False(string.IsNullOrEmpty(bench.Failure));
        Assert.Equal(TlsStep.Broken, peer.Step); // it was told by an alert
        Assert.Contains("alert", peer.Failure, StringComparison.Ordinal);
    }

    [Fact]
    public void Plain_bytes_and_altered_records_end_the_connection()
    {
        EchoBench plain = new(Context()), altered = new(Context());
        plain.Stream.Type("IHAVEOPT and more, which is no TLS"u8);
        using TlsPeer peer = Connect(altered, withPsk: true, old: false);
        using TlsPeer none = Connect(plain, withPsk: true, old: false);
        plain.RunUntil(none, () => plain.IsClosed);
        Assert.Null(plain.PeerName);
        altered.RunUntil(peer, () => altered.PeerName is not null && peer.IsOpen);
        altered.Stream.Type([23, 3, 3, 0, 40, .. new byte[40]]);
        altered.RunUntil(peer, () => altered.IsClosed);
        Assert.Empty(peer.Plain);
    }

    [Fact]
    public void A_message_costs_no_managed_memory()
    {
        EchoBench bench = new(Context());
        using TlsPeer peer = Connect(bench, withPsk: true, old: false);
        bench.RunUntil(peer, () => peer.IsOpen && bench.PeerName is not null);
        byte[] message = Message(4096);
        for (int i = 0; i < 64; i++) { peer.Send(message); } // all lie in the stream before the first window
        bench.Stream.Grain = 8 * (4100 + 22);
        bench.Stream.Sent.Capacity = 1 << 20;
        Assert.Equal(0, Allocations.LeastOf(() =>
        {
            for (int i = 0; i < 4; i++) { bench.Step(); }
        }));
        bench.RunUntil(peer, () => peer.Plain.Count == 64 * message.Length);
    }
}
