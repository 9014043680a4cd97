using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Roles.Osd.Pg.StateTransfer;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Storage.Objects;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Sim.Room;

/// <summary>Repairs of blocks that end in their own CRC-32C, and so have the checksum of other contents.</summary>
public sealed class EqualChecksumTests
{
    private static readonly ObjectId Target = new(OneClient.Image.Id, 1);

    /// <summary>The follower's old block may be of any age.</summary>
    [Theory]
    [InlineData(4096, 0U)]
    [InlineData(4096, uint.MaxValue)]
    [InlineData(2048, 0U)]
    [InlineData(2048, uint.MaxValue)]
    [InlineData(1024, 0U)]
    [InlineData(1024, uint.MaxValue)]
    [InlineData(512, 0U)]
    [InlineData(512, uint.MaxValue)]
    public void An_old_block_does_not_stand_in_for_a_newer_one_that_the_leader_has_lost(int pieceBytes, uint inversion)
    {
        using OneShard world = new(34);
        _ = new OneClient(world);
        byte[] old = SelfCheckedBlock.Of(1, inversion, pieceBytes);
        byte[] lost = SelfCheckedBlock.Of(2, inversion, pieceBytes);
        Assert.Equal(Crc32C.Compute(old), Crc32C.Compute(lost));
        Transfer(world, version: 1, old, Crc32C.Compute(old), flags: 0);
        Transfer(world, version: 2, new byte[Units.BlockBytes], Crc32C.Compute(lost), StateTransferMessage.Lost);
        Assert.NotEqual(Errno.None, world.ReadBlock(Target, 0).Status);
    }

    /// <summary>The plain CRC of these blocks is none of the <see cref="SelfCheckedCrcs"/>.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_sum_tells_whether_an_old_block_is_the_one_that_the_leader_has_lost(byte lostVersion)
    {
        using OneShard world = new(36);
        _ = new OneClient(world);
        byte[] old = SelfCheckedBlock.Of(1, 0x1234), lost = SelfCheckedBlock.Of(lostVersion, 0x1234);
        Transfer(world, version: 1, old, Crc32C.Compute(old), flags: 0);
        Transfer(world, version: 2, new byte[Units.BlockBytes], BlockSum.Of(lost), StateTransferMessage.Lost);
        Assert.Equal(lostVersion == 1, world.ReadBlock(Target, 0).Status is Errno.None);
    }

    [Fact]
    public void A_plain_CRC_of_another_seed_lets_no_old_block_stand_in()
    {
        using OneShard world = new(36);
        _ = new OneClient(world);
        byte[] old = SelfCheckedBlock.Of(1, 0x1234), lost = SelfCheckedBlock.Of(2, 0x1234);
        Transfer(world, version: 1, old, Crc32C.Compute(old), flags: 0);
        Transfer(world, version: 2, new byte[Units.BlockBytes], Crc32C.Compute(lost), StateTransferMessage.Lost);
        Assert.NotEqual(Errno.None, world.ReadBlock(Target, 0).Status);
    }

    [Fact]
    public void An_old_block_with_the_plain_CRC_of_a_lost_one_is_kept_for_a_salvage()
    {
        using OneShard world = new(36);
        _ = new OneClient(world);
        byte[] old = SelfCheckedBlock.Of(1, 0x1234);
        Transfer(world, version: 1, old, Crc32C.Compute(old), flags: 0);
        Transfer(world, version: 2, new byte[Units.BlockBytes], Crc32C.Compute(old), StateTransferMessage.Lost);
        byte[]? kept = null;
        world.Do(shard => ReadAsync(shard).Forget());
        world.Require(() => kept is not null, "the block is read");
        Assert.Equal(old, kept);

        async ReactorTask ReadAsync(OsdShard shard)
        {
            PooledBuffer buffer = await shard.Objects.RentAsync(1);
            bool isKept = await BlockSalvage.TryReadAsync(shard, OneShard.Pg, Target, 0, buffer);
            kept = isKept ? buffer.Span(0, Units.BlockBytes).ToArray() : [];
            buffer.Release();
        }
    }

    [Fact]
    public void A_transfer_brings_blocks_with_plain_CRCs_and_with_sums()
    {
        using OneShard world = new(37);
        _ = new OneClient(world);
        byte[] block = SelfCheckedBlock.Of(1);
        ulong version = 0;
        foreach (uint checksum in new[] { Crc32C.Compute(block), BlockSum.Of(block) })
        {
            Transfer(world, ++version, block, checksum, flags: 0);
            uint[] stored = new uint[world.Shard!.Objects.Options.BlocksPerObject];
            Assert.True(world.Shard.Objects.Locator.TryCopyCrcs(OneShard.Pg, Target, stored, out _, out _));
            Assert.Equal(checksum, stored[0]);
            Assert.Equal((Errno.None, Crc32C.Compute(block)), world.ReadBlock(Target, 0));
        }
    }

    [Fact]
    public void Data_with_the_checksum_of_zeros_are_not_made_a_hole()
    {
        using OneShard world = new(35);
        _ = new OneClient(world);
        uint zeros = world.Shard!.Objects.ZeroBlockCrc;
        byte[] block = SelfCheckedBlock.Of(1, inversion: Crc32C.Compute(new byte[Units.BlockBytes - sizeof(uint)]));
        Assert.Equal(zeros, Crc32C.Compute(block));
        Transfer(world, version: 1, block, zeros, flags: 0);
        DataStatus? status = null;
        world.Do(shard => RewriteAsync(shard).Forget());
        world.Require(() => status is not null, "the block is logged again");
        Assert.Equal((DataStatus.Ok, ObjectRead.Source.Log),
            (status!.Value, world.Shard.Objects.Locator.Locate(OneShard.Pg, Target, 0).Source));

        async ReactorTask RewriteAsync(OsdShard shard) =>
            status = await shard.Pgs[0].Writes.RewriteAsync(Target, 0, new BlockRewrite(zeros, [shard.Identity.Id]));
    }

    /// <summary>Installs an object of one block, as a state transfer does.</summary>
    private static void Transfer(OneShard world, ulong version, byte[] block, uint crc, byte flags)
    {
        Errno? answer = null;
        world.Do(shard =>
        {
            StateTransferObjects objects = new(shard, shard.Pgs[0], version, true, (_, status) => answer = status);
            PooledBuffer payload = shard.Reactor.Buffers.TryRent(Units.BlockBytes, BufferUse.Peer)!;
            block.CopyTo(payload.Span(0, Units.BlockBytes));
            uint[] items = [crc, 0];
            StateTransferMessage message = new()
            {
                Op = StateTransferOp.Data,
                Flags = flags,
                Count = 1,
                Pg = OneShard.Pg,
                Object = Target,
                Version = version,
                Items = MemoryMarshal.AsBytes(items.AsSpan()),
            };
            Assert.True(objects.TryTake(in message, payload));
            payload.Release();
        });
        world.Require(() => answer is not null, "the object is installed");
        Assert.Equal(Errno.None, answer);
    }
}
