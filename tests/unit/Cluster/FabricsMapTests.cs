using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Cluster;

/// <summary>The records of NVMe over Fabrics in the map, and the names that hosts see.</summary>
public sealed class FabricsMapTests
{
    private const string Nqn = "nqn.2026-01.io.fastblock:11111111:db";
    private static readonly Guid Cluster = new("11111111-2222-3333-4444-555555555555");

    private static readonly SubsystemInfo Db = new()
    {
        Nqn = Nqn,
        Serial = "FB0123",
        Namespaces = [new NamespaceInfo(1, new ImageId(7)), new NamespaceInfo(4, new ImageId(9), 3)],
        Hosts = ["nqn.2014-08.org.nvmexpress:uuid:a"],
        LastNsid = 4,
        CreatedMillis = 5,
    };

    private static GatewayInfo Gateway(uint number, bool isAlive = true) => new()
    {
        Number = number,
        Name = $"g{number}",
        Instance = new Guid((int)number, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1),
        Earlier = [new Guid((int)number, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2)],
        Addresses = [NetAddress.TryParse($"10.0.0.{number}:4420", 0, out NetAddress? at) ? at : null!],
        Host = "h",
        IsAlive = isAlive,
        StartedMillis = 3,
    };

    private static readonly ReservationInfo Reserved = new()
    {
        Image = new ImageId(7),
        Generation = 3,
        Kind = ReservationKind.WriteExclusive,
        Holder = Cluster,
        Persists = true,
        Registrants = [new RegistrantInfo(Cluster, 0xFFFF_FFFF_FFFF_FFFF)],
        LastAction = ReservationAction.ReservationAcquire,
        LastHost = Cluster,
    };

    private static void Put(ClusterMap map, params object[] records)
    {
        foreach (object record in records)
        {
            (string key, byte[] bytes) = record switch
            {
                SubsystemInfo subsystem => (MapKeys.Subsystem(subsystem.Nqn), subsystem.ToBytes()),
                GatewayInfo gateway => (MapKeys.Gateway(gateway.Number), gateway.ToBytes()),
                _ => (MapKeys.Reservation(((ReservationInfo)record).Image), ((ReservationInfo)record).ToBytes()),
            };
            Assert.True(map.TryPut(key, bytes, new Epoch(map.Epoch.Value + 1)));
        }
    }

    [Fact]
    public void Records_come_back_as_they_were_written()
    {
        ClusterMap map = new();
        Put(map, Db, Gateway(62), Reserved);
        Assert.True(map.Fabrics.TryGetSubsystem(Nqn, out SubsystemInfo? db));
        Assert.Equal(Db.ToBytes(), db.ToBytes());
        Assert.Equal(new Epoch(1), db.Changed);
        Assert.True(db.TryGetNamespace(4, out NamespaceInfo four));
        Assert.Equal(Db.Namespaces[1], four);
        Assert.False(db.TryGetNamespace(2, out _));
        Assert.True(map.Fabrics.TryGetGateway(62, out GatewayInfo? gateway));
        Assert.Equal(Gateway(62).ToBytes(), gateway.ToBytes());
        Assert.Equal(Reserved.ToBytes(), map.Fabrics.ReservationOf(new ImageId(7)).ToBytes());
        Assert.Equal(ReservationKind.None, map.Fabrics.ReservationOf(new ImageId(8)).Kind);
        Assert.True(map.Fabrics.TryFindImage(new ImageId(9), out _, out _));
        Assert.False(map.Fabrics.TryFindImage(new ImageId(8), out _, out _));
    }

    [Fact]
    public void Invalid_records_are_refused_and_change_nothing()
    {
        ClusterMap map = new();
        Put(map, Db);
        SubsystemInfo[] bad =
        [
            Db with { Serial = "" }, Db with { Serial = "has blanks" },
            Db with { Namespaces = [new NamespaceInfo(2, new ImageId(1)), new NamespaceInfo(1, new ImageId(2))] },
            Db with { Namespaces = [new NamespaceInfo(1025, new ImageId(1))] },
            Db with { Nqn = Nqn + "2" },
        ];
        foreach (SubsystemInfo one in bad) { Assert.False(map.TryPut(MapKeys.Subsystem(Nqn), one.ToBytes(), default)); }
        Assert.False(map.TryPut(MapKeys.Gateway(63), Gateway(63).ToBytes(), default));
        Assert.False(map.TryPut(MapKeys.Gateway(1), Gateway(2).ToBytes(), default));
        Assert.False(map.TryPut(MapKeys.Reservation(new ImageId(8)), Reserved.ToBytes(), default));
        Assert.False(map.TryPut(MapKeys.Subsystem(Nqn), [0xFF], default));
        Assert.Equal(Db.ToBytes(), map.Fabrics.Subsystems.Single().ToBytes());
        Assert.True(map.TryPut("map/of-a-newer-version/1", [0xFF], default));
    }

