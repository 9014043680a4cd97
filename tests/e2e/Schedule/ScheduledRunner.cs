using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Runtime.InteropServices;
using System.Threading;
using System.Threading.Tasks;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Unit.Config;
using Fastblock.Tests.Unit.Kit;
using Xunit.Sdk;
using Xunit.v3;

namespace Fastblock.Tests.E2e.Schedule;

/// <summary>Runs the classes of tests in an order that keeps two cores busy. Tests with real clusters mostly wait, so
/// several run side by side. The simulator, which cannot be late, takes the processor time that they leave. The
/// longest classes start first, so that no lane ends long after the others.</summary>
internal sealed partial class ScheduledRunner : XunitTestAssemblyRunner
{
    /// <summary>Nice value of the simulator's threads.</summary>
    private const int Modest = 7;

    /// <summary>CLOCK_THREAD_CPUTIME_ID.</summary>
    private const int ThreadClock = 3;

    /// <summary>Growth of the process after which it collects its garbage between two classes.</summary>
    private const long TidyBytes = 384 << 20;

    private long _tidiedBytes = TidyBytes;

    private enum Kind
    {
        Unit,
        Simulator,
        Guest,
        Cluster,
        Alone,
    }

    /// <summary>True on the thread of a lane.</summary>
    [field: ThreadStatic]
    public static bool IsOnLane { get; private set; }

