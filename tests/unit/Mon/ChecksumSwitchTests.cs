using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Tests.Unit.Mon.Snapshots;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Goal: no server that would take a block with a sum for damaged is in a cluster that has them.</summary>
public sealed class ChecksumSwitchTests() : SnapFixture(areOsdsNew: false)
{
    private bool HasSums => Mon.Map.Cluster!.Has(ClusterFlag.Sums);

    [Fact]
    public void The_switch_waits_for_every_monitor_and_osd()
    {
        Ok(Boot(0, isNew: true));
        Ok(Boot(1, isNew: false));
        Ok(Boot(2, isNew: true));
        Report(1, isNew: false);
        Refused(Switch(), StatusWrongState, "osd.1 is not known to have this version");
        Ok(Boot(1, isNew: true));
        Mon.Facts.AllMonsHave = features => !features.HasFlag(HelloFeatures.BlockSums);
        Refused(Switch(), StatusWrongState, "a monitor is not known to have this version");
        Assert.False(HasSums);
        Mon.Facts.AllMonsHave = _ => true;
        Ok(Switch());
        Assert.True(HasSums);
    }

    [Fact]
    public void Afterwards_older_servers_are_refused_and_there_is_no_way_back()
    {
        for (uint osd = 0; osd < 3; osd++) { Ok(Boot(osd, isNew: true)); }
        Ok(Switch());
        Refused(Boot(1, isNew: false), StatusPermission, "the checksums of 0.4.0");
        Ok(Boot(1, isNew: true));
        MonAddRequest add = new() { StoreUuid = OwnerOf(7), Address = "10.0.0.9:7300", Level = Levels.Own };
        add.Features = (ulong)(AnnouncedFeatures.OfMon & ~HelloFeatures.BlockSums);
        Refused(Mon.Do(new() { MonAdd = add }), StatusWrongState, "the checksums of 0.4.0");
        Ok(Mon.Do(new() { MonAdd = new(add) { Features = (ulong)AnnouncedFeatures.OfMon } }));
        Refused(Mon.Do(new() { ClusterFlags = new() { Clear = (ulong)ClusterFlag.Sums } }), StatusInvalid, "flag");
        Mon.Facts.AllMonsHave = _ => false;
        Ok(Switch());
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

    private ControlReply Switch() => Mon.Do(new() { UpgradeChecksums = new() });

    private ControlReply Boot(uint osd, bool isNew)
    {
        HelloFeatures features = AnnouncedFeatures.OfOsd & ~(isNew ? 0 : HelloFeatures.BlockSums);
        return Mon.Do(new() { OsdBoot = new(MonFixture.BootOf(osd)) { Features = (ulong)features } });
    }
}
