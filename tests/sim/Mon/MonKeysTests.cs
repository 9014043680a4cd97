using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>Monitors with keys, and clients whose rights change while leaders do.</summary>
public sealed class MonKeysTests
{
    private const int Images = 12;

    /// <summary>A client's key: it trusts whatever the authority has signed.</summary>
    internal sealed class ClientRing(SigningKey key, string name, Func<PublicKey> authority) : IKeyRing
    {
        public OwnKey? Own { get; } = new(key, Certificate.Sign(key, name, key.Public, name, 1));
        public bool AdmitsPlain => true;
        public bool Encrypts => false;
        public bool Protects(NetAddress address) => true;

        public string? Judge(Certificate certificate, out PeerIdentity? identity)
        {
            bool isNode = NodeKeys.TryParseName(certificate.Name, out PeerRole role, out uint id);
            identity = isNode ? new PeerIdentity(role, id, certificate.Name, certificate.Key) : null;
            return isNode && certificate.IsSignedBy(authority()) ? null : "no node of this cluster";
        }
    }

    internal static MonWorld Make(ulong seed, int mons = 3)
    {
        MonWorld world = new(seed, mons) { HasKeys = true };
        world.StartAll();
        world.Require(() => world.Mons.TrueForAll(mon => mon.Server!.Store.Map.Cluster is { } cluster
            && !cluster.Authority.IsNone && cluster.Mons.All(one => !one.Key.IsNone)), "all monitors have keys");
        return world;
    }

    internal static (SimSeat, MonClient) NewClient(MonWorld world, string name, ulong may,
        params AuthGrantName[] grants) => world.NewClient(name, NewKey(world, name, may, grants));

    internal static IKeyRing NewKey(MonWorld world, string name, ulong may, params AuthGrantName[] grants)
    {
        SigningKey key = SigningKey.Create(new PrngSecrets(world.Sim.Prng.Fork()));
        ControlReply added = world.Ask(new ControlRequest
        {
            AuthAdd = new AuthAddRequest
            {
                Name = name,
                PublicKey = KeyBytes.Of(key.Public),
                May = may,
                Grants = { grants },
            },
        });
        Assert.Equal(ControlStatus.StatusOk, added.Status);
        return new ClientRing(key, name, () => world.Client.Map.Cluster!.Authority);
    }

    private static AuthGrantName Grant(AuthLevel level) => new() { Level = level, Pool = "vol" };

    private static ControlRequest NewImage(string name) => new()
    {
        ImageCreate = new ImageCreateRequest { Pool = "vol", Name = name, SizeBytes = Units.MiB },
    };

