using System;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Net.Transport.Tls;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Tls.Keys;
using Fastblock.Tests.Unit.Kit;
using Fastblock.Tests.Unit.Nbd;
using Xunit;

namespace Fastblock.Tests.Unit.Tls;

/// <summary>Goal: a server admits exactly the clients that its files name now, however people keep these.</summary>
public sealed class TlsKeyFileTests : IDisposable, ILogOutput, IPskSource
{
    private readonly TlsFiles _files = new();
    private PskSecret? _secret;

    public void Dispose() => _files.Dispose();

    void ILogOutput.Write(string line)
    {
    }

    PskSecret? IPskSource.Find(string identity) => _secret;

    [Fact]
    public void Secrets_behind_links_are_read_again()
    {
        foreach (string version in (string[])["1", "2"])
        {
            _ = Directory.CreateDirectory(_files.At($"..{version}"));
            string file = _files.At($"..{version}/keys.psk");
            File.WriteAllText(file, $"vm{version}:{Convert.ToHexStringLower(TlsFiles.Psk)}\n");
            File.SetLastWriteTimeUtc(file, DateTime.UnixEpoch);
        }
        File.Delete(_files.At("keys.psk"));
        _ = File.CreateSymbolicLink(_files.At("..data"), "..1");
        _ = File.CreateSymbolicLink(_files.At("keys.psk"), "..data/keys.psk");
        TlsFolder keys = Open();
        Assert.Equal("vm1", Meet(keys.Take(), null, ("vm1", TlsFiles.Psk)));
        File.Delete(_files.At("..data"));
        _ = File.CreateSymbolicLink(_files.At("..data"), "..2");
        Assert.StartsWith("refused", Meet(keys.Take(), null, ("vm1", TlsFiles.Psk)), StringComparison.Ordinal);
        Assert.Equal("vm2", Meet(keys.Take(), null, ("vm2", TlsFiles.Psk)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_revoked_certificate_is_refused_and_no_other(bool isOutdated)
    {
        TlsFolder keys = Open();
        Assert.Equal("vm1", Meet(keys.Take(), _files));
        _files.RevokeClient(isOutdated);
        Assert.Equal("refused: the certificate of 'vm1' is not accepted: certificate revoked",
            Meet(keys.Take(), _files));
        _files.Make("client", "vm3", 30);
        Assert.Equal("vm3", Meet(keys.Take(), _files));
    }

    [Theory]
    [InlineData("")]
    [InlineData("a line without a key\n")]
    [InlineData(null)]
    public void A_removed_client_is_refused_whatever_is_left_of_the_file(string? rest)
    {
        TlsFolder keys = Open();
        (string, byte[]) client = (TlsFiles.PskName, TlsFiles.Psk);
        Assert.Equal(TlsFiles.PskName, Meet(keys.Take(), null, client));
        string line = File.ReadAllText(_files.At("keys.psk"));
        if (rest is null) { File.Delete(_files.At("keys.psk")); }
        else { File.WriteAllText(_files.At("keys.psk"), rest); }
        Assert.StartsWith("refused", Meet(keys.Take(), null, client), StringComparison.Ordinal);
        File.WriteAllText(_files.At("keys.psk"), rest + line);
        Assert.Equal(TlsFiles.PskName, Meet(keys.Take(), null, client));
    }

    [Theory]
    [InlineData("ca-cert.pem", "no certificate")]
    [InlineData("server-key.pem", "no key")]
    [InlineData("ca-crl.pem", "no list")]
    [InlineData("ca-crl.pem", "")]
    public void Nobody_is_admitted_while_a_file_is_unusable(string name, string text)
    {
        TlsFolder keys = Open();
        (string, byte[]) other = (TlsFiles.PskName, TlsFiles.Psk);
        Assert.Equal("vm1", Meet(keys.Take(), _files));
        _files.RevokeClient(isOutdated: false);
        byte[] sound = File.ReadAllBytes(_files.At(name));
        File.WriteAllText(_files.At(name), text);
        Assert.StartsWith("refused", Meet(keys.Take(), _files), StringComparison.Ordinal);
        Assert.StartsWith("refused", Meet(keys.Take(), null, other), StringComparison.Ordinal);
        File.WriteAllBytes(_files.At(name), sound);
        Assert.Equal(TlsFiles.PskName, Meet(keys.Take(), null, other));
        Assert.EndsWith("certificate revoked", Meet(keys.Take(), _files), StringComparison.Ordinal);
    }

    [Fact]
    public void A_link_to_a_list_that_has_vanished_revokes_everybody()
    {
        _files.RevokeClient(isOutdated: false);
        File.Move(_files.At("ca-crl.pem"), _files.At("list"));
        _ = File.CreateSymbolicLink(_files.At("ca-crl.pem"), "list");
        TlsFolder keys = Open();
        File.Delete(_files.At("list"));
        Assert.StartsWith("refused", Meet(keys.Take(), _files), StringComparison.Ordinal);
    }

    /// <summary>The metrics show that trouble, and no client can have been revoked.</summary>
    [Fact]
    public void A_server_that_asks_no_client_keeps_its_certificate_while_the_new_one_is_unusable()
    {
        TlsFolder keys = new(_files.Folder, "tls_dir", asksClients: false, new Log("mon", new ManualClock(), this));
        TlsContext before = keys.Take();
        File.WriteAllText(_files.At("server-key.pem"), "no key");
        Assert.Same(before, keys.Take());
        Assert.NotNull(keys.Trouble);
    }

    [Fact]
    public void A_list_of_revoked_clients_may_be_in_DER_and_a_spoilt_one_is_reported()
    {
        TlsFolder keys = Open();
        _files.RevokeClient(isOutdated: false);
        string pem = File.ReadAllText(_files.At("ca-crl.pem"));
        File.WriteAllText(_files.At("ca-crl.pem"), pem[40..]);
        Assert.NotNull(keys.Trouble);
        File.WriteAllBytes(_files.At("ca-crl.pem"), Convert.FromBase64String(pem.Split("-----")[2]));
        Assert.Null(keys.Trouble);
        Assert.EndsWith("certificate revoked", Meet(keys.Take(), _files), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ca-cert.pem")]
    [InlineData("server-key.pem")]
    [InlineData("ca-crl.pem")]
    public void An_indented_file_is_named_as_such(string name)
    {
        _files.RevokeClient(isOutdated: false);
        File.WriteAllText(_files.At(name), "  " + File.ReadAllText(_files.At(name)).ReplaceLineEndings("\n  "));
        Assert.Contains($"{name} is indented", Assert.Throws<OperatorException>(Open).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_refusal_names_client_and_reason()
    {
        using TlsFiles other = new("stranger\u001b");
        Assert.Equal("refused: the certificate of 'stranger?' is not accepted: unable to get local issuer certificate",
            Meet(Open().Take(), other));
    }

    [Theory]
    [InlineData("ca-crl.pem")]
    [InlineData("ca-cert.pem")]
    [InlineData("keys.psk")]
    public void A_file_without_an_end_is_refused(string name)
    {
        File.Delete(_files.At(name));
        _ = File.CreateSymbolicLink(_files.At(name), "/dev/zero");
        Assert.Contains(name, Assert.Throws<OperatorException>(Open).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(32, 1, true)]
    [InlineData(32, 2, true)]
    [InlineData(32, 3, false)]
    [InlineData(48, 1, true)]
    [InlineData(48, 2, true)]
    [InlineData(48, 3, false)]
    public void Either_key_of_a_name_gets_its_cipher(int bytes, byte shown, bool isAdmitted)
    {
        _secret = new PskSecret(KeyOf(1), IsForSha384: bytes == 48) { OtherKey = KeyOf(2) };
        TlsContext server = TlsContext.TryCreate(new TlsServerOptions { Psks = this, OnlyTls13 = true }, out _)!;
        Assert.Equal(isAdmitted, Meet(server, null, ("host", KeyOf(shown))) == "host");

        byte[] KeyOf(byte first) => [first, .. new byte[bytes - 1]];
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public void A_key_for_SHA_384_may_be_proved_by_SHA_256(byte shown, bool isAdmitted)
    {
        _secret = new PskSecret(KeyOf(1), IsForSha384: true) { OtherKey = KeyOf(2) };
        TlsContext server = TlsContext.TryCreate(new TlsServerOptions { Psks = this, OnlyTls13 = true }, out _)!;
        Assert.Equal(isAdmitted, Meet(server, null, ("host", KeyOf(shown)), likeTlshd: true) == "host");

        static byte[] KeyOf(byte first) => [first, .. new byte[47]];
    }

    private TlsFolder Open() =>
        new(_files.Folder, "nbd.tls_dir", asksClients: true, new Log("nbd", new ManualClock(), this));

    /// <summary>Makes a handshake, whose bytes reach the server in small parts.</summary>
    /// <returns>The name that the client has proved, or "refused: " and the reason.</returns>
    private static string Meet(TlsContext context, TlsFiles? certificate, (string, byte[])? psk = null,
        bool likeTlshd = false)
    {
        FakeStream wire = new(null!); // never pumped
        using TlsSession server = context.Accept();
        using TlsPeer client = new(wire, certificate, psk, likeTlshd: likeTlshd);
        TlsStep step = TlsStep.NeedsInput;
        while (step == TlsStep.NeedsInput)
        {
            byte[] part = wire.TakeTyped(50);
            Assert.NotEmpty(part);
            step = server.Handshake(part, out _);
            wire.Sent.AddRange(server.Output.ToArray());
            server.ClearOutput();
            client.Receive();
        }
        return step == TlsStep.Done ? server.PeerName : $"refused: {server.Failure}";
    }
}
