using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Backups;

/// <summary>Goal: plans cover the right images, and each key does and sees only its part.</summary>
public sealed class BackupSetupTests : SeriesFixture
{
    [Fact]
    public void A_repository_has_one_name_and_its_secret_one_place()
    {
        Refused(Mon.Do(NewRepo("second", uuid: "vault")), StatusExists, "as vault");
        Refused(Mon.Do(NewRepo("vault", uuid: "other")), StatusExists, "another repository");
        _ = Protect();
        Assert.Equal([BackupKeys.Access(Series.Repo)], Places());
        ControlRequest remove = new() { RepoRemove = new() { Name = "vault" } };
        Refused(Mon.Do(remove), StatusWrongState, "the plan of vol/a");
        Ok(Plan(remove: true));
        Ok(Mon.Do(remove));
        Tend();
        Assert.Equal((0, 0), (Places().Length, Table.Series.Count));

        string[] Places() => [.. Mon.Store.Values
            .Where(one => one.Value.Bytes.AsSpan().IndexOf(ByteString.CopyFromUtf8(Secret).Span) >= 0)
            .Select(one => one.Key)];
    }

    [Fact]
    public void The_plan_of_an_image_or_group_wins_over_that_of_the_pool()
    {
        Ok(Plan(0, NewGroup(B), Rules(2 * Hour)));
        Ok(Plan(A, rules: Rules(3 * Hour)));
        Store(changes => changes.Put(Image(C) with { StandbyOf = 99 }));
        Ok(Plan(image: 0));
        Ok(Mon.CreateImage("d"));
        Tend();
        Assert.Equal(["vol/db 2", "vol/a 3", "vol/d 1"],
            Listed("vol").Select(one => $"{one.Name} {one.Rules.EveryMs / Hour}"));
        Assert.Equal("vol/db", Assert.Single(Listed("vol/b")).Name);
    }

    [Fact]
    public void Input_is_bounded()
    {
        Refused(Plan(rules: Rules(9999)), StatusInvalid, "10s to 100 years");
        Refused(Plan(rules: new() { EveryMs = Hour }), StatusInvalid, "keep at least one");
        ControlRequest large = NewRepo("large");
        large.RepoAdd.Access.Ca = new string('x', 40_000);
        Refused(Mon.Do(large), StatusInvalid, "exceed");
        Ok(Plan());
        JobOrder job = Next();
        Refused(Done(job, change: state => state.Catalog = new string('x', 2000)), StatusInvalid, "no sense");
        _ = Back(job, state => (state.Damage, state.TidyMs) = (new string('\n', 100_000), long.MinValue));
        Assert.Equal(new string(' ', BackupLimits.TextChars), Series.State.Damage);
        for (ulong i = 1; i <= BackupLimits.Removals; i++) { Ok(Change(SeriesChange.RemoveBackup, i)); }
        Refused(Change(SeriesChange.RemoveBackup, 999), StatusWrongState, "wait for a worker");
        for (ulong i = 1; i <= BackupLimits.Workers; i++) { _ = Poll(worker: i); }
        Refused(Mon.Do(new() { WorkPoll = new() { Worker = OwnerOf(999), MaxJobs = 1 } }), StatusFailed, "limit");
    }

    [Fact]
    public void A_worker_reads_everything_and_changes_no_image()
    {
        Ok(Plan());
        Caller plain = Mon.Caller;
        As("worker", AuthLevel.Read);
        Assert.True(Mon.Store.TryGetClient("worker", out AuthRecord key));
        ControlRequest access = new() { RepoAccess = new() { Name = "vault" } };
        Refused(Mon.Do(access), StatusPermission, "--may work");
        key.Grants.Clear();
        Store(changes => changes.Put(new AuthRecord(key) { May = (ulong)AuthRight.Work }));
        Assert.Equal(Secret, Ok(Mon.Do(access)).RepoAccess.SecretKey);
        Assert.True(Mon.Commands.Access.ViewOf(Mon.Caller).Sees(Mon.Map, MapKeys.Image(new ImageId(B))));
        Ok(Read(Back(Next())));
        ControlReply[] refused =
            [Own(A), RemoveImage(), Mon.Do(Create("x", A)), Remove(NamesOf(), force: true), Plan(), Mon.Do(Asked())];
        Assert.All(refused, reply => Assert.Equal(StatusPermission, reply.Status));
        Mon.Caller = plain;
        Refused(Mon.Do(access), StatusPermission, "encrypted");
    }

    [Fact]
    public void A_key_for_backups_gets_one_in_each_period_of_a_plan()
    {
        _ = Protect();
        Caller admin = Mon.Caller;
        As("guest", AuthLevel.Read, backup: true);
        Caller guest = Mon.Caller;
        Refused(Prepare(B), StatusPermission, "only where a plan");
        Refused(Change(SeriesChange.Forget), StatusPermission, "no administrator");
        Ok(Prepare());
        _ = Take(Asked());
        Mon.Caller = admin;
        JobOrder job = Next();
        _ = Back(job);
        Mon.Caller = guest;
        Refused(Mon.Do(SnapshotOf(job)), StatusPermission, "--may work");
        Refused(Remove(NamesOf(), force: true), StatusPermission, "--manage");
        Pass(Hour - 1);
        Refused(Mon.Do(Asked()), StatusWrongState, "one backup in 1h");
        Pass(1);
        _ = Take(Asked());
    }

    [Fact]
    public void A_manager_cannot_take_the_base_or_hide_a_failure()
    {
        _ = Protect();
        Tend(Hour);
        Fail(Next());
        As("owner", AuthLevel.Manage, backup: true);
        Refused(Remove(NamesOf(), force: true), StatusPermission, "only an administrator");
        Refused(Prepare(), StatusWrongState, "are failing");
    }

    [Fact]
    public void A_manager_cannot_end_the_pause_of_a_job_that_ends_its_workers()
    {
        Ok(Plan());
        foreach (ulong worker in (ulong[])[A, B])
        {
            _ = Assert.Single(Poll(worker: worker).Jobs);
            Tend(30_000);
        }
        As("owner", AuthLevel.Manage, backup: true);
        Refused(Prepare(), StatusWrongState, "are failing");
    }

    [Fact]
    public void A_reader_sees_its_own_series_without_places()
    {
        Ok(Plan(image: 0));
        foreach (JobOrder job in Poll().Jobs) { _ = Back(job, state => state.Standbys.Add(new SiteName())); }
        SeriesRecord own = Table.Series.Values.Single(series => series.Image == A).Clone();
        own.State.Lost = "its folder is gone";
        Store(changes => changes.Put(own));
        Tend(Day);
        foreach (JobOrder job in Poll().Jobs) { Fail(job); }
        Tend(Minute);
        _ = Poll();
        Assert.Matches("folder.*standbys.*bucket.*host", $"{Listed()[0]}");
        As("guest", AuthLevel.Read, A);
        Assert.DoesNotMatch("folder|standbys|bucket|host", $"{Assert.Single(Listed())}");
        Assert.NotEmpty(Listed()[0].Late);
    }
}
