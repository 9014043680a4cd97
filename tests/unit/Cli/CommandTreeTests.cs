using System;
using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Tests.Unit.Config;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Cli;

public sealed class CommandTreeTests
{
    [Fact]
    public void A_monitor_may_be_given_by_the_name_of_its_host()
    {
        FastblockConfig config = new() { Cluster = new() { Mons = ["localhost:7301", "127.0.0.1"] } };
        Assert.Equal(["127.0.0.1:7301", "127.0.0.1:7300"],
            System.Linq.Enumerable.Select(CommonOptions.MonsOf(config), mon => mon.ToString()));
        foreach (string bad in (string[])["local host:7300", "localhost:port", "a:b:c"])
        {
            FastblockConfig wrong = new() { Cluster = new() { Mons = [bad] } };
            Assert.Equal(ExitCode.Usage, Assert.Throws<OperatorException>(() => CommonOptions.MonsOf(wrong)).Code);
        }
    }

    [Fact]
    public void Every_command_and_option_explains_itself_and_ends_with_examples()
    {
        foreach ((string path, Command command) in Commands(CommandTree.Root, "fastblock"))
        {
            Assert.False(string.IsNullOrWhiteSpace(command.Description), path);
            foreach (Option option in command.Options)
            {
                Assert.False(string.IsNullOrWhiteSpace(option.Description), $"{path} {option.Name}");
            }
            foreach (Argument argument in command.Arguments)
            {
                Assert.False(string.IsNullOrWhiteSpace(argument.Description), $"{path} {argument.Name}");
            }
            if (command.Action is null) { continue; }
            ManualCommand manual = Assert.IsType<ManualCommand>(command);
            Assert.True(manual.Examples.Length > 0, $"{path} has no example");
            Assert.All(manual.Examples, example => Assert.StartsWith("fastblock ", example, StringComparison.Ordinal));
        }
    }

    [Fact]
    public void Every_example_can_be_parsed()
    {
        RootCommand root = CommandTree.Root;
        foreach ((string path, Command command) in Commands(root, "fastblock"))
        {
            foreach (string example in (command as ManualCommand)?.Examples ?? [])
            {
                string words = example["fastblock ".Length..].Split('|')[0].Split(" # ")[0];
                ParseResult parsed = root.Parse(words);
                Assert.True(parsed.Errors.Count == 0,
                    $"{path}: '{example}': {(parsed.Errors.Count > 0 ? parsed.Errors[0].Message : "")}");
            }
        }
    }

    [Fact]
    public void The_manual_explains_every_command()
    {
        RootCommand root = CommandTree.Root;
        string page = RepositoryFiles.PathOf("docs", "reference", "commands.md");
        GeneratedParts.CheckPart(page, "options", CommandPages.CommonOptions(root));
        GeneratedParts.CheckPart(page, "commands", CommandPages.Commands(Commands(root, "fastblock")));
    }

    [Theory]
    [InlineData("pool create", "image create")]
    [InlineData("session ls", "pg ls")]
    [InlineData("config show", "log level")]
    [InlineData("inspect", "fsck")]
    [InlineData("osd ls", "osd tree")]
    [InlineData("mon mkfs", "osd mkfs")]
    [InlineData("nbd", "bench rw")]
    [InlineData("vstart", "vstart stop")]
    public void The_commands_of_the_manual_are_there(string first, string second)
    {
        foreach (string path in (string[])[first, second])
        {
            Command at = CommandTree.Root;
            foreach (string name in path.Split(' '))
            {
                Command? next = null;
                foreach (Command sub in at.Subcommands) { next = sub.Name == name ? sub : next; }
                Assert.True(next is not null, $"there is no 'fastblock {path}'");
                at = next;
            }
        }
    }

    [Theory]
    [InlineData("--hlp", "did you mean '--help'?")]
    [InlineData("snap protect vol/a@s", "cannot be undone")]
    [InlineData("group snap unlock vol/g@s", "no command ends a lock")]
    [InlineData("du vol/a", "'fastblock image du'")]
    [InlineData("clone vol/a@s vol/b", "'fastblock image clone'")]
    [InlineData("stats", "did you mean 'status'?")]
    [InlineData("pool crate x", "did you mean 'create'?")]
    [InlineData("image create vol/x --sise 1G", "did you mean '--size'?")]
    public void A_mistyped_word_gets_the_nearest_one(string line, string hint)
    {
        ParseResult parsed = CommandTree.Root.Parse(line);
        Assert.Contains(hint, string.Join("\n", UsageErrors.Describe(parsed)), StringComparison.Ordinal);
    }

