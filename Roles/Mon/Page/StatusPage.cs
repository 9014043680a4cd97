using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Mon.Page;

/// <summary>Writes the status page. Every text of the cluster passes through <see cref="Html"/>. Lists end where the
/// page would grow beyond <see cref="BytesMax"/>, and say how much they leave out. No state is shown by colour
/// alone.</summary>
internal static class StatusPage
{
    public const int BytesMax = 96_000;

    private const int ImagesShown = 20, PoolsShown = 12, BackupsShown = 10, DetailsShown = 4;

    /// <summary>Bytes of problems after which further ones come without details.</summary>
    private const int DetailBytesMax = 10_000;

    /// <summary>The same for notes, which matter less. The advice of all codes must fit beside the details.</summary>
    private const int NoteDetailBytesMax = 4_000;

    /// <param name="ageMillis">Age of the overview.</param>
    /// <param name="wallMillis">The present time.</param>
    /// <param name="hour">Samples of the <see cref="LoadHistory"/>.</param>
    public static string Write(ClusterSight sight, long ageMillis, long wallMillis, IoLoad?[] hour)
    {
        OverviewResult? overview = sight.Overview;
        string time = WallTime.Format(wallMillis - ageMillis), age = Duration(ageMillis / 1000);
        (string style, string sign, string headline) = Verdict(sight);
        string cluster = overview is not null && UuidBytes.TryRead(overview.Status.ClusterUuid, out Guid uuid)
            ? $"cluster {uuid.ToString()[..8]}, " : "";
        string seenBy = sight.Mons.Count > 0 ? $"seen by mon.{sight.Mon}" : "";
        string state = sight.Gap is not SightGap.None ? $"{WhyNot(sight)}</p></div>{Advice(sight)}"
            : $"{Summary(overview!)}As of {time}{(ageMillis >= 3000 ? $", {age} ago" : "")}</p></div>";
        string head = $"""
            <!DOCTYPE html>
            <html lang="en"><head><meta charset="utf-8">
            <meta name="viewport" content="width=device-width,initial-scale=1">
            <title>{headline} - fastblock</title><link rel="icon" href="data:,">
            <noscript><meta http-equiv="refresh" content="10"></noscript>
            <style>{PageAssets.Style}</style></head><body>
            <header><p id="top"><b>fastblock</b> {cluster}{seenBy}</p>
            <div id="lost" class="banner" role="alert"><h1>No answer: this page is old</h1>
            <p>Everything below is from <span id="then">{time}</span>.<span id="silence" aria-hidden="true"></span></p>
            <p>The monitor or the network to it is down. Open the page of another monitor.</p></div></header>
            <main id="main"><div id="state" class="banner {style}">
            <div role="status"><h1><span aria-hidden="true">{sign}</span> {headline}</h1></div><p>{state}
            """;
        string tail = $"""
            </main><footer>This page only reads. For programs: <a href="metrics">/metrics</a>,
            <a href="health">/health</a>, <a href="targets">/targets</a>.</footer>
            <script>{PageAssets.Script}</script></body></html>

            """;
        if (overview is null) { return head + tail; }
        // Old figures are folded away: "3 of 3 in quorum" must not stand below "No quorum".
        bool isOld = sight.Gap is not SightGap.None;
        List<HealthItem> notes = Items(overview.Status.Health, HealthLevel.HealthOk);
        head += !isOld ? "<div>"
            : $"<details id=\"old\"><summary id=\"fold-old\">Last known state, {age} old ({time})</summary>";
        head += $"{Cards("What is wrong", Problems(overview.Status.Health))}{Tiles(overview)}{LoadCharts.Write(hour)}"
            + $"<div class=\"columns\"><div>{Recovery(overview.Status.Recovery)}{Room(overview)}"
            + Backups(overview) + Largest(overview);
        tail = $"</div><div>{Images(overview.Images)}{Mons(overview.Status)}{Cards("Notes", notes)}</div></div>"
            + $"{(isOld ? "</details>" : "</div>")}{tail}";
        return head + HostList.Write(overview.Osds, BytesMax - head.Length - tail.Length) + tail;
    }

    private static (string Style, string Sign, string Headline) Verdict(ClusterSight sight) => sight.Gap switch
    {
        SightGap.None => sight.Overview!.Status.Health.Level switch
        {
            HealthLevel.HealthOk => ("ok", "&#10003;", "Healthy"),
            HealthLevel.HealthWarn => ("warn", "&#9650;", "Needs attention"),
            _ => ("err", "&#10005;", "Error: act now"),
        },
        SightGap.NoQuorum => ("err", "&#10005;", "No quorum"),
        _ => ("unknown", "?", "State unknown"),
    };

