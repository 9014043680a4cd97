using System;
using System.CommandLine;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli;

/// <summary><c>fastblock df</c>: used and free space, by pool and by OSD.</summary>
internal static class DfCommand
{
    public static Command Create() => new ManualCommand("df", "Show how full the cluster, its pools and its OSDs are.",
        "fastblock df", "fastblock df --json").Does(parsed => ClusterSession.Run(parsed, RunAsync));

    private static async ReactorTask<ExitCode> RunAsync(ClusterSession session)
    {
        ControlReply reply = await session.AskAsync(new ControlRequest { Df = new DfRequest() }, "df");
        if (reply.DfResult.Osds.Count == 0 && (await session.LayoutAsync()).Osds.Count > 0)
        {
            if (session.Mon.Tenant is null)
            {
                Console.Error.WriteLine("fastblock: this key sees only pools to which it has a right as a whole, and "
                    + $"no totals: {session.Mon.Advice("--may see-status")}");
            }
            CommandOutput.Print(session.Json, json => WriteJson(json, reply.DfResult),
                output => WritePools(output, reply.DfResult));
            return ExitCode.Ok;
        }
        CommandOutput.Print(session.Json, json => WriteJson(json, reply.DfResult),
            output => WriteText(output, reply.DfResult));
        return ExitCode.Ok;
    }

    internal static void WriteText(TextWriter output, DfResult df)
    {
        output.WriteLine($"{SizeText.Format(df.SizeBytes)} in all, {SizeText.Format(df.UsedBytes)} used, "
            + $"{SizeText.Format(df.SizeBytes - df.UsedBytes)} free ({Percent(df.UsedBytes, df.SizeBytes)} used)");
        output.WriteLine();
        WritePools(output, df);
        output.WriteLine();
        TextTable osds = new("OSD", ">SIZE", ">USED", ">FREE", ">%USE", ">PGS", ">LEADING",
            df.Osds.Any(osd => osd.Uncounted) ? "NOTE" : "");
        foreach (OsdUsage osd in df.Osds)
        {
            osds.Add($"osd.{osd.Id}", SizeText.Format(osd.SizeBytes), SizeText.Format(osd.UsedBytes),
                SizeText.Format(osd.SizeBytes - osd.UsedBytes), Percent(osd.UsedBytes, osd.SizeBytes),
                Text(osd.Pgs), Text(osd.PgsLeading), osd.Uncounted ? "down and out, not counted" : "");
        }
        osds.WriteTo(output);
    }

    private static void WritePools(TextWriter output, DfResult df)
    {
        TextTable pools = new("POOL", ">ID", ">IMAGES", ">PROVISIONED", ">STORED", ">USED", ">MAX AVAIL",
            ">SNAPSHOTS", ">IN SNAPSHOTS", ">IDLE DAY", ">IDLE WEEK",
            df.Pools.Any(pool => QuotasOf(pool).Length > 0) ? "QUOTAS" : "");
        foreach (PoolUsage pool in df.Pools)
        {
            pools.Add(pool.Name, Text(pool.Id), Text(pool.Images), SizeText.Format(pool.ProvisionedBytes),
                SizeText.Format(pool.StoredBytes), SizeText.Format(pool.UsedBytes),
                SizeText.Format(pool.AvailableBytes), Text(pool.Snapshots), SizeText.Format(pool.SnapshotBytes),
                pool.HasIdleDayBytes ? SizeText.Format(pool.IdleDayBytes) : "unknown",
                pool.HasIdleWeekBytes ? SizeText.Format(pool.IdleWeekBytes) : "unknown", QuotasOf(pool));
        }
        pools.WriteTo(output);
    }

    internal static void WriteJson(Utf8JsonWriter json, DfResult df)
    {
        json.WriteStartObject();
        json.WriteNumber("size_bytes", df.SizeBytes);
        json.WriteNumber("used_bytes", df.UsedBytes);
        json.WriteStartArray("pools");
        foreach (PoolUsage pool in df.Pools)
        {
            json.WriteStartObject();
            json.WriteNumber("id", pool.Id);
            json.WriteString("name", pool.Name);
            json.WriteNumber("images", pool.Images);
            json.WriteNumber("provisioned_bytes", pool.ProvisionedBytes);
            json.WriteNumber("stored_bytes", pool.StoredBytes);
            json.WriteNumber("used_bytes", pool.UsedBytes);
            json.WriteNumber("available_bytes", pool.AvailableBytes);
            json.WriteNumber("snapshots", pool.Snapshots);
            json.WriteNumber("snapshot_bytes", pool.SnapshotBytes);
            json.WriteNumber("max_provisioned_bytes", pool.MaxProvisionedBytes);
            json.WriteNumber("max_used_bytes", pool.MaxUsedBytes);
            WriteIfKnown(json, "idle_day_bytes", pool.HasIdleDayBytes, pool.IdleDayBytes);
            WriteIfKnown(json, "idle_week_bytes", pool.HasIdleWeekBytes, pool.IdleWeekBytes);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteStartArray("osds");
        foreach (OsdUsage osd in df.Osds)
        {
            json.WriteStartObject();
            json.WriteNumber("id", osd.Id);
            json.WriteNumber("size_bytes", osd.SizeBytes);
            json.WriteNumber("used_bytes", osd.UsedBytes);
            json.WriteNumber("pgs", osd.Pgs);
            json.WriteNumber("pgs_leading", osd.PgsLeading);
            json.WriteBoolean("counted", !osd.Uncounted);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static void WriteIfKnown(Utf8JsonWriter json, string name, bool isKnown, long bytes)
    {
        if (isKnown) { json.WriteNumber(name, bytes); } else { json.WriteNull(name); }
    }

    private static string QuotasOf(PoolUsage pool)
    {
        (long Bytes, long Most, string What)[] quotas =
        [
            (pool.ProvisionedBytes, pool.MaxProvisionedBytes, "provisioned"),
            (pool.StoredBytes, pool.MaxUsedBytes, "stored"),
        ];
        return string.Join(", ", quotas.Where(one => one.Most > 0)
            .Select(one => $"{Percent(one.Bytes, one.Most)} of {SizeText.Format(one.Most)} {one.What}"));
    }

    private static string Text(uint number) => number.ToString(CultureInfo.InvariantCulture);

    private static string Percent(long part, long whole) =>
        whole == 0 ? "-" : string.Create(CultureInfo.InvariantCulture, $"{100.0 * part / whole:0.0} %");
}
