using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Goal: an OSD whose disk lacks margins is an error, and gets only replicas that need a place.</summary>
public sealed class MonMarginTests
{
    private const uint Old = 3;

    private readonly MonFixture _mon = new MonFixture().WithOsds(3).WithPool().WithOsds(1);

    [Fact]
    public void It_is_an_error_and_no_data_move_onto_it()
    {
        Settle(lacksMargins: true);
        HealthItem item = Assert.Single(_mon.Health().Items, item => item.Code == "OSD_NO_MARGINS");
        Assert.Equal(HealthLevel.HealthErr, item.Level);
        Assert.Matches("osd remake 3'", item.Advice);
        _ = _mon.Do(new() { PoolCreate = new() { Name = "new", PgCount = 8 } });
        Assert.Equal(16, _mon.Map.Pgs.Count());
        Settle(lacksMargins: true);
        Assert.DoesNotContain(_mon.Map.Pgs, IsOnOld);

        Settle(lacksMargins: false);
        Assert.False(_mon.HasHealth("OSD_NO_MARGINS"));
        Assert.Contains(_mon.Map.Pgs, IsOnOld);
    }

    [Fact]
    public void It_replaces_a_lost_replica()
    {
        Settle(lacksMargins: true);
        OsdStopRequest stop = new() { Id = 0, DeviceUuid = UuidBytes.ToBytes(MonFixture.Device(0)), Boots = 1 };
        _ = _mon.Do(new() { OsdStop = stop });
        _ = _mon.Do(new() { OsdMark = new() { Ids = { 0 } } });
        Settle(lacksMargins: true);
        Assert.Contains(_mon.Map.Pgs, IsOnOld);
    }

    [Fact]
    public void A_running_osd_is_emptied_and_may_be_remade_although_all_disks_are_old()
    {
        Settle(_ => true);
        Assert.DoesNotContain(_mon.Map.Pgs, IsOnOld);
        OsdNewRequest successor = MonFixture.NewOsd(9, "");
        successor.CheckOnly = true;
        ControlReply plan = _mon.Do(new() { OsdRemake = new() { Id = 0, Successor = successor } });
        Assert.True(plan.Status is ControlStatus.StatusOk, plan.Text);
        Assert.Equal(8u, plan.OsdRemakeResult.Moving);

        _ = _mon.Do(new() { OsdMark = new() { Ids = { 0 } } });
        Settle(_ => true);
        Assert.Contains(_mon.Map.Pgs, IsOnOld);
    }

    private static bool IsOnOld(PgInfo pg) => pg.Has(new OsdId(Old));

    private void Settle(bool lacksMargins) => Settle(id => lacksMargins && id == Old);

    private void Settle(Predicate<uint> lacksMargins)
    {
        for (int round = 0; round < 10; round++)
        {
            _mon.Now += Units.NanosPerSecond;
            foreach (OsdInfo osd in _mon.Map.Osds.FindAll(osd => osd.Up))
            {
                OsdHeartbeatRequest beat = _mon.HeartbeatOf(osd.Id.Value);
                beat.LacksMargins = lacksMargins(osd.Id.Value);
                _ = _mon.Do(new() { OsdHeartbeat = beat });
            }
            _ = _mon.Tick();
        }
    }
}
