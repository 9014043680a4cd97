using System;
using System.IO;
using System.Linq;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.E2e.Packages;
using Xunit;
using Xunit.Abstractions;

namespace Fastblock.Tests.E2e.Life;

/// <summary>Goal: a cluster of each release is upgraded one process at a time, and no client gets an error. Method: the
/// release's own vstart makes the cluster. Its NBD server carries one verified load, and one of this version
/// another.</summary>
[Collection(E2eCollection.Name)]
public sealed class UpgradeTests(ITestOutputHelper output)
{
    [NeedsRelease("0.1.0", "fio", "git")]
    public void A_released_cluster_is_upgraded_under_load_from_the_first_release() => Upgrade("0.1.0");

    [NeedsRelease("0.2.0", "fio", "git")]
    public void A_released_cluster_is_upgraded_under_load_from_the_second_release() => Upgrade("0.2.0");

    private void Upgrade(string version)
    {
        string released = TestPackages.Released(version);
        using VstartCluster cluster =
            VstartCluster.Over(Path.Combine(Directory.CreateTempSubdirectory("fb").FullName, "c"), _ => []);
        _ = Shell.Run(released, "vstart", "--dir", cluster.Root, "--no-bench", "--detach", "--nbd-port", "0", "--size",
            "256M", "--pgs", "4", "--mons", "3", "--timeout", "240").Ok();
        using FioLoad old = FioLoad.Start(cluster.NbdUri, mib: 16, perSecond: 200);
        using LoadRig rig = new(cluster, "vol/load", perSecond: 200);
        foreach (string server in cluster.Servers().Where(name => name != "nbd").Order(StringComparer.Ordinal))
        {
            rig.Phase($"{server} upgraded");
            Faults.Dead dead = cluster.StopCleanly(server);
            cluster.Run(server, [Binary.Path, .. dead.Command[1..]]);
            Shell.Until($"{server} to be back", () => IsWhole(cluster));
            cluster.UntilClean();
        }
        _ = old.Finish(cluster);
        rig.End(output, stallMaxMillis: double.MaxValue);
    }

    private static bool IsWhole(VstartCluster cluster) =>
        cluster.Cli("health", "--timeout", "5") is { Code: 0, Output: string health }
        && !health.Contains("_DOWN", StringComparison.Ordinal);
}
