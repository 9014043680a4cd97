using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Backups;

/// <summary>Goal: a series holds exactly the snapshots that it needs, and never builds on a doubtful one.</summary>
public sealed class HeldSnapshotTests : SeriesFixture
{
    [Fact]
    public void No_further_snapshot_is_taken_while_an_old_one_cannot_be_removed()
    {
        _ = Protect();
        Mon.Facts.Reset(Mon.Now);
        Mon.Facts.MayBeCopy = true;
        Tend(Hour);
        _ = Back(Next());
        Tend(Hour);
        JobOrder job = Next();
        Refused(Mon.Do(SnapshotOf(job)), StatusAgain, "may lack locks");
        Mon.Facts.MayBeCopy = false;
        Assert.Equal([Back(job)], Of(A).Live);
    }

    [Fact]
    public void A_series_has_one_waiting_snapshot_of_a_worker_and_one_that_was_asked()
    {
        Ok(Plan());
        JobOrder job = Next();
        ControlRequest first = SnapshotOf(job), check = Asked();
        check.SeriesSnapshot.CheckOnly = true;
        ulong oldest = Take(first);
        Mon.Facts.Answers.Reset(era: 1); // a new leader knows only the series' record
        Assert.Equal(oldest, Mon.Repeat(first).SnapshotListResult.Id);
        Ok(Mon.Do(check));
        (ulong own, ulong asked) = (Take(SnapshotOf(job)), Take(Asked()));
        Assert.Equal(oldest, Mon.Repeat(first).SnapshotListResult.Id);
        Mon.Facts.Answers.Reset(era: 3);
        Refused(Mon.Repeat(first), StatusWrongState, "newer snapshots");
        Refused(Mon.Do(check), StatusWrongState, "still waits");
        Assert.Equal([own, asked], Of(A).Live);
        Ok(Done(job, asked));
        Assert.Equal([asked], Of(A).Live);
        Assert.Empty(Series.Waiting);
    }

    [Fact]
    public void A_round_whose_job_loses_its_turn_takes_nothing()
    {
        Ok(Plan());
        Ok(Own(A));
        ControlRequest request = Begin(SnapshotOf(Next()));
        _ = Next();
        Owner(A, GateStep.Raised);
        Refused(Mon.Repeat(request), StatusWrongState, "lost its turn");
        Assert.Equal("", NamesOf());
    }

    [Fact]
    public void Only_force_removes_a_held_snapshot_and_then_the_whole_base_is_void()
    {
        Ok(Plan(0, NewGroup(A, B)));
        _ = Back(Next());
        string name = NamesOf();
        AllowLocks(Day);
        Refused(Remove(name), StatusWrongState, "--force");
        Refused(Rename(name, "mine"), StatusWrongState, "backups hold");
        Refused(Lock(name, Hour), StatusWrongState, "backups hold");
        Assert.Equal(("", name), (Ok(Remove("")).Text, NamesOf()));
        Ok(Remove(name, force: true));
        Tend(Hour);
        JobOrder job = Next();
        Assert.Null(job.Series.Base);
        Assert.Equal([Back(job)], Of(B).Live);
    }

    [Fact]
    public void A_removed_target_ends_its_plan_series_and_snapshots()
    {
        _ = Protect();
        Ok(Plan(0, NewGroup(B, C)));
        _ = Back(Next());
        Ok(RemoveImage());
        Ok(ChangeGroup(GroupChange.Delete));
        Tend();
        Assert.Equal((0, 0, 0), (Table.Plans.Count, Table.Series.Count, Mon.Map.Snapshots.Count));
    }

    [Fact]
    public void An_image_in_the_trash_rests_and_an_emptied_one_holds_nothing()
    {
        ulong snapshot = Protect();
        Ok(Trash(TrashChange.Move));
        Tend(Day);
        Assert.Equal((0, ""), (Poll().Jobs.Count, Listed()[0].Late));
        Ok(Trash(TrashChange.Restore));
        Tend();
        Assert.Equal(snapshot, Next().Series.Base.Id);
        Store(changes => changes.Put(Image(A) with { IsEmptied = true }));
        Tend();
        Assert.Equal((0, ""), (Poll().Jobs.Count, NamesOf()));
    }

