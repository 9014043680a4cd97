using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Fastblock.Tests.Unit.Mon;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>Goal: a key for one pool learns no name of a host or rack, and still finds the nearest OSD. Method: all
/// these names contain one word. A gateway with the operator's key owns an image of the pool.</summary>
public sealed class AliasTests : IDisposable
{
    private const string Word = "zurich", GatewayHost = "zurich9.example";

    private static readonly ByteString GatewayProcess = UuidBytes.ToBytes(MonFixture.Device(200));
    private static readonly ByteString OwnProcess = UuidBytes.ToBytes(MonFixture.Device(201));
    private static readonly AuthGrantName Pool = new() { Level = AuthLevel.Manage, Pool = "vol" };

    private readonly MonWorld _world = MonKeysTests.Make(1, mons: 1);
    private readonly (SimSeat Seat, MonClient Client) _gateway;
    private readonly ulong _image;

    public AliasTests()
    {
        _ = _world.BootOsd();
        _world.NewPool(pgs: 1);
        _ = Ok(new() { OsdMove = new() { Ids = { 0 }, Host = "zurich0", Rack = "zurich-a", SetRack = true } });
        AddOsd(1, "zurich1.example", "zurich-a");
        AddOsd(2, "zurich2", "zurich-b");
        _image = Ok(new() { ImageCreate = new() { Pool = "vol", Name = "a", SizeBytes = Units.MiB } })
            .ImageCreateResult.Id;
        _ = Ok(new() { SubsystemCreate = new() { Subsystem = "db" } });
        _ = Ok(new() { NamespaceAdd = new() { Subsystem = "db", Pool = "vol", Image = "a" } });
        _gateway = MonKeysTests.NewClient(_world, "zurich-key", (ulong)AuthRight.Admin);
        Announce();
    }

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void No_map_has_a_name(bool isNarrow)
    {
        (SimSeat Seat, MonClient Client) early = Watch("early", isNarrow);
        _ = Ok(Acquire(GatewayProcess, GatewayHost), _gateway);
        AddOsd(3, "zurich3", "zurich-c");
        ClusterMap changed = MapOf(early.Client), whole = MapOf(Watch("late", isNarrow).Client);
        foreach (ClusterMap map in (ClusterMap[])[changed, whole])
        {
            Assert.True(ImageIn(map).Owned);
            Assert.True(isNarrow || map.Fabrics.Gateways.Count == 1);
            Assert.DoesNotContain(Word, TextOf(map), StringComparison.Ordinal);
            Assert.Equal(4, map.Osds.Select(osd => osd.Host).Distinct().Count());
            Assert.Equal(3, map.Osds.Select(osd => osd.Rack).Distinct().Count());
        }
    }

    [Fact]
    public void Names_in_a_map_are_noticed() =>
        Defect.MustBeNoticed(SabotageKind.TenantSeesHosts, "DoesNotContain", () => No_map_has_a_name(isNarrow: false));

    [Theory]
    [InlineData("zurich0.example", "", "0 2 2")]
    [InlineData("zurich1.example", "zurich-a", "1 0 2")]
    [InlineData("zurich1.other", "zurich-b", "2 2 1")]
    [InlineData("elsewhere", "", "2 2 2")]
    public void Distances_are_those_of_the_real_names(string host, string rack, string distances)
    {
        ClientLocation place = new(host, rack);
        MonClient client = Watch("near", isNarrow: true, place).Client;
        Assert.Equal(distances, DistancesFor(client));
        Assert.Equal(distances, DistancesFor(_world.Client));

        string DistancesFor(MonClient one) =>
            string.Join(' ', MapOf(one).Osds.Select(osd => place.DistanceTo(osd, one.OwnPlace)));
    }

    [Fact]
    public void No_answer_has_a_name()
    {
        (SimSeat, MonClient) tenant = Watch("tenant", isNarrow: false);
        _ = Ok(Acquire(GatewayProcess, GatewayHost), _gateway);
        Announce();
        _ = Ok(new() { NamespaceRemove = new() { Subsystem = "db", Nsid = 1 } }, tenant);
        ControlRequest[] telling =
        [
            new() { Withdrawal = new() { Subsystem = "db" } },
            new() { SessionList = new() },
            new() { ImageRemove = new() { Pool = "vol", Name = "a" } },
            Acquire(OwnProcess, "mine"),
        ];
        foreach (ControlRequest request in telling)
        {
            Assert.Contains(Word, $"{_world.Ask(request.Clone())}", StringComparison.Ordinal);
            Assert.DoesNotContain(Word, $"{_world.Ask(request.Clone(), asker: tenant)}", StringComparison.Ordinal);
        }
        ControlRequest[] ofCluster =
        [
            new() { Status = new() },
            new() { Health = new() },
            new() { Events = new() },
            new() { TopOsds = new() },
            new() { Versions = new() },
            new() { OkToStop = new() { Osds = { 0 } } },
        ];
        Assert.All(ofCluster,
            request => Assert.Equal(ControlStatus.StatusPermission, _world.Ask(request, asker: tenant).Status));
    }

