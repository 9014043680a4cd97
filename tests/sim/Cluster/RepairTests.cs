using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Raft;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>The list of damaged blocks of a shard, and the connections on which it asks
/// other OSDs for good copies.</summary>
public sealed class RepairTests
{
    /// <summary>Another OSD. Says that it has no such replica, or what the test wants, and nothing at all when it is
    /// asked for block 1; block 3 it has.</summary>
    private sealed class Peer(ITransport transport, BufferPool buffers)
        : IHelloGate, IConnectionAcceptor, IConnectionHandler
    {
        public Errno Status { get; set; } = Errno.NotFound;
        public int Accepted { get; private set; }
        public int Closed { get; private set; }

        /// <summary>Each byte of block 3.</summary>
        public byte Contents { get; set; }

        public IConnectionHandler? OnAccepted(IConnection connection)
        {
            Accepted++;
            return this;
        }

        public string? Check(in Hello peer, out Hello own, out ITransport target)
        {
            own = new Hello { Role = PeerRole.Osd, NodeId = 1 };
            target = transport;
            return null;
        }

        public void OnUp(IConnection connection) { }

        public void OnFrame(IConnection connection, in Frame frame)
        {
            Assert.True(RepairMessage.TryRead(frame.Body, out RepairMessage message));
            if (message.Block == 1) { return; }
            byte[] body = new byte[RepairAnswer.HeaderBytes];
            if (message.Block == 3)
            {
                PooledBuffer block = buffers.TryRent(Units.BlockBytes)!;
                block.Span(0, Units.BlockBytes).Fill(Contents);
                _ = new RepairAnswer
                {
                    Op = message.Op,
                    Tag = message.Tag,
                    Crc = Crc32C.Compute(block.Span(0, Units.BlockBytes)),
                }.Write(body);
                Assert.Equal(Errno.None,
                    connection.TrySend(FrameType.RepairReply, body, [new PayloadPart(block, 0, Units.BlockBytes)]));
                block.Release();
                return;
            }
            _ = new RepairAnswer { Op = message.Op, Tag = message.Tag, Status = Status }.Write(body);
            Assert.Equal(Errno.None, connection.TrySend(FrameType.RepairReply, body));
        }

        public void OnClosed(IConnection connection, Errno reason, string detail) => Closed++;
    }

    [Fact]
    public void A_question_without_an_answer_ends_no_connection_on_which_the_peer_is_heard()
    {
        using OneShard world = new(21);
        Peer peer = AddPeer(world);
        List<Errno> answers = [];
        Ask(world, block: 1, answers);
        for (int i = 0; i < 15; i++)
        {
            Ask(world, block: 2, answers);
            world.Sim.RunFor(100 * Units.NanosPerMilli);
        }
        Assert.Equal(Errno.TimedOut, Assert.Single(answers, status => status != Errno.NotFound));
        Assert.Equal(16, answers.Count);
        Assert.Equal((1, 0), (peer.Accepted, peer.Closed));
        // Nobody else is asked: now it may be a connection to nobody.
        world.Sim.RunFor(5 * Units.NanosPerSecond);
        Ask(world, block: 1, answers);
        world.Sim.RunFor(2 * Units.NanosPerSecond);
        Assert.Equal(17, answers.Count);
    }

    [Fact]
    public void A_connection_on_which_nobody_asks_any_more_is_closed_and_made_anew_when_somebody_does()
    {
        using OneShard world = new(22);
        Peer peer = AddPeer(world);
        List<Errno> answers = [];
        Ask(world, block: 2, answers);
        world.Sim.RunFor(20 * Units.NanosPerSecond);
        Assert.Equal((1, 0), (peer.Accepted, peer.Closed));
        world.Sim.RunFor(20 * Units.NanosPerSecond);
        Assert.Equal((1, 1), (peer.Accepted, peer.Closed));
        Ask(world, block: 2, answers);
        world.Sim.RunFor(Units.NanosPerSecond);
        Assert.Equal([Errno.NotFound, Errno.NotFound], answers);
        Assert.Equal((2, 1), (peer.Accepted, peer.Closed));
    }

