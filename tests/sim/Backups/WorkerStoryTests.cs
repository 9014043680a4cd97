using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>Goal: workers cope with the faults of stores, machines and operators that stop no job.</summary>
public sealed class WorkerStoryTests
{
    [Fact]
    public void A_job_that_uploads_nothing_notices_a_wrong_clock_of_the_store() =>
        SitesStory.Tell("wrongclock", world => new WrongClock(world));

    [Fact]
    public void A_worker_whose_machine_has_stood_still_keeps_a_pinned_backup() =>
        SitesStory.Tell("stoodstill", world => new StoodStill(world));

    [Fact]
    public void Refused_deletions_are_reported_until_they_work() =>
        SitesStory.Tell("undeleted", world => new RefusedDeletions(world));

    [Fact]
    public void A_busy_worker_forgets_replaced_credentials() =>
        SitesStory.Tell("replacedrepo", world => new ReplacedCredentials(world));

    [Fact]
    public void Two_primaries_that_rejoin_each_other_are_told_to_promote_one() =>
        SitesStory.Tell("noprimary", world => new CrossedRejoins(world));

    [Fact]
    public void Monitors_that_have_forgotten_a_promotion_do_not_announce_a_standby() =>
        SitesStory.Tell("forgotten", world => new ForgottenPromotion(world));

    [Fact]
    public void A_worker_that_wakes_after_a_promotion_does_not_own_the_image()
    {
        (LateWorker? undisturbed, SabotageKind defect) = (null, Sabotage.InUse);
        SitesStory.Tell("lateworker", world => undisturbed = new LateWorker(world, long.MaxValue));
        foreach (int earlier in (int[])[1, 2, 3])
        {
            Sabotage.Use(defect); // each run switches it off
            SitesStory.Tell("lateworker", world => new LateWorker(world, undisturbed!.Requests - earlier));
        }
    }

    [Fact]
    public void A_worker_that_is_not_fenced_is_noticed() => Defect.MustBeNoticed(SabotageKind.WorkerNotFenced,
        "a worker owns", A_worker_that_wakes_after_a_promotion_does_not_own_the_image);

    /// <summary>Freezes the standby's workers when one owns an image, or earlier, at a request to the monitor. Then it
    /// promotes that site.</summary>
    private sealed class LateWorker(SimWorld world, long lastRequest) : SitesStory(world)
    {
        /// <summary>Number of the monitor's requests at the freeze.</summary>
        public long Requests { get; private set; }

        public override void Run()
        {
            Build();
            Site site = Sites[1];
            bool IsOwned() => site.Watch.Store.Map.Images.Any(image => image.Owned);
            Until("an idle standby", () => Standby.Base is null || IsOwned() ? "it is in a cycle" : null);
            Await("the next cycle",
                () => (Requests = site.Mons[0].Server!.Counters.Requests) >= lastRequest || IsOwned(),
                30 * Units.NanosPerSecond);
            site.Workers.ForEach(worker => worker.Host.Process?.Pause(500 * Units.NanosPerMilli));
            WasForced = Sides[1].Guest.Rests = true;
            site.Admin.Do(() => Sides[1].PromoteAsync(force: true));
            World.RunFor(2 * Units.NanosPerSecond);
        }
    }

    private sealed class ForgottenPromotion(SimWorld world) : SitesStory(world)
    {
        public override void Run()
        {
            Build();
            Until("a standby", () => Standby.Base is null ? "it has no base" : null);
            Site site = Sites[1];
            new Disasters(this, site).RestoreMonitor(meanwhile: () =>
            {
                WasForced = true;
                site.Admin.Do(() => Sides[1].PromoteAsync(force: true));
                Until("the split", () => Primary.State.Split.Length > 0 ? null : "it is unseen");
                Sides[1].Guest.Settle();
            });
            Until("the advice", () =>
                Standby.Trouble.Contains("mirror rm --force", StringComparison.Ordinal) ? null : Standby.Trouble);
            _ = BackUp();
            Assert.NotEmpty(Primary.State.Split);
        }
    }

