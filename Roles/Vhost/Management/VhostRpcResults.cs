using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Roles.Vhost.Block;
using Fastblock.Roles.Vhost.Session;

namespace Fastblock.Roles.Vhost.Management;

/// <summary>Results of the management socket, with SPDK's names. Times are in ticks of a nanosecond.</summary>
internal static class VhostRpcResults
{
    /// <summary>Types of requests that other devices of SPDK take, and images do not.</summary>
    private static readonly string[] OtherTypes =
    [
        "reset", "nvme_admin", "nvme_io", "nvme_io_md", "zcopy", "get_zone_info", "zone_management", "zone_append",
        "compare", "compare_and_write", "abort", "seek_hole", "seek_data", "copy", "nvme_iov_md",
    ];

    public static void Controllers(Utf8JsonWriter json, IReadOnlyCollection<(VhostController, SessionInfo?)> rows,
        IReadOnlyList<VhostCore> cores) => List(json, rows, row =>
    {
        (VhostController controller, SessionInfo? session) = row;
        json.WriteString("ctrlr", controller.Name);
        json.WriteString("cpumask", RpcCores.Format(MaskOf(controller.Volume, cores)));
        json.WriteString("socket", controller.Path);
        json.WriteBoolean("connected", session is not null);
        json.WritePropertyName("sessions");
        List<SessionInfo>(json, session is null ? [] : [session], one =>
        {
            json.WriteNumber("vid", one.Number);
            json.WriteNumber("id", one.Number);
            json.WriteString("name", $"{controller.Name}s{one.Number}");
            json.WriteBoolean("started", one.Rings > 0);
            json.WriteNumber("max_queues", one.Rings);
            json.WriteNumber("inflight_task_cnt", one.InFlight);
            json.WriteString("guest", one.Guest);
        });
        json.WriteStartObject("backend_specific");
        json.WriteStartObject("block");
        json.WriteBoolean("readonly", controller.Volume.Spec.IsReadOnly);
        json.WriteString("bdev", controller.Volume.Spec.Name);
        json.WriteString("transport", "vhost_user_blk");
        json.WriteEndObject();
        json.WriteEndObject();
    });

    public static void Bdevs(Utf8JsonWriter json, IReadOnlyCollection<VhostVolume> volumes,
        Func<VhostVolume, Guid> uuidOf) => List(json, volumes, volume =>
    {
        VolumeSpec spec = volume.Spec;
        Guid uuid = uuidOf(volume);
        json.WriteString("name", spec.Name);
        json.WriteStartArray("aliases");
        if (uuid != Guid.Empty) { json.WriteStringValue(uuid); }
        json.WriteEndArray();
        json.WriteString("product_name", "fastblock image");
        json.WriteNumber("block_size", volume.Device.BlockBytes);
        json.WriteNumber("num_blocks", volume.Device.SizeBytes / volume.Device.BlockBytes);
        json.WriteString("uuid", uuid);
        RateLimits.Write(json, "assigned_rate_limits", spec.Limits);
        json.WriteBoolean("claimed", volume.Controller is not null);
        json.WriteBoolean("zoned", false);
        json.WriteStartObject("supported_io_types");
        json.WriteBoolean("read", true);
        foreach (string type in (string[])["write", "unmap", "write_zeroes"])
        {
            json.WriteBoolean(type, !spec.IsReadOnly);
        }
        json.WriteBoolean("flush", true);
        foreach (string type in OtherTypes) { json.WriteBoolean(type, false); }
        json.WriteEndObject();
        json.WriteStartObject("driver_specific");
        json.WriteStartObject("fastblock");
        json.WriteString("pool_name", spec.Image.Pool);
        json.WriteString("image_name", spec.Image.NameInPool);
        json.WriteBoolean("readonly", spec.IsReadOnly);
        json.WriteBoolean("incoming", spec.IsIncoming);
        json.WriteString("problem", volume.Problem);
        json.WriteEndObject();
        json.WriteEndObject();
    });

    public static void Iostat(Utf8JsonWriter json, IReadOnlyCollection<VhostVolume> volumes, long nowNanos)
    {
        json.WriteStartObject();
        json.WriteNumber("tick_rate", Units.NanosPerSecond);
        json.WriteNumber("ticks", nowNanos);
        json.WritePropertyName("bdevs");
        List(json, volumes, volume =>
        {
            DiskStats stats = volume.Stats();
            json.WriteString("name", volume.Spec.Name);
            json.WriteNumber("bytes_read", stats.ReadBytes);
            json.WriteNumber("num_read_ops", stats.Reads);
            json.WriteNumber("bytes_written", stats.WrittenBytes);
            json.WriteNumber("num_write_ops", stats.Writes);
            json.WriteNumber("bytes_unmapped", stats.DiscardedBytes);
            json.WriteNumber("num_unmap_ops", stats.Discards);
            json.WriteNumber("num_flush_ops", stats.Flushes);
            json.WriteNumber("num_errors", stats.Errors);
            Latency(json, "read", stats.ReadLatency);
            Latency(json, "write", stats.WriteLatency);
        });
        json.WriteEndObject();
    }

    /// <summary>Writes the histogram for SPDK's histogram.py, including versions from before 2025: numbers of 64
    /// bits.</summary>
    public static void Histogram(Utf8JsonWriter json, VhostVolume volume)
    {
        DiskHistogram histogram = volume.Histogram;
        json.WriteStartObject();
        json.WriteBase64String("histogram", MemoryMarshal.AsBytes(histogram.Read(volume.Stats()).AsSpan()));
        json.WriteNumber("bucket_shift", histogram.Granularity);
        json.WriteNumber("granularity", histogram.Granularity);
        json.WriteNumber("min_range", histogram.FirstRange);
        json.WriteNumber("max_range", histogram.EndRange);
        json.WriteNumber("tsc_rate", Units.NanosPerSecond);
        json.WriteEndObject();
    }

    public static void Reactors(Utf8JsonWriter json, IReadOnlyList<VhostCore> cores)
    {
        json.WriteStartObject();
        json.WriteNumber("tick_rate", Units.NanosPerSecond);
        json.WriteNumber("pid", Environment.ProcessId);
        json.WritePropertyName("reactors");
        List(json, cores, core =>
        {
            json.WriteNumber("lcore", core.Number);
            json.WriteNumber("disks", core.Disks);
        });
        json.WriteEndObject();
    }

    /// <summary>Returns the cores that may serve the disk's first queue; 0 = the process is not bound to any.</summary>
    private static ulong MaskOf(VhostVolume volume, IReadOnlyList<VhostCore> cores)
    {
        ulong all = 0;
        foreach (VhostCore core in cores) { all |= core.Number < 0 ? 0 : 1UL << core.Number; }
        return volume.Spec.CoreMask == 0 ? all : volume.Spec.CoreMask & all;
    }

    private static void Latency(Utf8JsonWriter json, string what, LatencyHistogram histogram)
    {
        json.WriteNumber(what + "_latency_ticks", histogram.SumNanos);
        json.WriteNumber(what + "_latency_p50_ticks", histogram.Percentile(0.5));
        json.WriteNumber(what + "_latency_p99_ticks", histogram.Percentile(0.99));
    }

    private static void List<T>(Utf8JsonWriter json, IReadOnlyCollection<T> items, Action<T> write)
    {
        json.WriteStartArray();
        foreach (T item in items)
        {
            json.WriteStartObject();
            write(item);
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }
}
