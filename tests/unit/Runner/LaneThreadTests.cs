using System;
using System.Collections.Generic;
using System.Reflection;
using System.Threading.Tasks;
using Fastblock.Tests.E2e.Schedule;
using Xunit;
using Xunit.v3;

namespace Fastblock.Tests.Unit.Runner;

/// <summary>Defects, marks and buffers belong to a thread, and so does the clock that measures a class.</summary>
public sealed class LaneThreadTests : IDisposable
{
    /// <summary>The steps of the current test that have run on this thread.</summary>
    [ThreadStatic]
    private static List<string>? _steps;

    private bool _isSynchronous;

    public LaneThreadTests() => _steps = ["constructor"];

    /// <summary>Comes first, so that the runner has to find its way back to the lane for the next test.</summary>
    [Fact]
    public async Task An_asynchronous_test_begins_on_the_lane_and_goes_on_in_the_pool()
    {
        Assert.True(ScheduledRunner.IsOnLane);
        await Task.Yield();
        Assert.False(ScheduledRunner.IsOnLane);
        await Task.Delay(50); // else the test may end before the runner waits for it
    }

    [Theory]
    [InlineData("first row")]
    [InlineData("second row")]
    [NotesSteps]
    public void All_steps_of_a_synchronous_test_run_on_the_lane(string row)
    {
        _isSynchronous = true;
        Assert.True(ScheduledRunner.IsOnLane, row);
        _steps?.Add("method");
    }

    public void Dispose()
    {
        if (!_isSynchronous) { return; }
        Assert.True(ScheduledRunner.IsOnLane);
        Assert.Equal(["constructor", "before", "method", "after"], _steps);
    }

    private sealed class NotesStepsAttribute : BeforeAfterTestAttribute
    {
        public override void Before(MethodInfo methodUnderTest, IXunitTest test) => _steps?.Add("before");

        public override void After(MethodInfo methodUnderTest, IXunitTest test) => _steps?.Add("after");
    }
}
