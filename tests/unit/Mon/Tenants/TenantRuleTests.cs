using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Limits;
using Fastblock.Roles.Mon;
using Fastblock.Roles.Mon.Events;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Osd.Pg.Shares;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;
using static Fastblock.Tests.Unit.Mon.Tenants.TenantWorld;

namespace Fastblock.Tests.Unit.Mon.Tenants;

/// <summary>Goal: who is a tenant, what it cannot lift, and how it is removed.</summary>
public sealed class TenantRuleTests
{
    private readonly TenantWorld _world = new();

    private ulong Spare => _world.Image("alice/spare").Id.Value;

    [Fact]
    public void Tiny_images_end_at_the_part_of_the_osds_logs_and_the_others_still_open()
    {
        for (int i = 4; i < ImagesOfTenant; i++) { _ = Ok(Create("alice", $"i{i}")); }
        Refused(Create("alice", "last"), StatusWrongState, "may have 48 images, which is what the OSDs' logs");
        Assert.Equal(ErrorCode.QuotaExceeded, _world.Mon.CreateImage("last", pool: "alice").Code);
        _ = Ok(Create("bob", "last"));
        _world.Mon.Facts.MeasureStore = () => (0, Units.MiB);
        Refused(_world.Ask("alice", new() { LabelChange = new() { Image = Spare, Set = { ["a"] = "b" } } }),
            StatusWrongState, "bytes of records");
        _ = Ok(_world.Mon.Acquire(_world.Image("alice/i4").Id.Value, _world.Mon.Client));
        (_, _) = (Ok(Trash(TrashChange.Move)), Ok(Trash(TrashChange.Remove)));
    }

    [Fact]
    public void Other_pools_leave_the_tenants_their_parts()
    {
        Refused(_world.SetPart("bob", 900), StatusWrongState, "leaves 89.5%");
        _ = Ok(_world.SetPart("bob", 10));
        for (int i = 0; i < 9; i++)
        {
            _ = Ok(_world.Ask("bob", new() { SubsystemCreate = new() { Subsystem = $"bob.s{i}" } }));
        }
        Refused(_world.SetPart("bob", 5), StatusOk, "it has 11 subsystems of 10");
        Assert.DoesNotContain("auth rights", _world.Ask("alice", new() { PoolParts = new() { Name = "bob" } }).Text,
            StringComparison.Ordinal);
        _ = Ok(_world.SetPart("bob", 895));
        for (int i = 0; i < 204; i++) { _ = Ok(Admin(new() { SubsystemCreate = new() { Subsystem = $"s{i}" } })); }
        Refused(Admin(new() { SubsystemCreate = new() { Subsystem = "x" } }), StatusWrongState, "leave 204");
        _ = Ok(_world.Ask("bob", new() { SubsystemCreate = new() { Subsystem = "bob.x" } }));
    }

    [Fact]
    public void The_counts_do_not_depend_on_the_order_in_which_records_are_loaded()
    {
        MonStore copy = new();
        Assert.All(_world.Mon.Store.Values.Reverse(), one => Assert.True(copy.TryLoad(one.Key, one.Value)));
        Assert.Equal(new PoolUse(4, 1, 1, 1, 2, _world.Mon.Store.Ledger.Of(new(1)).Bytes), copy.Ledger.Of(new(1)));
        Assert.Equal(10, copy.Map.TenantsPerMille);
    }

    [Fact]
    public void A_pool_becomes_a_tenants_only_if_nothing_leads_out_of_it()
    {
        _ = Ok(_world.SetPart("alice", 0));
        _ = Ok(_world.AddKey("both", AuthLevel.Write, ["alice", "common"]));
        Refused(_world.SetPart("alice", 5), StatusWrongState, "both could change");
        Refused(_world.AddKey("wide", AuthLevel.Write, ["common", "bob"]), StatusWrongState, "wide could change");
        _ = Ok(Admin(new() { AuthRemove = new() { Name = "both" } }));
        _ = Ok(Admin(new() { NamespaceAdd = new() { Subsystem = "alice.db", Pool = "common", Image = "gold" } }));
        Refused(_world.SetPart("alice", 5), StatusWrongState, "subsystem alice.db has volumes");
        Refused(Admin(new() { NamespaceAdd = new() { Subsystem = "bob.db", Pool = "alice", Image = "x" } }),
            StatusWrongState, "a tenant shares none");
        Refused(_world.SetPart("common", 5), StatusWrongState, "--max-used");
        Refused(Admin(new() { PoolQuota = new() { Name = "bob", MaxUsedBytes = 0 } }), StatusWrongState, "needs");
    }

