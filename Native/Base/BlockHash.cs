using System;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.Arm;
using System.Runtime.Intrinsics.X86;

namespace Fastblock.Native.Base;

/// <summary>The hash NH (RFC 4418, section 5.2.2) of one block, with neighbouring words as pairs. Two blocks that were
/// chosen without the key collide with a probability of about 2^-32. The values are part of formats.</summary>
internal sealed unsafe class BlockHash
{
    private const int Words = Units.BlockBytes / sizeof(uint);
    private const int LineBytes = 64;

    /// <summary>"Genu", which CPUID returns in EBX.</summary>
    private const int IntelVendor = 0x756E_6547;

    /// <summary>Pinned. The key begins at a cache line, since a load across two lines costs double.</summary>
    private readonly uint[] _memory = GC.AllocateArray<uint>(Words + (LineBytes / sizeof(uint)), pinned: true);
    private readonly int _keyAt;

    /// <summary>Intel's servers before Ice Lake lower their clock after any multiplication of 256 bits, which slows all
    /// other code by a sixth. Processors with VPCLMULQDQ are newer.</summary>
    private readonly bool _isWide =
        Pclmulqdq.V256.IsSupported || (X86Base.IsSupported && X86Base.CpuId(0, 0).Ebx != IntelVendor);

    /// <param name="seed">The key is the low halves of the outputs of splitmix64 for this seed.</param>
    public BlockHash(ulong seed)
    {
        _keyAt = (int)(-(nint)Unsafe.AsPointer(ref _memory[0]) & (LineBytes - 1)) / sizeof(uint);
        for (int i = 0; i < Words; i++)
        {
            _memory[_keyAt + i] = unchecked((uint)Mix.Bits(seed + ((ulong)i * Mix.Step)));
        }
    }

    public ulong Of(ReadOnlySpan<byte> block) => Of(block, _isWide);

    /// <param name="isWide">True to use AVX2 where it exists.</param>
    internal ulong Of(ReadOnlySpan<byte> block, bool isWide)
    {
        Invariant.Require(block.Length == Units.BlockBytes);
        fixed (byte* words = block)
        fixed (uint* key = &_memory[_keyAt])
        {
            return isWide && Avx2.IsSupported ? ByAvx2((uint*)words, key)
                : Sse2.IsSupported ? BySse2((uint*)words, key)
                : AdvSimd.Arm64.IsSupported ? ByNeon((uint*)words, key) : ByWords(block);
        }
    }

    /// <summary>The form of the hash that runs on every processor.</summary>
    internal ulong ByWords(ReadOnlySpan<byte> block)
    {
        ReadOnlySpan<uint> words = MemoryMarshal.Cast<byte, uint>(block), key = _memory.AsSpan(_keyAt, Words);
        ulong sum = 0;
        for (int i = 0; i < Words; i += 2)
        {
            sum = unchecked(sum + ((ulong)(words[i] + key[i]) * (words[i + 1] + key[i + 1])));
        }
        return sum;
    }

    private static ulong ByAvx2(uint* words, uint* key)
    {
        Vector256<ulong> even = default, odd = default;
        unchecked
        {
            for (uint* end = words + Words; words < end; words += 32, key += 32)
            {
                even += FourProducts(words, key) + FourProducts(words + 8, key + 8);
                odd += FourProducts(words + 16, key + 16) + FourProducts(words + 24, key + 24);
            }
        }
        return Vector256.Sum(even + odd);
    }

    /// <summary>Swaps the words of each pair by a shuffle. A shift would need the units that multiply.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector256<ulong> FourProducts(uint* words, uint* key)
    {
        Vector256<uint> pairs = Vector256.Load(words) + Vector256.Load(key);
        return Avx2.Multiply(pairs, Avx2.Shuffle(pairs, 0b10_11_00_01));
    }

    private static ulong BySse2(uint* words, uint* key)
    {
        Vector128<ulong> even = default, odd = default;
        unchecked
        {
            for (uint* end = words + Words; words < end; words += 16, key += 16)
            {
                even += TwoProducts(words, key) + TwoProducts(words + 4, key + 4);
                odd += TwoProducts(words + 8, key + 8) + TwoProducts(words + 12, key + 12);
            }
        }
        return Vector128.Sum(even + odd);
    }

    /// <inheritdoc cref="FourProducts"/>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<ulong> TwoProducts(uint* words, uint* key)
    {
        Vector128<uint> pairs = Vector128.Load(words) + Vector128.Load(key);
        return Sse2.Multiply(pairs, Sse2.Shuffle(pairs, 0b10_11_00_01));
    }

    private static ulong ByNeon(uint* words, uint* key)
    {
        Vector128<ulong> first = default, second = default, third = default, fourth = default;
        unchecked
        {
            for (uint* end = words + Words; words < end; words += 16, key += 16)
            {
                AddFourProducts(words, key, ref first, ref second);
                AddFourProducts(words + 8, key + 8, ref third, ref fourth);
            }
        }
        return Vector128.Sum(first + second + third + fourth);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void AddFourProducts(uint* words, uint* key, ref Vector128<ulong> lower, ref Vector128<ulong> upper)
    {
        Vector128<uint> front = Vector128.Load(words) + Vector128.Load(key);
        Vector128<uint> back = unchecked(Vector128.Load(words + 4) + Vector128.Load(key + 4));
        Vector128<uint> even = AdvSimd.Arm64.UnzipEven(front, back), odd = AdvSimd.Arm64.UnzipOdd(front, back);
        lower = AdvSimd.MultiplyWideningLowerAndAdd(lower, even.GetLower(), odd.GetLower());
        upper = AdvSimd.MultiplyWideningUpperAndAdd(upper, even, odd);
    }
}
