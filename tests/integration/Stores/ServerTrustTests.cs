using System;
using System.Linq;
using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Stores;
using Xunit;

namespace Fastblock.Tests.Integration.Stores;

/// <summary>Goal: any certificate of a server's chain serves as its CA, and nothing else does.</summary>
public sealed class ServerTrustTests
{
    private static readonly X509Certificate2 Root = Issue("root", null), Signer = Issue("signer", Root),
        Server = Issue("server", Signer, address: "127.0.0.1");

    [Fact]
    public void Each_certificate_of_the_chain_is_enough()
    {
        foreach (X509Certificate2 given in (X509Certificate2[])[Root, Signer, Server])
        {
            Assert.Equal(PemOf(given), Connect([given], Server, Signer));
        }
        Assert.Equal(PemOf(Server, Signer), Connect([Server, Signer], Server));
    }

    [Fact]
    public void Of_a_bundle_only_the_chain_is_used() =>
        Assert.Equal(PemOf(Root), Connect([Issue("a", null), Root, Issue("b", null)], Server, Signer));

    [Fact]
    public void A_given_signer_vouches_only_for_what_it_has_signed()
    {
        X509Certificate2 forger = Issue("signer", Root), forged = Issue("server", forger, address: "127.0.0.1");
        Refused("not trusted", [Signer], forged, Signer);
        Refused("not trusted", [Signer], forged, forger);
        Refused("not trusted", [Server], forged, Signer);
        Refused("not trusted", [Server], Issue("below", Server, address: "127.0.0.1"), Server);
    }

    [Fact]
    public void A_given_certificate_needs_the_right_name_and_time()
    {
        X509Certificate2 other = Issue("server", Signer, address: "127.0.0.2");
        X509Certificate2 expired = Issue("server", Signer, address: "127.0.0.1", daysLeft: -1);
        Refused("another name", [other], other, Signer);
        Refused("not valid now", [expired], expired, Signer);
        Refused("not valid now", [Signer], expired, Signer);
    }

    private static void Refused(string words, X509Certificate2[] given, params X509Certificate2[] sent) =>
        Assert.Contains(words, Assert.Throws<S3Exception>(() => Connect(given, sent)).Message);

    /// <returns>The given certificates that were used.</returns>
    private static string Connect(X509Certificate2[] given, params X509Certificate2[] sent)
    {
        SslStreamCertificateContext context =
            SslStreamCertificateContext.Create(sent[0], [.. sent[1..]], offline: true);
        using LoopbackServer server = new((stream, _) =>
        {
            using SslStream tls = new(stream);
            try { tls.AuthenticateAsServer(new SslServerAuthenticationOptions { ServerCertificateContext = context }); }
            catch (AuthenticationException) { return; }
            _ = tls.Read(new byte[4096]);
            tls.Write("HTTP/1.1 403 x\r\nContent-Length: 0\r\n\r\n"u8);
        });
        RepoAccess access = new() { Endpoint = $"https://{server.Address}", Bucket = "b", Ca = PemOf(given) };
        return S3Connections.FindAuthorities(access, TimeSpan.FromMinutes(1));
    }

    private static string PemOf(params X509Certificate2[] all) =>
        string.Concat(all.Select(one => one.ExportCertificatePem() + "\n"));

    /// <summary>All have one serial number and no key identifiers, so only signatures tell them apart.</summary>
    /// <param name="issuer">Null = it signs itself.</param>
    /// <param name="address">That of a server; null = it is an authority.</param>
    private static X509Certificate2 Issue(string name, X509Certificate2? issuer, string? address = null,
        int daysLeft = 2)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using ECDsa? issuerKey = issuer?.GetECDsaPrivateKey();
        CertificateRequest request = new($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(address is null, false, 0, true));
        if (address is not null)
        {
            SubjectAlternativeNameBuilder names = new();
            names.AddIpAddress(IPAddress.Parse(address));
            request.CertificateExtensions.Add(names.Build());
        }
        DateTimeOffset now = DateTimeOffset.UtcNow;
        using X509Certificate2 signed = request.Create(issuer?.SubjectName ?? request.SubjectName,
            X509SignatureGenerator.CreateForECDsa(issuerKey ?? key), now.AddDays(-2), now.AddDays(daysLeft), [1]);
        return signed.CopyWithPrivateKey(key);
    }
}
