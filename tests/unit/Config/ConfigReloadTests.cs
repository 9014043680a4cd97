using System;
using System.Collections.Generic;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Config;

public sealed class ConfigReloadTests
{
    private readonly Lines _lines = new();
    private readonly Log _log;
    private FastblockConfig? _file = new();

    public ConfigReloadTests() => _log = new Log("osd.3", new BootClock(), _lines);

    [Fact]
    public void What_can_change_does_and_the_rest_is_named_until_the_next_start()
    {
        using ConfigReload reload = new(Read, "osd");
        WaitStrategy poll = WaitStrategy.Adaptive;
        reload.Follow(_log, ("osd.poll", config => poll = config.Osd.Poll));
        _file = new()
        {
            Log = new() { Level = LogLevel.Debug },
            Osd = new() { Poll = WaitStrategy.Busy, SpinMicros = 7 },
            Mon = new() { MaxRecoveries = 9 },
        };
        reload.ReadAgain();
        Assert.Equal((LogLevel.Debug, WaitStrategy.Busy), (_log.Level, poll));
        Assert.EndsWith("changed: log.level = \"debug\", osd.poll = \"busy\"", _lines[0], StringComparison.Ordinal);
        Assert.EndsWith("from the next start of this server: osd.spin_us = 7", _lines[1], StringComparison.Ordinal);
        reload.ReadAgain();
        Assert.EndsWith("its changes need a restart", _lines[2], StringComparison.Ordinal);
        Assert.EndsWith("osd.spin_us = 7", _lines[3], StringComparison.Ordinal);
        Assert.Equal(4, _lines.Count);
        _file = _file with { Osd = new() { Poll = WaitStrategy.Busy } };
        reload.ReadAgain();
        Assert.EndsWith("nothing changed", _lines[^1], StringComparison.Ordinal);
    }

    [Fact]
    public void A_wrong_file_changes_nothing()
    {
        using ConfigReload reload = new(Read);
        reload.Follow(_log);
        _file = null;
        reload.ReadAgain();
        Assert.Contains("all settings stay as they are: line 3 is wrong", Assert.Single(_lines),
            StringComparison.Ordinal);
        Assert.Equal(LogLevel.Info, _log.Level);
    }

    [Fact]
    public void A_level_that_a_command_has_set_stays_when_the_file_says_what_it_said_before()
    {
        using ConfigReload reload = new(Read);
        reload.Follow(_log);
        _log.Level = LogLevel.Debug;
        reload.ReadAgain();
        Assert.Equal(LogLevel.Debug, _log.Level);
    }

    /// <summary>A signal may come while the server opens its device.</summary>
    [Fact]
    public void What_is_asked_for_before_there_is_a_log_is_done_then()
    {
        using ConfigReload reload = new(Read);
        _file = new() { Log = new() { Level = LogLevel.Debug } };
        reload.ReadAgain();
        reload.Follow(_log);
        Assert.Equal(LogLevel.Debug, _log.Level);
    }

    [Fact]
    public void The_file_wins_over_the_server_and_that_over_the_role()
    {
        _file = Parse("[osd]\nspin_us = 200\n"); // the default, but named
        using ConfigReload reload = new(Read, "osd");
        OsdConfig used = new();
        reload.Follow(_log, ConfigReload.Each(RunTimeSettings.OfOsds, config => used = config.Osd));
        Setting[] stored =
            [Set("osd.spin_us", "7"), Set("osd.slow_op_ms", "5"), Set("osd.slow_op_ms", "6", target: "osd.3")];
        Assert.True(reload.TakeFromCluster(stored, revision: 10));
        Assert.False(reload.TakeFromCluster(stored, revision: 11));
        Assert.Equal((200, 6), (used.SpinMicros, used.SlowOpMillis));
        Assert.Equal("200 file", Used(reload, "osd.spin_us"));
        Assert.Equal("6 cluster osd.3", Used(reload, "osd.slow_op_ms"));

        _file = new();
        reload.ReadAgain();
        Assert.Equal((7, "7 cluster osd"), (used.SpinMicros, Used(reload, "osd.spin_us")));
        Assert.False(reload.TakeFromCluster([], revision: 9)); // from a monitor that no longer leads
        Assert.True(reload.TakeFromCluster([], revision: 12));
        Assert.Equal((200, 1000, "200 default"), (used.SpinMicros, used.SlowOpMillis, Used(reload, "osd.spin_us")));
    }

