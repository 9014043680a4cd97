using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Events;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Mon.Backups;
using Fastblock.Tests.Unit.Mon.Snapshots;
using Google.Protobuf;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Tenants;

/// <summary>A monitor's decisions with two pools of tenants, and the pool "common" with a template. Each tenant has
/// some of everything, named after it.</summary>
internal sealed class TenantWorld
{
    public const string Secret = "DHHC-1:00:AAcOFRwjKjE4P0ZNVFtiaXB3foWMk5qhqK+2vcTL0tk/PUPo:";
    public const long Day = 86_400_000;

    /// <summary>Images whose sessions fit the smallest part of the OSDs' logs.</summary>
    public const int ImagesOfTenant = 48;

    private const long ShardLogBytes = 8 * Units.MiB;

    /// <param name="other">The name of alice's neighbour.</param>
    /// <param name="perMille">The part of each; 0 = they are no tenants.</param>
    public TenantWorld(string other = "bob", uint perMille = 5)
    {
        Mon = new MonFixture().WithOsds(3);
        (Mon.Events, Mon.WallMillis) = (new EventLog(Mon.Store), 20_000 * Day);
        Mon.Facts.MeasureStore = () => (0, 16 * Units.MiB);
        MonChanges changes = new(Mon.Store);
        changes.Put(MapKeys.Cluster, (Map.Cluster! with { Auth = AuthMode.AuthOptional }).ToBytes());
        Mon.Apply(changes);
        _ = Mon.WithPool("alice", 2).WithPool(other, 2).WithPool("common", 2);
        Report();
        _ = Ok(Mon.CreateImage("gold", pool: "common"));
        _ = Ok(Ask("", SnapFixture.Create("v1", Image("common/gold").Id.Value)));
        foreach (string tenant in (string[])["alice", other]) { Settle(tenant, perMille); }
    }

    public MonFixture Mon { get; }

    public ClusterMap Map => Mon.Map;

    public static ByteString ProcessOf(PoolId pool) => UuidBytes.ToBytes(MonFixture.Device(100 + pool.Value));

    public static string HostOf(string name) => $"nqn.2026-01.org.example:{name}";

    public static ControlReply Ok(ControlReply reply)
    {
        Assert.True(reply.Status is StatusOk, $"{reply.Status}: {reply.Text}");
        return reply;
    }

    public static void Refused(ControlReply reply, ControlStatus status, string text)
    {
        Assert.Contains(text, reply.Text, StringComparison.Ordinal);
        Assert.Equal(status, reply.Status);
    }

    public ImageInfo Image(string name) => Map.Images.Last(image => Map.FullName(image.Id) == name);

    public PoolInfo Pool(string name) => Map.Pools.Single(pool => pool.Name == name);

    /// <summary>Sends one attempt of a command under the identity that it has.</summary>
    public ControlReply Repeat(string key, ControlRequest request)
    {
        Caller admin = Mon.Caller;
        Mon.Caller = admin with { Name = key, Key = new(KeyOf(key).Span), IsProved = true };
        ControlReply reply = Mon.Repeat(request);
        Mon.Caller = admin;
        return reply;
    }

    /// <summary>Asks with a key, or with "" as an administrator. Snapshots without gates are taken at once.</summary>
    public ControlReply Ask(string key, ControlRequest request)
    {
        Caller admin = Mon.Caller;
        if (key != "") { Mon.Caller = admin with { Name = key, Key = new(KeyOf(key).Span), IsProved = true }; }
        ControlReply reply = Mon.Do(request);
        if ((request.SnapshotCreate ?? request.SeriesSnapshot) is not null && reply.Status is StatusAgain)
        {
            Advance();
            reply = Mon.Repeat(request);
        }
        Mon.Caller = admin;
        return reply;
    }

    /// <summary>Gives each pool a plan for the repository "vault".</summary>
    public TenantWorld WithBackups()
    {
        Caller plain = Mon.Caller;
        Mon.Caller = plain with { IsProved = true };
        _ = Ok(Mon.Do(SeriesFixture.NewRepo("vault")));
        Mon.Caller = plain;
        PlanRecord plan = new() { Repo = Mon.Store.Revision, Rules = SeriesFixture.Rules() };
        foreach (PoolInfo pool in Map.Pools)
        {
            _ = Ok(Mon.Do(new() { PlanChange = new() { Plan = new(plan) { Pool = pool.Id.Value } } }));
        }
        SeriesFixture.Tend(Mon);
        return this;
    }

    public void Advance()
    {
        while (Mon.Upkeep.Rounds.AdvanceAsync(new(Mon.Now, Mon.WallMillis)).TakeResult() is { } changes)
        {
            Mon.Events!.Note(changes, null, null, default, Mon.Now, Mon.WallMillis);
            Mon.Apply(changes);
        }
    }

