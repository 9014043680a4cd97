using System;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Page;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.Store;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Mirrors;

/// <summary>Goal: the cluster says when the protection of a volume has ended, and why.</summary>
public sealed class BackupHealthTests : MirrorFixture
{
    [Fact]
    public void A_dead_worker_shows_once_there_is_work_and_the_backup_is_late_after_two_periods()
    {
        Tend(Hour);
        Assert.Empty(Details("NO_WORKER"));
        _ = Protect();
        Tend(2 * Hour);
        Assert.Equal(("repository vault", ""), (Details("NO_WORKER"), Details("BACKUP_LATE")));
        Tend(Hour);
        Assert.Matches("^vol/a in repository vault: last backup .*no worker runs", Details("BACKUP_LATE"));
        ClusterSight sight = new() { Overview = Mon.Reports.Overview.MakeAsync(Mon.Now).TakeResult() };
        Assert.Equal((1U, 3 * Hour), (sight.Overview.BackupsLate, Assert.Single(sight.Overview.Backups).AgeMs));
        Assert.Contains("late: 3 h ago", StatusPage.Write(sight, 0, Mon.WallMillis, []), StringComparison.Ordinal);
        _ = Back(Next());
        Assert.Empty(Details("NO_WORKER") + Details("BACKUP_LATE"));
    }

    [Fact]
    public void Findings_reach_only_those_who_see_the_volume()
    {
        Ok(Plan());
        _ = Back(Next(), state => (state.Damage, state.Differs, state.Warning, state.Split) = ("#1", "#2", "#3", "#4"));
        string[] codes = ["BACKUP_DAMAGED", "BACKUP_DIFFERS", "REPO_FAILING", "MIRROR_SPLIT"];
        Assert.Equal(["#1", "#2", "#3", "#4"], codes.Select(code => Details(code)[^2..]));
        HealthResult hidden = Mon.Reports.HealthAsync(MapView.Nothing, Mon.Now).TakeResult();
        Assert.Empty(codes.Except(hidden.Items.Select(item => item.Code)));
        Assert.DoesNotMatch("#|vol/a", hidden.ToString());
        Tend(Hour);
        Fail(Next(), ofRepo: true);
        Assert.Equal("repository vault: s3://bucket is full", Details("REPO_FAILING"));
    }

    [Fact]
    public void A_failed_backup_shows_at_once()
    {
        Ok(Plan());
        Fail(Next());
        Assert.Equal("vol/a in repository vault: s3://bucket is full", Details("BACKUP_FAILING"));
        Tend(Minute);
        _ = Back(Next());
        Assert.Empty(Details("BACKUP_FAILING"));
    }

    [Fact]
    public void A_volume_stays_failing_when_the_repository_serves_another()
    {
        Ok(Plan());
        Fail(Next(), ofRepo: true);
        Assert.Empty(Details("BACKUP_FAILING"));
        Mon.Facts.JobPauses.NoteRepoWorks(Assert.Single(Mon.Store.Backups.Repos.Keys));
        Assert.Empty(Details("REPO_FAILING"));
        Assert.EndsWith("is full", Details("BACKUP_FAILING"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(3, 9, "")]
    [InlineData(4, 9, "lyon has the state of")]
    [InlineData(4, 2, "")] // it was added anew
    [InlineData(null, 4, "lyon has no complete copy")]
    public void A_primary_names_a_standby_that_has_missed_three_backups(int? appliedAgo, int sinceAgo, string words)
    {
        Ok(Plan());
        long now = Mon.WallMillis;
        SiteName lyon = new() { Name = "lyon", AppliedMs = now - (appliedAgo * Hour) ?? 0 };
        lyon.SinceMs = now - (sinceAgo * Hour);
        _ = Back(Next(), state =>
        {
            (state.BackupMs, state.Rules) = (now, Rules());
            state.Standbys.Add(lyon);
        });
        Assert.Equal(words.Length == 0, Details("MIRROR_LATE").Length == 0);
        Assert.Contains(words, Details("MIRROR_LATE"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_mirror_is_late_after_three_periods_or_an_interrupted_promotion()
    {
        Cycle([1], state => state.ProtectedMs -= Day); // the volume has not changed since
        Tend(3 * Hour);
        Assert.Empty(Details("MIRROR_LATE"));
        Tend(Minute);
        Assert.StartsWith("vol/db in repository vault: last backup", Details("MIRROR_LATE"), StringComparison.Ordinal);
        Ok(Mirror(MirrorChange.Stop, force: true));
        Assert.EndsWith("was interrupted: repeat it", Details("MIRROR_LATE"), StringComparison.Ordinal);
        End(MirrorChange.Promote, force: true);
        Assert.Empty(Details("MIRROR_LATE") + Details("BACKUP_LATE"));
    }
}
