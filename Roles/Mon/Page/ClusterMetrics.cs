using System.Globalization;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Mon.Page;

/// <summary>Metrics of the whole cluster. Only the leading monitor has them, so that sums count everything once. They
/// are left out when they would be old.</summary>
internal static class ClusterMetrics
{
    public static void Add(GaugeSet gauges, ClusterSight sight)
    {
        if (sight is not { Gap: SightGap.None, Leads: true, Overview: { } overview }) { return; }
        StatusResult status = overview.Status;
        AddHealth(gauges, status.Health);
        int members = 0, inQuorum = 0;
        foreach (MonStatus mon in status.Mons)
        {
            members += mon.State is MonRecordState.MonMember ? 1 : 0;
            inQuorum += mon.InQuorum ? 1 : 0;
        }
        gauges.Add("fastblock_mon_monitors", "Monitors of the cluster.", members);
        gauges.Add("fastblock_mon_monitors_in_quorum", "Monitors that take part.", inQuorum);
        gauges.Add("fastblock_mon_osds", "OSDs of the cluster.", status.Osds);
        gauges.Add("fastblock_mon_osds_up", "OSDs that are up.", status.OsdsUp);
        gauges.Add("fastblock_mon_osds_in", "OSDs that are given data.", status.OsdsIn);
        gauges.Add("fastblock_mon_size_bytes", "Size of all OSDs.", status.SizeBytes);
        gauges.Add("fastblock_mon_used_bytes", "Space taken on all OSDs.", status.UsedBytes);
        gauges.Add("fastblock_mon_trash_images", "Images in the trash.", status.ImagesInTrash);
        foreach (OsdLoad osd in overview.Osds)
        {
            gauges.Add("fastblock_mon_osd_up", "1 while the OSD is up.", osd.Up ? 1 : 0,
                ("osd", osd.Id.ToString(CultureInfo.InvariantCulture)), ("host", osd.Host));
        }
        foreach (PoolUsage pool in overview.Pools) { AddPool(gauges, pool); }
        AddBackups(gauges, overview);
        foreach (ImageLoad image in overview.Images.Images)
        {
            IoLoad load = image.Load;
            AddImage(gauges, image, "read", load.Reads, load.ReadBytes, load.ReadWait);
            AddImage(gauges, image, "write", load.Writes, load.WriteBytes, load.WriteWait);
            gauges.Add("fastblock_mon_image_stalled", "1 while the image has I/O in flight, and none of it ends.",
                load.Stalled ? 1 : 0, ("image", image.Name));
            gauges.Add("fastblock_mon_image_throttled", "1 while I/O of the image waits for a limit.",
                load.Throttled > 0 ? 1 : 0, ("image", image.Name));
        }
    }

    private static void AddHealth(GaugeSet gauges, HealthResult health)
    {
        gauges.Add("fastblock_mon_health_status", "0 = HEALTH_OK, 1 = HEALTH_WARN, 2 = HEALTH_ERR.", (int)health.Level);
        foreach (HealthCode code in HealthCode.All)
        {
            bool isRaised = false;
            foreach (HealthItem item in health.Items) { isRaised |= item.Code == code.Name; }
            string level = code.Level switch
            {
                HealthLevel.HealthOk => "info",
                HealthLevel.HealthWarn => "warn",
                _ => "err",
            };
            gauges.Add("fastblock_mon_health", "1 while 'fastblock health' shows the code, else 0.", isRaised ? 1 : 0,
                ("code", code.Name), ("level", level));
        }
    }

    private static void AddBackups(GaugeSet gauges, OverviewResult overview)
    {
        gauges.Add("fastblock_mon_workers", "Workers that run.", overview.Workers);
        gauges.Add("fastblock_mon_backup_volumes", "Volumes with a plan or a mirror, once for each repository.",
            overview.BackupVolumes);
        gauges.Add("fastblock_mon_backup_volumes_late", "Those whose backup or mirror is late.", overview.BackupsLate);
        foreach (VolumeBackup one in overview.Backups)
        {
            // Prometheus would rename a label "role", since the targets have one.
            (string, string)[] labels = [("volume", one.Name), ("repo", one.Repo), ("side", one.Role),
                ("series", one.Series.ToString(CultureInfo.InvariantCulture))];
            gauges.Add("fastblock_mon_backup_late", "1 while the volume's backup or mirror is late.", one.Late ? 1 : 0,
                labels);
            if (one.AgeMs < 0) { continue; }
            gauges.Add("fastblock_mon_backup_age_seconds", "Age of the volume's last complete backup, if it has one.",
                one.AgeMs / 1000, labels);
        }
    }

    private static void AddPool(GaugeSet gauges, PoolUsage pool)
    {
        (string, string) name = ("pool", pool.Name);
        gauges.Add("fastblock_mon_pool_provisioned_bytes", "Sum of the sizes of the pool's images.",
            pool.ProvisionedBytes, name);
        gauges.Add("fastblock_mon_pool_stored_bytes", "One copy of the pool's data.", pool.StoredBytes, name);
        gauges.Add("fastblock_mon_pool_snapshots", "Snapshots of the pool's images.", pool.Snapshots, name);
        gauges.Add("fastblock_mon_pool_snapshot_bytes", "The part of one copy that only snapshots need.",
            pool.SnapshotBytes, name);
        gauges.Add("fastblock_mon_pool_used_bytes", "All copies of the pool's data.", pool.UsedBytes, name);
        gauges.Add("fastblock_mon_pool_available_bytes",
            "Free space for one copy until an OSD or the pool's quota is full.",
            pool.AvailableBytes, name);
        gauges.Add("fastblock_mon_pool_max_provisioned_bytes", "Quota for the sizes of the pool's images; 0 = none.",
            pool.MaxProvisionedBytes, name);
        gauges.Add("fastblock_mon_pool_max_used_bytes", "Quota for one copy of the pool's data; 0 = none.",
            pool.MaxUsedBytes, name);
    }

    private static void AddImage(GaugeSet gauges, ImageLoad image, string op, float iops, float bytes, float wait)
    {
        (string, string)[] labels = [("image", image.Name), ("op", op)];
        gauges.Add("fastblock_mon_image_iops", "Reads or writes of the image per second.", iops, labels);
        gauges.Add("fastblock_mon_image_bytes_per_second", "Data read from the image, or written to it.", bytes,
            labels);
        gauges.Add("fastblock_mon_image_latency_seconds", "Mean latency as the image's clients see it; 0 without I/O.",
            Loads.Latency(wait, iops), labels);
    }
}
