using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Reports;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Device;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Label;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>One shard of an OSD without anything around it: the test is the map, and gets the reports.</summary>
internal sealed class OneShard : IShardOwner, IDisposable
{
    private readonly Guid _cluster = new(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11);
    private readonly Guid _device = new(2, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11);
    private readonly SimHost _host;
    private readonly SimDisk _disk;
    private bool _isFormatted;
    private ulong _boots;

    public OneShard(ulong seed, long diskBytes = 96 * Units.MiB)
    {
        Sim = new SimWorld(seed);
        _host = Sim.AddHost("osd");
        _disk = _host.AddDisk(diskBytes);
    }

    /// <summary>The only PG of the pool that <see cref="PutPool"/> makes.</summary>
    public static PgId Pg => new(new PoolId(1), 0);

    /// <summary>Of the blocks that <see cref="PutDamagedObject"/> makes: of the good one, and
    /// what the other should have.</summary>
    public static readonly uint GoodCrc = Crc32C.Compute(Enumerable.Repeat((byte)1, Units.BlockBytes).ToArray());
    public const uint LostCrc = 77;

    public SimWorld Sim { get; }
    public OsdShard? Shard { get; private set; }
    public SimDisk Disk => _disk;

    /// <summary>Where the shard's part of the disk begins.</summary>
    public long PartOffset { get; private set; }
    public List<ShardReport> Reports { get; } = [];
    public List<string> LogLines { get; } = [];

    public NodeKeys? Keys { get; init; }

    /// <inheritdoc cref="OsdOptions.MaxOps"/>
    public int MaxOps { get; init; } = 8;

    /// <inheritdoc cref="OsdOptions.MaxAnswerBytes"/>
    public int MaxAnswerBytes { get; init; } = NetLimits.MaxSendQueueBytes / 2;

    /// <summary>Size of the device when it was made an OSD's; null = as it is.</summary>
    public long? FormattedBytes { get; init; }

    /// <summary>Else the test calls <see cref="Boot"/>.</summary>
    public bool IsBootedAtStart { get; set; } = true;

    /// <inheritdoc cref="OsdOptions.Grows"/>
    public bool Grows { get; set; }

    /// <summary>Starts the process, and waits for nothing.</summary>
    public void BeginStart()
    {
        Shard = null;
        SimSeat seat = _host.Start().Seats[0];
        seat.Do(() => OpenAsync(seat).Forget());
    }

    public void Start()
    {
        BeginStart();
        Require(() => Shard is not null, "the shard opens");
        if (IsBootedAtStart) { Boot(); }
    }

    /// <summary>The monitors let it in, and the map says so.</summary>
    public void Boot() => Do(shard =>
    {
        shard.OnBooted(++_boots);
        Put(shard, MapKeys.Osd(new OsdId(0)),
            new OsdInfo { Id = new OsdId(0), Device = _device, Shards = 1, Boots = _boots }.ToBytes(), 1);
        MapDelta delta = new();
        delta.Osds.Add(new OsdId(0));
        shard.OnMapChanged(delta);
    });

    public void Kill() => _host.Kill();

    public void CutPower() => _host.CutPower();

    /// <summary>This OSD as a member of PGs.</summary>
    public PgMember Self => Member(0);

    public void Restart()
    {
        Kill();
        Start();
    }

    /// <summary>Runs it inside the shard's loop, now.</summary>
    public void Do(Action<OsdShard> action)
    {
        bool done = false;
        _host.Process!.Seats[0].Do(() =>
        {
            action(Shard!);
            done = true;
        });
        Require(() => done, "the loop turns");
    }

    public void Require(Func<bool> condition, string what)
    {
        if (Sim.RunUntil(condition, 20 * Units.NanosPerSecond)) { return; }
        throw new SimFailure($"not within 20 s: {what}\nseed {Sim.Seed}\n{string.Join('\n', LogLines.TakeLast(10))}");
    }

