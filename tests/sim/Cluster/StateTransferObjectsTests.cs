using System;
using System.Collections.Generic;
using System.Linq;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Osd.Pg.StateTransfer;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Storage.Objects;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Goal: a follower that copies slowly, for its clients' sake, keeps nothing that others need. Method: a shard
/// whose clients have just been there gets parts of one object.</summary>
public sealed class StateTransferObjectsTests
{
    private const int Parts = 8;
    private const int PartBlocks = 64;

    private static readonly ObjectId Target = new(new ImageId(3), 0);

    /// <summary>Raft frames need the same buffers: without one, heartbeats wait behind them.</summary>
    [Fact]
    public void Parts_hold_no_buffer_while_they_are_paid_for_nor_do_those_behind_them()
    {
        using OneShard world = new(21);
        List<uint> answered = [];
        StateTransferObjects objects = Begin(world, answered);
        world.Do(shard => Send(shard, objects, isWhole: true));
        Assert.True(world.Shard!.Reactor.Buffers.CountBusy() >= Parts);
        world.Sim.RunFor(20 * Units.NanosPerMilli);
        Assert.Equal(0, world.Shard.Reactor.Buffers.CountBusy());
        Assert.Empty(answered);
        Assert.False(objects.IsIdle);
        world.Require(() => objects.IsIdle, "all parts are answered");
        Assert.Equal(Enumerable.Range(0, Parts), answered.Order().Select(tag => (int)tag));
        world.Do(shard => Assert.Equal(5UL, shard.Objects.HomeVersionOf(OneShard.Pg, Target)));
    }

    /// <summary>The leader soon comes again, on another connection.</summary>
    [Fact]
    public void An_object_is_free_for_the_next_attempt_as_soon_as_the_connection_is_lost()
    {
        using OneShard world = new(22);
        List<uint> answered = [];
        StateTransferObjects objects = Begin(world, answered);
        world.Do(shard => Send(shard, objects, isWhole: false));
        world.Sim.RunFor(20 * Units.NanosPerMilli);
        world.Do(shard =>
        {
            objects.StopAsync().Start();
            Assert.Equal(Errno.None, shard.Objects.BeginInstall(OneShard.Pg, Target, 5, 5, out ObjectInstall? install));
            install!.Abort();
        });
        world.Sim.RunFor(3 * Units.NanosPerSecond);
        Assert.Empty(answered);
    }

    /// <summary>The next attempt compares its list with what is here: nothing may
    /// change that behind its back.</summary>
    [Fact]
    public void When_a_lost_connection_is_dealt_with_no_object_changes_any_more()
    {
        using OneShard world = new(24);
        world.Start();
        world.PutPool();
        int landed = 0;
        for (uint i = 0; i < 60; i++)
        {
            ObjectId target = new(Target.Image, i);
            StateTransferObjects? objects = null;
            world.Do(shard =>
            {
                objects = new StateTransferObjects(shard, shard.Pgs.Single(), 5, isUrgent: true, (_, _) => { });
                StateTransferMessage whole =
                    new() { Op = StateTransferOp.Data, Pg = OneShard.Pg, Object = target, Version = 5 };
                Assert.True(objects.TryTake(in whole, payload: null));
            });
            world.Sim.RunFor(i * 10 * Units.NanosPerMicro);
            (ulong before, ulong? after) = (0, null);
            world.Do(shard =>
            {
                before = shard.Objects.HomeVersionOf(OneShard.Pg, target);
                StopAsync(shard).Forget();
            });
            world.Require(() => after is not null, "nothing is under way any more");
            world.Sim.RunFor(20 * Units.NanosPerMilli);
            world.Do(shard => Assert.Equal(after!.Value, shard.Objects.HomeVersionOf(OneShard.Pg, target)));
            landed += before == 0 && after == 5 ? 1 : 0;

            async ReactorTask StopAsync(OsdShard shard)
            {
                await objects!.StopAsync();
                after = shard.Objects.HomeVersionOf(OneShard.Pg, target);
            }
        }
        Assert.True(landed > 0, "no connection was lost while an object was committed");
    }

    /// <summary>A replica that was away may have the last good copy of a block, in an object
    /// that has changed elsewhere.</summary>
    [Fact]
    [Reaches("osd: block without a good copy taken over")]
    public void Of_blocks_that_the_leader_has_lost_those_are_kept_that_are_still_here()
    {
        using OneShard world = new(23);
        List<uint> answered = [];
        StateTransferObjects objects = Begin(world, answered);
        world.PutDamagedObject(Target, version: 3);
        byte[] good = new byte[Units.BlockBytes];
        Array.Fill(good, (byte)1);
        world.Do(shard =>
        {
            PooledBuffer payload = shard.Reactor.Buffers.TryRent(2 * Units.BlockBytes, BufferUse.Peer)!;
            payload.Span(0, 2 * Units.BlockBytes).Clear();
            uint[] items = [BlockSum.Of(good), OneShard.LostCrc, 0, 2];
            StateTransferMessage message = new()
            {
                Op = StateTransferOp.Data,
                Flags = StateTransferMessage.Lost,
                Count = 2,
                Pg = OneShard.Pg,
                Object = Target,
                Version = 5,
                Items = MemoryMarshal.AsBytes(items.AsSpan()),
            };
            Assert.True(objects.TryTake(in message, payload));
            payload.Release();
        });
        world.Require(() => objects.IsIdle, "the part is answered");
        world.Do(shard => Assert.Equal(5UL, shard.Objects.HomeVersionOf(OneShard.Pg, Target)));
        Assert.Equal((Errno.None, OneShard.GoodCrc), world.ReadBlock(Target, 0));
        Assert.Equal((Errno.BadMessage, OneShard.LostCrc), world.ReadBlock(Target, 2));
    }

