using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Linq;
using System.Runtime.InteropServices;
using System.Threading;
using System.Threading.Tasks;
using Fastblock.Tests.E2e.Kit;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Fastblock.Tests.E2e.Schedule;

/// <summary>Runs the classes of tests in an order that keeps two cores busy. Tests with real clusters mostly wait, so
/// several run side by side. The simulator, which cannot be late, takes the processor time that they leave.</summary>
internal sealed partial class ScheduledRunner(ITestAssembly assembly, IEnumerable<IXunitTestCase> cases,
    IMessageSink diagnostics, IMessageSink results, ITestFrameworkExecutionOptions options)
    : XunitTestAssemblyRunner(assembly, cases, diagnostics, results, options)
{
    /// <summary>Nice value of the simulator's threads.</summary>
    private const int Modest = 7;

    private enum Kind
    {
        Unit,
        Simulator,
        Guest,
        Cluster,
        Alone,
    }

    protected override async Task<RunSummary> RunTestCollectionsAsync(IMessageBus messageBus,
        CancellationTokenSource cancellationTokenSource)
    {
        RunSummary all = new();
        IEnumerable<IXunitTestCase> chosen = TestCases.All(IsSoak) ? TestCases : TestCases.Where(one => !IsSoak(one));
        ILookup<Kind, IXunitTestCase[]> classes = chosen.GroupBy(one => one.TestMethod.TestClass.Class.Name)
            .OrderBy(one => one.Key, StringComparer.Ordinal).Select(one => one.ToArray()).ToLookup(KindOf);
        ConcurrentQueue<IXunitTestCase[]> guests = new(classes[Kind.Guest]), clusters = new(classes[Kind.Cluster]),
            simulations = new(classes[Kind.Simulator]), units = new(classes[Kind.Unit]);

        Task executable = guests.IsEmpty && clusters.IsEmpty ? Task.CompletedTask : Task.Run(() => Binary.Path);
        await Task.WhenAll(Lane(0, units), Lane(0, units));
        _ = await Task.WhenAny(executable); // each test that needs it reports a failure
        using (TestPorts.HoldUsual())
        {
            await Task.WhenAll(Lane(0, guests, clusters), Lane(0, clusters), Lane(0, clusters, guests),
                Lane(Modest, simulations), Lane(Modest, simulations));
        }
        await Lane(0, new ConcurrentQueue<IXunitTestCase[]>(classes[Kind.Alone]));
        return all;

        // A thread of its own, since a thread cannot get its priority back.
        Task Lane(int nice, params ConcurrentQueue<IXunitTestCase[]>[] queues) => Task.Factory.StartNew(() =>
        {
            if (nice != 0) { _ = setpriority(0, 0, nice); }
            foreach (ConcurrentQueue<IXunitTestCase[]> queue in queues)
            {
                while (!cancellationTokenSource.IsCancellationRequested && queue.TryDequeue(out IXunitTestCase[]? one))
                {
                    RunSummary summary = RunTestCollectionAsync(messageBus, one[0].TestMethod.TestClass.TestCollection,
                        one, cancellationTokenSource).GetAwaiter().GetResult();
                    lock (all) { all.Aggregate(summary); }
                }
            }
        }, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>The classes of tests/soak run only if a filter chooses nothing else.</summary>
    private static bool IsSoak(IXunitTestCase one) =>
        one.TestMethod.TestClass.Class.Name.Contains(".Soak.", StringComparison.Ordinal);

    private static Kind KindOf(IXunitTestCase[] ofOneClass)
    {
        ITestClass tests = ofOneClass[0].TestMethod.TestClass;
        return tests.TestCollection.DisplayName switch
        {
            E2eCollection.Guests => Kind.Guest,
            E2eCollection.Name => Kind.Cluster,
            "kernel" => Kind.Alone,
            _ => tests.Class.Name.Contains(".Sim.", StringComparison.Ordinal) ? Kind.Simulator : Kind.Unit,
        };
    }

    /// <summary>On Linux, process 0 is the calling thread.</summary>
    [LibraryImport("libc")]
    private static partial int setpriority(int which, uint who, int priority);
}