    [Fact]
    public void A_group_gives_up_a_waiting_snapshot_whose_former_member_is_in_the_trash()
    {
        Ok(Plan(0, NewGroup(A, B)));
        _ = Take(Asked());
        Ok(ChangeGroup(GroupChange.Remove, A));
        Ok(Trash(TrashChange.Move));
        Tend();
        _ = Back(Next());
        Assert.Equal([B], Series.Base.Images);
    }

    [Fact]
    public void A_new_snapshot_removes_those_that_the_upkeep_has_not_come_to()
    {
        Ok(Plan(0, NewGroup(A, B)));
        ulong first = Back(Next());
        Tend(Hour);
        JobOrder failed = Next();
        _ = (Take(SnapshotOf(failed)), Take(Asked()));
        Fail(failed);
        Ok(ChangeGroup(GroupChange.Remove, A));
        Ok(Trash(TrashChange.Move));
        Pass(Minute);
        JobOrder job = Next();
        Assert.Equal((0, 3), (job.Series.Waiting.Count, Of(B).Live.Length));
        Assert.Equal([first, Take(SnapshotOf(job)), Take(Asked())], Of(B).Live);
    }

    [Fact]
    public void In_a_full_pool_a_plan_takes_a_snapshot_only_to_replace_its_base()
    {
        _ = Protect();
        SetFull(true);
        Tend(Hour);
        _ = Back(Next());
        Tend(Hour);
        JobOrder granted = Next();
        Ok(Remove(NamesOf(), force: true));
        Refused(Mon.Do(SnapshotOf(granted)), StatusWrongState, "is full");
        Tend(2 * Hour);
        Assert.Empty(Poll().Jobs);
        Assert.Contains("pool vol is full", Listed()[0].Late, StringComparison.Ordinal);

        Assert.Equal(Take(Asked()), Back(Next()));
        Ok(Remove(NamesOf(), force: true));
        SetFull(false);
        Tend(Hour);
        _ = Back(Next());
    }

    [Fact]
    public void In_a_full_pool_the_snapshot_of_a_failed_job_is_replaced()
    {
        Ok(Plan());
        JobOrder failed = Next();
        _ = Take(SnapshotOf(failed));
        Fail(failed);
        SetFull(true);
        Tend(Minute);
        Assert.Equal([Take(SnapshotOf(Next()))], Of(A).Live);
    }

    [Fact]
    public void In_a_full_pool_a_manager_gets_no_snapshot_that_only_an_administrator_could_remove()
    {
        Ok(Plan());
        SetFull(true);
        As("tenant", AuthLevel.Manage);
        Refused(Mon.Do(Asked()), StatusWrongState, "is full");
    }

    [Fact]
    public void The_end_of_a_plan_releases_the_base_but_one_that_was_asked_later_stays()
    {
        _ = Protect();
        Ok(Plan(remove: true));
        Tend(Day);
        Assert.Equal(("", 0, ""), (NamesOf(), Poll().Jobs.Count, Listed()[0].Late));
        _ = Take(Asked());
        ulong snapshot = Back(Next());
        Tend(30 * Day);
        Assert.Equal(snapshot, Next(JobKind.Verify).Series.Base.Id);
        Ok(Change(SeriesChange.Forget));
        Assert.Equal(("", 0), (NamesOf(), Table.Series.Count));
    }

    [Fact]
    public void A_base_without_a_plan_does_not_keep_the_removed_parent_of_a_flat_clone()
    {
        AncestorRecord parent = new() { Pool = 1, Image = A, Snapshot = Take("gold"), SizeBytes = Units.GiB };
        Store(changes => changes.Put(Image(B) with { Ancestors = [parent] }));
        Ok(Prepare(B));
        _ = Take(Asked());
        _ = Back(Next());
        Store(changes => changes.Put(Image(B) with { FlattenedAt = Mon.Store.Revision }));
        Ok(Remove("gold", force: true));
        Ok(RemoveImage());
        Assert.True(Image(A).IsRetired);
        Tend();
        Expire();
        Assert.False(Image(A).IsRetired);
    }

