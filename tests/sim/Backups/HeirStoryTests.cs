using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Tests.Sim.World;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>Goal: a new primary uploads only its changes, and an encrypted clone is never made of the wrong keys.
/// </summary>
public sealed class HeirStoryTests
{
    [Fact]
    public void Neither_way_of_a_planned_switch_uploads_data() =>
        SitesStory.Tell("wayback", world => new WayBack(world));

    [Fact]
    public void An_heir_uploads_what_the_former_primary_has_lost() =>
        SitesStory.Tell("lostheritage", world => new LostPacks(world));

    [Fact]
    public void An_encrypted_clone_needs_its_key_for_a_rollback() =>
        SitesStory.Tell("sealedclone", world => new ForcedClone(world));

    [Fact]
    public void A_standby_drops_the_keys_of_ancestors_after_its_primary() =>
        SitesStory.Tell("flatstandby", world => new FlatStandby(world));

    private abstract class Story(SimWorld world) : SitesStory(world)
    {
        protected void Demote(SiteOperator from, SiteOperator to)
        {
            from.Guest.Settle();
            to.Guest.Rests = true;
            Until("the standby", () => to.Series.Folder == from.Series.Folder ? null : "it follows another folder");
            from.Site.Admin.Do(from.DemoteAsync);
            Until("the last backup", () => to.Series.State.Heir.IsEmpty ? "it is not applied" : null);
        }

        /// <returns>The first backup of the new primary.</returns>
        protected KnownBackup Promote(SiteOperator heir)
        {
            heir.Site.Admin.Do(() => heir.PromoteAsync(force: false));
            Until("a backup", () => WhyBehind(heir.Series, heir.Guest));
            return FolderOf(heir.Series.Folder).Backups.Values.First();
        }

        protected bool IsUploaded(string path) =>
            path.Contains("/pack-", StringComparison.Ordinal) && !Store.Copies.Contains(path);
    }

    private sealed class WayBack(SimWorld world) : Story(world)
    {
        public override void Run()
        {
            Access.Key = ByteString.CopyFrom(new byte[32]);
            Build(Guest.Plain);
            Sites[0].Plan(Guest, Rules);
            foreach (int from in (int[])[0, 1, 0])
            {
                Demote(Sides[from], Sides[1 - from]);
                KnownBackup first = Promote(Sides[1 - from]);
                Assert.Contains(first.Files, Store.Copies.Contains);
                Assert.DoesNotContain(first.Files, IsUploaded);
            }
            Settle();
            CheckContents();
        }
    }

    private sealed class LostPacks(SimWorld world) : Story(world)
    {
        public override void Run()
        {
            Build(Guest.Plain);
            Demote(Sides[0], Sides[1]);
            Store.Under($"series/{Primary.Folder}/pack-").ToList().ForEach(Store.Lose);
            KnownBackup first = Promote(Sides[1]);
            Assert.Contains(first.Files, IsUploaded);
            Assert.False(FolderOf(Standby.Folder).IsDamaged(first));
            CheckContents();
        }
    }

    private sealed class FlatStandby(SimWorld world) : Story(world)
    {
        public override void Run()
        {
            BuildQuiet(Contents.Sealed);
            AwaitApplied(BackUp());
            Assert.NotEmpty(Sides[1].Guest.Images[0].Ancestors);
            SiteClient client = Guest.Client;
            client.Do(async () => await new ImageAdmin(client.Calls)
                .FlattenAsync(await client.OpenAsync(Guest.Name), client.Mon.Map.Epoch, room: null));
            AwaitApplied(BackUp());
            AwaitApplied(BackUp());
            Assert.Empty(Sides[1].Guest.Images[0].Ancestors);
        }
    }

    private sealed class ForcedClone(SimWorld world) : Story(world)
    {
        public override void Run()
        {
            BuildQuiet(Contents.Sealed);
            AwaitApplied(BackUp());
            Sites[1].Workers.ForEach(worker => worker.Host.Kill());
            Overwrite();
            _ = BackUp();

            // The cycle writes its data, and dies before its snapshot.
            ulong applied = Standby.Base.Id;
            Sites[1].Workers[0].Start();
            Await("a cycle", () => Standby.Waiting.Count > 0, 30 * Units.NanosPerSecond);
            Sites[1].Workers[0].Host.Kill();
            Assert.Equal(applied, Standby.Base.Id);

            (WasForced, SiteOperator side) = (true, Sides[1]);
            side.Guest.Rests = true;
            side.Site.Admin.Begin(() => side.PromoteAsync(force: true));
            side.Site.Admin.Finish();
            Assert.Equal(SeriesRole.Promoting, Standby.Role);
            side.Keys = Contents.Keyring;
            side.Site.Admin.Do(() => side.PromoteAsync(force: true));
            side.Guest.Settle();
            CheckContents();
        }

        private void Overwrite()
        {
            Guest.Rests = false;
            World.RunFor(3 * Units.NanosPerSecond);
            Guest.Settle();
        }
    }
}
