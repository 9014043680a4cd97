using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Snapshots;

/// <summary>Goal: no server that would damage a snapshot is in the cluster when the first one is taken.</summary>
public sealed class SwitchTests() : SnapFixture(areOsdsNew: false)
{
    [Fact]
    public void The_refusal_names_each_osd_and_the_command()
    {
        Report(0, isNew: false, writesOnce: false);
        Report(1, writesOnce: false);
        Stop(2);
        Refused(Mon.Do(Create("s", A)), StatusAgain, "has not reported its format");
        Pass(5000);
        Refused(Mon.Do(Create("s", A)), StatusWrongState, "Start or remove osd.2. Upgrade osd.0. The old format is on "
            + "osd.1. 'fastblock config set osd write_once all'");
        Assert.False(Mon.Map.Cluster!.Has(ClusterFlag.Snapshots));
    }

    [Fact]
    public void An_osd_that_is_down_counts_by_its_last_run()
    {
        Upgrade();
        Ok(Boot(2, isNew: true));
        Stop(2);
        Ok(Boot(1, isNew: false));
        Stop(1);
        Mon.Facts.Reset(Mon.Now);
        Refused(Mon.Do(Create("s", A)), StatusWrongState, "Start or remove osd.1. ");
        Ok(Boot(1, isNew: true));
        Report(1);
        _ = Take("s");
    }

    [Fact]
    public void An_older_osd_that_boots_between_the_command_and_its_round_stops_it()
    {
        Upgrade();
        Assert.Equal(StatusAgain, Mon.Do(Create("s", A)).Status);
        Ok(Boot(1, isNew: false));
        Advance();
        Assert.Equal("", NamesOf());
    }

    [Fact]
    public void Afterwards_older_servers_are_refused_and_a_monitor_may_be_down()
    {
        Upgrade();
        _ = Take("s");
        Refused(Boot(1, isNew: false), StatusPermission, "upgrade fastblock there");
        Ok(Boot(1, isNew: true));
        MonAddRequest add = new() { StoreUuid = OwnerOf(7), Address = "10.0.0.9:7300", Level = Levels.Own };
        Refused(Mon.Do(new() { MonAdd = add }), StatusWrongState, "upgrade fastblock there");
        Ok(Mon.Do(new() { MonAdd = new(add) { Features = (ulong)AnnouncedFeatures.OfMon } }));
        Refused(Mon.Do(new() { ClusterFlags = new() { Clear = (ulong)ClusterFlag.Snapshots } }), StatusInvalid, "flag");
        Mon.Facts.AllMonsHave = _ => false;
        _ = Take("t");
    }

    private void Upgrade()
    {
        for (uint osd = 0; osd < 3; osd++) { Report(osd); }
        Assert.True(Mon.Tick());
    }

    private ControlReply Boot(uint osd, bool isNew) => Mon.Do(
        new() { OsdBoot = new(MonFixture.BootOf(osd)) { Features = isNew ? (ulong)AnnouncedFeatures.OfOsd : 0 } });

    private void Stop(uint osd)
    {
        OsdHeartbeatRequest beat = Mon.HeartbeatOf(osd);
        Ok(Mon.Do(new() { OsdStop = new() { Id = osd, DeviceUuid = beat.DeviceUuid, Boots = beat.Boots } }));
    }
}