    /// <summary>No image may stem from a time when the client had no right to make any: rights count when a command is
    /// decided, whichever monitor leads, and however long the command has waited.</summary>
    private static void RunRights(ulong seed, bool hasTrouble)
    {
        using MonWorld world = Make(seed);
        _ = world.BootOsd();
        world.NewPool(pgs: 16);
        (SimSeat, MonClient) vm1 = NewClient(world, "vm1", 0, Grant(AuthLevel.Manage));
        List<(ulong From, ulong To)> without = [];
        List<List<ControlReply>> replies = [];
        Prng prng = world.Sim.Prng.Fork();
        for (int round = 0; round < 5; round++)
        {
            for (int i = 0; i < Images / 2; i++) { replies.Add(world.Begin(NewImage($"a{round}-{i}"), 60, vm1)); }
            world.Sim.RunFor(prng.Between(0, 3 * Units.NanosPerMilli));
            List<ControlReply> revoked = world.Begin(RightsOf(AuthLevel.Read), 60);
            world.Sim.RunFor(prng.Between(0, Units.NanosPerMilli));
            for (int i = 0; i < Images / 2; i++) { replies.Add(world.Begin(NewImage($"b{round}-{i}"), 60, vm1)); }
            if (hasTrouble && round % 2 == 1 && world.Leader is { } leader)
            {
                leader.Kill();
                world.Sim.RunFor(prng.Between(1, 900 * Units.NanosPerMilli));
                leader.Start();
            }
            world.Require(() => revoked.Count > 0, "the rights are taken away", 70);
            Assert.Equal(ControlStatus.StatusOk, revoked[0].Status);
            world.Sim.RunFor(prng.Between(50, 1500) * Units.NanosPerMilli); // clients find the new leader
            ulong given = world.Ask(RightsOf(AuthLevel.Manage), 60).AuthResult.Revision;
            without.Add((revoked[0].AuthResult.Revision, given));
        }
        world.Require(() => replies.TrueForAll(box => box.Count > 0), "all commands end", 70);
        world.RequireConverged();
        Assert.Equal(ControlStatus.StatusOk, world.Ask(NewImage("last"), 60, vm1).Status);
        Assert.Contains(replies, box => box[0].Status is ControlStatus.StatusPermission
            && box[0].Text.Contains("'fastblock auth rights vm1 --add --manage vol'", StringComparison.Ordinal));
        foreach (ImageInfo image in world.Leader!.Server!.Store.Map.Images)
        {
            Assert.DoesNotContain(without, span => image.Changed.Value > span.From && image.Changed.Value < span.To);
        }

        static ControlRequest RightsOf(AuthLevel level) => new()
        {
            AuthRights = new AuthRightsRequest { Name = "vm1", Grants = { Grant(level) } },
        };
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Rights_count_when_a_command_is_decided(ulong seed) => RunRights(seed, hasTrouble: true);

    /// <summary>Monitors stop to serve when they hear of a map that is newer than their store.</summary>
    [Fact]
    public void A_client_that_may_read_a_pool_cannot_stop_the_monitors_by_naming_a_newer_map()
    {
        using MonWorld world = Make(4, mons: 1);
        _ = world.BootOsd();
        world.NewPool(pgs: 4);
        (SimSeat Seat, MonClient Client) vm1 = NewClient(world, "vm1", 0, Grant(AuthLevel.Read));
        vm1.Seat.Do(() => vm1.Client.OnMapKnown(new Epoch(1_000_000), era: 5));
        _ = world.Begin(NewImage("mine"), 5, vm1);
        world.Sim.RunFor(2 * Units.NanosPerSecond);
        Assert.Equal(ControlStatus.StatusOk, world.Ask(NewImage("x")).Status);
    }

    [Fact]
    public void Rights_of_the_arrival_would_be_noticed() => _ =
        Defect.MustBeNoticed(SabotageKind.RightsOfArrival, "DoesNotContain", () => RunRights(1, hasTrouble: false));

    /// <summary>Three hosts use one token at the same moment, and the leader dies at some point of that.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_token_admits_one_host_whichever_monitor_leads(ulong seed)
    {
        using MonWorld world = Make(seed);
        Prng prng = world.Sim.Prng.Fork();
        PrngSecrets secrets = new(prng.Fork());
        (SimSeat, MonClient) With(SigningKey key, string name) =>
            world.NewClient(name, new ClientRing(key, name, () => world.Client.Map.Cluster!.Authority));
        HashSet<string> metricsTokens = [];
        for (int round = 0; round < 4; round++)
        {
            SigningKey token = SigningKey.Create(secrets);
            HostTokenRequest wish = new() { PublicKey = KeyBytes.Of(token.Public) };
            Assert.Equal(ControlStatus.StatusOk, world.Ask(new ControlRequest { HostToken = wish }).Status);
            world.RequireConverged();
            List<(string Host, SigningKey Key, ControlRequest Request, List<ControlReply> Box)> rivals = [];
            for (int i = 0; i < 3; i++)
            {
                (string host, SigningKey key) = ($"h{round}-{i}", SigningKey.Create(secrets));
                HostJoinRequest join = new()
                {
                    Host = host,
                    PublicKey = KeyBytes.Of(key.Public),
                    Settings = new() { Network = "10.0.0.0/8", MetricsToken = $"metrics-token-{host}" },
                };
                ControlRequest request = new() { HostJoin = join };
                rivals.Add((host, key, request.Clone(), world.Begin(request, 60, With(token, $"token-{host}"))));
            }
            MonNode leader = world.Leader!;
            ulong before = leader.Server!.Store.Revision;
            if (round % 2 == 0) { world.Require(() => leader.Server.Store.Revision > before, "a host has joined"); }
            else { world.Sim.RunFor(prng.Between(0, 5 * Units.NanosPerMilli)); }
            leader.Kill();
            world.Sim.RunFor(prng.Between(1, 900 * Units.NanosPerMilli));
            leader.Start();
            world.Require(() => rivals.TrueForAll(rival => rival.Box.Count > 0), "all have an answer", 70);
            world.RequireConverged();

            ClientTable clients = world.Leader!.Server!.Store.Map.Clients;
            Assert.False(clients.TryFind(token.Public, out _));
            (string Host, SigningKey Key, ControlRequest Request, List<ControlReply> Box) winner =
                Assert.Single(rivals, rival => clients.TryFind(rival.Key.Public, out _));
            // A host whose attempt got no answer cannot know whether it has used the token up itself.
            Assert.All(rivals.Where(rival => rival.Host != winner.Host), rival =>
                Assert.True(rival.Box[0].Status is ControlStatus.StatusPermission || IsUnknown(rival.Box[0])));
            Assert.True(winner.Box[0].Status is ControlStatus.StatusOk || IsUnknown(winner.Box[0]));
            // Its answer may have died with the leader: it asks again with its own key.
            ControlReply again = world.Ask(winner.Request, 60, With(winner.Key, HostClients.NameOf(winner.Host)));
            _ = metricsTokens.Add(again.HostJoinResult.Settings.MetricsToken);
        }
        _ = Assert.Single(metricsTokens);

        static bool IsUnknown(ControlReply reply) => reply.Status is ControlStatus.StatusTimeout
            && reply.Text.Contains("the last one was refused", StringComparison.Ordinal);
    }
}
