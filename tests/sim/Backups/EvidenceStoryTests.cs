using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>Goal: a volume counts as protected only on evidence, and workers restore the protection by themselves.
/// </summary>
public sealed class EvidenceStoryTests
{
    [Fact]
    public void A_move_to_an_incomplete_copy_is_found_without_a_backup() =>
        SitesStory.Tell("movedrepo", world => new IncompleteCopy(world));

    [Fact]
    public void A_trusted_copy_is_noticed() => Defect.MustBeNoticed(SabotageKind.MovedRepositoryTrusted,
        "no damage is reported", A_move_to_an_incomplete_copy_is_found_without_a_backup);

    [Fact]
    public void The_primary_learns_that_its_standby_has_stopped() =>
        SitesStory.Tell("deadstandby", world => new DeadStandby(world));

    [Fact]
    public void A_pause_of_the_primary_is_not_blamed_on_the_standby() =>
        SitesStory.Tell("pausedprimary", world => new PausedPrimary(world));

    [Fact]
    public void The_primary_replaces_a_pack_that_its_standby_cannot_read() =>
        SitesStory.Tell("rottenpack", world => new RottenPacks(world));

    [Fact]
    public void An_ignored_finding_is_noticed() => Defect.MustBeNoticed(SabotageKind.StandbyFindingIgnored,
        "the standby to go on", The_primary_replaces_a_pack_that_its_standby_cannot_read);

    [Fact]
    public void A_full_repository_loses_the_packs_of_a_killed_worker() =>
        SitesStory.Tell("orphans", world => new KilledWorker(world));

    [Fact]
    public void A_verification_ends_the_protection_by_a_rotten_backup() =>
        SitesStory.Tell("rottenbackup", world => new RottenBackup(world));

    [Fact]
    public void Damage_that_is_not_marked_is_noticed() => Defect.MustBeNoticed(SabotageKind.DamageNotMarked,
        "is called protected", A_verification_ends_the_protection_by_a_rotten_backup);

    private abstract class Story(SimWorld world) : SitesStory(world)
    {
        protected List<string> Packs =>
            [.. Store.Under($"series/{Primary.Folder}/pack-").Where(path => !Store.Damaged.ContainsKey(path))];

        /// <summary>Lets the guest write until the next backup has data.</summary>
        protected void Write()
        {
            Guest.Rests = false;
            World.RunFor(Units.NanosPerSecond);
            Guest.Settle();
        }
    }

    private sealed class IncompleteCopy(SimWorld world) : Story(world)
    {
        public override void Run()
        {
            BuildQuiet();
            Write();
            _ = BackUp();
            Sites[1].Workers.ForEach(worker => worker.Host.Kill());
            Packs.ForEach(Store.Lose);
            Site site = Sites[0];
            RepoRecord copy = new(site.Watch.Store.Backups.Repos[site.Repo]) { Location = "/copy" };
            site.Admin.Do(new ControlRequest { RepoAdd = new() { Repo = copy, Access = Access } });
            Until("the check", () => Primary.State.CheckedMove == 0 ? "it waits" : null);
            if (Primary.State.Damage.Length == 0) { throw new SimFailure("no damage is reported"); }
            Assert.True(Primary.State.NeedsRepair);
            Assert.False(FolderOf(Primary.Folder).IsDamaged(BackUp()));
        }
    }

    private sealed class RottenBackup(SimWorld world) : Story(world)
    {
        public override void Run()
        {
            BuildQuiet();
            KnownBackup backup = BackUp();
            Sites[1].Workers.ForEach(worker => worker.Host.Kill());
            foreach (string pack in Packs) { Store.Flip(pack, at: 20); }
            Verify();
            Until("the finding", () => Primary.State.Damage.Length == 0 ? "there is none" : null);
            Assert.NotEqual(backup.Manifest.TakenMs, Primary.State.ProtectedMs);
        }
    }

    private sealed class DeadStandby(SimWorld world) : Story(world)
    {
        public override void Run()
        {
            Build();
            Until("a report", () => Primary.State.Standbys is [{ AppliedMs: > 0 }] ? null : "there is none");
            Sites[1].Workers.ForEach(worker => worker.Host.Kill());
            World.RunFor(8 * Rules.EveryMs * Units.NanosPerMilli);
            Assert.InRange(Primary.State.Standbys[0].AppliedMs, 1, Standby.State.ProtectedMs);
            Assert.Contains("has the state of", StandbyText.DescribeLate(Primary), StringComparison.Ordinal);
            Sites[1].Workers.ForEach(worker => worker.Start());
            Until("the warning to end", () => StandbyText.DescribeLate(Primary) is [_, ..] late ? late : null);
        }
    }

    private sealed class PausedPrimary(SimWorld world) : Story(world)
    {
        public override void Run()
        {
            Build();
            Until("a report", () => Primary.State.Standbys is [{ AppliedMs: > 0 }] ? null : "there is none");
            Sites[0].Workers.ForEach(worker => worker.Host.Kill());
            World.RunFor(8 * Rules.EveryMs * Units.NanosPerMilli);
            long last = Primary.State.BackupMs;
            Sites[0].Workers.ForEach(worker => worker.Start());
            Await("a backup", () => Primary.State.BackupMs > last, 120 * Units.NanosPerSecond);
            Assert.Empty(StandbyText.DescribeLate(Primary));
        }
    }

    private sealed class RottenPacks(SimWorld world) : Story(world)
    {
        public override void Run()
        {
            BuildQuiet();
            AwaitApplied(BackUp());
            Sites[1].Workers.ForEach(worker => worker.Host.Kill());
            List<string> applied = Packs;
            Write();
            _ = BackUp();
            foreach (string pack in Packs.Except(applied)) { Store.Flip(pack, at: 20); }
            Sites[1].Workers.ForEach(worker => worker.Start());
            Until("the finding", () => Standby.Trouble.Contains("pack-", StringComparison.Ordinal) ? null : "none");
            long damaged = Primary.State.BackupMs;
            Until("the standby to go on", () =>
            {
                _ = BackUp();
                return Standby.State.ProtectedMs > damaged ? null : Standby.Trouble;
            });
            AwaitApplied(BackUp());
            Assert.NotEmpty(Primary.State.Damage);
        }
    }

    private sealed class KilledWorker(SimWorld world) : Story(world)
    {
        public override void Run()
        {
            BuildQuiet();
            _ = BackUp();
            Write();
            List<string> kept = Packs;
            List<WorkerNode> workers = Sites[0].Workers;
            Sites[0].Admin.Do(new ControlRequest { SeriesSnapshot = new() { Series = Primary.Id } });
            Await("a pack", () => Packs.Except(kept).Any(), 30 * Units.NanosPerSecond);
            workers.ForEach(worker => worker.Host.Kill());
            Store.Outage = StoreFault.Full;
            workers.ForEach(worker => worker.Start());
            Until("the room", () => Packs.Except(kept).FirstOrDefault());
            Store.Outage = null;
            Until("the backup", () => WhyBehind(Primary, Guest));
        }
    }
}
