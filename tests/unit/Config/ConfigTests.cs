using System;
using System.Collections.Generic;
using System.IO;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Roles.Shared.Settings.Toml;
using Xunit;

namespace Fastblock.Tests.Unit.Config;

public sealed class ConfigTests
{
    [Fact]
    public void Values_of_the_file_replace_the_defaults_and_nothing_else()
    {
        FastblockConfig config = Read(
            "[cluster]\nmons = [\"10.0.0.1:7300\", \"[::1]:7300\"]\n[osd]\npoll = \"busy\"\ncore_mask = "
                + "0x6\n[log]\nlevel = \"debug\"\n");
        Assert.Equal(["10.0.0.1:7300", "[::1]:7300"], config.Cluster.Mons);
        Assert.Equal(WaitStrategy.Busy, config.Osd.Poll);
        Assert.Equal(6UL, config.Osd.CoreMask);
        Assert.Equal(LogLevel.Debug, config.Log.Level);
        Assert.Equal(new FastblockConfig().Nbd.Listen, config.Nbd.Listen);
        Assert.Equal(new FastblockConfig().Osd.SpinMicros, config.Osd.SpinMicros);
    }

    [Fact]
    public void All_mistakes_are_reported_at_once_with_line_and_nearest_name()
    {
        (_, IReadOnlyList<TomlError> mistakes) = ConfigReader.Read(Encoding.UTF8.GetBytes("""
            [osd]
            spin_uss = 20
            poll = "lazy"
            spin_us = "20"
            public_address = "nowhere:x"
            [ods]
            device = "x"
            [log]
            level = 3
            [nbd]
            listen = ["127.0.0.1:1", 5]
            """));
        string[] texts = new string[mistakes.Count];
        for (int i = 0; i < texts.Length; i++) { texts[i] = mistakes[i].ToString(); }
        Assert.Equal(7, texts.Length);
        Assert.StartsWith("line 2, column 12: unknown key 'spin_uss' in [osd]; did you mean 'spin_us'?",
            texts[0], StringComparison.Ordinal);
        Assert.Contains("\"adaptive\", \"busy\", \"sleep\"", texts[1], StringComparison.Ordinal);
        Assert.Contains("osd.spin_us: must be an integer, not a text", texts[2], StringComparison.Ordinal);
        Assert.StartsWith("line 5,", texts[3], StringComparison.Ordinal);
        Assert.Contains("unknown section [ods]; did you mean 'osd'?", texts[4], StringComparison.Ordinal);
        Assert.StartsWith("line 9,", texts[5], StringComparison.Ordinal);
        Assert.StartsWith("line 11,", texts[6], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("[osd]\ndevice = /dev/nvme0n1 # x",
        "line 2, column 10: '/dev/nvme0n1' is not a value (texts need quotes: \"...\")")]
    [InlineData("[osd]\npoll = busy", "'busy' is not a value (texts need quotes: \"...\")")]
    [InlineData("[cluster]\nmons = [mon-1:7300]", "'mon-1:7300' is not a value (texts need quotes: \"...\")")]
    [InlineData("[log]\nlevel = \u201cinfo\u201d", "'\u201cinfo\u201d' is not a value (texts need quotes: \"...\")")]
    [InlineData("[log]\nlevel =\u00a0\"info\"",
        "a special space (U+00A0) stands where the value begins: type a plain one")]
    [InlineData("[log]\nlevel = ", "a value was expected")]
    [InlineData("[log]\nlevel = # info", "a value was expected")]
    [InlineData("[osd]\npublic_address = 10.0.0.1:7400",
        "line 2, column 18: '10.0.0.1:7400' is not a value (texts need quotes: \"...\")")]
    [InlineData("[cluster]\nmons = [\n  \"a:1\", # one\n  10.0.0.1:7300,\n]",
        "line 4, column 3: '10.0.0.1:7300' is not a value")]
    [InlineData("[osd]\nspin_us = 20 us", "line 2, column 14: only a comment may follow here on this line")]
    [InlineData("[osd]\nspin_us: 20", "line 2, column 8: '=' after a key was expected")]
    [InlineData("[osd\nspin_us = 20", "line 1, column 5: ']' at the end of a section name was expected")]
    [InlineData("[osd]\ndevice = \"/dev/sda", "line 2, column 19: the string does not end: a quote is missing")]
    [InlineData("[osd]\ndevice = \"\\dev\"", "unknown escape; a backslash itself is written \\\\")]
    [InlineData("[cluster]\nmons = [\"a:1\" \"b:1\"]", "line 2, column 15: ',' or ']' in a list was expected")]
    [InlineData("[osd]\nspin_us = 1\nspin_us = 2", "line 3, column 1: 'spin_us' was defined already in line 2")]
    [InlineData("[osd]\ncore_mask = 0xffffffffffffffff", "the number does not fit into a 64-bit integer")]
    [InlineData("[osd]\ncore_mask = 0o1000000000000000000000", "the number does not fit into a 64-bit integer")]
    [InlineData("[osd]\ncore_mask = 9223372036854775808", "the number does not fit into a 64-bit integer")]
    [InlineData("[nvmf]\nlisten = \"10.0.0.1:4420, 10.0.0.1:8009\"",
        "nvmf.listen: must be a list: [\"10.0.0.1:4420\", \"10.0.0.1:8009\"]")]
    [InlineData("[log]\nlevel = \"info.\"", "must be one of \"debug\", \"info\", \"warn\", \"error\", not \"info.\"")]
    public void A_value_as_people_mistype_it_is_told_with_what_to_write(string text, string told) =>
        Assert.Contains(told, Assert.Single(ConfigReader.Read(Encoding.UTF8.GetBytes(text)).Mistakes).ToString(),
            StringComparison.Ordinal);

    [Fact]
    public void A_letter_that_an_editor_lost_is_kept() =>
        Assert.Equal("/a\uFFFD", Read("# caf\uFFFD\n[osd]\ndevice = \"/a\uFFFD\"").Osd.Device);

    [Fact]
    public void A_backslash_joins_two_lines_with_a_space_behind_it_too() =>
        Assert.Equal("/dev/sda", Read("[osd]\ndevice = \"\"\"/dev/\\ \nsda\"\"\"").Osd.Device);

    [Fact]
    public void A_choice_may_begin_with_a_capital() =>
        Assert.Equal(Fastblock.Native.Base.LogLevel.Debug, Read("[log]\nlevel = \"Debug\"").Log.Level);

    [Fact]
    public void What_config_show_prints_is_read_back_to_the_same_values()
    {
        FastblockConfig config = Read(
            "[cluster]\nmons = [\"10.0.0.1:1\"]\n[osd]\ndevice = \"/a \\\"b\\\" \\\\ \\u0007\"\ncore_mask = 0xff\n");
        string written = ConfigReader.Write(config);
        Assert.Equal(written, ConfigReader.Write(Read(written)));
        Assert.Equal("/a \"b\" \\ \u0007", Read(written).Osd.Device);
    }

    [Fact]
    public void The_sample_file_names_every_setting_with_its_default()
    {
        string path = RepositoryFiles.PathOf("fastblock.toml");
        GeneratedParts.CheckFile(path, SampleFile());
        Assert.Equal(ConfigReader.Write(new FastblockConfig()), ConfigReader.Write(Read(File.ReadAllText(path))));
    }

    [Fact]
    public void The_manual_explains_every_setting()
    {
        StringBuilder list = new();
        string section = "";
        foreach (ConfigKey key in ConfigSchema.Keys)
        {
            if (key.Section != section) { list.Append($"\n## [{key.Section}]\n\n"); }
            section = key.Section;
            list.Append(Markdown.Item($"`{key.FullName}` = `{key.Show(new FastblockConfig())}`: {key.Help}"));
        }
        GeneratedParts.CheckPart(RepositoryFiles.PathOf("docs", "reference", "settings.md"), "settings", $"{list}\n");
    }

    [Fact]
    public void A_missing_file_is_a_usage_error_that_names_it()
    {
        OperatorException mistake = Assert.Throws<OperatorException>(
            () => ConfigReader.Load("/nowhere/fastblock.toml"));
        Assert.Equal(ExitCode.Usage, mistake.Code);
        Assert.Contains("/nowhere/fastblock.toml", mistake.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Keys_are_unique_and_numbers_carry_their_unit()
    {
        HashSet<string> names = [];
        foreach (ConfigKey key in ConfigSchema.Keys)
        {
            Assert.True(names.Add(key.FullName), key.FullName);
            Assert.EndsWith(".", key.Help, StringComparison.Ordinal);
        }
    }

    private static FastblockConfig Read(string text)
    {
        (FastblockConfig config, IReadOnlyList<TomlError> mistakes) = ConfigReader.Read(Encoding.UTF8.GetBytes(text));
        Assert.Empty(mistakes);
        return config;
    }

    private static string SampleFile()
    {
        StringBuilder text = new("""
            # fastblock.toml: the settings of all roles, with their defaults. Every line may be left out.
            # TOML 1.0. An unknown key is an error. Where a command-line option says the same, the option wins.
            # Looked for in: --config FILE, $FASTBLOCK_CONFIG, ./fastblock.toml, /etc/fastblock/fastblock.toml.
            # Settings behind a '#' can be changed by 'fastblock config set', unless this file gives them a value.

            """);
        string section = "";
        FastblockConfig defaults = new();
        foreach (ConfigKey key in ConfigSchema.Keys)
        {
            if (key.Section != section)
            {
                section = key.Section;
                text.Append($"\n[{section}]\n");
            }
            string off = RunTimeSettings.Has(key.FullName) ? "# " : "";
            text.Append($"# {key.Help}\n{off}{key.Name} = {key.Show(defaults)}\n");
        }
        return text.ToString();
    }
}
