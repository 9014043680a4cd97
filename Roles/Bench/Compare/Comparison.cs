using System;
using System.Collections.Generic;
using System.Globalization;
using System.Text.Json;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Bench.Compare;

/// <summary>The usual way against another one, under several loads.</summary>
/// <param name="ways">Names of the usual way and of the other one.</param>
internal sealed class Comparison(params string[] ways)
{
    /// <summary>Gain from which the other way is worth its set-up.</summary>
    private const double LeastGain = 1.1;

    /// <summary>Part of the speed that it must keep if it only saves processor time.</summary>
    private const double LeastSpeed = 0.95;

    private readonly List<Row> _rows = []; // for each load the usual way, then the other

    /// <summary>True if the other way is the better one.</summary>
    public bool Pays => Speed >= LeastGain || (Speed >= LeastSpeed && Cost <= 1 / LeastGain);

    /// <summary>Says which way to use, and why.</summary>
    public string Advice => string.Create(CultureInfo.InvariantCulture,
        $"{ways[Pays ? 1 : 0]} ({ways[1]} has {Speed:0.00} times the IOPS, for {Cost:0.00} times the processor time)");

    private double Speed => MeanRatio(row => row.Iops);

    private double Cost => MeanRatio(row => row.CpuMicros);

    /// <summary>Measures one load. The ways take turns, and so does the first of them.</summary>
    /// <param name="run">Runs the load once in a way, 0 or 1, and returns the JSON of a bench.</param>
    public void Measure(string load, int rounds, Func<int, string> run)
    {
        List<Row>[] runs = [[], []];
        for (int turn = 0; turn < 2 * rounds; turn++)
        {
            int way = (turn + (turn / 2)) % 2;
            using JsonDocument json = JsonDocument.Parse(run(way));
            JsonElement result = json.RootElement, latency = result.GetProperty("lat_us");
            runs[way].Add(new Row(load, ways[way], result.GetProperty("iops").GetDouble(),
                latency.GetProperty("p50").GetDouble(), latency.GetProperty("p99").GetDouble(),
                result.GetProperty("cpu_us_per_op").GetDouble()));
        }
        foreach (List<Row> rows in runs)
        {
            rows.Sort((one, other) => one.Iops.CompareTo(other.Iops));
            _rows.Add(rows[rows.Count / 2]);
        }
    }

    public void AddTo(TextTable table)
    {
        foreach (Row row in _rows)
        {
            table.Add(row.Load, row.Way, Text(row.Iops, "0"), Text(row.P50Micros, "0.0"), Text(row.P99Micros, "0.0"),
                Text(row.CpuMicros, "0.0"));
        }
    }

    public void WriteJson(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteStartArray("rows");
        foreach (Row row in _rows)
        {
            json.WriteStartObject();
            json.WriteString("load", row.Load);
            json.WriteString("way", row.Way);
            json.WriteNumber("iops", row.Iops);
            json.WriteNumber("p50_us", row.P50Micros);
            json.WriteNumber("p99_us", row.P99Micros);
            json.WriteNumber("cpu_us_per_op", row.CpuMicros);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteString("use", ways[Pays ? 1 : 0]);
        json.WriteEndObject();
    }

    private static string Text(double value, string format) => value.ToString(format, CultureInfo.InvariantCulture);

    /// <summary>Returns the geometric mean, over the loads, of the other way's figure to that of the usual one.
    /// </summary>
    private double MeanRatio(Func<Row, double> figure)
    {
        const double Least = 0.001; // a run may be too short to be charged any processor time
        double product = 1;
        for (int i = 0; i < _rows.Count; i += 2)
        {
            product *= Math.Max(Least, figure(_rows[i + 1])) / Math.Max(Least, figure(_rows[i]));
        }
        return Math.Pow(product, 2.0 / _rows.Count);
    }

    /// <summary>The run with the median rate.</summary>
    private sealed class Row(string load, string way, double iops, double p50Micros, double p99Micros, double cpuMicros)
    {
        public readonly string Load = load, Way = way;
        public readonly double Iops = iops, P50Micros = p50Micros, P99Micros = p99Micros, CpuMicros = cpuMicros;
    }
}
