using System;
using System.IO;
using System.Linq;
using System.Text.Json;
using System.Threading.Tasks;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Life;

/// <summary>Versions, ok-to-stop and settings at run time, on one cluster of processes.</summary>
[Collection(E2eCollection.Name)]
public sealed class RunningClusterTests
{
    private const int SigHup = 1;

    [Fact]
    public void Settings_reach_all_servers_and_a_replaced_executable_is_seen()
    {
        using VstartCluster cluster = VstartCluster.Start("--mons", "3", "--size", "1G", "--pgs", "2");
        string config = Path.Combine(cluster.Root, "fastblock.toml"), copy = CopyOfExecutable(cluster);
        cluster.Run("vhost", [copy, "vhost", "--socket-dir", Path.Combine(cluster.Root, "v"), "--config", config]);
        Parallel.Invoke( // each waits for the servers
            () => cluster.Cli("ok-to-stop", "osd.0", "mon.0", "--wait", "--timeout", "120").Ok(),
            () => cluster.Cli("config", "set", "osd", "spin_us", "7").Ok(),
            () => cluster.Cli("config", "set", "vhost", "poll", "sleep").Ok(),
            () => cluster.Cli("config", "set", "mon", "min_in_percent", "0").Ok());
        Assert.Equal(1, cluster.Cli("ok-to-stop", "osd.0", "osd.1").Code);
        cluster.Cli("config", "set", "osd", "spin_us", "10001").Refused(2, "must be 0 to 10000");
        cluster.Cli("config", "set", "mon", "out_after_s", "1").Ok();
        Require(cluster, "vhost", "vhost.poll", "sleep cluster vhost");
        for (int mon = 0; mon < 3; mon++) { Require(cluster, $"mon.{mon}", "mon.out_after_s", "1 cluster mon"); }

        File.Delete(copy);
        Shell.Until("the replaced server", () => cluster.Cli("health").Ok().Output
            .Contains("its executable has been replaced", StringComparison.Ordinal));
        Assert.Equal(["vhost"], cluster.Cli("versions", "--json").Json().GetProperty("servers").EnumerateArray()
            .Where(server => server.GetProperty("old").GetBoolean()).Select(server => $"{server.GetProperty("role")}"));

        // With the default the OSD would stay in for ten minutes.
        cluster.Kill("osd.1");
        Shell.Until("osd.1 to be put out",
            () => cluster.Cli("health").Ok().Output.Contains("OSD_OUT", StringComparison.Ordinal));
        Assert.Equal(5, cluster.Cli("ok-to-stop", "osd.0").Code);
        cluster.StartMissing();
        Require(cluster, "osd.1", "osd.spin_us", "7 cluster osd");

        File.AppendAllText(config, "\n[osd]\nspin_us = 200\n");
        cluster.Signal("osd.1", SigHup);
        Require(cluster, "osd.1", "osd.spin_us", "200 file");
        Assert.Contains("osd.1 uses osd.spin_us = 200, from its file", cluster.Cli("config", "ls").Ok().Output,
            StringComparison.Ordinal);
        Assert.Equal("200 file", ValueOf(cluster.Cli("config", "show", "--json").Json(), "osd.spin_us"));
    }

    /// <summary>A build that is not native needs its libraries beside it.</summary>
    private static string CopyOfExecutable(VstartCluster cluster)
    {
        string folder = Directory.CreateDirectory(Path.Combine(cluster.Root, "bin")).FullName;
        string copy = Path.Combine(folder, "fastblock");
        if (File.Exists($"{Binary.Path}.dll"))
        {
            Shell.Run("cp", [.. Directory.GetFiles(Path.GetDirectoryName(Binary.Path)!), folder]).Ok();
        }
        Shell.Run("cp", Binary.Path, copy).Ok();
        return copy;
    }

    private static void Require(VstartCluster cluster, string server, string name, string expected) =>
        Shell.Until($"{name} of {server} to be {expected}",
            () => cluster.Cli("config", "show", server, "--json") is { Code: 0 } shown
                && ValueOf(shown.Json(), name) == expected);

    private static string ValueOf(JsonElement shown, string name) =>
        $"{shown.GetProperty(name.Split('.')[0]).GetProperty(name.Split('.')[1])} "
            + shown.GetProperty("sources").GetProperty(name).GetString();
}
