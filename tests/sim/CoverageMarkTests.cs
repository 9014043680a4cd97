using System;
using System.Collections.Generic;
using System.Linq;
using System.Reflection;
using System.Text.RegularExpressions;
using Fastblock.Tests.E2e.Schedule;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Tidy;
using Xunit;

namespace Fastblock.Tests.Sim;

/// <summary>Goal: the fixed seeds still get to the rare places. A change of limits, of times or of a draw can make them
/// miss one for ever, and nothing else would tell.</summary>
public sealed class CoverageMarkTests(ITestOutputHelper output)
{
    [Fact]
    public void Every_mark_of_the_product_is_looked_for()
    {
        var known = new SortedSet<string>([.. CoverageMarks.InFixedSeeds, .. CoverageMarks.OnlyInLongRuns],
            StringComparer.Ordinal);
        foreach (MethodInfo method in typeof(CoverageMarkTests).Assembly.GetTypes()
            .SelectMany(type => type.GetMethods()))
        {
            foreach (ReachesAttribute test in method.GetCustomAttributes<ReachesAttribute>())
            {
                _ = known.Add(test.Mark);
            }
        }
        var forgotten = new SortedSet<string>(StringComparer.Ordinal);
        foreach ((_, string text) in SourceFiles.Product())
        {
            foreach (Match call in Regex.Matches(text, @"Reached\.Mark\(([^;]*)\);"))
            {
                foreach (Match mark in Regex.Matches(call.Value, "\"(.*?)\""))
                {
                    if (!known.Contains(mark.Groups[1].Value)) { _ = forgotten.Add(mark.Groups[1].Value); }
                }
            }
        }
        Assert.Empty(forgotten);
    }

    [Fact]
    [Trait(Tier.Trait, Tier.Full)]
    public void The_fixed_seeds_reach_every_place_that_matters()
    {
        FixedSeeds.RunAll();
        var missing = new List<string>();
        foreach (string mark in CoverageMarks.InFixedSeeds)
        {
            if (!SimRunner.Marks.ContainsKey(mark)) { missing.Add(mark); }
        }
        foreach ((string mark, long count) in new SortedDictionary<string, long>(
            new Dictionary<string, long>(SimRunner.Marks)))
        {
            output.WriteLine($"{count,10} {mark}");
        }
        Assert.Empty(missing);
    }
}
