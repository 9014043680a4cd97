using System;
using System.IO;
using System.Linq;
using System.Net.Http;
using System.Text.Json;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>The device of a server that ended without warning passes <c>fsck</c>, whatever it was doing.</summary>
[Collection(E2eCollection.Name)]
public sealed class OfflineCheckTests(ITestOutputHelper output)
{
    private const string Image = "vol/busy";
    private const int ImageMib = 64;
    private const int Unlimited = 1_000_000;
    private const int Kills = 6;

    /// <summary>Everything is written over several times through logs that hold less, so that blocks are moved home
    /// over older contents all the time.</summary>
    [Needs("fio")]
    public void A_device_whose_server_was_killed_while_its_log_was_cleaned_is_sound()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "8");
        cluster.Cli("image", "create", Image, "--size", $"{ImageMib}M").Ok();
        using NbdServerProcess nbd = NbdServerProcess.Start(cluster, Image, FioLoad.ServerOptions);
        using (FioLoad first = FioLoad.Start(nbd.Uri, ImageMib, Unlimited)) { _ = first.Finish(cluster); }
        using FioLoad load = FioLoad.Start(nbd.Uri, ImageMib, Unlimited);
        long moving = 0;
        for (int kill = 0; kill < Kills; kill++)
        {
            UntilCleaning(cluster, load, moments: kill);
            Faults.Dead dead = cluster.KillHard("osd.1");
            moving += RequireSound(cluster, Path.Combine(cluster.Root, "osd.1.img"));
            dead.Restart();
            cluster.UntilOsdsUp(3);
        }
        _ = load.Finish(cluster);
        output.WriteLine($"{Kills} kills left {moving} blocks that were being moved home");
        cluster.RequireEqualReplicas();
        cluster.Stop();
        RequireObjectFields(Path.Combine(cluster.Root, "osd.1.img"));
    }

    [Needs("strace")]
    public void The_readers_need_no_right_to_write()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "8");
        cluster.Stop();
        string device = Path.Combine(cluster.Root, "osd.1.img"), trace = Path.Combine(cluster.Root, "trace");
        foreach (string reader in (string[])["fsck", "inspect"])
        {
            _ = Shell.Run("strace", "-fo", trace, "-P", device, "-e", "openat", Binary.Path, reader, device).Ok();
            Assert.Contains("O_RDONLY|O_DIRECT", File.ReadAllText(trace), StringComparison.Ordinal);
            Assert.DoesNotContain("O_RDWR", File.ReadAllText(trace), StringComparison.Ordinal);
        }
    }

    private static void RequireObjectFields(string device)
    {
        JsonElement row = Shell.Fastblock("inspect", device, "--objects", "--json").Json().EnumerateArray()
            .First(one => one.GetProperty("kind").GetString() == "object");
        Assert.StartsWith($"object group={row.GetProperty("group").GetString()} "
            + $"image={row.GetProperty("image").GetUInt64()} index={row.GetProperty("index").GetUInt32()} ",
            row.GetProperty("text").GetString(), StringComparison.Ordinal);
    }

    /// <summary>Waits until the log becomes shorter, and some moments more.</summary>
    private static void UntilCleaning(VstartCluster cluster, FioLoad load, int moments)
    {
        double last = 0;
        int left = -1;
        Shell.Until("the log to be cleaned", () =>
        {
            load.RequireSuccess(cluster);
            double used = LogUsed(cluster);
            if (left < 0 && used < last) { left = moments; }
            last = used;
            return left-- == 0;
        });
    }

    /// <summary>0 while the server does not answer: it may just have been started.</summary>
    private static double LogUsed(VstartCluster cluster)
    {
        try
        {
            return cluster.Metric("osd.1", "fastblock_osd_log_used_bytes");
        }
        catch (AggregateException silent) when (silent.InnerException is HttpRequestException)
        {
            return 0;
        }
    }

    /// <returns>Blocks that were being moved home.</returns>
    private static long RequireSound(VstartCluster cluster, string device)
    {
        CommandResult fsck = Shell.Fastblock("fsck", device, "--json");
        Assert.True(fsck.Code == 0, fsck.Output + fsck.Error + cluster.Logs());
        long moving = 0;
        foreach (JsonElement row in fsck.Json().EnumerateArray())
        {
            if (row.GetProperty("kind").GetString() != "objects") { continue; }
            Assert.Equal(0, row.GetProperty("damages").GetInt64());
            moving += row.GetProperty("moving").GetInt64();
        }
        return moving;
    }
}