    /// <summary>Names the worst problem, and the harm to clients.</summary>
    private static string Summary(OverviewResult overview)
    {
        List<HealthItem> items = Problems(overview.Status.Health);
        int stalled = 0;
        foreach (ImageLoad image in overview.Images.Images) { stalled += image.Load.Stalled ? 1 : 0; }
        string more = items.Count > 1 ? $", and {items.Count - 1} more below" : "";
        string images = stalled == 1 ? "1 image"
            : $"{stalled}{(stalled == MonLimits.ImagesWatched ? " or more" : "")} images";
        return (items.Count == 0 ? "" : $"<b>{Html.Of(items[0].Summary)}</b>{more}<br>")
            + (stalled == 0 ? "" : $"<b>The I/O of {images} is stalled</b><br>");
    }

    private static string WhyNot(ClusterSight sight) => sight.Gap switch
    {
        SightGap.NoQuorum => $"mon.{sight.Mon} reaches no majority of the monitors, and does not know how the cluster "
            + "is. Without a majority commands fail and no image can be opened; running clients go on.",
        SightGap.Election => "The monitors are electing a leader. That usually takes a second.",
        SightGap.LeaderSilent => "The leading monitor does not answer this one.",
        _ => "No fresh figures came in time. This monitor or the leading one is starting, overloaded or stuck.",
    };

    private static string Advice(ClusterSight sight)
    {
        string advice = sight.Gap switch
        {
            SightGap.NoQuorum => "Start the monitors that are down, or repair the network between them. If the page of "
                + "another monitor is fine, only this one is cut off.",
            _ => "If this stays, open the page of another monitor, and read the logs of the monitors.",
        };
        StringBuilder mons = new();
        foreach (MonInfo mon in sight.Mons)
        {
            _ = mons.Append(CultureInfo.InvariantCulture,
                $"<li>mon.{mon.Id.Value} at {mon.Address}{(mon.Id.Value == sight.Mon ? " (this one)" : "")}</li>");
        }
        return $"<section><h2>What to do</h2><p>{advice}</p><ul>{mons}</ul></section>";
    }

    private static List<HealthItem> Items(HealthResult health, HealthLevel level) =>
        new List<HealthItem>(health.Items).FindAll(item => item.Level == level);

    private static List<HealthItem> Problems(HealthResult health) =>
        [.. Items(health, HealthLevel.HealthErr), .. Items(health, HealthLevel.HealthWarn)];

    /// <summary>Without items the element stays, empty: the script then finds the later ones in their places.</summary>
    private static string Cards(string heading, List<HealthItem> items)
    {
        if (items.Count == 0) { return "<div></div>"; }
        StringBuilder html = new($"<section><h2>{heading}</h2><div class=\"items\">");
        foreach (HealthItem item in items)
        {
            (string style, string word) = item.Level switch
            {
                HealthLevel.HealthOk => ("note", "Note"),
                HealthLevel.HealthWarn => ("warn", "Warning"),
                _ => ("err", "Error"),
            };
            _ = html.Append(CultureInfo.InvariantCulture, $"<div class=\"item {style}\"><h3>{Html.Of(item.Summary)} "
                + $"<small>{word} {Html.Of(item.Code)}</small></h3><ul>");
            int bytesMax = item.Level is HealthLevel.HealthOk ? NoteDetailBytesMax : DetailBytesMax;
            int shown = 0;
            for (; shown < Math.Min(item.Details.Count, DetailsShown) && html.Length < bytesMax; shown++)
            {
                _ = html.Append("<li>").Append(Html.Of(item.Details[shown], charsMax: 200)).Append("</li>");
            }
            if (shown < item.Details.Count) { _ = html.Append("<li>more: <code>fastblock health</code></li>"); }
            _ = html.Append(item.Level is HealthLevel.HealthOk ? "</ul><p>" : "</ul><p><b>What to do:</b> ")
                .Append(Html.WithCommands(item.Advice)).Append("</p></div>");
        }
        return html.Append("</div></section>").ToString();
    }

