using System;
using System.CommandLine;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Roles.Setup.Growth;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Tests.Unit.Mon;
using Xunit;

namespace Fastblock.Tests.Unit.Setup;

/// <summary>The files of an OSD as operators write them, and their way to its successor.</summary>
public sealed class HostOsdTests : IDisposable
{
    private const string Disk = "spdk:0000:5e:00.0", Options = HostServers.OptionsVariable;

    private readonly HostLayout _files = new(Directory.CreateTempSubdirectory("fbhost").FullName);

    public HostOsdTests() => HostLayout.MakeFolder(_files.Etc);

    public void Dispose() => Directory.Delete(_files.Root, recursive: true);

    [Theory]
    [InlineData("@=--core-mask 1 --host \"a b\"", "--host|a b|")]
    [InlineData("  @ = '--host a\t--core-mask=1' \r\n", "--host|a|")]
    [InlineData("@=\"--core-mask 1 \\\n  --host a\"\nOTHER=1", "--host|a|")]
    [InlineData("@=--host a \\\n  --core-mask 1 \\\n", "--host|a|")]
    [InlineData("@=\"\n--host 'a\\\"\\$'\n--core-mask 1\n\"", "--host|a\"$|")]
    [InlineData("@=--grow\n@=--host a\n#@=\"--grow\n;@=--grow", "--host|a|")]
    [InlineData("OTHER=\"open", "")]
    public void The_successor_gets_the_options_with_its_own_cores(string text, string kept)
    {
        string from = _files.EnvironmentOf(Server.Osd(3)), to = _files.EnvironmentOf(Server.Osd(4));
        HostLayout.Write(from, $"\uFEFF# it's mine\nFASTBLOCK_DEVICE = {Disk} \n"
            + text.Replace("@", Options, StringComparison.Ordinal), HostLayout.ForOwner);
        File.Copy(from, from + "~");
        Assert.Null(HostOsd.Find(_files, [3], Disk + "/2", null));
        using HostOsd osd = HostOsd.Find(_files, [3], Disk, 0xc)!;
        for (int run = 0; run < 2; run++) { osd.HandOver(3, new OsdInfo { Id = new OsdId(4) }); }

        Assert.Equal(kept + "--core-mask|0xc", string.Join('|', new NoteFile(to).ArgumentsOf(Options)));
        Assert.DoesNotContain("mask 1", File.ReadAllText(to), StringComparison.Ordinal);
        Assert.Contains("# it's mine\n", File.ReadAllText(to), StringComparison.Ordinal);
        Assert.Equal(HostLayout.ForOwner, File.GetUnixFileMode(to));
        Assert.Equal([Server.Osd(4)], new DetachedServers(_files, "").Osds());
    }

    [Theory]
    [InlineData(0u, true)]
    [InlineData(1u, false)]
    public void The_file_of_a_removed_osd_is_kept_until_its_successor_has_run(uint boots, bool isKept)
    {
        ClusterMap map = new MonFixture().WithOsds(1).Map;
        OsdInfo made = map.Osds[0] with { Id = new OsdId(4), Predecessor = new OsdId(3), Boots = boots };
        Assert.True(map.TryPut(MapKeys.Osd(made.Id), made.ToBytes(), map.Epoch));
        string file = _files.EnvironmentOf(Server.Osd(3));
        File.WriteAllText(file, "");
        Command restart = new("restart") { ThisHost.RootOption, CommonOptions.Timeout };
        using ThisHost host = new(restart.Parse(["--root", _files.Root]), patience: null);
        host.ForgetRemovedOsds(map);
        Assert.Equal(isKept, File.Exists(file));
    }

    [Fact]
    public void The_successor_gets_the_changes_of_the_unit()
    {
        string units = $"{_files.Root}/etc/systemd/system";
        SystemdServers servers = new(_files);
        Assert.False(servers.MoveDropIns(Server.Osd(3), Server.Osd(4)));
        HostLayout.MakeFolder($"{units}/fastblock-osd@3.service.d");
        for (int run = 0; run < 2; run++) { Assert.True(servers.MoveDropIns(Server.Osd(3), Server.Osd(4))); }
        Assert.Equal([$"{units}/fastblock-osd@4.service.d"], Directory.GetDirectories(units));
    }
}
