using System;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using Fastblock.Native.Base;
using Arm = System.Runtime.Intrinsics.Arm;

namespace Fastblock.Native.OpenSsl;

/// <summary>Tags of AES-128-GCM for short messages that stay readable: the same as those of <see cref="AesGcm"/>, at a
/// quarter of the price. The nonces are counted, so OpenSSL encrypts the blocks that hide the tags for many messages at
/// once. The rest is GHASH (NIST SP 800-38D, section 6.4). It uses the processor's multiplication of polynomials, whose
/// time does not depend on the data. One thread.</summary>
internal sealed unsafe class GcmTags : IDisposable
{
    private const int BlockBytes = 16;

    /// <summary>Number of messages whose masks are computed at once.</summary>
    private const int Ahead = 64;

    /// <summary>Number of blocks that are multiplied before one reduction.</summary>
    private const int Powers = 16;

    private readonly CipherFunctions _api = OpenSslLibrary.Api.Ciphers;
    private readonly byte[] _nonce;
    private readonly Vector128<ulong>* _powers; // of the hash key; followed by the masks
    private readonly byte* _masks;
    private void* _context;
    private ulong _firstMask = ulong.MaxValue;  // message to which the first mask belongs

    /// <param name="key">16 bytes.</param>
    /// <param name="nonce">12 bytes. The last 8 are xor-ed with the number of the message, big-endian.</param>
    public GcmTags(ReadOnlySpan<byte> key, ReadOnlySpan<byte> nonce)
    {
        Invariant.Require(IsSupported && key.Length == 16 && nonce.Length == AesGcm.NonceBytes);
        _nonce = nonce.ToArray();
        _context = _api.EVP_CIPHER_CTX_new();
        Invariant.Require(_context is not null);
        fixed (byte* bytes = key)
        {
            Invariant.Require(_api.EVP_CipherInit_ex(_context, _api.EVP_aes_128_ecb(), null, bytes, null, 1) == 1);
        }
        _powers = (Vector128<ulong>*)NativeMemory.AlignedAlloc((Powers + Ahead) * BlockBytes, 64);
        _masks = (byte*)(_powers + Powers);
        MakePowers();
    }

    /// <summary>True if this processor multiplies polynomials; all that run AES in hardware do.</summary>
    public static bool IsSupported => (Pclmulqdq.IsSupported && Ssse3.IsSupported) || Arm.Aes.IsSupported;

    /// <summary>Computes the tag of one message, which is a head and a body.</summary>
    /// <param name="number">Number of the message.</param>
    /// <param name="head">16 bytes.</param>
    /// <param name="tag">16 bytes.</param>
    public void Compute(ulong number, ReadOnlySpan<byte> head, ReadOnlySpan<byte> body, Span<byte> tag)
    {
        Invariant.Require(head.Length == BlockBytes && tag.Length == BlockBytes);
        fixed (byte* start = head, from = body) { Hide(Hash(start, from, body.Length), number, tag); }
    }

    public void Dispose()
    {
        if (_context is null) { return; }
        _api.EVP_CIPHER_CTX_free(_context);
        _context = null;
        NativeMemory.Clear(_powers, (Powers + Ahead) * BlockBytes);
        NativeMemory.AlignedFree(_powers);
    }

    private static Vector128<byte> Reversed =>
        Vector128.Create((byte)15, 14, 13, 12, 11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1, 0);

    /// <summary>x^128 + x^127 + x^126 + x^121 + 1, bit-reflected.</summary>
    private static Vector128<ulong> Polynomial => Vector128.Create(1, 0xC200000000000000);

    private Vector128<ulong> Hash(byte* head, byte* body, int bytes)
    {
        Product product = default;
        int left = 1 + ((bytes + BlockBytes - 1) / BlockBytes); // blocks after the present one
        product.Add(Load(head), _powers[left % Powers]);
        for (int whole = bytes / BlockBytes; whole > 0; whole--, body += BlockBytes)
        {
            Vector128<ulong> block = Load(body);
            if (left-- % Powers == 0) { block ^= product.Take(); }
            product.Add(block, _powers[left % Powers]);
        }
        if (bytes % BlockBytes != 0)
        {
            Vector128<ulong> block = bytes > BlockBytes ? LoadLast(body, bytes % BlockBytes)
                : LoadOnly(body, bytes);
            if (left-- % Powers == 0) { block ^= product.Take(); }
            product.Add(block, _powers[left % Powers]);
        }
        product.Add(Vector128.Create(0, (ulong)(BlockBytes + bytes) * 8), _powers[0]);
        return product.Take();
    }

    /// <summary>Picks bytes by their places. Place 128 gives a zero.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<byte> Shuffle(Vector128<byte> bytes, Vector128<byte> places) =>
        Ssse3.IsSupported ? Ssse3.Shuffle(bytes, places) : Arm.AdvSimd.Arm64.VectorTableLookup(bytes, places);

    private static Vector128<ulong> Load(byte* from) => Shuffle(Vector128.Load(from), Reversed).AsUInt64();

