using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Decisions.Access;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Kit;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Keys;

/// <summary>Tokens, and the rights of the hosts that join with them. The hosts h0 to h2 were set up by hand.</summary>
public sealed class MonHostTests
{
    private const byte Admin = 1;

    private readonly MonFixture _mon = new MonFixture(secrets: new PrngSecrets(new Prng(7))).WithOsds(3).WithPool();
    private byte _lastToken = 100;

    public MonHostTests()
    {
        AuthModeRequest require = new()
        {
            Mode = AuthMode.AuthRequired,
            Name = "admin",
            PublicKey = Key(Admin),
            Force = true,
        };
        Assert.Equal(StatusOk, _mon.Do(new() { AuthMode = require }).Status);
        Assert.Equal(StatusOk, Ask(Admin, MonAdd(9)).Status);
    }

    private static ByteString Key(byte number)
    {
        byte[] key = new byte[PublicKey.SizeBytes];
        Array.Fill(key, number);
        return ByteString.CopyFrom(key);
    }

    private ControlReply Ask(byte key, ControlRequest request)
    {
        PublicKey own = new(Key(key).Span);
        string name = _mon.Map.Clients.TryFind(own, out ClientInfo? client) ? client.Name : "gone";
        _mon.Caller = new Caller(PeerRole.Client, 0, name, own, Guid.Empty, true);
        return _mon.Do(request);
    }

    private byte Token(string replaces = "", bool noMonitor = false)
    {
        HostTokenRequest request = new() { PublicKey = Key(++_lastToken), Replaces = replaces, NoMonitor = noMonitor };
        Assert.Equal(StatusOk, Ask(Admin, new() { HostToken = request }).Status);
        return _lastToken;
    }

    /// <summary>The host with key N has the address 10.0.0.N.</summary>
    private static ControlRequest Join(string host, byte key, int address = 0) => new()
    {
        HostJoin = new HostJoinRequest
        {
            Host = host,
            PublicKey = Key(key),
            MonAddress = $"10.0.0.{(address > 0 ? address : key)}:7300",
            Settings = new HostSettingsRecord { Network = "10.0.0.0/24", MetricsToken = $"0123456789abcdef-{host}" },
        },
    };

    private static ControlRequest MonAdd(int address) => new()
    {
        MonAdd = new()
        {
            StoreUuid = UuidBytes.ToBytes(Guid.NewGuid()),
            Address = $"10.0.0.{address}:7300",
            Level = Levels.Own,
        },
    };

    private static ControlRequest Out(params uint[] ids) => new() { OsdMark = new OsdMarkRequest { Ids = { ids } } };

    [Fact]
    public void A_token_works_once_and_its_host_may_repeat_the_request()
    {
        byte token = Token();
        ControlReply first = Ask(token, Join("a", 2));
        Assert.Equal("10.0.0.2:7300", first.HostJoinResult.MonAddress);
        Assert.Equal(StatusPermission, Ask(token, Join("b", 3)).Status);
        Assert.Equal(StatusPermission, Ask(token, Join("a", 2)).Status);
        ulong revision = _mon.Store.Revision;
        Assert.Equal(first.HostJoinResult, Ask(2, Join("a", 2, address: 5)).HostJoinResult);
        Assert.Equal(StatusPermission, Ask(2, Join("b", 3)).Status);
        Assert.Equal(StatusExists, Ask(2, Join("a", 3)).Status);
        Assert.Equal(revision, _mon.Store.Revision);
        Assert.Equal(first.HostJoinResult.Settings, Ask(Token(), Join("b", 3)).HostJoinResult.Settings);
    }

    [Fact]
    public void A_token_ends_after_an_hour()
    {
        (byte early, byte late) = (Token(), Token());
        _mon.WallMillis += HostClients.TokenMillis - 1;
        Assert.Equal(StatusOk, Ask(early, Join("a", 2)).Status);
        _mon.WallMillis++;
        Assert.Equal(StatusPermission, Ask(late, Join("b", 3)).Status);
        _mon.Apply(_mon.Commands.ExpireAsync(_mon.WallMillis).TakeResult()!);
        Assert.Equal(2, _mon.Map.Clients.Count);
    }

