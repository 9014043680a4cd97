using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Events;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Snapshots;

/// <summary>Goal: the life of snapshots and groups, with their limits, rights and events.</summary>
public sealed class SnapshotCommandTests : SnapFixture
{
    [Fact]
    public void A_snapshot_keeps_its_size_and_follows_its_image_which_cannot_be_removed()
    {
        _ = Take("2030-01-31T18:00+01");
        Ok(Resize(Units.MiB));
        Mon.ReportCut(A, generation: 1);
        Assert.True(Mon.Tick());
        _ = Take("small");
        Ok(Mon.Do(new() { ImageRename = new() { Pool = "vol", Name = "a", NewName = "z" } }));
        Assert.Equal([Units.GiB, Units.MiB], List().Snapshots.Select(one => one.Record.SizeBytes));
        Refused(Rename("2030-01-31T18:00+01", "small"), StatusExists, "vol/z@small");
        Refused(RemoveImage("z"), StatusWrongState, "'fastblock snap purge vol/z'");
        Assert.Equal(2u, Ok(Remove("")).SnapshotListResult.Removed);
        Ok(RemoveImage("z"));
        Assert.DoesNotContain(Mon.Store.Values, pair => MapKeys.IsSnap(pair.Key));
    }

    [Fact]
    public void Wrong_requests_change_nothing()
    {
        ulong revision = Mon.Store.Revision;
        Refused(Mon.Do(Create("a/b", A)), StatusInvalid, "snapshot name");
        Refused(Mon.Do(Create("s")), StatusInvalid, "1 to 256");
        Refused(Mon.Do(Create("s", new ulong[257])), StatusInvalid, "1 to 256");
        Refused(Mon.Do(Create("s", A, A)), StatusInvalid, "twice");
        Refused(Mon.Do(Create("s", A, ulong.MaxValue)), StatusNotFound, "no image");
        Refused(Mon.Do(OfGroup(99, "s")), StatusNotFound, "no group");
        Refused(Remove("s"), StatusNotFound, "'fastblock snap ls vol/a'");
        Ok(Mon.Do(new() { SnapshotCreate = new(Create("s", A).SnapshotCreate) { CheckOnly = true } }));
        Mon.Facts.HasRoomForSnapshots = () => false;
        Refused(Mon.Do(Create("s", A)), StatusFailed, "too small");
        Advance();
        Assert.Equal(revision, Mon.Store.Revision);
    }

    [Fact]
    public void An_image_has_1000_snapshots_which_come_in_pages()
    {
        for (int i = 0; i < 1000; i++) { _ = Take($"s{i}"); }
        Refused(Mon.Do(Create("more", B, A)), StatusFailed, "vol/a has 1000 snapshots");
        SnapshotListResult first = List(), second = List(after: first.Snapshots[^1].Record.Id);
        Assert.Equal((true, false), (first.More, second.More));
        Assert.Equal(Of(A).Live, first.Snapshots.Concat(second.Snapshots).Select(one => one.Record.Id));
        Assert.Empty(List(after: ulong.MaxValue).Snapshots);
    }

    [Fact]
    public void The_limit_of_the_cluster_holds_for_jobs_that_come_together()
    {
        for (ulong i = 1; i < ClusterLimits.MaxSnapshots; i++)
        {
            SnapshotRecord one = new() { Image = 100 + (i / 1000), Id = i, Name = "s", SizeBytes = 512 };
            Assert.True(Mon.Map.TryPut(MapKeys.Snapshot(one.Image, i), one.ToByteArray(), default));
        }
        Assert.Equal(StatusAgain, Mon.Do(Create("s", A)).Status);
        Refused(Mon.Repeat(Begin(Create("s", B))), StatusFailed, "its limit is 250000");
        Assert.Equal(("s", ClusterLimits.MaxSnapshots), (NamesOf(), Mon.Map.Snapshots.Count));
    }

    [Fact]
    public void A_removal_needs_no_osd_and_no_room()
    {
        _ = Take("s");
        Ok(Mon.Do(new() { OsdHeartbeat = new(Mon.HeartbeatOf(0)) { StoreFull = true } }));
        Pass(5000);
        _ = Mon.Tick();
        Assert.True(Mon.Map.Osds[0].Full && !Mon.Map.Osds.Exists(osd => osd.Up));
        Mon.Facts.HasRoomForSnapshots = () => false;
        Ok(Remove("s"));
        Assert.Equal("", NamesOf());
    }

    [Fact]
    public void An_open_snapshot_goes_only_by_force_also_after_a_change_of_leader()
    {
        ulong id = Take("s"), other = Take("t");
        Ok(Read(id));
        Ok(Read(other));
        Ok(Read(other, closed: true));
        Assert.Contains("vol/a@s is open in nbd", Ok(Remove("")).Text, StringComparison.Ordinal);
        Assert.Equal("s", NamesOf());
        Mon.Facts.Reset(Mon.Now);
        Refused(Remove("s"), StatusAgain, "readers");
        Ok(Remove("s", force: true));
        Refused(Read(id), StatusNotFound, "was removed");
    }

