using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Move;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Kit;
using Xunit;
using Xunit.Sdk;
using static Fastblock.Tests.Unit.Storage.Objects.History.HistoryWorld;

namespace Fastblock.Tests.Unit.Storage.Objects.History;

/// <summary>Histories at their limits: very long, on a full device, damaged, and copied from another replica.</summary>
public sealed class HistoryTests
{
    private const int Blocks = 64;

    [Fact]
    public void A_removal_among_4000_sheets_writes_only_its_own_and_the_root()
    {
        using HistoryWorld world = New(1, dataBytes: 48 * 1024 * 1024, sheetRows: 1);
        for (int i = 0; i < 1000; i++)
        {
            _ = world.Take();
            _ = world.Shard.Write(0, 0, i * 3 % 60, 4);
            if (i % 50 == 49) { world.MoveHome(); }
        }
        world.Restart();
        world.Trim();
        Assert.InRange(world.Store.History.Of(KeyOf(0)).Stored.Pages, 7900u, 8030u);
        long before = world.Store.Statistics.HistoryPagesWritten;
        world.Remove(world.Live[500]);
        world.Trim();
        Assert.Equal(8 + 26, world.Store.Statistics.HistoryPagesWritten - before); // sheets and root
        foreach (int at in new[] { 0, 499, 500, 998 }) { Assert.Equal(Errno.None, world.Read(0, 0, world.Live[at])); }
        world.Live.Clear();
        world.CheckTrimmed();
    }

    [Fact]
    public void Pending_overwrites_that_keep_nothing_do_not_overbook_the_store()
    {
        using HistoryWorld world = New(2, dataBytes: 1280 * 1024);
        _ = world.Shard.Write(0, 0, 0, 8);
        ulong stamp = world.Take();
        _ = world.Shard.Write(0, 0, 0, 8);
        world.MoveHome();
        long free = world.Store.Budget.Free;
        for (int i = 0; i < 99; i++) { Assert.Equal(Errno.None, world.Store.TryReserve(default, Obj(0), 0, 8, stamp)); }
        Assert.False(world.Store.IsOverbooked);
        for (int i = 0; i < 99; i++) { world.Store.Release(default, Obj(0)); }
        Assert.Equal(free, world.Store.Budget.Free);
    }

    [Fact]
    public void A_discard_takes_no_more_than_it_was_promised_before_a_fold()
    {
        using HistoryWorld world = New(4, sheetRows: 100);
        ulong stamp = world.Take();
        for (int first = 16; first < Blocks; first += 4) { _ = world.Shard.Write(0, 0, first, 4); }
        world.Shard.Settle();
        Assert.Equal(Blocks - 16, world.Store.History.Of(KeyOf(0)).Count);
        int promised = world.Store.History.Keeper.PagesOfDiscard(KeyOf(0), stamp, 9, 3, out int credit);
        world.MoveHome();
        Assert.Equal(0, world.Store.History.Of(KeyOf(0)).Count);
        long kept = world.Store.Budget.Kept;
        world.Shard.Discard(0, 0, 9, 3);
        world.Shard.Settle();
        Assert.Equal((4, 4), (promised + credit, world.Store.Budget.Kept - kept));
    }

    [Fact]
    public void A_discard_is_promised_the_blocks_of_a_pending_write()
    {
        using HistoryWorld world = New(5, sheetRows: 100);
        _ = world.Shard.Write(0, 0, 8, 4);
        ulong stamp = world.Take();
        Assert.True(world.Store.HasPendingWrites(default, Obj(0)));
        int promised = world.Store.History.Keeper.PagesOfDiscard(KeyOf(0), stamp, 9, 3, out int credit);
        long kept = world.Store.Budget.Kept;
        world.Shard.Discard(0, 0, 9, 3);
        world.Shard.Settle();
        Assert.Equal((4, 4), (promised + credit, world.Store.Budget.Kept - kept));
    }

