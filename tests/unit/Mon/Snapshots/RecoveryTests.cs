using System;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Snapshots;

/// <summary>Goal: after a recovery each live snapshot has a record, and none is the base of a diff.</summary>
public sealed class RecoveryTests : SnapFixture
{
    [Fact]
    public void Snapshots_from_before_the_loss_of_a_pg_are_marked()
    {
        _ = Take("old");
        Pass(5000);
        _ = Mon.Tick();
        Ok(Mon.Do(new() { OsdNew = MonFixture.NewOsd(3, "h3") }));
        Ok(Mon.Do(new() { OsdBoot = MonFixture.BootOf(3) }));
        for (uint osd = 0; osd < 3; osd++)
        {
            Assert.False(List().Snapshots[0].UnsafeBase);
            Ok(Mon.Do(new() { OsdRemove = new() { Id = osd, Force = true, AllowDataLoss = true } }));
        }
        _ = Take("new");
        Assert.Equal([true, false], List().Snapshots.Select(one => one.UnsafeBase));
    }

    [Fact]
    public void So_are_those_from_before_a_pg_went_on_from_one_replica()
    {
        _ = Take("old");
        for (int i = 0; i < 2; i++)
        {
            Pass(Minute);
            OsdHeartbeatRequest alone =
                Mon.HeartbeatOf(2, pg => new(Mon.StatOf(pg, 2)) { Whole = true, Role = PgRole.Candidate });
            Ok(Mon.Do(new() { OsdHeartbeat = alone }));
            _ = Mon.Tick();
        }
        Pass(Minute);
        Ok(Mon.Do(new() { OsdRemove = new() { Id = 0, Force = true, AllowDataLoss = true } }));
        Ok(Mon.Do(new() { OsdRemove = new() { Id = 1, Force = true, AllowDataLoss = true } }));
        Assert.False(List().Snapshots[0].UnsafeBase);
        Ok(Mon.Do(new() { PgRecover = new() { Pg = Mon.Map.Pgs.First().Id.Value, From = 2 } }));
        Assert.True(List().Snapshots[0].UnsafeBase);
    }

    [Theory]
    [InlineData(true, "kept new")]
    [InlineData(false, "kept recovered-")]
    public void The_copy_of_an_osd_says_which_snapshots_live(bool hasRecords, string names)
    {
        RecoveryTests cluster = new();
        foreach (RecoveryTests both in (RecoveryTests[])[this, cluster])
        {
            _ = both.Take("kept");
            _ = both.Take("gone");
        }
        Ok(cluster.Remove("gone"));
        _ = cluster.Take("new");
        cluster.AllowLocks(Day);
        Ok(cluster.Lock("new", Day));
        Ok(cluster.Own(A));
        _ = cluster.Begin(Create("half", A));

        MonMapCopy copy = cluster.Copy(hasRecords);
        Assert.Equal(!hasRecords, copy.Losses().Any(loss => loss.Contains("locks", StringComparison.Ordinal)));
        Recover(copy);
        Assert.StartsWith(names, NamesOf(), StringComparison.Ordinal);
        Assert.Equal([(true, false), (true, hasRecords)], List().Snapshots.Select(one => (one.UnsafeBase, one.Locked)));
        Assert.False(Of(A).IsInRound);
        _ = Begin(Create("s", B));
        Assert.True(Of(B).LeadersHold);
    }

    [Fact]
    public void A_restored_store_removes_nothing_until_most_osds_have_come()
    {
        _ = Take("s", B);
        Ok(Trash(TrashChange.Move, grace: 1));
        MonChanges changes = new(Mon.Store);
        changes.Put(StoreKeys.Restored, [1]);
        Mon.Apply(changes);
        Mon.Facts.Reset(Mon.Now);
        Pass(100);
        Report(0);
        _ = Mon.Tick();
        Expire();
        Assert.NotNull(Image(A).Trash);
        Refused(Remove("s", B, force: true), ControlStatus.StatusWrongState, "may lack locks");
        Refused(RemoveImage("c"), ControlStatus.StatusWrongState, "may lack locks");
        Report(1);
        _ = Mon.Tick();
        Ok(Remove("s", B, force: true));
    }