    /// <summary>Were it asked again and again, clients would wait for ever for what nobody has.</summary>
    [Fact]
    public void A_replica_that_waits_for_the_state_itself_is_not_asked_for_ever()
    {
        foreach ((Errno answer, Errno outcome) in new[] { (Errno.NoData, Errno.NoData),
            (Errno.NotFound, Errno.NotConnected) })
        {
            using OneShard world = new(25);
            AddPeer(world, replicas: 2).Status = answer;
            ObjectId damaged = new(new ImageId(1), 0);
            world.PutDamagedObject(damaged, version: 1);
            Assert.Equal((outcome, OneShard.LostCrc), world.ReadBlock(damaged, 2));
        }
    }

    [Theory]
    [InlineData(1U, 1)]
    [InlineData(2U, 0)]
    public void A_lost_checksum_page_is_beyond_repair_only_if_all_replicas_were_asked(uint replicas, int hopeless)
    {
        using OneShard world = new(28);
        _ = AddPeer(world, replicas);
        ObjectId obj = new(new ImageId(1), 0);
        world.PutDamagedObject(obj, version: 1);
        world.Do(shard =>
        {
            InvertSumOfChecksums(shard.Objects, obj);
            shard.Repairs.Add(OneShard.Pg, obj, 0);
        });
        world.Sim.RunFor(Units.NanosPerSecond);
        Assert.Equal((1, hopeless), (world.Shard!.Repairs.Known, world.Shard.Repairs.Hopeless));
        world.Do(shard =>
        {
            InvertSumOfChecksums(shard.Objects, obj);
            shard.Repairs.RetryHopeless(OneShard.Pg);
        });
        world.Sim.RunFor(2 * Units.NanosPerSecond);
        Assert.Equal((0, 0), (world.Shard.Repairs.Known, world.Shard.Repairs.Hopeless));
    }

    [Theory]
    [InlineData(true, true, 0)]
    [InlineData(true, false, 1)]
    [InlineData(false, true, 1)]
    public void A_bad_block_is_reported_only_when_no_replay_can_cover_it(bool isReplaying, bool hasEntry, int known)
    {
        using OneShard world = new(29);
        _ = AddPeer(world, replicas: 2);
        ObjectId obj = new(new ImageId(1), 0);
        world.PutDamagedObject(obj, version: 1);
        world.Do(shard =>
        {
            if (isReplaying) { shard.Pgs.Single().LastIndexAtStart = new LogIndex(100); }
            if (hasEntry) { shard.Objects.Reserve(OneShard.Pg, obj, 2, 1); }
        });
        Assert.Equal(Errno.NotConnected, world.ReadBlock(obj, 2).Status);
        Assert.Equal((known, known), (world.Shard!.Repairs.Known, (int)world.Shard.Counters.ReadErrors));
        world.Do(shard => shard.Pgs.Single().LastIndexAtStart = default);
        world.Sim.RunFor(2 * Units.NanosPerSecond);
        Assert.Equal((1, 1), (world.Shard.Repairs.Known, (int)world.Shard.Counters.ReadErrors));
    }

    [Fact]
    public void A_bad_block_that_the_replay_covers_during_its_read_is_not_reported()
    {
        using OneShard world = WithDamage(out ObjectId obj);
        world.Do(shard =>
        {
            shard.Pgs.Single().LastIndexAtStart = new LogIndex(2);
            PooledBuffer buffer = shard.Reactor.Buffers.TryRent(Units.BlockBytes)!;
            shard.Pgs.Single().Reads.ReadAroundDamageAsync(obj, 2, 1, buffer, 0, new uint[1]).Forget();
            shard.Objects.ApplyDiscard(new ObjectChange(OneShard.Pg, obj, 2, 2, 1));
        });
        world.Sim.RunFor(2 * Units.NanosPerSecond);
        Assert.Equal((1, 0), (world.Shard!.Objects.Counters.BadBlocks, world.Shard.Counters.ReadErrors));
    }

