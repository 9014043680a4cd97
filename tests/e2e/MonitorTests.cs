using System.Globalization;
using System.IO;
using System.Text.Json;
using System.Text.RegularExpressions;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Monitors come and go under a verifying load: clients must not notice, and nothing of the
/// founders is needed any more.</summary>
[Collection(E2eCollection.Name)]
public sealed class MonitorTests(ITestOutputHelper output)
{
    private const string Image = "vol/load";

    [Needs("fio")]
    public void Every_monitor_is_replaced_under_load_and_OSDs_find_the_new_ones_after_a_restart()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "512M", "--pgs", "16", "--mons", "3");
        string founder = AddressOf(cluster, 0)!;
        using LoadRig rig = new(cluster, Image);
        for (uint old = 0; old < 3; old++)
        {
            rig.Phase($"mon.{old} replaced");
            Replace(cluster, old, added: old + 3);
        }
        rig.Phase("an OSD restarted, whose settings name none of the monitors");
        cluster.KillHard("osd.0").Restart("--mon", founder);
        cluster.UntilOsdsUp(3);
        rig.Phase("all monitors killed");
        foreach (Faults.Dead mon in cluster.KillHard("mon.3", "mon.4", "mon.5"))
        {
            rig.LetRun(seconds: 1);
            mon.Restart();
        }
        cluster.UntilOsdsUp(3);
        rig.End(output);
    }

    /// <summary>The leading one, its device gone with it. Afterwards each of the two others is killed in turn: without
    /// the new one nothing would go on, and OSDs and the client must have followed to it.</summary>
    [Needs("fio")]
    public void A_monitor_that_is_lost_for_good_is_replaced_under_load_and_everybody_follows_to_the_new_one()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "512M", "--pgs", "16", "--mons", "3");
        using LoadRig rig = new(cluster, Image);
        string lost = cluster.LeadingMon();
        uint old = uint.Parse(lost[4..], CultureInfo.InvariantCulture);
        rig.Phase($"{lost} lost for good and replaced");
        _ = cluster.KillHard(lost);
        File.Delete(DeviceOf(cluster, old));
        string gone = AddressOf(cluster, old)!;
        string address = Add(cluster, 3);
        cluster.Cli("mon", "rm", old.ToString(CultureInfo.InvariantCulture)).Ok();
        Shell.Until("it to be forgotten", () => AddressOf(cluster, old) is null);
        Forget(cluster, gone, address);
        for (uint mon = 0; mon < 3; mon++)
        {
            if (mon == old) { continue; }
            rig.Phase($"mon.{mon} killed, the new one is half of what is left");
            Faults.Dead dead = cluster.KillHard($"mon.{mon}");
            Shell.Until($"mon.{mon} to be missed", () => cluster.HealthCodes().Contains("MON_DOWN"));
            cluster.Cli("image", "create", $"vol/after{mon}", "--size", "1M").Ok();
            rig.LetRun(seconds: 3); // an OSD that has not followed is down by then
            cluster.UntilOsdsUp(3);
            UntilOwnerIsHeard(cluster);
            dead.Restart();
            Shell.Until($"mon.{mon} to take part", () => !cluster.HealthCodes().Contains("MON_DOWN"));
        }
        rig.End(output);
    }

    [Fact]
    public void One_monitor_becomes_three_and_the_last_one_stays()
    {
        using VstartCluster cluster = VstartCluster.Start("--osds", "1", "--replicas", "1", "--size",
            "512M", "--pgs", "1");
        cluster.Cli("mon", "rm", "0").Refused(5, "is the only monitor");
        Add(cluster, 1);
        Shell.Until("health to say that two are no better than one", () => cluster.HealthCodes().Contains("MON_EVEN"));
        Add(cluster, 2);
        Shell.Until("health to be content with three", () => !cluster.HealthCodes().Contains("MON_EVEN"));
        Shell.Until("all three to take part", () =>
            Regex.IsMatch(cluster.Cli("mon", "stat").Ok().Output, "^e\\d+: 3 mons at 0=.*; quorum 0,1,2, leader \\d"));
        cluster.Cli("mon", "rm", "7").Refused(3, "there is no mon.7");
        cluster.Kill("mon.2");
        Shell.Until("health to say that a monitor is down", () => cluster.HealthCodes().Contains("MON_DOWN"));
        cluster.Cli("mon", "rm", "1").Refused(5, "which is no majority");
        cluster.Cli("mon", "rm", "2").Ok();
        // Its device is told so when it starts, and then knows it.
        cluster.Run("mon.2", MonCommand(cluster, 2));
        Shell.Until("the removed monitor to end", () => !cluster.IsRunning("mon.2"));
        Shell.Fastblock("mon", "--device", DeviceOf(cluster, 2)).Refused(5, "mon.2 has been removed from the cluster");
    }

    private static string DeviceOf(VstartCluster cluster, uint mon) => Path.Combine(cluster.Root, $"mon.{mon}.img");

    private static string[] MonCommand(VstartCluster cluster, uint mon) =>
        [Binary.Path, "mon", "--device", DeviceOf(cluster, mon),
            "--config", Path.Combine(cluster.Root, "fastblock.toml")];

    private static string Add(VstartCluster cluster, uint mon)
    {
        string address = $"127.0.0.1:{TestPorts.Next()}";
        cluster.Cli("mon", "add", "--device", DeviceOf(cluster, mon), "--address", address, "--size", "64M").Ok();
        cluster.Run($"mon.{mon}", MonCommand(cluster, mon));
        Shell.Until($"mon.{mon} to be a member", () => AddressOf(cluster, mon) == address);
        return address;
    }

    /// <summary>In the settings that every command and server starts with.</summary>
    private static void Forget(VstartCluster cluster, string address, string instead)
    {
        string settings = Path.Combine(cluster.Root, "fastblock.toml");
        File.WriteAllText(settings,
            File.ReadAllText(settings).Replace(address, instead, System.StringComparison.Ordinal));
    }

    /// <summary>The age of its last renewal becomes less, which happens only when there is a new one.</summary>
    private static void UntilOwnerIsHeard(VstartCluster cluster)
    {
        long before = -1;
        Shell.Until("the owner of the image to be heard", () =>
        {
            CommandResult result = cluster.Cli("image", "watchers", Image, "--json", "--timeout", "5");
            if (result.Code != 0) { return false; }
            long age = result.Json()[0].GetProperty("renewed_ms_ago").GetInt64();
            bool isHeard = age < before;
            before = age;
            return isHeard;
        });
    }

    private static void Replace(VstartCluster cluster, uint old, uint added)
    {
        string address = Add(cluster, added);
        Forget(cluster, AddressOf(cluster, old)!, address);
        cluster.Cli("mon", "rm", old.ToString(CultureInfo.InvariantCulture)).Ok();
        Shell.Until($"mon.{old} to end", () => !cluster.IsRunning($"mon.{old}"));
        Assert.Contains($"mon.{old} has been removed from the cluster",
            File.ReadAllText(Path.Combine(cluster.Root, "logs", $"mon.{old}.log")));
    }

    /// <summary>Null when it is no member.</summary>
    private static string? AddressOf(VstartCluster cluster, uint mon)
    {
        CommandResult result = cluster.Cli("mon", "ls", "--json", "--timeout", "10");
        if (result.Code != 0) { return null; }
        foreach (JsonElement row in result.Json().EnumerateArray())
        {
            if (row.GetProperty("id").GetUInt32() == mon && row.GetProperty("state").GetString() == "member")
            {
                return row.GetProperty("address").GetString();
            }
        }
        return null;
    }
}
