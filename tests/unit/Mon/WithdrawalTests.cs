using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Mon.Snapshots;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Goal: a withdrawal is complete only when no gateway can read or write for a removed host.</summary>
public sealed class WithdrawalTests : SnapFixture
{
    private const string Host = "nqn.2026-01.org.example:one";

    public WithdrawalTests()
    {
        Ok(Mon.Do(new() { SubsystemCreate = new() { Subsystem = "db", Hosts = { Host } } }));
        Ok(Mon.Do(new() { NamespaceAdd = new() { Subsystem = "db", Pool = "vol", Image = "a" } }));
        Announce("gw", 1);
        Ok(Mon.Acquire(A, Process(1)));
        Ok(Mon.Acquire(B, Process(1)));
    }

    private static Guid Process(uint number) => MonFixture.Device(200 + number);

    /// <param name="served">Null = a gateway before 0.4.0.</param>
    private void Announce(string name, uint process, ulong? served = 0, ulong known = 0)
    {
        GatewayAnnounceRequest request = new() { Name = name, Host = "h", Addresses = { $"10.0.0.1:{name.Length}" } };
        request.Instance = UuidBytes.ToBytes(Process(process));
        if (served is { } epoch) { request.ServedEpoch = epoch; }
        Ok(Mon.Do(new() { GatewayAnnounce = request, KnownEpoch = known }));
    }

    private void Withdraw(string how = "deny") => Ok(Mon.Do(how switch
    {
        "deny" => new() { SubsystemHost = new() { Subsystem = "db", Host = Host, Deny = true } },
        "remove" => new() { NamespaceRemove = new() { Subsystem = "db", Nsid = 1 } },
        _ => new ControlRequest { SubsystemRemove = new() { Subsystem = "db", Force = true } },
    }));

    /// <summary>Returns the gateways to wait for, and the images to fence.</summary>
    private string Left(bool fence = false, params ulong[] told)
    {
        WithdrawalRequest request = new() { Subsystem = "db", Fence = fence, Told = { told }, Logged = { told } };
        request.LogsEpochs = true;
        WithdrawalResult result = Ok(Mon.Do(new() { Withdrawal = request })).WithdrawalResult;
        Assert.All(result.Fences, one => Assert.Equal(Image(one.Image).OwnerGeneration, one.Order.Generation));
        return string.Join(' ', result.Gateways.Concat(result.Fences.Select(one => Image(one.Image).Name)));
    }

    private ReadFence[] ReadFences(params ulong[] logged) =>
        [.. Ok(Mon.Do(new() { Withdrawal = new() { Subsystem = "db", Logged = { logged }, LogsEpochs = true } }))
            .WithdrawalResult.ReadFences];

    [Theory]
    [InlineData("deny")]
    [InlineData("remove")]
    [InlineData("rm")]
    public void A_gateway_is_awaited_until_it_has_served_the_change(string how)
    {
        Withdraw(how);
        ulong epoch = Mon.Store.Revision;
        Assert.Equal((epoch, 0UL), (Image(A).WithdrawnAt, Image(B).WithdrawnAt));
        Announce("gw", 1, served: epoch - 1, known: epoch);
        Assert.Equal("gw", Left());
        Announce("gw", 1, served: epoch);
        Assert.Equal("", Left(fence: true));
        Assert.True(Image(A).Owned);
    }

    [Theory]
    [InlineData("deny")]
    [InlineData("remove")]
    [InlineData("rm")]
    public void The_epoch_is_ordered_until_the_PGs_have_logged_it(string how)
    {
        Withdraw(how);
        ReadFence fence = new() { Image = A, Epoch = Mon.Store.Revision };
        Announce("gw", 1, served: Mon.Store.Revision);
        Assert.Equal([fence], ReadFences());
        Assert.Equal([fence], ReadFences(logged: B));
        Assert.Empty(ReadFences(logged: A));
        Assert.False(Mon.Store.TryGet(StoreKeys.Withdrawals, out _));
    }

    [Fact]
    public void A_late_report_does_not_complete_a_newer_withdrawal()
    {
        Withdraw();
        ulong first = Mon.Store.Revision;
        Withdraw("remove");
        ulong second = Mon.Store.Revision;
        Announce("gw", 1, served: second);
        Ok(Mon.Do(new() { Withdrawal = new() { Subsystem = "db", UpTo = first, Logged = { A } } }));
        Assert.Equal(second, Assert.Single(ReadFences()).Epoch);
    }

    [Fact]
    public void No_epoch_is_ordered_while_OSDs_may_be_older()
    {
        MonChanges changes = new(Mon.Store);
        changes.Put(MapKeys.Cluster, (Mon.Map.Cluster! with { Level = Levels.Previous }).ToBytes());
        Mon.Apply(changes);
        Withdraw();
        Announce("gw", 1, served: Mon.Store.Revision);
        Assert.Empty(ReadFences());
    }

