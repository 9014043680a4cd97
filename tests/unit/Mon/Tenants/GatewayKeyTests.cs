using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;
using static Fastblock.Tests.Unit.Mon.Tenants.TenantWorld;

namespace Fastblock.Tests.Unit.Mon.Tenants;

/// <summary>Goal: a gateway with a narrow key or an old version does no harm unnoticed.</summary>
public sealed class GatewayKeyTests
{
    private readonly TenantWorld _world = new(perMille: 0);

    [Fact]
    public void Health_names_a_volume_that_no_gateway_may_serve()
    {
        _ = Ok(Announce("alice", 1));
        Assert.Equal(["bob/disk"], _world.Mon.Health().Items.Single(item => item.Code == "VOLUME_UNSERVED").Details);
        _ = Ok(Announce("bob", 2));
        Assert.False(_world.Mon.HasHealth("VOLUME_UNSERVED"));
        Assert.True(MapView.Of(new() { May = (ulong)AuthRight.SeeStatus }).Sees(_world.Map, MapKeys.Gateway(1)));
    }

    [Fact]
    public void The_key_of_one_pool_leaves_numbers_to_others()
    {
        for (uint number = 1; number <= 31; number++) { _ = Ok(Announce("alice", number)); }
        Refused(Announce("alice", 32), StatusFailed, "this key has 31 gateways");
        (_, _) = (Ok(Announce("alice", 31)), Ok(Announce("bob", 32)));
        Refused(_world.SetPart("bob", 20), StatusWrongState, "gateway g32 has the key bob");
    }

    private ControlReply Announce(string key, uint number, string version = "0.4.0") => _world.Ask(key, new()
    {
        GatewayAnnounce = new()
        {
            Name = $"g{number}",
            Instance = UuidBytes.ToBytes(MonFixture.Device(number)),
            Addresses = { $"10.0.0.{number}:4420" },
            Version = version,
        },
    });
}