    /// <summary>The log's cleaner may rest for 5 s before it calls the pages back.</summary>
    [Fact]
    public void An_object_waits_until_borrowed_pages_are_back()
    {
        using OneShard world = new(25);
        long lent = LendAllPages(world);
        List<Errno> answers = Transfer(world, version: 5, 6 * Units.NanosPerSecond);
        Assert.Empty(answers);
        world.Do(shard => shard.Objects.Budget.InTransit -= lent);
        world.Require(() => answers.Count == Parts, "all parts are answered");
        Assert.Equal([Errno.None], answers.Distinct());
        Assert.Equal(5UL, world.Shard!.Objects.HomeVersionOf(OneShard.Pg, Target));
    }

    /// <summary>The entries that hold the pages may wait for this transfer. The leader waits 10 s for an answer.
    /// </summary>
    [Fact]
    public void An_object_takes_the_room_of_its_old_contents_if_borrowed_pages_stay_away()
    {
        using OneShard world = new(26);
        _ = LendAllPages(world);
        List<Errno> answers = Transfer(world, version: 5, 9 * Units.NanosPerSecond);
        Assert.True(answers.Count == Parts, "the leader gets no answer");
        Assert.Equal([Errno.NoSpace], answers.Distinct());
        Assert.Equal([Errno.None], Transfer(world, version: 5, Units.NanosPerSecond).Distinct());
        Assert.Equal(5UL, world.Shard!.Objects.HomeVersionOf(OneShard.Pg, Target));
    }

    [Fact]
    public void An_attempt_soon_after_a_wait_in_vain_waits_only_briefly()
    {
        using OneShard world = new(27);
        _ = LendAllPages(world);
        Assert.Equal([Errno.NoSpace], Transfer(world, version: 5, 9 * Units.NanosPerSecond).Distinct());
        world.Do(shard => shard.Objects.Budget.InTransit += shard.Objects.Budget.Spare);
        Assert.Equal([Errno.NoSpace], Transfer(world, version: 5, Units.NanosPerSecond).Distinct());
        world.Sim.RunFor(10 * Units.NanosPerSecond);
        Assert.Empty(Transfer(world, version: 5, Units.NanosPerSecond));
    }

    [Fact]
    public void An_endless_wait_for_pages_is_noticed() => Defect.MustBeNoticed(SabotageKind.BorrowedPagesAwaitedForEver,
        "no answer", An_object_takes_the_room_of_its_old_contents_if_borrowed_pages_stay_away);

    /// <summary>Starts the shard with an older version of the object, and lets all other pages count as borrowed.
    /// </summary>
    /// <returns>Number of those pages.</returns>
    private static long LendAllPages(OneShard world)
    {
        world.Start();
        world.PutPool();
        Assert.Equal([Errno.None], Transfer(world, version: 4, Units.NanosPerSecond).Distinct());
        long spare = world.Shard!.Objects.Budget.Spare;
        world.Do(shard => shard.Objects.Budget.InTransit += spare);
        return spare;
    }

    /// <summary>Sends the whole object, and lets time pass.</summary>
    /// <returns>The list that gets the answers.</returns>
    private static List<Errno> Transfer(OneShard world, ulong version, long nanos)
    {
        List<Errno> answers = [];
        world.Do(shard => Send(shard,
            new StateTransferObjects(shard, shard.Pgs.Single(), 5, isUrgent: true, (_, status) => answers.Add(status)),
            isWhole: true, version));
        world.Sim.RunFor(nanos);
        return answers;
    }

    private static StateTransferObjects Begin(OneShard world, List<uint> answered)
    {
        world.Start();
        world.PutPool();
        StateTransferObjects? objects = null;
        world.Do(shard =>
        {
            shard.Recovery.OnClientOp(Units.NanosPerMilli);
            Assert.True(shard.Recovery.TryBeginIn(isUrgent: false));
            objects = new StateTransferObjects(shard, shard.Pgs.Single(), 5, isUrgent: false, (tag, status) =>
            {
                Assert.Equal(Errno.None, status);
                answered.Add(tag);
            });
        });
        return objects!;
    }

    private static void Send(OsdShard shard, StateTransferObjects objects, bool isWhole, ulong version = 5)
    {
        uint[] items = new uint[2 * PartBlocks];
        for (uint part = 0; part < Parts; part++)
        {
            PooledBuffer payload = shard.Reactor.Buffers.TryRent(PartBlocks * Units.BlockBytes, BufferUse.Peer)!;
            payload.Span(0, PartBlocks * Units.BlockBytes).Fill((byte)part);
            for (int i = 0; i < PartBlocks; i++)
            {
                items[i] = Crc32C.Compute(payload.Span(i * Units.BlockBytes, Units.BlockBytes));
                items[PartBlocks + i] = (part * PartBlocks) + (uint)i;
            }
            StateTransferMessage message = new()
            {
                Op = StateTransferOp.Data,
                Flags = isWhole && part == Parts - 1 ? (byte)0 : StateTransferMessage.More,
                Count = PartBlocks,
                Pg = OneShard.Pg,
                Object = Target,
                Version = version,
                Tag = part,
                Items = MemoryMarshal.AsBytes(items.AsSpan()),
            };
            Assert.True(objects.TryTake(in message, payload));
            payload.Release();
        }
    }
}