    [Fact]
    public void A_token_gives_no_other_right()
    {
        byte token = Token();
        foreach (FieldDescriptor field in ControlRequest.Descriptor.Oneofs[0].Fields)
        {
            ControlRequest request = new();
            field.Accessor.SetValue(request, (IMessage)Activator.CreateInstance(field.MessageType.ClrType)!);
            // An empty change of flags only asks for the revision.
            if (request.HostJoin is not null || request.ClusterFlags is not null) { continue; }
            Assert.True(Ask(token, request).Status is StatusPermission, field.Name);
        }
        Assert.Equal(StatusPermission, Ask(token, new() { ClusterFlags = new() { Set = 1 } }).Status);
    }

    [Fact]
    public void A_refusal_does_not_use_the_token_up()
    {
        Assert.Equal(StatusOk, Ask(Token(), Join("a", 2)).Status);
        byte token = Token();
        Assert.Equal(StatusExists, Ask(token, Join("a", 3)).Status);
        Assert.Equal(StatusExists, Ask(token, Join("h0", 3)).Status); // it would own the OSD of h0
        Assert.Equal(StatusExists, Ask(token, Join("b", 2)).Status);
        Assert.Equal(StatusExists, Ask(token, Join("b", token)).Status);
        Assert.Equal(StatusInvalid, Ask(token, Join("b/c", 3)).Status);
        Assert.Equal(StatusInvalid, Ask(token, Join(new string('b', 60), 3)).Status);
        Assert.Equal(StatusInvalid, Ask(token, new() { HostJoin = new() { Host = "b", PublicKey = Key(3) } }).Status);
        Assert.Equal(StatusOk, Ask(token, Join("b", 3)).Status);
    }

    [Fact]
    public void A_host_changes_its_own_OSDs_and_no_others()
    {
        Assert.Equal(StatusOk, Ask(Token(), Join("a", 2)).Status);
        Assert.Equal(StatusPermission, Ask(2, new() { OsdNew = MonFixture.NewOsd(3, "h0") }).Status);
        Assert.Equal(StatusOk, Ask(2, new() { OsdNew = MonFixture.NewOsd(3, "a") }).Status);
        Assert.Equal(StatusOk, Ask(Admin, new() { OsdNew = MonFixture.NewOsd(4, "b") }).Status);
        Assert.Equal(StatusPermission, Ask(2, new() { OsdNew = MonFixture.NewOsd(4, "a") }).Status);
        Assert.Equal(3u, Ask(2, new() { OsdNew = MonFixture.NewOsd(3, "a") }).OsdNewResult.Id);
        Assert.Equal(StatusPermission, Ask(2, Out(3, 0)).Status);
        Assert.Equal(StatusOk, Ask(2, Out(3)).Status);
        Assert.Equal(StatusPermission, Ask(2, new() { OsdMark = new() { ClearRestored = { 3u, 0u } } }).Status);
        Assert.Equal(StatusOk, Ask(2, new() { OsdMark = new() { ClearRestored = { 3u } } }).Status);
        Assert.Equal(StatusPermission, Ask(2, new() { OsdRemove = new() { Id = 0 } }).Status);
        Assert.Equal(StatusPermission, Ask(2, new() { OsdRemove = new() { Id = 3, Force = true } }).Status);
        Assert.Equal(StatusOk, Ask(2, new() { OsdRemove = new() { Id = 3 } }).Status);
        Assert.Equal(StatusOk, Ask(2, new() { Status = new() }).Status);
        Assert.Equal(StatusPermission, Ask(2, new() { HostToken = new() { PublicKey = Key(50) } }).Status);
        Assert.Equal(StatusPermission, Ask(2, new() { PoolRemove = new() { Name = "vol" } }).Status);
        Assert.Equal(StatusPermission, Ask(2, new() { GatewayForget = new() { Name = "h0" } }).Status);
        Assert.Equal(StatusPermission, Ask(2, new() { AuthRemove = new() { Name = "admin" } }).Status);
        Assert.Equal(StatusOk, Ask(2, new() { AuthRemove = new() { Name = "host.a" } }).Status);
        Assert.Equal(StatusPermission, Ask(2, new() { Status = new() }).Status);
    }

