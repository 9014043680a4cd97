using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Mon.Snapshots;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Goal: an upgraded cluster gets sums by itself, and has no server that would take a block with one for
/// damaged.</summary>
public sealed class ChecksumSwitchTests() : SnapFixture(areOsdsNew: false)
{
    private bool HasSums => Mon.Map.Cluster!.Has(ClusterFlag.Sums);

    [Fact]
    public void The_checksums_switch_when_the_level_rises()
    {
        Mon.Facts.AllMonsHaveOwnLevel = () => false;
        Upgrade();
        Assert.False(HasSums);
        Mon.Facts.AllMonsHaveOwnLevel = () => true;
        _ = Mon.Tick();
        Assert.True(HasSums);
        Assert.Equal(Mon.WallMillis, Mon.Map.Cluster!.ScrubDueMillis);
    }

    [Fact]
    public void Health_warns_while_the_switch_or_the_scrub_makes_no_progress()
    {
        Mon.Facts.AllMonsHaveOwnLevel = () => false;
        Upgrade();
        Assert.False(IsOverdue(checkedPgs: 0));
        Pass(2 * Hour);
        Assert.True(IsOverdue(checkedPgs: 0));
        Mon.Facts.AllMonsHaveOwnLevel = () => true;
        Assert.False(IsOverdue(checkedPgs: 0));
        Pass(2 * Hour);
        Assert.False(IsOverdue(checkedPgs: 6));
        Pass(2 * Hour);
        Assert.False(IsOverdue(checkedPgs: 7));
        Pass(2 * Hour);
        Assert.True(IsOverdue(checkedPgs: 7));
        Assert.NotEqual(0, Mon.Map.Cluster!.ScrubDueMillis);
        Assert.False(IsOverdue(checkedPgs: 8));
        Assert.Equal(0, Mon.Map.Cluster!.ScrubDueMillis);
    }

    [Fact]
    public void Afterwards_older_servers_are_refused_and_there_is_no_way_back()
    {
        Upgrade();
        Refused(Boot(1, isNew: false), StatusPermission, "the checksums of 0.4.0");
        Ok(Boot(1, isNew: true));
        MonAddRequest add = new() { StoreUuid = OwnerOf(7), Address = "10.0.0.9:7300", Level = Levels.Own };
        add.Features = (ulong)(AnnouncedFeatures.OfMon & ~HelloFeatures.BlockSums);
        Refused(Mon.Do(new() { MonAdd = add }), StatusWrongState, "the checksums of 0.4.0");
        Ok(Mon.Do(new() { MonAdd = new(add) { Features = (ulong)AnnouncedFeatures.OfMon } }));
        Refused(Mon.Do(new() { ClusterFlags = new() { Clear = (ulong)ClusterFlag.Sums } }), StatusInvalid, "flag");
        Assert.True(HasSums);
    }

    [Fact]
    public void A_store_from_before_the_switch_learns_it_from_an_osd()
    {
        Ok(Boot(0, isNew: true));
        Report(0);
        _ = Mon.Tick();
        Assert.False(HasSums);
        Ok(Mon.Do(new() { OsdHeartbeat = new(Mon.HeartbeatOf(0)) { KeepsSums = true } }));
        Mon.Facts.AllMonsHave = features => !features.HasFlag(HelloFeatures.BlockSums);
        _ = Mon.Tick();
        Assert.False(HasSums);
        Mon.Facts.AllMonsHave = _ => true;
        _ = Mon.Tick();
        Refused(Boot(1, isNew: false), StatusPermission, "the checksums of 0.4.0");
    }

    /// <summary>Makes the cluster one of the previous level whose OSDs run this release.</summary>
    private void Upgrade()
    {
        MonChanges changes = new(Mon.Store);
        changes.Put(MapKeys.Cluster, (Mon.Map.Cluster! with { Level = Levels.Previous }).ToBytes());
        Mon.Apply(changes);
        for (uint osd = 0; osd < 3; osd++) { Ok(Boot(osd, isNew: true)); }
        _ = Mon.Tick();
    }

    /// <summary>Lets the OSDs report that so many of the eight PGs have been scrubbed.</summary>
    private bool IsOverdue(int checkedPgs)
    {
        for (uint osd = 0; osd < 3; osd++)
        {
            OsdHeartbeatRequest beat = Mon.HeartbeatOf(osd);
            foreach (PgStat stat in beat.Pgs) { stat.OldBlocksChecked = new PgId(stat.Pg).Number < checkedPgs; }
            Ok(Mon.Do(new() { OsdHeartbeat = beat }));
        }
        _ = Mon.Tick();
        return Mon.HasHealth("CHECKSUMS_OLD");
    }

    private ControlReply Boot(uint osd, bool isNew)
    {
        HelloFeatures features = AnnouncedFeatures.OfOsd & ~(isNew ? 0 : HelloFeatures.BlockSums);
        return Mon.Do(new() { OsdBoot = new(MonFixture.BootOf(osd)) { Features = (ulong)features } });
    }
}
