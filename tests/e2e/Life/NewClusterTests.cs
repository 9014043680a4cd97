using System;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Life;

/// <summary>Goal: a cluster that is made by hand requires keys and encrypts from its first moment.</summary>
[Collection(E2eCollection.Name)]
public sealed class NewClusterTests : IDisposable
{
    private const int Usage = 2, Exists = 4, Permission = 8;

    private readonly VstartCluster _cluster =
        VstartCluster.Over(Path.Combine(Directory.CreateTempSubdirectory("fb").FullName, "c"), _ => []);

    private readonly string _address = $"127.0.0.1:{TestPorts.Next()}";

    public NewClusterTests()
    {
        _ = Directory.CreateDirectory(At("logs"));
        _ = Directory.CreateDirectory(At("pids"));
        File.WriteAllText(At("fastblock.toml"), $"[cluster]\nmons = [\"{_address}\"]\n");
    }

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void It_obeys_only_the_key_that_mkfs_has_written()
    {
        _ = _cluster.Cli("mon", "mkfs", "--device", At("mon.img")).Ok();
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(At("fastblock.key")));
        Start("mon.0", "mon", "--device", At("mon.img"));
        Assert.Equal(Permission, _cluster.Cli("pool", "create", "vol", "--key", "none").Code);

        // Two commands need no further option: they find the key beside the configuration.
        _ = _cluster.Cli("mon", "add", "--device", At("mon1.img"), "--address", $"127.0.0.1:{TestPorts.Next()}").Ok();
        Start("mon.1", "mon", "--device", At("mon1.img"));
        _ = _cluster.Cli("osd", "mkfs", "--device", At("osd.img"), "--size", "300M").Ok();
        Start("osd.0", "osd", "--device", At("osd.img"), "--public-address", "127.0.0.1:0");
        _cluster.UntilOsdsUp(1);
        Assert.Equal(["encrypt"],
            _cluster.Cli("status", "--json").Json().GetProperty("flags").EnumerateArray().Select(f => f.GetString()));
        Assert.DoesNotContain("AUTH_", _cluster.Cli("health").Output, StringComparison.Ordinal);
    }

    [Fact]
    public void Its_monitor_can_be_replaced_twice_without_a_backup()
    {
        _ = _cluster.Cli("mon", "mkfs", "--device", At("mon.img")).Ok();
        Start("mon.0", "mon", "--device", At("mon.img"));
        _ = _cluster.Cli("osd", "mkfs", "--device", At("osd.img"), "--size", "300M").Ok();
        string[] osd = ["osd", "--device", At("osd.img"), "--public-address", "127.0.0.1:0"];
        Start("osd.0", osd);
        _cluster.UntilOsdsUp(1);
        _ = _cluster.Cli("pool", "create", "vol", "--replicas", "1", "--pgs", "1").Ok();
        _ = _cluster.Cli("image", "create", "vol/a", "--size", "1M").Ok();
        _ = _cluster.Cli("bench", "rw", "vol/a", "--rw", "write", "--time", "1").Ok();
        foreach (string rescue in (string[])[At("first.key"), At("second.key")])
        {
            _ = _cluster.KillHard("mon.0", "osd.0");
            File.Delete(At("mon.img"));
            _ = _cluster.Cli("mon", "mkfs", "--replaces", At("fastblock.key"), "--device", At("mon.img"),
                "--out", rescue).Ok();
            Start("mon.0", "mon", "--device", At("mon.img"));
            int signed = Regex.Count(File.ReadAllText(At("logs/osd.0.log")), "has the key");
            Start("osd.0", [.. osd, "--new-monitors"]);
            Shell.Until("the recovery", () => _cluster.Cli("mon", "recover", "--force", "--key", rescue).Code == 0);
            _ = _cluster.Cli("auth", "refresh", At("fastblock.key"), "--key", rescue).Ok();
            Shell.Until("a new certificate",
                () => Regex.Count(File.ReadAllText(At("logs/osd.0.log")), "has the key") > signed);
            _cluster.UntilOsdsUp(1);
            _ = _cluster.Cli("image", "info", "vol/a").Ok();
        }
    }

    [Fact]
    public void Monitors_that_cannot_authenticate_each_other_are_not_made()
    {
        _cluster.Cli("mon", "mkfs", "--device", At("mon.img"), "--id", "0", "--cluster", $"{Guid.NewGuid()}",
            "--mons", "127.0.0.1:1,127.0.0.1:2,127.0.0.1:3").Refused(Usage, "'fastblock mon add'");
        Assert.False(File.Exists(At("mon.img")));
        Assert.False(File.Exists(At("fastblock.key")));
    }

    [Fact]
    public void A_refused_mkfs_leaves_no_key_and_replaces_none()
    {
        _ = _cluster.Cli("mon", "mkfs", "--device", At("mon.img")).Ok();
        string key = File.ReadAllText(At("fastblock.key"));
        _cluster.Cli("mon", "mkfs", "--device", At("other.img")).Refused(Exists, "is not replaced");
        Assert.Equal(key, File.ReadAllText(At("fastblock.key")));
        Assert.False(File.Exists(At("other.img")));
        _cluster.Cli("mon", "mkfs", "--device", At("mon.img"), "--out", At("other.key")).Refused(Exists, "label");
        Assert.False(File.Exists(At("other.key")));
    }

    private string At(string name) => Path.Combine(_cluster.Root, name);

    private void Start(string server, params string[] arguments) =>
        _cluster.Run(server, [Binary.Path, .. arguments, "--config", At("fastblock.toml")]);
}
