using System;
using System.Globalization;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Backups;

/// <summary>Goal: a plan is accepted only if it can be kept, and its jobs come at their time and place.</summary>
public sealed class PlanRuleTests : SeriesFixture
{
    [Fact]
    public void A_rule_must_fit_into_a_catalog()
    {
        Assert.Contains("add up to 10080", Plan(rules: new(Rules()) { Keep = new() { Last = 10_080 } }).Text);
        Assert.Contains("add up to 9001", Plan(rules: new(Rules()) { Keep = new() { Last = 9000, Daily = 1 } }).Text);
        Ok(Plan(rules: new(Rules()) { Keep = new() { Last = 9000 } }));
    }

    [Theory]
    [InlineData(1, 0u, "UTC", "whole days")]
    [InlineData(5, 0u, "UTC", "whole days")]
    [InlineData(24, 1440u, "UTC", "23:59")]
    [InlineData(24, 0u, "Europe/Atlantis", "time zone")]
    [InlineData(24, 0u, "../zoneinfo/UTC", "time zone")]
    public void A_wrong_time_of_day_is_refused(int hours, uint minutes, string zone, string words) =>
        Assert.Contains(words, Plan(rules: new(Rules(hours * Hour)) { AtMinutes = minutes, TimeZone = zone }).Text);

    [NeedsTheory("/usr/share/zoneinfo/Europe/Paris")]
    [InlineData(24, "2027-01-10 12:00", "2027-01-10 01:30", "2027-01-11 01:30")]
    [InlineData(24, "2027-01-10 01:29", "2027-01-09 01:30", "2027-01-10 01:30")]
    [InlineData(24, "2027-07-10 00:30", "2027-07-10 00:30", "2027-07-11 00:30")]
    [InlineData(24, "2027-03-28 12:00", "2027-03-28 01:30", "2027-03-29 00:30")] // that day has no 02:30
    [InlineData(24, "2027-10-31 00:45", "2027-10-30 00:30", "2027-10-31 01:30")] // that day has two
    [InlineData(6, "2027-01-10 12:00", "2027-01-10 07:30", "2027-01-10 13:30")]
    [InlineData(168, "2027-01-10 12:00", "2027-01-05 01:30", "2027-01-12 01:30")]
    public void Periods_follow_the_clocks_of_Paris(int hours, string moment, string began, string end)
    {
        PlanRules rules = new(Rules(hours * Hour)) { AtMinutes = 150, TimeZone = "Europe/Paris" };
        PlanRecord plan = new() { Rules = rules, CreatedMs = MillisOf("2027-01-04 23:30") };
        Assert.Equal((MillisOf(began), MillisOf(end)), TimeOfDay.PeriodAt(plan, MillisOf(moment)));

        static long MillisOf(string utc) =>
            DateTimeOffset.Parse($"{utc}Z", CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();
    }

    [Fact]
    public void After_the_first_backup_the_next_comes_at_the_time_of_day()
    {
        uint minutes = (uint)((Mon.WallMillis + (5 * Hour)) % Day / Minute);
        Ok(Plan(rules: new(Rules(Day)) { AtMinutes = minutes, TimeZone = "UTC" }));
        _ = Back(Next());
        Tend((5 * Hour) - (2 * Minute));
        Assert.Empty(Poll().Jobs);
        Tend(2 * Minute);
        _ = Next();
    }

    [Fact]
    public void A_series_is_unchecked_from_a_move_until_a_job_has_looked_there()
    {
        _ = Protect();
        ControlRequest change = NewRepo("vault");
        Ok(Mon.Do(change.Clone()));
        Assert.False(Listed()[0].Unchecked);
        change.RepoAdd.Access.Endpoint = "https://copy";
        Ok(Mon.Do(change));
        Tend();
        Assert.True(Listed()[0].Unchecked);

        Ok(Done(Next(JobKind.Tidy))); // as by an older worker
        Tend();
        Assert.True(Listed()[0].Unchecked);
        Assert.Empty(Poll().Jobs);
        Tend(Minute);
        JobOrder job = Next(JobKind.Tidy);
        Ok(Done(job, change: state => state.CheckedMove = job.Repo.Moved));
        Assert.False(Listed()[0].Unchecked);
    }

    [Fact]
    public void A_running_job_learns_that_a_command_waits()
    {
        Ok(Plan());
        JobOrder job = Next();
        Assert.False(Assert.Single(Poll(running: job).Valid).Awaited);
        _ = Take(Asked());
        Assert.True(Assert.Single(Poll(running: job).Valid).Awaited);
    }
}
