using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.State;

/// <summary>
/// Knowledge of the leading monitor, on which all its decisions rest: the replicated store with the map, the recent
/// reports of OSDs and clients, and the limits. This class decides nothing. Only the store is replicated: a new leader
/// hears the rest again.
/// </summary>
internal sealed class MonFacts(MonStore store, MonOptions options)
{
    private IReadOnlyList<MonStatus>? _mons = [];

    public MonStore Store { get; } = store;
    public ClusterMap Map => Store.Map;

    /// <summary>Replaced as a whole, from any thread, when a setting changes.</summary>
    public MonOptions Options { get; set; } = options;

    public OsdReports OsdReports { get; init; } = new();
    public GatedPools GatedPools { get; } = new();
    public ImageUsers ImageUsers { get; } = new(options.OwnerTtlNanos);
    public ImageLoads ImageLoads { get; } = new(options.OwnerTtlNanos);
    public GatewayTimes Gateways { get; } = new(options.OwnerTtlNanos);
    public TakeoverThrottle TakeoverThrottle { get; } = new();
    public OsdWitness Witness { get; } = new(store);
    public RestoreMarks RestoreMarks => field ??= new RestoreMarks(this);
    public WorkersSeen Workers => field ??= new WorkersSeen(this);
    public JobPauses JobPauses => field ??= new JobPauses(this);

    /// <summary>Splits long work into steps. Only heartbeats are handled between them, so the map stays as it
    /// is.</summary>
    public WorkSteps Steps { get; init; } = WorkSteps.None;

    /// <summary>The monitors that take part at present. Empty if nothing is known.</summary>
    public IReadOnlyList<MonStatus> Mons
    {
        get => _mons ??= ListMons();
        set => _mons = value;
    }

    /// <summary>Makes <see cref="Mons"/> when a decision reads it, which few do; set by the server.</summary>
    public Func<IReadOnlyList<MonStatus>> ListMons { get; set; } = () => [];

    /// <summary>Time at which each member, by id, last answered that it has removed this monitor.</summary>
    public Dictionary<uint, long> MonsGoneAlone { get; } = [];

    /// <summary>Returns the id of this monitor, and the secret half of its key if it has one.</summary>
    public Func<(uint Id, byte[] Secret)> Self { get; init; } = () => (0, []);

    /// <summary>True if this monitor has led long enough to have heard from all running monitors; set by the
    /// server.</summary>
    public bool KnowsMons { get; set; } = true;

    /// <summary>True if the store is older than this process, and so may be an old copy; set by the server.</summary>
    public bool MayBeCopy { get; set; }

    /// <summary>Returns true if all monitors have announced that they can keep keys.</summary>
    public Func<bool> AllMonsKeepKeys { get; set; } = () => true;

    /// <summary>Returns true if all monitors have announced the level of this release, or a higher one.</summary>
    public Func<bool> AllMonsHaveOwnLevel { get; set; } = () => true;

    /// <summary>Returns false if the monitor's log is too small for further snapshots.</summary>
    public Func<bool> HasRoomForSnapshots { get; set; } = () => true;

    /// <summary>Returns the bytes of this monitor's records, and the size of the log that holds them.</summary>
    public Func<(long RecordBytes, long LogBytes)> MeasureStore { get; set; } = () => default;

    /// <summary>Returns the wall clock, for reports; set by the server.</summary>
    public Func<long> ReadWallMillis { get; set; } = () => 0;

    public LockClock Locks { get; } = new(store);

    /// <summary>Revision and time at which this leadership began.</summary>
    public (ulong Revision, long Nanos) Began { get; private set; }

    public RecentAnswers Answers { get; } = new();
    public PeersSeen PeersSeen { get; } = new();
    public ServersSeen Servers => field ??= new ServersSeen(PartOf);

    /// <summary>Place of this monitor's metrics, set by the server; null = it serves none.</summary>
    public MetricsTarget? OwnMetrics { get; set; }

    /// <summary>Places of the monitors' metrics, by id. They outlast a leadership.</summary>
    public SortedDictionary<uint, MetricsTarget> MonTargets { get; } = [];

    /// <inheritdoc cref="OsdReports.SinceNanos"/>
    public long SinceNanos => OsdReports.SinceNanos;

    /// <summary>True if a request's ticket counts. While a monitor of the previous release may lead, nothing can be
    /// promised about late attempts.</summary>
    public bool UsesTicket(ControlRequest request) =>
        request.Ticket is not null && Map.Cluster is { HasOwnLevel: true };

    /// <summary>True if an OSD of the map has ever run, so that the cluster may have data.</summary>
    public bool HasBootedOsds => Map.Osds.Exists(static osd => osd.Boots > 0);

    /// <summary>True from 'mon mkfs --replaces' until the map is recovered.</summary>
    public bool ReplacesLostMons => !Authority.FormerOf(Store).IsNone;

    /// <summary>Returns the part of the common tables against which a key counts.</summary>
    public TenantPart PartOf(string keyName) =>
        TenantPart.OfKey(Map, Map.HasTenants && Map.Clients.TryGet(keyName, out ClientInfo? key) ? key : null);

    /// <summary>True if the member keeps a second map. The answer outlasts some lost probes.</summary>
    public bool HasGoneAlone(uint mon, long nowNanos) =>
        MonsGoneAlone.TryGetValue(mon, out long at) && nowNanos - at < 30 * Units.NanosPerSecond;

    /// <summary>Marks <see cref="Mons"/> as out of date.</summary>
    public void ForgetMons() => _mons = null;

