using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;
using Fastblock.Storage.Log;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Places;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Objects;

/// <summary>Pages that entries and patches have borrowed come back when they are needed, and an overwrite needs
/// none.</summary>
public sealed class BorrowedPageTests
{
    private const int Blocks = 64;

    private static readonly PgId Group = new(0);

    [Theory]
    [InlineData(95)]
    [InlineData(100)]
    [Reaches("objects: a block overwrites its own page")]
    public void Overwrites_never_fail_in_a_full_store(int percent)
    {
        using LoggedObjectWorld world = NewWorld(segments: 16, dataBytes: 1536 * 1024, objects: 6);
        PageBudget budget = world.Store!.Budget;
        int filled = 0;
        for (long left = budget.Free * (100 - percent) / 100; budget.Free > left; filled += 2)
        {
            _ = world.Write(0, (uint)(filled / Blocks), filled % Blocks, 1);
            _ = world.Write(0, (uint)(filled / Blocks), (filled % Blocks) + 1, 1);
        }
        long refused = world.Refused;
        for (int i = 0; i < 1000; i++)
        {
            int at = world.Prng.Below(filled);
            int blocks = 1 + world.Prng.Below(int.Min(5, int.Min(filled - at, Blocks - (at % Blocks))));
            _ = world.Write(0, (uint)(at / Blocks), at % Blocks, blocks);
            Assert.False(world.Store.IsOverbooked);
        }
        Assert.Equal(refused, world.Refused);
        Assert.True(percent < 100 || world.Store.TryReserve(Group, Obj(9), 0, 1) is Errno.NoSpace);
        world.Settle();
        world.Check();
        RestartAndCheck(world);
    }

    [Fact]
    public void Entries_of_the_newest_segment_give_their_pages_back()
    {
        using LoggedObjectWorld world = NewWorld();
        _ = world.Write(0, 0, 0, 3);
        world.Settle();
        Assert.Equal((3, false), (world.Store!.Held.Count, world.Log!.CanClean));
        MakeRoomShort(world);
        world.RunUntil(() => world.Store.Held.Count == 0);
        RestartAndCheck(world);
    }

    [Fact]
    [Reaches("log: payload taken into the log")]
    [Reaches("objects: a new slot waits for borrowed pages")]
    public void A_replica_that_releases_no_entry_gets_the_room_for_its_state()
    {
        using LoggedObjectWorld world = NewWorld(segments: 64, dataBytes: 2048 * 1024);
        world.StuckGroup = 0;
        for (int i = 0; i < 100; i++) { Assert.NotEqual(default, world.Write(0, 0, 2 * (i % 4), 2)); }
        world.Settle();
        PooledBuffer buffer = TestRead.Rent(world.Reactor.Buffers, Blocks);
        buffer.Span(0, Blocks * Units.BlockBytes).Clear();
        (uint[] blocks, uint[] crcs) = (new uint[Blocks], new uint[Blocks]);
        for (uint block = 0; block < Blocks; block++) { blocks[block] = block; }
        Array.Fill(crcs, world.Store!.ZeroBlockCrc);
        for (uint index = 10; index < 16; index++)
        {
            Assert.Equal(Errno.None, world.Store.BeginInstall(Group, Obj(index), 500, 500, out ObjectInstall? install));
            Errno status = Errno.Again;
            world.RunUntil(() => (status = world.Run(install!.WriteAsync(blocks, buffer, crcs))) is not Errno.Again);
            Assert.Equal((Errno.None, Errno.None), (status, world.Run(install!.CommitAsync())));
        }
        buffer.Release();
        RestartAndCheck(world);
        AssertEntriesRead(world, 100);
    }

    [Fact]
    [Reaches("log: payload taken into the log")]
    public void A_power_cut_while_the_log_takes_payloads_in_loses_nothing()
    {
        HashSet<long> held = [];
        for (int n = 1; ; n++)
        {
            using LoggedObjectWorld world = WithStuckEntries();
            world.Device.CutAtWrite = world.Device.Writes + n;
            MakeRoomShort(world);
            world.RunUntil(() => world.Store!.Blobs.UsedPages < 10 && world.Log!.OldestSegment > 0);
            bool isCut = world.Device.IsCut;
            RestartAndCheck(world);
            AssertEntriesRead(world, 6);
            _ = held.Add(world.Store!.Held.Count);
            if (isCut) { continue; }
            Assert.Superset(new HashSet<long> { 0, 12 }, held);
            return;
        }
    }

