using System;
using System.IO;
using System.Linq;
using Fastblock.Net.Transport;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.E2e.Packages;
using Xunit;

namespace Fastblock.Tests.E2e.Life;

/// <summary>Goal: a cluster of the previous release is upgraded one process at a time, ends encrypted, and no client
/// gets an error. While it is mixed, it takes snapshots, splits a pool and backfills, under a leading monitor of each
/// release, and a server can go back. Method: the release's own vstart makes the cluster. Its NBD server carries one
/// verified load, and one of this version another. In the end the devices must pass fsck.</summary>
[Collection(E2eCollection.Name)]
public sealed class UpgradeTests(ITestOutputHelper output)
{
    private static readonly string[] Snapshots = ["vol/demo@first", "vol/load@first"];

    private static string Released => TestPackages.Released(Levels.PreviousRelease);

    [NeedsRelease(Levels.PreviousRelease, "fio", "git")]
    public void A_cluster_of_the_previous_release_is_upgraded_under_load()
    {
        using VstartCluster cluster = StartRelease(size: "2G"); // eight snapshots keep old blocks
        using FioLoad old = FioLoad.Start(cluster.NbdUri, mib: 16, perSecond: 200);
        using LoadRig rig = new(cluster, "vol/load", perSecond: 200);
        _ = Old(cluster, $"snap create {string.Join(' ', Snapshots)} --timeout 120").Ok();
        _ = Old(cluster, $"image clone {Snapshots[0]} vol/clone").Ok();
        string[] taken = DigestsOfSnapshots(cluster);
        ReplaceAndSnapshot(cluster, rig, "osd.0");
        Split(cluster, rig, pgs: 8);
        _ = Shell.Run(Released, "vstart", "--dir", cluster.Root, "--no-bench", "--detach", "--nbd-port", "0",
            "--osds", "4", "--timeout", "240").Ok();
        BackfillToAndFromTheFourthOsd(cluster, rig);

        foreach (string server in (string[])["mon.0", "mon.1", "mon.2", "osd.1"])
        {
            ReplaceAndSnapshot(cluster, rig, server);
        }
        Split(cluster, rig, pgs: 16);
        _ = cluster.Cli("osd", "in", "3").Ok();
        BackfillToAndFromTheFourthOsd(cluster, rig);
        Faults.Dead leftBehind = cluster.StopCleanly("osd.3");

        // osd.2 still runs the release, so the way back is open.
        foreach (string server in (string[])["mon.0", "osd.0"])
        {
            Replace(cluster, rig, server, Released);
            Replace(cluster, rig, server, Binary.Path);
        }
        Assert.False(IsEncrypted(cluster));
        Replace(cluster, rig, "osd.2", Binary.Path);
        Shell.Until("the level to rise", () => IsEncrypted(cluster));
        Assert.Contains("CLUSTER_UPGRADED", cluster.Cli("events", "--json").Ok().Output, StringComparison.Ordinal);

        Split(cluster, rig, pgs: 32);
        Assert.Equal(taken, DigestsOfSnapshots(cluster));
        Assert.Equal(taken[0], DigestOf(cluster, "vol/clone"));
        _ = Old(cluster, "bench rw vol/clone --rw randwrite --range 16M --verify --time 1").Ok();
        _ = old.Finish(cluster);
        rig.End(output, stallMaxMillis: double.MaxValue);
        CommandResult back = Shell.Run(Released, leftBehind.Command[1..]);
        Assert.NotEqual(0, back.Code);
        Assert.Contains("osd.3 runs an older release", back.Error, StringComparison.Ordinal);
        foreach (Faults.Dead dead in cluster.KillHard("osd.0", "osd.1", "osd.2"))
        {
            _ = Shell.Fastblock("fsck", dead.Command[Array.IndexOf(dead.Command, "--device") + 1]).Ok();
        }
    }

    private static VstartCluster StartRelease(string size)
    {
        VstartCluster cluster =
            VstartCluster.Over(Path.Combine(Directory.CreateTempSubdirectory("fb").FullName, "c"), _ => []);
        CommandResult start = Shell.Run(Released, "vstart", "--dir", cluster.Root, "--no-bench", "--detach",
            "--nbd-port", "0", "--size", size, "--pgs", "4", "--mons", "3", "--timeout", "240");
        if (start.Code != 0) { cluster.Dispose(); }
        _ = start.Ok();
        return cluster;
    }

    /// <summary>Runs a command of the release.</summary>
    private static CommandResult Old(VstartCluster cluster, string line) =>
        Shell.Run(Released, [.. line.Split(' '), "--config", Path.Combine(cluster.Root, "fastblock.toml")]);

    /// <summary>Starts a server again with another executable, and waits until all PGs are clean.</summary>
    private static void Replace(VstartCluster cluster, LoadRig rig, string server, string executable)
    {
        rig.Phase($"{server} replaced");
        Faults.Dead dead = cluster.StopCleanly(server);
        cluster.Run(server, [executable, .. dead.Command[1..]]);
        Shell.Until($"{server} to be back", () => IsUp(cluster, server));
        cluster.UntilClean();
    }

    private static void ReplaceAndSnapshot(VstartCluster cluster, LoadRig rig, string server)
    {
        Replace(cluster, rig, server, Binary.Path);
        _ = cluster.Cli("snap", "create", $"vol/demo@{server}", $"vol/load@{server}", "--timeout", "120").Ok();
    }

    /// <summary>Begins when osd.3, which runs the release, has come in. It is out in the end.</summary>
    private static void BackfillToAndFromTheFourthOsd(VstartCluster cluster, LoadRig rig)
    {
        rig.Phase("backfill");
        Shell.Until("osd.3 to get PGs", () => cluster.PgsOn(3) > 0);
        cluster.UntilNothingMoves();
        _ = cluster.Cli("osd", "out", "3").Ok();
        Shell.Until("osd.3 to lose its PGs", () => cluster.PgsOn(3) == 0);
        cluster.UntilNothingMoves();
    }

    private static void Split(VstartCluster cluster, LoadRig rig, int pgs)
    {
        rig.Phase($"split into {pgs}");
        _ = cluster.Cli("pool", "set", "vol", "--pgs", $"{pgs}").Ok();
        Shell.Until("splits", () => cluster.Cli("status", "--json").Json().GetProperty("pgs_clean").GetInt32() == pgs);
    }

    private static bool IsEncrypted(VstartCluster cluster) => cluster.Cli("status", "--json").Json()
        .GetProperty("flags").EnumerateArray().Any(flag => flag.GetString() == "encrypt");

    private static string[] DigestsOfSnapshots(VstartCluster cluster) =>
        Array.ConvertAll(Snapshots, snapshot => DigestOf(cluster, snapshot));

    private static string DigestOf(VstartCluster cluster, string image)
    {
        // An export refuses endings such as .lzo, which a random name can have.
        string file = Path.Combine(cluster.Root, Path.GetRandomFileName() + ".raw");
        _ = cluster.Cli("image", "export", image, file).Ok();
        return Shell.Run("sha256sum", file).Ok().Output.Split(' ')[0];
    }

    private static bool IsUp(VstartCluster cluster, string server)
    {
        CommandResult versions = cluster.Cli("versions", "--json", "--timeout", "5");
        return versions.Code == 0 && versions.Json().GetProperty("servers").EnumerateArray()
            .Any(one => one.GetProperty("name").GetString() == server && one.GetProperty("running").GetBoolean());
    }
}
