using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Access;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Mon.Access;
using Fastblock.Tests.Unit.Mon.Backups;
using Google.Protobuf.Reflection;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;
using static Fastblock.Tests.Unit.Mon.Tenants.TenantWorld;

namespace Fastblock.Tests.Unit.Mon.Tenants;

/// <summary>Goal: whatever a tenant asks, it neither changes nor learns anything of its neighbour, fills no common
/// table, and leaves nothing behind. The requests come from the protocol's descriptor, so a new one is tried,
/// too.</summary>
public sealed class TenantTests
{
    /// <summary>Part of both tenants: 1.2 %.</summary>
    private const uint PerMille = 12;

    private static readonly string[] Keys =
        ["alice", "alice-one", "alice", "alice-write", "alice", "alice-backup", "alice", "alice-read"];

    private static readonly ControlRequest[] Forms = [.. AccessCases.All().Select(one => one.Request)];

    private readonly TenantWorld _model = new TenantWorld(perMille: PerMille).WithBackups();

    private static IEnumerable<FieldDescriptor> Kinds => ControlRequest.Descriptor.Oneofs.Single().Fields;

    [Fact]
    public void Every_request_stays_within_the_tenant() =>
        Assert.All(Kinds.Where(IsForTenants).Select(kind => kind.Name), name => Check(name, SabotageKind.None));

    [Fact]
    public void Requests_that_are_not_for_tenants_change_and_tell_nothing()
    {
        (TenantWorld world, TenantWorld without) = (NewWorld("bob"), NewWorld("zed"));
        ulong before = world.Mon.Store.Revision;
        foreach (FieldDescriptor kind in Kinds.Where(kind => !IsForTenants(kind)))
        {
            for (uint seed = 0; seed < 40; seed++) { _ = Compare(world, without, kind, seed); }
        }
        Assert.Equal(before, world.Mon.Store.Revision);
    }

    [Theory]
    [InlineData(nameof(SabotageKind.SubsystemOwnerIgnored), "subsystem_host")]
    [InlineData(nameof(SabotageKind.TenantChangesForeign), "image_detach")]
    [InlineData(nameof(SabotageKind.TenantNamesFree), "subsystem_create")]
    [InlineData(nameof(SabotageKind.TenantSeesReaders), "session_list")]
    [InlineData(nameof(SabotageKind.TenantLiftsLimits), "image_limit")]
    [InlineData(nameof(SabotageKind.TenantPartIgnored), "image_create")]
    [InlineData(nameof(SabotageKind.TenantPartIgnored), "snapshot_create")]
    [InlineData(nameof(SabotageKind.TenantPartIgnored), "group_change")]
    [InlineData(nameof(SabotageKind.TenantPartIgnored), "schedule_change")]
    [InlineData(nameof(SabotageKind.TenantPartIgnored), "subsystem_create")]
    [InlineData(nameof(SabotageKind.TenantPartIgnored), "image_renew")]
    public void A_check_that_is_switched_off_is_noticed(string defect, string request) =>
        Assert.ThrowsAny<Xunit.Sdk.XunitException>(() => Check(request, Enum.Parse<SabotageKind>(defect)));

    [Fact]
    public void Requests_in_any_order_stay_within_the_tenant()
    {
        FieldDescriptor[] kinds = [.. Kinds.Where(IsForTenants)];
        for (ulong round = 0; round < 4; round++)
        {
            (TenantWorld world, TenantWorld without, Prng prng) = (NewWorld("bob"), NewWorld("zed"), new(round));
            string[] before = Foreign(world);
            for (uint i = 0; i < 1500; i++)
            {
                _ = Compare(world, without, kinds[prng.Below(kinds.Length)], (uint)prng.Below(1 << 30));
            }
            Assert.Equal(before, Foreign(world));
            CheckBounds(world);
            CheckRemoval(world);
        }
    }

