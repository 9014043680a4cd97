using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Mon;
using Xunit;
using static Fastblock.Tests.Unit.Mon.Tenants.TenantWorld;

namespace Fastblock.Tests.Unit.Mon.Tenants;

/// <summary>Goal: a tenant takes only its part of the servers, and does not hold up the owner of a template.</summary>
public sealed class TenantNeighbourTests
{
    private readonly TenantWorld _world = new();

    [Theory]
    [InlineData(300, 2, true)]
    [InlineData(300, 1, false)] // the log has room
    [InlineData(250, 2, false)] // its quota needs so many
    public void Nearly_empty_objects_make_a_tenant_full_while_they_crowd_a_log(int perPg, int recordMib, bool isFull)
    {
        for (uint osd = 0; osd < 3; osd++)
        {
            OsdHeartbeatRequest beat = _world.Mon.HeartbeatOf(osd);
            ShardRecords log = new() { LogBytes = 8 * Units.MiB, RecordBytes = recordMib * Units.MiB };
            beat.ShardRecords.AddRange([log, log]);
            foreach (PgStat pg in beat.Pgs) { pg.Objects = new PgId(pg.Pg).Pool == _world.Pool("bob").Id ? 9 : perPg; }
            _ = Ok(_world.Mon.Do(new() { OsdHeartbeat = beat }));
        }
        (_, _) = (_world.Mon.Tick(), _world.Mon.Tick());
        Assert.Equal([isFull, false, false], _world.Map.Pools.Select(pool => pool.IsFull));
        Assert.Equal(isFull, _world.Mon.Health().Items.SelectMany(item => item.Details)
            .Any(line => line.Contains("nearly empty objects", StringComparison.Ordinal)));
        _world.Report();
        Assert.False(_world.Pool("alice").IsFull);
    }

    [Theory]
    [InlineData(5, ControlStatus.StatusOk)]
    [InlineData(0, ControlStatus.StatusWrongState)]
    internal void Only_a_reader_that_is_no_tenant_prevents_the_rollback_of_a_template(uint part, ControlStatus status)
    {
        TenantWorld world = new(perMille: part);
        ulong image = Ok(world.Mon.CreateImage("silver", pool: "common")).ImageCreateResult.Id;
        ImageRenewRequest read = new() { Image = image, Instance = ProcessOf(default) };
        _ = Ok(world.Ask("alice", new() { ImageRenew = read }));
        ImageProgressRequest mark = new()
        {
            Image = image,
            Instance = UuidBytes.ToBytes(world.Mon.Client),
            Generation = Ok(world.Mon.Acquire(image, world.Mon.Client)).ImageAcquireResult.Generation,
            Unfinished = new() { Kind = UnfinishedKind.Rollback },
        };
        Assert.Equal(status, world.Mon.Do(new() { ImageProgress = mark }).Status);
    }

    [Theory]
    [InlineData("alice", "common/gold", ControlStatus.StatusOk)]
    [InlineData("alice-read", "common/gold", ControlStatus.StatusWrongState)]
    [InlineData("backups", "common/gold", ControlStatus.StatusWrongState)]
    [InlineData("alice", "alice/disk", ControlStatus.StatusWrongState)]
    [InlineData("", "common/gold", ControlStatus.StatusWrongState)]
    [InlineData("backups", "bob/disk", ControlStatus.StatusWrongState)]
    internal void A_tenant_keeps_no_snapshot_of_another_pool_from_its_removal(string key, string name,
        ControlStatus status)
    {
        _ = Ok(_world.AddKey("backups", AuthLevel.Read, ["alice", "bob"]));
        ImageInfo image = _world.Image(name);
        ImageRenewRequest read = new() { Image = image.Id.Value, Instance = ProcessOf(default) };
        read.Snapshot = image.Snapshots.Taken;
        _ = Ok(_world.Ask(key, new() { ImageRenew = read }));
        ControlReply listed = _world.Ask("", new() { SnapshotList = new() { Image = image.Id.Value } });
        Assert.True(Assert.Single(listed.SnapshotListResult.Snapshots).Open);
        Assert.Equal(status,
            _world.Ask("", new() { SnapshotRemove = new() { Image = image.Id.Value, Name = "v1" } }).Status);
    }

    [Fact]
    public void Ids_show_how_many_images_others_have_made()
    {
        ulong first = _world.Mon.CreateImage("a", pool: "alice").ImageCreateResult.Id;
        _ = Ok(_world.Mon.CreateImage("b", pool: "bob"));
        Assert.Equal(first + 2, _world.Mon.CreateImage("c", pool: "alice").ImageCreateResult.Id);
    }

    [Fact]
    public void A_tenant_has_its_part_of_the_connections_to_a_shard()
    {
        NodeKeys keys = new(PeerRole.Osd, 0);
        using OneShard osd = new(1) { Keys = keys };
        osd.Start();
        osd.Do(shard =>
        {
            keys.Follow(_world.Map);
            OneShard.Put(shard, MapKeys.Pool(_world.Pool("alice").Id), _world.Pool("alice").ToBytes(), 5);
            RequirePart(shard.OnAccepted, 300);
        });
    }

    [Fact]
    public void A_tenant_has_its_part_of_the_connections_to_a_monitor()
    {
        using MonWorld world = new(1, 1) { HasKeys = true };
        world.StartAll();
        _ = world.BootOsd();
        ClusterMap map = world.Leader!.Server!.Store.Map;
        foreach ((string key, StoreValue value) in _world.Mon.Store.Values)
        {
            if (key.StartsWith(MapKeys.Clients, StringComparison.Ordinal) || MapKeys.TryParsePool(key, out _))
            {
                Assert.True(map.TryPut(key, value.Bytes, map.Epoch));
            }
        }
        IConnectionAcceptor server = world.Leader.Server;
        world.Leader.Host.Process!.Seats[0].Do(() => RequirePart(server.OnAccepted, 81));
    }

    private static void RequirePart(Func<IConnection, IConnectionHandler?> accept, int part)
    {
        FakeConnection first = Of("alice-read");
        IConnectionHandler handler = accept(first)!;
        for (int i = 1; i < part; i++) { Assert.NotNull(accept(Of("alice"))); }
        Assert.Null(accept(Of("alice")));
        Assert.NotNull(accept(Of("bob")));
        handler.OnClosed(first, default, "");
        Assert.NotNull(accept(Of("alice")));

        static FakeConnection Of(string key) => new(new PeerIdentity(PeerRole.Client, 0, key, new(KeyOf(key).Span)));
    }
}