    [Fact]
    public void Reads_are_fenced_only_after_the_writes()
    {
        Withdraw();
        Assert.Empty(ReadFences()); // the gateway is awaited
        Assert.Equal("a", Left(fence: true));
        Assert.Empty(ReadFences());
        Ok(Mon.Do(new() { Withdrawal = new() { Subsystem = "db", Told = { A }, LogsEpochs = true } }));
        Assert.Equal(A, Assert.Single(ReadFences()).Image);
    }

    [Fact]
    public void A_forgotten_gateway_is_fenced_for_writes_and_reads()
    {
        Mon.Now += 11 * Units.NanosPerSecond;
        Ok(Mon.Do(new() { GatewayForget = new() { Name = "gw" } }));
        Withdraw();
        ulong epoch = Mon.Store.Revision;
        Assert.Equal(("a", false), (Left(), Image(A).Owned));
        Ok(Mon.Do(new() { Withdrawal = new() { Subsystem = "db", Told = { A }, LogsEpochs = true } }));
        Assert.Equal((epoch, epoch), (Image(A).WithdrawnAt, Assert.Single(ReadFences()).Epoch));
    }

    [Fact]
    public void A_client_that_logs_no_epoch_succeeds_only_if_every_gateway_has_served_the_change()
    {
        Withdraw();
        ulong epoch = Mon.Store.Revision;
        Assert.Equal("a", Left(fence: true));
        WithdrawalRequest old = new() { Subsystem = "db", Told = { A } };
        Assert.Equal(["gw"], Ok(Mon.Do(new() { Withdrawal = old })).WithdrawalResult.Gateways);
        old = new() { Subsystem = "db", Fence = true };
        Assert.Equal(ErrorCode.UpgradeNeeded, Mon.Do(new() { Withdrawal = old }).Code);
        Announce("gw", 1, served: epoch);
        Assert.True(Ok(Mon.Do(new() { Withdrawal = old })).WithdrawalResult is { Gateways: [], Fences: [] });
    }

    [Fact]
    public void The_PGs_learn_of_the_cut_of_a_withdrawn_image_that_nobody_has_opened()
    {
        ulong id = Ok(Mon.CreateImage("blank")).ImageCreateResult.Id;
        Ok(Mon.Do(new() { NamespaceAdd = new() { Subsystem = "db", Pool = "vol", Image = "blank" } }));
        Withdraw("rm");
        Ok(Mon.Do(new()
        {
            ImageResize = new() { Pool = "vol", Name = "blank", SizeBytes = Units.MiB, AllowShrink = true },
        }));
        Assert.True(Image(id).IsShrinking);
    }

    [Fact]
    public void An_older_gateway_counts_by_its_map()
    {
        Withdraw();
        Announce("gw", 1, served: null, known: Mon.Store.Revision - 1);
        Assert.Equal("gw", Left());
        Announce("gw", 1, served: null, known: Mon.Store.Revision);
        Assert.Equal("", Left());
    }

    [Fact]
    public void A_fence_ends_only_the_withdrawn_image_and_is_ordered_until_the_PGs_have_it()
    {
        ulong generation = Image(A).OwnerGeneration;
        Withdraw("rm");
        Assert.Equal("a", Left(fence: true));
        Assert.Equal((false, true, true), (Image(A).Owned, Image(A).OwnerGeneration > generation, Image(B).Owned));
        Announce("gw", 1, served: Mon.Store.Revision); // its last writes may still be on their way
        Assert.Equal("a", Left());
        Assert.Equal("", Left(told: A));
        Assert.False(Mon.Store.TryGet(StoreKeys.Withdrawals, out _));
    }

    [Fact]
    public void A_silent_or_restarted_gateway_is_fenced_without_a_wait()
    {
        Withdraw();
        Announce("gw", 2);
        Announce("gw", 2, served: Mon.Store.Revision);
        Assert.Equal(("a", false), (Left(), Image(A).Owned));
        Assert.Equal("", Left(told: A));
        Ok(Mon.Acquire(A, Process(2)));
        Withdraw("remove");
        Mon.Now += 11 * Units.NanosPerSecond;
        Assert.Equal(("a", false), (Left(), Image(A).Owned));
    }

    [Fact]
    public void The_successor_of_a_gateway_that_is_behind_stays_and_its_round_is_completed()
    {
        Announce("other", 2);
        Ok(Mon.Acquire(A, Process(2), takeOver: true));
        Withdraw();
        Announce("other", 2, served: Mon.Store.Revision);
        Assert.Equal(("gw", "a", true), (Left(), Left(fence: true), Image(A).Owned));
    }

    [Fact]
    public void A_client_neither_fences_nor_completes_what_it_does_not_manage()
    {
        Withdraw();
        As("tenant", AuthLevel.Manage, B);
        Assert.Equal(("", "", true), (Left(fence: true), Left(told: A), Image(A).Owned));
        Assert.True(Mon.Store.TryGet(StoreKeys.Withdrawals, out _));
    }
}
