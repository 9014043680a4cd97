using System.IO;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration;
using Xunit;

namespace Fastblock.Tests.E2e.Watch;

/// <summary>Goal: Prometheus, with the example configuration, accepts the certificates of init and join.</summary>
public sealed class HttpsScrapeTests
{
    [Needs("prometheus")]
    public void Prometheus_verifies_a_host_with_the_file_of_another()
    {
        const string Token = "0123456789abcdef0123";
        using TempDirectory folder = new();
        HostLayout trusted = new(folder.File("a")), host = new(folder.File("b"));
        IPAddress address = IPAddress.Parse("127.0.0.3");
        MetricsCertificate.Renew(trusted, Token, [IPAddress.Parse("127.0.0.2")]);
        MetricsCertificate.Renew(host, Token, [address]);
        File.WriteAllText(trusted.MetricsToken, Token);
        MetricsAccess access = new(new MetricsKeys("mon", trusted.MetricsToken, host.MetricsTls),
            new Log("mon", new BootClock(), new StderrLogOutput()));
        using MetricsRegistry registry = new();
        registry.AddGauge("fastblock_test_size_bytes", "A figure.", () => 15);
        IPEndPoint place = new(address, TestPorts.Next());
        PageAnswer targets = new("200 OK", "application/json", $$"""[{"targets":["{{place}}"]}]""");
        using MetricsServer server = MetricsServer.Start(place, registry, () => (true, ""), access, _ => targets);
        using PrometheusProcess prometheus =
            new(folder.File(""), [server.RootUrl, server.RootUrl, server.RootUrl], trusted);
        Assert.Matches("\"15\"", prometheus.UntilResult("fastblock_test_size_bytes"));
    }
}
