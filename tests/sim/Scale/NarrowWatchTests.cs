using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Mon;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Scale;

/// <summary>Goal: a narrow watch has exactly the images that it has asked for and may see. Method: three monitors with
/// the images a and b, and a second client.</summary>
public sealed class NarrowWatchTests : IDisposable
{
    private const long Minute = 60 * Units.NanosPerSecond;

    private readonly MonWorld _world = new(1, mons: 3) { HasKeys = true };
    private SimSeat _seat = null!;
    private MonClient _client = null!;

    public NarrowWatchTests()
    {
        _world.StartAll();
        _ = _world.BootOsd();
        _world.NewPool(pgs: 4);
        _ = Create("a");
        _ = Create("b");
        _world.Sim.RunFor(10 * Units.NanosPerSecond);
        Use(_world.NewClient("narrow", keys: null));
    }

    private string Names => string.Concat(_client.Map.ImageIds.Select(id => _client.Map.FullName(new ImageId(id))[^1]));

    public void Dispose() => _world.Dispose();

    [Fact]
    public void It_follows_its_own_images_to_their_end()
    {
        Assert.Equal(("", 4, 1), (Names, _client.Map.PgCount, _client.Map.OsdCount));
        Watch("a");
        Watch("missing");
        Assert.Equal("a", Names);
        _ = Create("c");
        Rename("a", "x");
        Assert.Equal("x", Names);
        Change(new() { ImageRemove = new() { Pool = "vol", Name = "x" } });
        Assert.Equal(ImageState.Purging, Assert.Single(_client.Map.Freeing).State);
        Change(new() { ImageRemove = new() { Pool = "vol", Name = "b" } });
        Change(new() { ImageRemove = new() { Pool = "vol", Name = "c" } });
        Change(new() { PoolRemove = new() { Name = "vol" } });
        Assert.Equal(("", 0), (Names, _client.Map.PgCount));
    }

    [Fact]
    public void A_foreign_change_brings_its_epoch_late_unless_that_is_awaited()
    {
        Watch("a");
        Epoch made = new(Create("c").Revision);
        _world.Sim.RunFor(300 * Units.NanosPerMilli);
        Assert.True(_client.Map.Epoch < made);
        Run(() => _client.WaitForEpochAsync(made, 100 * Units.NanosPerMilli));
        made = new(Create("d").Revision);
        _world.Require(() => _client.Map.Epoch >= made, "the epoch", seconds: 2);
    }

    [Fact]
    public void An_image_hears_of_changes_to_others_only_while_an_epoch_is_awaited()
    {
        Watch("a");
        Watch("b");
        MonImageAuthority authority = new(_seat.Reactor, _client, Guid.Empty);
        CountingListener a = new();
        authority.AddListener(a, new ImageId(_client.Map.ImageIds.First()));
        Rename("a", "x");
        Rename("b", "c");
        Assert.Equal(1, a.Changes);
        authority.NotifyAllUntil(new Epoch(_client.Map.Epoch.Value + 1));
        Rename("c", "d");
        Rename("d", "e");
        Assert.Equal(2, a.Changes);
        _ = _world.BootOsd();
        CatchUp();
        Assert.True(a.Changes > 2);
    }

    [Fact]
    public void It_keeps_its_images_at_another_monitor()
    {
        Watch("a");
        _world.Mons.ForEach(mon => mon.Kill());
        _world.Mons.ForEach(mon => mon.Start());
        Rename("a", "x");
        Assert.Equal("x", Names);
    }

    [Fact]
    public void Forgotten_images_are_noticed() =>
        Defect.MustBeNoticed(SabotageKind.UnaskedIsRemoved, "Equal", It_keeps_its_images_at_another_monitor);

    [Fact]
    public void It_becomes_whole_on_demand()
    {
        Watch("b");
        _seat.Do(_client.Widen);
        CatchUp();
        Assert.Equal(("ab", false), (Names, _client.Map.IsNarrow));
    }

    [Fact]
    public void It_can_do_without_PGs_until_it_becomes_whole()
    {
        (SimSeat Seat, MonClient Client) command = _world.NewClient("command", keys: null);
        command.Client.SkipPgs();
        Use(command);
        Watch("a");
        Change(new() { PoolCreate = new() { Name = "more", Replicas = 1, PgCount = 2 } });
        _world.Mons.ForEach(mon => mon.Kill());
        _world.Mons.ForEach(mon => mon.Start());
        Rename("a", "x");
        ClusterMap map = _client.Map;
        Assert.Equal(("x", 0, 2, 1), (Names, map.PgCount, map.PoolCount, map.OsdCount));
        Assert.Equal(_world.Leader!.Server!.Store.Map.Era, map.Era);
        _ = Assert.Throws<InvariantViolation>(() => map.TryGetPg(default, out _));
        _ = Assert.Throws<InvariantViolation>(() => map.Pgs.Count());
        _ = Assert.Throws<InvariantViolation>(() => map.Fabrics);
        Invariant.FirstViolation = null;
        _seat.Do(_client.Widen);
        CatchUp();
        Assert.Equal(("xb", 6), (Names, map.Pgs.Count()));
    }