    /// <summary>Begins a leadership: nothing is known, and all OSDs and clients get the
    /// full time to be heard.</summary>
    public void Reset(long nowNanos)
    {
        OsdReports.Reset(nowNanos);
        ImageUsers.Reset(nowNanos);
        ImageLoads.Reset();
        Gateways.Reset(nowNanos);
        TakeoverThrottle.Reset();
        Witness.Reset();
        RestoreMarks.Reset();
        Servers.Reset();
        Workers.Reset();
        JobPauses.Reset();
        Answers.Reset(era: 0);
        Locks.Reset(nowNanos);
        Began = (Store.Revision, nowNanos);
    }

    /// <summary>Renews the grace period after this monitor itself was away (paused, or overloaded). The silence of
    /// others then means nothing.</summary>
    public void ExtendGrace(long nowNanos)
    {
        OsdReports.ExtendGrace(nowNanos);
        ImageUsers.ExtendGrace(nowNanos);
        Gateways.ExtendGrace(nowNanos);
    }

    /// <inheritdoc cref="OsdReports.TryGet"/>
    public bool TryGetReport(OsdId id, out OsdReport? report) => OsdReports.TryGet(id, out report);

    /// <inheritdoc cref="OsdReport.LacksMargins"/>
    public bool LacksMargins(OsdId osd) => TryGetReport(osd, out OsdReport? report) && report!.LacksMargins;

    /// <inheritdoc cref="OsdReports.SilenceNanos"/>
    public long SilenceNanos(OsdId id, long nowNanos) => OsdReports.SilenceNanos(id, nowNanos);

    /// <inheritdoc cref="OsdReports.StatOf"/>
    public PgStat? StatOf(PgInfo pg, PgMember member) => OsdReports.StatOf(pg, member);

    /// <inheritdoc cref="OsdReports.RoleOf"/>
    public PgRole? RoleOf(PgInfo pg, PgMember member) => OsdReports.RoleOf(pg, member);

    /// <summary>True if the member's OSD is up with the device on which the replica was made.</summary>
    public bool IsUp(PgMember member) =>
        Map.TryGetOsd(member.Osd, out OsdInfo? osd) && osd.Up && osd.Device == member.Device;

    /// <summary>True if the member's OSD is up and has not reported its replicas yet.</summary>
    public bool IsSilent(PgMember member) =>
        IsUp(member) && !(TryGetReport(member.Osd, out OsdReport? report) && report!.HasStats);

    /// <summary>True if the replica will never answer again: the operator removed the OSD, or
    /// its device came back empty.</summary>
    public bool IsGivenUp(PgInfo pg, PgMember member) =>
        !Map.TryGetOsd(member.Osd, out OsdInfo? osd) || osd.Device != member.Device
        || (osd.Up && (StatOf(pg, member) ?? OldStatOf(pg, member))
            is { Role: PgRole.Lost, Durable: false, Remains: false });

    /// <summary>Returns the statistics of a replica; while a recovery is pending, those of the previous
    /// incarnation.</summary>
    public PgStat? OldStatOf(PgInfo pg, PgMember member) => pg.Recovery is { IsPending: true } recovery
        ? StatOf(pg with { Incarnation = recovery.FromIncarnation }, member) : StatOf(pg, member);

    /// <summary>Returns the bytes of the PG's data, as its leader or else its largest replica reports them.</summary>
    public long BytesOf(PgInfo pg)
    {
        if (LeaderStat(pg) is { } leader) { return leader.UsedBytes; }
        long most = 0;
        foreach (PgMember member in pg.Holders) { most = Math.Max(most, StatOf(pg, member)?.UsedBytes ?? 0); }
        return most;
    }

    /// <summary>Returns the bytes of the PG's data that the member lacks.</summary>
    public long BytesTo(PgInfo pg, PgMember member) => Math.Max(0, BytesOf(pg) - (StatOf(pg, member)?.UsedBytes ?? 0));

    /// <summary>Returns the report of the PG's leader. If several OSDs claim to lead, the newest term counts.
    /// Only OSDs that are up count.</summary>
    public PgStat? LeaderStat(PgInfo pg) => LeaderStat(pg, out _);

    public PgStat? LeaderStat(PgInfo pg, out OsdId leader)
    {
        leader = default;
        PgStat? best = null;
        // a leader that the target leaves out still leads until its group has removed it
        IReadOnlyList<PgMember> members = pg.Holders;
        for (int i = 0; i < members.Count; i++)
        {
            if (RoleOf(pg, members[i]) is not PgRole.Leader) { continue; }
            if (!Map.TryGetOsd(members[i].Osd, out OsdInfo? osd) || !osd.Up) { continue; }
            PgStat stat = StatOf(pg, members[i])!;
            if (best is not null && best.Term >= stat.Term) { continue; }
            best = stat;
            leader = members[i].Osd;
        }
        return best;
    }

    /// <summary>Same as <see cref="MeasureStore"/>, for the monitor with the smallest known log. All monitors store
    /// the same records.</summary>
    public (long RecordBytes, long LogBytes, string Monitor) SmallestStore()
    {
        (long records, long log) = MeasureStore();
        string smallest = "the leading monitor";
        foreach (MonInfo mon in Map.Cluster!.Mons)
        {
            if (Servers.OfNode($"mon.{mon.Id.Value}") is { LogBytes: > 0 } report && report.LogBytes < log)
            {
                (log, smallest) = (report.LogBytes, report.Name);
            }
        }
        return (records, log, smallest);
    }

    /// <summary>Returns the number of outcomes of commands to keep.</summary>
    public ulong CountKeptOutcomes() =>
        SmallestStore().LogBytes >= MonLimits.RoomyStoreBytes
            ? MonLimits.ManyRememberedRequests : Options.RememberedRequests;
}
