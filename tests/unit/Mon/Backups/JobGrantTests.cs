using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Backups;

/// <summary>Goal: each due job is granted, to one worker at a time, and no kind starves another.</summary>
public sealed class JobGrantTests : SeriesFixture
{
    [Fact]
    public void A_backup_is_due_once_in_each_period_and_leaves_no_event_or_outcome()
    {
        _ = Protect();
        string[] before = Rings();
        int backups = 0;
        for (int i = 0; i < 30; i++)
        {
            Tend(10 * Minute);
            ulong revision = Mon.Store.Revision;
            if (Poll().Jobs is not [{ } job])
            {
                Assert.Equal(revision, Mon.Store.Revision);
                continue;
            }
            Assert.Equal([Back(job)], Of(A).Live);
            backups++;
        }
        Assert.Equal(5, backups);
        Assert.Equal(before, Rings());

        string[] Rings() => [.. Mon.Store.Values.Where(one => one.Key.Split('/')[0] is "req" or "event")
            .Select(one => $"{one.Key} {one.Value.Revision}")];
    }

    [Fact]
    public void A_silent_worker_loses_its_job()
    {
        Ok(Plan());
        JobOrder late = Next();
        Tend(29_000);
        Assert.Empty(Poll(worker: B).Jobs);
        Tend(1000);
        JobOrder job = Assert.Single(Poll(worker: B).Jobs);
        Refused(Done(late), StatusWrongState, "lost its turn");
        Refused(Mon.Do(SnapshotOf(late)), StatusWrongState, "lost its turn");
        Assert.Empty(Poll(running: late).Valid);
        _ = Back(job);
    }

    [Fact]
    public void A_job_that_keeps_ending_its_workers_pauses_and_lets_the_others_run_without_it()
    {
        Ok(Plan(image: 0));
        int deaths = 0;
        for (ulong worker = 100; worker < 100 + (3 * 360); worker++)
        {
            JobOrder[] jobs = [.. Poll(worker: worker).Jobs];
            bool dies = jobs.Any(job => job.Series.Image == A);
            deaths += dies ? 1 : 0;
            foreach (JobOrder job in dies ? [] : jobs) { _ = Back(job); }
            if (!dies) { _ = Poll(most: 0, worker); }
            Tend(10_000);
        }
        Assert.InRange(deaths, 10, 45); // in three hours; 360 without pauses
        _ = Poll(most: 1, worker: B);
        Assert.Matches("stopped answering .* times in a row", Assert.Single(Listed(), one => one.Late != "").Late);
    }

    [Fact]
    public void A_worker_whose_job_has_failed_gets_only_what_the_others_leave()
    {
        Ok(Plan());
        Fail(Next());
        _ = Poll(worker: B);
        Tend(5000);
        Assert.Empty(Poll().Jobs);
        Fail(Assert.Single(Poll(worker: B).Jobs));
        Tend(10_000);
        _ = Back(Next()); // both have failed
        Assert.Empty(Poll().Jobs);

        Ok(Change(SeriesChange.Verify));
        Assert.Empty(Poll(worker: B).Jobs);
        Tend(5000);
        _ = Assert.Single(Poll(worker: B).Jobs);
    }

    [Fact]
    public void A_worker_without_the_mount_does_not_keep_a_repository_from_the_others()
    {
        Ok(Plan(image: 0));
        Fail(Assert.Single(Poll(most: 1).Jobs), ofRepo: true);
        Assert.Empty(Poll(worker: B).Jobs);
        Tend(5000);
        Assert.Empty(Poll().Jobs);
        _ = Assert.Single(Poll(worker: B).Jobs);
    }

    [Fact]
    public void A_late_job_that_is_accepted_is_noticed() =>
        Catches(SabotageKind.LateJobAccepted, A_silent_worker_loses_its_job);

    [Fact]
    public void A_lost_grant_gets_a_new_turn_and_a_worker_that_stops_gives_its_job_up()
    {
        Ok(Plan());
        (JobOrder lost, JobOrder job) = (Next(), Next());
        Assert.True(job.Series.Turn > lost.Series.Turn);
        Refused(Step(lost), StatusWrongState, "lost its turn");
        Assert.Empty(Poll(most: 0, running: job).Valid);
        _ = Assert.Single(Poll(worker: B).Jobs);
    }

