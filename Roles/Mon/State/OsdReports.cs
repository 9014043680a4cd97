using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Mon.State;

/// <summary>The recent reports of all OSDs to the leading monitor. They are not stored. Each leadership starts without
/// reports, and gives all OSDs a full grace period.</summary>
internal sealed class OsdReports
{
    /// <summary>Maximum length of a text that is kept of a report.</summary>
    private const int MaxLineLength = 400;

    private readonly OrderedTable<uint, OsdReport> _osds = new();
    private readonly ReplicaStats _replicas = new();
    private bool _hasNews;

    /// <summary>Time at which this monitor's leadership (or its grace period after a pause) began.</summary>
    public long SinceNanos { get; private set; }

    public IEnumerable<OsdReport> All => _osds.Values;

    /// <summary>True if any OSD has been heard since this monitor began to lead.</summary>
    public bool HasAny => _osds.Values.Exists(osd => HasHeard(osd.Id));

    /// <summary>True if any OSD has booted or reported lately. No grace period counts.</summary>
    public bool HearsAny(long nowNanos, long withinNanos)
    {
        foreach (OsdReport osd in _osds.Values)
        {
            long heard = Math.Max(osd.BootedNanos, osd.BeatNanos);
            if (nowNanos - heard < withinNanos) { return true; }
        }
        return false;
    }

    /// <summary>Number of replicas with statistics: for tests.</summary>
    public int ReplicaCount => _replicas.Count;

    /// <inheritdoc cref="MonFacts.Reset"/>
    public void Reset(long nowNanos)
    {
        _osds.Clear();
        _replicas.Clear();
        SinceNanos = nowNanos;
    }

    /// <inheritdoc cref="MonFacts.ExtendGrace"/>
    public void ExtendGrace(long nowNanos)
    {
        SinceNanos = nowNanos;
        foreach (OsdReport osd in _osds.Values) { osd.HeardNanos = nowNanos; }
    }

    public OsdReport Of(OsdId id)
    {
        if (!_osds.TryGetValue(id.Value, out OsdReport? osd))
        {
            osd = new OsdReport { Id = id, HeardNanos = SinceNanos };
            _osds.Add(id.Value, osd);
        }
        return osd;
    }

    /// <returns>False if the OSD has not been heard since this monitor began to lead.</returns>
    public bool TryGet(OsdId id, out OsdReport? osd) => _osds.TryGetValue(id.Value, out osd);

    /// <summary>True if the OSD has booted or reported at this leader. <see cref="Of"/> also makes empty reports.
    /// </summary>
    public bool HasHeard(OsdId id) => TryGet(id, out OsdReport? osd) && (osd!.HasStats || osd.IsBack);

    /// <summary>Returns the time since the OSD was heard; at most since this leadership began.</summary>
    public long SilenceNanos(OsdId id, long nowNanos)
    {
        long heard = _osds.TryGetValue(id.Value, out OsdReport? osd) ? Math.Max(osd.HeardNanos, SinceNanos)
            : SinceNanos;
        return Math.Max(0, nowNanos - heard);
    }

    /// <summary>Finds the OSD that is up and has the oldest statistics. Missing ones have the greatest age.</summary>
    public (OsdId Osd, long AgeNanos) FindOldest(ClusterMap map, long nowNanos)
    {
        (OsdId Osd, long AgeNanos) oldest = default;
        foreach (OsdInfo osd in map.Osds)
        {
            if (!osd.Up) { continue; }
            long age = TryGet(osd.Id, out OsdReport? report) && report!.HasStats ? nowNanos - report.StatsNanos
                : long.MaxValue;
            if (age > oldest.AgeNanos) { oldest = (osd.Id, age); }
        }
        return oldest;
    }

    /// <summary>Returns the statistics of one replica, if its OSD has sent any for this incarnation.</summary>
    public PgStat? StatOf(PgInfo pg, PgMember member) => _replicas.Find(pg, member.Osd).Stat;

