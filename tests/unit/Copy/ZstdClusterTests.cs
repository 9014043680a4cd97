using System;
using System.IO;
using System.IO.Compression;
using Fastblock.Roles.Cli.Copy.Formats;
using Xunit;

namespace Fastblock.Tests.Unit.Copy;

/// <summary>Goal: a cluster comes whole or not at all, within bounded memory. Method: frames with and without a stated
/// length, which the decoder handles in different ways.</summary>
public sealed class ZstdClusterTests
{
    private const int ClusterBytes = 1024;

    private readonly byte[] _plain = new Random(1).GetItems("abcd"u8, ClusterBytes);
    private readonly byte[] _cluster = new byte[ClusterBytes];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Other_bytes_may_follow_the_frames(bool statesLength)
    {
        byte[] whole = Frame(_plain, statesLength);
        byte[] toSkip = [0x50, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, 9];
        byte[] parts = [.. Frame(_plain[..100], statesLength), .. toSkip, .. Frame(_plain[100..], statesLength)];
        foreach (byte[] frames in (byte[][])[whole, parts])
        {
            // QEMU ends the file with zeros, and otherwise goes on with the next cluster.
            foreach (byte[] rest in (byte[][])[[], new byte[511], whole[..20]])
            {
                Array.Clear(_cluster);
                Assert.True(ZstdCluster.TryUnpack([.. frames, .. rest], _cluster));
                Assert.Equal(_plain, _cluster);
            }
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Too_few_or_too_many_bytes_are_refused(bool statesLength)
    {
        byte[] whole = Frame(_plain, statesLength), shorter = Frame(_plain[1..], statesLength);
        for (int length = 0; length < whole.Length; length++)
        {
            Assert.False(ZstdCluster.TryUnpack(whole.AsSpan(0, length), _cluster));
        }
        Assert.False(ZstdCluster.TryUnpack(shorter, _cluster));
        Assert.False(ZstdCluster.TryUnpack([.. shorter, .. new byte[511]], _cluster));
        Assert.False(ZstdCluster.TryUnpack(Frame([.. _plain, 1], statesLength), _cluster));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_changed_bit_never_throws_nor_writes_beyond_the_cluster(bool statesLength)
    {
        byte[] whole = Frame(_plain, statesLength), memory = new byte[2 * ClusterBytes];
        for (int bit = 0; bit < 8 * whole.Length; bit++)
        {
            byte[] changed = [.. whole];
            changed[bit / 8] ^= (byte)(1 << (bit % 8));
            // These frames have a checksum.
            if (ZstdCluster.TryUnpack(changed, memory.AsSpan(0, ClusterBytes)))
            {
                Assert.Equal(_plain, memory[..ClusterBytes]);
            }
        }
        Assert.False(memory.AsSpan(ClusterBytes).ContainsAnyExcept((byte)0));
    }

    [Theory]
    [InlineData(23, 0, true)]
    [InlineData(24, 0, false)]
    [InlineData(41, 0, false)]
    [InlineData(10, 1, false)]
    public void A_frame_gets_no_large_window_and_no_dictionary(int windowLog2, byte dictionary, bool isTaken)
    {
        // No stated length, and one block that repeats a 7 four times.
        byte[] frame = [0x28, 0xb5, 0x2f, 0xfd, 1, (byte)((windowLog2 - 10) << 3), dictionary, (4 << 3) | 3, 0, 0, 7];
        Assert.Equal(isTaken, ZstdCluster.TryUnpack(frame, new byte[4]));
    }

    private static byte[] Frame(byte[] plain, bool statesLength)
    {
        using ZstandardEncoder encoder = new(new ZstandardCompressionOptions { AppendChecksum = true });
        if (statesLength) { encoder.SetSourceLength(plain.Length); }
        using MemoryStream packed = new();
        using (ZstandardStream stream = new(packed, encoder, leaveOpen: true)) { stream.Write(plain); }
        return packed.ToArray();
    }
}