    [Fact]
    public void A_key_stays_a_tenants_after_it_has_removed_its_only_image()
    {
        _ = Ok(_world.Ask("alice-one", new() { ImageRemove = new() { Pool = "alice", Name = "spare" } }));
        Assert.Equal(new TenantPart(new PoolId(1), 5), _world.Mon.Facts.PartOf("alice-one"));
    }

    [Fact]
    public void A_tenant_lifts_no_limit()
    {
        _ = Ok(Limit("alice", LimitKind.Iops, 9000));
        LimitRecord iops = new() { Kind = LimitKind.Iops, Value = 100 };
        _ = Ok(Admin(new() { PoolLimit = new() { Pool = "alice", Set = { iops } } }));
        Assert.Equal(100, IoLimits.Of(_world.Map, _world.Image("alice/spare"))[LimitKind.Iops]);
        Refused(Limit("alice", LimitKind.Iops, 0), StatusWrongState, "the most that an image");
        _ = Ok(Limit("alice", LimitKind.Iops, 50));
        Refused(Limit("alice", LimitKind.Iops, 60), StatusPermission, "not raise");
        Refused(Limit("alice", LimitKind.BurstIops, 60), StatusPermission, "not raise");
        _ = Ok(Limit("", LimitKind.Weight, 1));
        LimitRequest unset = new() { Pool = "alice", Image = "spare", Unset = { LimitKind.Weight } };
        Refused(_world.Ask("alice", new() { ImageLimit = unset }), StatusPermission, "no administrator");

        ImageResizeRequest grow = new() { Pool = "alice", Name = "spare", SizeBytes = 2 * Units.GiB };
        Refused(_world.Ask("alice-one", new() { ImageResize = grow }), StatusPermission, "may not enlarge");
        _ = Ok(_world.Ask("alice", new() { ImageResize = grow }));
        ImageRenameRequest rename = new() { Pool = "alice", Name = "spare", NewName = "disk" };
        Refused(_world.Ask("alice-one", new() { ImageRename = rename }), StatusPermission, "rename");

        _ = Ok(Admin(new() { PoolKeep = new() { Name = "alice", GraceMs = Day } }));
        Refused(Trash(TrashChange.Move, grace: 1000), StatusPermission, "may not shorten");
        _ = Ok(Trash(TrashChange.Move));
        Refused(Trash(TrashChange.Remove, force: true), StatusPermission, "may not shorten");
    }

    [Fact]
    public void Removals_wait_only_for_the_tenants_own()
    {
        for (int i = 0; i < 6; i++) { _ = Ok(Create("alice", $"i{i}")); }
        for (int i = 0; i < 5; i++) { _ = Ok(Remove("alice", $"i{i}")); }
        Refused(Remove("alice", "i5"), StatusAgain, "5 images");
        _ = Ok(Remove("bob", "spare"));
        _world.Report();
        _ = Ok(Remove("alice", "i5"));
    }

    [Fact]
    public void A_refusal_holds_after_the_key_has_got_the_right()
    {
        _ = Ok(_world.AddKey("reader", AuthLevel.Read, ["alice"]));
        ControlRequest remove = new() { ImageRemove = new() { Pool = "alice", Name = "spare" } };
        ulong revision = _world.Mon.Store.Revision;
        Assert.Equal(StatusPermission, _world.Ask("reader", remove).Status);
        Assert.Equal(revision, _world.Mon.Store.Revision);
        SetRight("reader", AuthLevel.Manage);
        Assert.Equal(StatusPermission, _world.Repeat("reader", remove).Status);
        _ = Ok(_world.Ask("reader", remove));
    }