    /// <summary>The overlay still shows the old pages. No later pass would know of them.</summary>
    [Fact]
    public void Blocks_leave_the_old_places_of_their_entries_although_the_first_move_fails()
    {
        using LoggedObjectWorld world = WithStuckEntries();
        PooledBuffer buffer = TestRead.Rent(world.Reactor.Buffers, 1);
        TestRead read = new();
        read.Prepare(Group, Obj(0), 0, 1, buffer);
        world.Device.Holds = request => request is ReadPart;
        world.Store!.Read(read);
        ReactorTask<Errno> other = world.Mover!.MoveHomeAsync(new PgId(9)); // waits for the read
        MakeRoomShort(world);
        world.RunUntil(() => world.Log!.CountPlacedBytes() == 0);
        world.Iterate(100);
        Assert.Equal(4, world.Store.OverlayBlocks);
        world.Device.Holds = null;
        Assert.Equal(Errno.None, world.Run(other));
        world.RunUntil(() => world.Log!.OldestSegment > 0);
        Assert.Equal(0, world.Store.OverlayBlocks);
        buffer.Release();
    }

    [Fact]
    public void The_cleaner_rests_while_entries_can_neither_go_nor_give_their_pages_back()
    {
        using LoggedObjectWorld world = WithStuckEntries();
        RestartAndCheck(world);
        world.Device.Fails = (kind, offset, _) => kind is IoKind.Read && world.IsData(offset);
        for (int report = 0; report < 200; report++)
        {
            MakeRoomShort(world);
            world.Iterate(50);
            world.Sleep(100 * Units.NanosPerMilli);
        }
        Assert.Equal(12, world.Store!.Held.Count);
        Assert.InRange(world.Log!.Statistics.SegmentsFreed, 2, 15);
        (world.StuckGroup, world.Device.Fails) = (-1, null);
        world.Sleep(10 * Units.NanosPerSecond);
        world.Iterate(1);
        world.Tend();
        world.RunUntil(() => world.Store.Held.Count == 0);
        RestartAndCheck(world);
    }

    /// <summary>Each entry takes a little more than half of a segment. The clock advances by one second.</summary>
    [Fact]
    public void The_cleaner_rests_while_it_can_only_copy_large_entries()
    {
        using LoggedObjectWorld world = NewWorld(segments: 16);
        world.StuckGroup = 0;
        MakeRoomShort(world);
        for (int i = 0; i < 10; i++)
        {
            _ = world.TryWrite(0, 0, 0, world.Log!.SegmentBytes / 2 / Units.BlockBytes);
            world.Iterate(20);
        }
        world.Iterate(20_000);
        Assert.InRange(world.Log!.Statistics.SegmentsFreed, 16, 50);
        RestartAndCheck(world);
    }

    [Fact]
    public void An_installation_does_not_overbook_the_store_with_its_tables()
    {
        using ObjectWorld world = PagedWorlds.New(1, units: 24);
        ObjectInstall install;
        for (uint index = 0; world.Install(index, 4, out install) is Errno.None; index++)
        {
            Assert.True(world.Run(install.CommitAsync()));
            Assert.False(world.Store.IsOverbooked);
        }
        install.Abort();
        Assert.Equal(4, world.Store.Budget.Free);
    }

    [Fact]
    public void A_record_that_drops_very_many_entries_frees_their_pages_in_steps()
    {
        using ObjectWorld world = PagedWorlds.New(1, units: 1500);
        LogLocation[] places = new LogLocation[GoneEntries.AtOnce + 100];
        for (int i = 0; i < places.Length; i++) { Assert.True(world.Store.TryAllocateDirect(0, 1, out places[i])); }
        foreach (LogLocation place in places) { ((IDirectPayloads)world.Store).OnEntryGone(place, 1, 0); }
        Assert.Equal((100, 0), (world.Store.Held.Count, world.Store.CountLoggedBytes()));
        Assert.True(world.RunUntil(() => world.Store.Blobs.UsedPages == 0));
    }

    private static ObjectId Obj(uint index) => new(new ImageId(1), index);

    private static LoggedObjectWorld NewWorld(int segments = 32, int dataBytes = 1024 * 1024, int objects = 1) =>
        new LoggedObjectWorld(1, segments, dataBytes, groups: 1)
        {
            BlocksPerObject = Blocks,
            Objects = objects,
        }.Begin();

    /// <summary>Makes a log whose six entries stay, and hold twelve pages for four blocks.</summary>
    private static LoggedObjectWorld WithStuckEntries()
    {
        LoggedObjectWorld world = NewWorld();
        world.StuckGroup = 0;
        for (int i = 0; i < 6; i++) { _ = world.Write(0, 0, 2 * (i % 2), 2); }
        world.Settle();
        return world;
    }

    private static void MakeRoomShort(LoggedObjectWorld world)
    {
        world.Store!.Budget.KeptFree = world.Store.Budget.Free;
        world.Tend();
    }

    private static void RestartAndCheck(LoggedObjectWorld world)
    {
        world.Crash(onlyProcess: false);
        Assert.True(world.TryOpen());
        world.Check();
    }

    private static void AssertEntriesRead(LoggedObjectWorld world, ulong count)
    {
        LogEntryBuffer entry = new();
        for (ulong index = 1; index <= count; index++)
        {
            Assert.Equal(Errno.None, world.Run(world.Log!.ReadAsync(Group, index, withPayload: true, entry)));
            Assert.Equal(world[0][index].Crcs, entry.Crcs.ToArray());
            entry.Clear();
        }
    }
}
