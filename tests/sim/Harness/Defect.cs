using System;
using Fastblock.Native.Base;
using Xunit;

namespace Fastblock.Tests.Sim.Harness;

/// <summary>Deliberate defects that a single test notices; those that seeds notice are
/// in <see cref="BrokenVariantTests"/>.</summary>
internal static class Defect
{
    /// <summary>Runs a test with a defect switched on, and requires that it fails.</summary>
    /// <param name="complaint">Part of what the test must say.</param>
    public static string MustBeNoticed(SabotageKind kind, string complaint, Action test)
    {
        Sabotage.Use(kind);
        Exception? failure;
        try { failure = Record.Exception(test); }
        finally { Sabotage.Use(SabotageKind.None); }
        Assert.True(failure is not null, $"{kind} was not noticed");
        Assert.Contains(complaint, failure.Message, StringComparison.Ordinal);
        return failure.Message;
    }
}
