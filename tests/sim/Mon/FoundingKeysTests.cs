using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.World;
using Fastblock.Tests.Unit.Kit;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>Goal: a monitor that 'mon mkfs' has given keys answers rightly from its first moment.</summary>
public sealed class FoundingKeysTests
{
    [Fact]
    public void Commands_that_wait_for_the_first_start_get_a_clear_answer()
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            using MonWorld world = new(seed, mons: 1) { HasKeys = true };
            IKeyRing adminKey = MakeWithKeys(world, replacesLostOnes: false);
            world.Mons[0].Start();
            List<(List<ControlReply> OfStranger, List<ControlReply> OfAdmin)> commands = [];
            for (uint i = 0; i < 10; i++)
            {
                commands.Add((world.Begin(MonWorld.NewOsdRequest(i), asker: world.NewClient($"stranger{i}", null)),
                    world.Begin(MonWorld.NewOsdRequest(i), asker: world.NewClient($"admin{i}", adminKey))));
                world.Sim.RunFor(world.Sim.Prng.Between(0, 1L << (int)i) * Units.NanosPerMilli);
            }
            world.Require(() => commands.TrueForAll(one => one.OfStranger.Count + one.OfAdmin.Count == 2), "answers");
            Assert.All(commands, one => Assert.Equal(ControlStatus.StatusPermission, one.OfStranger[0].Status));
            Assert.All(commands, one => Assert.Equal(ControlStatus.StatusOk, one.OfAdmin[0].Status));
        }
    }

    [Fact]
    public void The_first_map_has_the_key_of_its_monitor()
    {
        using MonWorld world = new(1, mons: 1) { HasKeys = true };
        _ = MakeWithKeys(world, replacesLostOnes: false);
        world.Mons[0].Start();
        world.Require(() => world.Mons[0].Server?.Store.Map.Cluster is not null, "the cluster");
        Assert.False(Assert.Single(world.Mons[0].Server!.Store.Map.Cluster!.Mons).Key.IsNone);
    }

    [Fact]
    public void A_monitor_that_replaces_lost_ones_is_not_green_and_takes_no_change()
    {
        using MonWorld world = new(1, mons: 1) { HasKeys = true };
        IKeyRing adminKey = MakeWithKeys(world, replacesLostOnes: true);
        world.Mons[0].Start();
        (SimSeat Seat, MonClient Client) admin = world.NewClient("admin", adminKey);

        HealthResult health = world.Ask(new() { Health = new() }, asker: admin).HealthResult;
        Assert.Equal(HealthLevel.HealthErr, health.Level);
        Assert.Contains("MON_STORE_OLD", health.Items.Select(item => item.Code));
        ControlReply refusal = world.Ask(MonWorld.NewOsdRequest(0), asker: admin);
        Assert.Equal(ControlStatus.StatusWrongState, refusal.Status);
        Assert.Contains("--new-monitors", refusal.Text);
        Assert.Equal(ControlStatus.StatusWrongState, world.Ask(new() { MonBackup = new() }, asker: admin).Status);
        ControlRequest recover = new() { MonRecover = new() { Force = true, WithoutOsds = true } };
        Assert.Equal(ControlStatus.StatusWrongState, world.Ask(recover, asker: admin).Status);
    }

    /// <returns>The administrator's key.</returns>
    private static MonKeysTests.ClientRing MakeWithKeys(MonWorld world, bool replacesLostOnes)
    {
        PrngSecrets secrets = new(world.Sim.Prng.Fork());
        SigningKey authority = SigningKey.Create(secrets), admin = SigningKey.Create(secrets);
        FoundingKeys keys = new()
        {
            AuthoritySecret = ByteString.CopyFrom(authority.Secret),
            AdminName = "admin",
            AdminKey = KeyBytes.Of(admin.Public),
            FormerAuthority = KeyBytes.Of(replacesLostOnes ? SigningKey.Create(secrets).Public : default),
        };
        MonNode mon = world.Mons[0];
        mon.Make(MonWorld.Cluster, MonWorld.Store(0, life: 2), [mon.Address], force: true, keys);
        return new MonKeysTests.ClientRing(admin, "admin", () => authority.Public);
    }
}