    /// <summary>True if some form of a request needs no more than rights to images and pools.</summary>
    private bool IsForTenants(FieldDescriptor kind)
    {
        if (kind.Name is "turn" or "gateway_announce" or "cluster_flags") { return false; }
        if (RequestRules.Of((ControlRequest.CommandOneofCase)kind.FieldNumber).By is not AnsweredBy.Leader)
        {
            return false;
        }
        Demands demands = new(_model.Mon.Facts);
        return Forms.Where(kind.Accessor.HasValue).Any(request =>
            demands.Of(request, NoKeyNeeded.Instance) is not (AdminDemand or ClusterDemand or NodeDemand));
    }

    private static TenantWorld NewWorld(string other)
    {
        TenantWorld world = new TenantWorld(other, PerMille).WithBackups();
        LimitRecord iops = new() { Kind = LimitKind.Iops, Value = 1 };
        _ = Ok(world.Ask("", new() { ImageLimit = new() { Pool = "alice", Image = "spare", Set = { iops } } }));
        return world;
    }

    private void Check(string name, SabotageKind defect)
    {
        FieldDescriptor kind = Kinds.Single(one => one.Name == name);
        (TenantWorld world, TenantWorld without, TenantWorld flooded) =
            (NewWorld("bob"), NewWorld("zed"), NewWorld("bob"));
        string[] before = Foreign(world);
        Sabotage.Use(defect);
        try
        {
            List<uint> done = [];
            for (uint seed = 0; seed < (done.Count < 16 ? 6000 : 600); seed++)
            {
                if (Compare(world, without, kind, seed).Status is StatusOk) { done.Add(seed); }
            }
            Assert.Equal(before, Foreign(world));
            CheckBounds(world);
            Assert.True(done.Count > 0, $"no {kind.Name} has succeeded: teach RequestMaker its fields");
            Flood(flooded, kind, done);
            CheckRemoval(flooded);
        }
        finally { Sabotage.Use(SabotageKind.None); }
    }

    /// <summary>In the second world, bob's things have other names, but the same ids.</summary>
    private ControlReply Compare(TenantWorld world, TenantWorld without, FieldDescriptor kind, uint seed)
    {
        ControlRequest request = new RequestMaker(_model, "alice", "bob", seed, 1000 + seed).Make(kind);
        string key = Keys[seed % Keys.Length];
        (ControlReply reply, ControlReply twin) = (world.Ask(key, request.Clone()), without.Ask(key, request.Clone()));
        if (!reply.Equals(twin)) { Assert.Fail($"{key} learns of bob by {request}: {reply}, not {twin}"); }
        if (request.ImageLimit is not null && world.Map.TryGetImage(_model.Image("alice/spare").Id, out ImageInfo? it))
        {
            Assert.Equal(1, it.Limits[LimitKind.Iops]);
        }
        return reply;
    }

    /// <summary>Repeats requests that have succeeded with fresh values. Bob then gets what he would have got.</summary>
    private void Flood(TenantWorld world, FieldDescriptor kind, List<uint> seeds)
    {
        string[] before = Foreign(world);
        uint fresh = 100_000;
        int inMemory = kind.Name.EndsWith("_renew", StringComparison.Ordinal) ? 1600 : 100; // twice its tables there
        foreach (uint seed in seeds.TakeWhile(_ => fresh < 100_000 + (20 * inMemory)))
        {
            for (int i = 0; i < int.Max(700, inMemory); i++)
            {
                ulong revision = world.Mon.Store.Revision;
                RequestMaker maker = new(_model, "alice", "bob", seed, fresh++);
                ControlReply reply = world.Ask(Keys[seed % Keys.Length], maker.Make(kind));
                if (reply.Status is not StatusOk || maker.Fresh == 0) { break; }
                if (world.Mon.Store.Revision == revision && i > inMemory) { break; }
            }
        }
        Assert.Equal(before, Foreign(world));
        CheckBounds(world);
        ControlRequest same = new RequestMaker(_model, "bob", "missing", seeds[0], fresh).Make(kind);
        Assert.Equal(NewWorld("bob").Ask("bob", same.Clone()).Status, world.Ask("bob", same).Status);
    }

