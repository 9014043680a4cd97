using System;
using System.Collections.Generic;
using System.Globalization;
using System.Text;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Mon.Page;

/// <summary>The hosts and OSDs of the status page. Hosts with a troubled OSD come first, unfolded.</summary>
internal static class HostList
{
    /// <summary>Number of OSDs up to which sound ones have rows. Larger clusters show one line for a sound
    /// host.</summary>
    private const int AllRowsMax = 256;

    /// <summary>Maximum number of rows of one host.</summary>
    private const int HostRowsMax = 32;

    /// <summary>Room for the closing line.</summary>
    private const int EndBytes = 250;

    public static string Write(IReadOnlyCollection<OsdLoad> osds, int bytesMax)
    {
        StringBuilder html = new("<section id=\"hosts\"><h2>Hosts and OSDs</h2>");
        if (osds.Count == 0) { return $"{html}<p>No OSD yet: <code>fastblock osd mkfs</code></p></section>"; }
        SortedDictionary<string, List<OsdLoad>> byHost = new(StringComparer.Ordinal);
        foreach (OsdLoad osd in osds)
        {
            if (!byHost.TryGetValue(osd.Host, out List<OsdLoad>? its)) { byHost.Add(osd.Host, its = []); }
            its.Add(osd);
        }
        List<List<OsdLoad>> all = [.. byHost.Values];
        List<List<OsdLoad>> hosts = all.FindAll(host => host.Exists(IsTroubled));
        int troubled = hosts.Count, shown = 0;
        hosts.AddRange(all.FindAll(host => !host.Exists(IsTroubled)));
        for (; shown < hosts.Count; shown++)
        {
            string host = Host(hosts[shown], osds.Count <= AllRowsMax, isAlone: hosts.Count == 1);
            if (html.Length + host.Length + EndBytes > bytesMax) { break; }
            _ = html.Append(host);
        }
        if (shown < hosts.Count)
        {
            string how = shown < troubled ? $"<b class=\"warn\">{troubled - shown} of them with problems</b>"
                : "all healthy";
            _ = html.Append(CultureInfo.InvariantCulture,
                $"<p class=\"host\">{hosts.Count - shown} more hosts, {how}: <code>fastblock osd tree</code></p>");
        }
        return html.Append("</section>").ToString();
    }

    public static string Percent(double used, double size) =>
        size > 0 ? string.Create(CultureInfo.InvariantCulture, $"{Math.Floor(100 * used / size):0} %") : "-";

    private static bool IsTroubled(OsdLoad osd) => !osd.Up || !osd.In || osd.Full || osd.NearFull;

    private static string Host(List<OsdLoad> osds, bool showsSound, bool isAlone)
    {
        List<OsdLoad> rows = osds.FindAll(IsTroubled);
        bool isTroubled = rows.Count > 0;
        string name = Html.Of(osds[0].Host), line = $"<b>{name}</b> {Line(osds)}";
        if (showsSound) { rows.AddRange(osds.FindAll(osd => !IsTroubled(osd))); }
        if (rows.Count == 0) { return $"<p class=\"host\">{line}</p>"; }
        // The lowest OSD names the host: ids must not have spaces, and must stay the same between two refreshes.
        StringBuilder html = new($"<details id=\"host-{osds[0].Id}\" class=\"{(isTroubled ? "troubled" : "sound")}\""
            + $"{(isTroubled || isAlone ? " open" : "")}><summary id=\"fold-{osds[0].Id}\">{line}</summary>"
            + "<table><thead><tr><th>OSD<th class=\"text\">State<th>Used<th class=\"wide\">Size<th>IOPS<th>Latency"
            + "<th class=\"text wide\">Disk<tbody>");
        int shown = Math.Min(rows.Count, HostRowsMax);
        foreach (OsdLoad osd in rows.GetRange(0, shown))
        {
            string style = !osd.Up || osd.Full ? " err" : IsTroubled(osd) ? " warn" : "";
            IoLoad load = osd.Load ?? new IoLoad();
            float iops = load.Reads + load.Writes;
            _ = html.Append(CultureInfo.InvariantCulture, $"<tr><th scope=\"row\">osd.{osd.Id}"
                + $"<td class=\"text{style}\">{Loads.StateText(osd)}<td>{Percent(osd.UsedBytes, osd.SizeBytes)}"
                + $"<td class=\"wide\">{(osd.SizeBytes > 0 ? SizeText.Format(osd.SizeBytes) : "-")}"
                + $"<td>{(osd.Load is null ? "-" : Loads.IopsText(iops))}"
                + $"<td>{Loads.LatencyText(load.ReadWait + load.WriteWait, iops)}"
                + $"<td class=\"text wide disk\">{(osd.Disk.Length > 0 ? Html.Of(osd.Disk) : "-")}");
        }
        _ = html.Append("</table>");
        if (shown < osds.Count)
        {
            _ = html.Append(CultureInfo.InvariantCulture,
                $"<p class=\"dim\">{osds.Count - shown} more: <code>fastblock top osds</code></p>");
        }
        return html.Append("</details>").ToString();
    }

    /// <summary>Sums a host up: its problems, its room and its I/O.</summary>
    private static string Line(List<OsdLoad> osds)
    {
        int down = 0, full = 0, nearFull = 0, putOut = 0;
        double size = 0, used = 0, iops = 0;
        foreach (OsdLoad osd in osds)
        {
            down += osd.Up ? 0 : 1;
            putOut += osd.In ? 0 : 1;
            full += osd.Full ? 1 : 0;
            nearFull += osd.NearFull && !osd.Full ? 1 : 0;
            (size, used) = (size + osd.SizeBytes, used + osd.UsedBytes);
            iops += osd.Load is { } load ? load.Reads + load.Writes : 0;
        }
        string noun = osds.Count == 1 ? "OSD" : "OSDs";
        return (down > 0 ? $"<span class=\"err\">{down} of {osds.Count} {noun} down</span>" : $"{osds.Count} {noun} up")
            + Count(full, "err", "full") + Count(nearFull, "warn", "nearly full") + Count(putOut, "warn", "out")
            + $" <small>{(size > 0 ? $"{Percent(used, size)} used, " : "")}{Loads.IopsText(iops)} IOPS</small>";

        static string Count(int count, string style, string words) =>
            count > 0 ? $", <span class=\"{style}\">{count} {words}</span>" : "";
    }
}
