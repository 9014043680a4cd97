using System;
using Fastblock.Native.Base;
using Xunit;

namespace Fastblock.Tests.Unit.Native;

public sealed class Crc32CTests
{
    [Fact]
    public void Gives_the_published_check_values()
    {
        Assert.Equal(0xE3069283u, Crc32C.Compute("123456789"u8));
        Assert.Equal(0u, Crc32C.Compute([]));
        Assert.Equal(0x8A9136AAu, Crc32C.Compute(new byte[32])); // RFC 3720 B.4: 32 bytes of zeros
        byte[] ones = new byte[32];
        Array.Fill(ones, (byte)0xFF);
        Assert.Equal(0x62A8AB43u, Crc32C.Compute(ones));
    }

    [Fact]
    public void Agrees_with_a_naive_table_for_every_length_and_alignment()
    {
        byte[] data = Random(20_000, seed: 1);
        for (int length = 0; length < 9000; length += length < 1200 ? 1 : 37)
        {
            int offset = length % 13;
            ReadOnlySpan<byte> piece = data.AsSpan(offset, length);
            Assert.Equal(Naive(piece), Crc32C.Compute(piece));
        }
        Assert.Equal(Naive(data), Crc32C.Compute(data));
    }

    [Fact]
    public void Both_forms_agree_with_single_bits_from_any_start_value()
    {
        byte[] data = Random(9100, seed: 3);
        Prng prng = new(4);
        for (int offset = 0; offset < 64; offset++)
        {
            uint start = unchecked((uint)prng.Next()), expected = start;
            for (int length = 0; length <= 9000; length++)
            {
                ReadOnlySpan<byte> piece = data.AsSpan(offset, length);
                Assert.Equal(expected, Crc32C.Append(start, piece));
                Assert.Equal(expected, Crc32C.AppendByWords(start, piece));
                expected = Naive(data.AsSpan(offset + length, 1), expected);
            }
        }
    }

    [Fact]
    public void Append_continues_where_another_call_ended()
    {
        byte[] data = Random(10_000, seed: 2);
        uint whole = Crc32C.Compute(data);
        for (int cut = 0; cut <= data.Length; cut += 97)
        {
            Assert.Equal(whole, Crc32C.Append(Crc32C.Compute(data.AsSpan(0, cut)), data.AsSpan(cut)));
        }
    }

    private static byte[] Random(int length, ulong seed)
    {
        Prng prng = new(seed);
        byte[] data = new byte[length];
        for (int i = 0; i < length; i++) { data[i] = (byte)prng.Below(256); }
        return data;
    }

    private static uint Naive(ReadOnlySpan<byte> data, uint start = 0)
    {
        uint crc = ~start;
        foreach (byte b in data)
        {
            crc ^= b;
            for (int bit = 0; bit < 8; bit++) { crc = (crc & 1) != 0 ? (crc >> 1) ^ 0x82F63B78 : crc >> 1; }
        }
        return ~crc;
    }

    [Fact]
    public void Join_gives_the_checksum_of_both_pieces()
    {
        Prng prng = new(5);
        byte[] bytes = new byte[70_000];
        for (int i = 0; i < bytes.Length; i++) { bytes[i] = unchecked((byte)prng.Next()); }
        foreach (int second in new[] { 0, 1, 7, 8, 511, 512, 3584, 4095, 4096, 4097, 8192, 65536 })
        {
            foreach (int first in new[] { 0, 1, 512, 4096 })
            {
                uint joined = Crc32C.Join(Crc32C.Compute(bytes.AsSpan(0, first)),
                    Crc32C.Compute(bytes.AsSpan(first, second)), second);
                Assert.Equal(Crc32C.Compute(bytes.AsSpan(0, first + second)), joined);
            }
        }
    }
}
