using System.Collections.Generic;
using System.Reflection;
using System.Threading;
using System.Threading.Tasks;
using Fastblock.Tests.E2e.Schedule;
using Xunit;
using Xunit.Sdk;
using Xunit.v3;

[assembly: TestFramework(typeof(ScheduledFramework))]
[assembly: TestMethodOrderer(typeof(FixedOrder))]
[assembly: TestCaseOrderer(typeof(FixedOrder))]

namespace Fastblock.Tests.E2e.Schedule;

/// <summary>Xunit with <see cref="ScheduledRunner"/>.</summary>
public sealed class ScheduledFramework : XunitTestFramework
{
    private readonly string? _configFile;

    public ScheduledFramework(string? configFile) : base(configFile) => _configFile = configFile;

    protected override ITestFrameworkExecutor CreateExecutor(Assembly assembly) =>
        new Executor(new XunitTestAssembly(assembly, _configFile));

    private sealed class Executor(IXunitTestAssembly assembly) : XunitTestFrameworkExecutor(assembly)
    {
        public override async ValueTask RunTestCases(IReadOnlyCollection<IXunitTestCase> testCases,
            IMessageSink executionMessageSink, ITestFrameworkExecutionOptions executionOptions,
            CancellationToken cancellationToken) => _ = await new ScheduledRunner()
                .Run(TestAssembly, testCases, executionMessageSink, executionOptions, cancellationToken);
    }
}