    /// <summary>Returns the role in these statistics, without reading them: for loops over all PGs.</summary>
    public PgRole? RoleOf(PgInfo pg, PgMember member) =>
        _replicas.Find(pg, member.Osd) is { Stat: not null } replica ? replica.Role : null;

    /// <inheritdoc cref="OsdReport.OnBooted"/>
    public void OnBooted(OsdId id, long nowNanos)
    {
        OsdReport report = Of(id);
        foreach (PgStat stat in report.Pgs.Values) { _replicas.Remove(id, stat.Pg); }
        report.OnBooted(nowNanos);
    }

    /// <summary>Takes in the statistics of a heartbeat.</summary>
    public void Take(OsdReport report, OsdHeartbeatRequest request, ClusterMap map)
    {
        report.SizeBytes = Math.Clamp(request.SizeBytes, 0, ClusterLimits.MaxDeviceBytes);
        report.UsedBytes = Math.Clamp(request.UsedBytes, 0, report.SizeBytes);
        report.Room = (request.RoomSource, Math.Clamp(request.RoomWantedBytes, 0, ClusterLimits.MaxDeviceBytes),
            Math.Clamp(request.RoomFreeBytes, 0, ClusterLimits.MaxDeviceBytes));
        report.Records = [.. request.ShardRecords.Take(ClusterLimits.MaxShards).Select(Checked)];
        report.LargestImages = [.. request.LargestImages.Take(ClusterLimits.MaxLargestImages).Select(Checked)];
        report.Memory = (Math.Max(0, request.MemoryLimitBytes), request.MemoryOfMachine);
        report.SpareBytes = request.SpareBytes;
        report.Corruptions = request.Corruptions;
        report.HasNoRoom = request.StoreFull;
        report.RefusedSecondsAgo = request.HasRefusedSecondsAgo ? request.RefusedSecondsAgo : null;
        report.FullPeers = [.. request.FullPeers.Take(ClusterLimits.MaxOsds)];
        report.HasOpenMetrics = request.OpenMetrics;
        report.LacksMargins = request.LacksMargins;
        report.Metrics = request.Metrics is { Address.Length: <= ClusterLimits.MaxTextChars } told
            ? new MetricsTarget { Address = told.Address, Tls = told.Tls } : null;
        report.Load = request.Load is null ? null : Loads.Checked(request.Load);
        report.WithoutRdma.Clear();
        for (int i = 0; i < Math.Min(request.WithoutRdma.Count, ClusterLimits.MaxPeersWithoutRdma); i++)
        {
            string line = request.WithoutRdma[i];
            report.WithoutRdma.Add(line[..Math.Min(line.Length, MaxLineLength)]);
        }
        report.OnStats();
        OrderedTable<ulong, PgStat> before = report.Pgs;
        if (request.Full)
        {
            report.Pgs = new OrderedTable<ulong, PgStat>();
            report.Strangers.Clear();
            report.Moved.Clear();
            report.Unlisted.Clear();
        }
        foreach (PgStat stat in request.Pgs)
        {
            _hasNews |= !request.Full || IsNews(before.GetValueOrDefault(stat.Pg), stat);
            _ = report.Moved.Remove(stat.Pg);
            // Only PGs that the map knows are kept, so that a faulty OSD cannot fill the monitor's memory.
            if (stat.Removed || !map.TryGetPg(new PgId(stat.Pg), out PgInfo? pg) || !DataHolders.Contain(pg, report.Id))
            {
                _ = report.Pgs.Remove(stat.Pg, out _);
                _replicas.Remove(report.Id, stat.Pg);
                NoteUnlisted(report, stat, map);
                NoteStranger(report, stat, map);
                continue;
            }
            // No leader corrects the log of a restored replica, and it is in the way of a new one.
            bool isInTheWay = stat.Aside is PgAside.Restored && map.TryGetOsd(report.Id, out OsdInfo? osd)
                && !pg.IsReported(new PgMember(osd.Id, osd.Device));
            if (isInTheWay) { NoteStranger(report, stat, map); }
            else { _ = report.Strangers.Remove(stat.Pg); }
            stat.UsedBytes = Math.Clamp(stat.UsedBytes, 0, report.SizeBytes);
            stat.Objects = Math.Clamp(stat.Objects, 0, uint.MaxValue);
            stat.SnapshotBytes = Math.Clamp(stat.SnapshotBytes, 0, stat.UsedBytes);
            report.Pgs.Set(stat.Pg, stat);
            _replicas.Set(report.Id, stat);
        }
        if (!request.Full) { return; }
        foreach (PgStat old in before.Values)
        {
            if (!report.Pgs.ContainsKey(old.Pg)) { _replicas.Remove(report.Id, old.Pg); }
        }
    }

