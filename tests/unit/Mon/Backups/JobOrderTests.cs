using System;
using Fastblock.Net.Proto;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Backups;

/// <summary>Jobs that would hold each other up, or undo each other's work.</summary>
public sealed class JobOrderTests : SeriesFixture
{
    [Fact]
    public void A_backup_that_was_interrupted_goes_before_tidying()
    {
        JobOrder job = SecondBackup(tidiesAfter: 2 * Hour);
        Fail(job);
        Tend(2 * Hour);
        Back(Next());
        Next(JobKind.Tidy);
    }

    [Fact]
    public void A_lower_rule_makes_room_in_a_full_repository()
    {
        JobStepRequest full = new() { Failed = new() { LacksRoom = true, OfRepo = true } };
        Ok(Step(SecondBackup(tidiesAfter: 100 * Hour), full));
        Tend(Hour);
        Ok(Step(Next(), full));
        Ok(Plan(rules: new(Rules()) { Keep = new() { Last = 1 } }));
        Tend(Hour);
        Next(JobKind.Tidy);
    }

    [Fact]
    public void A_long_job_does_not_keep_others_out_after_a_later_one_has_failed()
    {
        Ok(Plan());
        JobOrder running = Next();
        Ok(Plan(B));
        Fail(Assert.Single(Poll(running: running).Jobs), ofRepo: true);
        Tend(10_000);
        Assert.Single(Poll(running: running).Jobs);
    }

    [Fact]
    public void A_group_is_backed_up_soon_after_its_member_is_finished()
    {
        ulong group = NewGroup(A, B);
        Store(changes => changes.Put(Image(B) with { Unfinished = new() { Kind = UnfinishedKind.Rollback } }));
        Ok(Plan(0, group));
        Tend(5000);
        Assert.Empty(Poll().Jobs);
        Store(changes => changes.Put(Image(B) with { Unfinished = null }));
        Tend(5000);
        Next();
    }

    [Fact]
    public void Health_reports_a_verification_that_fails()
    {
        Ok(Plan());
        Back(Next(), state => state.Backups = 1);
        Ok(Change(SeriesChange.Verify));
        Fail(Next(JobKind.Verify));
        Assert.Contains("BACKUP_UNVERIFIED", Health(), StringComparison.Ordinal);
        Tend(10_000);
        Ok(Done(Next(JobKind.Verify)));
        Assert.DoesNotContain("BACKUP_UNVERIFIED", Health(), StringComparison.Ordinal);

        string Health() => Ok(Mon.Do(new() { Health = new() })).HealthResult.ToString();
    }

    [Fact]
    public void A_verification_that_the_store_fails_stays_in_health_when_another_job_succeeds()
    {
        Ok(Plan());
        Back(Next(), state => state.Backups = 1);
        Ok(Change(SeriesChange.Verify));
        Fail(Next(JobKind.Verify), ofRepo: true);
        Mon.Facts.JobPauses.NoteRepoWorks(Assert.Single(Mon.Store.Backups.Repos.Keys));
        string health = Ok(Mon.Do(new() { Health = new() })).HealthResult.ToString();
        Assert.Contains("BACKUP_UNVERIFIED", health, StringComparison.Ordinal);
    }

    [Fact]
    public void A_failed_verification_is_repeated_although_the_plan_wants_no_more()
    {
        Ok(Plan(rules: new(Rules()) { VerifyMs = Day }));
        Back(Next(), state => state.VerifiedMs = 1);
        Fail(Next(JobKind.Verify));
        Ok(Plan());
        Tend(10_000);
        Ok(Done(Next(JobKind.Verify)));
        Assert.Empty(Series.Trouble);
    }

    /// <summary>Returns a running job that has taken its snapshot.</summary>
    private JobOrder SecondBackup(long tidiesAfter)
    {
        Ok(Plan());
        Back(Next(), state => (state.TidyMs, state.Rules) = (Mon.WallMillis + tidiesAfter, Rules()));
        Tend(Hour);
        JobOrder job = Next();
        Take(SnapshotOf(job));
        return job;
    }
}
