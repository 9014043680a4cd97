using System;
using System.Globalization;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Shared.Metrics;

/// <summary>Arithmetic and words for live figures.</summary>
internal static class Loads
{
    /// <summary>Most OSDs that one client names as not reached.</summary>
    public const int CutOffMax = 16;

    /// <summary>Largest rate that is believed. Sums of all senders stay finite.</summary>
    private const float RateMax = 1e13f;

    /// <summary>Returns a copy of a peer's figures, without negative, infinite or undefined numbers.</summary>
    public static IoLoad Checked(IoLoad told)
    {
        IoLoad load = new();
        CopyChecked(told, load);
        return load;
    }

    /// <summary>As <see cref="Checked"/>, but overwrites earlier figures.</summary>
    public static void CopyChecked(IoLoad told, IoLoad into)
    {
        static float Rate(float rate) => rate is >= 1e-9f and <= RateMax ? rate : 0;

        (into.Reads, into.Writes) = (Rate(told.Reads), Rate(told.Writes));
        (into.ReadBytes, into.WriteBytes) = (Rate(told.ReadBytes), Rate(told.WriteBytes));
        (into.ReadWait, into.WriteWait) = (Rate(told.ReadWait), Rate(told.WriteWait));
        (into.Throttled, into.InFlight, into.Stalled) = (Rate(told.Throttled), told.InFlight, told.Stalled);
        into.CutOff.Clear();
        if (told.CutOff.Count > 0) { into.CutOff.Add(System.Linq.Enumerable.Take(told.CutOff, CutOffMax)); }
    }

    public static void Add(IoLoad sum, IoLoad? more)
    {
        if (more is null) { return; }
        (sum.Reads, sum.Writes) = (sum.Reads + more.Reads, sum.Writes + more.Writes);
        (sum.ReadBytes, sum.WriteBytes) = (sum.ReadBytes + more.ReadBytes, sum.WriteBytes + more.WriteBytes);
        (sum.ReadWait, sum.WriteWait) = (sum.ReadWait + more.ReadWait, sum.WriteWait + more.WriteWait);
        sum.InFlight = (uint)Math.Min(uint.MaxValue, (long)sum.InFlight + more.InFlight);
        sum.Throttled += more.Throttled;
        sum.Stalled |= more.Stalled;
    }

    /// <summary>Returns the mean latency in seconds; 0 without operations.</summary>
    public static double Latency(double wait, double operations) => operations > 0 ? wait / operations : 0;

    /// <summary>Returns the number by which rows are sorted, the largest first.</summary>
    public static double Rank(IoLoad? load, LoadOrder order) => load is null ? -1
        : load.Stalled ? double.MaxValue
        : order is LoadOrder.Bytes ? load.ReadBytes + load.WriteBytes
        : order is LoadOrder.Latency ? Latency(load.ReadWait + load.WriteWait, load.Reads + load.Writes)
        : load.Reads + load.Writes;

    /// <summary>Returns "0", "0.3" or "12,400".</summary>
    public static string IopsText(double iops) =>
        iops.ToString(iops < 10 ? "0.#" : "#,0", CultureInfo.InvariantCulture);

    /// <summary>Returns "48.4 MiB/s".</summary>
    public static string BytesText(double perSecond) => $"{SizeText.Format((long)Math.Clamp(perSecond, 0, 1e18))}/s";

    /// <summary>Returns "0.25 ms" or "1.5 s"; "-" without operations.</summary>
    public static string LatencyText(double wait, double operations)
    {
        double millis = Latency(wait, operations) * 1000;
        return operations <= 0 ? "-"
            : millis >= 999.5 ? string.Create(CultureInfo.InvariantCulture, $"{millis / 1000:0.0} s")
            : $"{millis.ToString(millis < 10 ? "0.00" : "0", CultureInfo.InvariantCulture)} ms";
    }

    /// <summary>Returns the state of an OSD in words: "up", "down, out", "up, nearly full".</summary>
    public static string StateText(OsdLoad osd) => (osd.Up ? "up" : "down") + (osd.In ? "" : ", out")
        + (osd.Full ? ", full" : osd.NearFull ? ", nearly full" : "");

    /// <summary>Returns the machine that uses an image, and the number of further clients: "host1 +2".</summary>
    public static string ClientsText(ImageLoad image) =>
        image.Clients > 1 ? $"{image.Host} +{image.Clients - 1}" : image.Host;
}