    [Fact]
    public void The_upkeep_removes_what_could_not_go_at_once()
    {
        ulong first = Protect();
        Store(changes => changes.Put(StoreKeys.Restored, [1]));
        Tend(Hour);
        ulong second = Back(Next());
        Tend();
        Assert.Equal([first, second], Of(A).Live);
        Store(changes => changes.Delete(StoreKeys.Restored));
        Tend(Minute);
        Assert.Equal([second], Of(A).Live);
    }

    [Fact]
    public void A_recovery_ends_the_job_and_voids_its_snapshots()
    {
        _ = Protect();
        Tend(Hour);
        JobOrder job = Next();
        ulong snapshot = Take(SnapshotOf(job));
        Store(changes => changes.DoubtSnapshots(Image(A).Pool));
        Refused(Done(job, snapshot), StatusWrongState, "a recovery");
        job = Next();
        Assert.Equal((null, 0), (job.Series.Base, job.Series.Waiting.Count));
        Assert.Equal([Back(job)], Of(A).Live);
    }

    [Fact]
    public void An_unsafe_base_that_is_used_is_noticed() =>
        Catches(SabotageKind.UnsafeBaseUsed, A_recovery_ends_the_job_and_voids_its_snapshots);

    [Theory]
    [InlineData("restore")]
    [InlineData("recover")]
    [InlineData("alone")]
    public void A_store_that_goes_back_in_time_begins_new_folders(string command)
    {
        _ = Protect();
        Tend(Hour);
        JobOrder old = Next();
        if (command == "restore") { Restore(); }
        else if (command == "recover") { Recover(); }
        else { GoAlone(); }
        Assert.Equal(StatusAgain, Done(old).Status);
        Tend();
        Refused(Done(old), StatusWrongState, "lost its turn");
        SeriesRecord series = Next().Series;
        Assert.Equal(("", null, new SeriesState(), 7ul, 2u),
            (series.Folder, series.Base, series.State, series.Lineage, series.Era));
    }

    [Fact]
    public void A_series_that_survives_a_restore_is_noticed() =>
        Catches(SabotageKind.SeriesSurvivesRestore, () => A_store_that_goes_back_in_time_begins_new_folders("restore"));

    private void SetFull(bool isFull) =>
        Store(changes => changes.Put(Mon.Map.Pools.Single() with { MaxUsedBytes = Units.GiB, IsFull = isFull }));

    private void Restore()
    {
        MonBackup backup = Ok(Mon.Do(new() { MonBackup = new() })).MonBackup;
        Mon.Store.Clear();
        foreach ((string key, byte[] value, ulong revision) in RestoredStore.RecordsOf(backup, new Prng(1)))
        {
            Assert.True(Mon.Store.TryLoad(key, new StoreValue(value, revision)));
        }
        Mon.Store.EndLoad(backup.Revision);
    }

    private void Recover()
    {
        MonMapCopy copy = Mon.Store.Copy();
        Assert.Contains(copy.Compare(Mon.Map).Losses, line => line.Contains("backup plans", StringComparison.Ordinal));
        Store(changes => copy.RecordsFor(Mon.Store, Mon.Store.Revision, _ => false)
            .ForEach(record => changes.Put(record.Key, record.Value!)));
        Assert.True(Mon.Store.TryGet(BackupKeys.Lost, out _));
    }

    private void GoAlone()
    {
        ClusterRecord cluster = ClusterRecord.Parser.ParseFrom(Mon.Map.Cluster!.ToBytes());
        cluster.Mons.AddRange([new() { Address = "10.0.0.1:3300" }, new() { Id = 1, Address = "10.0.0.2:3300" }]);
        Store(changes => changes.Put(MapKeys.Cluster, cluster.ToByteArray()));
        Mon.Apply(MonList.KeepOnly(Mon.Store, new MonId(1), null)!);
    }
}
