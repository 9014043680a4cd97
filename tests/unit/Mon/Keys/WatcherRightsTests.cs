using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Keys;

/// <summary>Clients with rights get their part of the map, and never a trace of the rest.</summary>
public sealed class WatcherRightsTests : IControlService
{
    private readonly MonFixture _mon = new MonFixture().WithOsds(3).WithPool().WithPool("other");
    private readonly FakeConnection _connection = new();
    private readonly ControlSession _session;
    private readonly MapEncoder _maps;
    private readonly PushSender _sender = new();
    private readonly ClusterMap _mirror = new();
    private readonly HashSet<string> _told = [];

    public WatcherRightsTests()
    {
        _session = new ControlSession(this, _connection);
        _maps = new MapEncoder(_mon.Store);
        foreach (string pool in (string[])["vol", "other"])
        {
            for (int i = 0; i < 3; i++) { _ = _mon.CreateImage($"i{i}", pool: pool); }
        }
    }

    private static AccessGrant Grant(uint? pool, ulong? image = null, AuthLevel level = AuthLevel.Write) =>
        new(level, pool is { } p ? new PoolId(p) : null, image is { } i ? new ImageId(i) : null);

    private static MapView View(params AccessGrant[] grants) =>
        MapView.Of(new ClientInfo { Name = "vm1", Grants = grants });

    private Watcher Watch(MapView view, ulong id = 1, WatchRequest? request = null) =>
        new(_session, id, 0, 0, new WatchScope(request ?? new WatchRequest(), view));

    /// <summary>Sends everything, and applies it to the mirror.</summary>
    private List<MapChange> Pump(Watcher watcher)
    {
        while (watcher.Pump(_maps, _sender, nowNanos: 0) > 0) { }
        Assert.True(watcher.IsCurrent(_mon.Store.Revision));
        List<MapChange> changes = [.. _connection.Sent.Select(message => message.Push.MapChange)];
        _connection.Sent.Clear();
        foreach (MapChange change in changes)
        {
            if (change.Full) { _mirror.TakeOver(new ClusterMap()); }
            foreach (MapEntry entry in change.Entries)
            {
                _ = _told.Add(entry.Key);
                if (entry.Deleted) { _mirror.Remove(entry.Key, new Epoch(entry.Revision)); }
                else { Assert.True(_mirror.TryPut(entry.Key, entry.Value.Span, new Epoch(entry.Revision))); }
            }
            if (!change.More) { _mirror.Advance(new Epoch(change.Revision)); }
        }
        return changes;
    }

    private string Images() => string.Join(' ', _mirror.Images.Select(image => image.Id.Value));

    private void Remove(string pool, string name) =>
        Assert.Equal(ControlStatus.StatusOk,
            _mon.Do(new() { ImageRemove = new ImageRemoveRequest { Pool = pool, Name = name } }).Status);

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void Only_readers_of_a_clone_see_the_pool_of_its_parent(ulong granted, bool sees)
    {
        MonFixture mon = new MonFixture().WithOsds(3).WithPool();
        _ = (mon.CreateImage("plain"), mon.CreateImage("clone"));
        MonChanges changes = new(mon.Store);
        AncestorRecord parent = new() { Pool = 7, Image = 1, Snapshot = 1, SizeBytes = Units.MiB };
        changes.Put(mon.Map.Images.Last() with { Ancestors = [parent] });
        mon.Apply(changes);
        AccessGrant grant = new(AuthLevel.Read, new PoolId(1), granted == 0 ? null : new ImageId(granted));
        Assert.Equal(sees, MapView.Of(new() { Grants = [grant] }, mon.Map).Sees(new PoolId(7)));
    }

