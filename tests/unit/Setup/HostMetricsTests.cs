using System;
using System.IO;
using System.Net;
using System.Net.Http;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using System.Threading.Tasks;
using Fastblock.Native.Base;
using Fastblock.Net.Transport;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Setup;

/// <summary>Goal: the hosts of init and join serve their metrics over HTTPS, and one file verifies them all.</summary>
public sealed class HostMetricsTests : ILogOutput, IDisposable
{
    private const string Token = "0123456789abcdef0123";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fbhost");

    void ILogOutput.Write(string line) => Assert.Fail(line);

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task The_authority_of_one_host_verifies_the_address_of_another()
    {
        HostLayout first = Host("a", "127.0.0.2"), second = Host("b", "127.0.0.3");
        Assert.Null(HostMetrics.Secure(first));
        Assert.Null(HostMetrics.Secure(second));
        Assert.Equal(HostLayout.ForServers, File.GetUnixFileMode(second.MetricsKey));
        Assert.NotEqual(File.ReadAllText(first.MetricsKey), File.ReadAllText(second.MetricsKey));
        Assert.True(await IsVerifiedAsync(second, "127.0.0.3", first));
        Assert.False(await IsVerifiedAsync(second, "127.0.0.2", first));
    }

    [Fact]
    public async Task The_certificate_changes_only_with_the_token_or_the_address()
    {
        HostLayout first = Host("a", "127.0.0.2"), second = Host("b", "127.0.0.3");
        _ = HostMetrics.Secure(first);
        _ = HostMetrics.Secure(second);
        string certificate = File.ReadAllText(second.MetricsCertificate);
        _ = HostMetrics.Secure(second);
        Assert.Equal(certificate, File.ReadAllText(second.MetricsCertificate));

        _ = HostMetrics.Secure(Host("b", "127.0.0.4"));
        Assert.True(await IsVerifiedAsync(second, "127.0.0.4", first));

        File.WriteAllText(first.MetricsToken, $"new-{Token}");
        _ = HostMetrics.Secure(first);
        Assert.False(await IsVerifiedAsync(second, "127.0.0.4", first));

        File.WriteAllText(first.MetricsCertificate, "the operator's own");
        _ = HostMetrics.Secure(first);
        Assert.Equal("the operator's own", File.ReadAllText(first.MetricsCertificate));
    }

    [Fact]
    public void A_host_of_the_previous_release_gets_tls_where_the_operator_has_not_decided()
    {
        HostLayout files = Host("a", "127.0.0.2");
        string old = Regex.Replace(File.ReadAllText(files.Config), "(?m)^metrics_tls_dir.*\n", "");
        File.WriteAllText(files.Config, old + "metrics_tls_dir = \"\"\n");
        Assert.Contains(files.MetricsAuthority, HostMetrics.Secure(files), StringComparison.Ordinal);
        FastblockConfig config = ConfigReader.Load(files.Config);
        Assert.All([config.Mon.MetricsKeys, config.Osd.MetricsKeys, config.Vhost.MetricsKeys, config.Nvmf.MetricsKeys],
            keys => Assert.Equal(files.MetricsTls, keys.TlsFolder));
        Assert.Equal("", config.Worker.MetricsKeys.TlsFolder);
        Assert.Null(HostMetrics.Secure(files));
        MetricsCertificate.Delete(files);
        Assert.False(Directory.Exists(files.MetricsTls));
    }

    private HostLayout Host(string name, string address)
    {
        HostLayout files = new(Path.Combine(_folder.FullName, name));
        new HostState(files) { Host = name, MonAddress = $"{address}:7300" }.Save();
        Assert.True(Subnet.TryParse("127.0.0.0/8", out Subnet? network));
        File.WriteAllText(files.Config, HostConfig.TextOf(files, network, between: null));
        File.WriteAllText(files.MetricsToken, Token);
        return files;
    }

    /// <summary>Serves as the monitor of a host would, and reads with the token and authority of another.</summary>
    private async Task<bool> IsVerifiedAsync(HostLayout host, string address, HostLayout trusted)
    {
        using MetricsRegistry registry = new();
        MetricsAccess access =
            new(ConfigReader.Load(host.Config).Mon.MetricsKeys, new Log("mon", new ManualClock(), this));
        using MetricsServer server =
            MetricsServer.Start(new IPEndPoint(IPAddress.Parse(address), 0), registry, () => (true, ""), access);
        Assert.StartsWith("https://", server.Url, StringComparison.Ordinal);
        using X509Certificate2 authority = X509CertificateLoader.LoadCertificateFromFile(trusted.MetricsAuthority);
        using SocketsHttpHandler handler = new() { UseProxy = false };
        handler.SslOptions.CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { authority },
            RevocationMode = X509RevocationMode.NoCheck,
        };
        using HttpClient client = new(handler);
        client.DefaultRequestHeaders.Add("Authorization", $"Bearer {Token}");
        try
        {
            _ = await client.GetStringAsync(new Uri(server.Url));
            return true;
        }
        catch (HttpRequestException failure) when (failure.HttpRequestError is HttpRequestError.SecureConnectionError)
        {
            return false;
        }
    }
}