    [Fact]
    public void A_new_leader_lets_listed_jobs_go_on()
    {
        Ok(Plan(image: 0));
        JobOrder[] jobs = [.. Poll().Jobs];
        Pass(Hour);
        Mon.Facts.Reset(Mon.Now);
        Tend(10_000);
        Assert.Empty(Poll(worker: B).Jobs);
        Ok(Step(jobs[0]));
        WorkPollResult result = Poll(running: jobs[..2]);
        Assert.Equal((jobs[2].Series.Id, 3), (Assert.Single(result.Jobs).Series.Id, result.Valid.Count));
        _ = Back(jobs[1]);
    }

    [Fact]
    public void A_repeated_end_gets_its_first_outcome()
    {
        Ok(Plan());
        JobOrder job = Next();
        ulong snapshot = Back(job);
        Ok(Change(SeriesChange.Verify));
        _ = Assert.Single(Poll(running: job).Valid);
        Assert.Empty(Poll(worker: B).Jobs);
        Ok(Done(job, snapshot));
        _ = Next(JobKind.Verify);
    }

    [Fact]
    public void Long_jobs_get_half_of_a_worker_and_share_the_rate_of_their_plan()
    {
        Ok(Plan(image: 0, rules: new(Rules()) { BytesPerSecond = 600 }));
        Assert.Equal([300L, 300], Poll(most: 4).Valid.Select(job => job.BytesPerSecond));
        Assert.Equal([200L], Poll(worker: B).Valid.Select(job => job.BytesPerSecond));
    }

    [Fact]
    public void The_most_overdue_goes_first_and_only_to_the_host_of_its_repository()
    {
        Ok(Mon.Do(NewRepo("vault", host: "host1")));
        _ = Protect();
        Ok(Plan(B, rules: Rules(10_000)));
        _ = Back(Next());
        Tend(Day);
        Assert.Empty(Poll(worker: B).Jobs);
        Assert.Equal(["vol/b", "vol/a"], Poll().Jobs.Select(job => job.Name));
    }

