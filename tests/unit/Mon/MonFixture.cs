using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Decisions;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Events;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Mon.Upkeep;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>A monitor's decisions without a monitor: commands are decided and their changes applied at once, over the
/// bytes that would go through the log.</summary>
internal sealed class MonFixture
{
    public static readonly Guid Cluster = new("11111111-2222-3333-4444-555555555555");
    private readonly TransactionParts _parts = new();
    private ulong _sequence;

    /// <param name="secrets">Null = the cluster cannot have keys.</param>
    /// <param name="placeBytes">0 = small PGs move as few at a time as large ones.</param>
    public MonFixture(int shards = 2, ulong seed = 1, ISecretSource? secrets = null, long placeBytes = 0)
    {
        Options = new MonOptions { MovesPgs = true, Secrets = secrets, PlaceBytes = placeBytes };
        Facts = new MonFacts(Store, Options) { ReadWallMillis = () => WallMillis };
        Upkeep = new MonUpkeep(Facts);
        Reports = new MonReports(Facts, Upkeep);
        Commands = new RequestDispatcher(Facts, Upkeep, Reports, new Prng(seed));
        MonChanges changes = new(Store);
        ClusterInfo cluster = new() { Uuid = Cluster, Shards = shards, Level = Levels.Own, WasMadeOpen = true };
        changes.Put(MapKeys.Cluster, cluster.ToBytes());
        Apply(changes);
        Facts.Reset(0);
    }

    public MonStore Store { get; } = new();
    public MonOptions Options { get; }
    public MonFacts Facts { get; }
    public MonUpkeep Upkeep { get; }
    public MonReports Reports { get; }
    public RequestDispatcher Commands { get; }

    /// <summary>Gets all changes of commands and ticks; null = no events are kept.</summary>
    public EventLog? Events { get; set; }

    public ClusterMap Map => Store.Map;

    /// <summary>Nanoseconds; tests move it.</summary>
    public long Now { get; set; } = 1;

    /// <summary>Wall clock; tests move it.</summary>
    public long WallMillis { get; set; } = 1000;

    /// <summary>The peer that asks: one without a key.</summary>
    public Caller Caller { get; set; } = new(PeerRole.Client, 0, "", default, Guid.Empty, false);

    /// <summary>What every complete replica has.</summary>
    public long PgBytes { get; set; } = 4096;

    /// <summary>What every complete replica has applied.</summary>
    public const ulong PgCommit = 100;

    public Guid Client { get; set; } = new("aaaaaaaa-0000-0000-0000-000000000001");

    public static Guid Device(uint osd) => new(osd + 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 7);

    /// <summary>Decides and applies a command under a new identity.</summary>
    public ControlReply Do(ControlRequest request)
    {
        request.ClientInstance = UuidBytes.ToBytes(Client);
        request.ClientSequence = ++_sequence;
        return Repeat(request);
    }

    /// <summary>Decides and applies a command under the identity that it has.</summary>
    public ControlReply Repeat(ControlRequest request)
    {
        MonVerdict verdict = Commands.Evaluate(request, Caller, Now, WallMillis);
        if (verdict.Changes is { IsEmpty: false })
        {
            Events?.Note(verdict.Changes, request, Caller, default, Now, WallMillis);
            Apply(verdict.Changes);
            Commands.NoteDone(request, Caller, verdict.Reply);
        }
        return verdict.Reply;
    }

    public bool Tick()
    {
        MonChanges? changes = Upkeep.Tick(Now);
        if (changes is null) { return false; }
        Events?.Note(changes, null, null, default, Now, WallMillis);
        Apply(changes);
        return true;
    }

    public void Apply(MonChanges changes)
    {
        StoreTransaction? whole = null;
        foreach (byte[] header in TransactionParts.Split(changes.ToTransaction())) { whole = _parts.Add(header); }
        if (whole is null || !Store.TryApply(whole))
        {
            throw new InvalidOperationException("the transaction did not apply");
        }
    }

    /// <summary>Makes and boots OSDs, one per host.</summary>
    public MonFixture WithOsds(int count, int perHost = 1)
    {
        for (uint i = 0; i < count; i++)
        {
            uint id = (uint)Map.OsdCount;
            Do(new ControlRequest { OsdNew = NewOsd(id, $"h{id / perHost}") });
            Do(new ControlRequest { OsdBoot = BootOf(id) });
        }
        return this;
    }

    /// <summary>A pool that is active, its PGs reported by all members.</summary>
    public MonFixture WithPool(string name = "vol", uint pgs = 8)
    {
        Do(new ControlRequest { PoolCreate = new PoolCreateRequest { Name = name, PgCount = pgs } });
        ReportAll();
        Tick();
        return this;
    }

    public static OsdNewRequest NewOsd(uint id, string host, Guid? cluster = null) => new()
    {
        DeviceUuid = UuidBytes.ToBytes(Device(id)),
        Host = host,
        SizeBytes = Units.GiB,
        ClusterUuid = UuidBytes.ToBytes(cluster ?? Cluster),
    };

