using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.Unit.Cli;

/// <summary>The names of the previous release, without those that this version withdraws.</summary>
internal static class ReleasedNames
{
    public static Line[] All { get; } = Read("released-0.4.0.txt");

    public static Line[] Withdrawn { get; } = Read("withdrawn.txt");

    /// <summary>Returns the lines of one kind, without the word that names it.</summary>
    public static List<Line> Of(string kind)
    {
        List<Line> found = [.. Without(All, Withdrawn)
            .Where(line => line.Subject.StartsWith($"{kind} ", StringComparison.Ordinal))
            .Select(line => line with { Subject = line.Subject[(kind.Length + 1)..] })];
        Assert.NotEmpty(found);
        return found;
    }

    public static IEnumerable<Line> Without(Line[] released, Line[] withdrawn)
    {
        foreach (Line line in released)
        {
            Line[] own = Array.FindAll(withdrawn, one => one.Subject == line.Subject);
            if (Array.Exists(own, one => one.Names.Length == 0)) { continue; }
            string[] gone = [.. own.SelectMany(one => one.Names)];
            yield return line with { Names = Array.FindAll(line.Names, name => !gone.Contains(name)) };
        }
    }

    private static Line[] Read(string file) =>
        [.. File.ReadLines(RepositoryFiles.PathOf("tests", "unit", "Cli", "testdata", file))
            .Where(text => text is not ("" or ['#', ..])).Select(Line.Parse)];

    /// <summary>A line of the form KIND SUBJECT[: NAME...].</summary>
    internal sealed record Line(string Subject, string[] Names)
    {
        public static Line Parse(string text) => text.Split(": ", 2) is [string subject, string names]
            ? new(subject, names.Split(' ')) : new(text, []);

        public override string ToString() => Names.Length == 0 ? Subject : $"{Subject}: {string.Join(' ', Names)}";
    }
}
