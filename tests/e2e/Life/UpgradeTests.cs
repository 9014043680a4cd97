using System;
using System.IO;
using System.Linq;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.E2e.Packages;
using Xunit;
using Xunit.Abstractions;

namespace Fastblock.Tests.E2e.Life;

/// <summary>Goal: a cluster of each release is upgraded one process at a time, its checksums and devices are switched,
/// it takes its first snapshot, its pool splits, and no client gets an error. The release keeps another pool.
/// Method: the release's own vstart makes the cluster. Its NBD server carries one verified load, and one of this
/// version another. In the end the devices must pass fsck.</summary>
[Collection(E2eCollection.Name)]
public sealed class UpgradeTests(ITestOutputHelper output)
{
    private static readonly string[] Snapshots = ["vol/demo@first", "vol/load@first"];

    [NeedsRelease("0.1.0", "fio", "git")]
    public void A_released_cluster_is_upgraded_under_load_from_the_first_release() => Upgrade("0.1.0");

    [NeedsRelease("0.2.0", "fio", "git")]
    public void A_released_cluster_is_upgraded_under_load_from_the_second_release() => Upgrade("0.2.0");

    /// <summary>This release has snapshots, clones and splits. They work at each step, also for its clients.</summary>
    [NeedsRelease("0.3.0", "fio", "git")]
    public void A_released_cluster_is_upgraded_under_load_from_the_third_release()
    {
        string released = TestPackages.Released("0.3.0");
        using VstartCluster cluster = StartRelease(released, size: "2G"); // eight snapshots keep old blocks
        using FioLoad old = FioLoad.Start(cluster.NbdUri, mib: 16, perSecond: 200);
        using LoadRig rig = new(cluster, "vol/load", perSecond: 200);
        _ = Old(cluster, released, $"snap create {string.Join(' ', Snapshots)} --timeout 120").Ok();
        _ = Old(cluster, released, $"image clone {Snapshots[0]} vol/clone").Ok();
        string[] taken = DigestsOfSnapshots(cluster);
        foreach (string server in ServersOf(cluster))
        {
            // An older leader gives no key the right to a request that it does not know.
            CommandResult early = cluster.Cli("upgrade", "checksums");
            bool isLeaderOld = early.Error.Contains("leading monitor is older", StringComparison.Ordinal);
            early.Refused(isLeaderOld ? 8 : 5, "version");
            Replace(cluster, rig, server);
            _ = cluster.Cli("snap", "create", $"vol/demo@{server}", $"vol/load@{server}", "--timeout", "120").Ok();
        }
        SwitchChecksums(cluster, rig);
        rig.Phase("split");
        _ = cluster.Cli("pool", "set", "vol", "--pgs", "16").Ok();
        Shell.Until("splits", () => cluster.Cli("status", "--json").Json().GetProperty("pgs_clean").GetInt32() == 16);
        Assert.Equal(taken, DigestsOfSnapshots(cluster));
        Assert.Equal(taken[0], DigestOf(cluster, "vol/clone"));
        _ = Old(cluster, released, "bench rw vol/clone --rw randwrite --range 16M --verify --time 1").Ok();
        _ = old.Finish(cluster);
        rig.End(output, stallMaxMillis: double.MaxValue);
        foreach (Faults.Dead dead in cluster.KillHard(OsdsOf(cluster)))
        {
            _ = Shell.Fastblock("fsck", dead.Command[Array.IndexOf(dead.Command, "--device") + 1]).Ok();
            Shell.Run(released, dead.Command[1..]).Refused(5, "use a newer fastblock");
        }
    }

    [NeedsRelease("0.3.0", "git")]
    public void A_monitor_that_would_drop_a_kept_osd_is_not_recovered()
    {
        string released = TestPackages.Released("0.3.0");
        using VstartCluster cluster = StartRelease(released, mons: "1");
        cluster.Kill("mon.0");
        File.Copy($"{cluster.Root}/mon.0.img", $"{cluster.Root}/old.img");
        cluster.Run("mon.0", [released, "mon", "--device", $"{cluster.Root}/mon.0.img"]);
        _ = cluster.Cli("image", "create", "vol/newer", "--size", "1M", "--timeout", "120").Ok();
        _ = cluster.Cli("bench", "rw", "vol/newer", "--fill", "--time", "0.1").Ok();
        cluster.Kill("mon.0");
        cluster.Run("mon.0", [released, "mon", "--device", $"{cluster.Root}/old.img"]);
        Shell.Until("a preview", () => IsOld() && cluster.Cli("mon", "recover", "--check").Code == 0);
        cluster.Cli("mon", "recover", "--keep-osd", "0").Refused(5, "older than 0.4.0");
        Assert.True(IsOld());

        // The OSDs are still old, and so are their copies.
        cluster.Kill("mon.0");
        cluster.Run("mon.0", [Binary.Path, "mon", "--device", $"{cluster.Root}/old.img"]);
        Shell.Until("a warning", () => cluster.Cli("mon", "recover", "--force", "--check").Output
            .Contains("INCOMPLETE: an older version", StringComparison.Ordinal));
        cluster.Cli("mon", "recover").Refused(5, "an older version has written");

        bool IsOld() => cluster.Cli("health").Output.Contains("MON_STORE_OLD", StringComparison.Ordinal);
    }

