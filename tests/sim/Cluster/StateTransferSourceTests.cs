using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Raft;
using Fastblock.Roles.Osd.Pg.StateTransfer;
using Fastblock.Roles.Osd.Reports;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>What a leader sends to a follower that needs the state.</summary>
public sealed class StateTransferSourceTests
{
    /// <summary>Another OSD. Wants everything, and notes what it gets.</summary>
    private sealed class Follower(ITransport transport) : IHelloGate, IConnectionAcceptor, IConnectionHandler
    {
        /// <summary>What it says to the list of objects.</summary>
        public Errno Verdict { get; set; }

        /// <summary>Its answer to the beginning of a state transfer.</summary>
        public Errno Welcome { get; set; }

        /// <summary>Of each state transfer that was begun, whether it does not wait for clients.</summary>
        public List<bool> AreUrgent { get; } = [];

        /// <summary>Of each list of objects, whether it only lets the follower delete.</summary>
        public List<bool> AreForShedding { get; } = [];
        public List<ulong> Images { get; } = [];
        public List<uint> Blocks { get; } = [];

        /// <summary>What the blocks should have, and what they have.</summary>
        public List<uint> Crcs { get; } = [];
        public List<uint> Received { get; } = [];

        public IConnectionHandler? OnAccepted(IConnection connection) => this;

        public string? Check(in Hello peer, out Hello own, out ITransport target)
        {
            own = new Hello { Role = PeerRole.Osd, NodeId = 1 };
            target = transport;
            return null;
        }

        public void OnUp(IConnection connection) { }

        public void OnFrame(IConnection connection, in Frame frame)
        {
            Assert.True(StateTransferMessage.TryRead(frame.Body, frame.PayloadBytes, out StateTransferMessage message));
            if (message.Op == StateTransferOp.Begin) { AreUrgent.Add(message.IsUrgent); }
            if (message.Op == StateTransferOp.Objects)
            {
                AreForShedding.Add((message.Flags & StateTransferMessage.Sheds) != 0);
            }
            if (message.Op == StateTransferOp.Sessions) { TakeSessions(message.Items); }
            if (message.Op == StateTransferOp.Data) { TakeBlocks(in message, frame.Payload!); }
            byte[] wanted = new byte[message.Op == StateTransferOp.Objects ? (message.Count + 7) / 8 : 0];
            Array.Fill(wanted, byte.MaxValue);
            byte[] body = new byte[StateTransferAnswer.HeaderBytes + wanted.Length];
            Errno status = message.Op == StateTransferOp.Objects ? Verdict
                : message.Op == StateTransferOp.Begin ? Welcome : Errno.None;
            _ = new StateTransferAnswer
            {
                Op = message.Op,
                Status = status,
                Pg = message.Pg,
                Tag = message.Tag,
                Wanted = wanted,
            }.Write(body);
            Assert.Equal(Errno.None, connection.TrySend(FrameType.RecoveryReply, body));
        }

        public void OnClosed(IConnection connection, Errno reason, string detail) { }

        private void TakeBlocks(in StateTransferMessage message, PooledBuffer payload)
        {
            Assert.True(message.HasLost);
            for (int i = 0; i < message.Count; i++)
            {
                Blocks.Add(message.Blocks[i]);
                Crcs.Add(message.Crcs[i]);
                Received.Add(Crc32C.Compute(payload.Span(i * Units.BlockBytes, Units.BlockBytes)));
            }
        }

        private void TakeSessions(ReadOnlySpan<byte> items)
        {
            while (items.Length > 0)
            {
                int end = sizeof(ushort) + BinaryPrimitives.ReadUInt16LittleEndian(items);
                Assert.True(ImageSession.TryLoad(items[sizeof(ushort)..end], out ImageSession session));
                Images.Add(session.Image.Value);
                items = items[end..];
            }
        }
    }