    /// <summary>Other writes may have taken that space meanwhile.</summary>
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void A_move_does_not_take_back_the_slots_that_a_discard_has_freed(bool isDuringMove, bool isHome)
    {
        Run();
        _ = Defect.MustBeNoticed(SabotageKind.EmptiedSlotsRecounted, "InRange", Run);

        void Run()
        {
            using HistoryWorld world = New(3, dataBytes: 4096 * 1024);
            for (int block = 0; block < Blocks; block += 8) { _ = world.Shard.Write(0, 0, block, 8); }
            if (isHome) { world.MoveHome(); }
            _ = world.Take();
            _ = world.Shard.Write(0, 0, 0, 1);
            world.Shard.Settle();
            long least = world.Store.Budget.Free - 8; // tables
            world.Shard.Discard(0, 0, 16, Blocks - 16);
            world.Shard.Iterate(200);
            if (!isDuringMove)
            {
                world.Shard.Settle();
                world.Store.Reserve(default, Obj(0), 0, 1);
            }
            ReactorTask<Errno> move = world.Shard.Mover!.MoveHomeAsync(default(PgId));
            world.Shard.CommitAll();
            world.Shard.RunUntil(() =>
            {
                Assert.InRange(world.Store.Budget.Free, least, long.MaxValue);
                return move.IsCompleted;
            });
            Assert.Equal(Errno.None, move.TakeResult());
            if (!isDuringMove) { world.Store.Release(default, Obj(0)); }
            world.Check();
            world.Live.Clear();
            world.CheckTrimmed();
        }
    }

    [Fact]
    public void A_removal_works_with_only_the_reserve_free()
    {
        using HistoryWorld world = New(2, dataBytes: 1280 * 1024);
        for (int i = 0; world.Store.Budget.Free > 2; i++)
        {
            Assert.True(i < 1000);
            if (i % 40 == 0) { _ = world.Take(); }
            _ = world.Shard.TryWrite(0, 0, i % 32, 1);
            world.MoveHome();
        }
        ulong stamp = world.Take();
        Assert.Equal(Errno.NoSpace, world.Store.TryReserve(new PgId(0), Obj(0), 0, 4, stamp));
        world.Remove(world.Live[2]);
        world.CheckTrimmed();
        Assert.InRange(world.Store.Budget.Free, 32, 40);
        world.Check();
    }

    [Fact]
    public void Keeping_copies_nothing_and_a_discard_counts_nothing_twice()
    {
        using HistoryWorld world = New(3);
        (long taken, long moved) = (world.Store.Budget.Taken, world.Store.Statistics.BlocksMoved);
        _ = world.Take();
        _ = world.Shard.Write(0, 0, 5, 1);
        world.MoveHome();
        Assert.Equal(0, world.Store.Statistics.HistoryPagesWritten);
        world.Shard.Discard(0, 0, 0, Blocks);
        world.Shard.Settle();
        Assert.Equal(taken + 4, world.Store.Budget.Taken); // a root and three sheets
        world.MoveHome();
        Assert.Equal((Blocks + 4, moved), (world.Store.Budget.Taken, world.Store.Statistics.BlocksMoved));
        world.Check();
    }

    /// <summary>The cleaner frees the entries of more objects than one batch takes. The last write is replaced
    /// meanwhile, by a change that would not keep its block.</summary>
    [Theory]
    [InlineData(true, nameof(SabotageKind.None))]
    [InlineData(false, nameof(SabotageKind.None))]
    [InlineData(true, nameof(SabotageKind.EntryOfPendingRowDropped))]
    public void A_row_is_stored_before_its_entry_may_go(bool isDiscarded, string defect)
    {
        using HistoryWorld world = New(6);
        (LoggedObjectWorld shard, PgId group, ulong snapshot) = (world.Shard, new PgId(0), world.Take());
        world.Store.Budget.KeptFree = world.Store.Budget.Free; // every move folds
        List<LogRange> ranges = [];
        for (uint index = 1; index <= 4; index++)
        {
            _ = shard.Write(0, index, 0, 1);
            shard.Settle();
            ranges.Add(new LogRange(new LogLocation(world.Store.Locator.Locate(group, Obj(index), 0).Address), 1));
        }
        ulong written = shard[0].Applied;
        shard.NewestSnapshot = isDiscarded ? snapshot : 0;
        if (isDiscarded) { shard.Discard(0, 4, 0, 1); } else { _ = shard.Write(0, 4, 0, 1); }
        _ = shard.Run(shard.Log!.WaitDurableAsync(shard.Log.LastSequence));
        ReactorTask<Errno> move = shard.Mover!.MoveHomeAsync(ranges);
        shard.CommitAll();
        Sabotage.Use(Enum.Parse<SabotageKind>(defect));
        try { Assert.Equal(Errno.None, shard.Run(move)); }
        finally { Sabotage.Use(SabotageKind.None); }
        Assert.Equal(defect == nameof(SabotageKind.None), world.Store.HomeVersionOf(group, Obj(4)) >= written);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Reaches("history: stored rows given up")]
    [KnownFault]
    public void A_lost_root_costs_only_the_older_snapshots_of_its_object(bool isFoundAtStart)
    {
        using HistoryWorld world = New(4);
        ulong older = Overwrite(world);
        Damage(world, world.Store.History.Of(KeyOf(0)).Stored.Root.Page);
        Assert.Equal(Errno.BadMessage, world.Read(0, 0, older));
        if (isFoundAtStart) { world.Restart(); }
        ulong newer = Overwrite(world);
        world.Shard.Crash(onlyProcess: false);
        _ = Assert.Single(world.Shard.Fsck(), row => row.Kind == "problem");
        Assert.True(world.Shard.TryOpen());
        Assert.Equal((Errno.BadMessage, Errno.None), (world.Read(0, 0, older), world.Read(0, 0, newer)));
        world.Remove(older);
        world.CheckTrimmed();
        world.Check();
        Assert.Equal(0UL, world.Store.History.Of(KeyOf(0)).LostUpTo);
    }

