using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>Goal: a client that asks for everything again keeps its newest image. Method: it gets its first key, and
/// only a follower that has missed that image is left to connect to.</summary>
public sealed class LaggingFollowerTests : IMapListener
{
    internal const string HeldBack = "client: an older whole map waits for the next changes";

    private int _wholeMaps;
    private bool _hasLostImage;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_follower_sends_its_map_only_after_it_has_caught_up(bool isNarrow)
    {
        Reached.Collect(mark => Assert.NotEqual(HeldBack, mark));
        try { Run(isNarrow); }
        finally { Reached.Collect(null); }
    }

    [Fact]
    [Reaches(HeldBack)]
    public void A_client_holds_back_the_map_of_a_follower_of_an_earlier_release()
    {
        Sabotage.Use(SabotageKind.LaggingMonitorSendsMap);
        try { Run(isNarrow: false); }
        finally { Sabotage.Use(SabotageKind.None); }
    }

    [Fact]
    public void A_follower_that_sends_its_older_map_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.LaggingMonitorSendsMap, "lost its image", () => Run(isNarrow: true));

    void IMapListener.OnMapChanged(ClusterMap map, MapDelta delta)
    {
        _wholeMaps += delta.Full ? 1 : 0;
        _hasLostImage |= map.ImageCount == 0;
    }

    private void Run(bool isNarrow)
    {
        using MonWorld world = MonKeysTests.Make(seed: 1);
        using ClientKeys keys = new(new KeyPlaces { Named = KeyPlaces.None });
        _ = world.BootOsd();
        world.NewPool(pgs: 4);
        IKeyRing key = MonKeysTests.NewKey(world, "vm", 0, new AuthGrantName { Level = AuthLevel.Read, Pool = "vol" });
        MonNode leader = world.Leader!, late = world.Mons.Find(mon => mon != leader)!;
        MonNode third = world.Mons.Find(mon => mon != leader && mon != late)!;
        SimSeat seat = world.Sim.AddHost("vm").Start().Seats[0];
        MonClient client = new(seat.Reactor, seat.Transport,
            new MonClientOptions { Mons = [leader.Address], Instance = MonWorld.Store(9), Keys = keys },
            world.Sim.Prng.Fork());
        if (isNarrow) { client.Narrow(); }
        seat.Do(client.Start);
        world.Require(() => client.IsMapReady, "the first map");
        world.RequireConverged();

        world.Sim.Network.Cut(leader.Host, late.Host);
        ControlRequest create = new() { ImageCreate = new() { Pool = "vol", Name = "new", SizeBytes = Units.MiB } };
        Assert.Equal(ControlStatus.StatusOk, world.Ask(create, asker: (seat, client)).Status);
        seat.Do(() => client.WatchImageAsync("vol", "new", long.MaxValue).Forget());
        world.Require(() => client.Map.ImageCount == 1, "the image");
        client.AddListener(this);
        seat.Transport.Keys = key;
        leader.Kill();
        third.Kill();
        world.Require(() => !client.IsConnected, "the client loses the leader");
        world.Require(() => client.IsConnected, "the client finds the follower");
        world.Sim.RunFor(20 * Units.NanosPerMilli);
        Assert.Equal(0, late.Server!.Store.Map.ImageCount);

        third.Start();
        world.Require(() => _wholeMaps > 0, "a proved map");
        Assert.False(_hasLostImage, "the client has lost its image");
    }
}