    /// <summary>Loads the last bytes of a longer body, followed by zeros.</summary>
    private static Vector128<ulong> LoadLast(byte* from, int bytes)
    {
        ReadOnlySpan<byte> places =
        [
            128, 128, 128, 128, 128, 128, 128, 128, 128, 128, 128, 128, 128, 128, 128, 128,
            15, 14, 13, 12, 11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1, 0,
        ];
        Vector128<byte> order = Vector128.LoadUnsafe(ref MemoryMarshal.GetReference(places), (nuint)bytes);
        return Shuffle(Vector128.Load(from + bytes - BlockBytes), order).AsUInt64();
    }

    private static Vector128<ulong> LoadOnly(byte* from, int bytes)
    {
        Vector128<byte> whole = default;
        Buffer.MemoryCopy(from, &whole, BlockBytes, bytes);
        return Shuffle(whole, Reversed).AsUInt64();
    }

    /// <summary>Computes the first powers of the hash key, each multiplied by x. So products need no shift.</summary>
    private void MakePowers()
    {
        byte* zeros = stackalloc byte[BlockBytes];
        new Span<byte>(zeros, BlockBytes).Clear();
        Encrypt(zeros, zeros, BlockBytes);
        Vector128<ulong> key = Load(zeros);
        (ulong low, ulong high) = (key[0], key[1]);
        ulong carry = unchecked(0 - (high >> 63)); // no branch: the key is secret
        key = Vector128.Create(low << 1, (high << 1) | (low >> 63)) ^ (Polynomial & Vector128.Create(carry));
        _powers[0] = key;
        for (int i = 1; i < Powers; i++)
        {
            Product product = default;
            product.Add(_powers[i - 1], key);
            _powers[i] = product.Take();
        }
        new Span<byte>(zeros, BlockBytes).Clear();
    }

    private void Hide(Vector128<ulong> sum, ulong number, Span<byte> tag)
    {
        if (number < _firstMask || number - _firstMask >= Ahead) { MakeMasks(number); }
        Vector128<byte> mask = Vector128.Load(_masks + ((number - _firstMask) * BlockBytes));
        (Shuffle(sum.AsByte(), Reversed) ^ mask).CopyTo(tag);
    }

    private void MakeMasks(ulong number)
    {
        ulong last = BinaryPrimitives.ReadUInt64BigEndian(_nonce.AsSpan(4));
        for (int i = 0; i < Ahead; i++)
        {
            Span<byte> block = new(_masks + (i * BlockBytes), BlockBytes);
            _nonce.CopyTo(block);
            BinaryPrimitives.WriteUInt64BigEndian(block[4..], last ^ unchecked(number + (ulong)i));
            BinaryPrimitives.WriteUInt32BigEndian(block[12..], 1);
        }
        Encrypt(_masks, _masks, Ahead * BlockBytes);
        _firstMask = number;
    }

    private void Encrypt(byte* from, byte* to, int bytes)
    {
        int done;
        Invariant.Require(_api.EVP_CipherUpdate(_context, to, &done, from, bytes) == 1 && done == bytes);
    }

    /// <summary>A sum of products of 256 bits that are not reduced yet.</summary>
    private struct Product
    {
        private Vector128<ulong> _low, _middle, _high;

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void Add(Vector128<ulong> block, Vector128<ulong> power)
        {
            _low ^= LowByLow(block, power);
            _high ^= HighByHigh(block, power);
            _middle ^= HighByLow(block, power) ^ HighByLow(power, block);
        }

        /// <summary>Returns the remainder, and begins again with 0.</summary>
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public Vector128<ulong> Take()
        {
            _middle ^= Swap(_low) ^ HighByLow(Polynomial, _low);
            Vector128<ulong> rest = _high ^ Swap(_middle) ^ HighByLow(Polynomial, _middle);
            this = default;
            return rest;
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private static Vector128<ulong> Swap(Vector128<ulong> value) => Sse2.IsSupported
            ? Sse2.Shuffle(value.AsUInt32(), 0x4E).AsUInt64() : Arm.AdvSimd.ExtractVector128(value, value, 1);

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private static Vector128<ulong> LowByLow(Vector128<ulong> a, Vector128<ulong> b) => Pclmulqdq.IsSupported
            ? Pclmulqdq.CarrylessMultiply(a, b, 0x00)
            : Arm.Aes.PolynomialMultiplyWideningLower(a.GetLower(), b.GetLower());

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private static Vector128<ulong> HighByHigh(Vector128<ulong> a, Vector128<ulong> b) => Pclmulqdq.IsSupported
            ? Pclmulqdq.CarrylessMultiply(a, b, 0x11) : Arm.Aes.PolynomialMultiplyWideningUpper(a, b);

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private static Vector128<ulong> HighByLow(Vector128<ulong> a, Vector128<ulong> b) => Pclmulqdq.IsSupported
            ? Pclmulqdq.CarrylessMultiply(a, b, 0x01) : LowByLow(Swap(a), b);
    }
}
