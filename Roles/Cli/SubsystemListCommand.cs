using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Google.Protobuf;

namespace Fastblock.Roles.Cli;

/// <summary><c>fastblock subsystem ls</c>: volumes with the names that hosts give them, and the gateways.</summary>
internal static class SubsystemListCommand
{
    public static Command Create()
    {
        Argument<string?> name = new("NAME") { Description = "Only this one.", Arity = ArgumentArity.ZeroOrOne };
        ManualCommand list = new("ls",
            "List the subsystems with their volumes, as hosts see them, and the gateways.",
            "fastblock subsystem ls", "fastblock subsystem ls db --json | jq -r '.subsystems[].volumes[].device'");
        list.Arguments.Add(name);
        return list.Does(parsed => ClusterSession.Run(parsed, session => ListAsync(session, parsed.GetValue(name))));
    }

    private static async ReactorTask<ExitCode> ListAsync(ClusterSession session, string? name)
    {
        ClusterMap map = await session.MapAsync();
        IReadOnlyCollection<SubsystemInfo> subsystems =
            name is null ? [.. map.Fabrics.Subsystems] : [SubsystemCommand.Find(session, map, name, "--read POOL")];
        // The map of a client lacks the names and sizes of snapshots.
        foreach (NamespaceInfo volume in subsystems.SelectMany(one => one.Namespaces).Where(one => one.Snapshot != 0))
        {
            ControlReply reply = await session.Snapshots
                .ListAsync(new SnapshotListRequest { Image = volume.Image.Value, Id = volume.Snapshot });
            if (reply.SnapshotListResult?.Snapshots is not [{ Record: { } found }]) { continue; }
            _ = map.TryPut(MapKeys.Snapshot(found.Image, found.Id), found.ToByteArray(), map.Epoch);
        }
        CommandOutput.Print(session.Json, json => WriteJson(json, map, subsystems, session.Mon.View),
            output => WriteText(output, map, subsystems, session.Mon.View));
        return ExitCode.Ok;
    }

    /// <param name="view">Number of the part of the map that the key may see; 0 = all of it.</param>
    internal static void WriteText(TextWriter output, ClusterMap map, IReadOnlyCollection<SubsystemInfo> subsystems,
        ulong view = 0)
    {
        if (subsystems.Count == 0)
        {
            output.WriteLine($"no subsystems{(view == 0 ? "" : " that this key may see")}: "
                + "'fastblock subsystem create NAME' makes one");
        }
        foreach (SubsystemInfo subsystem in subsystems)
        {
            List<string> names = [];
            foreach (string host in subsystem.Hosts)
            {
                string proof = subsystem.TryGetSecured(host, out SecuredHost one) ? ProofOf(one) : "no secret";
                names.Add($"{host} ({proof})");
            }
            string hosts = subsystem.AnyHost ? "any host may connect from a trusted network"
                : names.Count == 0 ? "no host may connect ('fastblock subsystem allow')"
                : $"hosts: {string.Join(", ", names)}";
            output.WriteLine($"subsystem {Nqns.Shorten(map.Cluster!.Uuid, subsystem.Nqn)}:");
            output.WriteLine($"    nqn:     {subsystem.Nqn}");
            output.WriteLine($"    serial:  {subsystem.Serial}");
            output.WriteLine($"    access:  {hosts}");
            output.WriteLine($"    pool:    {OwnerOf(map, subsystem) ?? "none"}");
            output.WriteLine();
            WriteVolumes(output, map, subsystem, view);
            output.WriteLine();
        }
        if (map.Fabrics.Gateways.Count == 0)
        {
            output.WriteLine(view != 0 ? "no gateway that this key may see"
                : "no gateway has been started yet: 'fastblock nvmf' on one or more machines");
            return;
        }
        TextTable gateways = new("GATEWAY", "STATE", "HOST", "ADDRESSES");
        foreach (GatewayInfo gateway in map.Fabrics.Gateways)
        {
            gateways.Add(gateway.Name, StateOf(gateway), gateway.Host.Length > 0 ? gateway.Host : "-",
                string.Join(", ", gateway.AddressTexts()));
        }
        gateways.WriteTo(output);
        string[] strict = [.. map.Fabrics.Gateways.Where(one => one.NeedsProof).Select(one => one.Name)];
        if (strict.Length > 0 && subsystems.Any(one => one.BelievesHosts))
        {
            output.WriteLine("other machines need a secret at these gateways, which lack the setting trust_network: "
                + string.Join(", ", strict));
        }
    }

    private static string? OwnerOf(ClusterMap map, SubsystemInfo subsystem) =>
        map.TryGetPool(subsystem.OwnerIn(map), out PoolInfo? pool) ? pool.Name : null;

    /// <summary>Says how a host proves who it is.</summary>
    private static string ProofOf(SecuredHost host) => !host.HasSecret ? "TLS" : host.HasTls ? "secret, TLS" : "secret";

    private static void WriteVolumes(TextWriter output, ClusterMap map, SubsystemInfo subsystem, ulong view)
    {
        TextTable table = new(">NSID", "IMAGE", ">SIZE", "SERVED BY", "DEVICE ON LINUX");
        foreach (NamespaceInfo volume in subsystem.Namespaces)
        {
            bool isThere = TryFindImage(map, volume, view, out string name, out ImageInfo? image);
            string blocks = volume.HasLargeBlocks ? " (4K blocks)" : "";
            if (volume.IsReadOnly) { name += " (read-only)"; }
            if (volume.IsReused) { name += " (not served: reused number)"; }
            table.Add(volume.Nsid.ToString(CultureInfo.InvariantCulture), name,
                isThere ? SizeText.Format(image!.SizeBytes) + blocks : "-", isThere ? ServerOf(map, image!) : "-",
                DeviceOf(map, volume));
        }
        if (subsystem.Namespaces.Count > 0) { table.WriteTo(output); }
        else { output.WriteLine("    no volumes: 'fastblock subsystem add' adds images"); }
    }

