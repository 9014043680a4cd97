using Fastblock.Native.Base;

namespace Fastblock.Tests.Sim.World;

/// <summary>Notices a reactor that waits for something by running again and again. Simulated work takes no time, so
/// even a reactor under load sleeps between its messages.</summary>
internal sealed class SpinChecker
{
    /// <summary>A shorter sleep only gives other work its turn.</summary>
    private const long RestNanos = 2 * Units.NanosPerMicro;

    private const int MaxIterations = 10_000;

    private int _sinceRest;

    /// <summary>Counts the iterations that have followed a sleep.</summary>
    public bool IsSpinning(long sleptNanos, int iterations)
    {
        _sinceRest = iterations + (sleptNanos < RestNanos ? _sinceRest : 0);
        return _sinceRest > MaxIterations;
    }
}