    [Fact]
    public void A_lost_checksum_page_is_logged_as_such()
    {
        using OneShard world = WithDamage(out ObjectId obj);
        world.Do(shard => InvertSumOfChecksums(shard.Objects, obj));
        Assert.Equal(Errno.BadMessage, world.ReadBlock(obj, 0).Status);
        Assert.Contains(world.LogLines, line => line.Contains("object 0 checksums: ", StringComparison.Ordinal));
        Assert.DoesNotContain(world.LogLines, line => line.Contains("block 0", StringComparison.Ordinal));
    }

    [Fact]
    public void Moved_tables_count_as_repaired_although_other_damage_is_found_meanwhile()
    {
        using OneShard world = WithDamage(out ObjectId obj);
        world.Do(shard => shard.Repairs.Add(OneShard.Pg, obj, DamagedBlock.Tables));
        world.Sim.RunFor(2 * Units.NanosPerSecond);
        Assert.Equal((1, 1), (world.Shard!.Repairs.Known, world.Shard.Counters.RepairedBlocks));
    }

    /// <summary>The only replica has an object whose block 2 is bad.</summary>
    private static OneShard WithDamage(out ObjectId obj)
    {
        OneShard world = new(30);
        world.Start();
        world.PutPool();
        obj = new ObjectId(new ImageId(1), 0);
        world.PutDamagedObject(obj, version: 1);
        return world;
    }

    internal static unsafe void InvertSumOfChecksums(ObjectStore store, ObjectId obj)
    {
        Onode* onode = store.Onodes[store.Onodes.Find(new ObjectKey(OneShard.Pg, obj))];
        onode->Crcs = new TablePage(onode->Crcs.Page, ~onode->Crcs.Sum);
        store.CrcPages.Forget(onode->Crcs.Page);
    }

    [Fact]
    public void A_replica_that_waits_for_the_state_says_so()
    {
        using OneShard world = new(26);
        world.Start();
        world.PutPool();
        Assert.Equal(Errno.Stale, Ask(world, world.Self)); // it has no such object
        world.Do(shard => shard.Host.OnEntryLost(OneShard.Pg, 1));
        world.Sim.RunFor(Units.NanosPerSecond);
        Assert.Equal(Errno.NoData, Ask(world, world.Self));
    }

    [Fact]
    public void Only_a_holder_of_the_PG_learns_anything_about_its_blocks()
    {
        using OneShard world = new(27);
        world.Start();
        world.PutPool();
        Assert.Equal(Errno.Stale, Ask(world, world.Self));
        Assert.Equal(Errno.NotFound, Ask(world, new PgMember(new OsdId(9), world.Self.Device)));
        Assert.Equal(Errno.NotFound, Ask(world, new PgMember(world.Self.Osd, Guid.AllBitsSet)));
    }

    private static Errno Ask(OneShard world, PgMember who)
    {
        Asker asker = new(who);
        world.Do(shard =>
        {
            byte[] body = new byte[RepairMessage.SizeBytes];
            new RepairMessage { Op = RepairOp.Block, Pg = OneShard.Pg, Incarnation = 7 }.Write(body);
            new RepairServer(shard, asker).OnFrame(asker, new Frame { Type = FrameType.RepairRequest, Body = body });
        });
        world.Sim.RunFor(Units.NanosPerSecond);
        return Assert.Single(asker.Answers);
    }

    /// <summary>The connection of another OSD that only notes what it is answered.</summary>
    private sealed class Asker(PgMember who) : IConnection
    {
        private readonly Hello _peer = new()
        {
            Role = PeerRole.Osd,
            NodeId = who.Osd.Value,
            Instance = who.Device,
            Features = HelloFeatures.RepairLink,
        };

