using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Reports;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;

namespace Fastblock.Roles.Osd.Shard;

/// <summary>Reports of a shard to the monitors, sent with the OSD's heartbeat: the PGs that changed,
/// and from time to time all.</summary>
internal sealed partial class OsdShard
{
    /// <summary>The figures of the newest report. Any thread may read them.</summary>
    public ShardRecords LastRecords { get; private set; } = new();

    private readonly List<PgId> _removedPgs = [];
    private readonly SortedSet<(ulong Image, ulong Generation)> _ownerSigns = [];
    private long _nextFullReport;
    private bool _reportAll = true;
    private PeerWatch? _peerWatch;
    private ShardReport? _lastReport;

    /// <summary>PGs whose new members are about to be reported.</summary>
    private readonly SortedSet<PgId> _hastyPgs = [];

    private ImageRoom ImageRoom => field ??= new ImageRoom(Objects);

    private IEnumerable<PgId> LedPgs => Replicas.Values.Where(pg => pg.Group is { IsLeader: true }).Select(pg => pg.Id);

    public override void OnPeerDialed(NodeId peer, bool isConnected) =>
        _peerWatch?.OnDialed(peer.Value, isConnected, Reactor.NowNanos);

    /// <summary>Makes the next report list everything, because the monitors know nothing (a new leader).</summary>
    public void ReportAll() => _reportAll = true;

    /// <summary>Brings the next report forward: the monitors wait for a PG's news.</summary>
    public override void ReportSoon()
    {
        long soon = Reactor.NowNanos + ReportSoonNanos;
        if (_reportTimer.IsArmed && _reportTimer.DueNanos > soon) { Reactor.Arm(_reportTimer, soon); }
    }

    public override void ReportSoon(PgId pg)
    {
        if (_hastyPgs.Add(pg) && _hastyPgs.Count == 1) { ReportHastyAsync().Start(); }
    }

    /// <summary>Reports only the PGs that have asked for it. A look at thousands of others would take most of the
    /// shard's time while PGs move.</summary>
    private async ReactorTask ReportHastyAsync()
    {
        await Reactor.Delay(ReportSoonNanos);
        if (_reportTimer.IsArmed && _lastReport is not null)
        {
            List<PgStat> stats = [];
            foreach (PgId id in _hastyPgs)
            {
                if (TryGetPg(id, out PgReplica? pg) && pg.MakeStat(always: false) is { } stat) { stats.Add(stat); }
            }
            _owner.OnShardReport(_lastReport with { Pgs = stats, Condition = TakeCondition() });
        }
        _hastyPgs.Clear();
    }

    private const long ReportSoonNanos = 5 * Units.NanosPerMilli;

    protected override void OnOwnerSign(ImageId image, ulong generation)
    {
        if (_ownerSigns.Count < ClusterLimits.MaxOwnerSigns) { _ = _ownerSigns.Add((image.Value, generation)); }
    }

    /// <summary>Returns what the monitors should know of faults that stop no process.</summary>
    private OsdCondition TakeCondition()
    {
        OsdCondition condition = new()
        {
            Trouble = Outliers.Trouble,
            Finding = Outliers.Finding,
            LargePacketsLost = { Outliers.PeersLosingLargePackets() },
        };
        foreach ((ulong image, ulong generation) in _ownerSigns)
        {
            condition.Owners.Add(new OwnerSign { Image = image, Generation = generation });
        }
        _ownerSigns.Clear();
        return condition;
    }

