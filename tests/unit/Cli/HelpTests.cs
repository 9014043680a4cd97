using System;
using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.CommandLine;
using Microsoft.Win32.SafeHandles;
using Xunit;

namespace Fastblock.Tests.Unit.Cli;

public sealed class HelpTests
{
    private static readonly RootCommand Root = Program.CreateRoot();

    [Fact]
    public void Every_top_level_command_is_listed_once_under_its_group()
    {
        GroupedRoot root = Assert.IsType<GroupedRoot>(Root);
        Assert.Equal(root.Subcommands, root.Groups.SelectMany(group => group.Commands));
        string page = HelpPage.Of(root, 80);
        foreach (CommandGroup group in root.Groups)
        {
            string section = page.Split($"\n{group.Title}:")[1].Split("\n\n")[0];
            Assert.Equal(group.Commands.Select(command => command.Name),
                Regex.Matches(section, @"\n  (\S+)").Select(name => name.Groups[1].Value));
        }
    }

    [Theory]
    [InlineData(40)]
    [InlineData(60)]
    [InlineData(80)]
    [InlineData(120)]
    public void Only_a_single_word_is_wider_than_the_terminal(int width) =>
        Assert.All(All(Root).SelectMany(command => HelpPage.Of(command, width).Split('\n')), line =>
        {
            Assert.Equal(line.TrimEnd(), line);
            if (line.Length > width) { Assert.Matches(@"^ *(\S+|'[^']*'|""[^""]*"")( \\)?$", line); }
        });

    [Theory]
    [InlineData(40)]
    [InlineData(80)]
    public void A_page_has_all_texts_and_its_examples_can_be_pasted(int width)
    {
        foreach (Command command in All(Root))
        {
            string joined = HelpPage.Of(command, width).Replace("\\\n", "", StringComparison.Ordinal);
            string page = OneLine(joined);
            List<string?> texts =
            [
                command.Description, .. command.Arguments.Select(argument => argument.Description),
                .. command.Options.SelectMany(option => (string?[])[option.Name, option.Description]),
                .. command.Subcommands.Select(sub => CommandText.Summary(sub.Description)), "--config", "--timeout",
            ];
            Assert.All(texts, text => Assert.Contains(OneLine(text!), page, StringComparison.Ordinal));
            string[] pasted = [.. joined.Split('\n').Select(WithoutComment)];
            Assert.All((command as ManualCommand)?.Examples ?? [],
                example => Assert.Contains(WithoutComment(example), pasted));
        }
    }

    [Fact]
    public void A_long_example_breaks_outside_of_quotes_and_after_its_comment()
    {
        WrappedText page = new(40);
        page.ShellLine("fastblock image ls --mon 10.0.0.1:7300 --json | jq -r '.a | .b # c'   # all names");
        Assert.Equal("  # all names\n  fastblock image ls \\\n      --mon 10.0.0.1:7300 --json | jq \\\n"
            + "      -r '.a | .b # c'\n", page.ToString());
    }

    [Fact]
    public void Only_the_first_page_explains_the_common_options()
    {
        Assert.Contains("FASTBLOCK_KEY", Help("--help"), StringComparison.Ordinal);
        Assert.DoesNotContain("FASTBLOCK_KEY", Help("pool ls --help"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("image create -h", "fastblock image create <POOL/IMAGE> --size <SIZE> [options]")]
    [InlineData("osd out --help", "fastblock osd out <ID>... [options]")]
    [InlineData("join --help", "fastblock join [<TOKEN>] [options]")]
    [InlineData("pg --help", "Usage: fastblock pg <command> [options]")]
    [InlineData("vhost disk ls --help", "--socket-dir <DIR> ")]
    [InlineData("vstart --help", "Default: fastblock-data.")]
    public void A_page_says_how_its_command_is_called(string line, string text) =>
        Assert.Contains(text, OneLine(Help(line)), StringComparison.Ordinal);

    [Theory]
    [InlineData(0, 80)]
    [InlineData(20, 40)]
    [InlineData(97, 97)]
    [InlineData(300, 120)]
    public unsafe void Pages_are_as_wide_as_the_terminal_within_bounds(int columns, int width)
    {
        const nuint SetWindowSize = 0x5414; // TIOCSWINSZ
        using SafeFileHandle terminal = File.OpenHandle("/dev/ptmx", FileMode.Open, FileAccess.ReadWrite,
            FileShare.ReadWrite);
        int fd = (int)terminal.DangerousGetHandle();
        ushort* size = stackalloc ushort[] { 24, (ushort)columns, 0, 0 };
        Assert.Equal(0, Libc.ioctl(fd, SetWindowSize, size));
        Assert.Equal(width, ManualHelp.WidthOf(fd));
    }

    [Fact]
    public void Without_a_terminal_the_width_is_fixed()
    {
        using SafeFileHandle file = File.OpenHandle("/dev/null");
        Assert.Equal(80, ManualHelp.WidthOf((int)file.DangerousGetHandle()));
        Assert.Equal((60, 80), (ManualHelp.WidthOf(-1, wanted: "60"), ManualHelp.WidthOf(-1, wanted: "wide")));
    }

    private static string Help(string line)
    {
        using StringWriter output = new();
        Assert.Equal(0, Root.Parse(line).Invoke(new InvocationConfiguration { Output = output }));
        return output.ToString();
    }

    private static string OneLine(string text) => Regex.Replace(text, @"\s+", " ");

    private static string WithoutComment(string line) => OneLine(line.Split(" # ")[0]).Trim();

    private static IEnumerable<Command> All(Command command) => [command, .. command.Subcommands.SelectMany(All)];
}
