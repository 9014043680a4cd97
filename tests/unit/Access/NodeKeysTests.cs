using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Native;
using Xunit;

namespace Fastblock.Tests.Unit.Access;

/// <summary>Whom a node believes, by its certificate and by the cluster map.</summary>
public sealed class NodeKeysTests
{
    private const string Cluster = "7a0e9d52-3f1c-4b7e-9d2a-0c5b8e6f1a34";

    private static readonly SigningKey Authority = KeyOf(1), OfOsd3 = KeyOf(2), OfMon0 = KeyOf(3), OfClient = KeyOf(4);
    private static readonly SigningKey Stranger = KeyOf(9);

    private readonly NodeKeys _keys = new(PeerRole.Osd, 7);
    private readonly ClusterMap _map = new();
    private ulong _revision;
    private int _denied;

    public NodeKeysTests() => Put(AuthMode.AuthOptional);

    [Fact]
    public void A_node_is_believed_with_the_key_that_the_map_has_for_it()
    {
        Assert.Null(_keys.Judge(Signed(OfOsd3, "osd.3"), out PeerIdentity? identity));
        Assert.Equal(new PeerIdentity(PeerRole.Osd, 3, "osd.3", OfOsd3.Public), identity);
        // without the authority's signature as well: its answer may have been lost
        Assert.Null(_keys.Judge(Unsigned(OfOsd3, "osd.3"), out identity));
        Assert.Equal(3u, identity!.NodeId);
        Assert.Null(_keys.Judge(Signed(OfMon0, "mon.0"), out identity));
        Assert.Equal(PeerRole.Mon, identity!.Role);
    }

    [Fact]
    public void A_restored_monitor_believes_only_signed_osds_that_are_newer_than_its_backup()
    {
        Put(AuthMode.AuthRequired);
        _keys.FollowStore(0, firstLaterOsd: 20);
        Assert.Null(_keys.Judge(Signed(Stranger, "osd.20"), out _));
        Assert.All([Unsigned(Stranger, "osd.20"), Signed(Stranger, "osd.19"), Signed(Stranger, "mon.20")],
            certificate => Assert.NotNull(_keys.Judge(certificate, out _)));
        _keys.FollowStore(0, firstLaterOsd: null);
        Assert.NotNull(_keys.Judge(Signed(Stranger, "osd.20"), out _));
    }

    [Fact]
    public void A_monitor_that_replaces_lost_ones_believes_only_osds_that_their_authority_has_signed()
    {
        SigningKey former = KeyOf(5);
        Put(AuthMode.AuthRequired);
        _keys.FollowStore(0, null, former.Public);
        Assert.Null(_keys.Judge(Former("osd.20"), out _));
        Assert.All([Unsigned(Stranger, "osd.20"), Former("osd.3"), Former("mon.20"), Former("admin")],
            certificate => Assert.NotNull(_keys.Judge(certificate, out _)));
        _keys.FollowStore(0, null);
        Assert.NotNull(_keys.Judge(Former("osd.20"), out _));

        Certificate Former(string name) => Certificate.Sign(former, Cluster, Stranger.Public, name, 5);
    }

    [Fact]
    public void New_monitors_are_believed_until_a_map_names_their_keys()
    {
        (ClusterMap map, NodeKeys keys) = (new(), new(PeerRole.Osd, 3));
        keys.TakeNewMonitors();
        Put(AuthMode.AuthRequired, map, new Epoch(1));
        Put(map, new Epoch(2), MapKeys.Cluster, (map.Cluster! with { Mons = [new(new MonId(0), At(100))] }).ToBytes());
        keys.Follow(map);
        Assert.Null(keys.Judge(Unsigned(OfMon0, "mon.0"), out _));
        Put(AuthMode.AuthRequired, map, new Epoch(3));
        keys.Follow(map);
        Assert.NotNull(keys.Judge(Unsigned(Stranger, "mon.0"), out _));
    }

    [Fact]
    public void A_certificate_of_the_authority_does_not_help_with_another_key_than_in_the_map()
    {
        string? refusal = _keys.Judge(Signed(Stranger, "osd.3"), out PeerIdentity? identity);
        Assert.Equal($"osd.3 has the key {OfOsd3.Public} in this cluster, not {Stranger.Public}", refusal);
        Assert.Null(identity);
    }

