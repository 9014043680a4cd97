using System;
using System.Collections.Generic;
using System.IO;
using System.Text.RegularExpressions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.Unit.Tidy;

/// <summary>The links of all pages lead somewhere, and all pages can be read in a terminal.</summary>
public sealed class PagesTests
{
    private const int CellMax = 80, LinesMax = 400;

    /// <summary>This version without its patch number and suffix, such as 0.3.0 for 0.3.1-rc1.</summary>
    private static string Release => $"{string.Join('.', ThisAssembly.Version.Split('.')[..2])}.0";

    [Fact]
    public void Every_link_leads_to_a_file_and_a_heading()
    {
        List<string> wrong = [];
        foreach ((string path, string text) in Pages())
        {
            string folder = Path.GetDirectoryName(RepositoryFiles.PathOf(path.Split('/')))!;
            foreach (Match link in Regex.Matches(WithoutCode(text), @"\]\(([^)\s]+)\)"))
            {
                string[] parts = link.Groups[1].Value.Split('#');
                if (parts[0].Contains("://", StringComparison.Ordinal)) { continue; }
                string target = parts[0].Length == 0 ? RepositoryFiles.PathOf(path.Split('/'))
                    : Path.GetFullPath(Path.Combine(folder, parts[0]));
                bool isThere = File.Exists(target) || (parts.Length == 1 && Directory.Exists(target));
                if (!isThere || (parts.Length > 1 && !Anchors(File.ReadAllText(target)).Contains(parts[1])))
                {
                    wrong.Add($"{path}: {link.Groups[1].Value}");
                }
            }
        }
        Assert.True(wrong.Count == 0, $"links that lead nowhere:\n{string.Join("\n", wrong)}");
    }

    [Fact]
    public void Pages_fit_into_a_terminal()
    {
        List<string> wrong = [];
        foreach ((string path, string text) in Pages())
        {
            string[] lines = WithoutCode(text).Split('\n');
            if (lines.Length > LinesMax && !IsReference(path))
            {
                wrong.Add($"{path}: {lines.Length} lines, the most is {LinesMax}");
            }
            for (int i = 0; i < lines.Length; i++)
            {
                bool isTable = lines[i].TrimStart().StartsWith('|'), isLogLine = lines[i].EndsWith('\\');
                if (isTable && Array.Exists(lines[i].Split('|'), cell => VisibleLength(cell) > CellMax))
                {
                    wrong.Add($"{path}:{i + 1}: a cell over {CellMax}");
                }
                if (!isTable && !isLogLine && lines[i].Length > Markdown.Width)
                {
                    wrong.Add($"{path}:{i + 1}: a line over {Markdown.Width}");
                }
            }
        }
        Assert.True(wrong.Count == 0, string.Join("\n", wrong));
    }

    [Fact]
    public void The_release_notes_begin_with_this_release_and_each_says_whether_a_downgrade_works()
    {
        string[] releases = File.ReadAllText(RepositoryFiles.PathOf("docs", "release-notes.md")).Split("\n## ")[1..];
        Assert.StartsWith($"{Release}\n", releases[0], StringComparison.Ordinal);
        Assert.All(releases, notes => Assert.Contains("\n**Downgrade", notes, StringComparison.Ordinal));
    }

    /// <summary>Looked up, not read: may be long.</summary>
    private static bool IsReference(string path) =>
        Regex.IsMatch(path, "^docs/(reference/|internals/(on-disk-format|wire-protocol))");

    private static IEnumerable<(string Path, string Text)> Pages()
    {
        foreach ((string path, string text) in SourceFiles.Everything())
        {
            if (path.EndsWith(".md", StringComparison.Ordinal)) { yield return (path, text); }
        }
    }

    /// <summary>As many lines, those of code blocks empty.</summary>
    private static string WithoutCode(string text) =>
        Regex.Replace(text, @"^ *```.*?^ *```$", block => new string('\n', block.Value.AsSpan().Count('\n')),
            RegexOptions.Multiline | RegexOptions.Singleline);

    /// <summary>A link counts by its text, an anchor not at all.</summary>
    private static int VisibleLength(string cell) =>
        Regex.Replace(cell.Trim(), @"(?<=\])\([^)]*\)|<a id=""[^""]*""></a>", "").Length;

    /// <summary>The names by which links reach the headings and anchors of a page.</summary>
    private static HashSet<string> Anchors(string page)
    {
        HashSet<string> names = [];
        foreach (Match heading in Regex.Matches(WithoutCode(page), "^#+ (.+)$", RegexOptions.Multiline))
        {
            _ = names.Add(Regex.Replace(heading.Groups[1].Value.ToLowerInvariant(), @"[^\w\- ]", "").Replace(' ', '-'));
        }
        foreach (Match anchor in Regex.Matches(WithoutCode(page), @"<a id=""([^""]+)""></a>"))
        {
            _ = names.Add(anchor.Groups[1].Value);
        }
        return names;
    }
}
