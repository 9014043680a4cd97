using System;
using System.Collections.Concurrent;
using System.Linq;
using System.Reflection;
using System.Threading;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Fastblock.Tests.Sim.Runner;

/// <summary>Runs tests in this process, one at a time, on a machine without the SDK: tests/soak/arm64.sh.</summary>
internal sealed class PlainTestRun : Xunit.LongLivedMarshalByRefObject, IMessageSink, ITestFrameworkDiscoveryOptions,
    ITestFrameworkExecutionOptions
{
    private const string Root = "Fastblock.Tests.";

    private readonly ConcurrentQueue<ITestCase> _cases = new();
    private readonly SemaphoreSlim _ended = new(0);
    private int _passed, _failed, _skipped;

    /// <param name="filters">Beginnings of names of classes, such as Unit.Vhost. A minus before one excludes.</param>
    /// <returns>0 if tests ran and none failed.</returns>
    public static int Run(string[] filters)
    {
        Assembly assembly = typeof(PlainTestRun).Assembly;
        PlainTestRun run = new();
        using XunitTestFramework framework = new(run);
        ITestFrameworkDiscoverer discoverer = framework.GetDiscoverer(Reflector.Wrap(assembly));
        foreach (Type type in assembly.GetExportedTypes().Where(type => Matches(type.FullName!, filters, "")))
        {
            discoverer.Find(type.FullName, includeSourceInformation: false, run, run);
            run._ended.Wait();
        }
        framework.GetExecutor(assembly.GetName())
            .RunTests(run._cases.Where(test => !Matches(test.DisplayName, filters, "-")), run, run);
        run._ended.Wait();
        Console.WriteLine($"tests: {run._passed} passed, {run._failed} failed, {run._skipped} skipped");
        return run._passed > 0 && run._failed == 0 ? 0 : 1;
    }

    public bool OnMessage(IMessageSinkMessage message)
    {
        switch (message)
        {
            case ITestCaseDiscoveryMessage found:
                _cases.Enqueue(found.TestCase);
                break;
            case ITestPassed:
                _passed++;
                break;
            case ITestSkipped:
                _skipped++;
                break;
            case IFailureInformation failure:
                _failed++;
                Console.WriteLine($"FAILED {(failure as ITestMessage)?.Test.DisplayName}\n"
                    + $"{ExceptionUtility.CombineMessages(failure)}\n{ExceptionUtility.CombineStackTraces(failure)}");
                break;
            case ITestClassFinished done:
                Console.WriteLine($"{done.ExecutionTime,7:F1} s {done.TestsRun,4} {done.TestClass.Class.Name}");
                break;
            case IDiscoveryCompleteMessage or ITestAssemblyFinished:
                _ = _ended.Release();
                break;
        }
        return true;
    }

    public TValue GetValue<TValue>(string name) =>
        name == "xunit.execution.DisableParallelization" ? (TValue)(object)true : default!;

    public void SetValue<TValue>(string name, TValue value) { }

    private static bool Matches(string name, string[] filters, string sign) => filters.Any(filter =>
        filter.StartsWith('-') == (sign == "-")
        && name.StartsWith(Root + filter[sign.Length..], StringComparison.Ordinal));
}
