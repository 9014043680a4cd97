using System;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Roles.Shared.Pg;
using Xunit;

namespace Fastblock.Tests.Unit.Osd;

/// <summary>Goal: the record and the entry of a split keep their bytes, and nonsense is refused.</summary>
public sealed class ForkRecordTests
{
    [Fact]
    public void The_record_has_these_bytes()
    {
        RaftMembers members = new([new NodeId(1)]);
        ForkRecord record = new(5, new LogEnd(new Term(6), new LogIndex(7)), new(8, 9, members, IsWhole: true));
        byte[] bytes = record.ToBytes();
        Assert.Equal("01050100000000000600000000000000070000000000000008000000000000000900000000000000",
            Convert.ToHexString(bytes, 0, bytes.Length - members.EncodedBytes));
        Assert.True(ForkRecord.TryRead(bytes, out ForkRecord read));
        Assert.Equal(bytes, read.ToBytes());
        for (int length = 0; length < bytes.Length; length++)
        {
            Assert.Equal(length is ForkRecord.SizeBytes or 40, ForkRecord.TryRead(bytes.AsSpan(0, length), out _));
        }
    }

    /// <summary>A replica that was made to join before the split may apply it before any configuration.</summary>
    [Fact]
    public void A_child_without_known_members_is_read_back()
    {
        ForkRecord record = new(5, default, new(8, 9, RaftMembers.Unknown, IsWhole: true, IsAside: true));
        Assert.True(ForkRecord.TryRead(record.ToBytes(), out ForkRecord read));
        Assert.Equal(record, read);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    [InlineData(14, true)]
    [InlineData(33, false)]
    public void Only_depths_that_a_pool_can_have_are_read(int depth, bool isSound)
    {
        PgOpHeader header = PgOpHeader.ForSplit(depth, 8, new Epoch(9));
        int[] fields = [header.Bytes[0], header.Bytes[16], header.Bytes[24], header.Bytes[48]];
        Assert.Equal([25, 8, 9, depth], fields);
        Assert.Equal(isSound, PgOpHeader.TryRead(header.Bytes, 16, out _));
        Assert.Equal(isSound, ForkRecord.TryRead(new ForkRecord(depth).ToBytes(), out _));
    }
}
