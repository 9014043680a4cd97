using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.IO;
using System.Text;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Roles.Nbd;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Tls.Keys;
using Fastblock.Tests.Unit.Kit;
using Fastblock.Tests.Unit.Tls;
using Xunit;

namespace Fastblock.Tests.Unit.Nbd;

/// <summary>The rules of the NBD protocol about TLS, and the rights of clients that have it.</summary>
public sealed class NbdTlsTests : IClassFixture<NbdTlsTests.OneFolder>, ILogOutput
{
    private const uint Unsupported = NbdWire.REP_ERR_UNSUP, Policy = NbdWire.REP_ERR_POLICY;

    private readonly TlsFiles _files;
    private readonly List<string> _lines = [];
    private readonly Log _log;

    public NbdTlsTests(OneFolder shared) => (_files, _log) = (shared.Files, new Log("nbd", new ManualClock(), this));

    /// <summary>Certificates take a while to make, so all tests share them.</summary>
    public sealed class OneFolder : IDisposable
    {
        internal TlsFiles Files { get; } = new();

        public void Dispose() => Files.Dispose();
    }

    void ILogOutput.Write(string line) => _lines.Add(line);

    private NbdBench Bench(bool isRequired, params string[] clients)
    {
        TlsFolder keys = new(_files.Folder, "nbd.tls_dir", asksClients: true, _log);
        return new NbdBench { Tls = new NbdTls(isRequired, keys, clients), IsTrusted = false };
    }

    private static FakeStream Greeted(NbdBench bench)
    {
        FakeStream stream = bench.Connect();
        stream.Type([0, 0, 0, 3]);
        bench.Pump(2);
        stream.Sent.Clear();
        return stream;
    }

    /// <summary>Type of the reply at the beginning of what was sent.</summary>
    private static uint ReplyOf(List<byte> sent, int at = 0) =>
        BinaryPrimitives.ReadUInt32BigEndian(sent.ToArray().AsSpan(at + 12));

    private TlsPeer StartTls(NbdBench bench, FakeStream stream, bool withPsk)
    {
        NbdBench.Option(stream, NbdWire.OPT_STARTTLS, []);
        bench.Pump(2);
        Assert.Equal(NbdWire.REP_ACK, ReplyOf(stream.Sent, stream.Sent.Count - 20));
        TlsPeer peer = withPsk ? new TlsPeer(stream, null, (TlsFiles.PskName, TlsFiles.Psk))
            : new TlsPeer(stream, _files);
        RunUntil(bench, peer, () => peer.IsOpen && bench.Stats.TlsConnections > 0);
        return peer;
    }

    private static void RunUntil(NbdBench bench, TlsPeer peer, Func<bool> isDone)
    {
        for (int i = 0; i < 10_000 && !isDone(); i++)
        {
            bench.Pump(1);
            peer.Receive();
            if (!peer.IsOpen || bench.Stats.TlsConnections == 0) { Thread.Sleep(1); }
        }
        Assert.True(isDone());
    }

    private static void Ask(NbdBench bench, TlsPeer peer, uint option, ReadOnlySpan<byte> data)
    {
        peer.Plain.Clear();
        peer.Send(NbdBench.OptionBytes(option, data));
        RunUntil(bench, peer, () => peer.Plain.Count >= 20);
    }

    [Fact]
    public void Without_tls_a_client_learns_nothing_where_it_is_required()
    {
        NbdBench bench = Bench(isRequired: false);
        FakeStream stream = Greeted(bench);
        uint[] options = [NbdWire.OPT_LIST, NbdWire.OPT_GO, NbdWire.OPT_STRUCTURED_REPLY, 99];
        foreach (uint option in options)
        {
            NbdBench.Option(stream, option, option == NbdWire.OPT_GO ? NbdBench.GoData("") : []);
            bench.Pump(2);
            Assert.Equal(NbdWire.REP_ERR_TLS_REQD, ReplyOf(stream.Sent));
            Assert.DoesNotContain("vol", Encoding.ASCII.GetString(stream.Sent.ToArray()), StringComparison.Ordinal);
            stream.Sent.Clear();
        }
        NbdBench.Option(stream, NbdWire.OPT_EXPORT_NAME, []);
        bench.Pump(2);
        Assert.True(stream.IsClosed);
        Assert.Empty(stream.Sent);
    }

    [Theory]
    [InlineData(NbdWire.OPT_LIST)]
    [InlineData(NbdWire.OPT_INFO)]
    [InlineData(NbdWire.OPT_GO)]
    public void Without_keys_a_stranger_learns_only_the_remedy(uint option)
    {
        NbdBench bench = new() { IsTrusted = false };
        FakeStream stream = Greeted(bench);
        NbdBench.Option(stream, option, option == NbdWire.OPT_LIST ? [] : NbdBench.GoData(""));
        bench.Pump(2);
        Assert.Equal((Policy, 1), (ReplyOf(stream.Sent), bench.Stats.TlsRefusals));
        Assert.Contains("--trust-network", Encoding.ASCII.GetString(stream.Sent.ToArray()), StringComparison.Ordinal);
        Assert.Contains("--trust-network", Assert.Single(bench.Lines), StringComparison.Ordinal);
        stream.Sent.Clear();
        NbdBench.Option(stream, NbdWire.OPT_EXPORT_NAME, []);
        bench.Pump(2);
        Assert.True(stream.IsClosed);
        Assert.Empty(stream.Sent);
    }