    /// <summary>Clients work meanwhile, and for a while a copy has a page that nothing names.</summary>
    [Fact]
    public void The_pages_of_a_lost_root_are_freed_without_a_restart()
    {
        for (ulong seed = 20; seed < 30; seed++)
        {
            using HistoryWorld world = New(seed);
            ulong snapshot = Overwrite(world);
            Damage(world, world.Store.History.Of(KeyOf(0)).Stored.Root.Page);
            HistoryInstall copy = new(world.Store, new HistoryList(world.Store, new PgId(0), Obj(1)));
            PooledBuffer block = TestRead.Rent(world.Shard.Reactor.Buffers, 1);
            HistoryRow row = new(snapshot, HistoryRow.Home, 0, 0);
            Assert.Equal(Errno.None, world.Shard.Run(copy.WriteAsync([row], 0, 1, block)));
            block.Release();
            world.Remove(snapshot);
            world.Trim();
            WorkWhile(world, () => world.Store.History.Leaks.IsRoomComing);
            Assert.True(world.Store.Budget.Leaked > 0, "a page in use was freed");
            copy.Dispose();
            world.Shard.Iterate(20_000);
            WorkWhile(world, () => world.Store.Budget.Leaked > 0);
            world.Check();
            world.Restart();
            world.Check();
        }

        static void WorkWhile(HistoryWorld world, Func<bool> goesOn)
        {
            for (int step = 0; goesOn(); step++)
            {
                Assert.True(step < 5000);
                world.Shard.Tend();
                world.Step();
            }
        }
    }

    /// <summary>The count of a lost place page is rough, so it protects no page of the clients.</summary>
    [Fact]
    public void Searches_beside_clients_find_nothing_in_a_sound_store()
    {
        const int Rough = 64;
        int searches = 0;
        for (ulong seed = 30; seed < 40; seed++)
        {
            using HistoryWorld world = New(seed);
            for (int step = 0; step < 500; step++)
            {
                searches += world.Store.Budget.Leaked == 0 ? 1 : 0;
                if (world.Store.Budget.Leaked == 0) { world.Store.History.Leaks.AddAtMost(Rough); }
                world.Shard.Tend();
                world.Step();
                Assert.Equal(0, world.Store.History.Leaks.Pages);
            }
            world.Check();
        }
        Assert.InRange(searches, 100, int.MaxValue);
    }

    [Fact]
    public void A_search_that_does_not_count_is_noticed() => Defect.MustBeNoticed(
        SabotageKind.LeaksNotCounted, "was freed", The_pages_of_a_lost_root_are_freed_without_a_restart);

    [Fact]
    public void Fsck_finds_a_bad_block_that_only_a_snapshot_has()
    {
        using HistoryWorld world = New(5);
        ulong snapshot = Overwrite(world);
        Assert.Equal(Errno.None, world.Shard.Run(world.Shard.Mover!.TidyAsync(new PgId(0), Obj(0), MoveKind.Fold)));
        Damage(world, List(world).Rows.Find(row => row.Block == 7).Page);
        Assert.Equal(Errno.BadMessage, world.Read(0, 0, snapshot));
        world.Shard.Check();
        world.Shard.Crash(onlyProcess: true);
        Assert.Contains(world.Shard.Fsck(), row => row.ToString().Contains("BadHistory", StringComparison.Ordinal));
    }

    [Fact]
    [Reaches("history: taken from another replica")]
    public void A_history_that_is_ahead_survives_every_power_cut_and_the_entries_that_follow()
    {
        int n = 1;
        while (InstallAhead(n)) { n++; }
        Assert.True(n > 10);
    }

