using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Restores;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Devices that were copied one after the other from a running cluster: two of three replicas have
/// forgotten what they acknowledged. The OSDs ignore their witnesses, so only the logs show it.</summary>
public sealed class CopiedDevicesTests
{
    [Theory]
    [InlineData(1, 0, false)]
    [InlineData(2, 0, true)]
    // the newest replica has entries of later terms than the other two have heard of: it may lead first
    [InlineData(3, 3, false)]
    [InlineData(4, 3, true)]
    public void Replicas_of_different_moments_become_one_again(ulong seed, int elections, bool keepsNewest)
    {
        SabotageKind defect = Sabotage.InUse is SabotageKind.None ? SabotageKind.PositionsIgnored : Sabotage.InUse;
        SimResult result = SimRunner.Run("copied", seed, world => new CopiedDevices(world, elections, keepsNewest),
            new SimOptions { Sabotage = defect });
        if (result.Failure != null) { throw new SimFailure(result.Report); }
    }

    private sealed class CopiedDevices(SimWorld world, int elections, bool keepsNewest)
        : ClusterScenario(world, Shape)
    {
        private static ClusterDraw Shape(ClusterDraw draw) => draw.WithSmallEntries() with
        {
            Osds = 3,
            Mons = 1,
            Replicas = 3,
            Shards = 1,
            PgCount = 2,
            Images = 1,
            EmptyOneOsd = false,
            LossyFrames = false,
            KillClients = false,
            TakeOverPerMillion = 0,
        };

        public override void Run()
        {
            Build();
            ClientNode client = new(this, 0, Images[0], isReader: false);
            client.Start();
            World.RunFor(2 * Units.NanosPerSecond);
            byte[]?[][] copies = [.. Osds.Take(2).Select(Copy)];
            if (elections > 0)
            {
                World.RunFor(100 * Units.NanosPerMilli);
                client.Kill(); // the log still reaches to where the copies end
            }
            for (int i = 0; i < 2 * elections; i++)
            {
                Osds[i % 2].Host.Kill();
                World.RunFor(2 * Units.NanosPerSecond);
                Osds[i % 2].Start();
                World.RunFor(2 * Units.NanosPerSecond);
            }
            World.RunFor(2 * Units.NanosPerSecond);
            client.Kill();
            foreach (OsdNode osd in Osds) { osd.Host.Kill(); }
            for (int i = 0; i < copies.Length; i++) { Osds[i].Disk.PutBack(copies[i]); }
            // The two with the old copies elect a leader before the third is there.
            Osds[0].Start();
            Osds[1].Start();
            World.RunFor(3 * Units.NanosPerSecond);
            Osds[2].Start();
            Await("the newest is there", () => Osds[2].IsStarted, 10 * Units.NanosPerSecond);
            List<PgReplica> newest = [.. Osds[2].Server!.Shards[0].Pgs];
            Await("a replica is set aside", () => newest.Any(pg => pg.Aside != default), 20 * Units.NanosPerSecond);
            World.RunFor(20 * Units.NanosPerSecond);
            RestoreOperator admin = new(this);
            admin.AwaitHealth("PG_DIVERGED", "PG_DEGRADED");
            Require(newest.SequenceEqual(Osds[2].Server!.Shards[0].Pgs), "a replica was deleted unasked");
            if (keepsNewest) { admin.Recover(from: Osds[2]); } else { admin.Discard(); }
            admin.AwaitHealth(keepsNewest ? ["PG_DATA_LOSS_ACCEPTED"] : []);
            Require(keepsNewest == newest.SequenceEqual(Osds[2].Server!.Shards[0].Pgs), "the wrong side has won");
            Await("every replica takes part again", () => Osds.All(IsWhole), 60 * Units.NanosPerSecond);
            World.RunFor(5 * Units.NanosPerSecond);
            long before = Violations();
            World.RunFor(5 * Units.NanosPerSecond);
            Require(Osds.All(IsWhole) && Violations() == before, "they still contradict each other");
        }

        /// <summary>What a copy of the file would hold at this moment.</summary>
        private static byte[]?[] Copy(OsdNode osd)
        {
            byte[]?[] copy = new byte[]?[osd.Disk.SizeBytes / Units.BlockBytes];
            byte[] block = new byte[Units.BlockBytes];
            for (int i = 0; i < copy.Length; i++)
            {
                osd.Disk.Peek((long)i * Units.BlockBytes, block);
                if (block.AsSpan().ContainsAnyExcept((byte)0)) { copy[i] = [.. block]; }
            }
            return copy;
        }

        private long Violations() => Osds.Sum(osd => osd.Server!.Shards[0].Pgs.Sum(pg => (long)pg.Group!.Violations));

        private static bool IsWhole(OsdNode osd) => osd.IsStarted && osd.Server!.Shards[0].Pgs.Count == 2
            && osd.Server.Shards[0].Pgs.All(pg => pg.Group is { IsRecovering: false, IsCorrupted: false }
                && pg is { IsWhole: true, Aside.Reason: PgAside.None });
    }
}
