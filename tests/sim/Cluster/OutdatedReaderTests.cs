using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>Goal: an OSD gives no data to a reader that has missed a withdrawal or the deletion of a claim, even if
/// it has missed that, too.</summary>
public sealed class OutdatedReaderTests
{
    private const string Host = "nqn.2026-01.org.example:one";

    [Theory]
    [InlineData(false, true)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [KnownFault]
    public void A_reader_with_an_old_map_is_judged_by_the_map_of_the_OSD(bool isEmptied, bool isGateway)
    {
        using OneShard world = new(1);
        OneClient client = new(world, isGateway ? default : HelloFeatures.NoGateway);
        Assert.Equal(DataStatus.Ok, Read(generation: 0, epoch: 8));
        world.Do(shard => OneClient.PutImage(shard,
            OneClient.Image with { IsEmptied = isEmptied, WithdrawnAt = isEmptied ? 0UL : 9 }, epoch: 9));
        world.Do(shard => shard.Map.Advance(new Epoch(9)));
        Assert.Equal(isEmptied ? DataStatus.NoSuchImage : isGateway ? DataStatus.Again : DataStatus.Ok,
            Read(generation: 0, epoch: 8));
        Assert.Equal(isEmptied ? DataStatus.NoSuchImage : DataStatus.Ok, Read(generation: 0, epoch: 9));
        Assert.Equal(DataStatus.Ok, Read(generation: 1, epoch: 8));

        DataStatus Read(ulong generation, ulong epoch)
        {
            (client.Generation, client.Epoch) = (generation, new Epoch(epoch));
            ulong tag = (ulong)client.Answers.Count + 1;
            world.Do(shard => client.Read(shard, tag, blocks: 1));
            world.Require(() => client.Answers.ContainsKey(tag), "the answer");
            return client.Answers[tag];
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_removed_host_reads_nothing_at_OSDs_that_reach_no_monitor(ulong seed)
    {
        using OnePg world = new(seed);
        AdminNode admin = new(world, "remover");
        admin.Start();
        world.Until("the level has risen", () => OnePg.ShardOf(world.Leader).Map.Cluster!.HasOwnLevel);
        Assert.True(OnePg.ShardOf(world.Leader).Map.TryGetImage(OneClient.Image.Id, out ImageInfo? image));
        GatewayAnnounceRequest gateway = new() { Name = "gw", Host = "gw", Addresses = { "192.0.2.1:4420" } };
        gateway.Instance = UuidBytes.ToBytes(new Guid("9a9a9a9a-0000-0000-0000-000000000001"));
        _ = admin.Command("announce", new() { GatewayAnnounce = gateway });
        _ = admin.Command("create", new() { SubsystemCreate = new() { Subsystem = "s", Hosts = { Host } } });
        Epoch old = new(admin.Command("add", new()
        {
            NamespaceAdd = new() { Subsystem = "s", Pool = ClusterScenario.PoolName, Image = image.Name },
        }).Revision);
        world.Until("all have the map", () => world.Osds.All(osd => OnePg.ShardOf(osd).Map.Epoch >= old));
        foreach (OsdNode osd in world.Osds) { world.World.Network.CutBoth(osd.Host, world.Mons[0].Host); }
        Assert.Equal(DataStatus.Ok, ReadAt(world.Leader, old));

        admin.Withdraw(new() { SubsystemHost = new() { Subsystem = "s", Host = Host, Deny = true } }, () => { });
        Assert.All(world.Osds, osd => Assert.True(OnePg.ShardOf(osd).Map.Epoch < admin.Map.Epoch));
        Assert.True(world.Osds.All(osd => ReadAt(osd, old) != DataStatus.Ok), "the removed host reads");
        Assert.Equal(DataStatus.Ok, ReadAt(world.Leader, admin.Map.Epoch));

        DataStatus ReadAt(OsdNode osd, Epoch epoch)
        {
            OneClient reader = new(OnePg.ShardOf(osd)) { Generation = 0, Epoch = epoch };
            world.Do(osd, shard => reader.Read(shard, tag: 1, blocks: 1, DataFlags.AnyReplica));
            world.Until("the read is answered", () => reader.Answers.Count > 0);
            return reader.Answers[1];
        }
    }

    [Theory]
    [InlineData(nameof(SabotageKind.WithdrawalNotLogged))]
    [InlineData(nameof(SabotageKind.LoggedWithdrawalIgnored))]
    public void A_withdrawal_that_only_the_map_has_is_noticed(string defect) =>
        Defect.MustBeNoticed(Enum.Parse<SabotageKind>(defect), "the removed host reads",
            () => A_removed_host_reads_nothing_at_OSDs_that_reach_no_monitor(seed: 1));

    [Fact]
    public void The_reader_of_a_deleted_claim_gets_no_zeros_also_after_a_restart()
    {
        using OneShard world = new(1);
        OneClient client = new(world, HelloFeatures.NoGateway);
        PutLevel(world, Levels.Own);
        Assert.Equal(DataStatus.Ok, Withdraw(world, client, tag: 10, epoch: 9));
        Assert.Equal(DataStatus.Ok, Ask(world, client, 2, shard => client.DiscardObject(shard, sequence: 1)));
        client.Generation = 0;
        Assert.Equal(DataStatus.Again, Read(tag: 11, epoch: 8));

        world.Restart();
        world.PutPool();
        world.Do(shard => OneClient.PutImage(shard, OneClient.Image, epoch: 8));
        client.Reconnect(world);
        Assert.Equal(DataStatus.Again, Read(tag: 12, epoch: 8));
        Assert.Equal(DataStatus.Ok, Read(tag: 13, epoch: 9)); // such a client knows whether it may read

        DataStatus Read(ulong tag, ulong epoch)
        {
            client.Epoch = new Epoch(epoch);
            return Ask(world, client, tag, shard => client.Read(shard, tag, blocks: 1));
        }
    }

    [Fact]
    public void Nothing_is_logged_before_the_level_or_for_an_epoch_that_the_monitors_have_not_sent()
    {
        using OneShard world = new(1);
        OneClient client = new(world);
        PutLevel(world, Levels.Previous);
        Assert.Equal(DataStatus.NotSupported, Withdraw(world, client, tag: 10, epoch: 8));
        Assert.Equal(DataStatus.Again, Withdraw(world, client, tag: 11, epoch: 9));
        PutLevel(world, Levels.Own);
        world.Shard!.OnHeartbeat(long.MaxValue);
        Assert.Equal(DataStatus.Again, Withdraw(world, client, tag: 12, epoch: 9));
        Assert.Equal(DataStatus.Ok, Withdraw(world, client, tag: 13, epoch: 8));
        Assert.Equal(DataStatus.Ok, Withdraw(world, client, tag: 14, epoch: 7));
        Assert.Equal(8UL, world.Shard.Pgs.Single().Sessions.Find(OneClient.Image.Id)!.WithdrawnAt);
    }

    [Fact]
    public void A_copy_of_the_sessions_has_the_withdrawal_of_an_image_that_was_never_opened()
    {
        PgSessions sessions = new();
        PgOpHeader entry = new() { Kind = PgOpKind.Withdrawal, Image = 3, Sequence = 9, ImageBytes = 4096 };
        _ = sessions.Apply(1, in entry);
        ImageSession copy = Assert.Single(sessions.Copy(applied: 1).Images);
        Assert.Equal((9UL, 4096UL, false), (copy.WithdrawnAt, copy.SizeBytes, copy.IsOpen));
    }

    [Fact]
    public void A_withdrawal_that_is_not_stored_is_noticed() => Defect.MustBeNoticed(SabotageKind.WithdrawalNotStored,
        "Equal", A_copy_of_the_sessions_has_the_withdrawal_of_an_image_that_was_never_opened);

    private static void PutLevel(OneShard world, uint level) => world.Do(shard => OneShard.Put(shard, MapKeys.Cluster,
        new ClusterInfo { Uuid = shard.Identity.Cluster, Shards = 1, Level = level }.ToBytes(), epoch: 8));

    private static DataStatus Withdraw(OneShard world, OneClient client, ulong tag, ulong epoch) =>
        Ask(world, client, tag, shard => client.Withdraw(shard, tag, epoch));

    private static DataStatus Ask(OneShard world, OneClient client, ulong tag, Action<OsdShard> send)
    {
        world.Do(send);
        world.Require(() => client.Answers.ContainsKey(tag), "the answer");
        return client.Answers[tag];
    }
}
