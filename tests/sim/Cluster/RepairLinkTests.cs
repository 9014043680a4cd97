using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Tests.Sim.Snapshots;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Goal: a replica never refuses a question because too many are under way.</summary>
public sealed class RepairLinkTests
{
    /// <summary>The questions pile up, since they name an entry that is written after them.</summary>
    [Fact]
    public void More_questions_than_a_replica_takes_at_a_time_are_all_answered()
    {
        const int Questions = 3 * RepairServer.MaxUnderWay;
        using HistoryRig rig = new();
        OnePg pg = rig.Pg;
        List<Errno> answers = [];
        pg.Do(pg.Leader, shard =>
        {
            for (int i = 0; i < Questions; i++) { AskAsync(shard).Start(); }
        });
        pg.World.RunFor(50 * Units.NanosPerMilli);
        Assert.Empty(answers);
        rig.Write();
        pg.Until("all are answered", () => answers.Count == Questions);
        Assert.Equal(Enumerable.Repeat(Errno.None, Questions), answers);

        async ReactorTask AskAsync(OsdShard shard)
        {
            Assert.True(shard.TryGetPg(OneShard.Pg, out PgReplica? replica));
            RepairMessage question = new()
            {
                Op = RepairOp.CopyHistory,
                Object = HistoryRig.Target,
                Number = pg.Leader.Id!.Value,
                Applied = replica.Group!.Applied.Value + 1,
            };
            (Errno status, RepairCall call) =
                await shard.Repairs.AskAsync(replica, new(pg.Followers[0].Id!.Value), question);
            call.Release();
            answers.Add(status);
        }
    }
}