    [Fact]
    public void A_snapshot_is_a_volume_of_its_own()
    {
        ulong id = Take("s");
        Ok(Mon.Do(new() { SubsystemCreate = new() { Subsystem = "db" } }));
        Ok(Add("a@s"));
        Ok(Add("a"));
        Refused(Add("a@s"), StatusExists, "volume 1");
        Refused(Add("a@t"), StatusNotFound, "no snapshot vol/a@t");
        Refused(Remove("s", force: true), StatusWrongState, "'fastblock subsystem remove db vol/a@s'");
        Ok(Drop("a"));
        Assert.Equal(id, Mon.Map.Fabrics.Subsystems.Single().Namespaces.Single().Snapshot);
        Ok(Drop("a@s"));
        Refused(Add("a", nsid: 1), StatusWrongState, "has stood for another image");

        ControlReply Add(string name, uint nsid = 0) =>
            Mon.Do(new() { NamespaceAdd = new() { Subsystem = "db", Pool = "vol", Image = name, Nsid = nsid } });

        ControlReply Drop(string name) =>
            Mon.Do(new() { NamespaceRemove = new() { Subsystem = "db", Pool = "vol", Image = name } });
    }

    [Fact]
    public void Snapshots_of_different_images_are_different_volumes()
    {
        NsidHistory history = new(Mon.Store, StoreKeys.NsidHistory);
        Assert.Distinct(Enumerable.Range(0, 256).Select(both =>
        {
            MonChanges changes = new(Mon.Store);
            history.Note(changes, "db", new(1, new((ulong)both / 16), Snapshot: ((ulong)both % 16) + 1));
            return Convert.ToHexString(changes.Entries.Single().Value!);
        }));
    }

    [Fact]
    public void A_snapshot_of_a_group_keeps_the_members_of_its_time()
    {
        ulong group = NewGroup(B, A);
        _ = Take(OfGroup(group, "s"));
        Refused(ChangeGroup(GroupChange.Add, A), StatusExists, "vol/a is in group vol/db");
        Ok(ChangeGroup(GroupChange.Remove, A, B));
        Refused(Mon.Do(OfGroup(group, "t")), StatusWrongState, "no images");
        Ok(ChangeGroup(GroupChange.Add, C));
        Refused(RemoveImage("c"), StatusWrongState, "'fastblock group remove vol/db vol/c'");
        Refused(Mon.Do(OfGroup(group, "s")), StatusExists, "vol/db@s");
        Assert.Equal([(A, 2u), (B, 2u)],
            List(0, group).Snapshots.Select(one => (one.Record.Image, one.Record.Members)));
        Refused(Remove("s"), StatusWrongState, "'fastblock group snap rm vol/db@s'");
        Refused(Rename("s", "t"), StatusWrongState, "group");
        Refused(ChangeGroup(GroupChange.Delete), StatusWrongState, "has snapshots");
        Ok(Remove("s", 0, group));
        Assert.Equal(("", ""), (NamesOf(A), NamesOf(B)));
        Ok(ChangeGroup(GroupChange.Delete));
    }

    [Fact]
    public void An_image_that_joins_during_the_round_is_in_the_snapshot()
    {
        Ok(Own(A));
        ControlRequest request = Begin(OfGroup(NewGroup(A), "s"));
        Ok(ChangeGroup(GroupChange.Add, B));
        Owner(A, GateStep.Raised);
        Assert.Equal(StatusAgain, Mon.Repeat(request).Status);
        Advance();
        Owner(A, GateStep.Raised);
        Assert.Equal(("s", "s"), (NamesOf(A), NamesOf(B)));
    }

    [Fact]
    public void A_key_for_backups_takes_snapshots_and_removes_only_its_own()
    {
        ulong group = NewGroup(A, B);
        _ = Take("admins");
        As("vm", AuthLevel.Write);
        Refused(Mon.Do(Create("s", A)), StatusPermission, "--add --backup vol/a");
        Refused(Remove("admins"), StatusPermission, "--backup vol/a");
        As("job", AuthLevel.Read, A, backup: true);
        _ = Take("s");
        Refused(Mon.Do(Create("t", A, B)), StatusPermission, "--backup POOL/IMAGE");
        Refused(Mon.Do(OfGroup(group, "t")), StatusPermission, "--backup POOL/IMAGE");
        Assert.Empty(Ok(Mon.Do(new() { GroupList = new() })).GroupListResult.Groups);
        Assert.All([Own(A), Rename("s", "t"), Lock("s", Day), Trash(TrashChange.Move), Remove("admins", force: true),
            Mon.Do(new() { SnapshotList = new() { Image = B } })],
            reply => Assert.Equal(StatusPermission, reply.Status));
        Ok(Remove("", force: true));
        Assert.Equal("admins", NamesOf());
        As("boss", AuthLevel.Manage, A);
        Ok(Remove("admins"));
    }

    [Fact]
    public void Events_name_the_key_and_tell_of_a_group_once()
    {
        Mon.Events = new EventLog(Mon.Store);
        Caller admin = Mon.Caller;
        ulong group = NewGroup(A, B);
        As("job", AuthLevel.Manage);
        _ = Take(OfGroup(group, "g"));
        _ = Take("s");
        Ok(Rename("s", "t"));
        Ok(Remove("g", 0, group));
        Ok(Remove(""));
        Mon.Caller = admin;
        Assert.Equal(["snapshot g of group vol/db was taken", "snapshot vol/a@s was taken",
            "snapshot vol/a@s is now called t", "snapshot g of group vol/db was removed",
            "vol/a was purged of 1 of its snapshots"],
            Ok(Mon.Do(new() { Events = new() })).EventsResult.Events.Where(one => one.By == "job")
                .Select(one => one.Text).Reverse());
    }
}
