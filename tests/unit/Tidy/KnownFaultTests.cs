using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Reflection;
using System.Text.RegularExpressions;
using Fastblock.Tests.Unit.Config;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Tidy;

/// <summary>The page of known issues and <see cref="KnownFaultAttribute"/> must name the same tests.</summary>
public sealed class KnownFaultTests
{
    private readonly MethodInfo[] _tests = [.. typeof(KnownFaultTests).Assembly.GetExportedTypes()
        .SelectMany(type => type.GetMethods()).Where(method => method.IsDefined(typeof(FactAttribute)))];

    [Fact]
    public void Exactly_the_tests_of_known_issues_have_the_trait()
    {
        string page = File.ReadAllText(RepositoryFiles.PathOf("docs", "operate", "known-issues.md"));
        List<MethodInfo> cited = [];
        foreach (Match citation in Regex.Matches(page, @"<!-- (\w+)\.(\w+) -->"))
        {
            MethodInfo[] tests = [.. Find(citation.Groups[1].Value, citation.Groups[2].Value)];
            Assert.True(tests.Length == 1, $"{citation.Value} names {tests.Length} tests");
            cited.Add(tests[0]);
        }
        MethodInfo[] marked = [.. _tests.Where(test => test.IsDefined(typeof(KnownFaultAttribute)))];
        Assert.Empty(cited.Except(marked).Select(test => $"lacks [KnownFault]: {test.Name}"));
        Assert.Empty(marked.Except(cited).Select(test => $"not on the page: {test.Name}"));
    }

    /// <param name="owner">A class, or a script in Python. A script counts as the test that starts it.</param>
    /// <param name="beginning">Of the test's name.</param>
    private IEnumerable<MethodInfo> Find(string owner, string beginning)
    {
        if (!beginning.StartsWith("test_", StringComparison.Ordinal))
        {
            return _tests.Where(test => test.ReflectedType!.Name == owner
                && test.Name.StartsWith(beginning, StringComparison.Ordinal));
        }
        string[] starters = [.. SourceFiles.Everything()
            .Where(file => file.Text.Contains($"\"{owner}.py\"", StringComparison.Ordinal))
            .Select(file => Path.GetFileNameWithoutExtension(file.Path))];
        return _tests.Where(test => starters.Contains(test.ReflectedType!.Name));
    }
}
