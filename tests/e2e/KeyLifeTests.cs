using System;
using System.IO;
using System.Net;
using System.Net.Http;
using System.Text.RegularExpressions;
using Fastblock.Native.Linux;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: a cluster that a script has made gets its keys as the manual says, and survives the loss of the
/// administrator's. Method: one monitor, one OSD and one NBD server, with metrics at the wildcard address.</summary>
[Collection(E2eCollection.Name)]
public sealed class KeyLifeTests
{
    private const int Permission = 8;

    [Needs("openssl")]
    public void Keys_are_required_lost_and_recovered()
    {
        string root = Path.Combine(Directory.CreateTempSubdirectory("fb").FullName, "c");
        string At(string name) => Path.Combine(root, name);
        foreach (string folder in (string[])["logs", "pids"]) { _ = Directory.CreateDirectory(At(folder)); }
        using VstartCluster cluster = VstartCluster.Over(root, _ => []);
        string mon = $"127.0.0.1:{TestPorts.Next()}", osd = $"127.0.0.1:{TestPorts.Next()}";
        File.WriteAllText(At("fastblock.toml"), $"[cluster]\nmons = [\"{mon}\"]\n");
        void Start(string role, params string[] options) => cluster.Run(role,
            [Binary.Path, role, .. options, "--metrics", "0.0.0.0:0", "--config", At("fastblock.toml")]);

        cluster.Cli("mon", "mkfs", "--device", At("mon.img"), "--id", "0", "--mons", mon, "--cluster",
            Guid.NewGuid().ToString(), "--auth", "optional").Ok();
        Start("mon", "--device", At("mon.img"));
        cluster.Cli("osd", "mkfs", "--device", At("osd.img"), "--size", "300M").Ok();
        Start("osd", "--device", At("osd.img"), "--public-address", osd);
        Shell.Until("the OSD to report", () => cluster.Cli("health").Output is var health
            && health.Contains("AUTH_OPTIONAL", StringComparison.Ordinal)
            && health.Contains("2 monitors and OSDs show their metrics", StringComparison.Ordinal));
        cluster.Cli("pool", "create", "vol", "--replicas", "1", "--pgs", "1").Ok();
        cluster.Cli("image", "create", "vol/a", "--size", "8M").Ok();
        foreach (string role in (string[])["mon", "osd"]) { AwaitMetrics(root, role, areShown: true); }

        Assert.Matches("no metrics until .*metrics_token_file: mon.0 .*osd.0",
            cluster.Cli("auth", "require", "--out", At("fastblock.key")).Ok().Error);
        Assert.DoesNotContain("AUTH_OPTIONAL", cluster.Cli("health").Output, StringComparison.Ordinal);
        cluster.Cli("status", "--key", "none").Refused(Permission, "--key FILE");
        cluster.Cli("auth", "add", "vm1", "--write", "vol/a", "--out", At("vm1.key")).Ok();
        Start("nbd", "vol/a", "--listen", At("nbd.sock"), "--key", At("vm1.key"));
        foreach (string role in (string[])["mon", "osd", "nbd"]) { AwaitMetrics(root, role, areShown: false); }

        // A right that ends while the image is open.
        cluster.Cli("auth", "rights", "vm1", "--read", "vol/a").Ok();
        Shell.Until("the export to end", () => !cluster.IsRunning("nbd"));
        Assert.Contains($"'fastblock auth rights vm1 --add --write vol/a' (key file {At("vm1.key")}",
            File.ReadAllText(At("logs/nbd.log")), StringComparison.Ordinal);

        Assert.Contains("encrypt", cluster.Cli("status").Ok().Output, StringComparison.Ordinal);
        string[] verified = ["bench", "rw", "vol/a", "--rw", "randrw", "--time", "0.2", "--verify"];
        cluster.Cli(verified).Ok();
        foreach ((string address, string name) in ((string, string)[])[(mon, "mon.0"), (osd, "osd.0")])
        {
            string said = Shell.Run("openssl", "s_client", "-connect", address, "-alpn", "fastblock-seal", "-cert",
                At("vm1.key"), "-key", At("vm1.key")).Ok().Output;
            Assert.Matches($"(?s)subject=CN ?= ?{name}.*ALPN protocol: fastblock-seal", said);
        }

        File.Delete(At("fastblock.key"));
        cluster.Cli("auth", "ls").Refused(Permission, "--key FILE");
        cluster.Signal("mon", ChildProcess.SIGTERM);
        Shell.Until("the monitor to end", () => !cluster.IsRunning("mon"));
        cluster.Cli("auth", "recover", "--device", At("mon.img"), "--out", At("fastblock.key")).Ok();
        Start("mon", "--device", At("mon.img"));
        Shell.Until("the new key to count", () => cluster.Cli("auth", "rm", "vm1").Code == 0);
        cluster.Cli(verified).Ok();
        cluster.Cli("auth", "optional").Ok();
        AwaitMetrics(root, "osd", areShown: true);
    }

    private static void AwaitMetrics(string root, string role, bool areShown)
    {
        Match port = Match.Empty;
        Shell.Until($"the metrics of {role}", () => (port = Regex.Match(
            File.ReadAllText(Path.Combine(root, "logs", $"{role}.log")), @"metrics at \S+:(\d+)/")).Success);
        using HttpClient client = new();
        (HttpStatusCode Status, string Text) Get(string page)
        {
            using HttpResponseMessage reply =
                client.GetAsync(new Uri($"http://127.0.0.1:{port.Groups[1].Value}/{page}")).Result;
            return (reply.StatusCode, reply.Content.ReadAsStringAsync().Result);
        }

        HttpStatusCode wanted = areShown ? HttpStatusCode.OK : HttpStatusCode.Forbidden;
        Shell.Until($"{wanted} from {role}", () => Get("metrics").Status == wanted);
        Assert.Contains(areShown ? "fastblock_" : $"set {role}.metrics_token_file", Get("metrics").Text,
            StringComparison.Ordinal);
        Shell.Until($"{role} to be healthy", () => Get("health").Status == HttpStatusCode.OK);
        Assert.Equal(areShown, Get("health").Text.Length > 0);
    }
}
