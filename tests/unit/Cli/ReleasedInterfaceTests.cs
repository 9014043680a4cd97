using System;
using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Fastblock.Net.Proto;
using Fastblock.Roles.Csi.Calls;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Tests.Unit.Config;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Cli;

/// <summary>Scripts, configurations and dashboards that were written for the previous release work with this version,
/// unless they use a name that it withdraws on purpose.</summary>
public sealed class ReleasedInterfaceTests
{
    [Fact]
    public void Every_command_is_there_with_its_options()
    {
        string[] common = [.. ReleasedNames.Of("common").SelectMany(line => line.Names)];
        foreach ((string path, string[] own) in ReleasedNames.Of("command"))
        {
            Command at = CommandTree.Root;
            SortedSet<string> options = new(StringComparer.Ordinal);
            foreach (string name in path.Split(' '))
            {
                AddOptions(at, options, areInherited: true);
                Command? next = null;
                foreach (Command sub in at.Subcommands)
                {
                    next = sub.Name == name || sub.Aliases.Contains(name) ? sub : next;
                }
                Assert.True(next is not null, $"there is no 'fastblock {path}'");
                at = next;
            }
            AddOptions(at, options, areInherited: false);
            Assert.All(own.Concat(common),
                option => Assert.True(options.Contains(option), $"'fastblock {path}' has no {option}"));
        }
    }

    [Fact]
    public void Every_example_is_taken()
    {
        RootCommand root = CommandTree.Root;
        Assert.All(Released("example"), line => Assert.Empty(root.Parse(line).Errors));
    }

    /// <summary>The manual's lists are what the code says: other tests see to that.</summary>
    [Theory]
    [InlineData("setting", "settings.md")]
    [InlineData("health", "health.md")]
    [InlineData("metric", "metrics.md")]
    public void Every_name_is_in_the_manual(string kind, string page)
    {
        string manual = File.ReadAllText(RepositoryFiles.PathOf("docs", "reference", page));
        Assert.All(Released(kind), name => Assert.Contains($"\n- `{name}` ", manual, StringComparison.Ordinal));
    }

    /// <summary>Lines of the form FOLDER: NAME..., for a folder of Roles. Running servers show in
    /// <c>ReleasedJsonTests</c> that the names are in their places.</summary>
    /// <param name="use">Pattern of code that writes or reads a field, or serves a method.</param>
    [Theory]
    [InlineData("field", @"(?:\bWrite\w*\((?:\w+, )?|\bgiven\.\w+\()""(\w+)""")]
    [InlineData("method", @"\[""(\w+)""\] = ")]
    public void Every_name_in_JSON_is_in_the_sources_of_its_role(string kind, string use)
    {
        foreach ((string role, string[] names) in ReleasedNames.Of(kind))
        {
            string sources = string.Concat(((string[])[role, "Shared", "Client"]).SelectMany(folder =>
                Directory.GetFiles(RepositoryFiles.PathOf("Roles", folder), "*.cs", SearchOption.AllDirectories))
                .Select(File.ReadAllText));
            HashSet<string> used = [.. Regex.Matches(sources, use).Select(match => match.Groups[1].Value)];
            Assert.All(names, name => Assert.True(used.Contains(name), $"Roles/{role} has no {kind} {name}"));
        }
    }

    /// <summary>Scripts go by the numbers.</summary>
    [Fact]
    public void Exit_codes_stay() => Assert.Equal(
        [ExitCode.Ok, ExitCode.Failed, ExitCode.Usage, ExitCode.NotFound, ExitCode.Exists, ExitCode.WrongState,
            ExitCode.Timeout, ExitCode.NoConnection, ExitCode.Permission],
        Array.ConvertAll([0, 1, 2, 3, 4, 5, 6, 7, 8], code => (ExitCode)code));

    /// <summary>Programs go by the names, and older commands by the numbers that monitors send.</summary>
    [Fact]
    public void Error_codes_stay() => Assert.All(Released("error").Select(line => line.Split(' ')), parts =>
        Assert.Equal((ErrorCode)int.Parse(parts[1]), ErrorCodes.Parse(parts[0])));

    /// <summary>Kubernetes stores these ids, and repeats a call with the same name. Lines have the form KIND GIVEN:
    /// RESULT.</summary>
    [Fact]
    public void Ids_of_CSI_name_the_same_things() => Assert.All(Released("csi"), line =>
    {
        string[] parts = line.Split(": ");
        string[] call = parts[0].Split(' ', 2);
        Assert.Equal(parts[1], call[0] switch
        {
            "name" => CsiNames.Fit(call[1]),
            "helper" => CsiNames.HelperFor(CsiNames.Volume(call[1])!),
            "volume" => CsiNames.Volume(call[1]) is { } volume ? $"{volume.Pool} {volume.Image}" : null,
            "snapshot" => CsiNames.Snapshot(call[1]) is { } one ? $"{one.Pool} {one.Image} {one.Snapshot}" : null,
            "node" => CsiNames.Host(call[1]),
            _ => null,
        });
    });

    /// <summary>Images keep the driver's labels, and objects of Kubernetes its name and its parameters.</summary>
    [Fact]
    public void Every_word_of_the_CSI_driver_is_in_its_sources()
    {
        string sources = string.Concat(Directory.GetFiles(RepositoryFiles.PathOf("Roles", "Csi"), "*.cs",
            SearchOption.AllDirectories).Select(File.ReadAllText));
        Assert.All(Released("csi-word"), word => Assert.True(sources.Contains($"\"{word}\"", StringComparison.Ordinal),
            $"Roles/Csi has no {word}"));
    }

    [Fact]
    public void Only_released_names_are_withdrawn() => Assert.All(ReleasedNames.Withdrawn, gone =>
    {
        ReleasedNames.Line[] lines = Array.FindAll(ReleasedNames.All, line => line.Subject == gone.Subject);
        Assert.NotEmpty(lines);
        Assert.Empty(gone.Names.Except(lines.SelectMany(line => line.Names)));
    });

    [Fact]
    public void A_withdrawal_takes_only_what_it_names()
    {
        ReleasedNames.Line[] released = Lines("command a: -x -y", "command a b: -x", "command c: -x", "setting d");
        ReleasedNames.Line[] withdrawn = Lines("command a: -x", "command c");
        Assert.Equal(["command a: -y", "command a b: -x", "setting d"],
            ReleasedNames.Without(released, withdrawn).Select(line => $"{line}"));

        static ReleasedNames.Line[] Lines(params string[] texts) => Array.ConvertAll(texts, ReleasedNames.Line.Parse);
    }

    private static void AddOptions(Command command, SortedSet<string> names, bool areInherited)
    {
        foreach (Option option in command.Options)
        {
            if (areInherited && !option.Recursive) { continue; }
            _ = names.Add(option.Name);
            names.UnionWith(option.Aliases);
        }
    }

    private static IEnumerable<string> Released(string kind) => ReleasedNames.Of(kind).Select(line => $"{line}");
}
