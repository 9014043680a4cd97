using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Mon.Snapshots;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Goal: an upgraded cluster scrubs its old blocks once, and says when that stalls.</summary>
public sealed class ChecksumUpgradeTests : SnapFixture
{
    [Fact]
    public void The_scrub_is_due_when_the_level_rises()
    {
        Mon.Facts.AllMonsHaveOwnLevel = () => false;
        Upgrade();
        Assert.Equal(0, Mon.Map.Cluster!.ScrubDueMillis);
        Mon.Facts.AllMonsHaveOwnLevel = () => true;
        _ = Mon.Tick();
        Assert.Equal(Mon.WallMillis, Mon.Map.Cluster!.ScrubDueMillis);
    }

    [Fact]
    public void Health_warns_while_the_scrub_makes_no_progress()
    {
        Mon.Facts.AllMonsHaveOwnLevel = () => false;
        Upgrade();
        Assert.False(IsOverdue(checkedPgs: 0));
        Pass(2 * Hour);
        Assert.False(IsOverdue(checkedPgs: 0));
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

    /// <summary>Makes the cluster one of the previous level whose OSDs run this release.</summary>
    private void Upgrade()
    {
        MonChanges changes = new(Mon.Store);
        changes.Put(MapKeys.Cluster, (Mon.Map.Cluster! with { Level = Levels.Previous }).ToBytes());
        Mon.Apply(changes);
        for (uint osd = 0; osd < 3; osd++) { Ok(Mon.Do(new() { OsdBoot = MonFixture.BootOf(osd) })); }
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
}
