using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Sim.Pairs;

/// <summary>Goal: what a pair does while it has one voter. Method: one PG beside a spare OSD. Its follower dies when
/// block 0 has reached its place.</summary>
public sealed class KeeperTests : IDisposable
{
    private static readonly ObjectId Target = new(OneClient.Image.Id, 1);

    private readonly OnePg _pg = new(8, lendsPages: false, isPair: true);
    private readonly OsdNode _behind;
    private readonly AdminNode _admin;

    public KeeperTests()
    {
        _behind = _pg.Followers.Single(HasReplica);
        _admin = new AdminNode(_pg, "operator");
        _admin.Start();
        Write(sequence: 1, block: 0);
        _behind.Host.Kill();
        _pg.Until("the failover", () => Info.HasLeftBehind);
    }

    private PgInfo Info => _pg.Mons[0].Server!.Store.Map.Pgs.Single();

    private OsdShard Keeper => OnePg.ShardOf(_pg.Leader);

    public void Dispose() => _pg.Dispose();

    [Fact]
    public void A_scrub_waits_for_the_second_copy()
    {
        Wait();
        _pg.Do(_pg.Leader, shard => shard.Scrubs.Request(shard.Pgs[0]));
        Wait();
        Assert.Equal(0, Keeper.Pgs[0].Scrub.FinishedMillis);
        _behind.Start();
        _pg.Until("the scrub", () => Keeper.Pgs[0].Scrub.FinishedMillis > 0);
    }

    [Fact]
    public void Status_shows_no_move() =>
        Assert.Equal(new RecoveryStatus(), _admin.Command("status", new() { Status = new() }).StatusResult.Recovery);

    [Fact]
    public void The_older_copy_stays_until_its_replacement_votes()
    {
        BeginReplacement();
        _behind.Start();
        Wait();
        Assert.True(HasReplica(_behind));
        _pg.World.Network.HealAll();
        _pg.Until("its deletion", () => !HasReplica(_behind));
        Assert.Equal(2, Info.Voters.Count);
    }

    [Fact]
    public void A_restored_monitor_forgets_the_older_copy_that_is_being_replaced()
    {
        MonNode mon = _pg.Mons[0];
        byte[]?[] copy = mon.Host.Disks[0].Copy();
        BeginReplacement();
        Wait();
        mon.Host.CutPower();
        mon.Host.Disks[0].PutBack(copy);
        mon.Start();
        _pg.Until("the old store to be noticed", () => mon.Server is { IsLeader: true, IsStoreOld: true });
        _ = _admin.Command("mon recover", new() { MonRecover = new() { WithoutLastChanges = true } });
        Wait();
        Assert.Equal((1, null), (Info.Voters.Count, Info.SecondCopy)); // a limit that two-hosts.md names
    }

    [Fact]
    public void A_recovery_waits_for_the_older_copy_although_that_is_a_member_no_more()
    {
        BeginReplacement();
        _pg.Leader.Host.Kill();
        _pg.World.RunFor(40 * Units.NanosPerSecond);
        _ = _admin.Command("osd rm",
            new() { OsdRemove = new() { Id = _pg.Leader.Id!.Value, Force = true, AllowDataLoss = true } });
        ControlRequest recover = new() { PgRecover = new() { Pg = Info.Id.Value, From = _behind.Id!.Value } };
        Assert.Matches($"osd.{_behind.Id} is down and may come back", _admin.Try(recover.Clone())!.Text);
        _behind.Start();
        Wait();
        _ = _admin.Command("pg recover", recover);
        _pg.Until("a leader", () => OnePg.GroupOn(_behind) is { IsReady: true });
        Assert.NotEqual(0UL, OnePg.ShardOf(_behind).Objects.VersionOf(OneShard.Pg, Target));
    }