    [Fact]
    public void Nodes_and_clients_retire_replaced_keys_and_those_of_removed_osds()
    {
        using ClientKeys client = new(new KeyPlaces { Named = KeyPlaces.None });
        PeerIdentity osd = new(PeerRole.Osd, 3, "osd.3", OfOsd3.Public);
        Assert.False(client.IsRetired(osd) || new NodeKeys(PeerRole.Osd, 7).IsRetired(osd)); // no map yet
        client.Follow(_map);
        foreach (IKeyRing keys in (IKeyRing[])[_keys, client])
        {
            Assert.False(keys.IsRetired(osd));
            Assert.True(keys.IsRetired(osd with { Key = Stranger.Public }));
            Assert.True(keys.IsRetired(osd with { NodeId = 9, Name = "osd.9" }));
        }
    }

    [Fact]
    public void A_key_that_is_not_compared_with_the_map_would_be_noticed() => _ = Defect.MustBeNoticed(
        SabotageKind.NodeKeyNotCompared, "Strings differ",
        A_certificate_of_the_authority_does_not_help_with_another_key_than_in_the_map);

    /// <summary>A node that was removed still has its certificate, as has one who took its disk.</summary>
    [Fact]
    public void The_authority_speaks_for_a_node_only_until_there_is_a_map()
    {
        NodeKeys young = new(PeerRole.Osd, 7);
        young.Trust(Authority.Public);
        Assert.Null(young.Judge(Signed(Stranger, "osd.4"), out PeerIdentity? identity));
        Assert.Equal(4u, identity!.NodeId);
        Hello hello = new() { Role = PeerRole.Osd, NodeId = 4, Identity = identity };
        Assert.Null(young.Judge(in hello));
        Assert.Null(young.Judge(Unsigned(Stranger, "osd.4"), out identity));
        Assert.Null(identity); // let in like one without a key
        Assert.Null(_keys.Judge(Signed(Stranger, "osd.4"), out identity));
        Assert.Null(identity);
        Assert.Equal("osd.4 is not in this cluster any more", _keys.Judge(in hello));
        Put(AuthMode.AuthRequired);
        Assert.Equal($"osd.4 with the key {Stranger.Public} is not in this cluster",
            _keys.Judge(Signed(Stranger, "osd.4"), out identity));
        Assert.Null(identity);
    }

    [Fact]
    public void A_client_is_known_by_its_key_until_its_record_is_gone()
    {
        Assert.Null(_keys.Judge(Unsigned(OfClient, "whatever"), out PeerIdentity? identity));
        Assert.Equal(new PeerIdentity(PeerRole.Client, 0, "vm1", OfClient.Public), identity);
        MapDelta delta = new();
        delta.Add(MapKeys.Client("vm1"));
        _map.Remove(MapKeys.Client("vm1"), new Epoch(++_revision));
        _keys.Follow(_map, delta);
        Assert.Equal($"this cluster does not know the key {OfClient.Public}",
            _keys.Judge(Unsigned(OfClient, "vm1"), out identity));
        Assert.Null(identity);
        // an older map, from a monitor that lags, gives nothing back
        ClusterMap older = new();
        Put(AuthMode.AuthOptional, older, new Epoch(1));
        _keys.Follow(older);
        Assert.NotNull(_keys.Judge(Unsigned(OfClient, "vm1"), out _));
        // in a cluster that uses no keys, a key cannot be wrong
        Put(AuthMode.AuthOff);
        Assert.Null(_keys.Judge(Unsigned(OfClient, "vm1"), out _));
    }

