using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Network;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Encryption is switched on during a handshake between OSDs, or during a state transfer.</summary>
public sealed class LateEncryptionTests
{
    private const long Second = Units.NanosPerSecond;

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(1, true)]
    [InlineData(2, true)]
    public void No_connection_between_osds_stays_unencrypted(ulong seed, bool isTransfer)
    {
        SimResult result = Run(seed, isTransfer, SabotageKind.None);
        Assert.True(result.Failure is null, result.Report);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_connection_that_is_not_renewed_would_be_noticed(bool isTransfer) => Assert.Contains(
        "stays unencrypted", Run(1, isTransfer, SabotageKind.OutdatedConnectionKept).Report, StringComparison.Ordinal);

    private static SimResult Run(ulong seed, bool isTransfer, SabotageKind defect) => SimRunner.Run(
        "encrypt", seed, world => new EncryptsLate(world, isTransfer), new SimOptions { Sabotage = defect });

    private sealed class EncryptsLate(SimWorld world, bool isTransfer) : ClusterScenario(world,
        draw => draw.WithSmallEntries() with
        {
            Osds = isTransfer ? 4 : 3,
            Replicas = 3,
            PgCount = 8,
            StallPerMillion = 0,
            LossyFrames = false,
            EmptyOneOsd = false,
        })
    {
        private readonly SimSecrets _secrets = new(world.Prng.Fork());

        public override ISecretSource SecretsOf(SimHost host) => _secrets;

        protected override void MakeTrouble()
        {
            AdminNode admin = new(this, "operator");
            admin.Start();
            World.RunFor(10 * Second);
            if (isTransfer) { HoldTransfer(admin); } else { HoldHandshake(); }
            _ = admin.Command("encrypt",
                new ControlRequest { ClusterFlags = new ClusterFlagsRequest { Set = (ulong)ClusterFlag.Encrypt } });
            World.RunFor(Second / 3);
            Require(Osds.SelectMany(PeersOf).Where(IsSender).All(peer => peer.IsEncrypted),
                "a state transfer stays unencrypted");
            World.Network.HealAll();
            World.RunFor(3 * Second);
            Require(Osds.SelectMany(PeersOf).All(peer => peer.IsEncrypted), "a connection stays unencrypted");
            foreach (OsdNode osd in Osds) { osd.Disk.Faults = new DiskFaults(); }
        }

        /// <summary>The OSD with the lowest number connects to the others. One answer does not reach it.</summary>
        private void HoldHandshake()
        {
            OsdNode[] osds = [.. Osds.OrderBy(osd => osd.Id)];
            osds[0].Host.Kill();
            World.Network.Cut(osds[1].Host, osds[0].Host);
            osds[0].Start();
            Await("its other link", () => PeersOf(osds[0]).Any(), 10 * Second);
            World.RunFor(Second / 10);
        }

        private void HoldTransfer(AdminNode admin)
        {
            World.Schedule(0, HangReceiver);
            _ = admin.Command("out",
                new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { Osds[0].Id!.Value } } });
            Await("a state transfer", () => Osds.Any(osd => osd.Disk.Faults.IsHung), 10 * Second);
        }

        private void HangReceiver()
        {
            OsdNode? receiver = Osds.FirstOrDefault(osd => PeersOf(osd).Any(IsSender));
            if (receiver is null) { World.Schedule(Units.NanosPerMilli / 20, HangReceiver); }
            else { receiver.Disk.Faults = new DiskFaults { IsHung = true }; }
        }

        private static bool IsSender(Hello peer) => peer.Features == HelloFeatures.StateTransferLink;

        private static IEnumerable<Hello> PeersOf(OsdNode osd) =>
            from SimConnection connection in osd.Host.Process!.Seats.SelectMany(seat => seat.Transport.Connections)
            where connection.IsUp && connection.PeerHello.Role is PeerRole.Osd
            select connection.PeerHello;
    }
}
