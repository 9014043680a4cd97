using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Kit;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Keys;

/// <summary>Clients with keys, nodes with certificates, and the modes of a cluster.</summary>
public sealed class MonAuthTests
{
    private readonly MonFixture _mon = new MonFixture(secrets: new PrngSecrets(new Prng(7))).WithOsds(3).WithPool();

    public MonAuthTests()
    {
        _ = _mon.CreateImage("db");
        _ = _mon.CreateImage("golden");
    }

    private static ByteString Key(byte number)
    {
        byte[] key = new byte[PublicKey.SizeBytes];
        Array.Fill(key, number);
        return ByteString.CopyFrom(key);
    }

    private ControlReply Mode(AuthMode mode, string name = "", byte key = 0, bool force = false) => _mon.Do(new()
    {
        AuthMode = new AuthModeRequest
        {
            Mode = mode,
            Name = name,
            PublicKey = key > 0 ? Key(key) : ByteString.Empty,
            Force = force,
        },
    });

    private ControlReply Add(string name, byte key, ulong may = 0, long forMs = 0, params AuthGrantName[] grants) =>
        _mon.Do(new()
        {
            AuthAdd = new AuthAddRequest
            {
                Name = name,
                PublicKey = Key(key),
                May = may,
                ForMs = forMs,
                Grants = { grants },
            },
        });

    private static AuthGrantName Write(string pool, string image = "") =>
        new() { Level = AuthLevel.Write, Pool = pool, Image = image };

    private void As(string name, byte key) =>
        _mon.Caller = new Caller(PeerRole.Client, 0, name, new PublicKey(Key(key).Span), Guid.Empty, true);

    private ControlReply AskForKey(uint osd, byte key, byte proved = 0)
    {
        Caller before = _mon.Caller;
        _mon.Caller = new Caller(PeerRole.Osd, osd, proved > 0 ? $"osd.{osd}" : "",
            proved > 0 ? new PublicKey(Key(proved).Span) : default, MonFixture.Device(osd), proved > 0);
        ControlReply reply = _mon.Do(new() { NodeKey = new NodeKeyRequest { PublicKey = Key(key) } });
        _mon.Caller = before;
        return reply;
    }

    private ControlReply Announce(string name, byte process, bool stopping = false) => _mon.Do(new()
    {
        GatewayAnnounce = new GatewayAnnounceRequest
        {
            Name = name,
            Instance = UuidBytes.ToBytes(MonFixture.Device(process)),
            Addresses = { "10.0.0.1:4420" },
            Stopping = stopping,
            Host = "h",
        },
    });

    [Fact]
    public void The_name_of_a_gateway_stays_with_its_key()
    {
        const ControlStatus Ok = ControlStatus.StatusOk, Taken = ControlStatus.StatusExists;
        Assert.Equal(Ok, Announce("gw", 1).Status);
        _ = Mode(AuthMode.AuthOptional, "admin", key: 1);
        (_, _) = (Add("gateway", 2, grants: Write("vol")), Add("tenant", 3, grants: Write("vol")));
        _ = Add("host.gw", 4, (ulong)AuthRight.Host, grants: Write("vol"));
        As("gateway", 2);
        Assert.Equal(Ok, Announce("gw", 1).Status); // it has got a key
        As("tenant", 3);
        Assert.Equal((Taken, Taken), (Announce("gw", 2).Status, Announce("gw", 1, stopping: true).Status));
        Assert.Equal(ControlStatus.StatusInvalid, Announce("other", 1).Status);
        As("gateway", 2);
        Assert.Equal(Ok, Announce("gw", 1, stopping: true).Status);
        As("tenant", 3);
        Assert.Contains("'fastblock subsystem forget gw'", Announce("gw", 2).Text, StringComparison.Ordinal);
        for (byte i = 1; i < ClusterLimits.MaxGateways; i++) { _ = Announce($"many{i}", (byte)(100 + i)); }
        Assert.Equal(ControlStatus.StatusFailed, Announce("one-more", 200).Status); // nor does it get the number
        As("gateway", 2);
        Assert.Equal(Ok, Announce("gw", 3).Status);
        As("host.gw", 4);
        Assert.Equal(Ok, Announce("gw", 4).Status);
        As("admin", 1);
        Assert.Equal(Ok, _mon.Do(new() { AuthRemove = new() { Name = "host.gw" } }).Status);
        As("gateway", 2);
        Assert.Equal(Ok, Announce("gw", 5).Status);
        As("admin", 1);
        Assert.Equal(Ok, Announce("gw", 6).Status);
    }