    [Fact]
    public void Nobody_takes_the_place_of_a_node_with_a_key_by_coming_without()
    {
        Hello osd3 = new() { Role = PeerRole.Osd, NodeId = 3 };
        Hello osd4 = new() { Role = PeerRole.Osd, NodeId = 4 };
        Assert.Null(_keys.Judge(in osd3)); // this node has no key in the map: others are right to come without theirs
        PutOsd(7, At(107), Stranger.Public, true);
        _keys.Follow(_map);
        Assert.Equal($"osd.3 has the key {OfOsd3.Public} in this cluster, and came without it", _keys.Judge(in osd3));
        Assert.Null(_keys.Judge(in osd4));
        osd3 = osd3 with { Identity = new PeerIdentity(PeerRole.Osd, 3, "osd.3", OfOsd3.Public) };
        Assert.Null(_keys.Judge(osd3 with { Instance = Guid.Parse(Cluster) }));
        Assert.Equal($"osd.3 has device {Cluster} in this cluster, not {Guid.Empty}", _keys.Judge(in osd3));
        Assert.True(_keys.AdmitsPlain);
        Put(AuthMode.AuthRequired);
        Assert.Equal("osd.4 came without a key, and this cluster requires one", _keys.Judge(in osd4));
        Assert.False(_keys.AdmitsPlain);
        Put(AuthMode.AuthOff); // before a return to an older version, whose nodes know no keys
        Assert.Null(_keys.Judge(osd3 with { Identity = null }));
    }

    [Fact]
    public void Only_nodes_without_a_key_are_dialled_without_one()
    {
        Assert.True(_keys.Protects(At(103)));
        Assert.False(_keys.Protects(At(104)));
        Assert.True(_keys.Protects(At(999))); // a monitor that was added since
        // osd.5 has a key, and is down; another one has its port since then
        Assert.False(_keys.Protects(At(105)));
        Put(AuthMode.AuthRequired);
        Assert.True(_keys.Protects(At(104)));
        Put(AuthMode.AuthOff);
        Assert.False(_keys.Protects(At(103)));
        Assert.False(new NodeKeys(PeerRole.Osd, 0).Protects(At(103)));
    }

    /// <summary>A client may have many images behind one connection.</summary>
    [Fact]
    public void Rights_to_several_images_are_looked_up_without_allocating()
    {
        PeerIdentity vm1 = new(PeerRole.Client, 0, "vm1", OfClient.Public);
        ImageRights rights = new(_keys, vm1);
        Assert.Equal(0, Allocations.LeastOf(() =>
        {
            for (uint i = 0; i < 100; i++)
            {
                DataRequest request = new()
                {
                    Op = DataOp.Read,
                    Pg = new PgId(new PoolId(1), 0),
                    Image = new ImageId(1 + (i % 2)),
                };
                _denied += rights.Allow(in request) ? 0 : 1;
            }
        }));
        Assert.Equal(0, _denied);
    }

    /// <summary>Images 1 and 65,537 meet in one place of the table.</summary>
    [Fact]
    public void A_remembered_right_holds_for_no_other_image_pool_or_level()
    {
        ImageRights rights = new(_keys, new PeerIdentity(PeerRole.Client, 0, "vm1", OfClient.Public));
        Assert.True(May(DataOp.Write, 1, 1) && May(DataOp.Read, 1, 2));
        Assert.False(May(DataOp.Write, 1, 2));
        Assert.False(May(DataOp.Read, 1, 65_537));
        Assert.False(May(DataOp.Read, 2, 1));
        Assert.False(May(DataOp.Read, 0, 0));
        Put(_map, new Epoch(++_revision), MapKeys.Client("vm1"), new ClientInfo
        {
            Name = "vm1",
            Keys = [new AuthKey { PublicKey = KeyBytes.Of(OfClient.Public) }],
            Grants = [new AccessGrant(AuthLevel.Write, new PoolId(1), new ImageId(1))],
        }.ToBytes());
        _keys.Follow(_map);
        Assert.True(May(DataOp.Write, 1, 1));
        Assert.False(May(DataOp.Read, 1, 2));

        bool May(DataOp op, uint pool, uint image) =>
            rights.Allow(new DataRequest { Op = op, Pg = new PgId(new PoolId(pool), 0), Image = new ImageId(image) });
    }

    [Fact]
    public void A_node_signs_its_certificate_itself_until_the_authority_has()
    {
        Assert.Null(_keys.Own);
        _keys.Use(Stranger, null);
        Assert.Equal("osd.7", _keys.Own!.Certificate.Name);
        Assert.False(_keys.IsCertified);
        _keys.Use(Stranger, Signed(Stranger, "osd.7"));
        Assert.True(_keys.IsCertified);
    }

