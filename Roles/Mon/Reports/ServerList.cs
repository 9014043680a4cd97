using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Lists the monitors, OSDs, front ends and other clients with their versions.</summary>
internal static class ServerList
{
    /// <summary>One process, with its own report if it has sent one.</summary>
    internal sealed record Row(ServerVersion Server, ServerReport? Report);

    public static List<Row> Of(MonFacts facts, long nowNanos)
    {
        List<Row> rows = [];
        foreach (MonStatus mon in facts.Mons)
        {
            string name = $"mon.{mon.Id}";
            bool isRunning = mon.InQuorum || mon.UpToDate;
            ServerReport? report = isRunning && mon.Reports ? facts.Servers.OfNode(name) : null;
            string version = isRunning && !mon.Reports ? ProductVersion.Unreported : report?.Version ?? "";
            rows.Add(RowOf(name, report?.Host ?? mon.Address, version, isRunning, report));
        }
        foreach (OsdInfo osd in facts.Map.Osds)
        {
            string name = $"osd.{osd.Id.Value}";
            string version = osd.Up && facts.TryGetReport(osd.Id, out OsdReport? heard) ? heard!.Version : "";
            ServerReport? report = osd.Up && version != ProductVersion.Unreported ? facts.Servers.OfNode(name) : null;
            rows.Add(RowOf(name, osd.Host, report?.Version ?? version, osd.Up, report));
        }
        // A client can claim any version, so only monitors and OSDs decide which one is the newest.
        string newest = ProductVersion.Unreported;
        foreach (Row row in rows)
        {
            if (ProductVersion.IsOlder(newest, row.Server.Version)) { newest = row.Server.Version; }
        }
        List<ServerReport> clients = facts.Servers.Clients(nowNanos);
        clients.Sort((a, b) => string.CompareOrdinal(a.Name, b.Name) is not 0 and int order ? order
            : string.CompareOrdinal(a.Host, b.Host));
        foreach (ServerReport report in clients)
        {
            rows.Add(RowOf(report.Name, report.Host, report.Version, true, report.Settings.Count > 0 ? report : null));
        }
        foreach ((ServerVersion server, _) in rows)
        {
            server.Old = server.Replaced
                || (server.Version.Length > 0 && ProductVersion.IsOlder(server.Version, newest));
        }
        return rows;
    }

    /// <param name="view">What the asker may see. Names and descriptions of clients may name images.</param>
    public static VersionsResult Versions(MonFacts facts, MapView view, long nowNanos)
    {
        VersionsResult result = new();
        bool seesImages = view.SeesWhole(new PoolId(0));
        foreach ((ServerVersion server, _) in Of(facts, nowNanos))
        {
            if (!seesImages && RunTimeSettings.RoleOf(server.Name) == "nbd") { server.Name = "nbd"; }
            if (!seesImages && server.Name == "client") { server.Host = ""; }
            result.Servers.Add(server);
        }
        return result;
    }

    private static Row RowOf(string name, string host, string version, bool isRunning, ServerReport? report) => new(
        new ServerVersion
        {
            Name = name,
            Host = host,
            Version = version,
            Running = isRunning,
            Replaced = report is { Replaced: true },
        }, report);
}