    /// <summary>Lists the records that are not alice's, apart from counters. Bob's outcomes, events and numbers of
    /// volumes are among them.</summary>
    private static string[] Foreign(TenantWorld world) => [.. world.Mon.Store.Values
        .Where(one => !IsOfAlice(world, one.Key) && one.Key is not ("seq/image" or "seq/event" or MapKeys.Uptime))
        .Select(one => $"{one.Key} {one.Value.Revision}")];

    /// <summary>Judges without <see cref="RecordOwner"/>, which is under test.</summary>
    private static bool IsOfAlice(TenantWorld world, string key)
    {
        if (MapKeys.TryParseGroup(key, out ulong id)) { return world.Map.Snapshots.Groups[id].Pool == 1; }
        if (MapKeys.TryParseSchedule(key, out id)) { return world.Map.Snapshots.Schedules[id].Pool == 1; }
        BackupTable backups = world.Mon.Store.Backups;
        if (key.Contains("/repo/", StringComparison.Ordinal)) { return false; }
        if (BackupKeys.TryParse(key, BackupKeys.Plans, out id)) { return backups.Plans[id].Pool == 1; }
        if (BackupKeys.TryParse(key, BackupKeys.AllSeries, out id))
        {
            return IsOfAlice(world, MapKeys.Image(new ImageId(backups.Series[id].Image)));
        }
        string? image = key[0] == 'r' ? null : Array.Find(key.Split('/'), part => part is ['0', ..] and { Length: 16 });
        return image is not null
            ? !world.Map.TryGetImage(new(Convert.ToUInt64(image, 16)), out ImageInfo? info) || info.Pool.Value == 1
            : ((string[])["pool/00000001", "pg/00000001", ":alice.", "auth/alice"])
                .Any(part => key.Contains(part, StringComparison.Ordinal));
    }

    /// <summary>The figures are 1.2 % of each limit, and bob's one entry.</summary>
    private static void CheckBounds(TenantWorld world)
    {
        List<KeyValuePair<string, StoreValue>> own =
            [.. world.Mon.Store.Values.Where(one => IsOfAlice(world, one.Key))];
        foreach ((string prefix, int most) in ((string, int)[])[(MapKeys.Images, 115), (MapKeys.Groups, 120),
            (MapKeys.Schedules, 12), (MapKeys.Subsystems, 24), ("req/", 128), ("event/", 256), ("nsid/", 2 * 64)])
        {
            Assert.InRange(own.Count(one => one.Key.StartsWith(prefix, StringComparison.Ordinal)), 0, most);
        }
        Assert.InRange(Bytes(MapKeys.Images, MapKeys.Snapshots, MapKeys.Groups, "user/", "key/"), 0, 50_331);
        Assert.InRange(Bytes(""), 0, 256 * Units.KiB);
        Assert.InRange(world.Mon.Facts.ImageUsers.Readers(world.Mon.Now).Count(), 0, 786 + 1);
        Assert.InRange(world.Mon.Facts.Servers.Clients(world.Mon.Now).Count, 0, 49 + 1);
        Assert.InRange(world.Mon.Upkeep.Rounds.Images, 0, 49);
        Assert.InRange(world.Map.Freeing.Count, 0, 12);

        long Bytes(params string[] prefixes) => own
            .Where(one => prefixes.Any(prefix => one.Key.StartsWith(prefix, StringComparison.Ordinal)))
            .Sum(one => one.Key.Length + one.Value.Bytes.Length);
    }

    private static void CheckRemoval(TenantWorld world)
    {
        MonFixture mon = world.Mon;
        (mon.Now, mon.WallMillis) = (mon.Now + (2 * Day * Units.NanosPerMilli), mon.WallMillis + (2 * Day));
        _ = Ok(world.Empty("alice"));
        SeriesFixture.Tend(mon);
        Assert.DoesNotContain(mon.Store.Values.Select(one => one.Key), key => IsOfAlice(world, key));
        Assert.Equal(default, mon.Store.Ledger.Of(new PoolId(1)));
        Assert.Equal(default, mon.Store.Ledger.Of(default));
    }
}
