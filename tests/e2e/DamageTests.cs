using System;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>The medium of one OSD rots: clients notice nothing, and it is repaired from the other replicas.</summary>
[Collection(E2eCollection.Name)]
public sealed class DamageTests
{
    private const string Image = "vol/rot";
    private const int ImageMib = 32;

    /// <summary>Where no client looks, because another replica leads: only a comparison or a scrub finds it.</summary>
    [Needs("nbdcopy")]
    public void A_damaged_replica_is_named_and_repaired()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "8");
        byte[] block = Prepare(cluster, 5 << 20);
        string osd = Faults.OtherOsd(cluster.LeaderOf(Image, 5 << 20));
        Rot(cluster, osd, block);

        CommandResult text = cluster.Cli("fsck", "--compare", "vol", "--timeout", "300");
        Assert.True(text.Code == 1, text.Output + text.Error);
        Assert.Contains($"DAMAGED: {osd}: 1 damaged blocks, the first: image ", text.Output, StringComparison.Ordinal);
        Shell.Until("the damage to be in the health", () => cluster.HealthCodes().Contains("OSD_CORRUPTION"));
        Shell.Until("the block to be repaired",
            () => Log(cluster, osd).Contains(": repaired", StringComparison.Ordinal));
        cluster.RequireEqualReplicas();
        Assert.Contains("1 damaged blocks found while comparing replicas",
            Log(cluster, osd), StringComparison.Ordinal);
    }

    [Needs("nbdcopy", "qemu-io")]
    public void A_backup_names_the_block_that_no_replica_has_and_works_once_that_is_overwritten()
    {
        const int Offset = (5 << 20) + (17 * Units.BlockBytes);
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "2", "--osds", "1");
        Rot(cluster, "osd.0", Prepare(cluster, Offset));
        cluster.Cli("repo", "add", "safe", $"{cluster.Root}/safe", "--out", $"{cluster.Root}/safe.repo").Ok();
        cluster.Cli("backup", "now", Image).Refused(1, $"at byte {Offset}: the stored data is damaged");
        using (NbdServerProcess server = NbdServerProcess.Start(cluster, Image))
        {
            Shell.Run("qemu-io", "-f", "raw", "-c", $"write {Offset} 4k", server.Uri).Ok();
        }
        cluster.Cli("backup", "now", Image).Ok();
    }

    /// <summary>The simulator shows what a salvage brings back.</summary>
    [Needs("nbdcopy")]
    public void A_salvage_needs_consent_and_takes_no_block_that_fails_a_sound_checksum()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "2", "--osds", "1");
        Rot(cluster, "osd.0", Prepare(cluster, (5 << 20) + (17 * Units.BlockBytes)));
        cluster.UntilClean();
        cluster.Cli("pg", "scrub", "--all").Ok();
        Shell.Until("the scrub to find the block", () => Damaged().Any(one => ScrubbedAt(one) > 0));
        JsonElement before = Damaged().Single();
        string pg = before.GetProperty("pg").GetString()!;

        cluster.Cli("pg", "recover", pg, "--damaged").Refused(2, "can be salvaged");
        JsonElement begun = cluster.Cli("pg", "recover", pg, "--damaged", "--accept-data-loss", "--yes", "--json")
            .Ok().Json();

        Assert.Equal(1, begun.GetProperty("salvaging").GetInt32());
        Shell.Until("the salvage to end, and the block to stay bad",
            () => Damaged().Any(one => ScrubbedAt(one) > ScrubbedAt(before)));
        Assert.DoesNotContain("are salvaged", Log(cluster, "osd.0"), StringComparison.Ordinal);

        JsonElement[] Damaged() => [.. cluster.Cli("pg", "ls", "--json").Json().EnumerateArray()
            .Where(one => one.GetProperty("unrepairable").GetInt32() > 0)];

        static long ScrubbedAt(JsonElement one) => one.GetProperty("scrubbed_ms").GetInt64();
    }

    [Needs("nbdcopy")]
    public void A_scrub_finds_and_repairs_what_nobody_reads()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "8");
        byte[] block = Prepare(cluster, 9 << 20);
        string leader = cluster.LeaderOf(Image, 9 << 20);
        string osd = Faults.OtherOsd(leader);
        Rot(cluster, osd, block);
        cluster.UntilClean();
        CommandResult scrub = cluster.Cli("pg", "scrub", "--all", "--wait", "--timeout", "300", "--json");
        Assert.True(scrub.Code == 0, scrub.Output + scrub.Error + cluster.Logs());
        Assert.Equal(8, scrub.Json().GetProperty("pgs").GetInt32());
        Shell.Until("the block to be repaired",
            () => Log(cluster, osd).Contains(": repaired", StringComparison.Ordinal));
        foreach (JsonElement pg in cluster.Cli("pg", "ls", "--json").Json().EnumerateArray())
        {
            Assert.True(pg.GetProperty("scrubbed_ms").GetInt64() > 0);
            Assert.Equal(0, pg.GetProperty("unrepairable").GetInt32());
        }
        cluster.RequireEqualReplicas();
    }

    /// <summary>A block of the leader's own device is damaged, and read while a client
    /// verifies what it writes.</summary>
    [Needs("fio", "nbdcopy")]
    public void A_client_that_reads_damaged_blocks_notices_nothing()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "8");
        byte[] block = Prepare(cluster, 17 << 20);
        string leader = cluster.LeaderOf(Image, 17 << 20);
        Rot(cluster, leader, block);
        using NbdServerProcess server = NbdServerProcess.Start(cluster, Image, FioLoad.ServerOptions);
        using FioLoad load = FioLoad.Start(server.Uri, mib: 16, perSecond: 1000); // not where the block is
        string copy = Path.GetTempFileName();
        Shell.Run("nbdcopy", server.Uri, copy).Ok();
        byte[] read = File.ReadAllBytes(copy);
        File.Delete(copy);
        _ = load.Finish(cluster);
        Assert.True(read.AsSpan(17 << 20, block.Length).SequenceEqual(block));
        Assert.Contains("the device does not give back what was written there", Log(cluster, leader),
            StringComparison.Ordinal);
        Shell.Until("the block to be repaired",
            () => Log(cluster, leader).Contains(": repaired", StringComparison.Ordinal));
        cluster.RequireEqualReplicas();
    }

    /// <summary>The file system under the device is shut down, so that all writes to it
    /// fail from one moment on.</summary>
    [Needs("fio", "mkfs.ext4", "mount", "umount", "cp", "python3")]
    public void An_OSD_whose_device_fails_a_write_ends_with_the_reason_and_the_others_go_on()
    {
        const string ShutDown =
            "import fcntl, os, sys; fcntl.ioctl(os.open(sys.argv[1], os.O_RDONLY), 0x8004587d, b'\\2\\0\\0\\0')";
        Shell.RequireMounts();
        string disk = Path.GetTempFileName();
        string folder = Directory.CreateTempSubdirectory("fbm").FullName;
        try
        {
            using (FileStream file = File.OpenWrite(disk)) { file.SetLength(400 * Units.MiB); }
            Shell.Run("mkfs.ext4", "-q", "-F", disk).Ok();
            Shell.RunOrSkip("mount", "-o", "loop", disk, folder);
            using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "8");
            cluster.Cli("image", "create", Image, "--size", "96M").Ok();
            string device = Path.Combine(folder, "osd.img");
            Faults.Dead dead = cluster.KillHard("osd.1");
            Shell.Run("cp", "--sparse=always", DeviceOf(cluster, "osd.1"), device).Ok();
            string[] command = dead.Command;
            int at = Array.FindIndex(command, word => word is "--device" or "-d");
            Assert.True(at >= 0, string.Join(' ', command));
            command[at + 1] = device;
            dead.Restart();
            try
            {
                cluster.UntilOsdsUp(3);
                using NbdServerProcess server = NbdServerProcess.Start(cluster, Image, FioLoad.ServerOptions);
                using FioLoad load = FioLoad.Start(server.Uri, mib: 64, perSecond: 2_000);
                Shell.Run("python3", "-c", ShutDown, folder).Ok();
                Shell.Until("the OSD to end", () => !cluster.IsRunning("osd.1"));
                Shell.Until("the health to say why", () =>
                    cluster.Cli("health", "--timeout", "5").Output.Contains("the device failed a write",
                        StringComparison.Ordinal));
                _ = load.Finish(cluster);
                Assert.Contains("this OSD ends so that others take over", Log(cluster, "osd.1"),
                    StringComparison.Ordinal);
            }
            finally
            {
                if (cluster.IsRunning("osd.1")) { cluster.Kill("osd.1"); }
            }
        }
        finally
        {
            Shell.Until("the file system to be free",
                () => Shell.Run("umount", folder).Code == 0 || !IsMounted(folder));
            Directory.Delete(folder);
            File.Delete(disk);
        }
    }

    private static bool IsMounted(string folder) =>
        File.ReadAllText("/proc/mounts").Contains(folder, StringComparison.Ordinal);

    /// <summary>An image with random contents, and one known block at an offset of it.</summary>
    private static byte[] Prepare(VstartCluster cluster, int offset)
    {
        cluster.Cli("image", "create", Image, "--size", $"{ImageMib}M").Ok();
        byte[] block = new byte[Units.BlockBytes];
        new Random(1).NextBytes(block);
        using NbdServerProcess server = NbdServerProcess.Start(cluster, Image);
        string source = Path.GetTempFileName();
        byte[] data = new byte[ImageMib << 20];
        new Random(2).NextBytes(data);
        block.CopyTo(data, offset);
        File.WriteAllBytes(source, data);
        Shell.Run("nbdcopy", source, server.Uri).Ok();
        File.Delete(source);
        return block;
    }

    private static string Log(VstartCluster cluster, string server) =>
        File.ReadAllText(Path.Combine(cluster.Root, "logs", $"{server}.log"));

    private static string DeviceOf(VstartCluster cluster, string osd) => Path.Combine(cluster.Root, $"{osd}.img");

    /// <summary>Flips a bit in every copy of the block on an OSD's device, in the log or at home.</summary>
    private static void Rot(VstartCluster cluster, string osd, byte[] block)
    {
        UntilLogRests(cluster, osd);
        using FileStream file = File.Open(DeviceOf(cluster, osd), FileMode.Open, FileAccess.ReadWrite,
            FileShare.ReadWrite);
        byte[] read = new byte[block.Length];
        int copies = 0;
        for (long at = 0; at < file.Length; at += read.Length)
        {
            file.Position = at;
            file.ReadExactly(read);
            if (!read.AsSpan().SequenceEqual(block)) { continue; }
            read[100] ^= 1;
            file.Position = at;
            file.Write(read);
            file.Flush(flushToDisk: true);
            copies++;
        }
        Assert.NotEqual(0, copies);
    }

    /// <summary>What is being moved home at that moment would arrive there unharmed.</summary>
    private static void UntilLogRests(VstartCluster cluster, string osd)
    {
        double used = -1;
        Stopwatch since = Stopwatch.StartNew();
        Shell.Until("the log to be left alone", () =>
        {
            double now = cluster.Metric(osd, "fastblock_osd_log_used_bytes");
            if (now != used) { since.Restart(); }
            used = now;
            return since.ElapsedMilliseconds > 500;
        });
    }
}
