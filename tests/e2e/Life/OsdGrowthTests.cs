using System;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Security.Cryptography;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Net.Proto;
using Fastblock.Roles.Setup.Growth;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Roles.Vstart;
using Fastblock.Storage.Label;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.E2e.Packages;
using Fastblock.Tests.E2e.Setup;
using Xunit;
using VstartCluster = Fastblock.Tests.E2e.Kit.VstartCluster;

namespace Fastblock.Tests.E2e.Life;

/// <summary>Goal: OSDs get larger devices and more shards, under vstart and on hosts, and keep all data.</summary>
[Collection(E2eCollection.Name)]
public sealed class OsdGrowthTests
{
    private const string Image = "vol/x";

    [Fact]
    public void A_running_osd_grows_twice_and_holds_more_than_its_first_device_could()
    {
        using VstartCluster cluster = VstartCluster.Start("--osds", "1", "--size", "256M", "--pgs", "1");
        string device = $"{cluster.Root}/osd.0.img";
        ProcessId process = cluster.ProcessOf("osd.0");
        cluster.Cli("osd", "grow", "7").Refused(3, "osd.7");
        foreach (int mib in (int[])[264, 512])
        {
            Enlarge(device, mib);
            Shell.Until("health to note the room", () => cluster.HealthCodes().Contains("OSD_COULD_GROW"));
            Assert.Matches("would grow", cluster.Cli("osd", "grow", "0", "--check").Ok().Output);
            Assert.Equal(mib, cluster.Cli("osd", "grow", "0", "--json").Json().GetProperty("weight").GetInt32());
            Assert.Matches("uses all", cluster.Cli("osd", "grow", "0").Ok().Output);
            Shell.Until("the note to end", () => !cluster.HealthCodes().Contains("OSD_COULD_GROW"));
        }
        Assert.True(ChildProcess.IsAlive(process));
        byte[] data = Import(cluster.Cli, cluster.Root, 232);
        RequireData(cluster.Cli, cluster.Root, data);

        Enlarge(device, 40 * 1024);
        Assert.Matches("The rest stays unused", cluster.Cli("osd", "grow", "0").Ok().Output);
        cluster.Cli("osd", "grow", "0").Refused(5, "covers at most 32 GiB");
        cluster.Cli("osd", "remake", "0", "--allow-less-safety").Refused(5, "the only copy");
        cluster.Stop();
        Assert.Matches("extension", Shell.Fastblock("fsck", device).Ok().Output);
    }