    protected override async ValueTask<RunSummary> RunTestCollections(XunitTestAssemblyRunnerContext ctxt,
        Exception? exception)
    {
        if (exception is not null) { return await base.RunTestCollections(ctxt, exception); } // fails every test
        IReadOnlyCollection<IXunitTestCase> cases = ctxt.TestCases;
        // Xunit's own runner would call this a success.
        if (cases.Count == 0) { throw new InvalidOperationException("no test matches the filter"); }
        RunSummary all = new();
        Lock allLock = new();
        IEnumerable<IXunitTestCase> chosen = cases.All(IsSoak) ? cases : cases.Where(one => !IsSoak(one));
        ClassTimes times = ClassTimes.Read();
        bool isWhole = Tier.IsWhole(cases);
        string? leftOut = null;
        if (isWhole && Environment.GetEnvironmentVariable("FASTBLOCK_TESTS") != "all")
        {
            chosen = Tier.Quick(chosen, times, out leftOut);
        }
        ILookup<Kind, IXunitTestCase[]> classes = chosen.GroupBy(NameOf)
            .OrderByDescending(one => times.SecondsOf(one.Key)).ThenBy(one => one.Key, StringComparer.Ordinal)
            .Select(one => one.ToArray())
            .ToLookup(one => ctxt.ParallelMode is ParallelMode.None ? Kind.Alone : KindOf(one));
        ConcurrentQueue<IXunitTestCase[]> guests = new(classes[Kind.Guest]), clusters = new(classes[Kind.Cluster]),
            simulations = new(classes[Kind.Simulator]), units = new(classes[Kind.Unit]);

        List<string> phases = [];
        Stopwatch clock = Stopwatch.StartNew();
        Task executable = guests.IsEmpty && clusters.IsEmpty ? Task.CompletedTask : Task.Run(() => Binary.Path);
        using (TestPorts.HoldUsual())
        {
            await Task.WhenAll(Lane(0, units), Lane(0, units));
            EndPhase("unit tests");
            _ = await Task.WhenAny(executable); // each test that needs it reports a failure
            EndPhase("the rest of the native build");
            await Task.WhenAll(Lane(0, guests, clusters), Lane(0, clusters), Lane(0, clusters, guests),
                Lane(Modest, simulations), Lane(Modest, simulations));
        }
        EndPhase("clusters, guests and the simulator");
        await Lane(0, new ConcurrentQueue<IXunitTestCase[]>(classes[Kind.Alone]));
        EndPhase("tests that run alone");
        if (leftOut is not null && cases.FirstOrDefault(Tier.IsFullOnly) is { } place)
        {
            IXunitTestCase[] note = [Note(leftOut, place)];
            await Lane(0, new ConcurrentQueue<IXunitTestCase[]>([note]));
        }
        else if (isWhole && leftOut is null)
        {
            times.WriteMeasured();
            File.WriteAllLines(RepositoryFiles.Artifact("phase-times.txt"), phases);
        }
        return all;

        void EndPhase(string name)
        {
            using Process self = Process.GetCurrentProcess();
            phases.Add($"{clock.Elapsed.TotalSeconds,4:F0} {name} (at most {self.PeakWorkingSet64 >> 20} MiB so far)");
            clock.Restart();
        }

        // A thread of its own, since a thread cannot get its priority back.
        Task Lane(int nice, params ConcurrentQueue<IXunitTestCase[]>[] queues) => Task.Factory.StartNew(() =>
        {
            IsOnLane = true;
            if (nice != 0) { _ = setpriority(0, 0, nice); }
            TestBuffers.FreeAll();
            foreach (ConcurrentQueue<IXunitTestCase[]> queue in queues)
            {
                while (!ctxt.CancellationTokenSource.IsCancellationRequested
                    && queue.TryDequeue(out IXunitTestCase[]? one))
                {
                    TimeSpan began = TimeFor(one);
                    RunSummary summary = OneThreadRunner.Run(ctxt, one);
                    times.Note(NameOf(one[0]), TimeFor(one) - began);
                    FreeMemory();
                    lock (allLock) { all.Aggregate(summary); }
                }
            }
        }, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>Makes a skipped test whose name is a note to the user. `dotnet test` shows no other output of a good
    /// run, and accepts results only for tests that it has discovered.</summary>
    /// <param name="leftOut">A test that does not run. The note takes its place.</param>
    private static XunitTestCase Note(string text, IXunitTestCase leftOut) => new(leftOut.TestMethod, text,
        leftOut.UniqueID, @explicit: false, skipReason: text, testMethodArguments: Tier.ArgumentsOf(leftOut));

    /// <summary>Frees what a class has left. The collector does not feel the unmanaged memory that waits for
    /// finalizers, and the C library keeps freed pages between used ones.</summary>
    private void FreeMemory()
    {
        TestBuffers.FreeAll();
        SimBlocks.Forget();
        if (Environment.WorkingSet < Volatile.Read(ref _tidiedBytes) + TidyBytes) { return; }
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        GC.WaitForPendingFinalizers();
        _ = malloc_trim(0);
        Volatile.Write(ref _tidiedBytes, Environment.WorkingSet);
    }

    /// <summary>Returns the name of what a lane takes at once: a class, or one method of the searches.</summary>
    private static string NameOf(IXunitTestCase one) => Tier.IsFullOnly(one) ? Tier.MethodOf(one) : Tier.ClassOf(one);

    /// <summary>Reads the clock that measures a class. Unit tests and the simulator compute on their lane's thread, and
    /// its processor time does not depend on the other lanes.</summary>
    private static TimeSpan TimeFor(IXunitTestCase[] ofOneClass)
    {
        if (Tier.ClassOf(ofOneClass[0]).Split('.')[0] is not ("Unit" or "Sim")) { return Stopwatch.GetElapsedTime(0); }
        Span<long> time = stackalloc long[2];
        _ = clock_gettime(ThreadClock, time);
        return TimeSpan.FromSeconds(time[0] + (time[1] / 1e9));
    }

    /// <summary>The classes of tests/soak run only if a filter chooses nothing else.</summary>
    private static bool IsSoak(IXunitTestCase one) => one.TestClassName.Contains(".Soak.", StringComparison.Ordinal);

    private static Kind KindOf(IXunitTestCase[] ofOneClass)
    {
        IXunitTestClass tests = ofOneClass[0].TestClass;
        return tests.TestCollection.TestCollectionDisplayName switch
        {
            E2eCollection.Guests => Kind.Guest,
            E2eCollection.Name => Kind.Cluster,
            "kernel" => Kind.Alone,
            _ => tests.TestClassName.Contains(".Sim.", StringComparison.Ordinal) ? Kind.Simulator : Kind.Unit,
        };
    }

    [LibraryImport("libc")]
    private static partial int malloc_trim(nuint keptBytes);

    [LibraryImport("libc")]
    private static partial int clock_gettime(int clock, Span<long> time);

    /// <summary>On Linux, process 0 is the calling thread.</summary>
    [LibraryImport("libc")]
    private static partial int setpriority(int which, uint who, int priority);
}
