using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Storage.Objects;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Goal: a device that loses the write of a block that checks itself is found out, also if the block has the
/// plain CRC of an older release.</summary>
public sealed class BlockSumTests
{
    private static readonly ObjectId Target = new(OneClient.Image.Id, 1);

    [Theory]
    [InlineData(4096, true)]
    [InlineData(512, false)]
    public void A_read_does_not_return_the_contents_from_before_a_lost_write(int pieceBytes, bool lendsPages)
    {
        Run();
        _ = Defect.MustBeNoticed(SabotageKind.PlainSums, "older contents", Run);

        void Run()
        {
            using OnePg pg = new(1, lendsPages);
            byte[] newest = LoseWrite(pg, pg.Leader, pieceBytes);
            Assert.Equal(DataStatus.Ok, pg.Ask(9, shard => pg.Client.Read(shard, 9, blocks: 1)));
            Assert.True(newest.SequenceEqual(pg.Client.LastData), "the read has older contents");
        }
    }

    [Fact]
    public void A_scrub_repairs_a_lost_write()
    {
        using OnePg pg = new(2);
        OsdNode victim = pg.Followers[0];
        byte[] newest = LoseWrite(pg, victim, Units.BlockBytes), found = new byte[Units.BlockBytes];
        pg.Scrub();
        pg.Until("the block is repaired", () => OnePg.ShardOf(victim).Counters.RepairedBlocks == 1);
        victim.Disk.Peek(OffsetOfBlock(victim), found);
        Assert.Equal(newest, found);
    }

    [Fact]
    public void An_upgraded_cluster_finds_a_lost_write_without_a_command()
    {
        Run();
        _ = Defect.MustBeNoticed(SabotageKind.UpgradeWithoutScrub, "older contents", Run);

        static void Run()
        {
            using OnePg pg = new(2, isUpgraded: false);
            byte[] newest = LoseWrite(pg, pg.Leader, Units.BlockBytes);
            pg.IsUpgraded = true;
            pg.World.RunFor(10 * Units.NanosPerSecond);
            Assert.Equal(DataStatus.Ok, pg.Ask(9, shard => pg.Client.Read(shard, 9, blocks: 1)));
            Assert.True(newest.SequenceEqual(pg.Client.LastData), "the read has older contents");
            Assert.True(pg.HasEndedUpgrade);
        }
    }

    [Fact]
    public void The_scrub_after_an_upgrade_waits_for_every_replica()
    {
        using OnePg pg = new(2, isUpgraded: false);
        byte[] newest = LoseWrite(pg, pg.Followers[0], Units.BlockBytes);
        pg.Followers[0].Host.Kill();
        pg.IsUpgraded = true;
        pg.World.RunFor(10 * Units.NanosPerSecond);
        Assert.NotEqual(0, OnePg.ShardOf(pg.Leader).Map.Cluster!.ScrubDueMillis);
        pg.Followers[0].Start();
        Upgrade(pg);
        Assert.Equal(newest, StoredOn(pg.Followers[0]));
    }

    [Fact]
    public void A_block_that_checks_itself_gets_a_sum_although_its_replicas_agree()
    {
        Run();
        _ = Defect.MustBeNoticed(SabotageKind.SelfCheckedCrcKept, "a plain CRC", Run);

        static void Run()
        {
            using OnePg pg = new(2, isUpgraded: false);
            byte[] block = SelfCheckedBlock.Of(1);
            Write(pg, 1, block);
            Upgrade(pg);
            Assert.True(pg.Osds.All(osd => Locate(osd).Crc == BlockSum.Of(block)), "a replica has a plain CRC");
            Assert.All(pg.Osds, osd => Assert.Equal(block, StoredOn(osd)));
            Assert.Equal(0, OnePg.ShardOf(pg.Leader).Counters.ScrubDifferences);
        }
    }

