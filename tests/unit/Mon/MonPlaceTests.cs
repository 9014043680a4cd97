using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Hosts, racks, and the machines that OSDs run on.</summary>
public sealed class MonPlaceTests
{
    private readonly MonFixture _mon = new();

    [Fact]
    public void Osds_without_a_rack_are_no_rack_of_their_own()
    {
        Add(0, "a", "r1");
        Add(1, "b", "r2");
        Add(2, "c", "");
        ControlReply refused = CreatePool();
        Assert.Equal(ControlStatus.StatusWrongState, refused.Status);
        Assert.Contains("there are 2", refused.Text, StringComparison.Ordinal);
        Assert.Equal(ControlStatus.StatusOk, Move(2, "", "r3").Status);
        Assert.Equal(ControlStatus.StatusOk, CreatePool().Status);
        Add(3, "d", "");
        Assert.DoesNotContain(_mon.Map.Pgs, pg => pg.Has(new OsdId(3)));
    }

    [Fact]
    public void Host_and_rack_can_be_changed_together_and_apart()
    {
        Add(0, "a", "r1");
        Move(0, "b", null);
        Assert.Equal(("b", "r1"), (Osd(0).Host, Osd(0).Rack));
        Move(0, "", "");
        Assert.Equal(("b", ""), (Osd(0).Host, Osd(0).Rack));
        Assert.Equal(ControlStatus.StatusNotFound, Move(7, "b", null).Status);
        Assert.Equal(ControlStatus.StatusInvalid, Move(0, "", null).Status);
        Assert.Equal(ControlStatus.StatusInvalid, Move(0, "a\nb", null).Status);
    }

    [Fact]
    public void A_host_in_two_racks_is_a_warning()
    {
        Add(0, "a", "r1", "a");
        Add(1, "a", "r2", "a");
        Assert.True(_mon.HasHealth("HOST_IN_TWO_RACKS"));
        Move(1, "", "r1");
        Assert.False(_mon.HasHealth("HOST_IN_TWO_RACKS"));
    }

    [Fact]
    public void An_osd_that_went_to_another_machine_is_a_warning_until_it_is_moved()
    {
        Add(0, "a.example", "", "a.example");
        Assert.False(_mon.HasHealth("OSD_ON_OTHER_HOST"));
        Boot(0, "b.example");
        Assert.Contains("osd move 0 --host b.example'",
            Assert.Single(_mon.Health().Items, item => item.Code == "OSD_ON_OTHER_HOST").Advice);
        Move(0, "b.example", null);
        Assert.False(_mon.HasHealth("OSD_ON_OTHER_HOST"));
    }

    /// <summary>Older versions cut names at the first dot: three machines in three racks are one host there.</summary>
    [Fact]
    public void Records_with_cut_names_are_no_warning_after_an_upgrade_and_new_osds_join_their_host()
    {
        for (uint i = 0; i < 3; i++) { Add(i, "store", $"r{i}"); }
        for (uint i = 0; i < 3; i++) { Boot(i, $"store.{(char)('a' + i)}.example"); }
        Assert.False(_mon.HasHealth("HOST_IN_TWO_RACKS"));
        Assert.False(_mon.HasHealth("OSD_ON_OTHER_HOST"));
        Assert.All(_mon.Map.Osds, osd => Assert.Equal("store", osd.Host));
        New(3, "store.a.example", "r0", "store.a.example");
        Assert.Equal("store", Osd(3).Host);
        New(4, "store.d.example", "r0", "store.d.example");
        Assert.Equal("store.d.example", Osd(4).Host);
    }

    [Fact]
    public void A_class_given_to_mkfs_outlasts_its_repetition_and_the_detected_one()
    {
        Assert.Equal(ControlStatus.StatusInvalid, NewOfClass("a b"));
        Assert.Equal(ControlStatus.StatusOk, NewOfClass("first"));
        Assert.Equal("first", Osd(0).DeviceClass);
        Assert.Equal(ControlStatus.StatusOk, NewOfClass("archive"));
        Assert.Equal(ControlStatus.StatusOk, NewOfClass(""));
        OsdBootRequest boot = MonFixture.BootOf(0);
        boot.DeviceClass = "hdd";
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(new ControlRequest { OsdBoot = boot }).Status);
        Assert.Equal("archive", Osd(0).DeviceClass);
    }

    private ControlStatus NewOfClass(string name)
    {
        OsdNewRequest request = MonFixture.NewOsd(0, "a");
        request.DeviceClass = name;
        return _mon.Do(new ControlRequest { OsdNew = request }).Status;
    }

    private void Add(uint id, string host, string rack, string machine = "")
    {
        New(id, host, rack, machine);
        Boot(id, machine);
    }

    private void New(uint id, string host, string rack, string machine)
    {
        OsdNewRequest request = MonFixture.NewOsd(id, host);
        (request.Rack, request.Machine) = (rack, machine);
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(new ControlRequest { OsdNew = request }).Status);
    }

    private void Boot(uint id, string machine)
    {
        OsdBootRequest request = MonFixture.BootOf(id);
        request.Machine = machine;
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(new ControlRequest { OsdBoot = request }).Status);
    }

    private ControlReply Move(uint id, string host, string? rack)
    {
        OsdMoveRequest request = new() { Host = host, Rack = rack ?? "", SetRack = rack is not null };
        request.Ids.Add(id);
        return _mon.Do(new ControlRequest { OsdMove = request });
    }

    private ControlReply CreatePool() => _mon.Do(new ControlRequest
    {
        PoolCreate = new PoolCreateRequest
        {
            Name = "vol",
            PgCount = 8,
            FailureDomain = FailureDomainKind.FailureDomainRack,
        },
    });

    private OsdInfo Osd(uint id) => _mon.Map.Osds.Single(osd => osd.Id == new OsdId(id));
}