    [Fact]
    public void A_snapshot_that_is_being_taken_is_not_refused_when_its_key_loses_the_right()
    {
        _ = Ok(_world.AddKey("taker", AuthLevel.Manage, ["alice"]));
        ControlRequest take = Snapshots.SnapFixture.Create("late", _world.Image("alice/spare").Id.Value);
        take.ClientInstance = UuidBytes.ToBytes(_world.Mon.Client);
        Assert.Equal(StatusAgain, _world.Repeat("taker", take).Status);
        SetRight("taker", AuthLevel.Read);
        Assert.Equal(StatusAgain, _world.Repeat("taker", take).Status);
        _world.Advance();
        _ = Ok(_world.Repeat("taker", take));
    }

    [Fact]
    public void Refusals_of_one_key_expire_only_its_own_tickets()
    {
        _world.Mon.Facts.Answers.Reset(era: 1);
        AttemptTicket ticket = _world.Mon.Facts.Answers.IssueTicket();
        ControlRequest late = new() { ImageRemove = new() { Pool = "bob", Name = "late" }, Ticket = ticket };
        Refused(_world.Ask("bob", late), StatusNotFound, "bob/late");
        for (int i = 0; i < MonLimits.RecentAnswers; i++) { _ = Remove("alice", "none"); }
        _ = Ok(Create("bob", "late"));
        Refused(_world.Repeat("bob", late), StatusNotFound, "bob/late");
        Assert.Equal(StatusExpired, _world.Ask("alice", late.Clone()).Status);
        _ = Ok(_world.Ask("bob", late.Clone()));
    }

    private void SetRight(string key, AuthLevel level)
    {
        AuthGrantName grant = new() { Level = level, Pool = "alice" };
        _ = Admin(new() { AuthRights = new() { Name = key, Grants = { grant } } });
    }

