using System.Collections.Generic;
using System.Reflection;
using Xunit;
using Xunit.Abstractions;
using Xunit.Sdk;

[assembly: TestFramework("Fastblock.Tests.E2e.Schedule.ScheduledFramework", "Fastblock.Tests")]

namespace Fastblock.Tests.E2e.Schedule;

/// <summary>Xunit with <see cref="ScheduledRunner"/>.</summary>
public sealed class ScheduledFramework(IMessageSink diagnostics) : XunitTestFramework(diagnostics)
{
    protected override ITestFrameworkExecutor CreateExecutor(AssemblyName assemblyName) =>
        new Executor(assemblyName, SourceInformationProvider, DiagnosticMessageSink);

    private sealed class Executor(AssemblyName name, ISourceInformationProvider sources, IMessageSink diagnostics)
        : XunitTestFrameworkExecutor(name, sources, diagnostics)
    {
        protected override async void RunTestCases(IEnumerable<IXunitTestCase> testCases,
            IMessageSink executionMessageSink, ITestFrameworkExecutionOptions executionOptions)
        {
            using ScheduledRunner runner =
                new(TestAssembly, testCases, DiagnosticMessageSink, executionMessageSink, executionOptions);
            _ = await runner.RunAsync();
        }
    }
}
