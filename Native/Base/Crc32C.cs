using System;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Fastblock.Native.Base;

/// <summary>CRC-32C (Castagnoli, RFC 3720 appendix B.4): the checksum of everything on disk and wire. The CPU's crc32
/// instruction takes one 8-byte word per cycle but needs three cycles for its result. So long inputs are cut into three
/// streams, which are computed side by side and joined. That is twice as fast on a 4 KiB block. Processors that
/// can use <see cref="WideCrc32C"/> do so instead.</summary>
internal static class Crc32C
{
    private const uint Polynomial = 0x82F63B78; // bit-reflected

    /// <summary>Words per stream such that three streams and two more words make one block.</summary>
    private const int LongWords = 170;

    /// <summary>Words per stream for inputs that are too short for <see cref="LongWords"/>.</summary>
    private const int ShortWords = 21;

    /// <summary>Entry n is x^(2^n) modulo the polynomial. Declared before the shift tables,
    /// which are computed from it.</summary>
    private static readonly uint[] PowersOfX = MakePowersOfX();

    private static readonly uint[] LongShift = MakeShiftTable(LongWords * sizeof(ulong));
    private static readonly uint[] ShortShift = MakeShiftTable(ShortWords * sizeof(ulong));
    private static readonly uint[] BlockShift = MakeShiftTable(Units.BlockBytes);

    /// <summary>The CRC-32C of <paramref name="bytes"/>.</summary>
    public static uint Compute(ReadOnlySpan<byte> bytes) => Append(0, bytes);

    /// <summary>Returns the CRC of the bytes that <paramref name="crc"/> covers,
    /// followed by <paramref name="bytes"/>; start with 0.</summary>
    public static uint Append(uint crc, ReadOnlySpan<byte> bytes)
    {
        int strides = bytes.Length / WideCrc32C.StrideBytes;
        if (strides < 2 || !WideCrc32C.IsSupported) { return AppendByWords(crc, bytes); }
        crc = ~WideCrc32C.Advance(~crc, ref MemoryMarshal.GetReference(bytes), strides);
        int done = strides * WideCrc32C.StrideBytes;
        return done == bytes.Length ? crc : AppendByWords(crc, bytes[done..]);
    }

    /// <summary>The form of <see cref="Append"/> that runs on every processor.</summary>
    internal static uint AppendByWords(uint crc, ReadOnlySpan<byte> bytes)
    {
        uint state = ~crc;
        ref byte at = ref MemoryMarshal.GetReference(bytes);
        int left = bytes.Length;
        while (left >= 3 * LongWords * sizeof(ulong))
        {
            state = ThreeStreams(state, ref at, LongWords, LongShift);
            at = ref Unsafe.Add(ref at, 3 * LongWords * sizeof(ulong));
            left -= 3 * LongWords * sizeof(ulong);
        }
        while (left >= 3 * ShortWords * sizeof(ulong))
        {
            state = ThreeStreams(state, ref at, ShortWords, ShortShift);
            at = ref Unsafe.Add(ref at, 3 * ShortWords * sizeof(ulong));
            left -= 3 * ShortWords * sizeof(ulong);
        }
        for (; left >= sizeof(ulong); left -= sizeof(ulong))
        {
            state = BitOperations.Crc32C(state, Unsafe.ReadUnaligned<ulong>(ref at));
            at = ref Unsafe.Add(ref at, sizeof(ulong));
        }
        for (; left > 0; left--)
        {
            state = BitOperations.Crc32C(state, at);
            at = ref Unsafe.Add(ref at, 1);
        }
        return ~state;
    }

    /// <summary>Returns the CRC of two pieces in a row from their CRCs, without the bytes. Takes 4 ns if the second
    /// piece has 4 KiB, else up to 180 ns: below 3 KiB, it is faster to append the bytes.</summary>
    /// <param name="secondBytes">Length of the second piece.</param>
    public static uint Join(uint first, uint second, long secondBytes) => second
        ^ (secondBytes == Units.BlockBytes ? Shift(BlockShift, first)
            : Multiply(PowerOfX(secondBytes, log2Unit: 3), first));

    private static uint ThreeStreams(uint state, ref byte at, int words, uint[] shift)
    {
        uint a = state, b = 0, c = 0;
        ref byte second = ref Unsafe.Add(ref at, words * sizeof(ulong));
        ref byte third = ref Unsafe.Add(ref second, words * sizeof(ulong));
        for (int i = 0; i < words; i++)
        {
            a = BitOperations.Crc32C(a, Unsafe.ReadUnaligned<ulong>(ref at));
            b = BitOperations.Crc32C(b, Unsafe.ReadUnaligned<ulong>(ref second));
            c = BitOperations.Crc32C(c, Unsafe.ReadUnaligned<ulong>(ref third));
            at = ref Unsafe.Add(ref at, sizeof(ulong));
            second = ref Unsafe.Add(ref second, sizeof(ulong));
            third = ref Unsafe.Add(ref third, sizeof(ulong));
        }
        return Shift(shift, Shift(shift, a) ^ b) ^ c;
    }

    /// <summary>Advances a CRC state over as many zero bytes as the table stands for.</summary>
    private static uint Shift(uint[] table, uint state)
    {
        unchecked
        {
            return table[(byte)state] ^ table[256 + (byte)(state >> 8)]
                ^ table[512 + (byte)(state >> 16)] ^ table[768 + (byte)(state >> 24)];
        }
    }

    private static uint[] MakePowersOfX()
    {
        uint[] powers = new uint[32];
        powers[0] = 1u << 30; // x itself: bit 31 is x^0
        for (int n = 1; n < powers.Length; n++) { powers[n] = Multiply(powers[n - 1], powers[n - 1]); }
        return powers;
    }

    private static uint[] MakeShiftTable(int bytes)
    {
        uint factor = PowerOfX(bytes, log2Unit: 3);
        uint[] table = new uint[4 * 256];
        for (int i = 0; i < table.Length; i++) { table[i] = Multiply(factor, (uint)(i & 255) << (8 * (i >> 8))); }
        return table;
    }

    /// <summary>x^(n * 2^log2Unit) modulo the polynomial.</summary>
    internal static uint PowerOfX(long n, int log2Unit)
    {
        uint product = 1u << 31;
        for (int k = log2Unit; n != 0; n >>= 1, k++)
        {
            // x^(2^32) = x modulo a primitive polynomial's order, so the table can be used cyclically.
            if ((n & 1) != 0) { product = Multiply(PowersOfX[k & 31], product); }
        }
        return product;
    }

    /// <summary>Product of two polynomials over GF(2) modulo the CRC's, all bit-reflected.</summary>
    private static uint Multiply(uint a, uint b)
    {
        uint product = 0;
        for (uint bit = 1u << 31; a != 0; bit >>= 1)
        {
            if ((a & bit) != 0)
            {
                product ^= b;
                a ^= bit;
            }
            b = (b & 1) != 0 ? (b >> 1) ^ Polynomial : b >> 1;
        }
        return product;
    }
}
