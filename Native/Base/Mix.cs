using System.Runtime.CompilerServices;

namespace Fastblock.Native.Base;

/// <summary>Mixing of bits for hash tables and digests; not cryptographic.</summary>
internal static class Mix
{
    /// <summary>Distance of two inputs that follow each other in splitmix64.</summary>
    public const ulong Step = 0x9E3779B97F4A7C15;

    /// <summary>One step and the finaliser of splitmix64 (Steele, Lea, Flood 2014): every input bit changes every
    /// output bit with a probability near one half. The values are part of formats.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong Bits(ulong value)
    {
        unchecked
        {
            ulong z = value + Step;
            z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
            z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
            return z ^ (z >> 31);
        }
    }

    /// <summary>Folds <paramref name="next"/> into a running digest; the order matters.</summary>
    public static ulong Fold(ulong digest, ulong next) => unchecked(Bits(digest ^ next) + 0x632BE59BD9B4E019);

    /// <summary>Hashes two small numbers. <see cref="Fold"/> alone would see only their exclusive or.</summary>
    public static ulong Pair(ulong first, ulong second) => Fold(unchecked(first * Step), second);
}