    /// <summary>A new field of these requests is open to every host, unless <see cref="HostAccess"/> checks
    /// it.</summary>
    [Theory]
    [InlineData("osd_mark", "ids in clear_restored")]
    [InlineData("osd_new", "device_uuid host rack weight size_bytes shards cluster_uuid check_only machine public_key "
        + "device_class")]
    [InlineData("osd_remove", "id force allow_data_loss running")]
    [InlineData("mon_add", "store_uuid address cluster_uuid check_only public_key features level")]
    [InlineData("mon_remove", "id force")]
    [InlineData("gateway_forget", "name")]
    [InlineData("auth_remove", "name")]
    public void The_requests_of_a_host_have_only_fields_that_its_rights_know(string request, string fields) =>
        Assert.Equal(fields.Split(' '), ControlRequest.Descriptor.FindFieldByName(request).MessageType.Fields
            .InFieldNumberOrder().Select(field => field.Name));

    [Fact]
    public void Hosts_add_monitors_up_to_three_and_only_at_their_own_address()
    {
        // A host that names the address of a monitor could remove that one.
        Assert.Equal("", Ask(Token(), Join("x", 6, address: 9)).HostJoinResult.MonAddress);
        foreach (byte key in (byte[])[2, 3, 4]) { Assert.Equal(StatusOk, Ask(Token(), Join($"n{key}", key)).Status); }
        Assert.Equal("", Ask(Token(), Join("y", 7, address: 2)).HostJoinResult.MonAddress);
        Assert.Equal(StatusPermission, Ask(2, MonAdd(3)).Status);
        uint second = Ask(2, MonAdd(2)).MonAddResult.Id;
        Assert.Equal(StatusOk, Ask(3, MonAdd(3)).Status);
        Assert.Equal(StatusPermission, Ask(4, MonAdd(4)).Status);
        Assert.Equal("", Ask(Token(), Join("late", 5)).HostJoinResult.MonAddress);

        Assert.Equal(StatusPermission, Ask(3, new() { MonRemove = new() { Id = second } }).Status);
        Assert.Equal(StatusPermission, Ask(2, new() { MonRemove = new() { Id = second, Force = true } }).Status);
        Assert.Equal(StatusOk, Ask(2, new() { MonRemove = new() { Id = second } }).Status);
        Assert.Equal("", Ask(5, Join("late", 5)).HostJoinResult.MonAddress);
        Assert.Equal(StatusPermission, Ask(5, MonAdd(5)).Status);
        Assert.Equal("10.0.0.5:7300", Ask(Token(), Join("late", 5)).HostJoinResult.MonAddress);
        Assert.Equal(StatusOk, Ask(5, MonAdd(5)).Status);
    }

    /// <summary>Lets the monitors that are joining vote, and those that are leaving go.</summary>
    private void SettleMonitors()
    {
        MonChanges changes = new(_mon.Store);
        MonList.Put(changes, _mon.Map.Cluster!, [.. _mon.Map.Cluster!.Mons
            .Where(mon => mon.State is not MonRecordState.MonLeaving)
            .Select(mon => mon with { State = MonRecordState.MonMember })]);
        _mon.Apply(changes);
        if (_mon.Commands.ExpireAsync(_mon.WallMillis).TakeResult() is { } ended) { _mon.Apply(ended); }
    }

    private void RemoveMonitor(uint id)
    {
        Assert.Equal(StatusOk, Ask(Admin, new() { MonRemove = new() { Id = id, Force = true } }).Status);
        SettleMonitors();
    }

    [Fact]
    public void The_right_to_a_monitor_ends_when_it_has_joined_or_three_others_have()
    {
        foreach (byte key in (byte[])[2, 3, 4]) { Assert.Equal(StatusOk, Ask(Token(), Join($"n{key}", key)).Status); }
        uint second = Ask(2, MonAdd(2)).MonAddResult.Id;
        SettleMonitors();
        Assert.Equal(StatusOk, Ask(3, MonAdd(3)).Status);
        SettleMonitors();
        RemoveMonitor(second);
        Assert.True(Ask(2, Join("n2", 2)).HostJoinResult.NoNewMonitor);
        Assert.Equal(StatusPermission, Ask(2, MonAdd(2)).Status);
        Assert.Equal(StatusPermission, Ask(4, MonAdd(4)).Status);
        Assert.False(Ask(Token(), Join("n2", 2)).HostJoinResult.NoNewMonitor);
        Assert.Equal(StatusOk, Ask(2, MonAdd(2)).Status);
    }