    [Fact]
    public void The_pause_after_a_failure_doubles_and_only_the_first_one_is_an_event()
    {
        Ok(Plan());
        foreach (int seconds in (int[])[5, 10, 20, 40, 80, 160, 300, 300])
        {
            Fail(Next());
            Tend((seconds * 1000) - 1);
            Assert.Empty(Poll().Jobs);
            Pass(1);
        }
        _ = Back(Next(), state => state.Damage = "one block");
        Assert.Equal(["BACKUP_DAMAGED", "BACKUP_RECOVERED", "BACKUP_FAILED"],
            Mon.Do(new() { Events = new() { Count = 100 } }).EventsResult.Events.Select(one => one.Code)
                .Where(code => code.StartsWith("BACKUP_", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_full_repository_gets_one_job_at_a_time_and_can_make_room()
    {
        Ok(Plan(image: 0));
        foreach (JobOrder job in Poll().Jobs) { _ = Back(job); }
        Tend(Hour);
        foreach (JobOrder job in Poll().Jobs) { Fail(job, ofRepo: true); }
        Tend(Minute);
        Ok(Change(SeriesChange.RemoveBackup, 5));
        JobOrder tidy = Next(JobKind.Tidy);
        Assert.Empty(Poll(worker: B).Jobs);
        Ok(Done(tidy));
        Assert.All(Listed(), one => Assert.Equal("s3://bucket is full", one.Record.Trouble));
        Assert.Equal(3, Poll().Jobs.Count(job => job.Kind is JobKind.Backup));
    }

    [Fact]
    public void Kinds_that_are_always_due_take_turns()
    {
        Ok(Plan());
        _ = Back(Next(), state => state.TidyMs = 1);
        Ok(Change(SeriesChange.Verify));
        foreach (JobKind kind in (JobKind[])[JobKind.Tidy, JobKind.Verify, JobKind.Backup, JobKind.Tidy])
        {
            Tend(Hour);
            Ok(Done(Next(kind), change: state => state.Verifying = new() { Zone = Mon.WallMillis }));
        }
    }

    [Fact]
    public void A_success_that_leaves_its_cause_does_not_loop()
    {
        Ok(Plan(rules: Rules(1000 * Day)));
        _ = Back(Next(), state => state.NeedsRepair = true);
        Assert.Empty(Poll().Jobs);
        Pass(5000);
        _ = Next();
    }

    [Fact]
    public void A_request_to_verify_outlasts_a_job_and_waits_for_a_snapshot()
    {
        _ = Protect();
        Tend(Hour);
        JobOrder job = Next();
        Ok(Change(SeriesChange.Verify));
        _ = Back(job);
        _ = Take(Asked());
        Fail(Next());
        Assert.Empty(Poll().Jobs);
        Ok(Prepare());
        _ = Back(Next());
        Ok(Done(Next(JobKind.Verify)));
        Assert.Empty(Poll().Jobs);
    }

    [Fact]
    public void New_key_slots_are_saved_at_once_but_only_once_in_a_period()
    {
        _ = Protect();
        foreach (int expected in (int[])[1, 0])
        {
            Tend();
            Store(changes => changes.Put(MapKeys.ImageKey(new ImageId(A)), []));
            Tend();
            Assert.Equal(expected, Poll().Jobs.Select(job => Back(job)).ToArray().Length);
        }
    }

    [Fact]
    public void A_clock_that_jumps_forward_and_back_stops_nothing()
    {
        Ok(Plan(rules: new(Rules()) { VerifyMs = Day }));
        _ = Back(Next());
        foreach (long jump in (long[])[1000 * Day, -1000 * Day])
        {
            Mon.WallMillis += jump;
            Tend(Minute);
            Ok(Done(Next(JobKind.Verify)));
            _ = Back(Next());
            Assert.Empty(Poll().Jobs);
        }
    }

    [Fact]
    public void A_standby_has_four_cycles_in_a_period_of_its_primary()
    {
        SeriesRecord standby = new() { Id = 9, Repo = Table.Repos.Keys.Single(), Role = SeriesRole.Standby };
        Store(changes => changes.Put(new SeriesRecord(standby) { Mirror = new() { Name = "vol/x" } }));
        _ = Next(JobKind.Mirror);
        Ok(Done(Next(JobKind.Mirror), change: state => state.Rules = Rules(Minute)));
        Tend(14_999);
        Assert.Empty(Poll().Jobs);
        Pass(1);
        JobOrder job = Next(JobKind.Mirror);
        Mon.Facts.JobPauses.Hurry(9);
        Ok(Done(job));
        _ = Next(JobKind.Mirror);
        Store(changes => changes.Put(new SeriesRecord(standby) { Role = SeriesRole.Promoting }));
        Assert.Empty(Poll().Jobs);
    }

    [Fact]
    public void A_late_series_says_why()
    {
        _ = Protect();
        Tend(2 * Hour);
        Assert.Equal("", Listed()[0].Late);
        Pass(1);
        Says("no worker");
        JobOrder job = Next();
        _ = Poll(running: job);
        Says("25%");
        Fail(job, ofRepo: true);
        Says("repository vault fails: s3://bucket is full");
        Ok(Prepare());
        Says("queued");
        Assert.Equal(1u, Mon.Do(new() { BackupSetup = new() }).BackupSetupResult.Plans[0].Late);

        void Says(string text) => Assert.Contains(text, Listed()[0].Late, StringComparison.Ordinal);
    }

    [Fact]
    public void A_poll_does_not_look_at_all_series()
    {
        ImageInfo model = Image(A);
        Store(changes =>
        {
            for (ulong id = 4; id <= 10_000; id++) { changes.Put(model with { Id = new(id), Name = $"i{id}" }); }
        });
        Ok(Plan(image: 0));
        Assert.Equal(10_000, Table.Series.Count);
        long looks = Mon.Upkeep.Backups.Queue.Looks;
        JobOrder[] jobs = [.. Poll(most: 10).Jobs];
        Assert.Empty(Poll(most: 10, running: jobs).Jobs);
        Assert.InRange(Mon.Upkeep.Backups.Queue.Looks - looks, 4, 8);
        Assert.True(Mon.Do(new() { SeriesList = new() }).SeriesListResult.More);
    }
}
