using System;
using Fastblock.Roles.Client.Backups.Format;
using Xunit;

namespace Fastblock.Tests.Unit.Backups;

public sealed class BlobsTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(4096)]
    [InlineData(4 << 20)]
    public void Random_bytes_fit_their_bound_and_come_back(int length)
    {
        byte[] plain = new byte[length], back = new byte[length];
        new Random(1).NextBytes(plain);
        Assert.Equal(length, Blobs.Expand(Packed(plain), back));
        Assert.True(plain.AsSpan().SequenceEqual(back));
    }

    [Fact]
    public void A_blob_that_is_cut_or_lengthened_or_too_large_is_refused()
    {
        byte[] plain = new Random(1).GetItems("abcd"u8, 4096), packed = Packed(plain), back = new byte[plain.Length];
        Assert.InRange(packed.Length, 1, plain.Length / 2);
        Assert.Equal(plain.Length, Blobs.Expand(packed, back));
        for (int length = 0; length < packed.Length; length++)
        {
            Assert.Equal(-1, Blobs.Expand(packed.AsSpan(0, length), back));
        }
        Assert.Equal(-1, Blobs.Expand([.. packed, 0], back));
        Assert.Equal(-1, Blobs.Expand(packed, back.AsSpan(1)));
    }

    [Fact]
    public void A_changed_bit_never_throws_nor_writes_beyond_the_buffer()
    {
        const int Length = 1024;
        byte[] packed = Packed(new Random(1).GetItems("abcd"u8, Length)), back = new byte[2 * Length];
        for (int bit = 0; bit < 8 * packed.Length; bit++)
        {
            byte[] changed = [.. packed];
            changed[bit / 8] ^= (byte)(1 << (bit % 8));
            Assert.InRange(Blobs.Expand(changed, back.AsSpan(0, Length)), -1, Length);
        }
        Assert.False(back.AsSpan(Length).ContainsAnyExcept((byte)0));
    }

    [Fact]
    public void The_window_in_the_header_does_not_matter()
    {
        // No stated length, a window of 2 GiB, and one block that repeats a 7 four times.
        byte[] packed = [0x28, 0xb5, 0x2f, 0xfd, 0, (31 - 10) << 3, (4 << 3) | 3, 0, 0, 7], back = new byte[4];
        Assert.Equal(4, Blobs.Expand(packed, back));
        Assert.Equal([7, 7, 7, 7], back);
    }

    private static byte[] Packed(byte[] plain)
    {
        byte[] packed = new byte[Blobs.MostStoredBytes(plain.Length)];
        return packed[..Blobs.Compress(plain, packed)];
    }
}