    private static string Tiles(OverviewResult overview)
    {
        StatusResult status = overview.Status;
        uint inQuorum = 0;
        foreach (MonStatus mon in status.Mons) { inQuorum += mon.InQuorum ? 1u : 0; }
        IoLoad io = LoadHistory.SumOf(overview);
        long inactive = (long)status.Pgs - status.PgsActive;
        return "<dl class=\"tiles\">"
            + Share("OSDs up", status.OsdsUp, status.Osds, $"{status.OsdsIn} in")
            + Share("Monitors in quorum", inQuorum, (uint)status.Mons.Count, $"{(status.Mons.Count / 2) + 1} needed")
            + Share("PGs clean", status.PgsClean, status.Pgs,
                inactive > 0 ? $"<span class=\"err\">{inactive} without I/O</span>"
                : status.SplitsLeft > 0 ? $"{status.SplitsLeft} splits left" : "all serve I/O")
            + Tile("I/O of clients", $"<b>{Loads.IopsText(io.Reads + io.Writes)} IOPS</b>",
                Loads.BytesText(io.ReadBytes + io.WriteBytes))
            + "</dl>";

        static string Share(string name, uint good, uint all, string note) =>
            Tile(name, $"<b{(good < all ? " class=\"warn\"" : "")}>{good} of {all}</b>", note);

