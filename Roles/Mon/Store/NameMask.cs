using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.Store;

/// <summary>Replaces the names of hosts and racks with aliases, for keys that are limited to pools or images. An alias
/// is a keyed hash, so all monitors agree on it, and no client can compute it. See docs/design/monitors.md,
/// "Aliases".</summary>
internal sealed class NameMask(MonStore store)
{
    private const int AliasBytes = 6;

    /// <summary>Full names of the servers' hosts, by their part before the first dot. Never iterated.</summary>
    private readonly Dictionary<string, string> _servers = new(StringComparer.OrdinalIgnoreCase);
    private ulong _serversRevision;

    /// <summary>Returns the alias of a gateway, whose name is usually that of its host.</summary>
    public static string GatewayAlias(uint number) => $"gateway-{number}";

    /// <summary>Returns the alias of a host; empty for an empty name.</summary>
    public string HostAlias(string name) => AliasOf("host", name);

    /// <summary>Returns the aliases by which a client recognises its own host and rack.</summary>
    public PlaceAliases AliasesOf(string machine, string rack) => new()
    {
        Hosts = { HostAlias(machine), HostAlias(ShortNameOf(machine)) },
        Rack = AliasOf("rack", rack),
    };

    /// <summary>Returns the alias if a name is that of a server's host, otherwise the name.</summary>
    public string HideServer(string host)
    {
        if (host.Length == 0) { return host; }
        if (_serversRevision != store.Revision) { ListServers(); }
        return _servers.TryGetValue(ShortNameOf(host), out string? full) ? HostAlias(full) : host;
    }

    /// <summary>Returns a record of the map without names.</summary>
    public byte[] Hide(string key, byte[] record)
    {
        if (MapKeys.TryParseOsd(key, out _)) { return HideOsd(OsdRecord.Parser.ParseFrom(record)); }
        if (MapKeys.TryParseGateway(key, out _)) { return HideGateway(GatewayRecord.Parser.ParseFrom(record)); }
        return MapKeys.TryParseImage(key, out _) ? HideUsers(ImageRecord.Parser.ParseFrom(record)) : record;
    }

    /// <summary>Returns the host of an image's writer or ban that has this alias, otherwise the text itself.</summary>
    public string Resolve(ImageInfo image, string alias)
    {
        IEnumerable<string> hosts = image.ListWriters().Concat(image.Attachments.FormerUsers).Select(one => one.Host)
            .Concat(image.ListBans(wallMillis: 0).Select(one => one.Host)).Append(image.OwnerHost);
        return hosts.FirstOrDefault(host => HostAlias(host) == alias || HideServer(host) == alias) ?? alias;
    }

    private static string ShortNameOf(string host) => host.Split('.')[0];

    private static string DescriptionOn(string alias, string description) =>
        ClientDescription.ReplaceHosts(description, _ => alias);

    private byte[] HideOsd(OsdRecord osd)
    {
        osd.Host = HostAlias(osd.Host);
        osd.Rack = AliasOf("rack", osd.Rack);
        return osd.ToByteArray();
    }

    private byte[] HideGateway(GatewayRecord gateway)
    {
        gateway.Name = GatewayAlias(gateway.Number);
        gateway.Host = HostAlias(gateway.Host);
        gateway.Client = ""; // the key of a host has its name
        return gateway.ToByteArray();
    }

    private byte[] HideUsers(ImageRecord image)
    {
        if (IsHidden(image, image.OwnerClient, image.OwnerHost))
        {
            image.OwnerHost = HostAlias(image.OwnerHost);
            image.OwnerDescription = DescriptionOn(image.OwnerHost, image.OwnerDescription);
            image.OwnerClient = "";
        }
        foreach (WriterRecord writer in image.Writers.Concat(image.FormerUsers))
        {
            if (!IsHidden(image, writer.Client, writer.Host)) { continue; }
            writer.Host = HostAlias(writer.Host);
            writer.Description = DescriptionOn(writer.Host, writer.Description);
            writer.Client = "";
        }
        image.BannedHost = HideServer(image.BannedHost);
        foreach (BanRecord ban in image.EarlierBans) { ban.Host = HideServer(ban.Host); }
        return image.ToByteArray();
    }

    /// <summary>True for a writer of the operator's, such as a gateway. Platforms compare the hosts of their own
    /// writers and attachments with their nodes, so those keep their names.</summary>
    private bool IsHidden(ImageRecord image, string keyName, string host)
    {
        if (keyName.Length == 0 || image.Attachments.Any(one => HostName.MayBeSame(one.Host, host))) { return false; }
        return !store.Map.Clients.TryGet(keyName, out ClientInfo? key) || !MapView.IsLimited(key);
    }

    private string AliasOf(string kind, string name)
    {
        if (name.Length == 0) { return ""; }
        // A hash without a secret could be reversed by trying names.
        if (OpenSslLibrary.WhyMissing is not null || ReadSecret() is not { } secret) { return kind; }
        Span<byte> mac = stackalloc byte[(int)DigestKind.Sha256];
        Digest.Hmac(DigestKind.Sha256, secret.Span, Encoding.UTF8.GetBytes($"fastblock alias of {kind} {name}"), mac);
        return $"{kind}-{Convert.ToHexStringLower(mac[..AliasBytes])}";
    }

    /// <returns>Null if the store has no authority, and so no client has a key.</returns>
    private ByteString? ReadSecret() => store.TryGet(StoreKeys.Authority, out StoreValue value)
        && ProtoReader.TryParse(AuthorityRecord.Parser, value.Bytes, out AuthorityRecord record) ? record.Secret : null;

    private void ListServers()
    {
        ClusterMap map = store.Map;
        IEnumerable<string?> hosts = map.Osds.SelectMany(osd => (string?[])[osd.Host, osd.RunsOn])
            .Concat(map.Fabrics.Gateways.Select(gateway => gateway.Host))
            .Concat(map.Clients.All.Select(key => HostClients.HostOf(key.Name) ?? HostClients.HostOfWorker(key.Name)));
        _servers.Clear();
        foreach (string? host in hosts)
        {
            if (!string.IsNullOrEmpty(host)) { _ = _servers.TryAdd(ShortNameOf(host), host); }
        }
        _serversRevision = store.Revision;
    }
}
