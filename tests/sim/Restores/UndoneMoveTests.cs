using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Forks;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Restores;

/// <summary>Goal: a PG that has gone on from copies keeps its replicas, although 'mon recover' takes a map in which it
/// had moved.</summary>
public sealed class UndoneMoveTests : IDisposable
{
    private const string Deleted = "a replica is deleted";

    private readonly ForkBench _bench = new(osds: 6);
    private readonly OsdNode[] _restored;

    public UndoneMoveTests() => _restored = [_bench.Leader, .. _bench.Followers];

    private PgInfo Record => _bench.Admin.Map.Pgs.Single();

    public void Dispose() => _bench.Dispose();

    /// <param name="first">First replica that the PG had left: 0 is the leader.</param>
    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 1)]
    [InlineData(0, 2)]
    [InlineData(1, 2)]
    public void The_map_follows_the_restored_replicas(int first, int count)
    {
        OsdNode[] later = MoveAndRestore(_restored[first..(first + count)]);
        RestoreOperator admin = Recover();
        Assert.True(_restored.All(osd => ForkBench.On(osd, 0) is not null), Deleted);
        Assert.Equal(_restored.Select(osd => osd.Id!.Value).Order(),
            Record.Voters.Select(one => one.Osd.Value).Order());
        Assert.False(Record.IsUnconfirmed);
        Assert.All(later, osd => Assert.Equal(PgAside.Diverged, ForkBench.On(osd, 0)!.Aside.Reason));
        admin.Discard();
        _bench.RequireRest();
    }

    [Fact]
    public void A_deletion_by_the_recovered_map_is_noticed() => Defect.MustBeNoticed(
        SabotageKind.RecoveredMembersTrusted, Deleted, () => The_map_follows_the_restored_replicas(1, 1));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Reaches("osd: replica of a rival group kept")]
    public void A_rival_group_is_kept_until_the_operator_chooses(bool isChosen)
    {
        OsdNode[] later = MoveAndRestore(_restored);
        byte[] sinceRestore = _bench.Read(0);
        RestoreOperator admin = Recover();
        Assert.True(_restored.All(osd => ForkBench.On(osd, 0)?.Aside.Reason is PgAside.Diverged), Deleted);
        admin.AwaitCode("PG_DIVERGED");
        if (isChosen) { admin.Recover(from: _bench.Leader); } else { admin.Discard(); }
        _bench.Until("the PG has settled", () => Record is { IsSettled: true, Diverged.Count: 0 }
            && _bench.Osds.Where(osd => ForkBench.On(osd, 0) is not null).SequenceEqual(later));
        Assert.Equal(isChosen, sinceRestore.SequenceEqual(_bench.Read(0)));
    }

    [Fact]
    public void The_deletion_of_a_rival_group_is_noticed() => Defect.MustBeNoticed(
        SabotageKind.RivalGroupDeleted, Deleted, () => A_rival_group_is_kept_until_the_operator_chooses(true));

    /// <summary>The two groups have one member in common, which is down.</summary>
    [Fact]
    [Reaches("osd: replica of a rival group kept")]
    public void A_rival_group_is_kept_without_its_common_member()
    {
        _ = MoveAndRestore(_restored[..2]);
        _restored[2].Host.Kill();
        _bench.Write(0);
        _ = Recover();
        Assert.True(_restored[..2].All(osd => ForkBench.On(osd, 0)?.Aside.Reason is PgAside.Diverged), Deleted);
    }

    /// <summary>A known limit.</summary>
    [Fact]
    public void A_rival_group_that_is_down_during_the_recovery_is_deleted()
    {
        _ = MoveAndRestore(_restored);
        foreach (OsdNode osd in _restored) { osd.Host.Kill(); }
        _ = Recover();
        foreach (OsdNode osd in _restored) { osd.Start(); }
        _bench.World.RunFor(15 * Units.NanosPerSecond);
        Assert.All(_restored, osd => Assert.True(osd.IsStarted && ForkBench.On(osd, 0) is null));
    }

    /// <summary>Moves the PG, puts its first OSDs and the monitor back, and writes again.</summary>
    /// <returns>The OSDs to which the PG had moved.</returns>
    private OsdNode[] MoveAndRestore(OsdNode[] left)
    {
        ISimNode[] nodes = [_bench.Mons[0], .. _restored];
        byte[]?[][] copies = [.. nodes.Select(node => node.Host.Disks[0].Copy())];
        // The restored log will not reach the index of the move.
        for (int i = 0; i < 50; i++) { _bench.Write(0); }
        RestoreOperator admin = new(_bench);
        foreach (OsdNode osd in left) { admin.PutOut(osd); }
        admin.Leave();
        _bench.RequireRest();
        _bench.World.RunFor(3 * Units.NanosPerSecond); // the witnesses hear of it
        OsdNode[] later = [.. _bench.Osds.Except(_restored).Where(osd => ForkBench.On(osd, 0) is not null)];
        Assert.Equal(left.Length, later.Length);

        _bench.Admin.Stop();
        foreach (ISimNode node in nodes.Union(_bench.Osds)) { node.Host.CutPower(); }
        for (int i = 0; i < nodes.Length; i++) { nodes[i].Host.Disks[0].PutBack(copies[i]); }
        foreach (OsdNode osd in _restored) { osd.WasRestored = true; }
        foreach (ISimNode node in nodes) { node.Start(); }
        _bench.Admin.Start();
        _bench.World.RunFor(3 * Units.NanosPerSecond);
        _bench.Write(0);
        return later;
    }

    private RestoreOperator Recover()
    {
        foreach (OsdNode osd in _bench.Osds.Except(_restored)) { osd.Start(); }
        RestoreOperator admin = new(_bench);
        admin.AwaitCode("MON_STORE_OLD");
        admin.AwaitMonitors();
        _bench.World.RunFor(15 * Units.NanosPerSecond);
        return admin;
    }
}
