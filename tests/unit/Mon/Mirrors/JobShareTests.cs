using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Mirrors;

/// <summary>Goal: the backlog of a slow plan holds up neither other plans nor a change of sides.</summary>
public sealed class JobShareTests : MirrorFixture
{
    [Fact]
    public void The_first_backups_of_a_pool_leave_a_place_to_those_of_another_plan()
    {
        AddPoolPlan();
        JobOrder[] slow = [.. Poll().Jobs];
        Ok(Plan(20));
        Assert.Equal("vol/i20", Assert.Single(Poll(running: slow).Jobs).Name);
    }

    [Fact]
    public void Increments_leave_places_to_another_plan_and_it_need_not_be_the_most_overdue()
    {
        MakeBacklog();
        JobOrder[] slow = [.. Poll().Jobs];
        Assert.Equal(6, slow.Length);
        ulong image = Table.Series.Values.First(one => one.Worker.IsEmpty).Image;
        Ok(Plan(image));
        Assert.Equal(image, Poll(running: slow[..5]).Jobs[0].Series.Image);
    }

    [Fact]
    public void Backups_that_were_asked_for_count_with_their_plan()
    {
        MakeBacklog();
        JobOrder[] slow = [.. Poll().Jobs];
        ulong queued = Table.Series.Values.First(one => one.Worker.IsEmpty).Id;
        _ = Take(new ControlRequest { SeriesSnapshot = new() { Series = queued } });
        Assert.Empty(Poll(running: slow).Jobs);
    }

    [Fact]
    public void The_first_copies_of_new_mirrors_stay_in_their_class()
    {
        for (ulong i = 1; i <= 5; i++) { Ok(Mirror(MirrorChange.Add, edit: one => one.Follow.Lineage = i)); }
        JobOrder[] first = [.. Poll().Jobs];
        Ok(Standby(first[0], member: 1));
        Assert.Equal((3, 0), (first.Length, Poll(running: first).Jobs.Count));
    }

    [Fact]
    public void The_last_backup_of_a_demotion_goes_first()
    {
        MakeBacklog();
        Ok(Seize(A, Command, turn: 0));
        Ok(Mirror(MirrorChange.Demote, edit: one => one.Series = Listed("vol/a")[0].Record.Id));
        Assert.Equal(SeriesRole.Demoting, Assert.Single(Poll(most: 1).Jobs).Series.Role);
    }

    [Fact]
    public void The_cycle_that_a_promotion_waits_for_goes_first_but_not_the_next_one()
    {
        MakeBacklog();
        Ok(Mirror(MirrorChange.Add, edit: one => one.Follow.Lineage = 8));
        Ok(Mirror(MirrorChange.Hurry, edit: one => one.Series = Table.Series.Keys.Last()));
        JobOrder cycle = Assert.Single(Poll(most: 1).Jobs);
        Assert.Equal(JobKind.Mirror, cycle.Kind);
        Ok(Done(cycle));
        Tend(Hour);
        Assert.Equal(JobKind.Backup, Assert.Single(Poll(most: 1).Jobs).Kind);
    }

    private void AddPoolPlan()
    {
        ImageInfo model = Image(A);
        Store(changes =>
        {
            for (ulong id = 4; id <= 20; id++) { changes.Put(model with { Id = new(id), Name = $"i{id}" }); }
        });
        Ok(Plan(image: 0));
    }

    private void MakeBacklog()
    {
        AddPoolPlan();
        while (Poll(most: 1).Jobs is [{ } job]) { _ = Back(job); }
        Tend(Day);
    }
}