    [Fact]
    public void A_scrub_finds_a_lost_write_in_an_object_that_is_written_all_the_time()
    {
        Run();
        _ = Defect.MustBeNoticed(SabotageKind.ScrubSkipsBusyContents, "older contents", Run);

        static void Run()
        {
            using OnePg pg = new(2, isUpgraded: false);
            byte[] newest = LoseWrite(pg, pg.Followers[0], Units.BlockBytes);
            Assert.Equal(DataStatus.Ok, pg.Ask(4, shard => pg.Client.WriteBlocks(shard, 3, 64, firstBlock: 64)));
            pg.IsUpgraded = true;
            for (ulong sequence = 4; !pg.HasEndedUpgrade; sequence++)
            {
                Assert.InRange(sequence, 4UL, 100_000UL);
                pg.Client.LowestUnfinished = sequence;
                Assert.Equal(DataStatus.Ok,
                    pg.Ask(sequence + 1, shard => pg.Client.Write(shard, sequence, Units.BlockBytes, block: 1)));
                pg.World.RunFor(2 * Units.NanosPerMilli);
            }
            pg.World.RunFor(Units.NanosPerSecond);
            Assert.True(newest.SequenceEqual(ReadOn(pg, pg.Followers[0], snapshot: 0)), "a replica has older contents");
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_scrub_repairs_a_lost_write_that_only_a_snapshot_has(bool isOfLeader)
    {
        Run();
        _ = Defect.MustBeNoticed(SabotageKind.ScrubTrustsKeptCrcs, "older contents", Run);

        void Run()
        {
            using OnePg pg = new(2, isUpgraded: false);
            byte[] newest = LoseWrite(pg, isOfLeader ? pg.Leader : pg.Followers[0], Units.BlockBytes);
            AdminNode admin = new(pg, "backup");
            admin.Start();
            SnapshotName name = new() { Image = Target.Image.Value, Name = "s" };
            ulong snapshot = admin.Command("snap", new() { SnapshotCreate = new() { Snapshots = { name } } })
                .SnapshotListResult.Id;
            pg.World.RunFor(Units.NanosPerSecond);
            Write(pg, 3, new byte[Units.BlockBytes]);
            Upgrade(pg);
            Assert.True(pg.Osds.All(osd => newest.SequenceEqual(ReadOn(pg, osd, snapshot))),
                "the snapshot has older contents");
            Assert.Equal(0UL, OnePg.ShardOf(pg.Leader).Scrubs.DifferentIn(OneShard.Pg));
        }
    }

    [Theory]
    [InlineData(true, 4096, true)]
    [InlineData(false, 512, true)]
    [InlineData(true, 512, false)]
    public void A_scrub_repairs_a_lost_write_with_a_plain_CRC(bool isOfLeader, int pieceBytes, bool lendsPages)
    {
        Run();
        _ = Defect.MustBeNoticed(SabotageKind.ScrubTrustsPlainCrcs, "older contents", Run);

        void Run()
        {
            using OnePg pg = new(2, lendsPages, isUpgraded: false);
            byte[] newest = LoseWrite(pg, isOfLeader ? pg.Leader : pg.Followers[0], pieceBytes);
            Upgrade(pg);
            Assert.True(pg.Osds.All(osd => newest.SequenceEqual(StoredOn(osd))), "a replica has older contents");
            pg.Scrub();
            Assert.Equal(1, OnePg.ShardOf(pg.Leader).Counters.ScrubDifferences);
            Assert.Equal(0UL, OnePg.ShardOf(pg.Leader).Scrubs.DifferentIn(OneShard.Pg));
        }
    }

    [Fact]
    public void Three_versions_of_a_block_with_a_plain_CRC_are_reported_and_stay()
    {
        using OnePg pg = new(2, isUpgraded: false);
        _ = LoseWrite(pg, pg.Followers[0], Units.BlockBytes);
        pg.Followers[1].Disk.Poke(OffsetOfBlock(pg.Followers[1]), SelfCheckedBlock.Of(3, 0, Units.BlockBytes));
        Upgrade(pg);
        Assert.Equal(1UL, OnePg.ShardOf(pg.Leader).Scrubs.DifferentIn(OneShard.Pg));
        Assert.Equal(3, pg.Osds.Select(osd => BlockSum.Of(StoredOn(osd))).Distinct().Count());
    }

    [Fact]
    public void A_block_with_a_plain_CRC_is_repaired_from_another_replica()
    {
        using OnePg pg = new(5, isUpgraded: false);
        byte[] block = SelfCheckedBlock.Of(1);
        Write(pg, 1, block);
        pg.Leader.Disk.Poke(OffsetOfBlock(pg.Leader), new byte[Units.BlockBytes]);
        _ = pg.Ask(9, shard => pg.Client.Read(shard, 9, blocks: 1));
        pg.Until("the block is repaired", () => OnePg.ShardOf(pg.Leader).Counters.RepairedBlocks == 1);
        Assert.Equal(block, StoredOn(pg.Leader));
    }

    [Fact]
    public void A_merged_block_gets_a_sum()
    {
        using OnePg pg = new(3);
        Assert.Equal(DataStatus.Ok, pg.Ask(2, shard => pg.Client.Write(shard, 1, Units.BlockBytes)));
        byte[] block = new byte[Units.BlockBytes];
        Array.Fill(block, (byte)1);
        Assert.Equal(DataStatus.Ok, pg.Ask(3, shard => pg.Client.Write(shard, 2, Units.SectorBytes)));
        block.AsSpan(0, Units.SectorBytes).Fill(2);
        Assert.Equal(BlockSum.Of(block), Locate(pg.Leader).Crc);
        Assert.Equal(DataStatus.Ok, pg.Ask(4, shard => pg.Client.DiscardSector(shard, 3)));
        block.AsSpan(Units.SectorBytes, Units.SectorBytes).Clear();
        Assert.Equal(BlockSum.Of(block), Locate(pg.Leader).Crc);
    }

    /// <summary>Writes a block twice, and gives one device the first contents in place of the second.</summary>
    /// <returns>The second contents.</returns>
    private static byte[] LoseWrite(OnePg pg, OsdNode victim, int pieceBytes)
    {
        byte[] older = SelfCheckedBlock.Of(1, 0, pieceBytes), newer = SelfCheckedBlock.Of(2, 0, pieceBytes);
        Write(pg, 1, older);
        Write(pg, 2, newer);
        victim.Disk.Poke(OffsetOfBlock(victim), older);
        return newer;
    }

    private static void Upgrade(OnePg pg)
    {
        pg.IsUpgraded = true;
        pg.Until("every OSD runs", () => pg.Osds.All(osd => osd.IsStarted));
        pg.Until("the upgrade ends", () => pg.HasEndedUpgrade);
        pg.World.RunFor(Units.NanosPerSecond);
    }

    /// <summary>Reads the block from the store of one replica.</summary>
    private static byte[] ReadOn(OnePg pg, OsdNode osd, ulong snapshot)
    {
        byte[]? block = null;
        pg.Do(osd, shard => ReadAsync(shard).Forget());
        pg.Until("the store answers", () => block is not null);
        return block!;

        async ReactorTask ReadAsync(OsdShard shard)
        {
            PooledBuffer buffer = await shard.Objects.RentAsync(1);
            AwaitedRead read = new(shard.Objects);
            Errno status = await read.RunAsync(OneShard.Pg, Target, 0, 1, buffer, snapshot: snapshot);
            block = status is Errno.None ? buffer.Span(0, Units.BlockBytes).ToArray() : [];
            buffer.Release();
        }
    }

    private static byte[] StoredOn(OsdNode osd)
    {
        byte[] block = new byte[Units.BlockBytes];
        osd.Disk.Peek(OffsetOfBlock(osd), block);
        return block;
    }

    /// <summary>Writes the block. Before the cluster's upgrade it gets a plain CRC.</summary>
    private static void Write(OnePg pg, ulong sequence, byte[] block)
    {
        SabotageKind defect = Sabotage.InUse;
        bool isOld = !pg.BeginsUpgraded && !pg.IsUpgraded;
        if (isOld) { Sabotage.Use(SabotageKind.PlainSums); }
        DataStatus status = pg.Ask(1 + sequence, shard => pg.Client.Write(shard, sequence, block));
        Sabotage.Use(defect);
        Assert.Equal(DataStatus.Ok, status);
        if (isOld) { Assert.Equal(Crc32C.Compute(block), Locate(pg.Leader).Crc); }
        pg.World.RunFor(Units.NanosPerSecond);
    }

    private static BlockSource Locate(OsdNode osd) => OnePg.ShardOf(osd).Objects.Locator.Locate(OneShard.Pg, Target, 0);

    private static long OffsetOfBlock(OsdNode osd)
    {
        OsdShard shard = OnePg.ShardOf(osd);
        return OsdNode.OffsetOf(shard, Locate(osd).Address);
    }
}
