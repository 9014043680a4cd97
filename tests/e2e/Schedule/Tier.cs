using System;
using System.Collections.Generic;
using System.Linq;
using System.Reflection;
using Xunit;
using Xunit.v3;

namespace Fastblock.Tests.E2e.Schedule;

/// <summary>Chooses the tests of the quick tier, which a run without a filter and without FASTBLOCK_TESTS=all has.
/// </summary>
internal static class Tier
{
    /// <summary>Name and value of the trait that keeps a test out of the quick tier. The methods of such a class run
    /// side by side.</summary>
    public const string Trait = "Tier", Full = "full";

    /// <summary>A class that takes longer is left to the full tier.</summary>
    public const int SlowSeconds = 4;

    private const int QuickSeeds = 2;
    private const string Root = "Fastblock.Tests.";

    /// <summary>True if no filter has left a method out.</summary>
    public static bool IsWhole(IEnumerable<IXunitTestCase> cases)
    {
        HashSet<string> chosen = [.. cases.Select(MethodOf)];
        return typeof(Tier).Assembly.GetExportedTypes().Where(type => !type.IsAbstract).All(type => type.GetMethods()
            .Where(method => method.IsDefined(typeof(FactAttribute)))
            .All(method => chosen.Contains($"{type.FullName![Root.Length..]}.{method.Name}")));
    }

    /// <summary>Returns the class of a test with its namespace, less the root that all share.</summary>
    public static string ClassOf(IXunitTestCase one) => one.TestClassName[Root.Length..];

    public static string MethodOf(IXunitTestCase one) => $"{ClassOf(one)}.{one.TestMethodName}";

    /// <summary>Returns the row of a theory. xunit.runner.json makes each row a test of its own.</summary>
    public static object?[] ArgumentsOf(IXunitTestCase one) => (one as XunitTestCase)?.TestMethodArguments ?? [];

    public static bool IsFullOnly(IXunitTestCase one) => one.Traits.GetValueOrDefault(Trait)?.Contains(Full) is true;

    /// <param name="leftOut">Says what the quick tier lacks.</param>
    public static List<IXunitTestCase> Quick(IEnumerable<IXunitTestCase> cases, ClassTimes times, out string leftOut)
    {
        List<IXunitTestCase> quick = [];
        int executable = 0, seeds = 0, slow = 0;
        foreach (IGrouping<string, IXunitTestCase> tests in cases.GroupBy(ClassOf))
        {
            if (tests.Key == $"E2e.{nameof(QuickClusterTests)}") { quick.AddRange(tests); }
            else if (tests.Key.StartsWith("E2e.", StringComparison.Ordinal)) { executable += tests.Count(); }
            else if (tests.Any(IsSeed))
            {
                seeds += Keep(tests, tests.Where(IsSeed).GroupBy(MethodOf)
                    .SelectMany(rows => rows.OrderBy(row => ArgumentsOf(row)[0]).Take(QuickSeeds)));
            }
            else if (times.SecondsOf(tests.Key) > SlowSeconds) { slow += tests.Count(); }
            else { slow += Keep(tests, tests.Where(one => !IsFullOnly(one))); }
        }
        leftOut = $"The quick tier has left out {executable} tests of the native executable, {seeds} of further seeds, "
            + $"and {slow} slow ones. FASTBLOCK_TESTS=all runs them, and --filter reaches each.";
        return quick;

        // Returns the number of the others.
        int Keep(IEnumerable<IXunitTestCase> all, IEnumerable<IXunitTestCase> some)
        {
            int before = quick.Count;
            quick.AddRange(some);
            return all.Count() - (quick.Count - before);
        }
    }

    /// <summary>True for one of the seeds that a scenario of the simulator lists.</summary>
    private static bool IsSeed(IXunitTestCase one) => ClassOf(one).StartsWith("Sim.", StringComparison.Ordinal)
        && ArgumentsOf(one) is [ulong] && one.TestMethod.Method.IsDefined(typeof(MemberDataAttribute));
}
