using System;
using System.IO;
using System.Text.RegularExpressions;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Life;

/// <summary>A monitor goes back in time, and works on with an OSD that is as old. Then the OSD with the newer map
/// comes.</summary>
[Collection(E2eCollection.Name)]
public sealed class RestoredMonitorTests : IDisposable
{
    private readonly VstartCluster _cluster = VstartCluster.Start("--osds", "3", "--size", "256M", "--pgs", "1");

    private string Store => $"{_cluster.Root}/old.img";

    internal static void StartOsds(VstartCluster cluster, params int[] ids)
    {
        foreach (int id in ids)
        {
            cluster.Run($"osd.{id}", [Binary.Path, "osd", "--device", $"{cluster.Root}/osd.{id}.img", "--config",
                $"{cluster.Root}/fastblock.toml"]);
        }
    }

    [Fact]
    public void A_backup_gives_no_id_out_again_and_an_added_osd_is_not_dropped_unasked()
    {
        _cluster.Kill("osd.0");
        _ = _cluster.Cli("mon", "backup", $"{_cluster.Root}/backup").Ok();
        long alice = MakeNewerImage();
        _ = _cluster.Cli("mon", "restore", $"{_cluster.Root}/backup", "--device", Store, "--size", "300M").Ok();
        Assert.Equal(300L << 20, new FileInfo(Store).Length);
        Assert.InRange(MakeImageOnOldStore(), alice + 999_999, long.MaxValue);
        _ = _cluster.Cli("osd", "mkfs", "--device", $"{_cluster.Root}/osd.103.img", "--size", "256M").Ok();
        StartOsds(_cluster, 103);
        AwaitUp("osd.103");
        _cluster.Kill("osd.103");
        _cluster.Kill("mon.0"); // it forgets that the OSD has run a moment ago
        _cluster.Run("mon.0", [Binary.Path, "mon", "--device", Store]);
        AwaitNewerMap();

        _cluster.Cli("mon", "recover", "--force", "--without-osds").Refused(5, "--keep-osd 103");
        Assert.Matches("(?s)made on the old store: image vol/bob.*kept from the old store: osd.103",
            _cluster.Cli("mon", "recover", "--force", "--without-osds", "--keep-osd", "103").Ok().Output);
        StartOsds(_cluster, 103);
        AwaitUp("osd.103");
    }

    /// <summary>Nothing tells a cluster that all its devices went back together.</summary>
    [Fact]
    public void No_id_repeats_if_all_devices_go_back_together()
    {
        string[] servers = ["mon.0", "osd.0", "osd.1", "osd.2"];
        string root = _cluster.Root;
        _cluster.Stop();
        foreach (string one in servers) { File.Copy($"{root}/{one}.img", $"{root}/{one}.old"); }
        StartAll();
        long alice = MakeNewerImage();
        File.Move($"{root}/osd.1.img", $"{root}/osd.1.new");
        foreach (string one in servers) { File.Move($"{root}/{one}.old", $"{root}/{one}.img", overwrite: true); }
        StartAll();
        Assert.NotEqual(alice, Make("vol/bob"));
        foreach (string osd in servers[1..]) { _cluster.Kill(osd); }
        File.Move($"{root}/osd.1.new", $"{root}/osd.1.img", overwrite: true);
        AwaitNewerMap();

        Assert.Matches("was missing: image vol/alice", _cluster.Cli("mon", "recover", "--without-osds").Ok().Output);
    }

    [Fact]
    public void An_osd_that_is_newer_than_the_backup_supplies_the_map_and_its_labels()
    {
        _ = _cluster.Cli("image", "label", "vol/demo", "stale=1").Ok();
        _ = _cluster.Cli("mon", "backup", $"{_cluster.Root}/backup").Ok();
        _ = _cluster.Cli("image", "create", "vol/new", "--size", "1M", "--label", "csi.name=claim").Ok();
        _ = _cluster.Cli("osd", "mkfs", "--device", $"{_cluster.Root}/osd.3.img", "--size", "256M").Ok();
        StartOsds(_cluster, 3);
        AwaitUp("osd.3");
        _ = _cluster.Cli("image", "label", "vol/demo", "--remove", "stale").Ok();
        _ = MakeNewerImage();
        _ = _cluster.Cli("mon", "restore", $"{_cluster.Root}/backup", "--device", Store).Ok();
        _cluster.Run("mon.0", [Binary.Path, "mon", "--device", Store]);
        AwaitNewerMap(osd: 3);

        _cluster.Cli("mon", "recover", "--force").Refused(5, "--without-osds");
        _ = _cluster.Cli("mon", "recover", "--without-osds").Ok();
        string images = _cluster.Cli("image", "ls", "--json").Ok().Output;
        Assert.Matches("csi.name", images);
        Assert.DoesNotMatch("stale", images);
        AwaitUp("osd.3");
    }

    public void Dispose() => _cluster.Dispose();

    /// <summary>The OSDs that run hear of the image. Then all servers stop.</summary>
    private long MakeNewerImage()
    {
        long id = Make("vol/alice");
        _ = _cluster.Cli("bench", "rw", "vol/alice", "--fill", "--time", "0.1").Ok();
        _cluster.Stop();
        return id;
    }

    private void StartAll()
    {
        _cluster.Run("mon.0", [Binary.Path, "mon", "--device", $"{_cluster.Root}/mon.0.img"]);
        StartOsds(_cluster, 0, 1, 2);
        for (int id = 0; id < 3; id++) { AwaitUp($"osd.{id}"); }
    }

    private long MakeImageOnOldStore()
    {
        _cluster.Run("mon.0", [Binary.Path, "mon", "--device", Store]);
        StartOsds(_cluster, 0);
        AwaitUp("osd.0");
        return Make("vol/bob");
    }

    private long Make(string image) =>
        _cluster.Cli("image", "create", image, "--size", "1M", "--json").Json().GetProperty("id").GetInt64();

    /// <summary>Waits until the present monitor has had a report.</summary>
    private void AwaitUp(string osd) => Shell.Until($"{osd} to report",
        () => Regex.IsMatch(_cluster.Cli("df").Output, $@"{osd} +[1-9]"));

    private void AwaitNewerMap(int osd = 1)
    {
        StartOsds(_cluster, osd);
        Shell.Until("the monitor to know that it is old",
            () => _cluster.Cli("health").Output.Contains("MON_STORE_OLD", StringComparison.Ordinal),
            () => $"{_cluster.Cli("health").Output}{_cluster.Logs()}\n{LastLine("mon.0")}\n{LastLine($"osd.{osd}")}");

        string LastLine(string server) => File.ReadAllLines($"{_cluster.Root}/logs/{server}.log")[^1];
    }
}
