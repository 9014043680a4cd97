using System;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Fastblock.Native.Linux;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

[Collection(E2eCollection.Name)]
public sealed class VstartTests
{
    private const int HangUp = 1;

    [Fact]
    public void A_cluster_starts_works_stops_and_comes_back_with_its_data()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "1G", "--pgs", "16");
        JsonElement status = cluster.Status();
        Assert.Equal(3, status.GetProperty("osds_up").GetInt32());
        // A leadership may be on its way to the preferred OSD.
        Shell.Until("all PGs to be active", () => cluster.Status().GetProperty("pgs_active").GetInt32() == 16);

        cluster.Cli("image", "create", "vol/keep", "--size", "64M").Ok();
        JsonElement first = cluster.Cli("bench", "rw", "vol/keep", "--rw", "write", "--bs", "64k", "--qd",
            "4", "--time", "1", "--verify", "--json").Json();
        Assert.True(first.GetProperty("verified_blocks").GetInt64() > 10);
        foreach (string key in (string[])["iops", "mb_s", "cpu_us_per_op", "device_bytes_per_byte"])
        {
            Assert.True(first.GetProperty(key).GetDouble() > 0, key);
        }
        foreach (string key in (string[])["mean", "p50", "p99", "p99_9", "max"])
        {
            Assert.True(first.GetProperty("lat_us").GetProperty(key).GetDouble() > 0, key);
        }
        double stages = first.GetProperty("write_stages_us").EnumerateObject().Sum(stage => stage.Value.GetDouble());
        // they are all of it
        Assert.InRange(stages / first.GetProperty("lat_us").GetProperty("mean").GetDouble(), 0.8, 1.1);
        JsonElement both = cluster.Cli("bench", "rw", "vol/keep", "--rw", "write", "--bs", "64k", "--qd",
            "5", "--range", "8M", "--fill", "--time", "1", "--core", "0,0", "--verify", "--json").Json();
        // all of the range: each core has filled its half
        Assert.Equal(128, both.GetProperty("verified_blocks").GetInt64());
        Assert.EndsWith("QD5 on 2 cores", both.GetProperty("name").GetString(), StringComparison.Ordinal);
        // Each of three replicas has written what the client has.
        Assert.True(first.GetProperty("device_per_op").GetProperty("written_bytes").GetDouble() >= 2 * 65536);
        cluster.Cli("image", "create", "vol/vm-1", "--size", "1M").Ok();
        cluster.Cli("image", "create", "vol/vm-2", "--size", "2M").Ok();
        JsonElement two = cluster.Cli("bench", "rw", "vol/vm", "--images", "2", "--qd", "4", "--rw", "randrw",
            "--write-percent", "0", "--fill", "--time", "0.1", "--verify", "--json").Json();
        Assert.EndsWith("QD4 with 0 % writes on each of 2 images", two.GetProperty("name").GetString(),
            StringComparison.Ordinal);
        Assert.Equal(two.GetProperty("operations").GetInt64() + 768, two.GetProperty("verified_blocks").GetInt64());
        cluster.Cli("image", "rm", "vol/vm-1").Ok();
        cluster.Cli("image", "rm", "vol/vm-2").Ok();
        // Each run has offsets of its own, unless it is to repeat one.
        Assert.NotEqual(first.GetProperty("seed").GetUInt32(), both.GetProperty("seed").GetUInt32());
        Assert.Contains("\n  seed: 77\n",
            cluster.Cli("bench", "rw", "vol/keep", "--time", "0.1", "--seed", "77").Ok().Output,
            StringComparison.Ordinal);
        string before = Digest(cluster, "vol/keep");
        string unasked = cluster.Cli("bench", "rw", "vol/keep", "--time", "0.2", "--json").Json().GetProperty("name")
            .GetString()!;
        // the digest below says that nothing was written
        Assert.StartsWith("randread", unasked, StringComparison.Ordinal);
        // What is in the log only counts as well: the same room by pool and by OSD, once the last reports have come.
        Shell.Until("the OSDs to report what the pool uses", () =>
        {
            JsonElement df = cluster.Cli("df", "--json").Json();
            long pools = Sum(df.GetProperty("pools")), osds = Sum(df.GetProperty("osds"));
            return pools > 0 && osds >= pools && df.GetProperty("used_bytes").GetInt64() == osds;
        });

        cluster.Stop();
        foreach (string server in (string[])["mon.0", "osd.0", "osd.1", "osd.2", "nbd", "worker"])
        {
            Assert.False(cluster.IsRunning(server), server);
        }
        cluster.StartMissing();
        Assert.Equal(before, Digest(cluster, "vol/keep"));
        cluster.UntilClean();
        Shell.Until("good health",
            () => cluster.Status().GetProperty("health").GetProperty("status").GetString() == "HEALTH_OK");
    }

    [Fact]
    public void What_died_is_started_again_and_nothing_else()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "512M", "--pgs", "8", "--nvmf");
        string pids = Path.Combine(cluster.Root, "pids");
        string monBefore = File.ReadAllText(Path.Combine(pids, "mon.0.pid")),
            osdBefore = File.ReadAllText(Path.Combine(pids, "osd.1.pid"));
        cluster.Kill("osd.1");
        cluster.Kill("nvmf");
        Shell.Until("health to miss the OSD", () => cluster.HealthCodes().Contains("OSD_DOWN"));
        string health = cluster.Cli("health").Ok().Output;
        Assert.Contains($"'fastblock vstart --detach --no-bench --dir {cluster.Root}'", health,
            StringComparison.Ordinal);
        Assert.DoesNotMatch("journalctl|fastblock join", health);
        cluster.StartMissing();
        Assert.True(cluster.IsRunning("osd.1"));
        Assert.True(cluster.IsRunning("nvmf"), "the start has not said --nvmf again");
        Assert.Equal(monBefore, File.ReadAllText(Path.Combine(pids, "mon.0.pid")));
        Assert.NotEqual(osdBefore, File.ReadAllText(Path.Combine(pids, "osd.1.pid")));
        cluster.UntilClean();
    }

    /// <summary>vstart was killed between the mkfs of a device and its final name; and the host
    /// that mkfs was told stays.</summary>
    [Fact]
    public void A_device_that_was_made_but_has_no_name_yet_is_used_under_its_id()
    {
        using VstartCluster cluster = VstartCluster.Start("--osds", "2", "--replicas", "1", "--size",
            "512M", "--pgs", "2");
        cluster.Cli("osd", "mkfs", "--device", Path.Combine(cluster.Root, "osd.2.img.new"), "--size",
            "512M", "--host", "elsewhere").Ok();
        Shell.Fastblock("vstart", "--dir", cluster.Root, "--no-bench", "--detach", "--nbd-port", "0",
            "--osds", "3").Ok();
        JsonElement osds = cluster.Cli("osd", "ls", "--json").Json();
        Assert.Equal(3, osds.GetArrayLength());
        Assert.True(osds[2].GetProperty("up").GetBoolean());
        Assert.Equal("elsewhere", osds[2].GetProperty("host").GetString());
        Assert.False(File.Exists(Path.Combine(cluster.Root, "osd.2.img.new")));
    }

    [Fact]
    public void Three_monitors_and_memory_devices_work_too()
    {
        using VstartCluster cluster = VstartCluster.Start("--mons", "3", "--device", "mem", "--size",
            "512M", "--pgs", "8");
        Assert.Equal(3, cluster.Status().GetProperty("mons").GetArrayLength());
        // The cluster has required keys from its first moment, so that its mode has never changed.
        Assert.DoesNotContain("AUTH_MODE", cluster.Cli("events", "--json").Ok().Output, StringComparison.Ordinal);
        cluster.Cli("image", "create", "vol/x", "--size", "32M").Ok();
        cluster.Cli("bench", "rw", "vol/x", "--rw", "randrw", "--qd", "8", "--time", "1", "--verify").Ok();
        foreach (string file in Directory.GetFiles(cluster.Root))
        {
            Assert.DoesNotContain("osd.", Path.GetFileName(file), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_stopped_cluster_starts_again_after_a_monitor_has_lost_its_device()
    {
        using VstartCluster cluster = VstartCluster.Start("--mons", "3", "--size", "512M", "--pgs", "4");
        _ = Shell.Fastblock("vstart", "stop", "--dir", cluster.Root).Ok();
        File.Delete(Path.Combine(cluster.Root, "mon.2.img"));
        _ = Shell.Fastblock("vstart", "--dir", cluster.Root, "--no-bench", "--detach").Ok();
        Assert.Equal(3, cluster.Status().GetProperty("mons").GetArrayLength());
    }

    [Fact]
    public void Memory_osds_have_the_numbers_that_the_cluster_gives_them()
    {
        using VstartCluster cluster = VstartCluster.Start("--osds", "5", "--device", "mem", "--size",
            "512M", "--pgs", "8");
        for (int id = 0; id < 5; id++)
        {
            string log = File.ReadAllText(Path.Combine(cluster.Root, "logs", $"osd.{id}.log"));
            Assert.Contains($"osd.{id} serves", log, StringComparison.Ordinal);
        }
        cluster.Kill("osd.2");
        CommandResult again = Shell.Fastblock("vstart", "--dir", cluster.Root, "--no-bench", "--detach");
        Assert.Contains("osd.2 had its data in memory and is gone for good", again.Error, StringComparison.Ordinal);
        Shell.Until("the cluster to miss osd.2", () => IsDown(cluster, 2));
    }

    [Fact]
    public void Two_starts_at_once_on_one_folder_leave_no_server_behind()
    {
        using VstartCluster cluster = StoppedCluster(out string[] again);
        using Process first = BeginStart(cluster, again);
        CommandResult second = Shell.Fastblock(again);
        GoOn(first);
        second.Refused(5, "another vstart is starting or stopping the cluster");
        Shell.Finish(first, Binary.Path, again).Ok();
        cluster.Stop();
        foreach (string folder in Directory.GetDirectories("/proc"))
        {
            if (!int.TryParse(Path.GetFileName(folder), out int pid) || ChildProcess.StartTimeOf(pid) == 0)
            {
                continue;
            }
            Assert.DoesNotContain(cluster.Root, CommandLineOf(pid), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_stop_waits_for_a_start_to_finish()
    {
        using VstartCluster cluster = StoppedCluster(out string[] again);
        using Process first = BeginStart(cluster, again);
        string[] end = ["vstart", "stop", "--dir", cluster.Root, "--timeout", "300"];
        using Process stop = Shell.Start(Binary.Path, end);
        string? said = stop.StandardError.ReadLine();
        GoOn(first);
        Assert.Contains("waiting for it", said, StringComparison.Ordinal);
        Shell.Finish(first, Binary.Path, again).Ok();
        Shell.Finish(stop, Binary.Path, end).Ok();
        RequireNothingRuns(cluster);
    }

    [Fact]
    public void The_end_of_the_terminal_stops_a_cluster_in_the_foreground()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "512M", "--pgs", "8");
        string[] foreground = ["vstart", "--dir", cluster.Root, "--no-bench"];
        // The tests may run under nohup, and a signal that is ignored is inherited so.
        using Process process = Shell.Start("env", ["--default-signal=HUP", Binary.Path, .. foreground]);
        while (process.StandardError.ReadLine() is { } line && !line.Contains("Ctrl-C", StringComparison.Ordinal)) { }
        Assert.True(ChildProcess.TrySignal(new ProcessId(process.Id, ChildProcess.StartTimeOf(process.Id)), HangUp));
        Shell.Finish(process, Binary.Path, foreground).Ok();
        RequireNothingRuns(cluster);
    }

    [Fact]
    public void Servers_read_their_settings_again_on_a_hang_up_and_go_on()
    {
        using VstartCluster cluster = StoppedCluster(out string[] again);
        string[] start = ["--ignore-signal=HUP", Binary.Path, .. again]; // as under nohup
        Shell.Finish(Shell.Start("env", start), "env", start).Ok();
        string config = Path.Combine(cluster.Root, "fastblock.toml"), sound = File.ReadAllText(config);
        HangUpAll("[log]\nlevel = \"loud\"\n", "all settings stay as they are");
        HangUpAll($"{sound}\n[log]\nlevel = \"debug\"\n", "log.level = \"debug\"");
        File.WriteAllText(config, sound);

        void HangUpAll(string text, string said)
        {
            File.WriteAllText(config, text);
            foreach (string server in (string[])["nbd", "osd.1", "mon.0"])
            {
                cluster.Signal(server, HangUp);
                Shell.Until($"{server} to say '{said}'",
                    () => File.ReadAllText(Path.Combine(cluster.Root, "logs", $"{server}.log"))
                        .Contains(said, StringComparison.Ordinal));
                Assert.True(cluster.IsRunning(server));
            }
        }
    }

    [Fact]
    public void A_busy_nbd_port_is_told_before_anything_starts()
    {
        using Socket busy = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        busy.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        busy.Listen();
        int port = ((IPEndPoint)busy.LocalEndPoint!).Port;
        string folder = Directory.CreateTempSubdirectory("fb").FullName;
        Shell.Fastblock("vstart", "--dir", Path.Combine(folder, "c"), "--nbd-port", $"{port}")
            .Refused(5, $"port {port} of 127.0.0.1 is in use");
        Assert.False(Directory.Exists(Path.Combine(folder, "c")));
        Directory.Delete(folder, recursive: true);
    }

    /// <param name="again">The command that starts it.</param>
    private static VstartCluster StoppedCluster(out string[] again)
    {
        VstartCluster cluster = VstartCluster.Start("--size", "512M", "--pgs", "8");
        again = ["vstart", "--dir", cluster.Root, "--no-bench", "--detach"];
        cluster.Stop();
        return cluster;
    }

    /// <summary>A start that stands still halfway, until <see cref="GoOn"/>.</summary>
    private static Process BeginStart(VstartCluster cluster, string[] command)
    {
        Process start = Shell.Start(Binary.Path, command);
        Shell.Until("the start to have begun", () => cluster.IsRunning("mon.0"));
        _ = Libc.kill(start.Id, Faults.SIGSTOP);
        return start;
    }

    private static void GoOn(Process start) => _ = Libc.kill(start.Id, Faults.SIGCONT);

    private static void RequireNothingRuns(VstartCluster cluster)
    {
        foreach (string server in (string[])["mon.0", "osd.0", "osd.1", "osd.2", "nbd", "worker"])
        {
            Assert.False(cluster.IsRunning(server), server);
        }
    }

    private static string CommandLineOf(int pid)
    {
        try
        {
            return File.ReadAllText($"/proc/{pid}/cmdline");
        }
        catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    private static bool IsDown(VstartCluster cluster, int id)
    {
        foreach (JsonElement osd in cluster.Cli("osd", "ls", "--json").Json().EnumerateArray())
        {
            if (osd.GetProperty("id").GetInt32() == id) { return !osd.GetProperty("up").GetBoolean(); }
        }
        return false;
    }

    private static long Sum(JsonElement rows)
    {
        long sum = 0;
        foreach (JsonElement row in rows.EnumerateArray()) { sum += row.GetProperty("used_bytes").GetInt64(); }
        return sum;
    }

    /// <summary>sha256 of a whole image, read through the NBD server.</summary>
    private static string Digest(VstartCluster cluster, string image)
    {
        using NbdServerProcess server = NbdServerProcess.Start(cluster, image, "--read-only");
        return server.Digest();
    }
}