    [Fact]
    public void Only_a_key_that_manages_a_subsystem_offers_another_image_under_its_nqn()
    {
        const string Nqn = "nqn.2026-01.org.example:theirs";
        ulong own = _mon.CreateImage("own").ImageCreateResult.Id;
        ulong theirs = _mon.CreateImage("theirs").ImageCreateResult.Id;
        _ = _mon.Do(new() { SubsystemCreate = new() { Subsystem = Nqn } });
        _ = _mon.Do(new() { NamespaceAdd = new() { Subsystem = Nqn, Pool = "vol", Image = "theirs" } });
        _ = _mon.Do(new() { SubsystemCreate = new() { Subsystem = $"{Nqn}:later" } });
        _ = _mon.Do(new()
        {
            NamespaceAdd = new() { Subsystem = $"{Nqn}:later", Pool = "vol", Image = "own", Nsid = 2 },
        });
        _ = Mode(AuthMode.AuthOptional, "admin", key: 1);
        _ = Add("tenant", 2, grants: [Write("vol", "own"), Write("vol", "theirs")]);
        _ = Add("manager", 3, grants: new AuthGrantName { Level = AuthLevel.Manage, Pool = "vol" });
        ControlStatus Offer(string nqn, ulong image) =>
            _mon.Do(new() { ImageOffer = new() { Nqn = nqn, Image = image } }).Status;
        As("tenant", 2);
        Assert.Equal(ControlStatus.StatusPermission, Offer(Nqn, own));
        Assert.Equal((ControlStatus.StatusOk, ControlStatus.StatusOk), (Offer($"{Nqn}2", own), Offer(Nqn, theirs)));
        Assert.Equal(ControlStatus.StatusPermission, Offer($"{Nqn}:later", own));
        foreach ((string name, byte key) in ((string, byte)[])[("manager", 3), ("admin", 1)])
        {
            As(name, key);
            Assert.Equal(ControlStatus.StatusPermission, Offer(Nqn, own)); // its number 1 is taken
            Assert.Equal(ControlStatus.StatusOk, Offer($"{Nqn}:later", own));
        }
    }

    [Theory]
    [InlineData("*", true)]
    [InlineData("vol", false)]
    public void A_key_that_manages_all_pools_may_restart_its_host(string pool, bool may)
    {
        ControlStatus status = may ? ControlStatus.StatusOk : ControlStatus.StatusPermission;
        _ = Mode(AuthMode.AuthOptional, "admin", key: 1);
        As("admin", 1);
        Assert.Equal(ControlStatus.StatusOk,
            Add("host", 2, grants: new AuthGrantName { Level = AuthLevel.Manage, Pool = pool }).Status);
        As("host", 2);
        Assert.Equal(status, _mon.Do(new() { Turn = new() { Holder = UuidBytes.ToBytes(_mon.Client) } }).Status);
        Assert.Equal(status, _mon.Do(new() { OkToStop = new() { Osds = { 0 } } }).Status);
        Assert.Equal(status, _mon.Do(new() { Versions = new() }).Status);
        Assert.Equal(ControlStatus.StatusPermission, _mon.Do(new() { ConfigSet = new() }).Status);
    }

    [Theory]
    [InlineData("other", "")]
    [InlineData("vol", "golden")]
    public void A_subsystem_that_a_key_may_not_see_is_refused_like_none(string pool, string image)
    {
        _ = _mon.Do(new() { PoolCreate = new() { Name = "other", PgCount = 1 } });
        _ = Mode(AuthMode.AuthOptional, "admin", key: 1);
        _ = Add("one", 2, grants: new AuthGrantName { Level = AuthLevel.Manage, Pool = pool, Image = image });
        ControlReply Take()
        {
            As("one", 2);
            return _mon.Do(new() { NamespaceRemove = new() { Subsystem = "hid", Nsid = 9 } });
        }
        ControlReply none = Take();
        As("admin", 1);
        _ = _mon.Do(new() { SubsystemCreate = new() { Subsystem = "hid" } });
        Assert.Equal(ControlStatus.StatusOk,
            _mon.Do(new() { NamespaceAdd = new() { Subsystem = "hid", Pool = "vol", Image = "db" } }).Status);
        ControlReply hidden = Take();
        Assert.Equal((none.Status, none.Text), (hidden.Status, hidden.Text));
    }