    /// <summary>Returns true if, since the last call, heartbeats have brought news that a PG or client waits for. The
    /// next tick should then come soon. Reports that OSDs merely repeat must not cause a check of all PGs each
    /// time.</summary>
    public bool TakeNews()
    {
        bool hadNews = _hasNews;
        _hasNews = false;
        return hadNews;
    }

    /// <summary>Keeps only the figures, so that a faulty OSD cannot fill the monitor's memory.</summary>
    private static ImageBytes Checked(ImageBytes told) =>
        new() { Image = told.Image, AllocatedBytes = told.AllocatedBytes, SnapshotBytes = told.SnapshotBytes };

    /// <summary>Bounds the figures, so that sums over all shards cannot overflow.</summary>
    private static ShardRecords Checked(ShardRecords told) => new()
    {
        LogBytes = Math.Clamp(told.LogBytes, 1, Units.TiB),
        RecordBytes = Math.Clamp(told.RecordBytes, 0, Units.TiB),
        SessionBytes = Math.Clamp(told.SessionBytes, 0, Units.TiB),
        Sessions = Math.Clamp(told.Sessions, 0, Units.TiB),
        MemoryBytes = Math.Clamp(told.MemoryBytes, 0, Units.TiB),
        Clogged = told.Clogged,
        Full = told.Full,
        FreeBytes = Math.Clamp(told.FreeBytes, 0, ClusterLimits.MaxDeviceBytes),
        ReserveBytes = Math.Clamp(told.ReserveBytes, 0, ClusterLimits.MaxDeviceBytes),
    };

    private static bool IsNews(PgStat? before, PgStat now) => before is null || now.Membership is not null
        || (before.Role, before.Durable, before.Term) != (now.Role, now.Durable, now.Term)
        || (before.PurgedImages.Count, before.CutImages.Count) != (now.PurgedImages.Count, now.CutImages.Count);

    private static void NoteUnlisted(OsdReport report, PgStat stat, ClusterMap map)
    {
        PgId id = new(stat.Pg);
        _ = report.Unlisted.Remove(id);
        if (stat is { Removed: false, Durable: true, Aside: PgAside.None, Incarnation: > 0 }
            && report.Unlisted.Count < ClusterLimits.MaxPgsPerPool
            && id.Number < ClusterLimits.MaxPgsPerPool && map.TryGetPool(id.Pool, out _) && !map.TryGetPg(id, out _))
        {
            report.Unlisted[id] = stat.Incarnation;
        }
    }

    private static void NoteStranger(OsdReport report, PgStat stat, ClusterMap map)
    {
        bool isStranger = !stat.Removed && map.TryGetPg(new PgId(stat.Pg), out PgInfo? pg)
            && stat.Incarnation == pg.Incarnation
            && stat.ConfigIndex > (pg.Reported?.Index ?? 0);
        if (isStranger)
        {
            report.Strangers[stat.Pg] = stat.ConfigIndex;
            // The map may adopt this word, so it must come from a whole replica.
            if (stat is { Membership: not null, Aside: PgAside.None, Role: not (PgRole.Lost or PgRole.CatchingUp) })
            {
                report.Moved[stat.Pg] = stat;
            }
        }
        else
        {
            _ = report.Strangers.Remove(stat.Pg);
        }
    }
}
