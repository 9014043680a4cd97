using System.Buffers;
using System.Collections.Generic;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Page;

/// <summary>The metrics addresses of monitors and OSDs, in the form of Prometheus's HTTP service discovery.</summary>
internal static class TargetList
{
    public static string Write(ClusterSight sight)
    {
        Dictionary<uint, string> hosts = []; // looked up, never iterated
        foreach (OsdLoad osd in sight.Overview!.Osds) { hosts[osd.Id] = osd.Host; }
        string here = "";
        foreach (MonInfo mon in sight.Mons)
        {
            if (mon.Id.Value == sight.Mon) { here = mon.Address.Address.ToString(); }
        }
        ArrayBufferWriter<byte> buffer = new();
        using (Utf8JsonWriter json = new(buffer))
        {
            json.WriteStartArray();
            foreach (MetricsTarget target in sight.Overview.Targets)
            {
                // The loopback address of another machine would lead to the wrong server.
                if (target.OnlyOn.Length > 0 && target.OnlyOn != here) { continue; }
                string role = target.Mon ? "mon" : "osd";
                json.WriteStartObject();
                json.WriteStartArray("targets");
                json.WriteStringValue(target.Address);
                json.WriteEndArray();
                json.WriteStartObject("labels");
                json.WriteString("__scheme__", target.Tls ? "https" : "http");
                json.WriteString("role", role);
                json.WriteString("server", string.Create(CultureInfo.InvariantCulture, $"{role}.{target.Id}"));
                if (!target.Mon && hosts.TryGetValue(target.Id, out string? host)) { json.WriteString("host", host); }
                json.WriteEndObject();
                json.WriteEndObject();
            }
            json.WriteEndArray();
        }
        return Encoding.UTF8.GetString(buffer.WrittenSpan) + "\n";
    }
}
