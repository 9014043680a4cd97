using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: what one of three OSDs still has can be used again when the two others are destroyed. Method: the
/// operator's commands, in the order that he would give them, with every refusal on the way.</summary>
[Collection(E2eCollection.Name)]
public sealed class LostMajorityTests
{
    private const string Image = "vol/left";

    [Needs("nbdcopy")]
    public void A_pool_goes_on_from_the_one_OSD_that_is_left_and_becomes_whole_again()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "8");
        cluster.Cli("image", "create", Image, "--size", "16M").Ok();
        string source = Path.Combine(cluster.Root, "source.img");
        byte[] data = new byte[16 << 20];
        new Random(7).NextBytes(data);
        File.WriteAllBytes(source, data);
        using (NbdServerProcess server = NbdServerProcess.Start(cluster, Image))
        {
            Shell.Run("nbdcopy", source, server.Uri).Ok();
        }
        cluster.RequireEqualReplicas();

        cluster.Cli("pg", "recover", "--all").Ok();
        List<Faults.Dead> dead = cluster.KillHard("osd.1", "osd.2");
        string kept = DeviceOf(cluster, 1) + ".kept";
        File.Move(DeviceOf(cluster, 1), kept);
        File.Delete(DeviceOf(cluster, 2));
        Shell.Until("the PGs to be without a majority", () => cluster.HealthCodes().Contains("PG_NO_QUORUM"));
        Shell.Until("the monitor to have led for long enough to know who is down", () =>
        {
            CommandResult refused = cluster.Cli("pg", "recover", "--all", "--accept-data-loss", "--yes");
            Assert.Equal(5, refused.Code);
            return refused.Output.Contains("is down and may come back", StringComparison.Ordinal);
        });
        cluster.Cli("osd", "rm", "1", "--force", "--allow-data-loss").Ok();
        cluster.Cli("osd", "rm", "2", "--force", "--allow-data-loss").Ok();
        cluster.Cli("pg", "recover", "--all", "--accept-data-loss").Refused(2, "there is no terminal");
        CommandResult shown = cluster.Cli("pg", "recover", "--all");
        Assert.Equal(2, shown.Code);
        Assert.Contains("would continue from osd.0", shown.Output, StringComparison.Ordinal);
        Assert.Contains("given up", shown.Output, StringComparison.Ordinal);
        CommandResult done = cluster.Cli("pg", "recover", "--all", "--accept-data-loss", "--yes", "--json").Ok();
        Assert.All(done.Json().EnumerateArray(), pg => Assert.True(pg.GetProperty("done").GetBoolean()));
        Shell.Until("the PGs to have leaders",
            () => Pgs(cluster).All(pg => pg.GetProperty("leader").ValueKind == JsonValueKind.Number));
        Shell.Until("health to say that data may be lost",
            () => cluster.HealthCodes().Contains("PG_DATA_LOSS_ACCEPTED"));
        RequireContents(cluster, data);

        // One of the lost ones comes back with all that it had: nobody listens to it, although it has its key.
        File.Move(kept, DeviceOf(cluster, 1));
        dead[0].Restart();
        Shell.Until("the OSD that comes back to hear of it",
            () => Log(cluster, "osd.1").Contains("is not in this cluster", StringComparison.Ordinal));
        Shell.Until("it to end", () => !cluster.IsRunning("osd.1"));

        // New devices in the old places.
        foreach (int osd in (int[])[1, 2])
        {
            File.Delete(DeviceOf(cluster, osd));
            cluster.Cli("osd", "mkfs", "--device", DeviceOf(cluster, osd), "--size", "256M").Ok();
            dead[osd - 1].Restart();
        }
        cluster.UntilOsdsUp(3);
        cluster.RequireEqualReplicas();
        Assert.All(Pgs(cluster), pg => Assert.Equal(3, pg.GetProperty("voters").GetArrayLength()));
        RequireContents(cluster, data);
        cluster.Cli("pg", "recover", "--all", "--clear-mark").Ok();
        Shell.Until("health to forget it", () => !cluster.HealthCodes().Contains("PG_DATA_LOSS_ACCEPTED"));
    }

    [Fact]
    public void One_command_also_recovers_the_PGs_whose_splits_the_survivor_has_missed()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "1");
        // Only clean PGs split, so the survivor's end must go unnoticed.
        cluster.Cli("config", "set", "mon", "down_after_ms", "60000").Ok();
        cluster.Cli("cluster", "set", "election-time", "60s").Ok();
        cluster.UntilClean();
        int leader = Pgs(cluster).Single().GetProperty("leader").GetInt32(), left = (leader + 1) % 3;
        Faults.Dead survivor = cluster.KillHard($"osd.{left}");
        cluster.Cli("pool", "set", "vol", "--pgs", "2").Ok();
        Shell.Until("the split", () => Pgs(cluster).Count(pg => pg.GetProperty("state").GetString() != "forking") == 2);
        int[] lost = [leader, (leader + 2) % 3];
        _ = cluster.KillHard($"osd.{lost[0]}", $"osd.{lost[1]}");
        cluster.Cli("config", "unset", "mon", "down_after_ms").Ok();
        survivor.Restart();
        foreach (int osd in lost)
        {
            Shell.Until("osd rm", () => cluster.Cli("osd", "rm", $"{osd}", "--force", "--allow-data-loss").Code == 0);
        }
        Shell.Until("the parent to be ready", () => cluster.Cli("pg", "recover", "1.0").Code == 2);
        CommandResult done = cluster.Cli("pg", "recover", "--all", "--accept-data-loss", "--yes", "--json").Ok();
        Assert.Equal(2, done.Json().EnumerateArray()
            .Count(pg => pg.GetProperty("done").GetBoolean() && pg.GetProperty("from").GetInt32() == left));
    }

    private static void RequireContents(VstartCluster cluster, byte[] data)
    {
        string copy = Path.Combine(cluster.Root, "copy.img");
        using NbdServerProcess server = NbdServerProcess.Start(cluster, Image);
        Shell.Run("nbdcopy", server.Uri, copy).Ok();
        Assert.True(data.AsSpan().SequenceEqual(File.ReadAllBytes(copy)), "the image does not hold what was written");
        Shell.Run("nbdcopy", copy, server.Uri).Ok();
    }

    private static JsonElement.ArrayEnumerator Pgs(VstartCluster cluster) =>
        cluster.Cli("pg", "ls", "--json").Json().EnumerateArray();

    private static string DeviceOf(VstartCluster cluster, int osd) => Path.Combine(cluster.Root, $"osd.{osd}.img");

    private static string Log(VstartCluster cluster, string server) =>
        File.ReadAllText(Path.Combine(cluster.Root, "logs", server + ".log"));
}
