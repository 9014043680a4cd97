using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Fastblock.Tests.Unit.Config;

namespace Fastblock.Tests.E2e.Packages;

/// <summary>The commands of the README before its section "Limits", as the user of a package types them.</summary>
internal static class ReadmeCommands
{
    /// <summary>Lines of the blocks that make a cluster of hosts.</summary>
    public static List<string> OfHosts => [.. Blocks().Where(MakesHosts).SelectMany(block => block)];

    /// <summary>Lines of the other blocks, which try a cluster on one machine.</summary>
    public static List<string> OfOneMachine =>
        [.. Blocks().Where(block => !MakesHosts(block)).SelectMany(block => block)];

    private static bool MakesHosts(List<string> block) =>
        block.Exists(line => Regex.IsMatch(line, "^fastblock (init|join)"));

    /// <summary>Returns the blocks of code without comments, and without the lines that build or install.</summary>
    private static IEnumerable<List<string>> Blocks()
    {
        string text = File.ReadAllText(RepositoryFiles.PathOf("README.md"));
        string[] parts = text[..text.IndexOf("\n## Limits", StringComparison.Ordinal)].Split("```");
        for (int i = 1; i < parts.Length; i += 2)
        {
            yield return [.. parts[i].Split('\n').Skip(1)
                .Select(line => Regex.Replace(line, @"(^|\s)#.*|^sudo |^sh build\.ps1 && |out/(?=fastblock )", "")
                    .Trim())
                .Where(line => !Regex.IsMatch(line, @"^($|(git|cd|sh|dotnet|apt|dnf|export) )"))];
        }
    }
}
