using System;
using System.Runtime.CompilerServices;

namespace Fastblock.Native.Base;

/// <summary>Test hook: switches one defect on for the calling thread, to prove that the simulator finds it. Nothing in
/// the product can set it, and the native executable lacks it: see <see cref="TestHooks"/>.</summary>
internal static class Sabotage
{
    private static bool _everUsed;

    [ThreadStatic]
    private static SabotageKind _kind;

    /// <summary>True only in a test that asked for exactly this defect.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)] // so that the native compiler drops the caller's defect
    public static bool Is(SabotageKind kind) => TestHooks.AreBuiltIn && _everUsed && _kind == kind;

    /// <summary>Tests only: the defect that is switched on for this thread.</summary>
    public static SabotageKind InUse => _kind;

    /// <summary>Tests only: switches a defect on for this thread; None switches it off.</summary>
    public static void Use(SabotageKind kind)
    {
        _kind = kind;
        if (kind != SabotageKind.None) { _everUsed = true; }
    }
}
