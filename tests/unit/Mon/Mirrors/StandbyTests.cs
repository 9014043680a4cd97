using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Store;
using Google.Protobuf;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Mirrors;

/// <summary>Goal: only its mirror changes a standby, and no other client reads it between two backups.</summary>
public sealed class StandbyTests : MirrorFixture
{
    [Fact]
    public void Ordinary_requests_are_refused_but_snapshots_can_be_used()
    {
        Cycle([1]);
        ulong id = Member(1);
        ImageResizeRequest resize = new() { Pool = "vol", Name = "m1", SizeBytes = 2 * Units.GiB };
        ControlRequest[] all =
        [
            new() { ImageAcquire = new() { Image = id, Instance = Worker, TakeOver = true, Finishes = true } },
            new() { ImageRenew = new() { Image = id, Instance = Command } },
            new() { ImageAttach = new() { Image = id } },
            new() { ImageOffer = new() { Image = id } },
            new() { NamespaceAdd = new() { Pool = "vol", Image = "m1" } },
            new() { ImageResize = resize },
            new() { ImageResizeById = resize },
            new() { ImageProgress = new() { Image = id } },
            new() { ImageRemove = new() { Pool = "vol", Name = "m1" } },
            new() { Trash = new() { Image = id, Change = TrashChange.Move } },
            new() { PoolEmpty = new() { Pool = 1 } },
            new() { ImageKeyChange = new() { Image = id } },
            new() { LabelChange = new() { Image = id } },
            new() { GroupChange = new() { Pool = "vol", Name = "db", Change = GroupChange.Add, Images = { A } } },
            new() { GroupChange = new() { Pool = "vol", Name = "new", Change = GroupChange.Create, Images = { id } } },
            new() { ScheduleChange = new() { Schedule = new() { Pool = 1, Image = id } } },
            new() { ScheduleChange = new() { Schedule = new() { Pool = 1, Group = Series.Group } } },
            Create("mine", id),
            OfGroup(Series.Group, "mine"),
        ];
        Assert.All(all, request => Refused(Mon.Do(request), StatusWrongState, "vol/m1 is the standby of a mirror"));

        Ok(Mon.Do(new() { ImageRenew = new() { Image = id, Instance = Command, Snapshot = Series.Base.Id } }));
        AncestorRecord parent = new() { Image = id, Snapshot = Series.Base.Id };
        ControlReply made =
            Ok(Mon.Do(new() { ImageCreateShared = new() { Pool = "vol", Name = "try", Parent = parent } }));
        Ok(Own(made.ImageCreateResult.Id));
    }

    [Fact]
    public void Only_the_holder_of_the_turn_owns_a_standby()
    {
        Cycle([1]);
        ulong turn = BeginCycle(1).Series.Turn, id = Member(1);
        NotOwned(id, Command, turn);
        NotOwned(id, Worker, turn - 1);
        NotOwned(A, Worker, turn);
        Ok(Mirror(MirrorChange.Stop, force: true));
        NotOwned(id, Worker, turn);
        End(MirrorChange.Promote, force: true);
        NotOwned(id, Worker, turn);

        void NotOwned(ulong image, ByteString by, ulong with) =>
            Refused(Seize(image, by, with), StatusWrongState, "has its mirror");
    }

    [Fact]
    public void An_unfenced_worker_would_be_noticed() =>
        Catches(SabotageKind.WorkerNotFenced, Only_the_holder_of_the_turn_owns_a_standby);

    [Fact]
    public void The_key_of_a_worker_writes_standbys_alone_and_that_of_a_manager_none()
    {
        ulong turn = BeginCycle(1).Series.Turn;
        As("key", AuthLevel.Manage);
        Assert.Equal(StatusWrongState, Seize(Member(1), Worker, turn).Status);
        AuthKey key = Mon.Map.Clients.All.Single().Keys[0];
        Store(changes => changes.Put(new AuthRecord { Name = "key", May = (ulong)AuthRight.Work, Keys = { key } }));
        Ok(Seize(Member(1), Worker, turn));
        Assert.Equal(StatusPermission, Seize(A, Worker, turn: 0).Status);
    }

    [Fact]
    public void A_standby_follows_size_labels_and_slots_but_takes_no_foreign_image_or_key()
    {
        JobOrder job = BeginCycle();
        Refused(Standby(job, 1, step => step.Name = "a"), StatusExists, "another image vol/a");
        Ok(Encrypted(check: 5, "first", Units.GiB));
        Ok(Seize(Member(1), Worker, job.Series.Turn));
        Refused(Encrypted(check: 6, "first", Units.GiB), StatusFailed, "another data key");
        Refused(Standby(job, 1), StatusFailed, "another data key");
        Refused(Standby(job, 2, step => step.Name = "m1"), StatusExists, "another image vol/m1");

        Ok(Encrypted(check: 5, "second", Units.MiB));
        ulong revision = Mon.Store.Revision, id = Member(1);
        Ok(Encrypted(check: 5, "second", Units.MiB));
        Assert.Equal((revision, Units.MiB, true), (Mon.Store.Revision, Image(id).SizeBytes, Image(id).Owned));
        Assert.Equal(["second"], Mon.Store.LabelsOf(id).Keys);
        ImageKeyRecord keys = Ok(Mon.Do(new() { ImageKeys = new() { Image = id } })).ImageKeysResult.Keys;
        Assert.Equal("second", Assert.Single(keys.Slots).Wrapped.ToStringUtf8());

        ControlReply Encrypted(ulong check, string word, long size) => Standby(job, 1, step =>
        {
            (step.Cipher, step.KeyCheck, step.SizeBytes, step.Labels[word]) = (1, check, size, "x");
            step.Keys.Add(new ImageKeySlot { Kind = (ImageKeyKind)1, Wrapped = ByteString.CopyFromUtf8(word) });
        });
    }

    [Fact]
    public void The_standby_of_a_lost_series_is_reported_and_can_be_freed_with_its_snapshot()
    {
        Cycle([1]);
        (ulong series, ulong id) = (Series.Id, Member(1));
        Store(changes => changes.Delete(BackupKeys.Series(series)));
        Tend(Hour);
        Assert.Contains("vol/m1: the monitors have lost its mirror", Details("MIRROR_LATE"), StringComparison.Ordinal);
        Ok(Mirror(MirrorChange.Remove, force: true, request =>
        {
            request.Series = series;
            request.Members.Add(new MirrorMember { Image = id });
        }));
        Refused(Own(id), StatusWrongState, "Roll it back");
        Assert.Equal(0UL, Assert.Single(List(id).Snapshots).Record.HeldBy);
        Ok(Own(id, finishes: true));
        Ok(Own(A));
    }
}