    [Fact]
    public void A_pool_that_goes_to_one_replica_frees_the_older_copy()
    {
        _ = _admin.Command("osd out", new() { OsdMark = new() { Ids = { _behind.Id!.Value } } });
        _ = _admin.Command("pool set",
            new() { PoolSet = new() { Name = OnePg.PoolName, Replicas = 1, AllowLessSafety = true } });
        _behind.Start();
        _pg.Until("its deletion", () => _behind.IsStarted && !HasReplica(_behind) && Info.Voters.Count == 1);
        Assert.Equal((null, 0), (Info.SecondCopy, Info.AloneSinceMillis));
    }

    [Fact]
    public void The_older_copy_counts_in_a_pool_of_one_replica_while_the_keeper_is_down()
    {
        _pg.Leader.Host.Kill();
        Wait();
        _ = _admin.Command("pool set",
            new() { PoolSet = new() { Name = OnePg.PoolName, Replicas = 1, AllowLessSafety = true } });
        Wait();
        Assert.Equal(_behind.Id, Info.SecondCopy?.Osd.Value);
    }

    [Fact]
    public void An_old_copy_of_a_former_keeper_does_not_serve_without_a_witness()
    {
        Wait();
        byte[]?[] copy = _pg.Leader.Disk.Copy();
        _behind.Start();
        _pg.Until("two voters", () => Info.Keeper is null);
        _pg.Leader.Host.CutPower();
        _pg.Until("the other keeper", () => Info.HasLeftBehind && Info.Keeper?.Value == _behind.Id);
        _pg.Leader.Disk.PutBack(copy);
        _pg.World.Network.Isolate(_pg.Leader.Host);
        _pg.Leader.Start();
        _pg.World.RunFor(60 * Units.NanosPerSecond);
        Assert.False(OnePg.GroupOn(_pg.Leader).IsLeader);
    }

    [Fact]
    public void A_backfill_keeps_the_older_copy_of_a_block_that_has_rotted_on_the_keeper()
    {
        Write(sequence: 2, block: 1);
        long home = OnePg.HomeOf(_pg.Leader, Target, 0);
        Assert.True(_pg.Leader.Disk.TryRot(home, bit: 5));
        Assert.Equal(DataStatus.Ok, ReadAfterBackfill());
        Assert.Equal(Enumerable.Repeat((byte)1, Units.BlockBytes), _pg.Client.LastData);
    }

    /// <param name="cutSeconds">Time for which it is up, but cannot reach the keeper.</param>
    /// <param name="isSaved">False shows a known limit.</param>
    [Theory]
    [InlineData(true, 20, true)]
    [InlineData(true, 200, false)]
    [InlineData(false, 20, false)]
    [KnownFault]
    public void An_older_copy_that_is_being_replaced_supplies_a_rotten_block(bool isUp, int cutSeconds, bool isSaved)
    {
        LogIndex first = OnePg.GroupOn(_pg.Leader).LastIndex;
        ulong sequence = 1;
        while (OnePg.GroupOn(_pg.Leader).BaseIndex < first) // the log must not supply the block
        {
            sequence++;
            _ = _pg.Ask(1 + sequence, shard => _pg.Client.WriteBlocks(shard, sequence, blocks: 16, firstBlock: 16));
        }
        long home = OnePg.HomeOf(_pg.Leader, Target, 0);
        Assert.True(_pg.Leader.Disk.TryRot(home, bit: 5));
        BeginReplacement();
        if (isUp) { _behind.Start(); }
        Wait();
        _pg.World.Network.HealAll();
        _pg.World.Network.CutBoth(_pg.Leader.Host, _behind.Host);
        _pg.World.RunFor(cutSeconds * Units.NanosPerSecond);
        Assert.Equal(isSaved, Info.Keeper is not null);
        _pg.World.Network.HealAll();
        _pg.Until("two voters", () => Info.Keeper is null);
        ulong tag = sequence + 2;
        Assert.Equal(isSaved, _pg.Ask(tag, shard => _pg.Client.Read(shard, tag, blocks: 1)) == DataStatus.Ok);
        if (isSaved) { Assert.Equal(Enumerable.Repeat((byte)1, Units.BlockBytes), _pg.Client.LastData); }
    }