    /// <summary>Of every image that was ever opened a session is left, and they fill several messages.</summary>
    [Fact]
    public void The_sessions_of_any_number_of_images_are_handed_over()
    {
        using OneShard world = new(25);
        Follower follower = AddFollower(world);
        const int Images = 1000;
        world.Do(shard =>
        {
            for (ulong image = 1; image <= Images; image++)
            {
                ImageSession session = new(new ImageId(image));
                Assert.Equal(SessionVerdict.Fresh, session.Open(1, Units.MiB));
                if (image % 5 > 0) { session.Close(1); }
                shard.Pgs.Single().Sessions.LoadImage(session);
            }
        });
        Assert.Equal(Errno.None, TransferState(world));
        Assert.Equal(Enumerable.Range(1, Images), follower.Images.Select(image => (int)image));
    }

    [Fact]
    [Reaches("osd: block without a good copy handed over")]
    public void A_block_that_nobody_has_any_more_keeps_no_others_back()
    {
        using OneShard world = new(26);
        Follower follower = AddFollower(world);
        world.PutDamagedObject(new ObjectId(new ImageId(1), 0), version: 1);
        Assert.Equal(Errno.None, TransferState(world));
        Assert.Equal([0u, 2u], follower.Blocks);
        Assert.Equal([OneShard.GoodCrc, OneShard.LostCrc], follower.Crcs);
        Assert.Equal([OneShard.GoodCrc, Crc32C.Compute(new byte[Units.BlockBytes])], follower.Received);
    }

    [Fact]
    public void A_follower_that_had_no_room_first_gets_the_list_alone()
    {
        Run();
        _ = Defect.MustBeNoticed(SabotageKind.OutdatedObjectsKept, "Assert.Equal", Run);

        static void Run()
        {
            using OneShard world = new(27);
            Follower follower = AddFollower(world);
            world.PutDamagedObject(new ObjectId(new ImageId(1), 0), version: 1);
            StateTransferChanges changes = new();
            follower.Verdict = Errno.NoSpace;
            Assert.Equal(Errno.NoSpace, TransferState(world, changes));
            follower.Verdict = Errno.None;
            Assert.Equal(Errno.None, TransferState(world, changes));
            Assert.Equal([false, true, false], follower.AreForShedding);
            Assert.Equal([0u, 2u], follower.Blocks);
        }
    }

    /// <summary>With the CRC of its zeros, a marked block would become valid data.</summary>
    [Fact]
    public void Blocks_beside_damage_keep_their_sums_and_their_marks()
    {
        using OneShard world = new(26);
        Follower follower = AddFollower(world);
        ObjectId obj = new(new ImageId(1), 0);
        uint sum = BlockSum.Of(Enumerable.Repeat((byte)1, Units.BlockBytes).ToArray());
        world.PutDamagedObject(obj, version: 1, sum);
        world.Do(shard => Assert.Equal(1, shard.Objects.MarkHoles(OneShard.Pg, obj, version: 1, blocks: 2)));
        Assert.Equal(Errno.None, TransferState(world));
        Assert.Equal([sum, LostMarks.Crc, OneShard.LostCrc], follower.Crcs);
    }

    /// <summary>Only what the leader's own log has no room for must not wait for clients the next time.</summary>
    [Fact]
    public void A_follower_without_room_makes_no_hand_over_urgent()
    {
        using OneShard world = new(28);
        Follower follower = AddFollower(world);
        follower.Verdict = Errno.NoSpace;
        for (int attempt = 1; attempt <= 3; attempt++)
        {
            world.Do(shard => shard.Pgs.Single().OnNeedsStateTransfer(new NodeId(1), default));
            world.Require(() => follower.AreUrgent.Count == attempt && world.Shard!.Recovery.Out == 0,
                "the state transfer ends");
        }
        Assert.DoesNotContain(true, follower.AreUrgent);
    }