    [Fact]
    public void A_client_gets_its_own_images_and_their_pool_whole_or_changed()
    {
        Watcher watcher = Watch(View(Grant(1, 2)));
        MapChange last = Pump(watcher)[^1];
        Assert.NotEqual(0ul, last.View);
        Assert.Equal(("2", 1, 3), (Images(), _mirror.PoolCount, _mirror.OsdCount));
        Assert.Equal(_mirror.Pools.First().PgCount, _mirror.PgCount);

        _told.Clear();
        _ = _mon.CreateImage("more");
        _ = _mon.CreateImage("more", pool: "other");
        Remove("vol", "i0");
        Remove("other", "i0");
        Assert.False(Pump(watcher)[0].Full);
        Assert.Empty(_told); // the revision alone moves on
        _ = _mon.Acquire(2, _mon.Client);
        _ = Pump(watcher);
        Assert.Equal([MapKeys.Image(new ImageId(2))], _told);
        Assert.True(_mirror.Images.Single().Owned);
    }

    /// <summary>A record that a client saw is deleted there, also if others still see it.</summary>
    [Fact]
    public void A_subsystem_is_seen_by_those_who_see_one_of_its_volumes()
    {
        _ = _mon.Do(new() { SubsystemCreate = new SubsystemCreateRequest { Subsystem = "db", AnyHost = true } });
        Watcher watcher = Watch(View(Grant(1, 2)));
        _ = Pump(watcher);
        Assert.Empty(_mirror.Fabrics.Subsystems);
        _ = _mon.Do(new() { NamespaceAdd = new NamespaceAddRequest { Subsystem = "db", Pool = "vol", Image = "i0" } });
        _ = Pump(watcher);
        Assert.Empty(_mirror.Fabrics.Subsystems);
        _ = _mon.Do(new() { NamespaceAdd = new NamespaceAddRequest { Subsystem = "db", Pool = "vol", Image = "i1" } });
        _ = Pump(watcher);
        Assert.Single(_mirror.Fabrics.Subsystems);
        _ = _mon.Do(new()
        {
            NamespaceRemove = new NamespaceRemoveRequest { Subsystem = "db", Pool = "vol", Image = "i1" },
        });
        _ = Pump(watcher);
        Assert.Empty(_mirror.Fabrics.Subsystems);
        _told.Clear();
        _ = _mon.Do(new() { SubsystemRemove = new SubsystemRemoveRequest { Subsystem = "db", Force = true } });
        _ = Pump(watcher);
        Assert.Empty(_told);
    }

    [Fact]
    public void An_empty_subsystem_is_seen_by_those_who_may_make_one()
    {
        Watcher manager = Watch(View(Grant(1, level: AuthLevel.Manage))), writer = Watch(View(Grant(1)), id: 2);
        _ = _mon.Do(new() { SubsystemCreate = new SubsystemCreateRequest { Subsystem = "db", AnyHost = true } });
        _ = Pump(writer);
        Assert.Empty(_mirror.Fabrics.Subsystems);
        _ = Pump(manager);
        Assert.Single(_mirror.Fabrics.Subsystems);
        _ = _mon.Do(new()
        {
            NamespaceAdd = new NamespaceAddRequest { Subsystem = "db", Pool = "other", Image = "i0" },
        });
        _ = Pump(manager);
        Assert.Empty(_mirror.Fabrics.Subsystems);
    }

    [Fact]
    [Reaches("mon: watch begins anew with other rights")]
    public void A_watch_begins_anew_when_rights_change()
    {
        Watcher watcher = Watch(View(Grant(1, 2)));
        _ = Pump(watcher);
        watcher.Show(View(Grant(1, 2, AuthLevel.Read))); // sees the same
        Assert.Empty(Pump(watcher));
        watcher.Show(View(Grant(2)));
        Assert.True(Pump(watcher)[0].Full);
        Assert.Equal(("4 5 6", 1), (Images(), _mirror.PoolCount));
        watcher.Show(View(Grant(null)));
        _ = Pump(watcher);
        Assert.Equal("1 2 3 4 5 6", Images());
    }