    private sealed class WrongClock(SimWorld world) : SitesStory(world)
    {
        public override void Run()
        {
            BuildQuiet();
            _ = BackUp();
            _ = BackUp();
            Sites[0].Workers.ForEach(worker => worker.Host.Kill());
            Store.SkewMillis = -3_600_000;
            Sites[0].Workers[0].Start();
            RemoveNewest();
            Assert.Contains("differ by 60 minutes", Primary.State.Warning, StringComparison.Ordinal);
            Store.SkewMillis = 0;
            Until("the warning ends", () => Primary.State.Warning is [_, ..] warning ? warning : null);
        }
    }

    /// <summary>The job stops between its listing and its expiry. The listing has only pins that end meanwhile.
    /// </summary>
    private sealed class StoodStill(SimWorld world) : SitesStory(world)
    {
        public override void Run()
        {
            BuildQuiet();
            KnownBackup pinned = BackUp();
            SiteClient reader = Sites[0].NewClient("reader");
            reader.Seat.Do(new BackupPin(RepoOf(reader), SeriesFolder.Parse(Primary.Folder)!.Value,
                [FolderOf(Primary.Folder).Listed[^1]], error => Assert.Fail(error.Message)).Start);
            RemoveNewest();
            _ = BackUp();
            bool hasStood = false;
            Store.OnChanged += path =>
            {
                if (hasStood || !path.Contains($"/pin-{Primary.Turn:x16}", StringComparison.Ordinal)) { return; }
                hasStood = true;
                long nanos = 2 * Options.GraceMillis * Units.NanosPerMilli;
                World.Schedule(1, () => Sites[0].Workers.ForEach(worker => worker.Host.StandStill(nanos)));
            };
            Verify();
            Until("the verification", () => hasStood && Primary.State.Verifying is null ? null : "it runs");
            _ = BackUp();
            Assert.All(pinned.Files, path => Assert.Contains(path, Store.Files.Keys));
        }
    }

    private sealed class RefusedDeletions(SimWorld world) : SitesStory(world)
    {
        public override void Run()
        {
            BuildQuiet();
            _ = BackUp();
            Assert.Equal(0, Primary.State.UndeletedBytes);
            Store.Outage = StoreFault.Denied;
            for (int i = 0; i < 5; i++) { _ = BackUp(); }
            Assert.InRange(Primary.State.UndeletedBytes, 1, Primary.State.StoredBytes - 1);
            Store.Outage = null;
            _ = BackUp();
            _ = BackUp();
            Assert.Equal(0, Primary.State.UndeletedBytes);
        }
    }

    private sealed class ReplacedCredentials(SimWorld world) : SitesStory(world)
    {
        public override void Run()
        {
            BuildQuiet();
            (Site site, WorkerNode worker) = (Sites[0], Sites[0].Workers[0]);
            site.Workers.ForEach(one => one.Host.Kill());
            worker.Start();
            _ = BackUp();
            site.Osds[0].Host.Process!.Pause(10 * Units.NanosPerSecond); // so the next job lasts
            RepoAccess renewed = new(Access) { SecretKey = "new" };
            site.Admin.Do(new ControlRequest
            {
                RepoAdd = new() { Repo = site.Watch.Store.Backups.Repos[site.Repo], Access = renewed },
            });
            Verify();
            World.RunFor(2 * Units.NanosPerSecond);
            Assert.False(Primary.Worker.IsEmpty);
            Assert.Equal([true, false], worker.Stores.TakeLast(2).Select(store => store.IsClosed));
        }
    }

    private sealed class CrossedRejoins(SimWorld world) : SitesStory(world)
    {
        public override void Run()
        {
            Build();
            Until("a standby", () => Standby.Base is null ? "it has no base" : null);
            WasForced = true;
            Sites[1].Admin.Do(() => Sides[1].PromoteAsync(force: true));
            Until("the split", () => Sides.TrueForAll(side => side.Series.State.Split.Length > 0) ? null : "unseen");
            Sides.ForEach(side => side.Guest.Settle());
            Sites.ForEach(site => site.Workers.ForEach(worker => worker.Host.Kill()));
            Sides.ForEach(side => side.Site.Admin.Do(side.RejoinAsync));
            Sites.ForEach(site => site.Workers.ForEach(worker => worker.Start()));
            Until("the advice", () => Sides.TrueForAll(side =>
                side.Series.Trouble.Contains("promote --force", StringComparison.Ordinal)) ? null : "there is none");
            Settle();
        }
    }
}