    /// <summary>The machine lost its power right after the cluster had got keys.</summary>
    [Fact]
    public void A_copy_of_the_map_from_before_the_certificate_counts_for_nothing()
    {
        ClusterMap old = new();
        Put(AuthMode.AuthOff, old, new Epoch(1));
        NodeKeys keys = new(PeerRole.Osd, 7);
        keys.Use(Stranger, Signed(Stranger, "osd.7"));
        keys.Trust(Authority.Public);
        keys.Recall(old);
        Assert.True(keys.Protects(At(100)));
        Assert.Null(keys.Judge(Signed(OfMon0, "mon.0"), out PeerIdentity? identity));
        Assert.Equal("mon.0", identity?.Name);
        keys.Follow(old); // from the monitors
        Assert.False(keys.Protects(At(100)));
    }

    [Theory]
    [InlineData("osd.3", true)]
    [InlineData("mon.0", true)]
    [InlineData("osd.03", false)]
    [InlineData("osd.-3", false)]
    [InlineData("osd.", false)]
    [InlineData("osd.99999999999", false)]
    [InlineData("osd3", false)]
    [InlineData("vm1", false)]
    public void Names_of_nodes_are_written_in_one_way(string name, bool isNode) =>
        Assert.Equal(isNode, NodeKeys.TryParseName(name, out _, out _));

    private void Put(AuthMode mode)
    {
        Put(mode, _map, new Epoch(++_revision));
        _keys.Follow(_map);
    }

    private static void Put(AuthMode mode, ClusterMap map, Epoch epoch)
    {
        Put(map, epoch, MapKeys.Cluster, new ClusterInfo
        {
            Uuid = Guid.Parse(Cluster),
            Shards = 1,
            Auth = mode,
            Authority = Authority.Public,
            Mons = [new MonInfo(new MonId(0), At(100), Key: OfMon0.Public)],
        }.ToBytes());
        PutOsd(map, epoch, 3, At(103), OfOsd3.Public, true);
        PutOsd(map, epoch, 4, At(104), default, true);
        PutOsd(map, epoch, 5, At(105), Stranger.Public, false);
        PutOsd(map, epoch, 6, At(105), default, true);
        ClientInfo client = new()
        {
            Name = "vm1",
            Keys = [new AuthKey { PublicKey = KeyBytes.Of(OfClient.Public) }],
            Grants =
            [
                new AccessGrant(AuthLevel.Write, new PoolId(1), new ImageId(1)),
                new AccessGrant(AuthLevel.Read, new PoolId(1), new ImageId(2)),
            ],
        };
        Put(map, epoch, MapKeys.Client("vm1"), client.ToBytes());
    }

    private void PutOsd(uint id, NetAddress address, PublicKey key, bool isUp) =>
        PutOsd(_map, new Epoch(++_revision), id, address, key, isUp);

    private static void PutOsd(ClusterMap map, Epoch epoch, uint id, NetAddress address, PublicKey key, bool isUp) =>
        Put(map, epoch, MapKeys.Osd(new OsdId(id)), new OsdInfo
        {
            Id = new OsdId(id),
            Device = Guid.Parse(Cluster),
            PublicAddress = address,
            ClusterAddress = address,
            Key = key,
            Up = isUp,
        }.ToBytes());

    private static void Put(ClusterMap map, Epoch epoch, string key, byte[] record) =>
        Assert.True(map.TryPut(key, record, epoch), key);

    private static NetAddress At(ushort port) => new(System.Net.IPAddress.Loopback, port);

    private static Certificate Signed(SigningKey key, string name) =>
        Certificate.Sign(Authority, Cluster, key.Public, name, 5);

    private static Certificate Unsigned(SigningKey key, string name) =>
        Certificate.Sign(key, name, key.Public, name, 1);

    private static SigningKey KeyOf(byte seed) => new(Enumerable.Repeat(seed, SigningKey.SecretBytes).ToArray());
}