    [Fact]
    public void What_was_said_before_tls_does_not_count()
    {
        NbdBench bench = Bench(isRequired: false);
        FakeStream stream = Greeted(bench);
        NbdBench.Option(stream, NbdWire.OPT_STRUCTURED_REPLY, []);
        using TlsPeer peer = StartTls(bench, stream, withPsk: false);
        Ask(bench, peer, NbdWire.OPT_SET_META_CONTEXT, NbdBench.Context("", "base:allocation"));
        Assert.Equal(NbdWire.REP_ERR_INVALID, ReplyOf(peer.Plain)); // it needs structured replies
        Ask(bench, peer, NbdWire.OPT_STARTTLS, []);
        Assert.Equal(NbdWire.REP_ERR_INVALID, ReplyOf(peer.Plain));
        Ask(bench, peer, NbdWire.OPT_STRUCTURED_REPLY, []);
        Assert.Equal(NbdWire.REP_ACK, ReplyOf(peer.Plain));
    }

    [Fact]
    public void Plain_bytes_behind_the_request_for_tls_end_the_connection()
    {
        NbdBench bench = Bench(isRequired: true);
        FakeStream stream = Greeted(bench);
        NbdBench.Option(stream, NbdWire.OPT_STARTTLS, []);
        NbdBench.Option(stream, NbdWire.OPT_GO, NbdBench.GoData(""));
        bench.Pump(5);
        Assert.True(stream.IsClosed);
        Assert.Equal(1, bench.Stats.ProtocolErrors);
        bench.AssertAtRest();
    }

    [Fact]
    public void A_server_without_keys_goes_on_without_tls()
    {
        NbdBench bench = new();
        FakeStream stream = Greeted(bench);
        NbdBench.Option(stream, NbdWire.OPT_STARTTLS, []);
        NbdBench.Option(stream, NbdWire.OPT_GO, NbdBench.GoData(""));
        bench.Pump(2);
        Assert.Equal(Unsupported, ReplyOf(stream.Sent));
        Assert.Equal(NbdWire.REP_INFO, ReplyOf(stream.Sent, 20));
    }

    [Theory]
    [InlineData("vm1:write", false, NbdWire.REP_INFO, false)]
    [InlineData("vm1:read", false, NbdWire.REP_INFO, true)]
    [InlineData("vm1:write", true, Policy, true)]
    public void A_client_may_do_what_its_name_says(string rights, bool withPsk, uint reply, bool readsOnly)
    {
        NbdBench bench = Bench(isRequired: true, rights);
        FakeStream stream = Greeted(bench);
        using TlsPeer peer = StartTls(bench, stream, withPsk);
        Ask(bench, peer, NbdWire.OPT_GO, NbdBench.GoData(""));
        Assert.Equal(reply, ReplyOf(peer.Plain));
        if (reply == Policy)
        {
            Assert.Contains("vm2", Encoding.UTF8.GetString(peer.Plain.ToArray()), StringComparison.Ordinal);
            Assert.Contains(bench.Lines, line => line.Contains("does not name 'vm2'", StringComparison.Ordinal));
            Assert.Equal(1, bench.Stats.TlsRefusals);
            return;
        }
        peer.Plain.Clear();
        peer.Send([.. NbdBench.Command(NbdWire.CMD_WRITE, 5, 4096, 512), .. new byte[512]]);
        RunUntil(bench, peer, () => peer.Plain.Count == 16);
        uint error = BinaryPrimitives.ReadUInt32BigEndian(peer.Plain.ToArray().AsSpan(4));
        Assert.Equal(readsOnly ? NbdError.EPERM : NbdError.None, error);
    }

    [Theory]
    [InlineData(false, false, true)]
    [InlineData(false, true, false)]
    [InlineData(true, true, true)]
    public void Only_a_trusted_client_may_do_without_tls(bool allNeedIt, bool isTrusted, bool isRequired) =>
        Assert.Equal(isRequired ? NbdTlsRule.Required : NbdTlsRule.Offered, Bench(allNeedIt).Tls!.RuleFor(isTrusted));

    [Fact]
    public void Changed_keys_count_and_unusable_ones_are_logged_once()
    {
        using TlsFiles files = new(serverDays: 20);
        TlsFolder keys = new(files.Folder, "nbd.tls_dir", asksClients: true, _log);
        Assert.Contains("server-cert.pem ends in ", keys.Warning, StringComparison.Ordinal);
        object before = keys.Take();
        Assert.Same(before, keys.Take());
        File.WriteAllText(files.At("server-key.pem"), "no key");
        Assert.NotSame(before, keys.Take());
        Assert.NotNull(keys.Trouble);
        Assert.Single(_lines, line => line.Contains("new TLS clients are refused", StringComparison.Ordinal));
        files.Make("server", "localhost", 400);
        Assert.Null(keys.Trouble);
        Assert.Null(keys.Warning);
        File.Delete(files.At("ca-cert.pem"));
        OperatorException refused = Assert.Throws<OperatorException>(() =>
            new TlsFolder(files.Folder, "nbd.tls_dir", asksClients: true, _log));
        Assert.Contains("ca-cert.pem", refused.Message, StringComparison.Ordinal);
    }
}
