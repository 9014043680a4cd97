using System.Collections.Generic;
using System.IO;
using System.Text.Json;
using Fastblock.Net.Transport;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>The result of init and join.</summary>
/// <param name="Mon">This host's monitor; null = it has none.</param>
internal sealed record HostReport(ThisHost Host, ClusterMap Map, MonInfo? Mon, List<(uint Id, string Device)> Osds)
{
    /// <summary>Token for the next host, which init makes; null = none.</summary>
    public string? Token { get; init; }

    public void Print()
    {
        string? page = Page();
        CommandOutput.Print(Host.Json, json => WriteJson(json, page), output => WriteText(output, page));
    }

    /// <returns>The address of the status page; null if no monitor here serves one.</returns>
    private string? Page()
    {
        MonConfig config = Host.Cluster.Config().Mon;
        if (Mon is null || config.MetricsAddress.Length == 0) { return null; }
        NetAddress at = ListenPlace.Here(config.MetricsAddress, 0, "mon.metrics_address").First;
        at = at.IsWildcard ? at with { Address = Mon.Address.Address } : at;
        return $"http{(config.MetricsKeys.TlsFolder.Length > 0 ? "s" : "")}://{at}/";
    }

    private void WriteJson(Utf8JsonWriter json, string? page)
    {
        json.WriteStartObject();
        json.WriteString("cluster", Map.Cluster!.Uuid);
        json.WriteString("host", Host.State.Host);
        json.WriteString("config", Host.Files.Config);
        if (Mon is null) { json.WriteNull("mon"); }
        else { json.WriteNumber("mon", Mon.Id.Value); }
        json.WriteStartArray("osds");
        foreach ((uint id, string device) in Osds)
        {
            json.WriteStartObject();
            json.WriteNumber("id", id);
            json.WriteString("device", device);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteStartArray("serves");
        foreach (Server frontEnd in Host.State.FrontEnds) { json.WriteStringValue(frontEnd.Role); }
        json.WriteEndArray();
        json.WriteBoolean("worker", Host.State.Worker is WorkerState.Enabled);
        json.WriteString("status_page", page);
        if (Token is not null)
        {
            json.WriteString("admin_key", Host.Files.AdminKey);
            json.WriteString("token", Token);
        }
        json.WriteEndObject();
    }

    private void WriteText(TextWriter output, string? page)
    {
        List<string> servers = Osds.ConvertAll(osd => $"osd.{osd.Id}");
        if (Mon is not null) { servers.Insert(0, $"mon.{Mon.Id.Value}"); }
        servers.AddRange(Host.State.FrontEnds.ConvertAll(frontEnd => frontEnd.Role));
        if (Host.State.Worker is WorkerState.Enabled) { servers.Add(Server.Worker.Role); }
        output.WriteLine($"{Host.State.Host} is a host of cluster {Map.Cluster!.Uuid}, and runs "
            + $"{(servers.Count > 0 ? string.Join(", ", servers) : "no server")}.");
        if (!Host.Files.IsSystem)
        {
            output.WriteLine($"Commands need: export FASTBLOCK_CONFIG={ShellText.Quote(Host.Files.Config)}");
        }
        if (page is not null)
        {
            output.WriteLine($"Status page: {page} (any user name; the password is in {Host.Files.MetricsToken})");
        }
        if (Map.Cluster.Mons.Count == 2)
        {
            output.WriteLine("Commands need both of two monitors. With a third host, one may fail.");
        }
        if (Token is null) { return; }
        output.WriteLine($"The administrator's key is {Host.Files.AdminKey}. Keep a copy in a safe place.");
        if (Map.PoolCount == 0)
        {
            output.WriteLine("When three hosts have OSDs, make a pool here: fastblock pool create vol");
            output.WriteLine("With two such hosts, join a third machine with --disks none, and add --replicas 2.");
        }
        output.WriteLine("\nOn the next host, within an hour, run 'fastblock join', and paste this token:");
        output.WriteLine($"\n  {Token}\n");
        output.WriteLine("A token works once. 'fastblock token' prints the next one.");
        output.WriteLine("Keep it secret: until there are three monitors, its holder can take the whole cluster.");
    }
}