    /// <summary>Monitors of this release send settings, but refuse <c>osd.write_once</c>. So the operator cannot keep
    /// the way back open yet.</summary>
    [NeedsRelease("0.2.0", "git")]
    public void A_new_OSD_keeps_the_older_format_until_the_monitors_are_upgraded()
    {
        using VstartCluster cluster =
            VstartCluster.Over(Path.Combine(Directory.CreateTempSubdirectory("fb").FullName, "c"), _ => []);
        _ = Shell.Run(TestPackages.Released("0.2.0"), "vstart", "--dir", cluster.Root, "--no-bench", "--detach",
            "--nbd-port", "0", "--size", "256M", "--pgs", "4", "--timeout", "240").Ok();
        // These monitors would ignore a guard or a label, so they must get none.
        Assert.Single(cluster.Cli("image", "ls", "--json").Json().EnumerateArray());
        Assert.All(["rm vol/demo --id 9", "rename vol/demo x --id 9", "resize vol/demo -s 1G --id 9", "ls --label a",
            "create vol/x -s 1M --label a=b", "create vol/x -s 1M --if-missing", "label vol/demo a=b"],
            line => cluster.Cli(["image", .. line.Split(' ')]).Refused(5, "too old"));
        string device = Path.Combine(cluster.Root, "osd.3.img");
        _ = cluster.Cli("osd", "mkfs", "--device", device, "--size", "256M").Ok();
        cluster.Run("osd.3", [Binary.Path, "osd", "--device", device, "--public-address", "127.0.0.1:0", "--config",
            Path.Combine(cluster.Root, "fastblock.toml")]);
        // The first answer has long arrived when a second one has changed a setting.
        Shell.Until("the OSD to report", () => cluster.Cli("config", "show", "osd.3").Code == 0);
        _ = cluster.Cli("config", "set", "osd", "slow_op_ms", "4321").Ok();
        Shell.Until("the OSD to take a setting",
            () => cluster.Cli("config", "show", "osd.3").Output.Contains("4321", StringComparison.Ordinal));
        Assert.False(HasSwitched(cluster, "osd.3"));
        cluster.Run("mon.0", [Binary.Path, .. cluster.StopCleanly("mon.0").Command[1..]]);
        Shell.Until("the new OSD to write once", () => HasSwitched(cluster, "osd.3"));
    }

    private void Upgrade(string version)
    {
        string released = TestPackages.Released(version);
        using VstartCluster cluster = StartRelease(released);
        _ = Old(cluster, released, "pool create same --replicas 3 --pgs 2 --failure-domain osd").Ok();
        _ = Old(cluster, released, "image create same/a --size 16M").Ok();
        using FioLoad old = FioLoad.Start(cluster.NbdUri, mib: 16, perSecond: 200);
        using LoadRig rig = new(cluster, "vol/load", perSecond: 200);
        foreach (string server in ServersOf(cluster))
        {
            CommandResult refusal = Snapshot(cluster);
            bool isMon = server.StartsWith("mon.", StringComparison.Ordinal);
            Shell.Until("the leader to know the versions of all monitors", () =>
            {
                bool isKnown = isMon || !refusal.Error.Contains("not every monitor", StringComparison.Ordinal);
                if (!isKnown) { refusal = Snapshot(cluster); }
                return isKnown;
            });
            refusal.Refused(5, isMon ? "upgrade" : server);
            Replace(cluster, rig, server);
        }
        string[] osds = OsdsOf(cluster);
        Assert.DoesNotContain(osds, osd => HasSwitched(cluster, osd));
        string older = $"Small writes are written twice on {string.Join(", ", osds.Order(StringComparer.Ordinal))}:";
        Assert.Contains(older, cluster.Cli("versions").Ok().Output, StringComparison.Ordinal);
        Snapshot(cluster).Refused(5, "fastblock config set osd write_once all");
        SwitchChecksums(cluster, rig);
        rig.Phase("devices switched");
        _ = cluster.Cli("config", "set", "osd", "write_once", "all").Ok();
        Shell.Until("all OSDs to write once", () => osds.All(osd => HasSwitched(cluster, osd)));
        Shell.Until("the monitors to know of it", () =>
            cluster.Cli("versions", "--json").Output.Split("\"writes_once\": true").Length == osds.Length + 1);
        rig.Phase("first snapshot");
        _ = Snapshot(cluster).Ok();
        string[] taken = DigestsOfSnapshots(cluster);
        rig.LetRun(2);
        Assert.Equal(taken, DigestsOfSnapshots(cluster));
        cluster.Cli("pool", "set", "vol", "--pgs", "16").Refused(5, "has vol/demo open");
        _ = old.Finish(cluster);
        _ = cluster.StopCleanly("nbd");
        rig.Phase("split");
        _ = cluster.Cli("pool", "set", "vol", "--pgs", "16").Ok();
        Shell.Until("splits", () => cluster.Cli("status", "--json").Json().GetProperty("pgs_clean").GetInt32() == 18);
        _ = Old(cluster, released, "bench rw same/a --rw randwrite --verify --time 1").Ok();
        Assert.Contains("no pool", Old(cluster, released, "bench rw vol/demo --rw randread --time 1").Error,
            StringComparison.Ordinal);
        Assert.Equal(taken, DigestsOfSnapshots(cluster));
        rig.End(output, stallMaxMillis: double.MaxValue);
        foreach (Faults.Dead dead in cluster.KillHard(osds))
        {
            string device = dead.Command[Array.IndexOf(dead.Command, "--device") + 1];
            Assert.Contains("write_once=yes", Shell.Fastblock("fsck", device).Ok().Output, StringComparison.Ordinal);
            CommandResult back = Shell.Run(released, dead.Command[1..]);
            back.Refused(5, "use a newer fastblock");
            _ = Assert.Single(back.Error.Trim().Split('\n'));
        }
    }

