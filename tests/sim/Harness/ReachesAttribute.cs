using System;
using System.Collections.Generic;
using System.Reflection;
using Fastblock.Native.Base;
using Xunit.v3;

namespace Fastblock.Tests.Sim.Harness;

/// <summary>This test gets to a place that the simulator's fixed seeds reach seldom or never: it fails when it does not
/// any more. It must run on the test's own thread.</summary>
/// <param name="mark">See <see cref="Reached"/>.</param>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
internal sealed class ReachesAttribute(string mark) : BeforeAfterTestAttribute
{
    [ThreadStatic]
    private static HashSet<string>? _reached;

    public string Mark => mark;

    public override void Before(MethodInfo methodUnderTest, IXunitTest test)
    {
        _reached = [];
        Reached.Collect(static reached => _reached!.Add(reached));
    }

    public override void After(MethodInfo methodUnderTest, IXunitTest test)
    {
        Reached.Collect(null);
        bool isReached = _reached?.Remove(mark) ?? false;
        if (!isReached) { throw new SimFailure($"{methodUnderTest.Name} does not reach '{mark}' any more"); }
    }
}