    /// <inheritdoc cref="WriteText"/>
    internal static void WriteJson(Utf8JsonWriter json, ClusterMap map, IReadOnlyCollection<SubsystemInfo> subsystems,
        ulong view = 0)
    {
        json.WriteStartObject();
        json.WriteStartArray("subsystems");
        foreach (SubsystemInfo subsystem in subsystems)
        {
            json.WriteStartObject();
            json.WriteString("name", Nqns.Shorten(map.Cluster!.Uuid, subsystem.Nqn));
            json.WriteString("nqn", subsystem.Nqn);
            json.WriteString("serial", subsystem.Serial);
            json.WriteString("pool", OwnerOf(map, subsystem) ?? "");
            json.WriteBoolean("any_host", subsystem.AnyHost);
            json.WriteStartArray("hosts");
            foreach (string host in subsystem.Hosts) { json.WriteStringValue(host); }
            json.WriteEndArray();
            json.WriteStartArray("secured_hosts");
            foreach (SecuredHost host in subsystem.Secured)
            {
                json.WriteStartObject();
                json.WriteString("host", host.Nqn);
                json.WriteBoolean("secret", host.HasSecret);
                json.WriteBoolean("controller_secret", host.HasControllerSecret);
                json.WriteBoolean("tls", host.HasTls);
                json.WriteEndObject();
            }
            json.WriteEndArray();
            json.WriteNumber("created_ms", subsystem.CreatedMillis);
            json.WriteStartArray("volumes");
            foreach (NamespaceInfo volume in subsystem.Namespaces) { WriteVolume(json, map, volume, view); }
            json.WriteEndArray();
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteStartArray("gateways");
        foreach (GatewayInfo gateway in map.Fabrics.Gateways)
        {
            json.WriteStartObject();
            json.WriteString("name", gateway.Name);
            json.WriteNumber("number", gateway.Number);
            json.WriteString("state", StateOf(gateway));
            json.WriteString("host", gateway.Host);
            json.WriteStartArray("addresses");
            foreach (string address in gateway.AddressTexts()) { json.WriteStringValue(address); }
            json.WriteEndArray();
            json.WriteBoolean("needs_proof", gateway.NeedsProof);
            json.WriteNumber("started_ms", gateway.StartedMillis);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static void WriteVolume(Utf8JsonWriter json, ClusterMap map, NamespaceInfo volume, ulong view)
    {
        bool isThere = TryFindImage(map, volume, view, out string name, out ImageInfo? image);
        json.WriteStartObject();
        json.WriteNumber("nsid", volume.Nsid);
        json.WriteString("image", name);
        json.WriteNumber("size_bytes", isThere ? image!.SizeBytes : 0);
        json.WriteNumber("block_bytes", volume.BlockBytes);
        json.WriteBoolean("read_only", volume.IsReadOnly || volume.Snapshot != 0);
        json.WriteString("uuid", UuidOf(map, volume).ToString());
        json.WriteString("device", DeviceOf(map, volume));
        json.WriteString("served_by", isThere && image!.Owned ? ServerOf(map, image) : "");
        json.WriteEndObject();
    }

    /// <summary>Names the image of a volume.</summary>
    /// <returns>False if the image has been removed, or the key may not see it.</returns>
    private static bool TryFindImage(ClusterMap map, NamespaceInfo volume, ulong view, out string name,
        out ImageInfo? image)
    {
        bool isThere = map.TryGetImage(volume.Image, out image) && image.State is ImageState.Ready;
        name = isThere && map.TryGetPool(image!.Pool, out PoolInfo? pool) ? $"{pool.Name}/{image.Name}"
            : image is null && MapKeys.HidesImages(view) ? "(hidden)" : "(removed)";
        if (isThere && volume.Snapshot != 0)
        {
            SnapshotRecord? snapshot = map.Snapshots.Find(volume.Image, volume.Snapshot);
            name += $"@{snapshot?.Name ?? "(unknown)"}";
            image = image! with { SizeBytes = snapshot?.SizeBytes ?? 0, Owned = false };
        }
        return isThere;
    }

    /// <summary>Names the gateway that writes to the image, or the other client that has it open.</summary>
    private static string ServerOf(ClusterMap map, ImageInfo image) => !image.Owned ? "-"
        : map.Fabrics.TryGetGatewayOf(image.OwnerInstance, out GatewayInfo? gateway) ? gateway.Name
        : image.OwnerDescription;

    private static string StateOf(GatewayInfo gateway) =>
        gateway.IsAlive ? "running" : gateway.IsStopped ? "stopped" : "gone";

    private static Guid UuidOf(ClusterMap map, NamespaceInfo volume) =>
        VolumeIds.UuidOf(map.Cluster!.Uuid, volume.Image, volume.Variant);

    private static string DeviceOf(ClusterMap map, NamespaceInfo volume) =>
        $"/dev/disk/by-id/{VolumeIds.LinkOf(UuidOf(map, volume))}";
}