    [Fact]
    public void A_view_that_comes_back_does_not_bring_back_its_old_map()
    {
        Watcher watcher = Watch(View(Grant(1)));
        _ = Pump(watcher);
        watcher.Show(View(Grant(1), Grant(2)));
        _ = _mon.CreateImage("new");
        _ = Pump(watcher);
        watcher.Show(View(Grant(1)));
        List<MapChange> sent = Pump(watcher);
        Assert.Equal(_mon.Store.Revision, sent.First(part => !part.More).Revision);
        Assert.Equal("1 2 3 7", Images());

        // The new map replaces the kept one.
        int made = _maps.Made;
        Watcher other = Watch(View(Grant(1)), id: 2);
        Assert.Equal(_mon.Store.Revision, Pump(other).First(part => !part.More).Revision);
        Assert.Equal(made, _maps.Made);
    }

    [Fact]
    public void A_key_that_only_uses_images_sees_no_disks_whole_or_changed()
    {
        MapView status = MapView.Of(new ClientInfo { Grants = [Grant(null)], May = (ulong)AuthRight.SeeStatus });
        (Watcher watching, Watcher user) = (Watch(status), Watch(View(Grant(null)), 2));
        foreach (string serial in (string[])["S1", "S2"])
        {
            DiskRecord disk = new() { Serial = serial };
            _ = _mon.Do(new() { OsdBoot = new(MonFixture.BootOf(0)) { Machine = "m", Disk = disk } });
            _ = Pump(watching);
            Assert.Equal((serial, "m"), (_mirror.Osds[0].DiskText, _mirror.Osds[0].RunsOn));
            _ = Pump(user);
            Assert.Equal(_mon.Map.Osds[0] with { Disk = null, RunsOn = "", PlacedOn = "" }, _mirror.Osds[0]);
        }
    }

    [Fact]
    public void Only_nodes_see_clients_and_nobody_sees_secrets()
    {
        MonChanges changes = new(_mon.Store);
        changes.Put(new AuthRecord { Name = "vm1", May = 1, Keys = { new AuthKey { PublicKey = Key(1) } } });
        changes.Put(StoreKeys.Authority, [1]);
        _mon.Apply(changes);
        WatchRequest request = new() { Prefixes = { "map/", "auth/", "secret/", "a", "" } };
        _ = Pump(Watch(MapView.All, request: request));
        Assert.All(_told, key => Assert.StartsWith(MapKeys.Prefix, key, StringComparison.Ordinal));
        _told.Clear();
        Watcher node = Watch(MapView.OfNodes, request: request);
        _ = Pump(node);
        Assert.Contains("auth/vm1", _told);
        Assert.DoesNotContain(_told, key => key.StartsWith("secret/", StringComparison.Ordinal));
        Assert.Equal(1, _mirror.Clients.Count);
    }

    /// <summary>Thousands of virtual machines have a right to one image each. A change that concerns none of them, and
    /// the large part of the first map, are encoded once.</summary>
    [Fact]
    public void Watchers_with_different_rights_share_what_they_all_see()
    {
        List<Watcher> watchers = [.. Enumerable.Range(1, 300).Select(i => Watch(View(Grant(1, (ulong)i)), (ulong)i))];
        foreach (Watcher watcher in watchers) { _ = Pump(watcher); }
        Assert.Equal(301, _maps.Made); // the small part with the image is each one's own
        _ = _mon.Do(new() { OsdBoot = MonFixture.BootOf(0) });
        _ = _mon.CreateImage("more", pool: "other");
        foreach (Watcher watcher in watchers) { _ = Pump(watcher); }
        Assert.Equal(302, _maps.Made);
        _ = _mon.Acquire(3, _mon.Client);
        foreach (Watcher watcher in watchers) { _ = Pump(watcher); }
        Assert.Equal(304, _maps.Made);
    }

    private static ByteString Key(byte number)
    {
        byte[] key = new byte[PublicKey.SizeBytes];
        Array.Fill(key, number);
        return ByteString.CopyFrom(key);
    }

    void IControlService.OnRequest(ControlSession session, ulong id, ControlRequest request) { }

    void IControlService.OnSessionClosed(ControlSession session) { }
}