    [Fact]
    public void It_keeps_the_PGs_once_it_has_begun()
    {
        _client.SkipPgs();
        _world.Mons.ForEach(mon => mon.Kill());
        _world.Mons.ForEach(mon => mon.Start());
        Change(new() { PoolCreate = new() { Name = "more", Replicas = 1, PgCount = 2 } });
        Assert.Equal(6, _client.Map.Pgs.Count());
    }

    [Fact]
    public void An_older_whole_map_does_not_replace_it()
    {
        _world.Mons.ForEach(mon => _world.NewClient($"whole{mon.Id}", keys: null, mons: [mon]));
        _world.Sim.RunFor(Units.NanosPerSecond); // each monitor now keeps an encoded map
        _ = Create("c");
        CatchUp();
        Watch("c");
        _seat.Do(_client.Widen);
        _world.Require(() => !_client.Map.IsNarrow, "the whole map");
        Assert.Equal("abc", Names);
    }

    [Fact]
    public void It_becomes_whole_if_the_monitor_refuses_more()
    {
        Watch(new string('x', 200));
        Assert.Equal("ab", Names);
    }

    [Fact]
    public void A_map_service_gets_the_visible_images_that_its_machine_has_attached()
    {
        void Attach(string image, string machine)
        {
            ulong id = Create(image).ImageCreateResult.Id;
            Change(new() { ImageAttach = new() { Image = id, Host = machine, Machine = machine } });
        }
        OsdHeartbeatRequest beat = new();
        beat.DeviceUuid = MonWorld.BootOf(0).DeviceUuid;
        beat.Boots = _world.Ask(new() { OsdBoot = MonWorld.BootOf(0) }).OsdBootResult.Boots;
        Change(new() { OsdHeartbeat = beat });
        Attach("c", "here");
        Attach("d", "there");
        Use(_world.NewClient("map", keys: null), machine: "here");
        Attach("e", "here");
        Attach("f", "there");
        Assert.Equal("ce", Names);
        AuthGrantName right = new() { Level = AuthLevel.Read, Pool = "vol", Image = "e" };
        Use(MonKeysTests.NewClient(_world, "vm", 0, right), machine: "here");
        Assert.Equal("e", Names);
    }

    [Fact]
    public void A_key_gets_no_image_beyond_its_rights()
    {
        static AuthGrantName Read(string image) => new() { Level = AuthLevel.Read, Pool = "vol", Image = image };
        Use(MonKeysTests.NewClient(_world, "vm", 0, Read("a")));
        Watch("a");
        Watch("b");
        Run(() => _client.WatchImageAsync(_world.Client.Map.Images.Last().Id, _seat.Reactor.NowNanos + Minute));
        Assert.Equal("a", Names);
        Change(new() { AuthRights = new() { Name = "vm", Grants = { Read("b") } } });
        Assert.Equal("", Names);
        Watch("b");
        Assert.Equal("b", Names);
    }

    private void Use((SimSeat, MonClient) client, string machine = "")
    {
        (_seat, _client) = client;
        _client.Machine = machine;
        _client.Narrow();
        CatchUp();
    }

    private ControlReply Create(string name) =>
        _world.Ask(new() { ImageCreate = new() { Pool = "vol", Name = name, SizeBytes = Units.MiB } });

    private void Rename(string name, string newName) =>
        Change(new() { ImageRename = new() { Pool = "vol", Name = name, NewName = newName } });

    private void Change(ControlRequest request)
    {
        Assert.Equal(ControlStatus.StatusOk, _world.Ask(request).Status);
        CatchUp();
    }

    private void CatchUp() => Run(async () => await _client.CatchUpAsync(Minute) is ControlStatus.StatusOk);

    private void Watch(string name) => Run(() => _client.WatchImageAsync("vol", name, _seat.Reactor.NowNanos + Minute));

    private void Run(Func<ReactorTask<bool>> work)
    {
        bool? outcome = null;
        _seat.Do(() => RunAsync().Start());
        _world.Require(() => outcome is not null, "the client's call", seconds: 70);
        Assert.True(outcome);

        async ReactorTask RunAsync() => outcome = await work();
    }

    private sealed class CountingListener : IRouteListener
    {
        public int Changes { get; private set; }

        public void OnRoutesChanged(IReadOnlyList<PgId>? pgs) => Changes++;
    }
}
