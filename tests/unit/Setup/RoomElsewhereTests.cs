using System;
using Fastblock.Net.Proto;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Tests.Unit.Mon;
using Xunit;

namespace Fastblock.Tests.Unit.Setup;

public sealed class RoomElsewhereTests
{
    [Fact]
    public void A_pool_needs_its_failure_domains_among_the_OSDs_that_stay_in()
    {
        MonFixture mon = new MonFixture().WithOsds(8, perHost: 2).WithPool();
        Assert.Null(RoomElsewhere.WhyNoPlace(mon.Map, "h0"));
        _ = mon.Do(new() { OsdMark = new() { Ids = { 2 } } });
        Assert.Null(RoomElsewhere.WhyNoPlace(mon.Map, "h0"));
        _ = mon.Do(new() { OsdReweight = new() { Id = 3, Weight = 0 } });
        Assert.StartsWith("pool vol needs 3 hosts, and 2 would be left", RoomElsewhere.WhyNoPlace(mon.Map, "h0"),
            StringComparison.Ordinal);
        _ = mon.Do(new() { OsdMark = new() { Ids = { 4, 5 } } });
        Assert.Null(RoomElsewhere.WhyNoPlace(mon.Map, "without-osds"));
    }

    [Theory]
    [InlineData(150, true)]
    [InlineData(151, false)]
    public void The_data_must_fit_below_nearly_full(long used, bool fits)
    {
        MonFixture mon = new MonFixture().WithOsds(5);
        _ = mon.Do(new() { OsdMark = new() { Ids = { 4 } } });
        DfResult usage = new();
        foreach (long bytes in (long[])[used, 800, 750, 900, 0])
        {
            usage.Osds.Add(new OsdUsage { Id = (uint)usage.Osds.Count, SizeBytes = 1000, UsedBytes = bytes, Pgs = 1 });
        }
        Assert.Equal(fits, RoomElsewhere.WhyNoRoom(mon.Map, usage, "h0") is null);
    }
}
