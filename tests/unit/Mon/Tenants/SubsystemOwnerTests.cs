using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;
using static Fastblock.Tests.Unit.Mon.Tenants.TenantWorld;

namespace Fastblock.Tests.Unit.Mon.Tenants;

/// <summary>Goal: in pools that are no tenants', too, no volume reaches a host that another pool's key has let
/// in.</summary>
public sealed class SubsystemOwnerTests
{
    private readonly TenantWorld _world = new(perMille: 0);

    [Fact]
    public void An_empty_subsystem_stays_with_its_pool()
    {
        _ = Ok(_world.Ask("alice", new() { NamespaceRemove = new() { Subsystem = "alice.db", Nsid = 1 } }));
        foreach (string name in (string[])["alice.db", "alice.empty"])
        {
            Refused(Allow("bob", name), StatusNotFound, "there is no subsystem");
            Refused(Add("bob", name, "bob"), StatusNotFound, "there is no subsystem");
            Assert.Equal(StatusPermission, Allow("alice-write", name).Status);
            Assert.Equal((true, false), (Sees("alice", name), Sees("bob", name)));
            _ = Ok(Allow("alice", name));
        }
        Refused(_world.Ask("bob", new() { SubsystemCreate = new() { Subsystem = "s", Serial = "alice.1" } }),
            StatusExists, "another subsystem has");
    }

    [Fact]
    public void A_prepared_subsystem_goes_to_the_first_key_and_is_never_shared_unawares()
    {
        Create("");
        Assert.True(_world.Mon.HasHealth("SUBSYSTEM_UNOWNED"));
        Refused(_world.SetPart("alice", 20), StatusWrongState, "subsystem s belongs to no pool");
        _ = Ok(Allow("bob", "s"));
        Assert.False(_world.Mon.HasHealth("SUBSYSTEM_UNOWNED"));
        Refused(Add("alice", "s", "alice"), StatusNotFound, "there is no subsystem");
        Refused(Add("", "s", "alice"), StatusWrongState, "'fastblock subsystem set s --pool alice'");
        _ = Ok(_world.Ask("", new() { SubsystemSet = new() { Subsystem = "s", Pool = "alice" } }));
        _ = Ok(Add("alice", "s", "alice"));
    }

    [Fact]
    public void The_secrets_of_a_prepared_subsystem_go_to_no_key_by_chance()
    {
        Create("");
        HostSecretRecord host = new() { Host = HostOf("a"), Secret = Secret };
        _ = Ok(_world.Ask("", new() { HostSecret = new() { Subsystem = "s", Host = host } }));
        Refused(Add("bob", "s", "bob"), StatusNotFound, "there is no subsystem");
        Assert.False(Sees("bob", "s"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("both")]
    public void A_key_for_two_pools_mixes_their_volumes_unless_another_has_let_hosts_in(string key)
    {
        _ = Ok(_world.AddKey("both", AuthLevel.Manage, ["alice", "bob"]));
        Create(key);
        (_, _, _) = (Ok(Allow(key, "s")), Ok(Add(key, "s", "bob")), Ok(Add(key, "s", "alice")));
        _ = Ok(_world.Ask(key, new() { NamespaceRemove = new() { Subsystem = "s", Nsid = 1 } }));
        _ = Ok(Allow("alice", "s"));
        Refused(Add(key, "s", "bob"), StatusWrongState, "keys for other images");
    }

    [Fact]
    public void The_host_of_a_key_for_one_image_gets_no_other_of_that_pool()
    {
        Create("alice");
        (_, _) = (Ok(Add("alice", "s", "alice")), Ok(Allow("alice-one", "s")));
        Refused(_world.Ask("alice", new() { NamespaceAdd = new() { Subsystem = "s", Pool = "alice", Image = "x" } }),
            StatusWrongState, "keys for other images");
    }

    [Fact]
    public void A_subsystem_whose_pool_is_removed_has_no_owner()
    {
        _ = _world.Mon.WithPool("old");
        _ = Ok(_world.Ask("", new() { SubsystemCreate = new() { Subsystem = "s", Pool = "old" } }));
        Assert.False(Sees("bob", "s"));
        _ = Ok(_world.Ask("", new() { PoolRemove = new() { Name = "old" } }));
        _ = Ok(Add("bob", "s", "bob"));
    }

    private void Create(string key) => Ok(_world.Ask(key, new() { SubsystemCreate = new() { Subsystem = "s" } }));

    private bool Sees(string key, string name) => MapView.Of(_world.Map.Clients.All.Single(one => one.Name == key))
        .Sees(_world.Map, MapKeys.Subsystem(Nqns.Resolve(MonFixture.Cluster, name)!));

    private ControlReply Allow(string key, string name) =>
        _world.Ask(key, new() { SubsystemHost = new() { Subsystem = name, Host = HostOf($"of-{key}") } });

    private ControlReply Add(string key, string name, string pool) =>
        _world.Ask(key, new() { NamespaceAdd = new() { Subsystem = name, Pool = pool, Image = "spare" } });
}
