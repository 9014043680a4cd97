using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Move;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Kit;
using Xunit;
using static Fastblock.Tests.Unit.Storage.Objects.PagedWorlds;

namespace Fastblock.Tests.Unit.Storage.Objects;

/// <summary>A lost place page costs the blocks that only it could find. They read as errors until they are repaired,
/// and its pages are free after a search, or after the next start.</summary>
public sealed class PlacePageDamageTests : IObjectDamageSink, IDisposable
{
    /// <summary>A block of a scattered slot that has a patch.</summary>
    private const int PatchedBlock = 0;

    private readonly ObjectWorld _world = New(1);
    private readonly List<(ObjectDamage Kind, int Block)> _reported = [];
    private readonly TablePage _places;

    public PlacePageDamageTests()
    {
        _world.Scatter(0);
        Assert.True(_world.TryWrite(Group, Obj(0), PatchedBlock, 1));
        _world.CleanEverything();
        _places = _world.OnodeOf(0).Places;
        _world.Store.DamageSink = this;
    }

    private int Address => (int)_world.Store.Blobs.Geometry.AddressOfPage(_places.Page);

    public void Dispose() => _world.Dispose();

    void IObjectDamageSink.OnDamage(PgId group, ObjectId obj, ObjectDamage damage, int block) =>
        _reported.Add((damage, block));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_read_fails_and_gives_nothing_up(bool isUnreadable)
    {
        _world.Store.CrcPages.Forget(_places.Page);
        Assert.Equal(Errno.None, _world.ReadBlock(0, 5).Result); // leaves a good copy in the scratch memory
        Damage(isUnreadable);
        _world.Store.CrcPages.Forget(_world.OnodeOf(0).Crcs.Page);
        TestRead read = _world.ReadBlock(0, 5);
        Assert.Equal((isUnreadable ? Errno.Io : Errno.BadMessage, false, true),
            (read.Result, read.KnowsPlaces, read.KnowsCrcs));
        AssertLostFrom(1);
        Heal(isUnreadable);
        _world.CheckAll();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Reaches("objects: place page lost")]
    public void A_fold_goes_on_without_it(bool isUnreadable)
    {
        Damage(isUnreadable);
        Assert.True(_world.TryWrite(Group, Obj(0), 0, 18));
        Assert.True(_world.TryWrite(Group, Obj(0), 18, 17));
        _world.CleanEverything();
        Assert.Equal([(ObjectDamage.BadPlacePage, 35)], _reported);
        AssertLostFrom(35);
        Assert.Equal(ScatteredBlocks, _world.Store.Budget.Leaked);
        _world.Store.CheckInvariants();
        long used = _world.Store.Blobs.UsedPages;
        Heal(isUnreadable);
        Restart();
        AssertLostFrom(35);
        Assert.Equal(used - ScatteredBlocks, _world.Store.Blobs.UsedPages);
        Repair();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Reaches("objects: a start gives up scattered pages")]
    public void A_start_gives_its_pages_up_durably_before_they_are_used(bool isUnreadable)
    {
        long used = _world.Store.Blobs.UsedPages;
        Damage(isUnreadable);
        _world.Crash();
        (_world.Store.DamageSink, _world.Records.Hold) = (this, true);
        Assert.True(_world.RunUntil(() => _world.Records.HasPending));
        for (int i = 0; i < 50; i++) { _world.Step(); }
        Assert.True(_world.Store.Blobs.IsIncomplete);
        _world.Records.Hold = false;
        Assert.True(_world.Run(_world.Store.Rebuild.WaitAsync()));
        _world.Settle();
        Assert.Equal([(ObjectDamage.BadPlacePage, 1)], _reported);
        Assert.Equal(used - ScatteredBlocks - 1, _world.Store.Blobs.UsedPages);
        Heal(isUnreadable);
        _world.Scatter(1);
        Restart();
        AssertLostFrom(1);
        Repair();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_removal_leaves_its_pages_to_the_next_start(bool isUnreadable)
    {
        Damage(isUnreadable);
        Assert.True(_world.TryDeleteImage(Group, Obj(0).Image));
        _world.Settle();
        Assert.Equal((ScatteredBlocks, ScatteredBlocks), (_world.Store.Budget.Leaked, _world.Store.Blobs.UsedPages));
        Restart();
        Assert.Equal(0, _world.Store.Blobs.UsedPages);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Reaches("objects: a block gets a new place")]
    public void A_repair_brings_every_block_back(bool isUnreadable)
    {
        Damage(isUnreadable);
        Repair();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Gathering_leaves_the_object_as_it_is(bool isUnreadable)
    {
        Damage(isUnreadable);
        Assert.True(_world.Run(_world.Mover.TidyAsync([_world.NumberOf(0)], MoveKind.Gather), Errno.BadMessage));
        Heal(isUnreadable);
        _world.CheckAll();
        _world.CheckAccounting();
    }

    [Theory]
    [InlineData(false, 500)]
    [InlineData(true, 3000)]
    public void Read_errors_that_pass_lose_nothing(bool isWholeDevice, int steps)
    {
        Damage(isUnreadable: true);
        _world.Device.FailAllReads = isWholeDevice;
        _world.Crash();
        for (int i = 0; i < steps; i++) { _world.Step(); }
        Assert.True(_world.Store.Blobs.IsIncomplete);
        (_world.Device.FailAllReads, _world.Device.FailReadsAt) = (false, -1);
        Assert.True(_world.Run(_world.Store.Rebuild.WaitAsync()));
        _world.CheckAll();
        _world.CheckAccounting();
    }

    /// <summary>Holes leave room in the count for the pages of a copy, which nothing names yet.</summary>
    [Fact]
    public void A_search_frees_its_pages_and_no_others()
    {
        for (int first = 0; first < ScatteredBlocks; first += 4)
        {
            Assert.True(_world.TryDiscard(Group, Obj(0), first, 2));
        }
        Assert.True(_world.Run(_world.Mover.TidyAsync(Group, Obj(0), MoveKind.Fold)));
        FlipPlaces(0);
        _world.Store.RemoveObject(Group, Obj(0));
        _world.Settle();
        Assert.Equal((ScatteredBlocks, ScatteredBlocks / 2), (Search(steps: 0), _world.Store.Blobs.UsedPages));
        Assert.Equal(Errno.None, _world.Install(1, blocks: 4, out ObjectInstall install));
        Assert.Equal(ScatteredBlocks, Search());
        Assert.True(_world.Run(install.CommitAsync()));
        Assert.Equal((0, 4 + 1), (Search(), _world.Store.Blobs.UsedPages));
        _world.Store.CheckInvariants();
    }

    /// <summary>The page is never free, and no pass sees it named. Busy objects make each pass wait.</summary>
    [Fact]
    public void A_search_spares_a_held_page_that_passes_to_another_object()
    {
        ObjectStore store = _world.Store;
        _world.Fill(1);
        Assert.Equal(Errno.None, _world.Install(2, blocks: 1, out ObjectInstall stopsFirstPass));
        Assert.True(store.TryAllocateDirect(PatchedBlock, 1, out LogLocation at));
        PageRun page = new(store.Blobs.Geometry.PageAt(at.DeviceOffset), 1);
        byte[] contents = ObjectWorld.Contents(_world.StampOf(Group, Obj(0), PatchedBlock));
        contents.CopyTo(_world.Device.Bytes[(int)at.DeviceOffset..]);
        GiveTo(3);

        store.History.Leaks.AddAtMost(1);
        Assert.Equal(1, Search(steps: 50));
        store.RemoveObject(Group, Obj(3));
        Assert.Equal(Errno.None, _world.Install(1, blocks: 1, out ObjectInstall stopsSecondPass));
        Assert.True(_world.Run(stopsFirstPass.CommitAsync()));
        Assert.Equal(1, Search(steps: 50));
        GiveTo(0);
        Assert.True(_world.Run(stopsSecondPass.CommitAsync()));
        Assert.Equal(0, Search(steps: 50));
        Assert.True(store.Held.IsAnyOwned(page), "the search has freed a page of an object");
        Assert.Equal(Errno.None, _world.ReadBlock(0, PatchedBlock).Result);

        void GiveTo(uint index)
        {
            Assert.Equal(Errno.None, store.TryReserve(Group, Obj(index), PatchedBlock, 1));
            store.ApplyWrite(new ObjectChange(Group, Obj(index), _world.NextIndex(), PatchedBlock, 1), at,
                [Crc32C.Compute(contents)]);
            Assert.True(_world.Run(_world.Mover.MoveHomeAsync([new LogRange(at, 1)], () => 100)));
            Assert.True(store.Held.IsAnyOwned(page));
        }
    }

    /// <summary>A known limit: the other table may name any of these pages, and may become readable again.</summary>
    [Fact]
    [KnownFault]
    public void Its_pages_stay_in_use_while_another_table_is_damaged()
    {
        _world.Scatter(1);
        FlipPlaces(0);
        FlipPlaces(1);
        _world.Store.RemoveObject(Group, Obj(0));
        Assert.Equal(ScatteredBlocks, Search());
        Assert.Contains((ObjectDamage.BadPlacePage, 0), _reported);
        _world.Store.RemoveObject(Group, Obj(1));
        Assert.Equal((0, 0), (Search(), _world.Store.Blobs.UsedPages));
    }

    /// <summary>The sum is right, so only the start's marks can tell.</summary>
    [Fact]
    public void Absurd_places_take_no_page_from_another_object()
    {
        const int SumAt = 60;
        _world.Fill(1);
        byte[] record = _world.Records.Durable[KeyOf(0)];
        byte[] device = _world.Device.Bytes.ToArray();
        Prng prng = new(2);
        int refused = 0;
        for (int round = 0; round < 60; round++)
        {
            device.CopyTo(_world.Device.Bytes);
            Span<byte> page = _world.Device.Bytes.Slice(Address, PlacePageFormat.Bytes);
            uint place = round % 3 == 0 ? uint.MaxValue - (uint)prng.Below(20) : (uint)prng.Below(200);
            BinaryPrimitives.WriteUInt32LittleEndian(page[(4 * prng.Below(Blocks))..], place);
            byte[] forged = [.. record];
            BinaryPrimitives.WriteUInt32LittleEndian(forged.AsSpan(SumAt),
                PlacePageFormat.Sum(new ObjectKey(Group, Obj(0)), _places.Page, page));
            _world.Records.Damage(KeyOf(0), forged);
            Restart();
            Assert.Equal(0, _world.Store.Statistics.BadPlacePages);
            refused += _world.OnodeOf(0).Places.Exists ? 0 : 1;
            _ = _world.ReadBlock(0, prng.Below(Blocks));
            _world.Store.RemoveObject(Group, Obj(0));
            _world.Settle();
            _ = _world.StartRead(Group, Obj(1), 0, Blocks);
            _world.Settle();
            Assert.Equal(Blocks + 1, _world.Store.Blobs.UsedPages);
        }
        Assert.InRange(refused, 10, 59);
    }

    /// <returns>The pages that still count as leaked.</returns>
    private long Search(int steps = 3000)
    {
        for (int i = 0; i < steps; i++)
        {
            _world.Store.History.Leaks.Look();
            _world.Step();
        }
        return _world.Store.Budget.Leaked;
    }

    private void FlipPlaces(uint index)
    {
        uint page = _world.OnodeOf(index).Places.Page;
        _world.Store.CrcPages.Forget(page);
        _world.Device.Bytes[(int)_world.Store.Blobs.Geometry.AddressOfPage(page)] ^= 1;
    }

    private void Damage(bool isUnreadable)
    {
        _world.Store.CrcPages.Forget(_places.Page);
        if (isUnreadable) { _world.Device.FailReadsAt = Address; }
        else { _world.Device.Bytes[Address + 4000] ^= 1; }
    }

    private void Heal(bool isUnreadable)
    {
        if (isUnreadable) { _world.Device.FailReadsAt = -1; }
        else { _world.Device.Bytes[Address + 4000] ^= 1; }
    }

    private void Restart()
    {
        _world.Crash();
        Assert.True(_world.Run(_world.Store.Rebuild.WaitAsync()));
        _world.Settle();
        _world.Store.CheckInvariants();
    }

    /// <summary>Requires that exactly the scattered blocks from this one on cannot be read.</summary>
    private void AssertLostFrom(int first) => Assert.Equal(
        Enumerable.Range(first, ScatteredBlocks - first),
        Enumerable.Range(0, Blocks).Where(block => _world.ReadBlock(0, block).Result is not Errno.None).ToArray());

    /// <summary>Takes the steps of an OSD that has the blocks from other replicas.</summary>
    private void Repair()
    {
        Assert.True(_world.Run(_world.Mover.TidyAsync(Group, Obj(0), MoveKind.Replace)));
        _world.Device.FailReadsAt = -1;
        PooledBuffer buffer = TestRead.Rent(_world.Reactor.Buffers, 1);
        for (int block = 0; block < Blocks; block++)
        {
            TestRead read = _world.ReadBlock(0, block);
            if (read.Result is Errno.None) { continue; }
            Assert.True(read.KnowsPlaces && read.KnowsCrcs);
            ObjectWorld.Contents(_world.StampOf(Group, Obj(0), block)).CopyTo(buffer.Span(0, Units.BlockBytes));
            BlockSource place = _world.Store.Locator.Locate(Group, Obj(0), block);
            Assert.True(
                _world.Run(_world.Store.Repair.RewriteHomeAsync(Group, Obj(0), block, place, read.Crcs[0], buffer, 0)));
        }
        buffer.Release();
        Restart();
        _world.CheckAll();
        _world.CheckAccounting();
    }
}