    [Fact]
    public void The_preview_names_only_a_few_images_with_other_snapshots()
    {
        ulong[] images = [.. Enumerable.Range(0, 30).Select(i => Ok(Mon.CreateImage($"i{i}")).ImageCreateResult.Id)];
        MonMapCopy copy = Copy(hasRecords: true);
        _ = Take(Create("s", images));
        Assert.Equal(["snapshots of 30 images in all"], copy.Compare(Mon.Map).Gone.Skip(10));
    }

    [Fact]
    public void Ids_that_make_no_sense_are_not_read()
    {
        ImageRecord good = new(ImageRecord.Parser.ParseFrom(Image(A).ToBytes())) { Stamp = 9, LiveSteps = { 4 } };
        ImageRecord[] records = [good, new(good) { Taken = 10 }, new(good) { LiveSteps = { 0 } },
            new(good) { LiveSteps = { 6 } }, new(good) { LiveSteps = { ulong.MaxValue } }];
        Assert.Same(good, records.Single(record => ImageInfo.TryRead(record.ToByteArray(), default, out _)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_store_that_may_be_a_copy_removes_no_snapshot_before_a_majority_of_a_pg_has_come(bool isLost)
    {
        _ = Take(Create("s", A, B));
        Ok(Trash(TrashChange.Move));
        Mon.Facts.Reset(Mon.Now);
        Mon.Facts.MayBeCopy = true;
        Report(0);
        Refused(Remove("s", B, force: true), ControlStatus.StatusAgain, "may lack locks");
        Refused(Trash(TrashChange.Remove), ControlStatus.StatusAgain, "may lack locks");
        Ok(RemoveImage("c"));
        if (isLost) { Ok(Mon.Do(new() { OsdMark = new() { Ids = { 1 } } })); } else { Report(1); }
        Ok(Remove("s", B, force: true));
        Ok(Trash(TrashChange.Remove));
    }

    [Fact]
    public void A_lock_waits_while_most_osds_of_a_pg_would_miss_it()
    {
        _ = Take("s");
        AllowLocks(Day);
        Stop(0);
        Ok(Lock("s", Hour));
        Stop(1);
        Refused(Lock("s", Day), ControlStatus.StatusAgain, "would miss the lock");

        void Stop(uint osd) => Ok(Mon.Do(new()
        {
            OsdStop = new() { Id = osd, DeviceUuid = UuidBytes.ToBytes(MonFixture.Device(osd)), Boots = 1 },
        }));
    }

    /// <summary>A known fault: the monitors believe the copy of any server that has a key.</summary>
    [Fact]
    public void A_server_whose_map_lacks_a_lock_ends_that_lock()
    {
        _ = Take("s");
        MonMapCopy copy = Copy(hasRecords: true);
        AllowLocks(Day);
        Ok(Lock("s", Day));
        Recover(copy);
        Ok(Remove("s", force: true));
    }

    [Fact]
    public void A_dropped_image_is_freed()
    {
        MonMapCopy copy = Copy(hasRecords: true);
        ulong made = Ok(Mon.CreateImage("made")).ImageCreateResult.Id;
        _ = Take("s", made);
        Recover(copy);
        Assert.Equal((made, ImageState.Purging), (Assert.Single(Mon.Map.Freeing).Id.Value, Image(made).State));
        Assert.Equal((0, 0), (Of(made).Live.Length, Mon.Map.Snapshots.Count));
    }

    [Theory]
    [InlineData(Day - 1, 0)]
    [InlineData(Day, 1)]
    public void A_dropped_image_with_a_lock_is_freed_when_that_has_expired(long passed, int freed)
    {
        MonMapCopy copy = Copy(hasRecords: true);
        ulong made = Ok(Mon.CreateImage("made")).ImageCreateResult.Id;
        _ = Take("s", made);
        AllowLocks(Day);
        Ok(Lock("s", Day, made));
        Pass(passed);
        Recover(copy);
        Expire();
        Assert.Equal(freed, Mon.Map.Freeing.Count);
        Assert.False(Image(made).IsNamed);
        Pass(Day);
        Expire();
        Assert.Equal((ImageState.Purging, 0), (Image(made).State, Mon.Map.Snapshots.Count));
    }

    [Fact]
    public void Dropped_images_beyond_those_that_can_be_freed_at_once_follow_later()
    {
        MonMapCopy copy = Copy(hasRecords: true);
        ulong first = Ok(Mon.CreateImage("first")).ImageCreateResult.Id;
        for (int i = 0; i < MonLimits.ImagesFreeing; i++) { Ok(Mon.CreateImage($"i{i}")); }
        Recover(copy);
        Expire();
        Assert.Equal((MonLimits.ImagesFreeing, true), (Mon.Map.Freeing.Count, Image(first).IsRetired));
        MonChanges freed = new(Mon.Store);
        freed.Delete(MapKeys.Image(Mon.Map.Freeing.First().Id));
        Mon.Apply(freed);
        Expire();
        Assert.Equal(ImageState.Purging, Image(first).State);
    }

    [Fact]
    public void The_dropped_parent_of_a_locked_clone_keeps_its_data()
    {
        MonMapCopy copy = Copy(hasRecords: true);
        ulong parent = Ok(Mon.CreateImage("parent")).ImageCreateResult.Id;
        ulong based = Take("base", parent);
        ulong clone = Ok(Mon.Do(new()
        {
            ImageCreateShared = new() { Pool = "vol", Name = "x", Parent = new() { Image = parent, Snapshot = based } },
        })).ImageCreateResult.Id;
        _ = Take("s", clone);
        AllowLocks(Day);
        Ok(Lock("s", Day, clone));
        Recover(copy);
        Expire();
        Assert.Empty(Mon.Map.Freeing);
        Assert.True(Of(parent).IsKept(based));
        Pass(Day);
        Expire();
        Assert.Equal([parent, clone], Mon.Map.Freeing.Select(one => one.Id.Value).Order());
    }

    [Fact]
    public void Two_images_with_one_id_are_named_and_not_freed()
    {
        RecoveryTests cluster = new();
        Ok(cluster.Mon.CreateImage("alice"));
        Pass(1);
        Ok(Mon.CreateImage("bob"));
        MonMapCopy copy = cluster.Copy(hasRecords: true);
        Assert.Matches("alice has the id that the old store gave to vol/bob", copy.Compare(Mon.Map).Mixed.Single());
        Recover(copy);
        Assert.Empty(Mon.Map.Freeing);
    }

    private void Recover(MonMapCopy copy)
    {
        MonChanges changes = new(Mon.Store) { RaiseTo = 1000 };
        foreach ((string key, byte[]? value) in
            copy.RecordsFor(Mon.Store, changes.RaiseTo, snapshot => Mon.Facts.Locks.IsLocked(snapshot, Now)))
        {
            if (value is null) { changes.Delete(key); } else { changes.Put(key, value); }
        }
        Mon.Apply(changes);
    }

    private MonMapCopy Copy(bool hasRecords)
    {
        OsdMapResult page = new() { Epoch = Mon.Store.Revision };
        page.Entries.AddRange(Mon.Store.Values
            .Where(pair => pair.Key.StartsWith(MapKeys.Prefix, StringComparison.Ordinal) || pair.Key == MapKeys.Uptime
                || (hasRecords && MapKeys.IsSnap(pair.Key)))
            .Select(pair => new MapEntry { Key = pair.Key, Value = ByteString.CopyFrom(pair.Value.Bytes) }));
        MonMapCopy copy = new(osd: 0);
        Assert.True(copy.TryAdd(page));
        return copy;
    }
}
