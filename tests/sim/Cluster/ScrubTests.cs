using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Osd.Pg.Scrub;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Tables;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Scrubs that somebody asks for.</summary>
public sealed class ScrubTests
{
    private const int Objects = 4 * ScrubDriver.RangeObjects;

    /// <summary>Who asks wants to know of all objects as they are now, wherever the pass
    /// is that goes on by itself.</summary>
    [Fact]
    public void A_scrub_that_is_asked_for_reads_all_of_the_PG()
    {
        using OneShard world = new(21);
        world.Start();
        world.PutPool();
        Begin(world);
        world.Require(() => world.Shard!.Pgs.Single().Scrub.Objects >= 2 * ScrubDriver.RangeObjects,
            "half of it is scrubbed");
        world.Restart(); // nobody knows any more that it was asked for
        world.PutPool();
        Assert.True(world.Shard!.Pgs.Single().Scrub.IsUnderWay);
        Begin(world);
        world.Require(() => world.Shard.Pgs.Single().Scrub.FinishedMillis > 0, "the pass ends");
        Assert.Equal(Objects, world.Shard.Counters.ScrubbedObjects);
    }

    [Fact]
    public void A_new_interval_counts_at_once()
    {
        using OneShard world = new(22);
        world.Start();
        world.PutPool();
        OsdOptions options = new() { Mons = [], PublicAddress = null!, ClusterAddress = null! };
        world.Do(shard => shard.Tune(options with { ScrubIntervalNanos = 0 }));
        Assert.False(world.Sim.RunUntil(() => world.Shard!.Pgs.Single().Scrub.FinishedMillis > 0,
            5 * Units.NanosPerSecond));
        world.Do(shard => shard.Tune(options with { ScrubIntervalNanos = Units.NanosPerSecond }));
        world.Require(() => world.Shard!.Pgs.Single().Scrub.FinishedMillis > 0, "a pass ends");
    }

    /// <summary>The PG has one replica, so the cache has the last good copy.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_scrub_saves_a_checksum_page_from_the_cache(bool isPageDead)
    {
        using OneShard world = new(23);
        world.Start();
        world.PutPool();
        ObjectId obj = new(new ImageId(1), 0);
        world.PutDamagedObject(obj, version: 1);
        uint page = ChecksumPageOf(world.Shard!.Objects, obj);
        long offset = world.PartOffset + world.Shard.Objects.Blobs.Geometry.AddressOfPage(page);
        if (isPageDead) { world.Disk.AddDeadBlock(offset); } else { world.Disk.AddLatentError(offset); }
        world.Shard.Objects.Blobs.IsIncomplete = true; // keeps folds away
        Scrub(world);
        world.Sim.RunFor(5 * Units.NanosPerSecond);
        Assert.Equal(isPageDead ? 2 : 1, world.Shard.Repairs.Known); // one block of the object is lost
        world.Shard.Objects.Blobs.IsIncomplete = false;
        world.Require(() => world.Shard.Repairs.Known == 1, "the page is repaired");
        Assert.Equal(isPageDead, ChecksumPageOf(world.Shard.Objects, obj) != page);
        Assert.Equal(1, world.Shard.Counters.RepairedBlocks);
        Assert.DoesNotContain(world.LogLines, line => line.Contains("another replica", StringComparison.Ordinal));
        world.Do(shard => shard.Objects.CheckInvariants());
        world.CutPower();
        world.Restart();
        world.PutPool();
        Assert.Equal((Errno.None, OneShard.GoodCrc), world.ReadBlock(obj, 0));
    }

    [Fact]
    public void A_table_that_no_page_keeps_moves_less_and_less_often()
    {
        using OneShard world = WithObject(out ObjectId obj);
        world.Disk.Faults.FailsRead = _ => true;
        Scrub(world);
        List<uint> pages = [ChecksumPageOf(world.Shard!.Objects, obj)];
        for (int second = 0; second < 100; second++)
        {
            world.Sim.RunFor(Units.NanosPerSecond);
            uint page = ChecksumPageOf(world.Shard.Objects, obj);
            if (page != pages[^1]) { pages.Add(page); }
        }
        Assert.InRange(pages.Count, 5, 8);
        world.Disk.Faults.FailsRead = null;
        world.Sim.RunFor(61 * Units.NanosPerSecond);
        Assert.Equal(1, world.Shard.Repairs.Known); // the block that was lost from the start
    }

    [Fact]
    public unsafe void A_table_that_is_damaged_in_memory_is_logged()
    {
        using OneShard world = WithObject(out ObjectId obj);
        ObjectStore store = world.Shard!.Objects;
        store.CrcPages.TryGet(ChecksumPageOf(store, obj))[0] ^= 1;
        Scrub(world);
        _ = Assert.Single(world.LogLines, line => line.Contains("damaged in memory", StringComparison.Ordinal));
        Assert.Equal((Errno.None, OneShard.GoodCrc), world.ReadBlock(obj, 0));
    }

    private static OneShard WithObject(out ObjectId obj)
    {
        OneShard world = new(24);
        world.Start();
        world.PutPool();
        obj = new ObjectId(new ImageId(1), 0);
        world.PutDamagedObject(obj, version: 1);
        return world;
    }

    private static void Scrub(OneShard world)
    {
        world.Do(shard => Assert.True(shard.Scrubs.Request(shard.Pgs.Single())));
        world.Require(() => world.Shard!.Pgs.Single().Scrub.FinishedMillis > 0, "the pass ends");
    }

    private static unsafe uint ChecksumPageOf(ObjectStore store, ObjectId obj) =>
        store.Onodes[store.Onodes.Find(new ObjectKey(OneShard.Pg, obj))]->Crcs.Page;

    private static void Begin(OneShard world) => world.Do(shard =>
    {
        for (uint index = 0; index < Objects; index++)
        {
            shard.Objects.ApplyWrite(new ObjectChange(OneShard.Pg, new ObjectId(new ImageId(3), index), 1, 0, 1),
                new LogLocation(4096), [0]);
        }
        Assert.True(shard.Scrubs.Request(shard.Pgs.Single()));
    });
}
