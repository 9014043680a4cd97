using System;
using System.IO;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Roles.Vstart;
using Xunit;

namespace Fastblock.Tests.Unit.Cli;

public sealed class VstartConfigTests
{
    private static readonly string[] Mons = ["127.0.0.1:7301", "[::1]:7302"];

    [Theory]
    [InlineData("[cluster]\nmons = [\"127.0.0.1:7300\"] # here\n\n[osd] # mine\nspin_us = 7\n",
        "[cluster]\nmons = {0} # here\n\n[osd] # mine\nspin_us = 7\n")]
    [InlineData("[osd]\nspin_us = 7\n[cluster]\r\nmons = [ # two ]\r\n  \"[::1]:7300\",\r\n  'b:1',\r\n]\r\n",
        "[osd]\nspin_us = 7\n[cluster]\r\nmons = {0}\r\n")]
    [InlineData("[osd]\nspin_us = 7\n", "[osd]\nspin_us = 7\n\n[cluster]\nmons = {0}\n")]
    [InlineData("[cluster]\n\n[osd]\nspin_us = 7\n", "[cluster]\nmons = {0}\n\n[osd]\nspin_us = 7\n")]
    [InlineData("[osd]\nspin_us = 7\n[cluster]", "[osd]\nspin_us = 7\n[cluster]\nmons = {0}\n")]
    [InlineData("osd.spin_us = 7\ncluster.mons = [\"a\"]", "osd.spin_us = 7\ncluster.mons = {0}")]
    public void What_the_user_has_added_stays(string before, string after)
    {
        string path = Path.GetTempFileName();
        File.WriteAllText(path, before);
        VstartConfig.Save(path, Mons);
        Assert.Equal(after.Replace("{0}", "[\"127.0.0.1:7301\", \"[::1]:7302\"]", StringComparison.Ordinal),
            File.ReadAllText(path));
        FastblockConfig config = ConfigReader.Load(path);
        Assert.Equal(Mons, config.Cluster.Mons);
        Assert.Equal(7, config.Osd.SpinMicros);
        File.SetLastWriteTimeUtc(path, DateTime.UnixEpoch);
        VstartConfig.Save(path, Mons);
        Assert.Equal(DateTime.UnixEpoch, File.GetLastWriteTimeUtc(path)); // nothing to change
        File.Delete(path);
    }

    [Theory]
    [InlineData("/a/b-c_1.toml", "/a/b-c_1.toml")]
    [InlineData("/my disks", "'/my disks'")]
    [InlineData("it's ü", @"it\'s\ ü")]
    [InlineData("", "''")]
    public void Words_for_a_shell_are_quoted_where_they_must_be(string word, string quoted) =>
        Assert.Equal(quoted, ShellText.Quote(word));
}