    public static OsdBootRequest BootOf(uint id, uint shards = 2, Guid? cluster = null) => new()
    {
        Id = id,
        DeviceUuid = UuidBytes.ToBytes(Device(id)),
        ClusterUuid = UuidBytes.ToBytes(cluster ?? Cluster),
        PublicAddress = $"10.0.0.{id + 1}:7000",
        ClusterAddress = $"10.1.0.{id + 1}:7000",
        Shards = shards,
        SizeBytes = Units.GiB,
        Level = Levels.Own,
    };

    /// <summary>A full heartbeat: every PG of the OSD is durable; it leads where it is preferred.</summary>
    public OsdHeartbeatRequest HeartbeatOf(uint id, Func<PgInfo, PgStat?>? change = null)
    {
        OsdHeartbeatRequest heartbeat = new()
        {
            Id = id,
            DeviceUuid = UuidBytes.ToBytes(Device(id)),
            Boots = Map.TryGetOsd(new OsdId(id), out OsdInfo? osd) ? osd.Boots : 0,
            SizeBytes = Units.GiB,
            UsedBytes = Units.MiB,
            Full = true,
            Level = Levels.Own,
        };
        foreach (PgInfo pg in Map.Pgs)
        {
            if (!pg.Has(new OsdId(id))) { continue; }
            PgStat? stat = change is null ? StatOf(pg, id) : change(pg);
            if (stat is not null) { heartbeat.Pgs.Add(stat); }
        }
        return heartbeat;
    }

    /// <summary>As <see cref="Stat"/>, but when the preferred leader is away or no voter,
    /// another voter that is up leads.</summary>
    public PgStat StatOf(PgInfo pg, uint osd)
    {
        List<uint> able = [];
        foreach (PgMember member in pg.Voters)
        {
            if (!Map.TryGetOsd(member.Osd, out OsdInfo? info) || !info.Up) { continue; }
            if (member.Osd == pg.PreferredLeader)
            {
                able.Insert(0, member.Osd.Value);
            }
            else
            {
                able.Add(member.Osd.Value);
            }
        }
        bool votes = able.Contains(osd);
        PgStat stat = new()
        {
            Pg = pg.Id.Value,
            Incarnation = pg.Incarnation,
            Durable = true,
            Term = 1,
            UsedBytes = votes ? PgBytes : 0,
        };
        if (votes) { (stat.Commit, stat.Applied) = (PgCommit, PgCommit); }
        if (able.Count < pg.Majority || able[0] != osd) { return stat; }
        stat.Role = PgRole.Leader;
        stat.MembersSeen.AddRange(able);
        return stat;
    }

    public static PgStat Stat(PgInfo pg, uint osd)
    {
        PgStat stat = new()
        {
            Pg = pg.Id.Value,
            Incarnation = pg.Incarnation,
            Durable = true,
            Term = 1,
            UsedBytes = 4096,
        };
        if (pg.PreferredLeader.Value != osd) { return stat; }
        stat.Role = PgRole.Leader;
        foreach (PgMember member in pg.Members) { stat.MembersSeen.Add(member.Osd.Value); }
        return stat;
    }

    public void ReportAll()
    {
        List<uint> ids = [];
        foreach (OsdInfo osd in Map.Osds)
        {
            if (osd.Up) { ids.Add(osd.Id.Value); }
        }
        foreach (uint id in ids) { Do(new ControlRequest { OsdHeartbeat = HeartbeatOf(id) }); }
    }

    public ControlReply CreateImage(string name = "demo", long size = Units.GiB, string pool = "vol") =>
        Do(new ControlRequest { ImageCreate = new ImageCreateRequest { Pool = pool, Name = name, SizeBytes = size } });

    public ControlReply Acquire(ulong image, Guid instance, bool takeOver = false) => Do(new ControlRequest
    {
        ImageAcquire = new ImageAcquireRequest
        {
            Image = image,
            Instance = UuidBytes.ToBytes(instance),
            Description = $"client {instance.ToString()[..4]}",
            TakeOver = takeOver,
        },
    });

    public ControlReply Renew(ulong image, Guid instance, ulong generation) => Do(new ControlRequest
    {
        ImageRenew = new ImageRenewRequest
        {
            Image = image,
            Instance = UuidBytes.ToBytes(instance),
            Generation = generation,
        },
    });

    /// <summary>Lets the leaders of the PGs report that they have cut an image.</summary>
    public void ReportCut(ulong image, ulong generation, uint exceptPg = uint.MaxValue)
    {
        for (uint osd = 0; osd < Map.OsdCount; osd++)
        {
            uint id = osd;
            Do(new ControlRequest
            {
                OsdHeartbeat = HeartbeatOf(id, pg =>
                {
                    PgStat stat = Stat(pg, id);
                    if (stat.Role is PgRole.Leader && pg.Id.Number != exceptPg)
                    {
                        stat.CutImages.Add(new ImageCutStat { Image = image, SizeGeneration = generation });
                    }
                    return stat;
                }),
            });
        }
    }

    public HealthResult Health() => Do(new ControlRequest { Health = new HealthRequest() }).HealthResult;

    public bool HasHealth(string code)
    {
        foreach (HealthItem item in Health().Items)
        {
            if (item.Code == code) { return true; }
        }
        return false;
    }
}