    [Fact]
    public void Values_that_this_version_does_not_take_from_the_cluster_change_nothing()
    {
        using ConfigReload reload = new(Read, "osd");
        reload.Follow(_log, ConfigReload.Each(["osd.spin_us", "cluster.mons"], _ => Assert.Fail("applied")));
        Setting[] stored =
        [
            Set("osd.spin_us", "99999"), Set("osd.new", "1"), Set("osd.lease", "off"), Set("cluster.mons", "x"),
            Set("osd.write_once", "\"none\""), // of release 0.4.0
        ];
        Assert.True(reload.TakeFromCluster(stored, 1));
        Assert.All(reload.Describe("osd.3").Settings, setting => Assert.Equal("default", setting.Source));
    }

    [Fact]
    public void Setting_the_old_level_in_the_cluster_ends_that_of_a_command()
    {
        using ConfigReload reload = new(Read, "osd");
        reload.Follow(_log);
        _log.Level = LogLevel.Debug;
        reload.NoteCommand("log.level", "debug");
        Assert.Equal("\"debug\" command", Used(reload, "log.level"));
        _ = reload.TakeFromCluster([Set("log.level", "\"info\"")], 1);
        Assert.Equal((LogLevel.Info, "\"info\" cluster osd"), (_log.Level, Used(reload, "log.level")));
    }

    [Fact]
    public void An_option_wins_over_the_cluster_and_no_report_has_the_key()
    {
        using ConfigReload reload = new(CommandTree.Root.Parse(
            "nvmf -c /dev/null --poll busy --listen 127.0.0.1:1 --listen 127.0.0.1:2 --core-mask 0x3 --key x"), "nvmf");
        reload.Follow(_log, ("nvmf.poll", _ => Assert.Fail("applied")));
        _ = reload.TakeFromCluster([Set("nvmf.poll", "\"sleep\"", "nvmf")], 1);
        Assert.Equal("\"busy\" option", Used(reload, "nvmf.poll"));
        Assert.Equal("[\"127.0.0.1:1\", \"127.0.0.1:2\"] option", Used(reload, "nvmf.listen"));
        Assert.Equal("0x3 option", Used(reload, "nvmf.core_mask"));
        ServerReport report = reload.Describe("nvmf.a");
        Assert.DoesNotContain(report.Settings, setting => setting.Name == "cluster.key");
        Assert.Empty(reload.Describe("nvmf.a", report.Stamp).Settings);
    }

    [Fact]
    public void The_sample_file_leaves_every_setting_of_run_time_to_the_cluster()
    {
        FastblockConfig sample = ConfigReader.Load(RepositoryFiles.PathOf("fastblock.toml"));
        Assert.All(ConfigSchema.Keys, key => Assert.NotEqual(RunTimeSettings.Has(key.FullName), sample.IsInFile(key)));
    }

    private static FastblockConfig Parse(string text) => ConfigReader.Read(Encoding.UTF8.GetBytes(text)).Config;

    private static Setting Set(string name, string value, string target = "osd") =>
        new() { Name = name, Value = value, Source = target };

    private static string Used(ConfigReload reload, string name)
    {
        Setting setting = Assert.Single(reload.Describe("osd.3").Settings, one => one.Name == name);
        return $"{setting.Value} {setting.Source}";
    }

    private FastblockConfig Read() => _file ?? throw new OperatorException(ExitCode.Usage, "line 3 is wrong");

    private sealed class Lines : List<string>, ILogOutput
    {
        public void Write(string line) => Add(line);
    }
}
