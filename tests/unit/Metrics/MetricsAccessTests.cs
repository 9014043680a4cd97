using System;
using System.Collections.Generic;
using System.IO;
using System.Net;
using System.Net.Http;
using System.Net.Http.Headers;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Threading.Tasks;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Tests.Unit.Kit;
using Fastblock.Tests.Unit.Tls;
using Xunit;

namespace Fastblock.Tests.Unit.Metrics;

/// <summary>Who may read the pages of a server.</summary>
public sealed class MetricsAccessTests : ILogOutput, IDisposable
{
    private const string Token = "0123456789abcdefXYZ";

    private readonly string _file = Path.GetTempFileName();
    private readonly List<string> _lines = [];
    private readonly Log _log;

    public MetricsAccessTests()
    {
        _log = new Log("mon", new ManualClock(), this);
        File.WriteAllText(_file, $"{Token}\n");
    }

    void ILogOutput.Write(string line) => _lines.Add(line);

    public void Dispose() => File.Delete(_file);

    private MetricsServer Serve(MetricsRegistry registry, MetricsKeys keys) =>
        MetricsServer.Start(new IPEndPoint(IPAddress.Loopback, 0), registry, () => (true, "osd.3 is fine"),
            new MetricsAccess(keys, _log),
            path => path == "/" ? new PageAnswer("200 OK", "text/html", "a page") : null);

    [Fact]
    public async Task A_token_opens_the_pages()
    {
        using MetricsRegistry registry = new();
        registry.AddGauge("fastblock_test_size_bytes", "A size.", () => 15);
        using MetricsServer server = Serve(registry, new MetricsKeys("mon", _file));
        string basic = Convert.ToBase64String(Encoding.ASCII.GetBytes($"anybody:{Token}"));
        (string, string?, HttpStatusCode, string)[] cases =
        [
            ("metrics", null, HttpStatusCode.Unauthorized, "metrics_token_file"),
            ("metrics", $"Bearer {Token}0", HttpStatusCode.Unauthorized, "metrics_token_file"),
            ("metrics", $"Bearer {Token[..^1]}", HttpStatusCode.Unauthorized, "metrics_token_file"),
            ("metrics", "Basic !", HttpStatusCode.Unauthorized, "metrics_token_file"),
            ("metrics", $"Bearer {Token}", HttpStatusCode.OK, "fastblock_test_size_bytes 15"),
            ("metrics", $"Basic {basic}", HttpStatusCode.OK, "fastblock_test_size_bytes 15"),
            ("", null, HttpStatusCode.Unauthorized, "metrics_token_file"),
            ("", $"Basic {basic}", HttpStatusCode.OK, "a page"),
            ("", $"Bearer {Token}", HttpStatusCode.OK, "a page"),
            ("health", null, HttpStatusCode.OK, ""),
            ("health", $"Bearer {Token}", HttpStatusCode.OK, "osd.3 is fine\n"),
        ];
        using HttpClient client = new();
        foreach ((string page, string? shown, HttpStatusCode status, string text) in cases)
        {
            using HttpRequestMessage request = new(HttpMethod.Get, new Uri($"http://{server.EndPoint}/{page}"));
            if (shown is not null) { request.Headers.Authorization = AuthenticationHeaderValue.Parse(shown); }
            using HttpResponseMessage reply = await client.SendAsync(request);
            string body = await reply.Content.ReadAsStringAsync();
            Assert.Equal((page, shown, status), (page, shown, reply.StatusCode));
            Assert.True(text.Length == 0 ? body.Length == 0 : body.Contains(text, StringComparison.Ordinal), body);
            Assert.Equal(status == HttpStatusCode.Unauthorized, reply.Headers.WwwAuthenticate.Count == 1);
        }
    }

    [Fact]
    public void A_new_token_counts_at_once_unless_it_is_unusable()
    {
        MetricsAccess access = new(new MetricsKeys("osd", _file), _log);
        Assert.True(access.Admits($"Bearer {Token}"));
        File.WriteAllText(_file, "short");
        File.SetLastWriteTimeUtc(_file, DateTime.UnixEpoch);
        Assert.True(access.Admits($"Bearer {Token}"));
        Assert.Contains("the old one stays", Assert.Single(_lines), StringComparison.Ordinal);
        OperatorException refused = Assert.Throws<OperatorException>(() =>
            new MetricsAccess(new MetricsKeys("osd", _file), _log));
        Assert.StartsWith("osd.metrics_token_file", refused.Message, StringComparison.Ordinal);
        File.WriteAllText(_file, $"{Token}2");
        Assert.False(access.Admits($"Bearer {Token}"));
        Assert.True(access.Admits($"bearer {Token}2"));
    }

    [Fact]
    public async Task The_pages_come_over_https_with_a_folder_of_keys()
    {
        using TlsFiles files = new();
        using MetricsRegistry registry = new();
        registry.AddGauge("fastblock_test_size_bytes", new string('x', 100_000), () => 15); // several records
        using MetricsServer server = Serve(registry, new MetricsKeys("mon", TlsFolder: files.Folder));
        Assert.StartsWith("https://", server.Url, StringComparison.Ordinal);
        using X509Certificate2 authority = X509CertificateLoader.LoadCertificateFromFile(files.At("ca-cert.pem"));
        using HttpClientHandler handler = new()
        {
            ServerCertificateCustomValidationCallback = (_, _, chain, _) =>
            {
                chain!.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
                chain.ChainPolicy.CustomTrustStore.Add(authority);
                chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
                return chain.Build((X509Certificate2)chain.ChainElements[0].Certificate);
            },
        };
        using HttpClient client = new(handler);
        string text = await client.GetStringAsync(new Uri(server.Url));
        Assert.Contains("fastblock_test_size_bytes 15", text, StringComparison.Ordinal);
        using HttpClient plain = new();
        _ = await Assert.ThrowsAsync<HttpRequestException>(() =>
            plain.GetStringAsync(new Uri($"http://{server.EndPoint}/metrics")));
    }
}