    private void Report()
    {
        MeasureRoom();
        ProposePurges();
        DeleteRemovedSessions();
        Census.Tend();
        TendPages();
        Objects.Blobs.SweepIfShort();
        Host.Grants.Tend();
        Pairs.Look();
        Copies.Tend();
        if (_awaitsVoters)
        {
            _awaitsVoters = false;
            SettleAgain();
        }
        bool all = _reportAll || Reactor.NowNanos >= _nextFullReport;
        List<PgStat> stats = [];
        foreach (PgReplica pg in Replicas.Values)
        {
            pg.Splits.Tend();
            PgStat? stat = pg.MakeStat(all);
            if (stat is not null) { stats.Add(stat); }
        }
        if (all) { _nextFullReport = Reactor.NowNanos + _options.FullReportNanos; }
        ReportUnopened(stats);
        foreach (PgId id in _lost) { stats.Add(LostStat(id)); }
        foreach (PgId id in _removedPgs)
        {
            // Not for a PG that was made again since: the monitors use the last entry.
            if (!Replicas.ContainsKey(id)) { stats.Add(new PgStat { Pg = id.Value, Removed = true }); }
        }
        _removedPgs.Clear();
        bool hasNoRoom = Space.TakeLackOfRoom();
        ShardReport report = new(Index, all, stats, Space.SizeBytes, Objects.HeldBytes,
            Corruptions + Counters.ReadErrors)
        {
            HasNoRoom = hasNoRoom,
            RefusedForRoomAtNanos = RefusedForRoomAtNanos,
            Records = LastRecords = RecordMeter.Measure(this, Replicas.Values, hasNoRoom),
            Room = Space.Device,
            LargestImages = ImageRoom.CountOn(LedPgs),
            Position = Copies.Own.Now,
            Runs = Copies.Own.Runs,
            HasDispute = Copies.HasDispute,
            HasWorkingPg = Copies.HasWorkingPg,
            IsHung = Outliers.IsHung,
            Condition = TakeCondition(),
            Peers = (_peerWatch ??= new PeerWatch(Host, _options.PeerSilentNanos)).Look(Map, Reactor.NowNanos),
        };
        _owner.OnShardReport(report);
        _lastReport = report with { IsFull = false, Pgs = [] };
        _reportAll = false;
        Reactor.Arm(_reportTimer, Reactor.NowNanos + _options.HeartbeatNanos);
    }

    /// <summary>Retries purges that failed, or that could not be proposed when the map named them.</summary>
    private void ProposePurges()
    {
        foreach (PgReplica pg in Replicas.Values)
        {
            if (UnfreedImages.Count > 0 || pg.Info?.Recovery is not null) { pg.Images.ProposePurges(); }
        }
    }

    /// <summary>Lets PGs store their state early in a crowded log. Otherwise removed images would keep their room
    /// until the log wraps around, which an idle one never does.</summary>
    private void DeleteRemovedSessions()
    {
        if (Kv.LogBytes <= RecordBudget.WarnFrom(SharedLog.TotalBytes) || !SharedLog.HasRoomForEntries) { return; }
        long bytes = 0;
        foreach (PgReplica pg in Replicas.Values)
        {
            if (!pg.Sessions.HasRemoved || !pg.IsWhole) { continue; }
            _ = pg.Group!.WantRelease(pg.Group.Applied);
            // These records may use the cleaner's room, so each report allows only a few.
            bytes += Units.BlockBytes + ((long)pg.Sessions.Dirty.Count * RecordBudget.OpenSessionBytes);
            if (bytes >= SharedLog.SegmentBytes / 2) { return; }
        }
    }

    private PgStat LostStat(PgId id)
    {
        PgStat stat = new() { Pg = id.Value, Role = PgRole.Lost };
        if (Map.TryGetPg(id, out PgInfo? info))
        {
            stat.Incarnation = info.Incarnation;
            stat.Commit = info.Reported?.Index ?? 0; // lost as far as this configuration goes
        }
        if (IncarnationOfRemains(id) is { } incarnation) { (stat.Incarnation, stat.Remains) = (incarnation, true); }
        if (info is not null && (stat.Remains || _leftovers.ContainsKey(id)) && ListedAside(info) is { } listed)
        {
            // Otherwise the monitors would take the replica off their list.
            (stat.Aside, stat.AsideId) = (listed.IsRestored ? PgAside.Restored : PgAside.Diverged, listed.Id);
            if (info.Recovery is not { IsPending: true }) { stat.Incarnation = info.Incarnation; }
        }
        return stat;
    }

    private sealed class ReportTimer(OsdShard shard) : TimerEntry
    {
        public override void OnTimer(long nowNanos) => shard.Report();
    }
}
