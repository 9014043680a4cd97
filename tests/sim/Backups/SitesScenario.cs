using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>Two clusters hand an image or group to and fro through one repository. Commands come at any time, and are
/// killed and repeated; even seeds also use force. At rest two primaries are reported, and after the operator's remedy
/// one is left, whose standby equals it.</summary>
internal class SitesScenario(SimWorld world) : RepoScenario(world)
{
    protected List<SiteOperator> Sides { get; } = [];

    protected List<SideChecker> Checkers { get; } = [];

    public bool WasForced { get; protected set; }

    public override string Describe() => $"{base.Describe()}, {Checkers.Sum(one => one.Bases)} bases read, "
        + $"{Checkers.Sum(one => one.Promotions)} promotions{(WasForced ? ", with force" : "")}";

    public SideChecker CheckerOf(Site site) => Checkers[Sites.IndexOf(site)];

    public override void Run()
    {
        Build();
        Store.CopiesLeft = Any(0, 3, int.MaxValue, int.MaxValue);
        BeginTrouble();
        for (long end = World.Now + TroubleNanos; World.Now < end; World.RunFor(Millis(300)))
        {
            Interfere(Any([.. Sides]));
        }
        EndTrouble();
        Sites.ForEach(site => site.Admin.Finish());
        Sides.ForEach(side => side.Guest.Rests = true);
        Settle();
        CheckContents();
    }

    /// <param name="name">Of the guest; null = any.</param>
    protected void Build(string? name = null)
    {
        Site first = AddSite("a", mons: World.Seed % 11 == 5 ? 3 : 1, osds: 1);
        Site second = AddSite("b", mons: World.Seed % 11 == 6 ? 3 : 1, osds: World.Seed % 11 == 7 ? 3 : 1);
        // An encrypted clone that has gone its own way cannot rejoin, so seeds with force have none.
        name ??= World.Seed % 6 == 3 ? Contents.Sealed
            : Any(Guest.Group, Guest.Group, Guest.Group, Guest.Plain, Contents.Secret, Guest.Clone);
        Create(first, new Guest(first, name));
        second.Guests.Add(new Guest(second, name));
        second.Guests[0].Ledger.Last.After = [];
        foreach ((Site site, Site other) in new[] { (first, second), (second, first) })
        {
            Sides.Add(new SiteOperator(this, site, other));
            Checkers.Add(new SideChecker(this, site, other));
            site.Watch.OnChanged += Checkers[^1].OnChanged;
        }
        BeginWork();
        Until("the first backup", () => NewestOf(first.Guests[0].Series) is null ? "there is none" : null);
        second.Admin.Do(Sides[1].AddAsync);
    }

    private void Interfere(SiteOperator side)
    {
        if (side.Site.Admin.IsBusy) { return; }
        bool isPrimary = side.Series.Role is SeriesRole.Primary;
        side.Guest.Rests = false;
        switch (World.Prng.Below(8))
        {
            case 0 or 1:
                if (isPrimary && World.Prng.Below(10) == 0) { side.Guest.Crash(); }
                side.Guest.Rests = World.Prng.Below(8) > 0;
                World.RunFor(Millis(100));
                Give(side, side.DemoteAsync);
                break;
            case 2 or 3 when World.Seed % 2 == 0 && !isPrimary:
                if (Any(true, false)) { FreezeWithinCycle(side.Site); }
                WasForced = true;
                Give(side, () => side.PromoteAsync(force: true));
                break;
            case 2 or 3 or 4 when side.Series.State.Split.Length > 0:
                side.Guest.Rests = true;
                World.RunFor(Millis(100));
                Give(side, side.RejoinAsync);
                break;
            default: Give(side, () => side.PromoteAsync(force: false)); break;
        }
    }

    private void FreezeWithinCycle(Site site)
    {
        ulong revision = site.Watch.Revision + 2 + World.Prng.Below(8UL);
        _ = World.RunUntil(() => site.Watch.Revision >= revision, Units.NanosPerSecond);
        World.RunFor(Any(0, Millis(20)));
        site.Workers.ForEach(worker => worker.Host.Process?.Pause(Millis(1000)));
    }

    /// <summary>Begins a command. Some are killed on their way, and most of those are repeated.</summary>
    private void Give(SiteOperator side, Func<ReactorTask> command)
    {
        side.Site.Admin.Begin(command);
        if (World.Prng.Below(5) > 0 || World.RunUntil(() => !side.Site.Admin.IsBusy, Millis(15))) { return; }
        CountFault();
        side.Site.RestartAdmin();
        if (World.Prng.Below(4) > 0) { Give(side, command); }
    }

    protected void Settle()
    {
        long forcesAt = World.Now + (3 * Units.NanosPerSecond);
        Until("one primary, and its standby", () => Remedy(force: WasForced && World.Now > forcesAt));
        int at = Sides.FindIndex(side => side.Series.Role is SeriesRole.Standby);
        (SiteOperator standby, SiteOperator primary) = (Sides[at], Sides[1 - at]);
        primary.Guest.Settle();
        primary.Guest.Rests = false;
        World.RunFor(Millis(600));
        primary.Guest.Settle();
        Until("the standby equals the primary", () =>
        {
            if (WasForced) { standby.MakeWay(); }
            return WhyBehind(standby.Series, primary.Guest) ?? Checkers[at].CheckBase();
        });
        Until("no second primary is reported",
            () => Sides.Select(side => side.Series.State.Split).FirstOrDefault(text => text.Length > 0));
        Sites.ForEach(AwaitOnlyBases);
    }

    /// <summary>Does what the state of one site asks of its operator. Only a reported split is rejoined.</summary>
    /// <returns>Null once a standby follows the only primary.</returns>
    private string? Remedy(bool force)
    {
        int at = World.Prng.Below(2);
        SiteOperator side = Sides[at];
        (SeriesRecord own, SeriesRecord other) = (side.Series, Sides[1 - at].Series);
        switch (own.Role, other.Role)
        {
            case (SeriesRole.Standby, SeriesRole.Primary) when own.Folder == other.Folder: return null;
            case (SeriesRole.Promoting, _): side.Site.Admin.Begin(() => side.PromoteAsync(WasForced)); break;
            case (SeriesRole.Standby, SeriesRole.Standby): side.Site.Admin.Begin(() => side.PromoteAsync(force)); break;
            case (_, SeriesRole.Primary) when WasForced && own.State.Split.Length > 0:
                side.Site.Admin.Begin(side.RejoinAsync);
                break;
            default: break;
        }
        side.Site.Admin.Finish();
        return $"{own.Role} and {other.Role}: {side.Site.Admin.Failure}";
    }
}