    /// <summary>The test asks as often as fifty PGs would.</summary>
    [Fact]
    public void A_busy_follower_is_asked_once_in_an_election_timeout_and_logged_once()
    {
        using OneShard world = new(30);
        Follower follower = AddFollower(world);
        follower.Welcome = Errno.Busy;
        world.LogLines.Clear();
        AskFor(timeouts: 6);
        Assert.InRange(follower.AreUrgent.Count, 5, 7);
        string said = Assert.Single(world.LogLines, line => line.Contains("osd.1", StringComparison.Ordinal));
        Assert.Contains("osd.1 is busy with other backfills", said, StringComparison.Ordinal);
        follower.Welcome = Errno.None;
        AskFor(timeouts: 2);
        Assert.Contains(world.LogLines, line => line.Contains("osd.1 has the state", StringComparison.Ordinal));

        void AskFor(int timeouts)
        {
            for (int i = 0; i < 50 * timeouts; i++)
            {
                world.Do(shard => shard.Pgs.Single().OnNeedsStateTransfer(new NodeId(1), default));
                world.Sim.RunFor(world.Shard!.Host.ElectionTimeoutNanos / 50);
            }
        }
    }

    /// <summary>The test is another shard of the same OSD, which has taken all places.</summary>
    [Fact]
    [Reaches("osd: state transfer waits for others")]
    public void A_hand_over_waits_for_those_of_other_shards_and_begins_when_one_ends()
    {
        using OneShard world = new(29);
        Follower follower = AddFollower(world);
        TransferSlots places = world.PlacesOut;
        while (places.TryTake(isUrgent: false)) { }
        int taken = places.Taken;
        bool isOffered = false;
        world.Do(shard => shard.Pgs.Single().OnNeedsStateTransfer(new NodeId(1), default));
        places.StandInLine(() => isOffered = true);
        world.Sim.RunFor(Units.NanosPerSecond);
        Assert.Equal((0, 1), (world.Shard!.Recovery.Out, world.Shard.Recovery.Waiting));
        Assert.Empty(follower.AreUrgent);
        world.Do(_ => places.Return());
        world.Require(() => isOffered, "the state transfer has ended, and the next shard has its turn");
        _ = Assert.Single(follower.AreUrgent);
        Assert.Equal((0, 0, taken), (world.Shard.Recovery.Out, world.Shard.Recovery.Waiting, places.Taken));
    }

    private static Follower AddFollower(OneShard world)
    {
        world.Start();
        world.PutPool();
        SimSeat seat = world.Sim.AddHost("follower").Start().Seats[0];
        Follower follower = new(seat.Transport);
        seat.Transport.Acceptor = follower;
        Assert.Equal(Errno.None,
            seat.Transport.Listen(new NetAddress(System.Net.IPAddress.Any, 0), follower, out NetAddress address));
        OsdInfo info = new()
        {
            Id = new OsdId(1),
            Device = new Guid(7, 1, 3, 4, 5, 6, 7, 8, 9, 10, 11),
            Shards = 1,
            Boots = 1,
            ClusterAddress = address,
        };
        // Only the map's mirror hears of it: nothing else of the shard turns to it.
        world.Do(shard => OneShard.Put(shard, MapKeys.Osd(info.Id), info.ToBytes(), 20));
        return follower;
    }

    private static Errno TransferState(OneShard world, StateTransferChanges? changes = null)
    {
        Errno? outcome = null;
        world.Do(shard => RunAsync(shard).Forget());
        world.Require(() => outcome is not null, "the state transfer ends");
        return outcome!.Value;

        async ReactorTask RunAsync(OsdShard shard)
        {
            (Errno status, _) = await new StateTransferSource(shard, shard.Pgs.Single(), new NodeId(1), isUrgent: true,
                changes ?? new StateTransferChanges()).RunAsync();
            outcome = status;
        }
    }

    [Theory]
    [InlineData(Errno.Busy, false)]
    [InlineData(Errno.Stale, false)]
    [InlineData(Errno.NoSpace, true)]
    public void A_planned_restart_is_no_warning(object status, bool warns)
    {
        using OneShard world = new(24);
        world.Start();
        world.PutPool();
        world.Do(shard => shard.Pgs.Single().Followers.OnTransferEnded(new NodeId(1), (Errno)status));
        string said = Assert.Single(world.LogLines, line => line.Contains("backfill", StringComparison.Ordinal));
        Assert.Equal(warns, said.Contains("warn", StringComparison.OrdinalIgnoreCase));
    }
}
