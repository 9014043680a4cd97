using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Network;
using Fastblock.Tests.Sim.World;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Connections that are in use follow a change of keys.</summary>
public sealed class LinkRenewalTests
{
    private const long Second = Units.NanosPerSecond;

    [Fact]
    public void A_peer_that_takes_no_new_connection_holds_up_no_other_link() =>
        Check(cluster => cluster.EncryptBehindFirewall(), "stays unencrypted");

    [Fact]
    public void Scrubs_follow_encryption() => Check(cluster => cluster.EncryptBetweenScrubs(), "stays unencrypted");

    [Fact]
    public void Scrubs_do_not_ask_the_holder_of_a_replaced_key() =>
        Check(cluster => cluster.RotateBetweenScrubs(), "rests on the old key");

    [Fact]
    public void A_link_follows_new_keys_at_both_ends_before_it_is_cut() => Check(cluster => cluster.RotateAll());

    [Fact]
    public void A_client_renews_several_links_a_second() => Check(cluster => cluster.GiveClientsAKey());

    /// <param name="complaint">What the run has to say if outdated connections are kept.</param>
    private static void Check(Action<Renews> change, string? complaint = null)
    {
        SimResult result = Run(SabotageKind.None);
        Assert.True(result.Failure is null, result.Report);
        if (complaint is null) { return; }
        Assert.Contains(complaint, Run(SabotageKind.OutdatedConnectionKept).Report, StringComparison.Ordinal);

        SimResult Run(SabotageKind defect) =>
            SimRunner.Run("renewal", 1, world => new Renews(world, change), new SimOptions { Sabotage = defect });
    }

    private sealed class Renews : ClusterScenario
    {
        private readonly Action<Renews> _change;
        private readonly SimSecrets _secrets;
        private readonly ScenarioKeys _client;

        public Renews(SimWorld world, Action<Renews> change) : base(world, draw => draw.WithSmallEntries() with
        {
            Osds = 3,
            Replicas = 3,
            PgCount = 8,
            StallPerMillion = 0,
            LossyFrames = false,
            EmptyOneOsd = false,
        })
        {
            (_change, _secrets) = (change, new SimSecrets(world.Prng.Fork()));
            _client = new ScenarioKeys("worker", _secrets, _ => true);
            world.KeysOf = _ => _client; // servers have their own
        }

        public override ISecretSource SecretsOf(SimHost host) => _secrets;

        /// <summary>The OSD with the lowest number connects to the others, in their order.</summary>
        public void EncryptBehindFirewall()
        {
            OsdNode[] osds = [.. Osds.OrderBy(osd => osd.Id)];
            World.Network.Firewalled.Add(osds[1].Host);
            Encrypt();
            RequireEncrypted([osds[2]]);
            World.Network.HealAll();
            World.RunFor(7 * Second);
            RequireEncrypted(Osds);
        }

        public void EncryptBetweenScrubs()
        {
            ScrubAll();
            Encrypt();
            ScrubAll();
            RequireEncrypted(Osds);
        }

        public void RotateBetweenScrubs()
        {
            ScrubAll();
            PublicKey old = Rotate(Osds[0]);
            World.RunFor(5 * Second);
            ScrubAll();
            RequireUnused([old]);
        }

        public void RotateAll()
        {
            PublicKey[] old = [.. Osds.Select(Rotate)];
            World.RunFor(2 * Second);
            RequireUnused(old);
        }

        public void GiveClientsAKey()
        {
            AuthAddRequest add = new()
            {
                Name = _client.Name,
                PublicKey = ByteString.CopyFrom(_client.Public.ToBytes()),
                May = (ulong)AuthRight.SeeStatus,
                Grants = { new AuthGrantName { Level = AuthLevel.Manage, Pool = "*" } },
            };
            Command(new ControlRequest { AuthAdd = add });
            Require(PeersOf(Osds, PeerRole.Client).Count() >= Osds.Count, "the clients have too few links");
            _client.Use();
            World.RunFor(3 * Second / 2);
            Require(PeersOf(Osds, PeerRole.Client).All(peer => peer.Identity is not null), "a link shows no key");
        }

        protected override void MakeTrouble()
        {
            World.RunFor(10 * Second);
            _change(this);
        }

        /// <returns>The old key.</returns>
        private PublicKey Rotate(OsdNode osd)
        {
            PublicKey old = osd.Server!.Keys!.Own!.Key.Public;
            ControlRequest request = new() { AuthRotate = new AuthRotateRequest { Name = osd.Server.Keys.Name } };
            osd.Host.Process!.Seats[0].Do(() => _ = osd.Server.OnProcessRequest(request));
            World.RunFor(Second / 2);
            return old;
        }

        private void RequireUnused(PublicKey[] old) => Require(
            PeersOf(Osds, PeerRole.Osd).All(peer => !old.Contains(peer.Identity!.Key)), "a link rests on the old key");

        private void Encrypt() =>
            Command(new ControlRequest { ClusterFlags = new ClusterFlagsRequest { Set = (ulong)ClusterFlag.Encrypt } });

        private void Command(ControlRequest request)
        {
            AdminNode admin = new(this, "operator");
            admin.Start();
            _ = admin.Command("change", request);
            World.RunFor(Second);
        }

        private void RequireEncrypted(IEnumerable<OsdNode> osds) =>
            Require(PeersOf(osds, PeerRole.Osd).All(peer => peer.IsEncrypted), "a connection stays unencrypted");

        private static IEnumerable<Hello> PeersOf(IEnumerable<OsdNode> osds, PeerRole role) =>
            from osd in osds
            from SimConnection connection in osd.Host.Process!.Seats.SelectMany(seat => seat.Transport.Connections)
            where connection.IsUp && connection.PeerHello.Role == role
            select connection.PeerHello;
    }
}