    private static VstartCluster StartRelease(string released, string size = "256M", string mons = "3")
    {
        VstartCluster cluster =
            VstartCluster.Over(Path.Combine(Directory.CreateTempSubdirectory("fb").FullName, "c"), _ => []);
        CommandResult start = Shell.Run(released, "vstart", "--dir", cluster.Root, "--no-bench", "--detach",
            "--nbd-port", "0", "--size", size, "--pgs", "4", "--mons", mons, "--timeout", "240");
        if (start.Code != 0) { cluster.Dispose(); }
        _ = start.Ok();
        return cluster;
    }

    /// <summary>Runs a command of the release.</summary>
    private static CommandResult Old(VstartCluster cluster, string released, string line) =>
        Shell.Run(released, [.. line.Split(' '), "--config", Path.Combine(cluster.Root, "fastblock.toml")]);

    /// <summary>Returns the monitors, then the OSDs.</summary>
    private static string[] ServersOf(VstartCluster cluster) =>
        [.. cluster.Servers().Where(name => name != "nbd").Order(StringComparer.Ordinal)];

    private static string[] OsdsOf(VstartCluster cluster) =>
        [.. cluster.Servers().Where(name => name.StartsWith("osd.", StringComparison.Ordinal))];

    /// <summary>Starts a server again with this version, and waits until all PGs are clean.</summary>
    private static void Replace(VstartCluster cluster, LoadRig rig, string server)
    {
        rig.Phase($"{server} upgraded");
        Faults.Dead dead = cluster.StopCleanly(server);
        cluster.Run(server, [Binary.Path, .. dead.Command[1..]]);
        Shell.Until($"{server} to be back", () => IsWhole(cluster));
        cluster.UntilClean();
    }

    private static void SwitchChecksums(VstartCluster cluster, LoadRig rig)
    {
        Assert.False(cluster.Cli("versions", "--json").Json().GetProperty("checksums_upgraded").GetBoolean());
        rig.Phase("checksums switched");
        Shell.Until("the monitors to know all versions", () => cluster.Cli("upgrade", "checksums").Code == 0);
        Shell.Until("all OSDs to make sums", () => OsdsOf(cluster).All(osd =>
            File.ReadAllText(Path.Combine(cluster.Root, "logs", $"{osd}.log"))
                .Contains("new blocks get sums from now on", StringComparison.Ordinal)));
        Assert.False(cluster.Cli("upgrade", "checksums", "--json").Json().GetProperty("changed").GetBoolean());
        Assert.True(cluster.Cli("versions", "--json").Json().GetProperty("checksums_upgraded").GetBoolean());
    }

    /// <summary>Asks for one moment of both images. One has an owner of the release.</summary>
    private static CommandResult Snapshot(VstartCluster cluster) =>
        cluster.Cli(["snap", "create", .. Snapshots, "--timeout", "120"]);

    private static string[] DigestsOfSnapshots(VstartCluster cluster) =>
        Array.ConvertAll(Snapshots, snapshot => DigestOf(cluster, snapshot));

    private static string DigestOf(VstartCluster cluster, string image)
    {
        // An export refuses endings such as .lzo, which a random name can have.
        string file = Path.Combine(cluster.Root, Path.GetRandomFileName() + ".raw");
        _ = cluster.Cli("image", "export", image, file).Ok();
        return Shell.Run("sha256sum", file).Ok().Output.Split(' ')[0];
    }

    private static bool HasSwitched(VstartCluster cluster, string osd) =>
        File.ReadAllText(Path.Combine(cluster.Root, "logs", $"{osd}.log"))
            .Contains("small writes are written once from now on", StringComparison.Ordinal);

    private static bool IsWhole(VstartCluster cluster) =>
        cluster.Cli("health", "--timeout", "5") is { Code: 0, Output: string health }
        && !health.Contains("_DOWN", StringComparison.Ordinal);
}
