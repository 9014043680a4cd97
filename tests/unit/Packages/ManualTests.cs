using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using System.Text.RegularExpressions;
using Fastblock.Roles.Setup.Manual;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Xunit;

namespace Fastblock.Tests.Unit.Packages;

/// <summary>Man pages, and the completion as far as it needs no cluster.</summary>
public sealed class ManualTests
{
    private static readonly RootCommand Root = Program.CreateRoot();

    [Fact]
    public void Every_command_option_setting_and_exit_code_is_on_a_page_and_every_named_page_exists()
    {
        Dictionary<string, string> pages = ManPages.All(Root).ToDictionary(page => page.Name, page => page.Text);
        Check(Root, "fastblock");
        Assert.All(ConfigSchema.Keys,
            key => Assert.Contains($"\\fB{key.Name}\\fR", pages["fastblock.toml.5"], StringComparison.Ordinal));
        Assert.All(Enum.GetValues<ExitCode>(),
            code => Assert.Contains($"\\fB{(int)code}\\fR", pages["fastblock.1"], StringComparison.Ordinal));
        string all = string.Concat(pages.Values).Replace("\\-", "-", StringComparison.Ordinal);
        Assert.All(Regex.Matches(all, @"(fastblock[\w.-]*)\((\d)\)"),
            named => Assert.Contains($"{named.Groups[1]}.{named.Groups[2]}", pages.Keys));

        void Check(Command command, string name)
        {
            Assert.All(command.Options,
                option => Assert.Contains(Roff.Escape(option.Name), pages[$"{name}.1"], StringComparison.Ordinal));
            foreach (Command sub in command.Subcommands) { Check(sub, $"{name}-{sub.Name}"); }
        }
    }

    [Fact]
    public void No_text_is_a_request_to_the_formatter() =>
        Assert.Equal(@"\&./a \e \(aqb\(aq \-\-c .d", Roff.Escape("./a \\ 'b' --c\n.d"));

    [Theory]
    [InlineData("fastblock ima", "image")]
    [InlineData("fastblock --json -m a:1 pool  r", "rm")]
    [InlineData("fastblock --mon pool pool c", "create")]
    [InlineData("fastblock pool create x --re", "--replicas")]
    [InlineData("fastblock pool create x --failure-domain ", "rack host osd")]
    [InlineData("fastblock pool create x --failure-domain=r", "--failure-domain=rack")]
    [InlineData("fastblock pool create x --replicas ", "")]
    [InlineData("fastblock pool create ", "")]
    [InlineData("fastblock cluster set noout nor", "norebalance")]
    [InlineData("fastblock vhost disk ls --sock", "--socket-dir")]
    [InlineData("fastblock osd ls --core", "")]
    [InlineData("fastblock inspect ", "<files>")]
    [InlineData("fastblock osd -d ", "<files>")]
    [InlineData("fastblock image info ", "<cluster>")]
    [InlineData("fastblock image info 'vol/", "<cluster>")]
    [InlineData("fastblock osd out 1 ", "<cluster>")]
    [InlineData("fastblock auth add a --write ", "<cluster>")]
    [InlineData("fastblock mon rm ", "")]
    [InlineData("fastblock nothing --nothing = x", "")]
    public void The_words_fit_the_place_in_the_line(string line, string words)
    {
        List<string> found = [];
        Completion completion = new(Root, line);
        completion.Find(() =>
        {
            found.Add("<cluster>");
            return null;
        });
        if (completion.TakesFiles) { found.Add(CompleteCommand.Files); }
        Assert.Equal(words, string.Join(' ', found.Concat(completion.Words.Select(one => one.Word))));
    }

    [Fact]
    public void The_options_that_name_the_cluster_are_taken_from_the_line() =>
        Assert.Equal(["--config", "a b", "--mon", "m:1"],
            new Completion(Root, "fastblock -c 'a b' image create --size 1G --mon=m:1 v").CommonWords);

    [Fact]
    public void No_beginning_of_a_line_is_an_error()
    {
        const string Line = "fastblock -c \"a'b\" bench rw vol/x --rw=read -- --=  \\ ü\t";
        for (int length = 0; length <= Line.Length; length++) { new Completion(Root, Line[..length]).Find(() => null); }
    }
}
