using System;
using System.IO;
using System.Linq;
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
