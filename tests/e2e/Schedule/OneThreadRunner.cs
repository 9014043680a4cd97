using System.Collections.Generic;
using System.Threading.Tasks;
using Xunit.Sdk;
using Xunit.v3;

namespace Fastblock.Tests.E2e.Schedule;

/// <summary>Runs the tests of one class on the calling thread. Tests keep their defects, marks and buffers in fields
/// of the thread, and a lane measures and lowers the priority of its own thread only.</summary>
internal sealed class OneThreadRunner : XunitTestCollectionRunner
{
    public static RunSummary Run(XunitTestAssemblyRunnerContext run, IXunitTestCase[] ofOneClass) =>
        Wait(new OneThreadRunner().Run(ofOneClass[0].TestCollection, ofOneClass, run.ExplicitOption, run.MessageBus,
            run.Aggregator.Clone(), run.CancellationTokenSource, ParallelMode.None, run.Scheduler,
            run.AssemblyFixtureMappings));

    protected override ValueTask<RunSummary> RunTestClass(XunitTestCollectionRunnerContext ctxt,
        IXunitTestClass? testClass, IReadOnlyCollection<IXunitTestCase> testCases) =>
        new ClassRunner().Run(testClass!, testCases, ctxt.ExplicitOption, ctxt.MessageBus, ctxt.Aggregator.Clone(),
            ctxt.CancellationTokenSource, ctxt.ParallelMode, ctxt.Scheduler, ctxt.CollectionFixtureMappings);

    private static RunSummary Wait(ValueTask<RunSummary> tests) => tests.AsTask().GetAwaiter().GetResult();

    private sealed class ClassRunner : XunitTestClassRunner
    {
        // An asynchronous test ends on a thread of the pool, and xunit would go on there with the rest of the class.
        protected override ValueTask<RunSummary> RunTestMethod(XunitTestClassRunnerContext ctxt,
            IXunitTestMethod? testMethod, IReadOnlyCollection<IXunitTestCase> testCases) =>
            new(Wait(base.RunTestMethod(ctxt, testMethod, testCases)));
    }
}
