using System;
using System.CommandLine;
using System.IO;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Cli.Servers;

/// <summary><c>fastblock versions</c>: the version that each process runs.</summary>
internal static class VersionsCommand
{
    /// <summary>A new leading monitor hears all servers within this many questions.</summary>
    private const int Questions = 12;
    private const long AskAgainNanos = 250 * Units.NanosPerMilli;

    public static Command Create() => new ManualCommand("versions",
        "Show the version of every monitor, OSD, front end and client with an open image, and which of them wait for "
            + "a restart.",
        "fastblock versions", "fastblock versions --json | jq -r '.servers[] | select(.old).name'").Does(
            parsed => ClusterSession.Run(parsed, RunAsync));

    private static async ReactorTask<ExitCode> RunAsync(ClusterSession session)
    {
        VersionsResult result;
        for (int asked = 1; ; asked++)
        {
            ControlRequest request = new() { Versions = new VersionsRequest() };
            result = (await session.AskAsync(request, "versions")).VersionsResult;
            if (IsComplete(result) || asked == Questions || session.LeftNanos < 3 * AskAgainNanos) { break; }
            await session.Reactor.Delay(AskAgainNanos);
        }
        CommandOutput.Print(session.Json, json => WriteJson(json, result), output => WriteText(output, result));
        return ExitCode.Ok;
    }

    private static bool IsComplete(VersionsResult result)
    {
        foreach (ServerVersion server in result.Servers)
        {
            if (server.Running && server.Version.Length == 0) { return false; }
        }
        return true;
    }

    private static void WriteText(TextWriter output, VersionsResult result)
    {
        TextTable table = new("SERVER", "VERSION", "STATE", "KEY", "HOST");
        int old = 0;
        foreach (ServerVersion server in result.Servers)
        {
            old += server.Old ? 1 : 0;
            string state = !server.Running ? "down" : server.Replaced ? "replaced" : server.Old ? "old"
                : server.Version.Length == 0 ? "not heard yet" : "current";
            table.Add(server.Name, server.Version.Length > 0 ? server.Version : "-", state,
                server.KeyName.Length > 0 ? server.KeyName : "-", server.Host);
        }
        table.WriteTo(output);
        output.WriteLine($"\nThis command is {ThisAssembly.Version}." + (old == 0 ? ""
            : $" {old} of {result.Servers.Count} wait for a restart: 'fastblock restart' on their hosts."));
    }

    private static void WriteJson(Utf8JsonWriter json, VersionsResult result)
    {
        json.WriteStartObject();
        json.WriteString("command", ThisAssembly.Version);
        json.WriteBoolean("checksums_upgraded", result.HasSums);
        json.WriteStartArray("servers");
        foreach (ServerVersion server in result.Servers)
        {
            json.WriteStartObject();
            json.WriteString("name", server.Name);
            json.WriteString("role", RunTimeSettings.RoleOf(server.Name));
            json.WriteString("host", server.Host);
            json.WriteString("key_name", server.KeyName.Length > 0 ? server.KeyName : null);
            json.WriteString("version", server.Version.Length > 0 ? server.Version : null);
            json.WriteBoolean("running", server.Running);
            json.WriteBoolean("replaced", server.Replaced);
            json.WriteBoolean("old", server.Old);
            bool isOsd = server.Name.StartsWith("osd.", StringComparison.Ordinal);
            // Only a leader of the previous release knows of OSDs that write twice.
            bool writesTwice = server is { HasWritesOnce: true, WritesOnce: false };
            if (isOsd && server.Running) { json.WriteBoolean("writes_once", !writesTwice); }
            else { json.WriteNull("writes_once"); }
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteEndObject();
    }
}