        static string Tile(string name, string figure, string note) =>
            $"<div><dt>{name}</dt><dd>{figure}<small>{note}</small></dd></div>";
    }

    private static string Recovery(RecoveryStatus? recovery)
    {
        string text = "<p class=\"dim\">Nothing is being copied.</p>";
        if (recovery is not null && (long)recovery.PgsMoving + recovery.PgsWaiting + recovery.PgsCatchingUp > 0)
        {
            string left = recovery.SecondsLeft switch
            {
                < 0 => "time left not known",
                > 30 * 86_400 => "hardly moving",
                _ => $"about {Duration(recovery.SecondsLeft)} left",
            };
            text = recovery.BytesLeft == 0 ? "<p><b>PGs are changing their OSDs</b></p><p>"
                : $"<p><b>{SizeText.Format(recovery.BytesLeft)} to copy, {left}</b></p>"
                    + $"<p>{Loads.BytesText(recovery.BytesPerSecond)}; ";
            text += $"PGs: {recovery.PgsMoving} moving, "
                + $"{recovery.PgsWaiting} waiting, {recovery.PgsCatchingUp} catching up</p>";
        }
        return $"<section><h2>Recovery</h2>{text}</section>";
    }

    private static string Room(OverviewResult overview)
    {
        (long size, long used) = (overview.Status.SizeBytes, overview.Status.UsedBytes);
        bool isFull = overview.Pools.Any(pool => pool.Full)
            || overview.Osds.Any(osd => osd is { Up: true, Full: true });
        StringBuilder html = new($"<section><h2>Space</h2><p><b>{HostList.Percent(used, size)} used</b>: "
            + $"{SizeText.Format(used)} of {SizeText.Format(size)}, all copies counted"
            + (isFull ? "; <b class=\"err\">a pool or an OSD is full</b></p><meter class=\"err\"" : "</p><meter")
            + $" aria-label=\"Space used\" max=\"{Math.Max(1, size)}\" value=\"{used}\"></meter>");
        List<PoolUsage> pools = [.. overview.Pools];
        if (pools.Count == 0) { return $"{html}<p>No pool yet: <code>fastblock pool create NAME</code></p></section>"; }
        pools.Sort((a, b) => a.StoredBytes != b.StoredBytes ? b.StoredBytes.CompareTo(a.StoredBytes)
            : a.Id.CompareTo(b.Id));
        _ = html.Append("<table><thead><tr><th>Pool<th>Images<th class=\"wide\">Provisioned<th>Stored"
            + "<th class=\"wide\">In snapshots<th>Available<tbody>");
        foreach (PoolUsage pool in pools.GetRange(0, Math.Min(pools.Count, PoolsShown)))
        {
            _ = html.Append(CultureInfo.InvariantCulture, $"<tr><th scope=\"row\">{Html.Of(pool.Name)}<td>{pool.Images}"
                + $"<td class=\"wide\">{SizeText.Format(pool.ProvisionedBytes)}<td>{SizeText.Format(pool.StoredBytes)}"
                + $"<td class=\"wide\">{SizeText.Format(pool.SnapshotBytes)}"
                + $"{(pool.Full ? "<td class=\"err\">full" : "<td>" + SizeText.Format(pool.AvailableBytes))}");
        }
        return $"{html}</table>{More(pools.Count - PoolsShown, "df")}</section>";
    }

    private static string Backups(OverviewResult overview)
    {
        if (overview.Backups.Count == 0) { return "<div></div>"; }
        StringBuilder html = new("<section id=\"backups\"><h2>Backups and mirrors</h2><table><thead><tr><th>Volume"
            + "<th class=\"text wide\">Repository<th class=\"text\">Role<th>Last backup<tbody>");
        foreach (VolumeBackup one in overview.Backups.Take(BackupsShown))
        {
            string age = one.AgeMs < 0 ? "none yet" : $"{Duration(one.AgeMs / 1000)} ago";
            _ = html.Append(CultureInfo.InvariantCulture, $"<tr><th scope=\"row\">{Html.Of(one.Name)}"
                + $"<td class=\"text wide\">{Html.Of(one.Repo)}<td class=\"text\">{Html.Of(one.Role)}"
                + $"{(one.Late ? "<td class=\"warn\">late: " : "<td>")}{age}");
        }
        return $"{html}</table>{More((long)overview.BackupVolumes - BackupsShown, "backup status")}</section>";
    }

    private static string Largest(OverviewResult overview)
    {
        if (overview.LargestImages.Count == 0) { return "<div></div>"; }
        StringBuilder html = new("<section id=\"largest\"><h2>Largest images</h2><table><thead><tr><th>Pool/image"
            + "<th>Used<th>In snapshots<tbody>");
        foreach (ImageBytes image in overview.LargestImages.Take(ImagesShown))
        {
            _ = html.Append(CultureInfo.InvariantCulture, $"<tr><th scope=\"row\">{Html.Of(image.Name)}"
                + $"<td>{SizeText.Format(image.AllocatedBytes)}<td>{SizeText.Format(image.SnapshotBytes)}");
        }
        return $"{html}</table><p class=\"dim\">All: <code>fastblock image du POOL</code></p></section>";
    }

    private static string Images(TopResult top)
    {
        StringBuilder html = new("<section id=\"volumes\"><h2>Busiest images</h2>");
        if (top.Images.Count == 0) { return $"{html}<p class=\"dim\">No client reports an open image.</p></section>"; }
        _ = html.Append("<table><thead><tr><th>Pool/image<th class=\"text wide\">Host<th>IOPS<th>Data<th>Latency"
            + "<tbody>");
        int shown = Math.Min(top.Images.Count, ImagesShown);
        for (int i = 0; i < shown; i++)
        {
            IoLoad load = top.Images[i].Load;
            float iops = load.Reads + load.Writes;
            _ = html.Append(CultureInfo.InvariantCulture, $"<tr><th scope=\"row\">{Html.Of(top.Images[i].Name)}"
                + $"<td class=\"text wide\">{Html.Of(Loads.ClientsText(top.Images[i]), charsMax: 64)}"
                + $"<td>{Loads.IopsText(iops)}<td>{Loads.BytesText(load.ReadBytes + load.WriteBytes)}");
            _ = html.Append(load.Stalled ? "<td class=\"err\">stalled"
                : $"<td>{Loads.LatencyText(load.ReadWait + load.WriteWait, iops)}");
        }
        return $"{html}</table>{More(top.Count - shown, "top")}</section>";
    }

    private static string Mons(StatusResult status)
    {
        StringBuilder html = new("<section><h2>Monitors</h2><table><thead><tr><th>Monitor<th class=\"text\">Address"
            + "<th>State<tbody>");
        foreach (MonStatus mon in status.Mons)
        {
            string state = mon.Leader ? "<td>leads" : mon.InQuorum ? "<td>in quorum"
                : mon.State is MonRecordState.MonMember ? "<td class=\"err\">away"
                : mon.State is MonRecordState.MonJoining ? "<td>joining" : "<td>leaving";
            _ = html.Append(CultureInfo.InvariantCulture,
                $"<tr><th scope=\"row\">mon.{mon.Id}<td class=\"text\">{Html.Of(mon.Address)}{state}");
        }
        return $"{html}</table></section>";
    }

    private static string More(long count, string command) =>
        count > 0 ? $"<p class=\"dim\">{count} more: <code>fastblock {command}</code></p>" : "";

    private static string Duration(long seconds) => seconds < 120 ? $"{seconds} s"
        : seconds < 2 * 3600 ? $"{seconds / 60} min"
        : seconds < 2 * 86_400 ? $"{seconds / 3600} h" : $"{seconds / 86_400} days";
}