        public List<Errno> Answers { get; } = [];
        public ref readonly Hello PeerHello => ref _peer;
        public bool IsUp => true;
        public int QueuedBytes => 0;
        public long HeardNanos => 0;
        public object? Tag { get; set; }

        public Errno TrySend(FrameType type, ReadOnlySpan<byte> body, ReadOnlySpan<PayloadPart> payload = default)
        {
            Assert.True(RepairAnswer.TryRead(body, payloadBytes: 0, out RepairAnswer answer));
            Answers.Add(answer.Status);
            return Errno.None;
        }

        public void Probe() { }

        public void Close(Errno reason) => Assert.Fail($"the asker is cut off: {reason}");
    }

    /// <summary>The third replica is away, and a damaged checksum must not make a block unreadable that is there twice.
    /// Zeros are no witness: a device gives them for what it has lost, too.</summary>
    [Theory]
    [InlineData(7, true)]
    [InlineData(0, false)]
    public void A_checksum_that_contradicts_the_device_and_another_replica_is_the_one_that_is_wrong(int contents,
        bool isBelieved)
    {
        using OneShard world = new(25);
        AddPeer(world).Contents = (byte)contents;
        // An OSD that the map lacks is removed, not away.
        OsdInfo away = new() { Id = new OsdId(2), Device = new Guid(7, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11), Shards = 1 };
        world.Do(shard => OneShard.Put(shard, MapKeys.Osd(away.Id), away.ToBytes(), 21));
        Errno? status = null;
        world.Do(shard => FetchAsync(shard).Forget());
        world.Require(() => status is not null, "the search ends");
        Assert.Equal(isBelieved ? Errno.None : Errno.NotConnected, status);

        async ReactorTask FetchAsync(OsdShard shard)
        {
            PgReplica pg = shard.Pgs.Single();
            PooledBuffer buffer = shard.Reactor.Buffers.TryRent(Units.BlockBytes)!;
            buffer.Span(0, Units.BlockBytes).Fill((byte)contents);
            (Errno fetched, _, _) = await shard.Repairs.FetchBlockAsync(
                pg, default, 3, shard.Objects.Locator.Locate(pg.Id, default, 3),
                crc: 1, found: Errno.BadMessage, buffer, 0);
            buffer.Release();
            status = fetched;
        }
    }

    private static Peer AddPeer(OneShard world, uint replicas = 3)
    {
        world.Start();
        world.PutPool(replicas);
        SimSeat seat = world.Sim.AddHost("peer").Start().Seats[0];
        Peer peer = new(seat.Transport, seat.Reactor.Buffers);
        seat.Transport.Acceptor = peer;
        Assert.Equal(Errno.None,
            seat.Transport.Listen(new NetAddress(System.Net.IPAddress.Any, 0), peer, out NetAddress address));
        OsdInfo info = new()
        {
            Id = new OsdId(1),
            Device = new Guid(7, 1, 3, 4, 5, 6, 7, 8, 9, 10, 11),
            Shards = 1,
            Boots = 1,
            ClusterAddress = address,
        };
        // Only the map's mirror hears of it: nothing else of the shard turns to the peer.
        world.Do(shard => OneShard.Put(shard, MapKeys.Osd(info.Id), info.ToBytes(), 20));
        return peer;
    }

    private static void Ask(OneShard world, int block, List<Errno> answers) =>
        world.Do(shard => AskAsync(shard, block, answers).Forget());

    private static async ReactorTask AskAsync(OsdShard shard, int block, List<Errno> answers)
    {
        (Errno status, RepairCall call) = await shard.Repairs.AskAsync(shard.Pgs.Single(), new OsdId(1),
            RepairOp.Block, default, block);
        call.Release();
        answers.Add(status);
    }

