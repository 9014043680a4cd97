using System.Text.Json;

namespace Fastblock.Roles.Shared.Management;

/// <summary>The answer to map_host.</summary>
/// <param name="Host">The name under which the service attaches.</param>
/// <param name="Cluster">Uuid of its cluster; empty until the service has reached that.</param>
internal sealed record DeviceMapHost(string Host, string Cluster, int MaxDevices, bool LacksMultipath)
{
    public static DeviceMapHost Read(JsonElement answer) => new(
        answer.GetProperty("host").GetString() ?? "",
        answer.GetProperty("cluster").GetString() ?? "",
        answer.GetProperty("max_devices").GetInt32(),
        answer.TryGetProperty("lacks_multipath", out JsonElement lacks) && lacks.GetBoolean());

    public void WriteTo(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteString("host", Host);
        json.WriteString("cluster", Cluster);
        json.WriteNumber("max_devices", MaxDevices);
        json.WriteBoolean("lacks_multipath", LacksMultipath);
        json.WriteEndObject();
    }
}
