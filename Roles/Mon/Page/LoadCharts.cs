using System;
using System.Globalization;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Mon.Page;

/// <summary>Draws a <see cref="LoadHistory"/> as three charts of inline SVG. Reads and writes differ in their strokes,
/// and a text below each chart says what the lines show.</summary>
internal static class LoadCharts
{
    /// <summary>Height of a chart in the units of its drawing.</summary>
    private const int Height = 50;

    /// <summary>An amount and its weight, such as the time waited and the operations. Weight 0 = no value.</summary>
    private delegate (double Amount, double Weight) Figure(IoLoad load);

    public static string Write(IoLoad?[] hour) => "<section id=\"hour\"><h2>The last hour</h2>"
        + (Array.TrueForAll(hour, load => load is null) ? "<p class=\"dim\">This monitor has no figures yet.</p>"
            : "<div class=\"charts\">"
                + Chart("IOPS", hour, load => (load.Reads, 1), load => (load.Writes, 1), Loads.IopsText)
                + Chart("Throughput", hour, load => (load.ReadBytes, 1), load => (load.WriteBytes, 1), Loads.BytesText)
                + Chart("Latency", hour, load => (load.ReadWait, load.Reads), load => (load.WriteWait, load.Writes),
                    seconds => Loads.LatencyText(seconds, 1), zero: "too short to measure")
                + "</div>")
        + "</section>";

    /// <param name="zero">Text for a line whose values are all 0.</param>
    private static string Chart(string name, IoLoad?[] hour, Figure read, Figure write, Func<double, string> text,
        string zero = "none")
    {
        Line reads = new(hour, read), writes = new(hour, write);
        double top = Math.Max(reads.Peak, writes.Peak);
        return $"<figure><figcaption><b>{name}</b> <small>{(top > 0 ? $"0 to {text(top)}" : "no I/O")}</small>"
            + $"</figcaption><svg role=\"img\" aria-label=\"{name} in the last hour, as summed up below\" "
            + $"viewBox=\"0 0 {hour.Length - 1} {Height}\" preserveAspectRatio=\"none\">"
            + $"<path class=\"reads\" d=\"{reads.Path(top)}\"/><path class=\"writes\" d=\"{writes.Path(top)}\"/></svg>"
            + "<p class=\"axis dim\" aria-hidden=\"true\"><span>1 h ago</span><span>30 min</span><span>now</span></p>"
            + $"<p><i class=\"reads\"></i>Reads: {reads.Describe(text, zero)}</p>"
            + $"<p><i class=\"writes\"></i>Writes: {writes.Describe(text, zero)}</p></figure>";
    }

    private sealed class Line
    {
        private readonly double?[] _values;
        private readonly double _mean;
        private readonly int _peakAt;

        public Line(IoLoad?[] hour, Figure figure)
        {
            _values = new double?[hour.Length];
            (double amounts, double weights) = (0, 0);
            for (int i = 0; i < hour.Length; i++)
            {
                (double amount, double weight) = hour[i] is { } load ? figure(load) : (0, 0);
                if (weight <= 0) { continue; }
                (amounts, weights) = (amounts + amount, weights + weight);
                _values[i] = amount / weight;
                if (amount / weight >= Peak) { (Peak, _peakAt) = (amount / weight, i); }
            }
            _mean = weights > 0 ? amounts / weights : 0;
        }

        public double Peak { get; }

        public string Describe(Func<double, string> text, string zero)
        {
            long minutes = (_values.Length - 1 - _peakAt) * LoadHistory.StepNanos / (60 * Units.NanosPerSecond);
            return Array.TrueForAll(_values, value => value is null) ? "none" : Peak == 0 ? zero
                : $"mean {text(_mean)}, peak {text(Peak)} ({(minutes == 0 ? "now" : $"{minutes} min ago")})";
        }

        /// <summary>Returns the line in relative steps. It has gaps where values are missing, and a dot for a single
        /// value.</summary>
        public string Path(double top)
        {
            StringBuilder path = new();
            int? last = null;
            for (int x = 0; x < _values.Length; x++)
            {
                int? y = _values[x] is { } value ? Height - (int)Math.Round(top > 0 ? value / top * Height : 0) : null;
                if (y is not null)
                {
                    _ = last is null ? path.Append(CultureInfo.InvariantCulture, $"M{x} {y}l0 0")
                        : path.Append(CultureInfo.InvariantCulture, $" 1 {y - last}");
                }
                last = y;
            }
            return path.ToString();
        }
    }
}