    /// <summary>Their peers are silent, so each try takes as long as it may, and then they are due again.</summary>
    [Fact]
    public void Blocks_that_cannot_be_repaired_keep_no_others_waiting()
    {
        using OneShard world = new(23);
        world.Start();
        world.PutPool(replicas: 3);
        world.Do(shard =>
        {
            for (uint index = 0; index < 2; index++)
            {
                ObjectId damaged = new(new ImageId(1), index);
                shard.Objects.ApplyWrite(new ObjectChange(OneShard.Pg, damaged, 1, 0, 1), new LogLocation(4096), [0]);
                shard.Repairs.Add(OneShard.Pg, damaged, 0);
            }
            shard.Repairs.Add(OneShard.Pg, new ObjectId(new ImageId(1), 9), 0);
        });
        Assert.Equal(3, world.Shard!.Repairs.Known);
        world.Require(() => world.Shard.Repairs.Known == 2, "the one that is all right is crossed out");
    }

    [Fact]
    [Reaches("osd: block without a good copy")]
    public void A_block_of_the_only_replica_counts_as_lost()
    {
        ObjectId damaged = new(new ImageId(1), 0);
        using OneShard world = new(25);
        world.Start();
        world.PutPool();
        world.PutDamagedObject(damaged, 1);
        world.Do(shard => shard.Repairs.Add(OneShard.Pg, damaged, 2));
        world.Require(() => world.Shard!.Repairs.Hopeless == 1, "the block counts as lost");
    }

    /// <summary>The other replica has the block: it is not lost, and nothing has to be restored.</summary>
    [Fact]
    [Reaches("osd: device does not keep a block")]
    public void A_block_that_the_device_does_not_keep_is_no_lost_block()
    {
        ObjectId target = new(new ImageId(1), 0);
        using OneShard world = new(27);
        AddPeer(world).Contents = 7;
        long address = 0;
        world.Do(shard => PutAsync(shard).Forget());
        world.Require(() => address > 0, "the object is there");
        world.Disk.AddDeadBlock(world.PartOffset + address);
        world.Do(shard => shard.Repairs.Add(OneShard.Pg, target, 3));
        world.Require(() => world.LogLines.Exists(line => line.Contains("does not keep", StringComparison.Ordinal)),
            "the operator is told");
        Assert.Equal((1, 0), (world.Shard!.Repairs.Known, world.Shard.Repairs.Hopeless));
        Assert.Equal((Errno.None, Crc32C.Compute(Enumerable.Repeat((byte)7, Units.BlockBytes).ToArray())),
            world.ReadBlock(target, 3));

        async ReactorTask PutAsync(OsdShard shard)
        {
            PooledBuffer buffer = shard.Reactor.Buffers.TryRent(Units.BlockBytes, BufferUse.Peer)!;
            buffer.Span(0, Units.BlockBytes).Fill(7);
            uint[] crcs = [Crc32C.Compute(buffer.Span(0, Units.BlockBytes))];
            Assert.Equal(Errno.None, shard.Objects.BeginInstall(OneShard.Pg, target, 1, 1, out ObjectInstall? install));
            Assert.Equal(Errno.None, await install!.WriteAsync([3], buffer, crcs, hasLost: false));
            Assert.Equal(Errno.None, await install.CommitAsync());
            buffer.Release();
            address = shard.Objects.Locator.Locate(OneShard.Pg, target, 3).Address;
        }
    }

    [Fact]
    public void So_many_damaged_blocks_are_known_and_no_more()
    {
        using OneShard world = new(24);
        world.Start();
        world.PutPool();
        world.Do(shard =>
        {
            for (int i = 0; i < 3 * 5000; i++)
            {
                shard.Repairs.Add(OneShard.Pg, new ObjectId(new ImageId(1), (uint)(i % 5000)), 0);
            }
            Assert.Equal((4096, 4096L), (shard.Repairs.Known, shard.Counters.ReadErrors));
        });
    }
}
