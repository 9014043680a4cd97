using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Storage.Objects;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>The figures of df for data that is not written, while the wall clocks jump through a week.</summary>
public sealed class IdleDataTests
{
    [Theory]
    [InlineData(1ul, 1)]
    [InlineData(2ul, 1)]
    [InlineData(3ul, 3)]
    public void Ages_survive_power_cuts_the_move_of_all_replicas_and_splits(ulong seed, int replicas)
    {
        using Week week = new(seed, replicas);
        week.Write(0, 1, 2, 3);
        week.Pass(hours: 3);
        week.Expect(day: null, week: null);
        week.Write(0);
        week.Pass(hours: 25);
        week.Expect(day: 3, week: null);
        week.Write(1);
        week.Pass(hours: 6 * 24);
        week.Expect(day: 3, week: 2);
        week.CutPower();
        week.Expect(day: 3, week: 2);
        week.MoveAway();
        week.Expect(day: 3, week: 2);
        week.Split();
        week.Expect(day: 3, week: 2);
    }

    [Fact]
    public void A_count_in_steps_meets_each_object_once()
    {
        using Week week = new(seed: 1, replicas: 1);
        week.Write(0, 1, 2, 3);
        ObjectStore store = OnePg.ShardOf(week.Leader).Objects;
        AgeCount count = new(store, OneShard.Pg, ulong.MaxValue, 0);
        int steps = 1;
        for (int work = 1; !count.Continue(ref work); work = 1) { steps++; }
        Assert.Equal((4, store.UsedBytesOf(OneShard.Pg), 0L), (steps, count.OldBytes, count.OlderBytes));
    }

    /// <summary>One PG with four objects of equal size, and as many spare OSDs as replicas.</summary>
    private sealed class Week : ClusterScenario, IDisposable
    {
        private const long Second = Units.NanosPerSecond;

        private readonly AdminNode _admin;
        private ulong _sequence;

        public Week(ulong seed, int replicas) : base(new(seed), draw => draw with
        {
            Mons = 1,
            Osds = 2 * replicas,
            Shards = 1,
            Replicas = (uint)replicas,
            PgCount = 1,
            Images = (int)OneClient.Image.Id.Value,
            ObjectBytes = OneClient.ObjectBytes,
            ImageBytes = 4L * OneClient.ObjectBytes,
        })
        {
            foreach (OsdNode osd in Osds) { osd.Host.Clock.JumpWall(1_800_000_000_000 - osd.Host.Clock.WallMillis); }
            Build();
            _admin = new AdminNode(this);
            _admin.Start();
            World.RunFor(3 * Second);
        }

        public OsdNode Leader => Leaders().Single().Osd;

        public void Write(params uint[] objects)
        {
            OsdShard shard = OnePg.ShardOf(Leader);
            OneClient client = new(shard);
            Ask(() => client.Open(shard));
            foreach (uint index in objects)
            {
                client.ObjectIndex = index;
                Ask(() => client.Write(shard, ++_sequence, Units.BlockBytes));
            }
            World.RunFor(Second); // followers apply

            void Ask(Action send)
            {
                client.Answers.Clear();
                Leader.Host.Process!.Seats[0].Do(send);
                Await("an answer", () => client.Answers.Count > 0, 20 * Second);
                Assert.Equal(DataStatus.Ok, client.Answers.Values.Single());
            }
        }

        public void Pass(long hours)
        {
            foreach (OsdNode osd in Osds) { osd.Host.Clock.JumpWall(hours * 3_600_000); }
        }

        public void CutPower()
        {
            foreach (OsdNode osd in Osds) { osd.Host.CutPower(); }
            World.RunFor(Second);
            foreach (OsdNode osd in Osds) { osd.Start(); }
            Await("a leader", () => Osds.All(osd => osd.IsStarted) && Leaders().Count > 0, 60 * Second);
        }

        public void MoveAway()
        {
            OsdNode[] old = [.. Osds.Where(osd => OnePg.ShardOf(osd).Pgs.Count > 0)];
            _ = _admin.Command("osd out", new() { OsdMark = new() { Ids = { old.Select(osd => osd.Id!.Value) } } });
            Await("the move", () => old.All(osd => OnePg.ShardOf(osd).Pgs.Count == 0), 120 * Second);
        }

        public void Split()
        {
            _ = _admin.Command("pool set", new() { PoolSet = new() { Name = PoolName, Pgs = 4 } });
            Await("the splits", () => Leaders().Count == 4, 120 * Second);
        }

        /// <summary>Compares numbers of objects, after the next full report.</summary>
        public void Expect(int? day, int? week)
        {
            World.RunFor(8 * Second);
            PoolUsage pool = _admin.Command("df", new() { Df = new() }).DfResult.Pools[0];
            Assert.True(pool.StoredBytes > 0);
            Assert.Equal(day * pool.StoredBytes / 4, pool.HasIdleDayBytes ? pool.IdleDayBytes : null);
            Assert.Equal(week * pool.StoredBytes / 4, pool.HasIdleWeekBytes ? pool.IdleWeekBytes : null);
        }

        public void Dispose() => World.Dispose();
    }
}
