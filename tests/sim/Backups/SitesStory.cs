using System;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>The two sites of <see cref="SitesScenario"/> without its trouble, for situations that seeds hardly reach.
/// </summary>
internal abstract class SitesStory(SimWorld world) : SitesScenario(world)
{
    protected Guest Guest => Sites[0].Guests[0];

    protected SeriesRecord Primary => Guest.Series!;

    protected SeriesRecord Standby => Sites[1].Guests[0].Series!;

    public static void Tell(string name, Func<SimWorld, Scenario> story)
    {
        SimResult result = SimRunner.Run(name, 1, story);
        Assert.True(result.Failure is null, result.Report);
    }

    /// <summary>Builds the sites, and leaves the primary without a plan and without writes.</summary>
    protected void BuildQuiet(string? name = null)
    {
        Build(name);
        Guest.Settle();
        Guest.OnlyWrites = true;
        PlanRecord plan = Sites[0].Watch.Store.Backups.Plans.Values.Single();
        Sites[0].Admin.Do(new ControlRequest { PlanChange = new() { Plan = plan, Remove = true } });
        Until("the plan ends", () => Primary.Planned ? "it goes on" : null);
    }

    protected KnownBackup BackUp()
    {
        Sites[0].Admin.Do(new ControlRequest { SeriesSnapshot = new() { Series = Primary.Id } });
        Until("the backup", () => Primary.Waiting.Count > 0 ? "it waits" : null);
        return NewestOf(Primary)!;
    }

    protected void Verify() => Sites[0].Admin.Do(
        new ControlRequest { SeriesChange = new() { Series = Primary.Id, Change = SeriesChange.Verify } });

    protected void RemoveNewest()
    {
        NewestOf(Primary)!.MayVanish = true;
        SeriesChangeRequest removal = new() { Series = Primary.Id, Change = SeriesChange.RemoveBackup };
        removal.Backup = RepoFileName.Parse(Primary.State.Manifest)!.Value.Turn;
        Sites[0].Admin.Do(new ControlRequest { SeriesChange = removal });
        Until("the removal", () => Primary.Removals.Count > 0 ? "it waits" : null);
    }

    protected void AwaitApplied(KnownBackup backup) =>
        Until("the cycle", () => NewestOf(Standby) == backup ? Checkers[1].CheckBase() : "it has another backup");
}
