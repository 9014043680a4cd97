namespace Fastblock.Tests.E2e.Kit;

/// <summary>Names of the collections of tests that run the executable. Their classes run side by side, so a test takes
/// its ports from <see cref="TestPorts"/> and works in a folder of its own.</summary>
internal static class E2eCollection
{
    public const string Name = "e2e";

    /// <summary>Tests with emulated machines, which take a core each.</summary>
    public const string Guests = "guests";
}
