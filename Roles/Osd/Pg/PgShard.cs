using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Transport;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Raft.Host.Records;
using Fastblock.Roles.Osd.Pg.Clones;
using Fastblock.Roles.Osd.Pg.Idle;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Roles.Osd.Pg.Scrub;
using Fastblock.Roles.Osd.Pg.Shares;
using Fastblock.Roles.Osd.Pg.Snapshots;
using Fastblock.Roles.Osd.Pg.StateTransfer;
using Fastblock.Roles.Osd.Reports;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Roles.Osd.Space;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Label;
using Fastblock.Storage.Log;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Move;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>
/// What the PGs of one shard share, and what they need from the shard. PGs, their state transfers, repairs and scrubs
/// know nothing else about it. Everything here belongs to one reactor's thread. </summary>
internal abstract class PgShard
{
    private readonly OsdOptions _options;

    protected PgShard(
        int index, ShardContext seat, OsdOptions options, OsdIdentity identity, IShardOwner owner, Log log)
    {
        Index = index;
        Log = log;
        Reactor = seat.Reactor;
        Transport = seat.Transport;
        Identity = identity;
        Keys = owner.Keys;
        _options = options;
        WriteOps = new OpPool<WriteOp>(options.MaxOps, () => new WriteOp(this));
        ReadOps = new OpPool<ReadOp>(options.MaxOps, () => new ReadOp(this));
        Stalls = new StallWatch(this);
        Shares = new FairScheduler(this, options.ShareDelayNanos);
        Snapshots = new SnapshotLists(this);
        Gates = new LeaderGates(this, owner);
        Repairs = new BlockRepair(this, log);
        Scrubs = new ScrubDriver(this, options, log);
        Recovery = new ShardRecovery(this, options, owner);
    }

    /// <summary>Number of the shard in its OSD.</summary>
    public int Index { get; }

    /// <summary>Takes lines for the operator. Entries go to <see cref="SharedLog"/>.</summary>
    public Log Log { get; }

    public Reactor Reactor { get; }
    public ITransport Transport { get; }
    public OsdIdentity Identity { get; }
    public NodeId Self => new(Identity.Id.Value);

    /// <inheritdoc cref="IShardOwner.Keys"/>
    public NodeKeys? Keys { get; }

    /// <summary>This shard's mirror of the cluster map.</summary>
    public ClusterMap Map { get; } = new();

    public OsdCounters Counters { get; } = new();

    /// <summary>Damaged blocks and their repair.</summary>
    public BlockRepair Repairs { get; }

    public ScrubDriver Scrubs { get; }

    /// <summary>Limits the number of state transfers at a time, and their pace.</summary>
    public ShardRecovery Recovery { get; }

    public OpPool<WriteOp> WriteOps { get; }
    public OpPool<ReadOp> ReadOps { get; }
    public StallWatch Stalls { get; }
    public IdleCensus Census => field ??= new IdleCensus(this);
    public FairScheduler Shares { get; }

    public SnapshotLists Snapshots { get; }

    public LeaderGates Gates { get; }

    public MaskCache Masks { get; } = new();

    /// <inheritdoc cref="OsdOptions.MaxAnswerBytes"/>
    public int MaxAnswerBytes => _options.MaxAnswerBytes;

    /// <summary>True while at least half of the operations are free, for clients that take their answers.</summary>
    public bool MayReadsWait => ReadOps.InUse <= _options.MaxOps / 2;

    public KvStore Kv { get; protected set; } = null!;
    public ObjectStore Objects { get; protected set; } = null!;
    public ObjectMover Mover { get; protected set; } = null!;
    public ShardFormat Format { get; protected set; } = null!;
    public ShardSpace Space { get; protected set; } = null!;
    public DiskLog SharedLog { get; protected set; } = null!;
    public RaftHost Host { get; protected set; } = null!;
    public ShardLayout Layout { get; protected set; } = null!;

    /// <summary>Replicas of this shard, by ascending id of the PG.</summary>
    public List<PgReplica> Pgs => Replicas.Values;

    /// <summary>Scratch list for reports.</summary>
    public List<ImageUsage> UsageScratch { get; } = [];

    /// <summary>Images that are being removed or cut: few, while PGs and images may be many.</summary>
    public abstract List<ImageInfo> UnfreedImages { get; }

    protected OrderedTable<PgId, PgReplica> Replicas { get; } = new();

    public bool TryGetPg(PgId id, [NotNullWhen(true)] out PgReplica? pg) => Replicas.TryGetValue(id, out pg);

    /// <summary>Passes a client's operation to its PG, when its image has its turn.</summary>
    public void OnDataRequest(ClientLink link, in DataRequest request, PooledBuffer? payload)
    {
        // The client's rights were checked for the PG's pool.
        if ((request.Flags & DataFlags.WithoutMonitors) != 0 && Map.TryGetImage(request.Image, out ImageInfo? image)
            && image.Pool == request.Pg.Pool)
        {
            OnOwnerSign(request.Image, request.OwnerGeneration);
        }
        Shares.OnRequest(link, in request, payload);
    }