    [Fact]
    public void Only_a_token_for_its_host_replaces_a_monitor_whose_store_is_lost()
    {
        foreach (byte key in (byte[])[2, 3]) { Assert.Equal(StatusOk, Ask(Token(), Join($"n{key}", key)).Status); }
        ControlRequest add = MonAdd(2), withStore = Join("n2", 2);
        withStore.HostJoin.MonStore = add.MonAdd.StoreUuid;
        uint second = Ask(2, add).MonAddResult.Id;
        Assert.Equal(StatusOk, Ask(3, MonAdd(3)).Status);
        SettleMonitors();
        Assert.True(Ask(Token(), Join("n2", 2)).HostJoinResult.NoNewMonitor);
        Assert.True(Ask(Token("n2"), withStore).HostJoinResult.NoNewMonitor);
        Assert.False(Ask(Token("n2"), Join("n2", 2)).HostJoinResult.NoNewMonitor);
        SettleMonitors();
        RemoveMonitor(second);
        Assert.Equal(StatusOk, Ask(2, MonAdd(2)).Status);
    }

    [Fact]
    public void The_right_of_a_host_alone_is_enough_for_a_restart()
    {
        Assert.Equal(StatusOk, Ask(Token(), Join("a", 2)).Status);
        AuthRightsRequest narrow = new() { Name = "host.a", May = (ulong)AuthRight.Host };
        Assert.Equal(StatusOk, Ask(Admin, new() { AuthRights = narrow }).Status);
        TurnRequest turn = new() { Holder = UuidBytes.ToBytes(Guid.NewGuid()), Host = "a" };
        Assert.All((ControlRequest[])[new() { Turn = turn }, new() { OkToStop = new() { Osds = { 0u } } },
            new() { Health = new() }, new() { Status = new() }],
            request => Assert.NotEqual(StatusPermission, Ask(2, request).Status));
        ControlReply refused = Ask(2, new() { PoolRemove = new() { Name = "vol" } });
        Assert.Contains("fastblock auth recover", refused.Text, StringComparison.Ordinal);
        Assert.Equal(StatusPermission, Ask(2, new() { ImageCreate = new() { Pool = "vol", Name = "x" } }).Status);
    }

    [Fact]
    public void New_hosts_get_the_token_for_metrics_that_the_administrator_has_now()
    {
        Assert.Equal(StatusOk, Ask(Token(), Join("a", 2)).Status);
        HostTokenRequest token = new() { PublicKey = Key(50), MetricsToken = "another-token-for-metrics" };
        Assert.Equal(StatusOk, Ask(Admin, new() { HostToken = token }).Status);
        Assert.Equal(token.MetricsToken, Ask(50, Join("b", 3)).HostJoinResult.Settings.MetricsToken);
    }

    /// <summary>It has greeted a new monitor, which 'mon recover' has told about the keys only since.</summary>
    [Fact]
    public void An_osd_that_came_before_its_key_was_known_is_not_refused_for_good()
    {
        _mon.Caller = new Caller(PeerRole.Osd, 0, "", default, MonFixture.Device(0), false);
        Assert.Equal(StatusAgain, _mon.Do(new() { OsdBoot = MonFixture.BootOf(0) }).Status);
    }

    /// <summary>A restored monitor has not joined.</summary>
    [Fact]
    public void A_monitor_is_listed_under_the_host_that_has_its_address()
    {
        Assert.Equal(StatusOk, Ask(Token(), Join("a", 2)).Status);
        Assert.Equal(StatusOk, Ask(Admin, Join("h1", 3)).Status);
        NetAddress beside = new(_mon.Map.Osds[1].PublicAddress!.Address, 7301);
        List<MonStatus> mons = [new() { Address = "10.0.0.2:7300" }, new() { Id = 1, Address = beside.ToString() }];
        _mon.Facts.Mons = mons;
        ServerList.NameHosts(_mon.Facts);
        Assert.Equal(["a", "h1"], mons.Select(mon => mon.Host));
    }

