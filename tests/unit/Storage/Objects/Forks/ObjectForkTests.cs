using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;
using Fastblock.Storage.Inspect;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Move;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Tests.Sim.Harness;
using Xunit;
using static Fastblock.Tests.Unit.Storage.Objects.Forks.ForkWorld;
using static Fastblock.Tests.Unit.Storage.Objects.History.HistoryWorld;

namespace Fastblock.Tests.Unit.Storage.Objects.Forks;

/// <summary>Goal: a fork changes the names of objects and nothing else, whatever runs or fails meanwhile. Method: the
/// real log, store and background work on a device that loses its power, beside a model.</summary>
public sealed class ObjectForkTests
{
    /// <summary>FASTBLOCK_SEEDS chooses more seeds.</summary>
    public static TheoryData<int> Seeds() => [.. Enumerable.Range(1,
        int.TryParse(Environment.GetEnvironmentVariable("FASTBLOCK_SEEDS"), out int n) ? n : 3)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void The_power_is_cut_at_every_write(int seed)
    {
        int n = 1;
        while (CutAt((ulong)seed, n)) { n++; }
        Assert.InRange(n, 3, 1000);
    }

    [Theory]
    [InlineData(nameof(SabotageKind.ForkBeforeHome), "Assert.Equal")]
    [InlineData(nameof(SabotageKind.ForkLeavesSheets), "Assert.Equal")]
    [InlineData(nameof(SabotageKind.ForkShiftsPlaceSum), "Assert.Null")]
    public void A_defect_is_noticed(string kind, string complaint) =>
        Defect.MustBeNoticed(Enum.Parse<SabotageKind>(kind), complaint, () => CutAt(1, 1_000_000));

    [Fact]
    public void Objects_at_home_fork_without_the_data_region()
    {
        using ForkWorld world = AtHome();
        long used = world.Store.UsedBytesOf(Parent);
        int requests = 0;
        world.Shard.Device.Fails = (kind, offset, _) =>
            kind is IoKind.Read or IoKind.Write && world.Shard.IsData(offset) && ++requests > 0;
        world.Split();
        Assert.Equal(0, requests);
        (long parent, long child) = (world.Store.UsedBytesOf(Parent), world.Store.UsedBytesOf(Child));
        Assert.Equal(used, parent + child);
        world.Restart();
        Assert.Equal((parent, child), (world.Store.UsedBytesOf(Parent), world.Store.UsedBytesOf(Child)));
        world.Snapshots.Check();
    }

    [Fact]
    public void Many_objects_are_renamed_in_short_steps()
    {
        using ForkWorld world = new(1, segments: 100);
        MarkLost(world, 4096);
        int writes = world.Shard.Device.Writes;
        ReactorTask<Errno> rename = world.NewFork().RenameAsync();
        long renamed = world.Store.Writer.Written;
        world.Shard.RunUntil(() =>
        {
            Assert.InRange(world.Store.Writer.Written - renamed, 0, ObjectFork.LookedAtOnce);
            renamed = world.Store.Writer.Written;
            return rename.IsCompleted;
        });
        Assert.Equal(Errno.None, rename.TakeResult());
        Assert.InRange(world.Shard.Device.Writes - writes, 1, 100);
        Assert.Equal(0, CountLeft(world, 4096));
    }

    [Fact]
    public void A_log_that_closes_during_the_renaming_is_sound()
    {
        const int Objects = 8192;
        using ForkWorld world = new(1, segments: 200);
        MarkLost(world, Objects);
        ReactorTask<Errno> rename = world.NewFork().RenameAsync();
        world.Shard.RunUntil(() => world.Store.HasGroup(Child));
        Assert.Equal(Errno.None, world.Shard.Run(world.Shard.Log!.CloseAsync()));
        Assert.NotEqual(Errno.None, world.Shard.Run(rename));
        world.Snapshots.Restart();
        Assert.False(world.Shard.Log!.IsDamaged);
        Assert.Equal(Errno.None, world.Shard.Run(world.NewFork().RenameAsync()));
        Assert.Equal(0, CountLeft(world, Objects));
    }

    [Fact]
    public void Each_object_has_one_name_after_every_write_to_a_full_log()
    {
        const int Objects = 1500;
        using ForkWorld world = new(2);
        MarkLost(world, Objects);
        world.Shard.OnLoaded = () =>
        {
            world.Shard.OnLoaded = null;
            world.NewFork().RenameAsync().Forget();
            world.Shard.Iterate(2000);
            Assert.InRange(CountLeft(world, Objects), 1, Objects / 2); // no cleaner runs yet
        };
        world.Snapshots.Restart();
        for (int n = 1; CountLeft(world, Objects) > 0; n++)
        {
            Assert.InRange(n, 1, 100);
            world.Shard.Device.CutAtWrite = world.Shard.Device.Writes + n;
            Assert.Equal(Errno.None, world.Shard.Run(world.NewFork().RenameAsync()));
            world.Snapshots.Restart();
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_start_between_two_histories_still_counts_and_trims_both(bool resumesEarly)
    {
        using ForkWorld world = AtHome();
        world.Record();
        Assert.True(world.Store.TryBeginBusy(KeyOf(GivenFrom(0)), out _));
        world.NewFork().RenameAsync().Forget();
        world.Shard.Iterate(200);
        world.ResumesEarly = resumesEarly;
        world.Restart();
        Assert.True(world.Store.HasGroup(Child));
        Assert.Equal(resumesEarly, world.Store.VersionOf(Parent, Obj(GivenFrom(0))) == 0);
        world.Split();
        RemoveSnapshots(world);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_read_that_has_begun_gets_the_objects_contents(bool ofSnapshot)
    {
        using ForkWorld world = AtHome();
        world.Restart();
        Assert.Equal(Errno.None, world.Shard.Run(world.Store.Rebuild.WaitAsync()));
        uint index = WithTables(world);
        world.Shard.Device.Holds = request => request.Kind is IoKind.Read;
        ReactorTask<Errno> rename = world.NewFork().RenameAsync();
        LetReadsGoAsync().Start();
        Assert.Equal(Errno.None, world.Snapshots.Read(0, index, ofSnapshot ? world.Snapshots.Live[1] : ulong.MaxValue));
        Assert.Equal(Errno.None, world.Shard.Run(rename));

        async ReactorTask LetReadsGoAsync()
        {
            await world.Shard.Reactor.Delay(20 * Units.NanosPerMilli);
            world.Shard.Device.Holds = null;
        }
    }

    [Fact]
    public unsafe void The_rebuild_gives_up_lost_tables_under_the_new_name()
    {
        using ForkWorld world = AtHome();
        ObjectKey key = KeyOf(WithTables(world));
        Onode* onode = world.Store.History.Find(key);
        foreach (uint page in (uint[])[onode->Places.Page, onode->History->Stored.Root.Page])
        {
            LogLocation at = new(world.Store.Blobs.Geometry.AddressOfPage(page));
            world.Shard.Device.Media[world.Shard.OffsetOf(at)] ^= 1;
        }
        world.Record();
        world.Shard.Settle();
        world.ResumesEarly = true;
        world.Snapshots.Restart();
        world.Snapshots.Trim();
        onode = world.Store.History.Find(key with { Group = Child.Value });
        Assert.Equal((false, false), (onode->Places.Exists, onode->History->Stored.Exists));
        Assert.Equal((0, 0), (world.Store.History.Leaks.Pages, world.Store.History.Rebuild.UnmarkedPages));
        world.Store.CheckInvariants();
    }

    [Fact]
    public void A_full_device_forks()
    {
        using ForkWorld world = new(1, objects: 8, dataKiB: 768);
        for (int i = 0; i < 2000 && world.Store.FreeBytes >= 2 * Units.BlockBytes; i++)
        {
            _ = world.Shard.TryWrite(0, (uint)i % 8, i / 8 % 20 * 2, 1);
            world.Shard.Tend();
            world.Shard.Iterate(20);
            world.Shard.Settle();
        }
        Assert.InRange(world.Store.FreeBytes, 0, 2 * Units.BlockBytes);
        _ = world.Shard.Write(0, GivenFrom(0), 1, 1);
        world.Shard.Settle();
        world.Split();
        world.Restart();
        world.Snapshots.Check();
    }

    [Fact]
    public void An_incomplete_child_gets_only_the_objects_at_home()
    {
        using ForkWorld world = AtHome();
        (uint changed, uint other) = (GivenFrom(0), GivenFrom(GivenFrom(0) + 1));
        ulong version = world.Store.VersionOf(Parent, Obj(other));
        _ = world.Shard.Write(0, changed, 0, 1);
        world.Shard.Settle();
        world.Record();
        Assert.Equal(Errno.None, world.Shard.Run(world.NewFork().RenameAsync(dropsUnhomed: true)));
        world.Restart();
        Assert.Equal((0UL, 0UL, version), (world.Store.VersionOf(Parent, Obj(changed)),
            world.Store.VersionOf(Child, Obj(changed)), world.Store.VersionOf(Child, Obj(other))));
    }

    [Fact]
    public void A_canceled_fork_renames_nothing_more()
    {
        using ForkWorld world = AtHome();
        ObjectFork fork = world.NewFork();
        ReactorTask<Errno> rename = fork.RenameAsync();
        fork.Cancel();
        Assert.Equal(Errno.Canceled, world.Shard.Run(rename));
        Assert.False(world.Store.HasGroup(Child));
    }

    [Fact]
    public void Fsck_finds_objects_that_a_finished_fork_has_left()
    {
        using ForkWorld world = AtHome();
        world.Record(isFinished: true);
        world.Shard.Settle();
        List<InspectRow> problems = ProblemsOf(world);
        Assert.All(problems, row => Assert.Contains(("what", "OutsideRange"), row.Fields));
        Assert.Equal(Enumerable.Range(0, world.Shard.Objects).Count(i => Given.Covers(Obj((uint)i))), problems.Count);
    }

    [Fact]
    public unsafe void Fsck_finds_a_bad_checksum_page_of_a_child_without_a_log()
    {
        using ForkWorld world = AtHome();
        uint page = world.Store.History.Find(KeyOf(WithTables(world)))->Crcs.Page;
        world.Shard.Device.Media[world.Shard.OffsetOf(new(world.Store.Blobs.Geometry.AddressOfPage(page)))] ^= 1;
        Assert.Equal(Errno.None, world.Shard.Log!.TryAppendRemove(Child, null, out _));
        world.Record();
        Assert.Equal(Errno.None, world.Shard.Run(world.NewFork().RenameAsync()));
        Assert.Contains(ProblemsOf(world), row => row.Fields.Contains(("cause", "checksum_page")));
    }

    /// <summary>Releases that wrote twice moved the child's block into the page that its parent's entry names.
    /// </summary>
    [Fact]
    public void Fsck_accepts_an_overwritten_payload_of_an_object_that_was_given_away()
    {
        using ForkWorld world = new(1);
        LogLocation place = world.Shard.Write(0, GivenFrom(0), 0, 1);
        Assert.NotEqual(default, place);
        world.Shard.Settle();
        world.Split();
        _ = world.Shard.Write(1, GivenFrom(0), 0, 1);
        world.Snapshots.MoveHome();
        world.Shard.Crash(onlyProcess: false);
        world.Shard.Device.Media[world.Shard.OffsetOf(place)] ^= 1;
        Assert.True(world.Shard.TryOpen());
        Assert.True(world.Shard.Log!.TryGetPayloadAt(Parent, 1, out _));
        Assert.Empty(ProblemsOf(world));
    }

    private static List<InspectRow> ProblemsOf(ForkWorld world)
    {
        world.Shard.Crash(onlyProcess: false);
        return world.Shard.Fsck().FindAll(row => row.Kind == "problem");
    }

    /// <summary>Splits while the cleaner, the tidier and the trimmer work, and with a write behind the split.</summary>
    /// <returns>False if the split has fewer than <paramref name="n"/> writes.</returns>
    private static bool CutAt(ulong seed, int n)
    {
        using ForkWorld world = new(seed) { ResumesEarly = n % 2 == 0 };
        world.Work(64);
        _ = world.Shard.Write(0, GivenFrom(0), 2, 3);
        world.Shard.Settle();
        _ = world.Shard.Write(0, GivenFrom(0), 34, 6);
        world.Snapshots.Remove(world.Snapshots.Live[1]);
        if (seed != 1) { world.Shard.Log!.CleanOnce(); }
        world.Shard.Device.CutAtWrite = world.Shard.Device.Writes + n;
        world.Split();
        bool isCut = world.Shard.Device.IsCut;
        world.Restart();
        world.Split();
        world.Snapshots.Check();
        for (int step = 0; step < 30; step++) { world.Shard.Step(); }
        RemoveSnapshots(world);
        return isCut;
    }

    private static void RemoveSnapshots(ForkWorld world)
    {
        world.CheckTrimmed();
        world.Snapshots.Check();
        world.Snapshots.Live.Clear();
        world.CheckTrimmed();
    }

    private static ForkWorld AtHome()
    {
        ForkWorld world = new(1);
        world.Work(96);
        world.Snapshots.MoveHome();
        world.Shard.Iterate(500);
        return world;
    }

    /// <summary>Returns an object of the child that has a place page, and stored rows of the second snapshot.</summary>
    private static unsafe uint WithTables(ForkWorld world)
    {
        for (uint index = GivenFrom(0); ; index = GivenFrom(index + 1))
        {
            Onode* onode = world.Store.History.Find(KeyOf(index));
            Assert.True(onode is not null);
            if (onode->Places.Exists && onode->History->Stored.Stamp >= world.Snapshots.Live[1]) { return index; }
        }
    }

    /// <summary>Makes objects that have two records each, and take no room.</summary>
    private static void MarkLost(ForkWorld world, int objects)
    {
        for (uint index = 0; index < objects; index++)
        {
            _ = world.Store.MarkHoles(Parent, Obj(index), version: 7, blocks: 3);
            if (index % 100 == 0) { Assert.Equal(Errno.None, world.Shard.Run(world.Store.Writer.FlushAsync())); }
        }
        Assert.Equal(Errno.None, world.Shard.Run(world.Store.Writer.FlushAsync()));
    }

    /// <summary>Requires that each marked object has both records under one name.</summary>
    /// <returns>Number of those that are yet to be renamed.</returns>
    private static int CountLeft(ForkWorld world, int objects)
    {
        (ObjectStore store, int left) = (world.Store, 0);
        Assert.Equal(objects, store.ObjectCount);
        for (uint index = 0; index < objects; index++)
        {
            bool isGiven = Given.Covers(Obj(index));
            PgId group = isGiven && store.VersionOf(Child, Obj(index)) != 0 ? Child : Parent;
            Assert.True(store.VersionOf(group, Obj(index)) == 7 && store.IsLost(group, Obj(index), 2));
            left += isGiven && group == Parent ? 1 : 0;
        }
        return left;
    }
}