    [Fact]
    public void The_ban_of_an_alias_keeps_its_host_away_and_own_writers_keep_their_names()
    {
        (SimSeat Seat, MonClient Client) tenant = Watch("tenant", isNarrow: false);
        _ = Ok(Acquire(GatewayProcess, GatewayHost), _gateway);
        ControlRequest fence = Acquire(OwnProcess, "mine");
        fence.ImageAcquire.TakeOver = true;
        fence.ImageAcquire.Ban = new() { Host = ImageIn(MapOf(tenant.Client)).OwnerHost, ForMs = 600_000 };
        _ = Ok(fence, tenant);
        Assert.Equal(GatewayHost, ImageIn(MapOf(_world.Client)).BannedHost);
        Assert.Equal("mine", ImageIn(MapOf(tenant.Client)).OwnerHost);
        Assert.DoesNotContain(Word, TextOf(tenant.Client.Map), StringComparison.Ordinal);
    }

    [Fact]
    public void A_right_to_all_pools_brings_the_names()
    {
        MonClient client = Watch("grown", isNarrow: false).Client;
        AuthGrantName all = new() { Level = AuthLevel.Read, Pool = "*" };
        _ = Ok(new() { AuthRights = new() { Name = "grown", Grants = { all } } });
        Assert.Equal("zurich0", MapOf(client).Osds[0].Host);
    }

    private ImageInfo ImageIn(ClusterMap map)
    {
        Assert.True(map.TryGetImage(new ImageId(_image), out ImageInfo? image));
        return image;
    }

    private string TextOf(ClusterMap map)
    {
        List<byte[]> records = [ImageIn(map).ToBytes(), .. map.Osds.Select(osd => osd.ToBytes())];
        if (!map.IsNarrow) { records.AddRange(map.Fabrics.Gateways.Select(gateway => gateway.ToBytes())); }
        return string.Concat(records.Select(Encoding.Latin1.GetString));
    }

    private ControlReply Ok(ControlRequest request, (SimSeat, MonClient)? asker = null)
    {
        ControlReply reply = _world.Ask(request, asker: asker);
        Assert.True(reply.Status is ControlStatus.StatusOk, reply.Text);
        return reply;
    }

    private void AddOsd(uint id, string host, string rack) =>
        _ = Ok(new() { OsdNew = new(MonFixture.NewOsd(id, host, MonWorld.Cluster)) { Rack = rack } });

    private void Announce()
    {
        GatewayAnnounceRequest request =
            new() { Name = "zurich9", Host = GatewayHost, Instance = GatewayProcess, ServedEpoch = 1 };
        request.Addresses.Add("192.0.2.1:4420");
        _ = Ok(new() { GatewayAnnounce = request }, _gateway);
    }

    private ControlRequest Acquire(ByteString process, string host) => new()
    {
        ImageAcquire = new()
        {
            Image = _image,
            Instance = process,
            Host = host,
            Description = $"nvmf on {host.Split('.')[0]}, pid 7",
        },
    };

    private (SimSeat Seat, MonClient Client) Watch(string name, bool isNarrow, ClientLocation? place = null)
    {
        (SimSeat seat, MonClient client) = MonKeysTests.NewClient(_world, name, 0, Pool);
        if (place is not null) { client.Place = (place.Host, place.Rack); }
        if (isNarrow) { client.Narrow(); }
        seat.Do(() => AddImageAsync().Start());
        _world.Require(() => client.Map.ImageCount == 1, "the image is in the map");
        Assert.Equal(isNarrow, client.Map.IsNarrow);
        return (seat, client);

        async ReactorTask AddImageAsync() =>
            _ = await client.WatchImageAsync(new ImageId(_image), seat.Reactor.NowNanos + Units.NanosPerSecond);
    }

    private ClusterMap MapOf(MonClient client)
    {
        ulong newest = _world.Leader!.Server!.Store.Revision;
        _world.Require(() => client.Map.Epoch.Value >= newest, "the map is current");
        return client.Map;
    }
}
