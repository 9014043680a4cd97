using System;
using System.Runtime.CompilerServices;

namespace Fastblock.Native.Base;

/// <summary>Coverage marks: rare branches of the protocols call <see cref="Mark"/>, and a test over many
/// simulator seeds fails when a mark was never reached. The native executable has no marks: see
/// <see cref="TestHooks"/>.</summary>
internal static class Reached
{
    // Set once by the first collector of the process, so that other tests never pay for the thread-local look-up.
    private static bool _collecting;

    [ThreadStatic]
    private static Action<string>? _collector;

    /// <summary>Marks this place as reached.</summary>
    /// <param name="name">A constant: area, colon, event ("raft: conflicting suffix dropped").</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)] // so that the native compiler drops the name
    public static void Mark(string name)
    {
        if (TestHooks.AreBuiltIn && _collecting) { _collector?.Invoke(name); }
    }

    /// <summary>Tests only: collects the marks of the calling thread until it is called with null.</summary>
    public static void Collect(Action<string>? collector)
    {
        _collector = collector;
        if (collector != null) { _collecting = true; }
    }
}