    /// <summary>Exactly one line says what is wrong, in the operator's words, and one where to read more.</summary>
    [Theory]
    [InlineData("inspect --device X", "unknown option '--device' for 'fastblock inspect'")]
    [InlineData("inspect --foo", "unknown option '--foo' for 'fastblock inspect'")]
    [InlineData("image info -x", "unknown option '-x' for 'fastblock image info'")]
    [InlineData("image create vol/x --sise 1G",
        "unknown option '--sise' for 'fastblock image create'; did you mean '--size'?")]
    [InlineData("status foo", "unknown argument 'foo' for 'fastblock status'")]
    [InlineData("status --timeout soon", "--timeout 'soon': must be a number")]
    [InlineData("vstart --osds x", "--osds 'x': must be a whole number that is not too large")]
    [InlineData("osd mkfs --device x --weight -1", "--weight '-1': must be a whole number that is not too large")]
    [InlineData("mon mkfs --device x --id 99999999999",
        "--id '99999999999': must be a whole number that is not too large")]
    [InlineData("osd reweight 3 0.5", "WEIGHT '0.5': must be a whole number that is not too large")]
    [InlineData("pool", "'fastblock pool' needs a command: create, ls, set, limit, parts, rm")]
    [InlineData("image create vol/x", "'fastblock image create' needs --size SIZE")]
    [InlineData("image create", "'fastblock image create' needs POOL/IMAGE and --size SIZE")]
    [InlineData("inspect", "'fastblock inspect' needs PATH")]
    [InlineData("pool create", "'fastblock pool create' needs POOL")]
    [InlineData("osd reweight", "'fastblock osd reweight' needs ID and WEIGHT")]
    [InlineData("image breaklock vol/demo", "unknown command 'breaklock' for 'fastblock image'")]
    public void A_mistake_is_told_in_one_line(string line, string text)
    {
        IReadOnlyList<string> lines = UsageErrors.Describe(CommandTree.Root.Parse(line));
        Assert.Equal(2, lines.Count);
        Assert.Equal(text, lines[0]);
        Assert.EndsWith("--help'", lines[1], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("inspect ./-odd")]
    [InlineData("inspect -- -odd")]
    [InlineData("status --timeout -5")]
    [InlineData("pool ls --json")]
    public void What_is_right_is_no_mistake(string line) =>
        Assert.Empty(UsageErrors.Describe(CommandTree.Root.Parse(line)));

    [Fact]
    public void Help_of_a_command_shows_its_examples()
    {
        StringWriter output = new();
        CommandTree.Root.Parse("pool create --help").Invoke(new InvocationConfiguration { Output = output });
        Assert.Contains("Examples:\n  fastblock pool create vol --replicas 3", output.ToString(),
            StringComparison.Ordinal);
    }

    [Fact]
    public void An_argument_is_spelled_alike_in_the_usage_line_and_in_the_list_below_it()
    {
        RootCommand root = CommandTree.Root;
        foreach ((string path, Command command) in Commands(root, "fastblock"))
        {
            if (command.Arguments.Count == 0) { continue; }
            StringWriter output = new();
            root.Parse($"{path["fastblock ".Length..]} --help").Invoke(new InvocationConfiguration { Output = output });
            string usage = output.ToString().Split("Usage:")[1].Split("Arguments:")[0];
            string list = output.ToString().Split("Arguments:")[1].Split("Options:")[0];
            foreach (Argument argument in command.Arguments)
            {
                Assert.Contains($"<{argument.Name}>", usage, StringComparison.Ordinal);
                Assert.Contains($"<{argument.Name}>", list, StringComparison.Ordinal);
            }
        }
    }

    private static IEnumerable<(string Path, Command Command)> Commands(Command command, string path)
    {
        yield return (path, command);
        foreach (Command sub in command.Subcommands)
        {
            foreach ((string, Command) found in Commands(sub, $"{path} {sub.Name}")) { yield return found; }
        }
    }
}
