using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Bench.Measure;

internal sealed record BenchResult
{
    public required string Name { get; init; }
    public required long Operations { get; init; }
    public required long Bytes { get; init; }
    public required long Nanos { get; init; }
    public required LatencyHistogram Latency { get; init; }

    /// <summary>CPU time of every process involved.</summary>
    public required long CpuNanos { get; init; }

    /// <summary>Number of processes in <see cref="CpuNanos"/>.</summary>
    public int CpuProcesses { get; init; } = 1;

    /// <summary>Bytes that servers on this machine wrote to their devices during the run. Includes all replicas, and
    /// blocks that moved home from the log.</summary>
    public long WrittenBytes { get; init; }

    /// <summary>Requests to the devices of the OSDs during the run; null = the run has no OSDs.</summary>
    public DeviceWork? Devices { get; init; }

    /// <summary>Null if the OSDs have not told their counts.</summary>
    public KernelWork? Kernel { get; init; }

    /// <summary>Time of the requests by stage; empty if none went to OSDs.</summary>
    public IReadOnlyList<BenchStage> Stages { get; init; } = [];

    /// <summary>Number of blocks whose content was checked; null = no check was requested.</summary>
    public long? VerifiedBlocks { get; init; }

    /// <summary>Seed that repeats the offsets of the run; null = there is none to choose.</summary>
    public ulong? Seed { get; init; }

    public double Iops => Nanos == 0 ? 0 : Operations * (double)Units.NanosPerSecond / Nanos;
    public double MegabytesPerSecond => Nanos == 0 ? 0 : Bytes * 1000.0 / Nanos;
    public double CpuMicrosPerOperation => Operations == 0 ? 0 : CpuNanos / 1000.0 / Operations;

    /// <summary>Bytes written to devices for each byte of the benchmark. Null = the data went elsewhere: to
    /// memory, or to other machines.</summary>
    private double? WrittenPerByte => Bytes > 0 && WrittenBytes >= Bytes ? WrittenBytes / (double)Bytes : null;

    public void WriteText(TextWriter output)
    {
        CultureInfo plain = CultureInfo.InvariantCulture;
        output.WriteLine(string.Create(plain,
            $"{Name}: {Iops:0} IOPS, {MegabytesPerSecond:0.0} MB/s ({Operations} operations in {Nanos / 1e9:0.00} s)"));
        output.WriteLine(string.Create(plain,
            $"  latency us: mean {Latency.MeanNanos / 1e3:0.0}, p50 {Micros(0.5):0.0}, p99 {Micros(0.99):0.0}, "
            + $"p99.9 {Micros(0.999):0.0}, max {Latency.MaxNanos / 1e3:0.0}"));
        foreach (IGrouping<string, BenchStage> stages in Stages.GroupBy(stage => stage.Op))
        {
            output.WriteLine($"  {stages.Key} us, mean/p50/p99: {string.Join(", ", stages.Select(stage =>
                string.Create(plain, $"{stage.Name} {stage.Nanos.MeanNanos / 1e3:0.0}/{Micros(stage.Nanos, 0.5):0.0}/{Micros(stage.Nanos, 0.99):0.0}")))}");
        }
        output.WriteLine(
            string.Create(plain, $"  CPU: {CpuMicrosPerOperation:0.0} us per operation, {CpuProcesses} processes"));
        if (WrittenPerByte is double written)
        {
            output.WriteLine(
                string.Create(plain, $"  devices: {written:0.00} bytes written per byte, all replicas together"));
        }
        if (Devices is not null) { output.WriteLine($"  {Devices.Describe(Operations)}"); }
        if (Kernel is not null) { output.WriteLine($"  {Kernel.Describe(Operations)}"); }
        if (Seed is ulong seed) { output.WriteLine(string.Create(plain, $"  seed: {seed}")); }
        if (VerifiedBlocks is long blocks)
        {
            output.WriteLine(blocks == 0 ? "  verified: nothing, since this run has written no block"
                : string.Create(plain, $"  verified: {blocks} blocks, all as written"));
        }
    }

    public void WriteJson(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteString("name", Name);
        json.WriteNumber("iops", Rounded(Iops));
        json.WriteNumber("mb_s", Rounded(MegabytesPerSecond));
        json.WriteStartObject("lat_us");
        json.WriteNumber("mean", Rounded(Latency.MeanNanos / 1e3));
        json.WriteNumber("p50", Rounded(Micros(0.5)));
        json.WriteNumber("p99", Rounded(Micros(0.99)));
        json.WriteNumber("p99_9", Rounded(Micros(0.999)));
        json.WriteNumber("max", Rounded(Latency.MaxNanos / 1e3));
        json.WriteEndObject();
        foreach (IGrouping<string, BenchStage> stages in Stages.GroupBy(stage => stage.Op))
        {
            WriteStages(json, $"{stages.Key}_stages_us", stages, nanos => nanos.MeanNanos / 1e3);
            WriteStages(json, $"{stages.Key}_stages_p50_us", stages, nanos => Micros(nanos, 0.5));
            WriteStages(json, $"{stages.Key}_stages_p99_us", stages, nanos => Micros(nanos, 0.99));
        }
        json.WriteNumber("cpu_us_per_op", Rounded(CpuMicrosPerOperation));
        json.WriteNumber("cpu_processes", CpuProcesses);
        if (WrittenPerByte is double written) { json.WriteNumber("device_bytes_per_byte", Rounded(written)); }
        Devices?.WriteJson(json, Operations);
        Kernel?.WriteJson(json, Operations);
        json.WriteNumber("operations", Operations);
        json.WriteNumber("bytes", Bytes);
        json.WriteNumber("seconds", Rounded(Nanos / 1e9));
        if (Seed is ulong seed) { json.WriteNumber("seed", seed); }
        if (VerifiedBlocks is long blocks) { json.WriteNumber("verified_blocks", blocks); }
        json.WriteEndObject();
    }

    private static void WriteStages(Utf8JsonWriter json, string key, IEnumerable<BenchStage> stages,
        Func<LatencyHistogram, double> micros)
    {
        json.WriteStartObject(key);
        foreach (BenchStage stage in stages) { json.WriteNumber(stage.Name, Rounded(micros(stage.Nanos))); }
        json.WriteEndObject();
    }

    private double Micros(double fraction) => Micros(Latency, fraction);

    private static double Micros(LatencyHistogram nanos, double fraction) => nanos.Percentile(fraction) / 1e3;

    private static double Rounded(double value) => Math.Round(value, 3);
}