    [Fact]
    public void Outcomes_and_events_of_a_tenant_are_found_in_its_own_rings()
    {
        ControlRequest create = new() { ImageCreate = new() { Pool = "bob", Name = "once", SizeBytes = 512 } };
        _ = Ok(_world.Ask("bob", create));
        for (int i = 0; i < 300; i++) { _ = Ok(Limit("alice", LimitKind.Iops, 1000 - i)); }
        MonStore store = _world.Mon.Store;
        Assert.True(store.TryGetOutcome(_world.Mon.Client, create.ClientSequence, "bob", out _));
        Assert.False(store.TryGetOutcome(_world.Mon.Client, create.ClientSequence + 172, "alice", out _));
        Assert.True(store.TryGetOutcome(_world.Mon.Client, create.ClientSequence + 173, "alice", out _));
        EventsResult events = Admin(new() { Events = new() }).EventsResult;
        Assert.Contains("bob/once", events.Events[EventStore.TenantSlots].Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_removal_ends_keys_and_schedules_but_keeps_all_data_while_some_must_stay()
    {
        ImageInfo disk = _world.Image("alice/disk");
        _ = Ok(_world.AddKey("audit", AuthLevel.Read, ["alice", "bob"]));
        _ = Ok(_world.Ask("alice", new() { SnapshotLock = new() { Image = disk.Id.Value, Name = "v1", ForMs = 1 } }));
        AncestorRecord parent = new() { Image = disk.Id.Value, Snapshot = disk.Snapshots.Taken };
        foreach (string pool in (string[])["alice", "common"])
        {
            _ = Ok(Admin(new() { ImageCreateShared = new() { Pool = pool, Name = "c", Parent = parent } }));
        }
        Refused(_world.Empty("alice"), StatusWrongState, "the clone common/c");
        _ = Ok(Admin(new() { ImageRemove = new() { Pool = "common", Name = "c" } }));
        Assert.True(_world.Map.Clients.TryGet("alice", out _));
        Refused(_world.Empty("alice"), StatusWrongState, "alice/disk@v1 is locked");
        Assert.Equal(StatusPermission, Create("alice", "more").Status);
        Assert.Equal(new PoolUse(5, 1, 1, 0, 0, 0), _world.Mon.Store.Ledger.Of(disk.Pool) with { Bytes = 0 });
        (_world.Mon.Now, _world.Mon.WallMillis) = (Units.NanosPerSecond, _world.Mon.WallMillis + 1000);
        _ = Ok(_world.Empty("alice"));
        Assert.Equal(new PoolId(2), _world.Mon.Facts.PartOf("audit").Pool);
    }

    [Fact]
    public void A_removal_waits_for_no_pg_and_keeps_the_numbers_of_volumes_guarded()
    {
        for (int i = 0; i < 40; i++) { _ = Ok(Create("alice", $"i{i}")); }
        for (int step = 0; step < 20; step++) { _ = Ok(Admin(new() { PoolEmpty = new() { Pool = 1 } })); }
        Assert.False(_world.Map.TryGetPool("alice", out _));
        _ = Ok(Admin(new() { SubsystemCreate = new() { Subsystem = "alice.db" } }));
        _ = Ok(Admin(new() { NamespaceRemove = new() { Subsystem = "bob.db", Nsid = 1 } }));
        _ = Ok(Admin(new() { SubsystemSet = new() { Subsystem = "bob.db", Pool = "common" } }));
        Assert.All((string[])["alice.db", "bob.db"], name => Assert.Equal(ErrorCode.NumberUsed, Admin(new()
        {
            NamespaceAdd = new() { Subsystem = name, Pool = "common", Image = "gold", Nsid = 1, Shared = true },
        }).Code));
    }

    [Fact]
    public void A_full_queue_of_one_tenant_delays_another_by_one_turn()
    {
        (TenantPart alice, TenantPart bob, FairQueue queue) = (new(new(1), 20), new(new(2), 20), new());
        ulong id = 0;
        while (!queue.IsFull(alice)) { Add(alice); }
        Assert.Equal((81ul, false), (id, queue.IsFull(bob)));
        foreach (TenantPart part in (TenantPart[])[bob, bob, new(default, 960)]) { Add(part); }
        Assert.Equal([84ul, 1, 82, 2, 83, 3], Enumerable.Range(0, 6).Select(_ => queue.Take().Id).ToArray());

        void Add(TenantPart part) => queue.Add(new PendingCommand(async _ => null) { Id = ++id }, part);
    }

    [Fact]
    public void The_images_of_a_tenant_have_one_share_of_an_osd()
    {
        ShareTable shares = new(_world.Map);
        ImageShare Of(string image) => shares.Find(_world.Image(image).Id)!;
        Assert.Same(Of("alice/disk"), Of("alice/spare"));
        Assert.NotSame(Of("alice/disk"), Of("bob/disk"));
        Assert.Same(Of("alice/disk"), shares.Find(_world.Image("common/gold").Id, new PoolId(1)));
        Assert.Null(shares.Find(Of("bob/disk").Image));
        _ = Ok(_world.SetPart("alice", 0));
        Assert.NotSame(Of("alice/disk"), Of("alice/spare"));
    }

    [Fact]
    public void A_part_is_read_as_a_percentage()
    {
        Assert.Equal([0u, 0, 5, 20, 25, 900],
            Array.ConvertAll(["0", "0%", ".5%", "2%", "2.5 %", "90%"], TenantOptions.ParsePart));
        Assert.All((string[])["", "%", "2", "0.4%", "91%", "1.25%", "-1%", "2,5%", $"{decimal.MaxValue}%"],
            text => Assert.Throws<OperatorException>(() => TenantOptions.ParsePart(text)));
    }

    private ControlReply Admin(ControlRequest request) => _world.Ask("", request);

    private ControlReply Create(string tenant, string name) =>
        _world.Ask(tenant, new() { ImageCreate = new() { Pool = tenant, Name = name, SizeBytes = 4096 } });

    private ControlReply Remove(string tenant, string name) =>
        _world.Ask(tenant, new() { ImageRemove = new() { Pool = tenant, Name = name } });

    private ControlReply Trash(TrashChange change, long grace = 0, bool force = false) =>
        _world.Ask("alice", new() { Trash = new() { Image = Spare, Change = change, GraceMs = grace, Force = force } });

    private ControlReply Limit(string key, LimitKind kind, long value) => _world.Ask(key, new()
    {
        ImageLimit = new()
        {
            Pool = "alice",
            Image = "spare",
            Set = { new LimitRecord { Kind = kind, Value = value } },
        },
    });
}