    /// <summary>A pool of one PG with a replica here; waits until it serves, if it is the only one, else until it is
    /// there. With two the PG lacks one of those that its pool wants.</summary>
    public void PutPool(uint replicas = 1)
    {
        List<PgMember> members = [new PgMember(new OsdId(0), _device)];
        for (uint i = 1; i < replicas; i++)
        {
            members.Add(new PgMember(new OsdId(i), new Guid(7, (short)i, 3, 4, 5, 6, 7, 8, 9, 10, 11)));
        }
        PoolInfo pool = new()
        {
            Id = Pg.Pool,
            Name = "pool",
            Replicas = (int)(replicas | 1),
            PgCount = 1,
            ObjectBytes = (int)(4 * Units.MiB),
        };
        PgInfo pg = new()
        {
            Id = Pg,
            Members = members,
            Incarnation = 7,
            State = PgState.Creating,
        };
        Do(shard =>
        {
            Put(shard, MapKeys.Pool(pool.Id), pool.ToBytes(), 5);
            Put(shard, MapKeys.Pg(pg.Id), pg.ToBytes(), 6);
            shard.OnMapChanged();
        });
        Require(() => Shard!.TryGetPg(Pg, out PgReplica? replica)
            && (replicas == 1 ? replica.Group is { IsReady: true } : replica.IsDurable), "the PG serves");
    }

    /// <summary>An object of which block 0 can be read and block 2 cannot.</summary>
    public void PutDamagedObject(ObjectId obj, ulong version, uint? goodSum = null)
    {
        bool done = false;
        Do(shard => PutAsync(shard).Forget());
        Require(() => done, "the object is there");

        async ReactorTask PutAsync(OsdShard shard)
        {
            PooledBuffer buffer = shard.Reactor.Buffers.TryRent(2 * Units.BlockBytes, BufferUse.Peer)!;
            buffer.Span(0, Units.BlockBytes).Fill(1);
            buffer.Span(Units.BlockBytes, Units.BlockBytes).Clear();
            uint[] blocks = [0, 2];
            uint[] crcs = [goodSum ?? GoodCrc, LostCrc];
            Errno status = shard.Objects.BeginInstall(Pg, obj, version, version, out ObjectInstall? install);
            if (status == Errno.None) { status = await install!.WriteAsync(blocks, buffer, crcs, hasLost: true); }
            if (status == Errno.None) { status = await install!.CommitAsync(); }
            buffer.Release();
            if (status != Errno.None) { throw new SimFailure($"the object cannot be made: {status}"); }
            done = true;
        }
    }

    /// <summary>Reads a block, with the other replicas' help.</summary>
    public (Errno Status, uint Crc) ReadBlock(ObjectId obj, int block)
    {
        (Errno, uint)? outcome = null;
        Do(shard => ReadAsync(shard).Forget());
        Require(() => outcome is not null, "the read ends");
        return outcome!.Value;

        async ReactorTask ReadAsync(OsdShard shard)
        {
            PooledBuffer buffer = shard.Reactor.Buffers.TryRent(Units.BlockBytes, BufferUse.ReadBack)!;
            uint[] crcs = new uint[1];
            Errno status = await shard.Pgs.Single().Reads.ReadAroundDamageAsync(obj, block, 1, buffer, 0, crcs);
            buffer.Release();
            outcome = (status, crcs[0]);
        }
    }

    /// <summary>The map says who should hold the PG of <see cref="PutPool"/>, and that its
    /// leader has reported 1, 2 and 3.</summary>
    public void TellMembers(uint[] target, ulong epoch, ulong incarnation = 7, bool isLearner = false,
        DivergedReplica? aside = null)
    {
        PoolInfo pool = new()
        {
            Id = Pg.Pool,
            Name = "pool",
            Replicas = 3,
            PgCount = 1,
            ObjectBytes = (int)(4 * Units.MiB),
        };
        PgInfo pg = new()
        {
            Id = Pg,
            Members = Array.ConvertAll(target, Member),
            Diverged = aside is { } listed ? [listed] : [],
            Incarnation = incarnation,
            State = PgState.Active,
            Reported = new PgMembership(2, isLearner ? 5UL : 4)
            {
                Voters = [Member(1), Member(2), Member(3)],
                Learners = isLearner ? [Self] : [],
            },
        };
        Do(shard =>
        {
            Put(shard, MapKeys.Pool(pool.Id), pool.ToBytes(), 5);
            Put(shard, MapKeys.Pg(pg.Id), pg.ToBytes(), epoch);
            MapDelta delta = new();
            delta.Pgs.Add(pg.Id);
            shard.OnMapChanged(delta);
        });
        Sim.RunFor(Units.NanosPerSecond);
    }

