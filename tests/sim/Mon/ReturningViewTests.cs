using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>Goal: a client's map never goes back. Method: its rights change, an image is made, and they change back.
/// </summary>
public sealed class ReturningViewTests : IMapListener
{
    private Epoch _newest;
    private bool _hasGoneBack;

    [Fact]
    public void A_monitor_sends_no_kept_map_that_is_older_than_that_of_the_client()
    {
        Reached.Collect(mark => Assert.NotEqual(LaggingFollowerTests.HeldBack, mark));
        try { Run(); }
        finally { Reached.Collect(null); }
    }

    [Fact]
    [Reaches(LaggingFollowerTests.HeldBack)]
    public void A_client_holds_back_the_kept_map_of_an_older_monitor()
    {
        Sabotage.Use(SabotageKind.LaggingMonitorSendsMap);
        try { Run(); }
        finally { Sabotage.Use(SabotageKind.None); }
    }

    void IMapListener.OnMapChanged(ClusterMap map, MapDelta delta)
    {
        _hasGoneBack |= map.Epoch < _newest;
        _newest = map.Epoch;
    }

    private static AuthGrantName Grant(AuthLevel level) => new() { Level = level, Pool = "vol" };

    private void Run()
    {
        using MonWorld world = MonKeysTests.Make(seed: 1);
        _ = world.BootOsd();
        world.NewPool(pgs: 4);
        (_, MonClient client) = MonKeysTests.NewClient(world, "vm", 0, Grant(AuthLevel.Read));
        client.AddListener(this);
        world.Require(() => client.IsMapReady, "the first map");
        ulong first = client.View;
        Change(new() { AuthRights = new() { Name = "vm", Grants = { Grant(AuthLevel.Write) } } });
        Change(new() { ImageCreate = new() { Pool = "vol", Name = "new", SizeBytes = Units.MiB } });
        world.Require(() => client.View != first && client.Map.ImageCount == 1, "the image");
        Change(new() { AuthRights = new() { Name = "vm", Grants = { Grant(AuthLevel.Read) } } });
        world.Require(() => client.View == first, "the first view");
        Assert.Equal((false, 1), (_hasGoneBack, client.Map.ImageCount));

        void Change(ControlRequest request) => Assert.Equal(ControlStatus.StatusOk, world.Ask(request).Status);
    }
}