    [Fact]
    public void The_blocks_of_the_keepers_damaged_checksum_page_can_be_salvaged_after_a_backfill()
    {
        Write(sequence: 2, block: 1);
        _pg.Do(_pg.Leader, shard => RepairTests.InvertSumOfChecksums(shard.Objects, Target));
        Assert.Equal(DataStatus.Io, ReadAfterBackfill());
        _pg.Do(_pg.Leader, shard => shard.Scrubs.Request(shard.Pgs[0], salvages: true));
        Wait();
        Assert.Equal(DataStatus.Ok, _pg.Ask(99, shard => _pg.Client.Read(shard, tag: 99, blocks: 1)));
        Assert.Equal(Enumerable.Repeat((byte)1, Units.BlockBytes), _pg.Client.LastData);
    }

    /// <summary>A limit that two-hosts.md names: nothing tells that the older copy of block 0 is current.</summary>
    [Fact]
    public unsafe void Blocks_whose_checksums_the_keeper_has_lost_fail_after_a_backfill()
    {
        Write(sequence: 2, block: 1);
        ObjectStore store = Keeper.Objects;
        uint page = store.Onodes[store.Onodes.Find(new ObjectKey(OneShard.Pg, Target))]->Crcs.Page;
        long checksumOfBlock0 = OsdNode.OffsetOf(Keeper, store.Blobs.Geometry.AddressOfPage(page));
        Assert.True(_pg.Leader.Disk.TryRot(checksumOfBlock0, bit: 5));
        _pg.Do(_pg.Leader, _ => store.CrcPages.Forget(page));
        Assert.NotEqual(DataStatus.Ok, ReadAfterBackfill());
    }

    private static bool HasReplica(OsdNode osd) => OnePg.ShardOf(osd).Pgs.Count > 0;

    private void BeginReplacement()
    {
        _ = _admin.Command("osd out", new() { OsdMark = new() { Ids = { _behind.Id!.Value } } });
        _pg.Until("the new learner", () => !OnePg.GroupOn(_pg.Leader).Members.IsMember(new(_behind.Id!.Value)));
        _pg.World.Network.CutBoth(_pg.Leader.Host, _pg.Followers.Single(osd => osd != _behind).Host);
        _pg.Until("its report", () => Info.Holders.All(member => member.Osd.Value != _behind.Id));
    }

    private void Wait() => _pg.World.RunFor(10 * Units.NanosPerSecond);

    private void Write(ulong sequence, uint block)
    {
        Assert.Equal(DataStatus.Ok,
            _pg.Ask(1 + sequence, shard => _pg.Client.Write(shard, sequence, Units.BlockBytes, block)));
        _pg.World.RunFor(Units.NanosPerSecond);
        foreach (OsdNode osd in new[] { _pg.Leader, _behind }.Where(osd => osd.Host.IsRunning))
        {
            _pg.Do(osd, shard => shard.Mover.MoveHomeInTurnAsync(OneShard.Pg).Forget());
        }
        Wait();
    }

    private DataStatus ReadAfterBackfill()
    {
        _pg.World.Network.CutBoth(_pg.Leader.Host, _behind.Host);
        _behind.Start();
        _pg.Until("the start", () => _behind.IsStarted);
        _pg.Do(_behind, shard => shard.Host.OnEntryLost(OneShard.Pg, 1));
        _pg.World.Network.HealAll();
        _pg.Until("two voters", () => Info.Keeper is null);
        Assert.Equal(1, Keeper.Counters.HandedOverObjects);
        return _pg.Ask(9, shard => _pg.Client.Read(shard, 9, blocks: 1));
    }
}