    [Fact]
    public void Another_map_follows_single_changes_and_whole_maps()
    {
        (ClusterMap source, ClusterMap mirror, MapDelta delta) = (new(), new(), new() { Full = true });
        Put(source, Db, Gateway(1), Gateway(2), Reserved);
        mirror.Follow(source, delta);
        Assert.Equal((1, 2, 1), Counts(mirror));

        delta.Clear();
        foreach (string key in (string[])[MapKeys.Subsystem(Nqn), MapKeys.Gateway(1),
            MapKeys.Reservation(new ImageId(7))])
        {
            source.Remove(key, new Epoch(9));
            delta.Add(key);
        }
        Put(source, Gateway(3));
        delta.Add(MapKeys.Gateway(3));
        mirror.Follow(source, delta.Copy());
        Assert.Equal((0, 2, 0), Counts(mirror));
        Assert.Equal([2u, 3u], mirror.Fabrics.Gateways.Select(gateway => gateway.Number));

        static (int, int, int) Counts(ClusterMap map) =>
            (map.Fabrics.Subsystems.Count, map.Fabrics.Gateways.Count, map.Fabrics.Reservations.Count);
    }

    [Fact]
    public void An_owner_is_a_gateway_also_after_its_restart()
    {
        ClusterMap map = new();
        Put(map, Gateway(1), Gateway(2));
        Assert.True(map.Fabrics.TryGetGatewayOf(Gateway(2).Earlier[0], out GatewayInfo? gateway));
        Assert.Equal(2u, gateway.Number);
        Assert.False(map.Fabrics.TryGetGatewayOf(Guid.Empty, out _));
        Assert.False(map.Fabrics.TryGetGatewayOf(Cluster, out _));
    }

    /// <summary>A gateway that ends gives its volumes to the others; theirs stay.</summary>
    [Fact]
    public void Volumes_spread_over_live_gateways_and_only_those_of_a_lost_one_move()
    {
        ClusterMap map = new();
        Assert.Null(map.Fabrics.PreferredFor(new ImageId(1)));
        Put(map, Gateway(1), Gateway(2), Gateway(3), Gateway(4, isAlive: false));
        List<uint> before = Preferred(map);
        Assert.All((uint[])[1, 2, 3], number => Assert.InRange(before.Count(one => one == number), 250, 420));
        Put(map, Gateway(2, isAlive: false));
        List<uint> after = Preferred(map);
        Assert.DoesNotContain(2u, after);
        Assert.All(before.Zip(after), pair => Assert.True(pair.First == 2 || pair.First == pair.Second));

        static List<uint> Preferred(ClusterMap map) =>
            [.. Enumerable.Range(1, 1000).Select(image => map.Fabrics.PreferredFor(new ImageId((ulong)image))!.Number)];
    }

    /// <summary>Hosts have these names in their fstab: they never change.</summary>
    [Fact]
    public void Names_on_hosts_are_pinned()
    {
        Guid uuid = VolumeIds.UuidOf(Cluster, new ImageId(0x1234));
        Assert.Equal("11111111-2222-8333-8444-000000001234", uuid.ToString());
        Assert.Equal("nvme-uuid.11111111-2222-8333-8444-000000001234", VolumeIds.LinkOf(uuid));
        Assert.Equal("nvme-fastblock_FB1_3", VolumeIds.LinkOf("FB1", 3));
        Assert.Equal("801b3cfd-ab20-8ff2-8444-000000001234",
            VolumeIds.UuidOf(Cluster, new ImageId(0x1234), variant: 1).ToString());
        Assert.Equal(Nqn, Nqns.Resolve(Cluster, "db"));
        Assert.Equal("db", Nqns.Shorten(Cluster, Nqn));
        Assert.Equal(Nqns.Discovery, Nqns.Shorten(Cluster, Nqns.Discovery));
    }

    [Theory]
    [InlineData("nqn.2014-08.org.nvmexpress:uuid:6fa459ea-ee8a-4ca4-894e-db77e160355e", true)]
    [InlineData("nqn.2014-08.org.nvmexpress.discovery", true)]
    [InlineData("nqn.2014-08.com.example:a/b", true)]
    [InlineData("nqn.2014-08.", false)]
    [InlineData("nqn.2014-08.:a", false)]
    [InlineData("nqn.2014.org.nvmexpress:a", false)]
    [InlineData("nqn.2014-08.org.nvmexpress:a b", false)]
    [InlineData("NQN.2014-08.org.nvmexpress:a", false)]
    [InlineData("db", false)]
    [InlineData("", false)]
    public void An_nqn_is_recognised(string text, bool isValid)
    {
        Assert.Equal(isValid, Nqns.IsValid(text));
        Assert.False(Nqns.IsValid(text + new string('a', 223)));
    }

    [Fact]
    public void What_is_neither_a_name_nor_an_nqn_names_no_subsystem()
    {
        foreach (string text in (string[])["", "a b", "a/b", "NQN.2014-08.org.x", "nqn.x", new string('a', 65)])
        {
            Assert.Null(Nqns.Resolve(Cluster, text));
        }
    }
}
