using System.Diagnostics.CodeAnalysis;

namespace Fastblock.Native.Base;

/// <summary>Keeps <see cref="Sabotage"/> and <see cref="Reached"/> out of the native executable. Some defects disable
/// access checks, so a release must not contain them.</summary>
internal static class TestHooks
{
    /// <summary>True in the managed build, which the tests load. The native compiler replaces it with the value in
    /// fastblock.csproj, and drops the code that depends on it.</summary>
    [FeatureSwitchDefinition("Fastblock.TestHooks")]
    public static bool AreBuiltIn => true;
}