    [Fact]
    public void A_copied_history_is_durable_although_its_object_has_never_moved_home()
    {
        using HistoryWorld leader = New(7, isFilled: false), follower = New(9, isFilled: false);
        foreach (HistoryWorld world in new[] { leader, follower })
        {
            world.Shard.Discard(0, 0, 0, 1); // in a PG, the first entry is never a write
            _ = world.Shard.Write(0, 0, 0, 1);
            _ = world.Take();
            _ = world.Shard.Write(0, 0, 0, 1);
            world.Shard.Settle();
        }
        Copy(leader, follower);
        follower.Restart();
        Assert.True(follower.Store.History.Of(KeyOf(0)).Stored.Exists);
        follower.Check();
    }

    [Fact]
    public void A_snapshot_keeps_a_lost_block_lost_through_an_early_record_and_a_crash()
    {
        using HistoryWorld world = New(10);
        world.Shard.Discard(0, 0, 3, 1);
        world.MoveHome();
        Assert.Equal(1, world.Store.MarkHoles(new PgId(0), Obj(0), world.Shard[0].Applied, Blocks));
        ulong snapshot = world.Take();
        _ = world.Shard.Write(0, 0, 3, 1);
        world.Shard.Settle();
        world.Store.Writer.MarkDirty(world.Store.Onodes.Find(KeyOf(0)));
        Assert.Equal(Errno.None, world.Shard.Run(world.Store.Writer.FlushAsync()));
        for (int life = 0; life < 2; life++)
        {
            world.Restart();
            Assert.Equal(Errno.BadMessage, world.Read(0, 0, snapshot));
            Assert.False(world.Store.IsLost(new PgId(0), Obj(0), 3));
            world.MoveHome();
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Marks_and_rows_share_one_record_of_the_log(bool hasRows)
    {
        const uint Objects = 30;
        using HistoryWorld world = New(13, dataBytes: 8 << 20);
        if (hasRows) { _ = world.Take(); }
        for (uint index = 0; index < Objects; index++) { _ = world.Shard.Write(0, index, 0, 1); }
        world.MoveHome();
        long before = world.Shard.Log!.Statistics.KvRecords;
        for (uint index = 0; index < Objects; index++)
        {
            _ = world.Store.MarkHoles(new PgId(0), Obj(index), world.Shard[0].Applied, Blocks);
        }
        Assert.Equal(Errno.None, world.Shard.Run(world.Store.Writer.FlushAsync()));
        Assert.Equal(hasRows, world.Shard.Log.Statistics.KvRecords - before == 1);
    }

    [Fact]
    public void A_list_of_changes_that_goes_on_is_never_empty()
    {
        using HistoryWorld world = New(11);
        for (uint index = 1; index < 4; index++) { _ = world.Shard.Write(0, index, 0, 1); }
        ulong snapshot = world.Take();
        _ = world.Shard.Write(0, 3, 0, 1);
        world.Shard.Settle();
        uint[] page = new uint[2];
        Assert.Equal(
            1, world.Store.Images.ListStored(new PgId(0), Obj(0), page, out uint next, snapshot, onlyChanged: true));
        Assert.Equal(
            1, world.Store.Images.ListStored(new PgId(0), Obj(next), page, out next, snapshot, onlyChanged: true));
        Assert.Equal((3u, 0u), (page[0], next));
    }

    [Fact]
    public void Keeping_again_under_a_history_that_is_ahead_is_noticed()
    {
        Sabotage.Use(SabotageKind.ReplayKeepsAgain);
        try { _ = Assert.ThrowsAny<XunitException>(() => InstallAhead(1_000_000)); }
        finally { Sabotage.Use(SabotageKind.None); }
    }

    [Fact]
    public void A_removal_waits_for_a_copy_of_the_history_and_does_not_void_it()
    {
        using HistoryWorld leader = New(7), follower = New(9);
        foreach (HistoryWorld world in new[] { leader, follower, leader, follower }) { _ = Overwrite(world); }
        Copy(leader, follower, beforeCommit: () =>
        {
            follower.Remove(follower.Live[0]);
            follower.Shard.Iterate(1000);
        });
        follower.CheckTrimmed();
        follower.Check();
    }

    [Fact]
    public void A_trim_leaves_most_turns_of_the_loop_to_clients()
    {
        const int Objects = 40;
        using HistoryWorld world = new(new LoggedObjectWorld(12, segments: 24, dataBytes: 8 << 20, groups: 1)
        {
            Objects = Objects,
            IsBusy = true,
        }.Begin());
        ulong snapshot = world.Take();
        for (uint index = 0; index < Objects; index++) { _ = world.Shard.Write(0, index, 0, 1); }
        world.MoveHome();
        world.Remove(snapshot);
        int turns = 0;
        for (; world.Store.History.Count > 0 && turns < 10_000; turns++) { world.Shard.Iterate(1); }
        Assert.True(turns is > 8 * Objects and < 10_000, $"the trim has had {turns} turns");
    }

    [Fact]
    public void A_trim_without_rest_is_noticed() => Defect.MustBeNoticed(SabotageKind.TrimWithoutRest,
        "turns", A_trim_leaves_most_turns_of_the_loop_to_clients);

    /// <summary>Two replicas have the same log. One takes the other's history before it has applied the last entries.
    /// </summary>
    /// <returns>False if that takes fewer than <paramref name="cutAt"/> writes.</returns>
    private static bool InstallAhead(int cutAt)
    {
        using HistoryWorld leader = New(7), follower = New(9);
        foreach (HistoryWorld world in new[] { leader, follower })
        {
            for (int i = 0; i < 4; i++)
            {
                _ = world.Take();
                _ = world.Shard.Write(0, 0, i * 4, 6);
                _ = world.Shard.Run(world.Shard.Log!.WaitDurableAsync(world.Shard.Log.LastSequence));
                if (i == 0 || world == leader) { world.MoveHome(); }
            }
        }
        LoggedObjectWorld shard = follower.Shard;
        shard.Device.CutAtWrite = shard.Device.Writes + cutAt;
        Copy(leader, follower);
        bool isCut = shard.Device.IsCut;
        follower.Restart();
        Assert.True(isCut || follower.Store.History.Of(KeyOf(0)).Stamp == follower.Live[^1]);
        follower.CheckTrimmed();
        follower.Check();
        return isCut;
    }

    private static void Copy(HistoryWorld from, HistoryWorld to, Action? beforeCommit = null)
    {
        List<HistoryRow> rows = List(from).Rows.ConvertAll(row => row with { Page = HistoryRow.Home });
        HistoryInstall install = new(to.Store, List(to));
        PooledBuffer buffer = TestRead.Rent(to.Shard.Reactor.Buffers, 1);
        for (int i = 0; i < rows.Count && !to.Shard.Device.IsCut; i++)
        {
            Assert.Equal(Errno.None, from.Shard.Run(new AwaitedRead(from.Store).RunAsync(
                new PgId(0), Obj(0), rows[i].Block, 1, buffer, snapshot: rows[i].Stamp)));
            Assert.Equal(Errno.None, to.Shard.Run(install.WriteAsync(rows, i, 1, buffer)));
        }
        buffer.Release();
        beforeCommit?.Invoke();
        uint number = 0;
        to.Shard.RunUntil(() => to.Store.TryBeginBusy(KeyOf(0), out number));
        if (!to.Shard.Device.IsCut) { Assert.Equal(Errno.None, to.Shard.Run(install.CommitAsync(number, rows, 0))); }
        if (to.Shard.Device.IsCut) { return; }
        install.Dispose();
        to.Store.EndBusy(number);
    }

    private static HistoryList List(HistoryWorld world)
    {
        HistoryList list = new(world.Store, new PgId(0), Obj(0));
        Assert.Equal(Errno.None, world.Shard.Run(list.ReadAsync()));
        return list;
    }

    private static HistoryWorld New(
        ulong seed, int dataBytes = 4 * 1024 * 1024, int sheetRows = 20, bool isFilled = true)
    {
        HistoryWorld world = new(new LoggedObjectWorld(seed, segments: 24, dataBytes: dataBytes, groups: 1)
        {
            BlocksPerObject = Blocks,
            Objects = 1,
            SheetRows = sheetRows,
        }.Begin());
        if (isFilled) { Fill(world); }
        return world;
    }

    private static void Fill(HistoryWorld world)
    {
        for (int first = 0; first < Blocks; first += 4) { _ = world.Shard.Write(0, 0, first, 4); }
        world.MoveHome();
    }

    private static ulong Overwrite(HistoryWorld world)
    {
        ulong snapshot = world.Take();
        Fill(world);
        return snapshot;
    }

    private static void Damage(HistoryWorld world, uint page)
    {
        LogLocation at = new(world.Store.Blobs.Geometry.AddressOfPage(page));
        world.Shard.Device.Media[world.Shard.OffsetOf(at) + 100] ^= 1;
    }
}
