using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Native;

/// <summary>Goal: the sum of a block is the same on every processor and in every version, and differs where the
/// CRC-32C does not.</summary>
public sealed class BlockSumTests
{
    /// <summary>The values are from a separate program that follows docs/internals/on-disk-format.md.</summary>
    [Theory]
    [InlineData(0, 0, 0x98F94189U, 0x98F94189U)]
    [InlineData(1, 0, 0x42186B7FU, 0xA45297C6U)]
    [InlineData(255, 0, 0x25C1FE13U, 0xE333B1AFU)]
    [InlineData(0, 1, 0x719077FCU, 0x31C7F52BU)]
    public void The_sums_are_pinned(int first, int step, uint crc, uint sum)
    {
        byte[] block = new byte[Units.BlockBytes];
        for (int i = 0; i < block.Length; i++) { block[i] = (byte)(first + (step * i % 251)); }
        Assert.Equal(sum, BlockSum.Of(block));
        Assert.True(BlockSum.Matches(block, sum, out uint plain));
        Assert.Equal(crc, plain);
        Assert.True(BlockSum.Matches(block, crc));
        block[^1] ^= 1;
        Assert.False(BlockSum.Matches(block, sum) || BlockSum.Matches(block, crc));
    }

    [Fact]
    public void Vectors_and_words_give_the_same_hash_at_any_address()
    {
        Prng prng = new(1);
        byte[] bytes = new byte[Units.BlockBytes + 64];
        for (int offset = 0; offset < 64; offset++)
        {
            for (int i = 0; i < bytes.Length; i++) { bytes[i] = (byte)prng.Below(256); }
            BlockHash hash = new((ulong)offset);
            ReadOnlySpan<byte> block = bytes.AsSpan(offset, Units.BlockBytes);
            Assert.Equal(hash.ByWords(block), hash.Of(block, isWide: true));
            Assert.Equal(hash.ByWords(block), hash.Of(block, isWide: false));
        }
    }

    [Theory]
    [InlineData(4096)]
    [InlineData(1024)]
    [InlineData(512)]
    public void Versions_of_a_block_that_checks_itself_have_one_CRC_and_different_sums(int pieceBytes)
    {
        byte[] block = SelfCheckedBlock.Of(7, pieceBytes: pieceBytes);
        (HashSet<uint> crcs, HashSet<uint> sums) = ([], []);
        for (uint version = 0; version < 500; version++)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(block.AsSpan(12), version);
            SelfCheckedBlock.Seal(block.AsSpan(0, pieceBytes));
            _ = crcs.Add(Crc32C.Compute(block));
            _ = sums.Add(BlockSum.Of(block));
        }
        Assert.Equal((1, 500), (crcs.Count, sums.Count));
    }

    /// <summary>Neither the CRC nor the sum of the block's words sees that.</summary>
    [Fact]
    public void A_record_that_moves_within_its_block_changes_the_sum()
    {
        (HashSet<uint> crcs, HashSet<uint> sums) = ([], []);
        for (int at = 0; at < Units.BlockBytes; at += 512)
        {
            byte[] block = SelfCheckedBlock.Of(0, pieceBytes: 512);
            SelfCheckedBlock.Of(9, pieceBytes: 512).AsSpan(0, 512).CopyTo(block.AsSpan(at));
            _ = crcs.Add(Crc32C.Compute(block));
            _ = sums.Add(BlockSum.Of(block));
        }
        Assert.Equal((1, 8), (crcs.Count, sums.Count));
    }
}