    [Fact]
    public void Two_osds_of_three_are_remade_at_once_and_take_turns()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "2");
        byte[] data = Import(cluster.Cli, cluster.Root, 8);
        cluster.Cli("osd", "remake", "0", "--shards", "2").Refused(5, "--allow-less-safety");
        cluster.Cli("osd", "remake", "0", "--shards", "16").Refused(2, "fewer shards");
        Enlarge($"{cluster.Root}/osd.2.img", 1024);
        cluster.Cli("osd", "remake", "2", "--shards", "16").Refused(5, "--allow-less-safety");
        cluster.Cli("osd", "remake", "0", "--shards", "4", "--allow-less-safety").Refused(5, "--pgs 4");
        cluster.Cli("osd", "remake", "0", "--device", $"{cluster.Root}/osd.1.img").Refused(5, "not the device");
        string taken = $"{cluster.Root}/taken";
        File.WriteAllText(taken, "XFSB"); // a file system that leaves the labels at the end
        _ = Shell.Run("dd", $"if={cluster.Root}/osd.0.img", $"of={taken}", "bs=1M", "skip=255", "seek=255").Ok();
        cluster.Cli("osd", "remake", "0", "--device", taken, "--check").Refused(5, "XFS");

        string[] remake = ["osd", "remake", "--shards", "2", "--allow-less-safety", "--json"];
        string[] line = [.. remake, "0", "--config", $"{cluster.Root}/fastblock.toml"];
        using Process other = Shell.Start(Binary.Path, line);
        JsonElement[] results = [cluster.Cli([.. remake, "1"]).Json(), Shell.Finish(other, Binary.Path, line).Json()];
        Assert.Equal([3, 4], results.Select(result => result.GetProperty("osd").GetInt32()).Order());
        Assert.All(results, result => Assert.Equal(2, result.GetProperty("destroyed_copies").GetInt32()));
        cluster.Cli("osd", "remake", "0", "--device", $"{cluster.Root}/in").Refused(5, "not the device");
        Shell.Until("both to be filled", () => cluster.PgsOn(3) + cluster.PgsOn(4) == 4);
        cluster.UntilNothingMoves();
        cluster.Kill("osd.2");
        RequireData(cluster.Cli, cluster.Root, data);
    }

    [Fact]
    public void An_osd_that_has_stalled_before_a_turn_does_not_count_in_it()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "1");
        VstartDirectory directory = new(cluster.Root);
        VstartSettings settings = VstartSettings.Load(directory.Settings);
        ClusterCalls calls = new(() => VstartKeys.With(ConfigReader.Load(directory.Config), settings, directory),
            "osd grow", TimeSpan.FromMinutes(2), Patience: TimeSpan.FromMinutes(2));
        using RestartTurn turn = new(calls, "h", Guid.NewGuid());
        Shell.Until("a yes", () => Ask() is StopVerdict.StopYes);
        cluster.Signal("osd.1", Faults.SIGSTOP);
        calls.Until("the turn", turn.WhyNotAsync);
        StopVerdict verdict = Ask();
        cluster.Signal("osd.1", Faults.SIGCONT);
        Assert.Equal(StopVerdict.StopWait, verdict);

        StopVerdict Ask() => calls.Ask(new() { OkToStop = new() { Osds = { 0 } } }).OkToStopResult.Verdict;
    }

    [Needs("ip", "nft", "nsenter")]
    public void A_restart_passes_over_the_newest_osd_if_that_was_removed()
    {
        using NetLab net = NetLab.Create(["h1"]);
        LabHost host = new(net, TestPackages.NewFolder(), "h1");
        _ = host.Do(["init", "--shards", "1", .. host.Wishes]).Ok();
        _ = host.Cli("osd", "out", "0").Ok();
        _ = host.Cli("osd", "rm", "0", "--running").Ok();
        Assert.Matches("osd.0 is passed over", host.Do("restart", "--timeout", "120").Ok().Error);
    }

    [Needs("ip", "nft", "nsenter")]
    public void A_removed_monitor_is_passed_over_and_its_store_is_kept_when_it_is_replaced()
    {
        using NetLab net = NetLab.Create(["h1", "h2"]);
        string folder = TestPackages.NewFolder();
        (LabHost first, LabHost second) = (new(net, folder, "h1"), new(net, folder, "h2"));
        _ = first.Do(["init", "--shards", "1", .. first.Wishes]).Ok();
        Directory.Delete(Path.Combine(second.Files.Root, "sys/block/vdb"), recursive: true);
        _ = second.Do("join", first.Do("token").Ok().Output.Trim(), "--host", "h2", "--disks", "none", "--yes").Ok();
        _ = first.Cli("mon", "rm", "1").Ok();
        Assert.Matches("mon is passed over", second.Do("restart", "--timeout", "120").Ok().Error);
        _ = second.Do("join").Ok(); // as health advises: it needs no free disk
        _ = second.Do("join", first.Do("token", "--replace", "h2").Ok().Output.Trim()).Ok();
        Assert.True(File.Exists(second.Files.OldMonStore) && File.Exists(second.Files.MonStore));
    }

    [Needs("prlimit")]
    public void Grow_gives_up_on_room_that_takes_no_writes_and_remake_outlasts_an_osd_that_does_not_start()
    {
        using VstartCluster cluster = VstartCluster.Start("--osds", "2", "--size", "256M", "--pgs", "2");
        VstartDirectory directory = new(cluster.Root);
        VstartSettings settings = VstartSettings.Load(directory.Settings);
        ClusterCalls calls = new(() => VstartKeys.With(ConfigReader.Load(directory.Config), settings, directory),
            "osd remake", TimeSpan.FromMinutes(2), Patience: TimeSpan.Zero);
        using VstartOsd osd = new(directory, 0);
        string device = directory.OsdDevice(0);
        osd.Stop(0);
        Shell.Until("osd.0 to be down", () => !calls.Map().Osds[0].Up);

        using BrokenUnit unit = new();
        OsdNewRequest successor = new() { DeviceUuid = UuidBytes.ToBytes(Guid.NewGuid()), SizeBytes = 256 * Units.MiB };
        OsdRemake remake = new(calls, new OsdRemakeRequest { Successor = successor }, device, new(), unit);
        Shell.Until("remake to go on waiting after a failed start", () =>
        {
            Assert.Equal(ExitCode.Timeout, Assert.Throws<OperatorException>(remake.Replace).Code);
            return unit.Starts > 0;
        });
        _ = cluster.Cli("osd", "in", "0").Ok();

        Enlarge(device, 512);
        cluster.Run("osd.0", ["/bin/sh", "-c", $"trap '' XFSZ; exec prlimit --fsize={256 * Units.MiB} \"$@\"", "sh",
            Binary.Path, .. VstartOsd.ArgumentsOf(directory, settings, 0, device)]);
        Shell.Until("osd.0 to be up", () => calls.Map().Osds[0].Up);
        cluster.Cli("osd", "grow", "0").Refused(1, "has restarted without growing");
        Assert.True(cluster.IsRunning("osd.0"));
    }

    [Needs("ip", "nft", "nsenter")]
    public void Init_and_join_give_their_class_to_new_osds_alone()
    {
        string folder = TestPackages.NewFolder();
        using NetLab net = NetLab.Create(["h1"]);
        LabHost host = new(net, folder, "h1");
        Enlarge($"{folder}/second", 256);
        host.Do(["init", "--class", "any", .. host.Wishes]).Refused(2, "another name");
        host.Do(["init", "--class", "a/b", .. host.Wishes]).Refused(2, "not a class name");
        _ = host.Do(["init", "--class", "fast", "--shards", "1", .. host.Wishes]).Ok();
        _ = host.Do("join", "--class", "archive", "--disks", $"{host.Disk},{folder}/second", "--yes").Ok();
        JsonElement osds = host.Cli("osd", "ls", "--json").Json();
        Assert.Equal(["fast", "archive"], osds.EnumerateArray().Select(osd => osd.GetProperty("class").GetString()));
        _ = host.Do("leave", "--force", "--yes").Ok();
    }

    [Needs("ip", "nft", "nsenter")]
    public void A_host_grows_and_remakes_its_own_osd_with_its_own_key_although_the_command_is_killed()
    {
        string folder = TestPackages.NewFolder();
        using NetLab net = NetLab.Create(["h1"]);
        LabHost host = new(net, folder, "h1");
        Enlarge($"{folder}/second", 256);
        _ = host.Do("init", "--host", "h1", "--disks", $"{host.Disk},{folder}/second", "--shards", "1", "--yes").Ok();
        _ = host.Cli("pool", "create", "vol", "--replicas", "1", "--pgs", "4").Ok();
        _ = host.Cli("osd", "move", "0", "--rack", "r1", "--class", "own").Ok();
        _ = host.Cli("osd", "move", "1", "--host", "h2").Ok();
        byte[] data = Import(host.Cli, folder, 8);
        string[] key = ["--key", host.Files.HostKey];
        string[] remake = ["osd", "remake", "0", "--shards", "2", "--core-mask", "0", .. key];
        host.Cli(["osd", "grow", "1", .. key]).Refused(8, "no right");
        host.Do(["osd", "remake", "1", .. key]).Refused(8, "no administrator");
        host.Do([.. remake, "--allow-less-safety"]).Refused(8, "no administrator");
        Enlarge(host.Disk, 2048);
        _ = host.Cli(["osd", "grow", "0", .. key]).Ok();

        File.WriteAllText($"{host.Files.Logs}/osd.0.log", "");
        _ = host.Kill($"{host.Files.Logs}/osd.0.log", "stopping", remake);
        _ = host.Kill($"{host.Files.Etc}/osd-2.env", "", remake);
        _ = host.Kill(() => LabelOf(host.Disk)?.NodeId != 0, remake);
        _ = host.Kill(() => LabelOf(host.Disk)?.NodeId == 2, remake);
        _ = host.Kill($"{host.Files.Logs}/osd.2.log", "", remake);
        Assert.Matches("osd.0 has become osd.2", host.Do(remake).Ok().Output);

        JsonElement made = host.Cli("osd", "ls", "--json").Json()[1];
        Assert.Equal("2 True True 2 h1 r1 own 2048",
            string.Join(' ', "id up in shards host rack class weight".Split(' ').Select(n => made.GetProperty(n))));
        Assert.Matches("--core-mask 0x0", File.ReadAllText($"{host.Files.Etc}/osd-2.env"));
        Assert.False(File.Exists($"{host.Files.Etc}/osd-0.env"));
        RequireData(host.Cli, folder, data);
        _ = host.Do("leave", "--force", "--yes").Ok();
        _ = Shell.Fastblock("fsck", host.Disk).Ok();
    }

    private static DeviceLabel? LabelOf(string device) =>
        LabelPeek.TryRead(device, out LabelResult read) is Errno.None ? read.Label : null;

    private static void Enlarge(string device, int mib) => _ = Shell.Run("truncate", $"--size={mib}M", device).Ok();

    private static byte[] Import(Func<string[], CommandResult> cli, string folder, int mib)
    {
        byte[] data = new byte[mib * Units.MiB];
        RandomNumberGenerator.Fill(data);
        File.WriteAllBytes($"{folder}/in", data);
        _ = cli(["image", "import", $"{folder}/in", Image, "--timeout", "120"]).Ok();
        return data;
    }

    private static void RequireData(Func<string[], CommandResult> cli, string folder, byte[] data)
    {
        _ = cli(["image", "export", Image, $"{folder}/out", "--timeout", "120"]).Ok();
        Assert.True(data.AsSpan().SequenceEqual(File.ReadAllBytes($"{folder}/out")), "the image has changed");
    }

    /// <summary>Fails like a unit of systemd, whose start waits for the server.</summary>
    private sealed class BrokenUnit : IOsdRunner
    {
        public int Starts { get; private set; }

        public void Start(OsdInfo osd) => throw new OperatorException(ExitCode.Failed, $"start {++Starts} has failed");

        public void Stop(uint id) => Assert.Fail("its data have not moved");

        public void RequireAlive(uint id) => Assert.Fail("it has no successor");

        public void Dispose() { }
    }
}
