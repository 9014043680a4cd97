using System;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Checks;
using Xunit;

namespace Fastblock.Tests.Sim.Disk;

/// <summary>A simulated disk that mended a byte by packing it would hide faults.</summary>
public sealed class SimBlocksTests
{
    [Theory]
    [InlineData(0b0000_0000)]
    [InlineData(0b0000_0001)]
    [InlineData(0b1001_0110)]
    [InlineData(0b1111_1111)]
    public void Packing_keeps_every_wrong_byte(int stampedSectors)
    {
        byte[] block = new byte[Units.BlockBytes], back = new byte[Units.BlockBytes];
        for (int i = 0; i < Units.BlockBytes / Units.SectorBytes; i++)
        {
            if ((stampedSectors >> i & 1) == 0) { continue; }
            Stamp.Fill(block.AsSpan(i * Units.SectorBytes, Units.SectorBytes), 3, i, 77);
        }
        Assert.True(PackedBytes() < Units.SectorBytes);
        for (int at = 0; at < block.Length; at++)
        {
            block[at] ^= 0x10;
            Assert.True(PackedBytes() >= Units.SectorBytes);
            block[at] ^= 0x10;
        }

        int PackedBytes()
        {
            byte[] packed = SimBlocks.Pack(block);
            Array.Fill(back, (byte)0xFF);
            SimBlocks.Unpack(packed, back);
            Assert.True(block.AsSpan().SequenceEqual(back));
            SimBlocks.Return(packed);
            return packed.Length;
        }
    }
}