    [Fact]
    public void A_token_can_deny_its_host_a_monitor()
    {
        Assert.Equal("", Ask(Token(noMonitor: true), Join("a", 2)).HostJoinResult.MonAddress);
        Assert.Equal("", Ask(2, Join("a", 2)).HostJoinResult.MonAddress);
        Assert.Equal(StatusPermission, Ask(2, MonAdd(2)).Status);
        Assert.Equal("10.0.0.3:7300", Ask(Token(), Join("b", 3)).HostJoinResult.MonAddress);
        Assert.Equal("", Ask(Token("b", noMonitor: true), Join("b", 4, address: 3)).HostJoinResult.MonAddress);
        Assert.Equal(StatusPermission, Ask(4, MonAdd(3)).Status);
    }

    [Fact]
    public void A_token_for_one_host_replaces_the_key_of_that_host_alone()
    {
        Assert.Equal(StatusOk, Ask(Token(), Join("a", 2)).Status);
        Assert.Equal(StatusNotFound,
            Ask(Admin, new() { HostToken = new() { PublicKey = Key(50), Replaces = "b" } }).Status);
        byte token = Token(replaces: "a");
        Assert.Equal(StatusWrongState, Ask(token, Join("h0", 3)).Status);
        Assert.Equal("10.0.0.2:7300", Ask(token, Join("a", 3, address: 2)).HostJoinResult.MonAddress);
        Assert.Equal(StatusPermission, Ask(2, new() { Status = new() }).Status);
        Assert.Equal(StatusOk, Ask(Token(replaces: "h0"), Join("h0", 4)).Status);
        Assert.Equal(StatusOk, Ask(4, Out(0)).Status);
    }

    [Fact]
    public void Only_a_caller_that_can_get_all_secrets_gets_a_key_for_a_worker()
    {
        Assert.False(OfferWorker(Token(noMonitor: true), "a", 2, 52));
        Assert.False(OfferWorker(2, "a", 2, 52));
        Assert.True(OfferWorker(Token(), "b", 3, 53));
        Assert.True(OfferWorker(3, "b", 3, 53)); // a repeated join
        Assert.False(OfferWorker(3, "b", 3, 63)); // a front end has this key, too
        Assert.False(OfferWorker(Token(), "same", 6, 6));
        Assert.Equal(StatusOk, Ask(3, MonAdd(3)).Status);
        Assert.Equal(StatusOk, Ask(6, MonAdd(6)).Status);
        Assert.False(OfferWorker(Token(), "c", 4, 54));
        Assert.Equal(["worker.b"], Workers());
        Assert.True(OfferWorker(Admin, "c", 4, 54));
    }

    [Fact]
    public void The_key_of_a_worker_ends_with_that_of_its_host()
    {
        Assert.All((byte[])[2, 3, 4], key => Assert.True(OfferWorker(Admin, $"n{key}", key, (byte)(50 + key))));
        Assert.Equal(StatusPermission, Ask(2, new() { AuthRemove = new() { Name = "worker.n3" } }).Status);
        Assert.Equal(StatusOk, Ask(2, new() { AuthRemove = new() { Name = "worker.n2" } }).Status);
        Assert.Equal(StatusOk, Ask(Admin, new() { AuthRemove = new() { Name = "host.n3" } }).Status);
        Assert.Equal(["worker.n4"], Workers());
        Assert.False(OfferWorker(Token("n4", noMonitor: true), "n4", 5, 55));
        Assert.Empty(Workers());
    }

    private bool OfferWorker(byte caller, string host, byte hostKey, byte workerKey)
    {
        ControlRequest request = Join(host, hostKey);
        request.HostJoin.WorkerKey = Key(workerKey);
        return Ask(caller, request).HostJoinResult.HasWorkerKey;
    }

    private IEnumerable<string> Workers() =>
        _mon.Map.Clients.All.Where(client => client.May == (ulong)AuthRight.Work).Select(client => client.Name);
}
