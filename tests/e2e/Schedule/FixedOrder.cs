using System;
using System.Collections.Generic;
using System.Linq;
using Xunit.Sdk;
using Xunit.v3;

namespace Fastblock.Tests.E2e.Schedule;

/// <summary>Runs the methods of a class as its source lists them, and the rows of a theory by name. Xunit's own order
/// depends on the path of the assembly, so a failure in one copy of the repository might not repeat in another.
/// </summary>
public sealed class FixedOrder : ITestMethodOrderer, ITestCaseOrderer
{
    public IReadOnlyCollection<TTestMethod?> OrderTestMethods<TTestMethod>(
        IReadOnlyCollection<TTestMethod?> testMethods) where TTestMethod : notnull, ITestMethod =>
        [.. testMethods.OrderBy(method => (method as IXunitTestMethod)?.Method.MetadataToken)];

    public IReadOnlyCollection<TTestCase> OrderTestCases<TTestCase>(IReadOnlyCollection<TTestCase> testCases)
        where TTestCase : notnull, ITestCase =>
        [.. testCases.OrderBy(row => row.TestCaseDisplayName, StringComparer.Ordinal)];
}
