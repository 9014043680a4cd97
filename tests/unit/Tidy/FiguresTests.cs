using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.Unit.Tidy;

/// <summary>A measured figure is written once, in docs/performance.md. The README only shows copies.</summary>
public sealed class FiguresTests
{
    private const string Speed = @"\d ?(IOPS|us|MB/s|per second)\b";

    /// <summary>The README's words for a figure, and the first cell of the row that has it.</summary>
    private static readonly (string Words, string Row)[] Headlines =
    [
        ("random writes on files, depth 128", "settled files, write, depth 128"),
        ("random reads on files, depth 128", "settled files, read, depth 128"),
        ("random writes on files, depth 1", "settled files, write, depth 1"),
        ("longest write on files while an OSD is killed", "OSD killed, 1,024 PGs per OSD"),
    ];

    private static string Performance => File.ReadAllText(RepositoryFiles.PathOf("docs", "performance.md"));

    [Fact]
    public void The_README_has_the_figures_of_the_page_on_performance()
    {
        List<string[]> rows = Rows(Performance);
        string table = "| load | measured |\n|---|---|\n" + string.Concat(Headlines.Select(
            headline => $"| {headline.Words} | {Assert.Single(rows, row => row[0] == headline.Row)[1]} |\n"));
        GeneratedParts.CheckPart(RepositoryFiles.PathOf("README.md"), "figures", table);
    }

    [Fact]
    public void The_README_and_the_overview_give_no_speed_of_their_own()
    {
        foreach (string page in (string[])["README.md", "docs/overview.md"])
        {
            string text = File.ReadAllText(RepositoryFiles.PathOf(page));
            Assert.DoesNotMatch(Speed,
                Regex.Replace(text, "<!-- begin figures.*<!-- end figures", "", RegexOptions.Singleline));
        }
    }

    [Fact]
    public void A_cell_has_at_most_one_figure_of_speed() =>
        Assert.All(Rows(Performance).SelectMany(row => row), cell => Assert.InRange(Regex.Count(cell, Speed), 0, 1));

    private static List<string[]> Rows(string page) =>
    [
        .. page.Split('\n').Where(line => line.StartsWith('|'))
            .Select(line => line[1..^1].Split('|', StringSplitOptions.TrimEntries)),
    ];
}