    /// <summary>Makes a key that may also read the pool "common".</summary>
    public ControlReply AddKey(string name, AuthLevel level, string[] targets, bool backup = false)
    {
        AuthAddRequest add = new() { Name = name, PublicKey = KeyOf(name) };
        add.Grants.Add(new AuthGrantName { Level = AuthLevel.Read, Pool = "common" });
        add.Grants.AddRange(targets.Select(one => $"{one}/".Split('/'))
            .Select(parts => new AuthGrantName { Level = level, Pool = parts[0], Image = parts[1], Backup = backup }));
        return Ask("", new() { AuthAdd = add });
    }

    public ControlReply SetPart(string pool, uint perMille) =>
        Ask("", new() { PoolTenant = new() { Name = pool, PerMille = perMille } });

    /// <summary>Runs <c>pool rm --all</c> until the pool is gone, or a step is refused.</summary>
    public ControlReply Empty(string pool)
    {
        uint id = Pool(pool).Id.Value;
        for (int step = 0; step < 200; step++)
        {
            ControlReply reply = Ask("", new() { PoolEmpty = new() { Pool = id } });
            if (reply.Status is StatusAgain) { Report(); }
            else if (reply.PoolEmptyResult is not { Gone: false }) { return reply; }
        }
        throw new InvalidOperationException("the removal does not end");
    }

    /// <summary>Lets the OSDs tell the size of their logs, and that they have freed all images.</summary>
    public void Report()
    {
        for (uint osd = 0; osd < 3; osd++)
        {
            OsdHeartbeatRequest beat = Mon.HeartbeatOf(osd);
            beat.ShardRecords.AddRange([new() { LogBytes = ShardLogBytes }, new() { LogBytes = ShardLogBytes }]);
            foreach (PgStat pg in beat.Pgs)
            {
                pg.PurgedImages.AddRange(Map.Freeing.Where(one => !one.IsNamed).Select(one => one.Id.Value));
                pg.CutImages.AddRange(Map.Freeing.Select(one =>
                    new ImageCutStat { Image = one.Id.Value, SizeGeneration = one.SizeGeneration }));
            }
            _ = Ok(Mon.Do(new() { OsdHeartbeat = beat }));
        }
        (_, _) = (Mon.Tick(), Mon.Tick());
    }

    public static ByteString KeyOf(string name) => ByteString.CopyFromUtf8(name.PadRight(32));

    private void Settle(string name, uint perMille)
    {
        _ = Ok(Ask("", new() { PoolQuota = new() { Name = name, MaxUsedBytes = Units.GiB } }));
        _ = Ok(Ask("", new() { PoolKeep = new() { Name = name, MaxLockMs = Day } }));
        _ = Ok(AddKey(name, AuthLevel.Manage, [name]));
        foreach (string image in (string[])["disk", "open", "spare"]) { _ = Ok(Mon.CreateImage(image, pool: name)); }
        _ = Ok(AddKey($"{name}-one", AuthLevel.Manage, [$"{name}/spare"]));
        _ = Ok(AddKey($"{name}-write", AuthLevel.Write, [name]));
        _ = Ok(AddKey($"{name}-backup", AuthLevel.Read, [name], backup: true));
        _ = Ok(AddKey($"{name}-read", AuthLevel.Read, [name]));
        (PoolId pool, ulong disk) = (Pool(name).Id, Image($"{name}/disk").Id.Value);
        (ulong open, ulong gold) = (Image($"{name}/open").Id.Value, Image("common/gold").Id.Value);
        ByteString process = ProcessOf(pool);
        ImageKeySlot slot = new() { Kind = ImageKeyKind.ImageKeyProgram, Wrapped = process };
        HostSecretRecord host = new() { Host = HostOf(name), Secret = Secret };
        ScheduleRecord plan = new() { Pool = pool.Value, EveryMs = Day, Keep = new() { Last = 2 } };
        ControlRequest[] all =
        [
            SnapFixture.Create("v1", disk),
            new() { ImageCreateEncrypted = new() { Pool = name, Name = "x", SizeBytes = 512, Cipher = 1, Key = slot } },
            new() { LabelChange = new() { Image = disk, Set = { ["of"] = name } } },
            new() { GroupChange = new() { Pool = name, Name = "db", Change = GroupChange.Create, Images = { disk } } },
            new() { ScheduleChange = new() { Schedule = plan } },
            new() { SubsystemCreate = new() { Subsystem = $"{name}.db", Serial = $"{name}.1" } },
            new() { SubsystemCreate = new() { Subsystem = $"{name}.empty" } },
            new() { HostSecret = new() { Subsystem = $"{name}.empty", Host = host } },
            new() { NamespaceAdd = new() { Subsystem = $"{name}.db", Pool = name, Image = "disk" } },
            new() { ImageAcquire = new() { Image = open, Instance = process } },
            new() { ImageAttach = new() { Image = gold, Host = "h", Machine = "m", Mode = AttachMode.ReadOnly } },
        ];
        foreach (ControlRequest request in all) { _ = Ok(Ask(name, request)); }
        _ = Ok(SetPart(name, perMille));
        ImageRenewRequest read = new() { Image = gold, Instance = process, Description = name };
        _ = Ok(Ask(name, new() { ImageRenew = read }));
    }
}