    /// <summary>Passes an operation to its PG now.</summary>
    public void Dispatch(ClientLink link, in DataRequest request, PooledBuffer? payload)
    {
        if (!Replicas.TryGetValue(request.Pg, out PgReplica? pg))
        {
            link.Answer(
                new DataReply { Tag = request.Tag, Status = DataStatus.NoSuchPg, Pg = request.Pg, Epoch = Map.Epoch });
            return;
        }
        if (IsOutside(pg, in request))
        {
            if (request.Op is DataOp.OpenSession && Sabotage.Is(SabotageKind.ForeignOpenAgreed))
            {
                link.Answer(new DataReply { Tag = request.Tag, Pg = request.Pg, Epoch = Map.Epoch });
            }
            else { pg.Answer(link, request.Tag, DataStatus.WrongPg, default); }
            return;
        }
        if (pg.Info is not null && request.Epoch < pg.Info.Changed && (request.Flags & DataFlags.OldMap) == 0)
        {
            link.Answer(new DataReply
            {
                Tag = request.Tag,
                Status = DataStatus.StaleEpoch,
                Pg = request.Pg,
                Epoch = pg.Info.Changed,
            });
            return;
        }
        if ((request.Flags & DataFlags.Forward) != 0 && TryForward(link, pg, in request, payload)) { return; }
        switch (request.Op)
        {
            case DataOp.Read or DataOp.BlockMap or DataOp.ListObjects:
                pg.Reads.OnReadRequest(link, in request);
                break;
            default:
                pg.Writes.OnWriteRequest(link, in request, payload);
                break;
        }
    }

    private static bool IsOutside(PgReplica pg, in DataRequest request) =>
        request.Op is DataOp.OpenSession or DataOp.CloseSession or DataOp.ListObjects or DataOp.Withdraw
        ? !pg.Range.Meets(request.Image)
        : !pg.Range.Covers(request.Object) && !Sabotage.Is(SabotageKind.SplitServesOldRange);

    public static RaftMembers MembersOf(IReadOnlyList<PgMember> voters, IReadOnlyList<PgMember> learners)
    {
        return new RaftMembers(Pairs(voters), Pairs(learners));

        static (NodeId, Guid)[] Pairs(IReadOnlyList<PgMember> members)
        {
            List<(NodeId, Guid)> pairs = [];
            foreach (PgMember member in members)
            {
                NodeId id = new(member.Osd.Value);
                if (!pairs.Exists(pair => pair.Item1 == id)) { pairs.Add((id, member.Device)); }
            }
            return [.. pairs];
        }
    }

    /// <summary>Sends the clients of reads that wait for the device to other replicas, where those lead.</summary>
    public void GiveUpStuckReads()
    {
        if (ReadOps.InUse == 0) { return; }
        foreach (ReadOp op in ReadOps.All)
        {
            if (op.Data is not null) { op.Queue!.GiveUp(op); }
        }
    }

    /// <summary>Passes a request on to the PG's leader.</summary>
    /// <returns>False if this replica has to answer it.</returns>
    protected abstract bool TryForward(ClientLink link, PgReplica pg, in DataRequest request, PooledBuffer? payload);

    /// <summary>Tells the monitors of an owner that lives and does not reach them.</summary>
    protected abstract void OnOwnerSign(ImageId image, ulong generation);

    /// <summary>Serves a command that a client sends to this OSD.</summary>
    public abstract void OnClientControl(IConnection connection, in Frame frame);

    /// <summary>Ends everything that belongs to a client's connection.</summary>
    public abstract void OnClientClosed(ClientLink link, Guid client, Errno reason);

    /// <summary>Queues a client whose first read has to wait. Its reads are tried again whenever something was sent,
    /// until none waits.</summary>
    public abstract void BeginReadsLater(ClientLink link);

    /// <summary>Queues a PG with operations that could not be proposed. They are tried again in the next iteration, or
    /// when the log has room.</summary>
    public abstract void PumpLater(PgReplica pg);

    /// <summary>Counts an operation of a client, and logs a slow one.</summary>
    public abstract void OnClientOp(PgId pg, string what, ObjectId target, in ServerTimes times);

    /// <summary>Removes what an interrupted fork has left of a child.</summary>
    /// <returns>None; Again; Exists = the shard has the child, or its remains: damage has taken the parent's record.
    /// </returns>
    public abstract Errno ClearForFork(PgId child);

    /// <summary>Opens the child that a fork has just stored.</summary>
    public abstract PgReplica OpenFork(StoredGroup child);

    public abstract void OnForked(PgReplica parent, PgId child, long tookNanos);

    /// <summary>Time at which a client last got NoSpace for another reason than a quota; null = never.</summary>
    public long? RefusedForRoomAtNanos { get; set; }

    private long _hasMonitorsUntil = long.MinValue;

    /// <summary>Notes that the monitors have taken a heartbeat; from any thread.</summary>
    public void OnHeartbeat(long nextDueNanos) => Volatile.Write(ref _hasMonitorsUntil, nextDueNanos);

    /// <summary>True while the monitors take this OSD's heartbeats.</summary>
    public bool HasMonitors(long nowNanos) => nowNanos <= Volatile.Read(ref _hasMonitorsUntil);

    /// <summary>Reports to the monitors before the next regular time.</summary>
    public abstract void ReportSoon();

    /// <summary>The same for one PG alone.</summary>
    public abstract void ReportSoon(PgId pg);

    /// <summary>Counts repairs, for the metrics and for the PG's report.</summary>
    public void OnRepaired(PgId id, int blocks = 0, int differences = 0)
    {
        Counters.RepairedBlocks += blocks;
        Counters.RepairedDifferences += differences;
        if (TryGetPg(id, out PgReplica? pg)) { pg.Repairs += (ulong)(blocks + differences); }
    }

    public abstract void OnPgDiverged(PgReplica pg);

    /// <summary>True if a PG counts on this device by the map, but is missing here.</summary>
    public abstract bool IsLost(PgId id);

    /// <summary>Called when the connection for a state transfer has come up, or has failed to.</summary>
    public abstract void OnPeerDialed(NodeId peer, bool isConnected);
}
