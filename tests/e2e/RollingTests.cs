using System;
using System.IO;
using System.Linq;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>What an operator does, or what happens to a whole machine, under a verifying load:
/// clients must not get an error.</summary>
[Collection(E2eCollection.Name)]
public sealed class RollingTests(ITestOutputHelper output)
{
    [Needs("fio")]
    public void Every_server_can_be_restarted_one_after_the_other_under_load()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "512M", "--pgs", "16", "--mons", "3");
        using LoadRig rig = new(cluster, "vol/load");
        foreach (string server in cluster.Servers().Where(name => name != "nbd").Order())
        {
            rig.Phase($"{server} restarted");
            cluster.StopCleanly(server).Restart();
            cluster.UntilOsdsUp(3);
            cluster.UntilClean();
        }
        rig.End(output);
    }

    /// <summary>Six OSDs on four hosts: with failure domain host, no PG has more than one replica there, and the three
    /// that are left take what was lost.</summary>
    [Needs("fio")]
    public void A_host_with_two_OSDs_may_be_lost_for_good()
    {
        using VstartCluster cluster = VstartCluster.Start("--osds", "1", "--replicas", "1", "--size",
            "512M", "--pgs", "1");
        _ = cluster.StopCleanly("nbd"); // vstart's own pool has one replica only
        cluster.Cli("image", "rm", "vol/demo").Ok();
        Shell.Until("the pool to be empty", () => cluster.Cli("pool", "rm", "vol").Code == 0);
        string[] hosts = [Environment.MachineName, Environment.MachineName, "second", "second", "third", "fourth"];
        for (int i = 1; i < hosts.Length; i++)
        {
            cluster.Cli("osd", "mkfs", "--device", DeviceOf(i), "--size", "512M", "--host", hosts[i]).Ok();
        }
        cluster.Stop();
        Shell.Fastblock("vstart", "--dir", cluster.Root, "--no-bench", "--detach", "--nbd-port", "0",
            "--osds", $"{hosts.Length}").Ok();
        cluster.Cli("pool", "create", "hosts", "--replicas", "3", "--pgs", "16", "--failure-domain", "host").Ok();
        cluster.UntilNothingMoves();
        using LoadRig rig = new(cluster, "hosts/load");
        Assert.NotEqual(0, cluster.PgsOn(2) + cluster.PgsOn(3));
        rig.Phase("both OSDs of a host lost");
        _ = cluster.KillHard("osd.2", "osd.3");
        File.Delete(DeviceOf(2));
        File.Delete(DeviceOf(3));
        cluster.UntilOsdsUp(hosts.Length - 2);
        cluster.Cli("osd", "out", "2", "3").Ok(); // a third of the cluster: the monitors leave that to people
        cluster.UntilNothingMoves();
        Assert.Equal(0, cluster.PgsOn(2) + cluster.PgsOn(3));
        rig.End(output);

        string DeviceOf(int osd) => Path.Combine(cluster.Root, $"osd.{osd}.img");
    }
}
