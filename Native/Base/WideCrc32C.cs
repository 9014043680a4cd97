using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace Fastblock.Native.Base;

/// <summary>CRC-32C by two units of the processor at once. The crc32 instruction reduces the first half of each stride
/// to 32 bits, which are added to the second half. Carry-less multiplication carries the second halves forward. Memory
/// is read in order, so the processor can fetch ahead.</summary>
internal static class WideCrc32C
{
    public const int StrideBytes = 128;

    private const int VectorBytes = 32;

    private static readonly Vector256<ulong> OverStride = FactorsFor(StrideBytes);
    private static readonly Vector256<ulong> OverVector = FactorsFor(VectorBytes);

    public static bool IsSupported => Pclmulqdq.V256.IsSupported;

    /// <summary>Advances a CRC state over one or more strides.</summary>
    public static uint Advance(uint state, ref byte at, int strides)
    {
        Vector256<ulong> factors = OverStride;
        Vector256<ulong> third = ThreeQuarters(state, ref at), fourth = Load(ref at, 3);
        while (--strides > 0)
        {
            at = ref Unsafe.Add(ref at, StrideBytes);
            third = Carry(third, factors, ThreeQuarters(0, ref at));
            fourth = Carry(fourth, factors, Load(ref at, 3));
        }
        Vector256<ulong> rest = Carry(third, OverVector, fourth);
        return FourWords(0, ref Unsafe.As<Vector256<ulong>, byte>(ref rest));
    }

    /// <summary>Returns the third vector of a stride, with the state after the first two added to it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector256<ulong> ThreeQuarters(uint state, ref byte at) => Load(ref at, 2)
        ^ Vector256.CreateScalar(FourWords(FourWords(state, ref at), ref Unsafe.Add(ref at, VectorBytes))).AsUInt64();

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint FourWords(uint state, ref byte at)
    {
        state = BitOperations.Crc32C(state, Unsafe.ReadUnaligned<ulong>(ref at));
        state = BitOperations.Crc32C(state, Unsafe.ReadUnaligned<ulong>(ref Unsafe.Add(ref at, 8)));
        state = BitOperations.Crc32C(state, Unsafe.ReadUnaligned<ulong>(ref Unsafe.Add(ref at, 16)));
        return BitOperations.Crc32C(state, Unsafe.ReadUnaligned<ulong>(ref Unsafe.Add(ref at, 24)));
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector256<ulong> Load(ref byte at, int vector) =>
        Vector256.LoadUnsafe(ref Unsafe.Add(ref at, vector * VectorBytes)).AsUInt64();

    /// <summary>Adds earlier bytes to later ones in a way that keeps the CRC.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector256<ulong> Carry(Vector256<ulong> earlier, Vector256<ulong> factors, Vector256<ulong> later) =>
        Pclmulqdq.V256.CarrylessMultiply(earlier, factors, 0x00) ^ later
        ^ Pclmulqdq.V256.CarrylessMultiply(earlier, factors, 0x11);

    /// <summary>Returns the factors that carry 16 bytes over a distance. Their first word lies 64 bits further back
    /// than the second. A bit-reflected product of 64 and 32 bits gains a factor of x^33 by itself.</summary>
    private static Vector256<ulong> FactorsFor(int distanceBytes)
    {
        ulong first = Crc32C.PowerOfX((8 * distanceBytes) + 64 - 33, log2Unit: 0);
        ulong second = Crc32C.PowerOfX((8 * distanceBytes) - 33, log2Unit: 0);
        return Vector256.Create(first, second, first, second);
    }
}
