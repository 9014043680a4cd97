using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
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
    private const string Left = "the map has left the restored replicas";

    private readonly ForkBench _bench = new(osds: 6);
    private readonly OsdNode[] _restored;

    public UndoneMoveTests() => _restored = [_bench.Leader, .. _bench.Followers];

    private PgInfo Record => _bench.Admin.Map.Pgs.Single();

    private ISimNode[] Copied => [_bench.Mons[0], .. _restored];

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
        Assert.True(_restored.Select(osd => osd.Id!.Value).Order()
            .SequenceEqual(Record.Voters.Select(one => one.Osd.Value).Order()), Left);
        Assert.False(Record.IsUnconfirmed);
        Assert.All(later, osd => Assert.Equal(PgAside.Diverged, ForkBench.On(osd, 0)!.Aside.Reason));
        admin.Discard();
        _bench.RequireRest();
    }

    [Fact]
    public void Trust_in_the_recovered_map_is_noticed() => Defect.MustBeNoticed(
        SabotageKind.RecoveredMembersTrusted, Left, () => The_map_follows_the_restored_replicas(1, 1));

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

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_rival_group_that_is_down_during_the_recovery_is_kept(bool isChosen)
    {
        OsdNode[] later = MoveAndRestore(_restored);
        byte[] sinceRestore = _bench.Read(0);
        foreach (OsdNode osd in _restored) { osd.Host.Kill(); }
        RestoreOperator admin = Recover();
        foreach (OsdNode osd in _restored) { osd.Start(); }
        _bench.World.RunFor(15 * Units.NanosPerSecond);
        RequireKept(_restored);
        admin.AwaitCode("PG_DIVERGED");
        if (isChosen) { admin.Recover(from: _bench.Leader); } else { admin.Discard(); }
        _bench.Until("the PG has settled", () => Record is { IsSettled: true, Diverged.Count: 0 }
            && _bench.Osds.Where(osd => ForkBench.On(osd, 0) is not null).SequenceEqual(later));
        Assert.Equal(isChosen, sinceRestore.SequenceEqual(_bench.Read(0)));
    }

    [Fact]
    public void The_deletion_of_a_group_that_was_down_is_noticed() => Defect.MustBeNoticed(
        SabotageKind.RivalGroupDeleted, Deleted, () => A_rival_group_that_is_down_during_the_recovery_is_kept(true));

    /// <summary>The test plays a later OSD of another PG, whose word comes before the recovered map.</summary>
    [Fact]
    public void A_rival_group_is_kept_although_its_devices_are_exposed_as_copies()
    {
        _ = MoveAndRestore(_restored);
        foreach (OsdNode osd in _restored) { osd.Host.Kill(); }
        RestoreOperator admin = Recover();
        foreach (OsdNode osd in _restored)
        {
            _bench.World.Network.Isolate(osd.Host);
            osd.Start();
            _bench.Until("the OSD starts", () => osd.IsStarted);
            osd.Host.Process!.Seats[0].Do(() => OnePg.ShardOf(osd).Copies.OnCopy(line: 1));
            _bench.Until("it is exposed", () => ForkBench.On(osd, 0)!.Aside.Reason is PgAside.Restored);
        }
        _bench.World.Network.HealAll();
        _bench.World.RunFor(20 * Units.NanosPerSecond);
        RequireKept(_restored);
        admin.Discard();
        _bench.Until("they are deleted", () => _restored.All(osd => ForkBench.On(osd, 0) is null));
    }

    /// <summary>The test plays a recovered map from the middle of a move that the later OSDs had finished.</summary>
    [Fact]
    public void A_replica_that_only_the_unconfirmed_record_names_is_kept()
    {
        PgInfo old = Record;
        PgMember[] later =
            [.. _bench.Osds.Except(_restored).Select(osd => new PgMember(new(osd.Id!.Value), osd.Device))];
        PgMembership moving = new(9, 500) { Voters = later, Outgoing = old.Members, IsUnconfirmed = true };
        PgMembership moved = new(9, 501) { Voters = later };
        _bench.Mons[0].Host.Kill();
        Tell(MapKeys.Eras, MonEras.BeginAnew(id: 5, first: 1000), epoch: 1000);
        Tell(MapKeys.Pg(old.Id), (old with { Reported = moving }).ToBytes(), epoch: 1001);
        Tell(MapKeys.Pg(old.Id), (old with { Members = later, Reported = moved }).ToBytes(), epoch: 1002);
        RequireKept([_bench.Followers[0]]);

        void Tell(string key, byte[] record, ulong epoch)
        {
            _bench.Followers[0].Host.Process!.Seats[0].Do(() =>
            {
                OneShard.Put(OnePg.ShardOf(_bench.Followers[0]), key, record, epoch);
                OnePg.ShardOf(_bench.Followers[0]).OnMapChanged();
            });
            _bench.World.RunFor(Units.NanosPerSecond);
        }
    }

    /// <summary>The recovered map names the restored leader, and the later OSDs confirm it first.</summary>
    [Fact]
    public void Followers_of_a_leader_that_the_map_still_names_are_kept()
    {
        _ = MoveAndRestore(_restored[1..]);
        foreach (OsdNode osd in _restored) { _bench.World.Network.Isolate(osd.Host); }
        _bench.World.Network.Heal(_restored[0].Host, _restored[1].Host);
        _bench.World.Network.Heal(_restored[0].Host, _restored[2].Host);
        _ = Recover();
        foreach (OsdNode osd in _restored[1..]) { _bench.World.Network.Heal(osd.Host, _bench.Mons[0].Host); }
        _bench.World.RunFor(15 * Units.NanosPerSecond);
        RequireKept(_restored[1..]);
    }

    /// <summary>Between the copy and the restore, the PG has lost its majority, and has begun a new incarnation.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Replicas_of_an_older_incarnation_are_kept(bool isChosen)
    {
        byte[]?[][] copies = CopyAll();
        _bench.Write(0);
        _bench.World.RunFor(3 * Units.NanosPerSecond);
        foreach (OsdNode osd in _bench.Followers) { osd.Host.CutPower(); }
        foreach (OsdNode osd in _bench.Followers)
        {
            byte[]?[] copy = copies[1 + Array.IndexOf(_restored, osd)];
            osd.Host.Disks[0].PutBack([.. copy.Select(block => block?.ToArray())]); // the disk takes the blocks
            osd.WasRestored = true;
            osd.Start();
        }
        RestoreOperator admin = new(_bench);
        admin.AwaitCode("PG_NO_QUORUM");
        _bench.World.RunFor(5 * Units.NanosPerSecond);
        admin.Recover();
        _bench.Until("the PG has its replicas", () => Record is { IsSettled: true, Voters.Count: 3 });
        foreach (OsdNode osd in _restored) { admin.PutOut(osd); }
        admin.Leave();
        _bench.World.RunFor(3 * Units.NanosPerSecond);

        RestoreAndWrite(copies);
        byte[] sinceRestore = _bench.Read(0);
        admin = Recover();
        RequireKept(_restored);
        admin.AwaitCode("PG_DIVERGED");
        if (isChosen)
        {
            admin.Recover(from: _bench.Leader);
            // The later OSDs meet the survivor for the first time, and remember more of its device.
            _bench.Until("the survivor is exposed", () => OnePg.ShardOf(_bench.Leader).Copies.Own.Runs.Line > 0);
            admin.AwaitCode("PG_NO_QUORUM");
            admin.Recover();
        }
        else
        {
            admin.Discard();
        }
        _bench.Until("the PG has settled", () => Record is { IsSettled: true, Diverged.Count: 0, Voters.Count: 3 }
            && _restored.All(osd => ForkBench.On(osd, 0) is null));
        Assert.Equal(isChosen, sinceRestore.SequenceEqual(_bench.Read(0)));
    }

    [Fact]
    public void The_deletion_of_an_older_incarnation_is_noticed() => Defect.MustBeNoticed(
        SabotageKind.RivalGroupDeleted, Deleted, () => Replicas_of_an_older_incarnation_are_kept(true));

    private static void RequireKept(OsdNode[] osds) => Assert.True(
        osds.All(osd => ForkBench.On(osd, 0) is { IsWhole: true, Aside.Reason: PgAside.Diverged }), Deleted);

    /// <summary>Moves the PG, puts its first OSDs and the monitor back, and writes again.</summary>
    /// <returns>The OSDs to which the PG had moved.</returns>
    private OsdNode[] MoveAndRestore(OsdNode[] left)
    {
        byte[]?[][] copies = CopyAll();
        // The restored log will not reach the index of the move.
        for (int i = 0; i < 50; i++) { _bench.Write(0); }
        RestoreOperator admin = new(_bench);
        foreach (OsdNode osd in left) { admin.PutOut(osd); }
        admin.Leave();
        _bench.RequireRest();
        _bench.World.RunFor(3 * Units.NanosPerSecond); // the witnesses hear of it
        OsdNode[] later = [.. _bench.Osds.Except(_restored).Where(osd => ForkBench.On(osd, 0) is not null)];
        Assert.Equal(left.Length, later.Length);
        RestoreAndWrite(copies);
        return later;
    }

    private byte[]?[][] CopyAll() => [.. Copied.Select(node => node.Host.Disks[0].Copy())];

    private void RestoreAndWrite(byte[]?[][] copies)
    {
        ISimNode[] nodes = Copied;
        _bench.Admin.Stop();
        foreach (ISimNode node in nodes.Union(_bench.Osds)) { node.Host.CutPower(); }
        for (int i = 0; i < nodes.Length; i++) { nodes[i].Host.Disks[0].PutBack(copies[i]); }
        foreach (OsdNode osd in _restored) { osd.WasRestored = true; }
        foreach (ISimNode node in nodes) { node.Start(); }
        _bench.Admin.Start();
        _bench.World.RunFor(3 * Units.NanosPerSecond);
        _bench.Write(0);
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
