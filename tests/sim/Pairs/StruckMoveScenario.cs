using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.Restores;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Pairs;

/// <summary>An OSD of four is emptied. One of the three OSDs of a move loses its power during the change of the voters,
/// or its disk hangs. The PGs must go on without it.</summary>
internal sealed class StruckMoveScenario(SimWorld world) : FailoverScenario(world, mons: 1, osds: 4)
{
    private IEnumerable<RaftGroup> Groups =>
        Osds.Where(osd => osd.IsStarted).SelectMany(RestoreOperator.ReplicasOf).Select(pg => pg.Group!);

    protected override void MakeTrouble()
    {
        AdminNode admin = new(this, "operator");
        admin.Start();
        for (int round = 0; round < 3; round++)
        {
            AwaitBoth();
            AwaitBoth();
            uint leaving = Map!.Pgs.First().Voters[World.Prng.Below(2)].Osd.Value;
            admin.Send(new() { OsdMark = new() { Ids = { leaving } } });
            RaftGroup? moving = null;
            Await("a change of voters", () =>
                (moving = Groups.FirstOrDefault(group => group.IsLeader && group.Members.IsJoint)) is not null,
                60 * Units.NanosPerSecond, State);
            if (round == 2)
            {
                HangVoter(moving!);
                break;
            }
            RaftMembers joint = moving!.Members;
            World.RunFor(World.Prng.Between(1, Units.NanosPerMilli << World.Prng.Below(4)));
            uint struck = joint.All[World.Prng.Below(joint.All.Length)].Value;
            OsdNode victim = Osds.First(osd => osd.Id == struck);
            victim.Host.CutPower();
            Await($"a leader of each PG without osd.{struck}", () => Map!.Pgs.All(pg => Groups.Any(group =>
                group.Id == pg.Id && group.IsReady && !group.IsChanging && !group.Members.IsVoter(new(struck)))),
                4 * Units.NanosPerSecond, State);
            victim.Start();
            _ = admin.Command("osd in", new() { OsdMark = new() { Ids = { leaving }, In = true } });
        }
        admin.Stop();
        AwaitBoth();
    }

    /// <summary>Strikes when the leader has logged the end of the change.</summary>
    private void HangVoter(RaftGroup moving)
    {
        Await("the end of the change", () => !moving.Members.IsJoint, 4 * Units.NanosPerSecond, State);
        NodeId[] voters = moving.Members.Voters;
        uint struck = voters[World.Prng.Below(voters.Length)].Value;
        SimDisk disk = Osds.First(osd => osd.Id == struck).Disk;
        disk.Faults = new DiskFaults { IsHung = true };
        Await($"a leader beside the hung disk of osd.{struck}",
            () => Groups.Any(group => group.Id == moving.Id && group.IsReady && !group.IsChanging),
            10 * Units.NanosPerSecond, State);
        disk.Faults = new DiskFaults();
    }
}
