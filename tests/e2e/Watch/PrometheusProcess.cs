using System;
using System.Collections.Generic;
using System.IO;
using System.Net.Http;
using System.Text.Json;
using System.Text.RegularExpressions;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Setup.Local;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.E2e.Watch;

/// <summary>A real Prometheus with the example configuration and the rules of the package. Only addresses, the paths
/// of files and intervals are replaced.</summary>
internal sealed class PrometheusProcess : IDisposable
{
    private readonly HttpClient _client = new();
    private readonly ProcessId _id;
    private readonly string _url, _log;

    /// <param name="pages">Addresses of the status pages of three monitors.</param>
    /// <param name="host">Files of a host, with the token and the authority; null = the servers use neither.</param>
    public PrometheusProcess(string folder, IReadOnlyList<string> pages, HostLayout? host = null)
    {
        string config = Path.Combine(folder, "prometheus.yml"), token = Path.Combine(folder, "metrics.token");
        File.WriteAllText(token, "not needed on loopback");
        File.Copy(Shipped("fastblock-alerts.yml"), Path.Combine(folder, "fastblock-alerts.yml"));
        string text = File.ReadAllText(Shipped("prometheus.yml"))
            .Replace("15s", "1s", StringComparison.Ordinal)
            .Replace("/etc/prometheus/metrics.token", host?.MetricsToken ?? token, StringComparison.Ordinal);
        text = host is null ? Regex.Replace(text, ".*tls_config.*\n", "")
            : text.Replace("/etc/prometheus/ca-cert.pem", host.MetricsAuthority, StringComparison.Ordinal);
        int next = 0;
        File.WriteAllText(config, Regex.Replace(text, "https://[^/]+/", _ => pages[next++]));
        _url = $"127.0.0.1:{TestPorts.Next()}";
        _log = Path.Combine(folder, "prometheus.log");
        Assert.Equal(Errno.None, ChildProcess.TryStart("/usr/bin/env", ["prometheus", $"--config.file={config}",
            $"--storage.tsdb.path={folder}/tsdb", $"--web.listen-address={_url}"], _log, out _id));
    }

    public static string Shipped(string name) => RepositoryFiles.PathOf("Roles", "Setup", "files", "monitoring", name);

    /// <summary>Waits until a query has a result that is a number. A wrong query fails at once.</summary>
    /// <returns>The first series as JSON.</returns>
    public string UntilResult(string query)
    {
        string found = "";
        Shell.Until($"a result of {query}", () =>
        {
            Assert.True(ChildProcess.IsAlive(_id), File.ReadAllText(_log));
            found = Ask(query) ?? "";
            return found.Length > 0;
        });
        return found;
    }

    /// <returns>The first series whose value is a number; null if there is none, or while Prometheus starts.</returns>
    public string? Ask(string query)
    {
        string text;
        try
        {
            using HttpRequestMessage request = new(HttpMethod.Get,
                $"http://{_url}/api/v1/query?query={Uri.EscapeDataString(query)}");
            using HttpResponseMessage answer = _client.Send(request);
            if ((int)answer.StatusCode == 503) { return null; }
            text = answer.Content.ReadAsStringAsync().Result;
            Assert.True(answer.IsSuccessStatusCode, $"{query}: {text}");
        }
        catch (HttpRequestException) { return null; }
        using JsonDocument json = JsonDocument.Parse(text);
        foreach (JsonElement series in json.RootElement.GetProperty("data").GetProperty("result").EnumerateArray())
        {
            if (series.GetProperty("value")[1].GetString() != "NaN") { return series.GetRawText(); }
        }
        return null;
    }

    public void Dispose()
    {
        _ = ChildProcess.TrySignal(_id, ChildProcess.SIGKILL);
        Shell.Until("Prometheus to end", () => !ChildProcess.IsAlive(_id));
        _client.Dispose();
    }
}
