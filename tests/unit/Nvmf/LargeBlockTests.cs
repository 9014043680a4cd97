using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Nvmf;

/// <summary>Goal: every command counts in the blocks of its volume, and never in those of the volume that had the
/// number before.</summary>
public sealed class LargeBlockTests
{
    private const int Block = 4096, Blocks = TargetBench.ImageBytes / Block, NoNamespace = 0x0B, OutOfRange = 0x80;
    private static readonly NamespaceInfo Large = new(1, new ImageId(1), HasLargeBlocks: true);

    private readonly TargetBench _bench = new();

    [Fact]
    public void Identify_counts_whole_blocks()
    {
        _bench.Image.SizeBytes -= 512;
        byte[] page = Connect().Admin.Run(NvmeCommand.Identify(0, 1)).Ok().Received;
        Assert.Equal((Blocks - 1L, (Blocks - 1L) * Block, 12),
            (BinaryPrimitives.ReadInt64LittleEndian(page), BinaryPrimitives.ReadInt64LittleEndian(page.AsSpan(48)),
                page[130]));
        Assert.Equal(new byte[10], page[64..74]); // one block is preferred
        _bench.AssertAtRest();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public void Reads_and_writes_of_every_size_reach_their_place(byte digests)
    {
        HostQueue queue = Connect(digests).Queues[0];
        foreach ((int first, int count) in ((int, int)[])[(0, 1), (3, 1), (7, 4), (9, 5), (127, 256), (Blocks - 1, 1)])
        {
            byte[] data = Bytes.Random((ulong)first + 1, count * Block);
            _ = queue.Run(NvmeCommand.Write(1, first, count), data).Ok();
            Assert.True(data.AsSpan().SequenceEqual(_bench.Image.Data.AsSpan(first * Block, data.Length)));
            Assert.True(data.AsSpan().SequenceEqual(queue.Run(Read(first, count)).Ok().Received));
        }
        Assert.Equal(OutOfRange, queue.Run(Read(Blocks - 1, 2)).Status);
        Assert.Equal(2, queue.Run(Read(0, 257)).Status); // more than 1 MiB
        Assert.Equal(0x0F, queue.Run(NvmeCommand.Write(1, 0, 1), new byte[512]).Status);
        _bench.AssertAtRest();
    }

    [Fact]
    public void Zeroes_ranges_and_comparisons_reach_their_place()
    {
        HostQueue queue = Connect().Queues[0];
        byte[] expected = Bytes.Random(1, 16 * Block), fresh = Bytes.Random(2, Block);
        expected.CopyTo(_bench.Image.Data, 0);
        _ = queue.Run(NvmeCommand.WriteZeroes(1, 1, 2)).Ok();
        _ = queue.Run(NvmeCommand.Deallocate(1, 1), NvmeCommand.Ranges((5, 3))).Ok();
        Assert.Equal(OutOfRange, queue.Run(NvmeCommand.Deallocate(1, 1), NvmeCommand.Ranges((Blocks, 1))).Status);
        Assert.Equal(0, Fuse(expected[(9 * Block)..(10 * Block)], fresh));
        Assert.Equal(0x285, Fuse(new byte[Block], new byte[Block]));
        Assert.Equal(0x14, Fuse(new byte[2 * Block], new byte[2 * Block]));
        expected.AsSpan(Block, 2 * Block).Clear();
        expected.AsSpan(5 * Block, 3 * Block).Clear();
        fresh.CopyTo(expected, 9 * Block);
        Assert.True(expected.AsSpan().SequenceEqual(_bench.Image.Data.AsSpan(0, expected.Length)));
        _bench.AssertAtRest();

        int Fuse(byte[] old, byte[] data)
        {
            int count = data.Length / Block;
            HostIo compare = queue.Submit(NvmeCommand.Compare(1, 9, count).Fused(NvmeCommand.FusedFirst), old);
            _ = queue.Run(NvmeCommand.Write(1, 9, count).Fused(NvmeCommand.FusedSecond), data);
            return queue.Finish(compare).Status;
        }
    }

    [Fact]
    public void Another_block_size_makes_another_volume()
    {
        HostController host = _bench.Host();
        byte[] before = host.Admin.Run(NvmeCommand.Identify(3, 1)).Ok().Received;
        int changes = _bench.Image.Changes;
        _bench.Serve(Large);
        Assert.Equal(NoNamespace, host.Queues[0].Run(NvmeCommand.WriteZeroes(1, 8, 8)).Status);
        Assert.Equal(changes, _bench.Image.Changes);
        _bench.Serve(Large with { Nsid = 2 });
        Assert.NotEqual(before, host.Admin.Run(NvmeCommand.Identify(3, 2)).Ok().Received);
        _bench.AssertAtRest();
    }

    private static NvmeCommand Read(int first, int count) =>
        NvmeCommand.Any(2, 1, count * Block).Dword(10, (uint)first).Dword(12, (uint)count - 1);

    private HostController Connect(byte digests = 0)
    {
        _bench.Serve(Large);
        return HostController.Connect(_bench.Connect, HostName.Number(1), TargetBench.Nqn, digests: digests,
            keepAliveMillis: 0);
    }
}
