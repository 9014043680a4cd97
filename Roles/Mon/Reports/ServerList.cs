using System.Collections.Generic;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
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

    /// <summary>Lists all: monitors and OSDs by id, then the others by name.</summary>
    public static ReactorTask<List<Row>> OfAsync(MonFacts facts, long nowNanos) =>
        ListAsync(facts, onlyOld: false, nowNanos);

    /// <param name="view">What the caller may see. Names and descriptions of clients may name images.</param>
    /// <param name="onlyOld">For the health: makes no rows of current processes, and does not sort.</param>
    public static async ReactorTask<VersionsResult> VersionsAsync(MonFacts facts, MapView view, long nowNanos,
        bool onlyOld = false)
    {
        VersionsResult result = new() { HasSums = Previous.Knows };
        bool seesImages = view.SeesWhole(new PoolId(0));
        foreach ((ServerVersion server, _) in await ListAsync(facts, onlyOld, nowNanos))
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (!seesImages && RunTimeSettings.RoleOf(server.Name) == "nbd") { server.Name = "nbd"; }
            if (!seesImages && server.Name == "client") { server.Host = ""; }
            if (!view.SeesAll) { server.KeyName = ""; }
            result.Servers.Add(server);
        }
        return result;
    }

    public static void NameHosts(MonFacts facts)
    {
        foreach (MonStatus mon in facts.Mons) { mon.Host = HostOf(facts, mon) ?? ""; }
    }

    /// <summary>Returns the host that joined with the monitor's address, or that has all OSDs there, or else the
    /// monitor's machine. A restored monitor has not joined.</summary>
    private static string? HostOf(MonFacts facts, MonStatus mon)
    {
        HashSet<string> joined = []; // looked up only
        foreach (ClientInfo client in facts.Map.Clients.All)
        {
            if (HostClients.HostOf(client.Name) is not { } host) { continue; }
            if (client.MonAddress == mon.Address) { return host; }
            _ = joined.Add(host);
        }
        IPAddress? address = NetAddress.TryParse(mon.Address, 0, out NetAddress? own) ? own.Address : null;
        List<OsdInfo> beside = facts.Map.Osds.FindAll(osd => osd.PublicAddress?.Address.Equals(address) is true);
        bool isClear = beside.Count > 0 && joined.Contains(beside[0].Host)
            && beside.TrueForAll(osd => osd.Host == beside[0].Host);
        return isClear ? beside[0].Host : facts.Servers.OfNode($"mon.{mon.Id}")?.Host;
    }

    private static async ReactorTask<List<Row>> ListAsync(MonFacts facts, bool onlyOld, long nowNanos)
    {
        // A client can claim any version, so only monitors and OSDs decide which one is the newest.
        string newest = "";
        foreach (MonStatus mon in facts.Mons) { newest = Newer(newest, Of(facts, mon).Version); }
        foreach (OsdInfo osd in facts.Map.Osds)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            newest = Newer(newest, Of(facts, osd).Version);
        }
        List<Row> rows = [];
        foreach (MonStatus mon in facts.Mons) { Add(Of(facts, mon), mon); }
        foreach (OsdInfo osd in facts.Map.Osds)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            Add(Of(facts, osd));
        }
        List<ServerReport> clients = facts.Servers.Clients(nowNanos); // a copy: reports arrive between the steps
        if (!onlyOld)
        {
            clients.Sort((a, b) => string.CompareOrdinal(a.Name, b.Name) is not 0 and int order ? order
                : string.CompareOrdinal(a.Host, b.Host));
        }
        foreach (ServerReport report in clients)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            Add(new Seen(report.Name, report.Host, report.Version, true, report));
        }
        return rows;

        void Add(Seen seen, MonStatus? mon = null)
        {
            bool isReplaced = seen.Report is { Replaced: true };
            bool isOld = isReplaced || (seen.Version.Length > 0 && ProductVersion.IsOlder(seen.Version, newest));
            if (onlyOld && !isOld) { return; }
            ServerVersion server = new()
            {
                Name = seen.Name,
                Host = (mon is null ? null : HostOf(facts, mon)) ?? seen.Host,
                Version = seen.Version,
                Running = seen.IsRunning,
                Replaced = isReplaced,
                Old = isOld,
                KeyName = seen.Report?.KeyName ?? "",
            };
            rows.Add(new Row(server, seen.Report is { Settings.Count: > 0 } ? seen.Report : null));
        }
    }

    private static string Newer(string one, string other) => ProductVersion.IsOlder(one, other) ? other : one;

    private static Seen Of(MonFacts facts, MonStatus mon)
    {
        string name = $"mon.{mon.Id}";
        bool isRunning = mon.InQuorum || mon.UpToDate;
        ServerReport? report = isRunning ? facts.Servers.OfNode(name) : null;
        return new Seen(name, report?.Host ?? mon.Address, report?.Version ?? "", isRunning, report);
    }

    private static Seen Of(MonFacts facts, OsdInfo osd)
    {
        string name = $"osd.{osd.Id.Value}";
        OsdReport? heard = osd.Up && facts.TryGetReport(osd.Id, out OsdReport? known) ? known : null;
        string version = heard?.Version ?? "";
        ServerReport? report = osd.Up ? facts.Servers.OfNode(name) : null;
        return new Seen(name, osd.Host, report?.Version ?? version, osd.Up, report);
    }

    private readonly record struct Seen(string Name, string Host, string Version, bool IsRunning, ServerReport? Report);
}
