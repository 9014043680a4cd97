using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Bench.Measure;

/// <summary>What the benchmark and all OSDs have asked of the kernel, and what that has asked of their disks. Unlike
/// times, these counts hardly depend on the machine's speed.</summary>
/// <param name="Shards">Counts of each shard of an OSD.</param>
/// <param name="Client">Counts of all reactors of the benchmark.</param>
internal sealed record KernelWork(IReadOnlyList<KernelCounts> Shards, KernelCounts Client)
{
    private bool HasDisks => Shards.All(shard => shard.Disk.Length > 0);

    /// <returns>Null unless all OSDs have told their counts.</returns>
    public static KernelWork? Of(DeviceWork devices, KernelCounts client) =>
        devices.WhyNot is null && devices.Shards.All(shard => shard.Kernel is not null)
            ? new KernelWork([.. devices.Shards.Select(shard => shard.Kernel)], client) : null;

    /// <summary>Adds up the counts of reactors in this process.</summary>
    public static KernelCounts CountsOf(IEnumerable<Reactor> reactors)
    {
        KernelCounts sum = new();
        foreach (Reactor reactor in reactors.Distinct())
        {
            if (reactor.Source is not UringEventSource ring) { continue; }
            (sum.Sends, sum.RingEntries) = (sum.Sends + ring.Sends, sum.RingEntries + ring.Entries);
        }
        return sum;
    }

    public static KernelCounts Between(KernelCounts then, KernelCounts now) => new()
    {
        Sends = now.Sends - then.Sends,
        RingEntries = now.RingEntries - then.RingEntries,
        Disk = now.Disk == then.Disk ? now.Disk : "",
        DiskReads = now.DiskReads - then.DiskReads,
        DiskWrites = now.DiskWrites - then.DiskWrites,
        DiskWrittenBytes = now.DiskWrittenBytes - then.DiskWrittenBytes,
        DiskFlushes = now.DiskFlushes - then.DiskFlushes,
    };

    /// <summary>Returns the line of the result, with the counts for each of a run's operations.</summary>
    public string Describe(long operations)
    {
        double[] each = [.. Each(operations).Select(figure => figure.Value)];
        CultureInfo plain = CultureInfo.InvariantCulture;
        return string.Create(plain, $"kernel per operation: {each[0]:0.000} sends, {each[1]:0.000} ring entries")
            + (!HasDisks ? "" : string.Create(plain, $"; whole disks: {each[2]:0.000} reads, {each[3]:0.000} writes "
                + $"({each[4]:0} bytes), {each[5]:0.000} flushes"));
    }

    /// <summary>Writes the same as a field of the result.</summary>
    public void WriteJson(Utf8JsonWriter json, long operations)
    {
        json.WriteStartObject("kernel_per_op");
        foreach ((string name, double value) in Each(operations)) { json.WriteNumber(name, double.Round(value, 4)); }
        json.WriteEndObject();
    }

    private IEnumerable<(string Name, double Value)> Each(long operations)
    {
        double count = long.Max(1, operations);
        yield return ("sends", Shards.Append(Client).Sum(reactor => reactor.Sends / count));
        yield return ("ring_entries", Shards.Append(Client).Sum(reactor => reactor.RingEntries / count));
        if (!HasDisks) { yield break; }
        KernelCounts[] disks = [.. Shards.DistinctBy(shard => shard.Disk, StringComparer.Ordinal)];
        yield return ("disk_reads", disks.Sum(disk => disk.DiskReads / count));
        yield return ("disk_writes", disks.Sum(disk => disk.DiskWrites / count));
        yield return ("disk_written_bytes", disks.Sum(disk => disk.DiskWrittenBytes / count));
        yield return ("disk_flushes", disks.Sum(disk => disk.DiskFlushes / count));
    }
}
