using System;
using System.Globalization;
using System.Net.Sockets;
using System.Text.Json;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Target;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Nvmf.Service;

/// <summary>Results of the management socket, with SPDK's names.</summary>
internal static class NvmfRpcResults
{
    /// <param name="only">NQN of the only subsystem to show; null = all.</param>
    public static void Subsystems(Utf8JsonWriter json, Gateway gateway, string? only)
    {
        json.WriteStartArray();
        if (only is null)
        {
            json.WriteStartObject();
            json.WriteString("nqn", Nqns.Discovery);
            json.WriteString("subtype", "Discovery");
            Addresses(json, gateway);
            json.WriteBoolean("allow_any_host", true);
            json.WriteStartArray("hosts");
            json.WriteEndArray();
            json.WriteEndObject();
        }
        foreach (SubsystemInfo subsystem in gateway.Subsystems)
        {
            if (only is null || only == subsystem.Nqn) { Subsystem(json, gateway, subsystem); }
        }
        json.WriteEndArray();
    }

    public static void Version(Utf8JsonWriter json)
    {
        (System.Version version, string suffix) = ProductVersion.Split(ThisAssembly.Version);
        json.WriteStartObject();
        json.WriteString("version", $"fastblock {ThisAssembly.Version}");
        json.WriteStartObject("fields");
        json.WriteNumber("major", version.Major);
        json.WriteNumber("minor", version.Minor);
        json.WriteNumber("patch", Math.Max(0, version.Build));
        json.WriteString("suffix", suffix);
        json.WriteEndObject();
        json.WriteEndObject();
    }

    private static void Subsystem(Utf8JsonWriter json, Gateway gateway, SubsystemInfo subsystem)
    {
        json.WriteStartObject();
        json.WriteString("nqn", subsystem.Nqn);
        json.WriteString("subtype", "NVMe");
        Addresses(json, gateway);
        json.WriteBoolean("allow_any_host", subsystem.AnyHost);
        json.WriteStartArray("hosts");
        foreach (string host in subsystem.Hosts)
        {
            json.WriteStartObject();
            json.WriteString("nqn", host);
            if (subsystem.TryGetSecured(host, out SecuredHost one))
            {
                // SPDK gives the names of files here, which only this process had.
                if (one.HasSecret) { json.WriteString("dhchap_key", "set"); }
                if (one.HasControllerSecret) { json.WriteString("dhchap_ctrlr_key", "set"); }
                if (one.HasTls) { json.WriteString("psk", "set"); }
            }
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteString("serial_number", subsystem.Serial);
        json.WriteString("model_number", VolumeIds.Model);
        json.WriteNumber("max_namespaces", ClusterLimits.MaxNamespaces);
        json.WriteNumber("min_cntlid", 1);
        json.WriteNumber("max_cntlid", 0xFFEF);
        json.WriteStartArray("namespaces");
        foreach (NamespaceInfo one in subsystem.Namespaces)
        {
            if (!gateway.TryGetVolume(one, out GatewayVolume? volume)) { continue; }
            json.WriteStartObject();
            json.WriteNumber("nsid", one.Nsid);
            json.WriteString("bdev_name", volume.Name);
            json.WriteString("name", volume.Name);
            json.WriteString("nguid", volume.Uuid.ToString("N").ToUpperInvariant());
            json.WriteString("uuid", volume.Uuid);
            json.WriteNumber("anagrpid", one.Nsid);
            json.WriteNumber("block_size", one.BlockBytes);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static void Addresses(Utf8JsonWriter json, Gateway gateway)
    {
        json.WriteStartArray("listen_addresses");
        foreach (PortRecord port in gateway.Ports)
        {
            bool isSix = port.Address.Address.AddressFamily == AddressFamily.InterNetworkV6;
            json.WriteStartObject();
            json.WriteString("trtype", port.IsRdma ? "RDMA" : "TCP");
            json.WriteString("adrfam", isSix ? "IPv6" : "IPv4");
            json.WriteString("traddr", port.Address.Address.ToString());
            json.WriteString("trsvcid", port.Address.Port.ToString(CultureInfo.InvariantCulture));
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }
}