    [Fact]
    public void An_old_cluster_gets_an_authority_when_it_is_enabled_and_keeps_it()
    {
        Assert.Equal(ControlStatus.StatusWrongState, Add("vm1", 1, grants: Write("vol")).Status);
        _mon.Facts.AllMonsKeepKeys = () => false;
        Assert.Contains("not every monitor", Mode(AuthMode.AuthOptional).Text, StringComparison.Ordinal);
        _mon.Facts.AllMonsKeepKeys = () => true;
        ControlReply enabled = Mode(AuthMode.AuthOptional);
        Assert.Equal(ControlStatus.StatusOk, enabled.Status);
        Assert.Equal(32, enabled.AuthResult.Authority.Length);
        Assert.True(_mon.HasHealth("AUTH_OPTIONAL"));
        Assert.Equal(HealthLevel.HealthOk, _mon.Health().Level);
        Assert.Equal(ControlStatus.StatusInvalid, Mode(AuthMode.AuthOff).Status);
        // An earlier release could switch keys off.
        MonChanges off = new(_mon.Store);
        off.Put(MapKeys.Cluster, (_mon.Map.Cluster! with { Auth = AuthMode.AuthOff }).ToBytes());
        _mon.Apply(off);
        Assert.Equal(enabled.AuthResult.Authority, Mode(AuthMode.AuthOptional).AuthResult.Authority);
    }

