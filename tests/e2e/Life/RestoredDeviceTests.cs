using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Life;

/// <summary>The manual's ways out after devices were restored from copies, with the commands that it names.</summary>
[Collection(E2eCollection.Name)]
public sealed class RestoredDeviceTests
{
    private const string Image = "vol/x";

    [Needs("nbdcopy")]
    public void Two_old_copies_wait_and_the_third_OSD_brings_everything_back()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "2");
        string newest = CopyWriteAndPutBack(cluster, ["osd.0", "osd.1"], out Faults.Dead third);
        Shell.Until("the copies to be told", () => cluster.HealthCodes().Contains("OSD_RESTORED"));
        third.Restart();
        Shell.Until("the PGs to continue", () => Recover(cluster).Code == 0);
        cluster.UntilClean();
        Assert.Equal(newest, Read(cluster));

        cluster.Cli("osd", "clear-mark", "7").Refused(3, "osd.7");
        cluster.Cli("osd", "clear-mark", "0").Ok();
        Assert.Contains("OSD_RESTORED", cluster.HealthCodes());
        Assert.Equal("osd.0 has no mark\nosd.1: the mark is gone\n",
            cluster.Cli("osd", "clear-mark", "0", "osd.1").Ok().Output);
        Assert.DoesNotContain("OSD_RESTORED", cluster.HealthCodes());
    }

    [Needs("nbdcopy")]
    public void A_diverged_replica_is_kept_until_the_operator_chooses()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "2");
        string newest = CopyWriteAndPutBack(cluster, ["mon.0", "osd.0", "osd.1"], out Faults.Dead third);
        Assert.NotEqual(newest, Read(cluster));
        // Until the monitor has heard that the copies serve, they may still give way to the third OSD.
        Shell.Until("the copies to report", () => cluster.HealthCodes() is var codes && codes.Contains("OSD_DOWN")
            && codes.Contains("PG_DEGRADED") && !codes.Contains("PG_INACTIVE"));
        third.Restart();
        Shell.Until("the monitor to take the newer map",
            () => cluster.Cli("mon", "recover", "--without-last-changes").Code == 0
                && cluster.HealthCodes().Contains("PG_DIVERGED"),
            () => cluster.Cli("mon", "recover").Error + cluster.Cli("health").Output + cluster.Logs());
        Shell.Until("both PGs to be shown", () => cluster.Cli("pg", "recover", "--all", "--discard").Output
            .Split("would give up what only osd.2 has").Length == 3);
        Shell.Until("a choice to be asked for", () => Recover(cluster).Output
            .Split("writes that are kept on osd.2").Length == 3);
        Assert.Contains("--discard keeps its side", Recover(cluster, "--from", "0").Output, StringComparison.Ordinal);

        Recover(cluster, "--from", "2").Ok();
        cluster.UntilClean();
        Assert.Equal(newest, Read(cluster));
        Assert.DoesNotContain("PG_DIVERGED", cluster.HealthCodes());
    }

    private static CommandResult Recover(VstartCluster cluster, params string[] options) =>
        cluster.Cli(["pg", "recover", "--all", "--accept-data-loss", "--yes", .. options]);

    /// <summary>Copies the devices of servers, writes the image, and starts all but osd.2 on the copies.</summary>
    /// <returns>Digest of the written image, all of which osd.2 has.</returns>
    private static string CopyWriteAndPutBack(VstartCluster cluster, string[] restored, out Faults.Dead third)
    {
        cluster.Cli("image", "create", Image, "--size", "32M").Ok();
        _ = cluster.StopCleanly("nbd"); // it would know a newer map than a restored monitor
        _ = cluster.StopCleanly("worker"); // so would this client
        List<Faults.Dead> stopped = cluster.KillHard(restored);
        foreach (string server in restored)
        {
            Shell.Run("cp", "--sparse=always", DeviceOf(cluster, server), DeviceOf(cluster, server) + ".copy").Ok();
        }
        stopped.ForEach(server => server.Restart());
        cluster.UntilOsdsUp(3);
        string source = Path.Combine(cluster.Root, "source");
        File.WriteAllBytes(source, [.. Enumerable.Repeat((byte)7, 1 << 20)]);
        string digest;
        using (NbdServerProcess server = NbdServerProcess.Start(cluster, Image))
        {
            Shell.Run("nbdcopy", source, server.Uri).Ok();
            digest = server.Digest();
        }
        cluster.RequireEqualReplicas();
        stopped = cluster.KillHard([.. restored, "osd.2"]);
        foreach (string server in restored)
        {
            File.Move(DeviceOf(cluster, server) + ".copy", DeviceOf(cluster, server), overwrite: true);
        }
        third = stopped[^1];
        stopped[..^1].ForEach(server => server.Restart());
        return digest;
    }

    private static string DeviceOf(VstartCluster cluster, string server) => Path.Combine(cluster.Root, server + ".img");

    private static string Read(VstartCluster cluster)
    {
        using NbdServerProcess server = NbdServerProcess.Start(cluster, Image, "--take-over");
        return server.Digest();
    }
}
