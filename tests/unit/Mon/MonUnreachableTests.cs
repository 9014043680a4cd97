using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>OSDs whose heartbeats come and that other OSDs do not reach.</summary>
public sealed class MonUnreachableTests
{
    private readonly MonFixture _mon = new();

    [Fact]
    [Reaches("mon: OSD down that its peers do not reach")]
    public void An_osd_that_its_peers_do_not_reach_is_down_until_they_do_and_put_out_in_time()
    {
        _mon.WithOsds(5).WithPool(pgs: 32);
        CutOff(4);
        Beat(4);
        Assert.True(Osd(4).Up, "not at once");
        Beat(2);
        Assert.False(Osd(4).Up);
        Assert.True(Osd(4).In);
        Assert.Contains("osd.4 on h4: osd.0, osd.1, osd.2 and 1 more do not reach it at 10.1.0.5:7000",
            Details("OSD_DOWN"), StringComparison.Ordinal);

        ControlReply refused = Boot(4);
        Assert.Equal(ControlStatus.StatusWrongState, refused.Status);
        Assert.Contains("do not reach it", refused.Text, StringComparison.Ordinal);
        Beat(600);
        Assert.True(Osd(4).AutoOut);

        _heals = true;
        Beat(1);
        Assert.Equal(ControlStatus.StatusOk, Boot(4).Status);
        Assert.True(Osd(4) is { Up: true, In: true, Unreachable: false, DownReason: "" });
        Beat(30);
        Assert.True(Osd(4).Up);
    }

    [Fact]
    public void An_osd_that_is_started_with_another_address_comes_back_at_once()
    {
        _mon.WithOsds(5).WithPool(pgs: 32);
        CutOff(4);
        Beat(7);
        Assert.False(Osd(4).Up);
        OsdBootRequest moved = MonFixture.BootOf(4);
        moved.ClusterAddress = "10.2.0.5:7000";
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(new ControlRequest { OsdBoot = moved }).Status);
    }

    [Fact]
    public void An_osd_whose_slow_device_holds_up_its_links_stays_up_and_no_network_is_blamed()
    {
        _mon.WithOsds(5).WithPool(pgs: 32);
        CutOff(4);
        _isSlow = osd => osd == 4;
        Beat(30);
        Assert.True(Osd(4).Up);
        Assert.NotEmpty(Details("OSD_SLOW"));
        Assert.Empty(Details("OSD_UNREACHABLE"));
        _isSlow = _ => false;
        Beat(7);
        Assert.False(Osd(4).Up);
    }

    [Fact]
    public void The_osds_of_one_host_alone_take_nobody_down()
    {
        _mon.WithOsds(8, perHost: 4).WithOsds(1).WithPool(pgs: 32);
        _misses = (by, osd) => by < 4 && osd >= 4;
        Beat(30);
        Assert.All(_mon.Map.Osds, osd => Assert.True(osd.Up));
        Assert.NotEmpty(Details("OSD_UNREACHABLE"));
    }

    /// <summary>Both halves say the same of each other.</summary>
    [Theory]
    [InlineData(6, 3)]
    [InlineData(7, 3)]
    public void A_network_that_fell_apart_takes_no_half_of_the_cluster_down(int osds, int half)
    {
        _mon.WithOsds(osds).WithPool(pgs: 64);
        _misses = (by, osd) => by < half != osd < half;
        _leads = _ => false;
        Beat(30);
        Assert.All(_mon.Map.Osds, osd => Assert.True(osd.Up));
    }

    [Fact]
    public void Health_names_two_osds_that_do_not_reach_each_other_and_the_one_that_a_pg_misses()
    {
        _mon.WithOsds(3).WithPool(pgs: 8);
        _misses = (by, osd) => by + osd == 3 && by != 0 && osd != 0;
        Beat(6);
        Assert.All(_mon.Map.Osds, osd => Assert.True(osd.Up));
        Assert.Equal("osd.1 and osd.2 do not reach each other", Details("OSD_UNREACHABLE"));
        Assert.Contains(": osd.2 is not reached by osd.1", Details("PG_DEGRADED"), StringComparison.Ordinal);
        Assert.Contains(": osd.1 is not reached by osd.2", Details("PG_DEGRADED"), StringComparison.Ordinal);
    }

    [Fact]
    public void An_osd_that_leads_others_stays_up_whatever_is_said_of_it()
    {
        _mon.WithOsds(5).WithPool(pgs: 32);
        CutOff(4);
        _leads = _ => true;
        Beat(30);
        Assert.True(Osd(4).Up);
        Assert.Contains("osd.4 on h4 at 10.1.0.5:7000: osd.0, osd.1, osd.2 and 1 more do not reach it",
            Details("OSD_UNREACHABLE"), StringComparison.Ordinal);
    }

    /// <summary>It does not dial those that only want to know whether they reach it, so it
    /// would stay down for ever.</summary>
    [Fact]
    public void An_osd_of_an_older_version_stays_up()
    {
        _mon.WithOsds(5).WithPool(pgs: 32);
        CutOff(4);
        _isOlder = osd => osd == 4;
        Beat(30);
        Assert.True(Osd(4).Up);
        Assert.NotEmpty(Details("OSD_UNREACHABLE"));
    }

    /// <summary>Whether an OSD says that it does not reach another one.</summary>
    private Func<uint, uint, bool> _misses = (_, _) => false;

    private Func<uint, bool> _leads = _ => true;
    private Func<uint, bool> _isOlder = _ => false;
    private Func<uint, bool> _isSlow = _ => false;
    private bool _heals;

    private void CutOff(uint cut)
    {
        _misses = (by, osd) => by == cut || osd == cut;
        _leads = osd => osd != cut;
    }

    /// <summary>All OSDs that are up report twice a second.</summary>
    private void Beat(int seconds)
    {
        for (int i = 0; i < 2 * seconds; i++)
        {
            _mon.Now += Units.NanosPerSecond / 2;
            foreach (OsdInfo osd in _mon.Map.Osds.ToArray()) { Beat(osd); }
            _mon.Tick();
        }
    }

    private void Beat(OsdInfo osd)
    {
        if (!osd.Up) { return; }
        uint id = osd.Id.Value;
        OsdHeartbeatRequest beat = _mon.HeartbeatOf(id);
        if (_isSlow(id)) { beat.Condition = new OsdCondition { Trouble = OsdTrouble.Slow }; }
        foreach (PgStat stat in beat.Pgs)
        {
            if (stat.Role is not PgRole.Leader) { continue; }
            if (!_leads(id)) { stat.Role = PgRole.Candidate; }
            foreach (uint other in stat.MembersSeen.ToArray())
            {
                if (!_heals && _misses(id, other)) { _ = stat.MembersSeen.Remove(other); }
            }
        }
        foreach (OsdInfo other in _mon.Map.Osds)
        {
            if (other.Id != osd.Id && !_isOlder(id))
            {
                (!_heals && _misses(id, other.Id.Value) ? beat.SilentPeers : beat.HeardPeers).Add(other.Id.Value);
            }
        }
        _mon.Do(new ControlRequest { OsdHeartbeat = beat });
    }

    private ControlReply Boot(uint id) => _mon.Do(new ControlRequest { OsdBoot = MonFixture.BootOf(id) });

    private OsdInfo Osd(uint id) =>
        _mon.Map.TryGetOsd(new OsdId(id), out OsdInfo? osd) ? osd : throw new InvalidOperationException();

    private string Details(string code) =>
        string.Join("; ", _mon.Health().Items.Where(item => item.Code == code).SelectMany(item => item.Details));
}