    private PgMember Member(uint osd) =>
        new(new OsdId(osd), osd == 0 ? _device : new Guid(7, (short)osd, 3, 4, 5, 6, 7, 8, 9, 10, 11));

    /// <summary>Shows the shard a map that lists its OSD as full.</summary>
    public void MarkFull() => Do(shard =>
    {
        OsdInfo osd = new() { Id = new OsdId(0), Device = _device, Shards = 1, Up = true, In = true, Full = true };
        Put(shard, MapKeys.Osd(osd.Id), osd.ToBytes(), shard.Map.Epoch.Value + 1);
    });

    public static void Put(OsdShard shard, string key, byte[] value, ulong epoch)
    {
        if (!shard.Map.TryPut(key, value, new Epoch(epoch))) { throw new SimFailure($"the map refuses {key}"); }
    }

    public TransferSlots PlacesOut { get; private set; } = null!;
    public TransferSlots PlacesIn { get; private set; } = null!;

    public DeviceTrials Trials { get; } = new();

    public void OnShardReport(ShardReport report) => Reports.Add(report);

    public List<GateReport> GateReports { get; } = [];

    public void OnGateReports(List<GateReport> reports) => GateReports.AddRange(reports);

    public void AskForPermits(PairPermitRequest request, Action<ControlReply> onAnswer) => onAnswer(new());

    public void OnShardFailed(int shard, Errno status) => throw new SimFailure($"the shard failed: {status}");

    public ControlReply OnProcessRequest(ControlRequest request) => new();

    public void Dispose() => Sim.Dispose();

    private async ReactorTask OpenAsync(SimSeat seat)
    {
        SimDiskPort device = _disk.Open(seat);
        if (!_isFormatted)
        {
            LabelResult made = await LabelledDevice.FormatAsync(seat.Reactor, _disk.Open(seat, 0, FormattedBytes),
                new FormatOptions
                {
                    Cluster = _cluster,
                    Kind = NodeKind.Osd,
                    NodeId = 0,
                    Device = _device,
                    Shards = 1,
                    LogBytes = 16 * Units.MiB,
                    SegmentBytes = (int)Units.MiB,
                });
            if (made.Status != LabelStatus.Ok) { throw new SimFailure(made.Text); }
            _isFormatted = true;
        }
        LabelResult label = await DeviceGrowth.OpenAsync(seat.Reactor, device, Grows);
        if (label.Status != LabelStatus.Ok) { throw new SimFailure(label.Text); }
        var options = new OsdOptions
        {
            Mons = [],
            PublicAddress = new NetAddress(_host.Address, 6800),
            ClusterAddress = new NetAddress(_host.Address, 6800),
            MaxOps = MaxOps,
            MaxAnswerBytes = MaxAnswerBytes,
        };
        (PlacesOut, PlacesIn) = (new TransferSlots(options.MaxRecoveries), new TransferSlots(options.MaxRecoveries));
        var shard = new OsdShard(0, new ShardContext(seat.Reactor, seat.Transport, device), options,
            new OsdIdentity(new OsdId(0), _device, _cluster, 1),
            this, new Log("osd", _host.Clock, new TraceLog(_host, LogLines)));
        seat.Process.Own(shard);
        PartOffset = label.Label!.PartOffset(0);
        string? wrong = await shard.StartAsync(label.Label!);
        if (wrong is not null) { throw new SimFailure(wrong); }
        shard.Serve();
        Shard = shard;
    }
}