    /// <summary>A node's first key is believed. Another one must come from a peer that has proved the first.</summary>
    [Fact]
    public void Nodes_get_certificates_and_nobody_else_replaces_their_keys()
    {
        Assert.Equal(ControlStatus.StatusWrongState, AskForKey(0, 10).Status);
        PublicKey authority = new(Mode(AuthMode.AuthOptional).AuthResult.Authority.Span);
        Assert.True(_mon.HasHealth("NODE_WITHOUT_KEY"));
        foreach (int _ in (int[])[1, 2]) // the first answer was lost
        {
            ControlReply reply = AskForKey(0, 10);
            Certificate certificate = Certificate.TryRead(reply.NodeKeyResult.Certificate.Span)!;
            Assert.Equal(("osd.0", MonFixture.Cluster.ToString()), (certificate.Name, certificate.Issuer));
            Assert.True(certificate.IsSignedBy(authority));
        }
        Assert.Equal(ControlStatus.StatusPermission, AskForKey(0, 11).Status);
        Assert.Equal(ControlStatus.StatusPermission, AskForKey(0, 11, proved: 12).Status);
        Assert.Equal(ControlStatus.StatusOk, AskForKey(0, 11, proved: 10).Status);
        Assert.Equal(new PublicKey(Key(11).Span), _mon.Map.Osds[0].Key);

        OsdNewRequest made = MonFixture.NewOsd(3, "h3");
        made.PublicKey = Key(13);
        OsdNewResult result = _mon.Do(new() { OsdNew = made }).OsdNewResult;
        Assert.Equal("osd.3", Certificate.TryRead(result.Certificate.Span)!.Name);
        Assert.Equal(result.Authority, KeyBytes.Of(authority));
        made.PublicKey = Key(14); // the interrupted mkfs is repeated
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(new() { OsdNew = made }).Status);
        Assert.Equal(new PublicKey(Key(14).Span), _mon.Map.Osds[3].Key);
    }

    [Fact]
    public void Replaced_keys_of_nodes_would_be_noticed() => _ = Defect.MustBeNoticed(SabotageKind.NodeKeyReplaced,
        "StatusPermission", Nodes_get_certificates_and_nobody_else_replaces_their_keys);

    [Fact]
    public void A_monitors_device_can_name_a_new_administrator()
    {
        _ = Mode(AuthMode.AuthRequired, "bob", 1, force: true);
        _mon.Caller = new Caller(PeerRole.Mon, 0, "mon.0", new PublicKey(Key(30).Span), Guid.Empty, true);
        ControlRequest recover = new() { AuthRecover = new AuthAddRequest { Name = "eve", PublicKey = Key(2) } };
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(recover.Clone()).Status);
        As("eve", 2);
        Assert.Equal(ControlStatus.StatusOk, _mon.CreateImage("more").Status);
        recover.AuthRecover.PublicKey = Key(3);
        Assert.Equal(ControlStatus.StatusPermission, _mon.Do(recover).Status); // only monitors ask this
    }

    [Fact]
    public void Keys_are_required_only_when_nobody_is_shut_out()
    {
        Assert.Contains("administrator", Mode(AuthMode.AuthRequired).Text, StringComparison.Ordinal);
        ControlReply refused = Mode(AuthMode.AuthRequired, "bob", 1);
        Assert.Contains("osd.0, osd.1, osd.2", refused.Text, StringComparison.Ordinal);
        Assert.Equal(AuthMode.AuthOff, _mon.Map.Cluster!.Auth);
        _ = Mode(AuthMode.AuthOptional);
        for (uint osd = 0; osd < 3; osd++)
        {
            Assert.Equal(ControlStatus.StatusOk, AskForKey(osd, (byte)(20 + osd)).Status);
        }
        _mon.Facts.PeersSeen.Plain = [new AuthPlainPeer { Node = "client", Address = "10.0.0.9:1" }];
        Assert.Contains("10.0.0.9", Mode(AuthMode.AuthRequired, "bob", 1).Text, StringComparison.Ordinal);
        _mon.Facts.PeersSeen.Plain = [];
        Assert.True(Mode(AuthMode.AuthRequired, "bob", 1).AuthResult.MadeAdmin);

        Assert.Equal(ControlStatus.StatusPermission, _mon.CreateImage("more").Status); // without a key
        As("bob", 1);
        Assert.True(Mode(AuthMode.AuthRequired, "bob", 1).AuthResult.MadeAdmin); // repeated
        Assert.Equal(ControlStatus.StatusExists, Mode(AuthMode.AuthRequired, "eve", 2).Status);
        Assert.Contains("last administrator",
            _mon.Do(new() { AuthRemove = new AuthRemoveRequest { Name = "bob" } }).Text, StringComparison.Ordinal);
        Assert.Contains("last administrator", _mon.Do(new()
        {
            AuthRights = new AuthRightsRequest { Name = "bob", Grants = { Write("vol") } },
        }).Text, StringComparison.Ordinal);
        Assert.Equal(ControlStatus.StatusOk, _mon.CreateImage("more").Status);
    }

    [Fact]
    public void A_clients_images_are_free_for_others_once_it_may_not_write_to_them()
    {
        _ = Mode(AuthMode.AuthOptional);
        foreach (string way in (string[])["removed", "rights", "ended"])
        {
            long forMs = way == "ended" ? 5000 : 0;
            Assert.Equal(ControlStatus.StatusOk,
                Add("vm1", 1, forMs: forMs, grants: [Write("vol", "db"), Write("vol", "golden")]).Status);
            As("vm1", 1);
            Assert.Equal(ControlStatus.StatusOk, _mon.Acquire(1, _mon.Client).Status);
            Assert.Equal("vm1", _mon.Map.Images.First().OwnerClient);
            _mon.Caller = new MonFixture().Caller;
            AuthResult? done = way switch
            {
                "removed" => _mon.Do(new() { AuthRemove = new AuthRemoveRequest { Name = "vm1" } }).AuthResult,
                "rights" => _mon.Do(new()
                {
                    AuthRights = new AuthRightsRequest { Name = "vm1", Grants = { Write("vol", "golden") } },
                }).AuthResult,
                _ => null,
            };
            if (done is null)
            {
                Assert.Null(_mon.Commands.ExpireAsync(5999).TakeResult());
                _mon.Apply(_mon.Commands.ExpireAsync(6000).TakeResult()!);
            }
            else { Assert.Equal(_mon.Store.Revision, done.Revision); }
            Assert.False(_mon.Map.Images.First().Owned, way);
            if (way != "rights") { continue; }
            _ = _mon.Do(new() { AuthRemove = new AuthRemoveRequest { Name = "vm1" } });
        }
        Assert.Equal(0, _mon.Map.Clients.Count);
    }

    /// <summary>The map tells the uuids of processes to others, who may use them for their own commands.</summary>
    [Fact]
    public void A_repeated_command_gets_the_answer_to_this_client_not_to_another()
    {
        _ = Mode(AuthMode.AuthOptional);
        AuthGrantName all = new() { Level = AuthLevel.Manage, Pool = "vol" };
        _ = Add("vm1", 1, grants: all);
        _ = Add("vm2", 2, grants: all);
        As("vm2", 2);
        ControlRequest request = new()
        {
            ImageCreate = new ImageCreateRequest { Pool = "vol", Name = "theirs", SizeBytes = Units.GiB },
        };
        ulong theirs = _mon.Do(request).ImageCreateResult.Id;
        request.ImageCreate.Name = "mine";
        As("vm1", 1);
        ulong mine = _mon.Repeat(request).ImageCreateResult.Id;
        Assert.NotEqual(theirs, mine);
        Assert.Equal(mine, _mon.Repeat(request).ImageCreateResult.Id);
        As("vm2", 2);
        Assert.Equal(theirs, _mon.Repeat(request).ImageCreateResult.Id);
    }

    [Fact]
    public void Rights_end_with_their_image_or_pool_and_do_not_pass_to_a_new_one()
    {
        _ = Mode(AuthMode.AuthOptional);
        _ = Add("vm1", 1, grants: [Write("vol", "db"), Write("vol", "golden")]);
        _ = _mon.Do(new() { ImageRemove = new ImageRemoveRequest { Pool = "vol", Name = "db" } });
        AuthClient row = Assert.Single(_mon.Do(new() { AuthList = new AuthListRequest() }).AuthListResult.Clients);
        Assert.Equal("golden", Assert.Single(row.Grants).Image);
        _ = _mon.Do(new() { ImageRemove = new ImageRemoveRequest { Pool = "vol", Name = "golden" } });
        _ = Add("csi", 2, grants: Write("vol"));
        Assert.Equal(ControlStatus.StatusOk,
            _mon.Do(new() { PoolRemove = new PoolRemoveRequest { Name = "vol" } }).Status);
        Assert.All(_mon.Map.Clients.All, client => Assert.Empty(client.Grants));
        _ = _mon.WithPool();
        _ = _mon.CreateImage("db");
        As("vm1", 1);
        Assert.Equal(ControlStatus.StatusPermission,
            _mon.Do(new() { ImageRemove = new ImageRemoveRequest { Pool = "vol", Name = "db" } }).Status);
    }

    [Fact]
    public void An_old_key_ends_when_the_new_one_was_seen()
    {
        _ = Mode(AuthMode.AuthOptional);
        _ = Add("vm1", 1, grants: Write("vol"));
        ControlReply Rotate(byte key, bool force = false) => _mon.Do(new()
        {
            AuthRotate = new AuthRotateRequest
            {
                Name = "vm1",
                PublicKey = key > 0 ? Key(key) : ByteString.Empty,
                Finish = key == 0,
                Force = force,
            },
        });
        Assert.Equal(ControlStatus.StatusOk, Rotate(2).Status);
        foreach (byte both in (byte[])[1, 2])
        {
            As("vm1", both);
            Assert.Equal(ControlStatus.StatusOk, _mon.Acquire(1, _mon.Client).Status);
        }
        _mon.Caller = new MonFixture().Caller;
        Assert.Contains("has not come with its new key", Rotate(0).Text, StringComparison.Ordinal);
        _mon.Facts.PeersSeen.Saw(new Hello
        {
            Role = PeerRole.Client,
            Identity = new PeerIdentity(PeerRole.Client, 0, "vm1", new PublicKey(Key(2).Span)),
        }, 1);
        Assert.Equal(ControlStatus.StatusOk, Rotate(0).Status);
        As("vm1", 1);
        Assert.Contains("does not know the key", _mon.Acquire(1, _mon.Client).Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Names_and_keys_are_unique_and_rights_make_sense()
    {
        _ = Mode(AuthMode.AuthOptional);
        Assert.Equal(ControlStatus.StatusOk, AskForKey(0, 10).Status);
        Assert.Equal(ControlStatus.StatusOk, Add("vm1", 1, grants: Write("vol", "db")).Status);
        Assert.Equal(ControlStatus.StatusExists, Add("vm1", 2, grants: Write("vol")).Status);
        Assert.Equal(ControlStatus.StatusExists, Add("vm2", 1, grants: Write("vol")).Status);
        Assert.Equal(ControlStatus.StatusExists, Add("vm2", 10, grants: Write("vol")).Status);
        Assert.Equal(ControlStatus.StatusExists, AskForKey(1, 1).Status);
        Assert.Equal(ControlStatus.StatusInvalid, Add("osd.1", 2, grants: Write("vol")).Status);
        Assert.Equal(ControlStatus.StatusInvalid, Add("vm2", 2).Status);
        Assert.Equal(ControlStatus.StatusInvalid, Add("vm2", 2, may: 1 << 20).Status);
        Assert.Equal(ControlStatus.StatusInvalid, Add("vm2", 2, grants: new AuthGrantName { Pool = "vol" }).Status);
        Assert.Equal(ControlStatus.StatusInvalid, Add("vm2", 2, grants: Write("*", "db")).Status);
        Assert.Equal(ControlStatus.StatusNotFound, Add("vm2", 2, grants: Write("vol", "none")).Status);
        Assert.Equal(ControlStatus.StatusNotFound, Add("vm2", 2, grants: Write("none")).Status);
        Assert.Equal(ControlStatus.StatusInvalid, Add("vm2", 2, forMs: -1, grants: Write("vol")).Status);
    }
}
