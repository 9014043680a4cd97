using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Net;
using Fastblock.Native.Linux;
using Fastblock.Net.Transport;
using Fastblock.Roles.Setup.Doctor;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>Finds what keeps a running NBD server of the previous release from starting with this one, or from serving
/// its clients then.</summary>
internal sealed class NbdLockouts(FrontEndLine server, FastblockConfig config)
{
    private const ushort PortDefault = 10809;

    /// <summary>State of a connection in /proc/net/tcp.</summary>
    private const string Established = "01";

    private readonly TrustedNetworks _trusted =
        TrustedNetworks.Of([.. server.ValuesOf(TrustedNetworks.OptionName)], config.Nbd.TrustNetwork);

    private readonly bool _hasKeys = (server.ValuesOf("--tls-dir").LastOrDefault() ?? config.Nbd.TlsDir).Length > 0;

    /// <summary>The mode of TLS that the operator has chosen; empty = none.</summary>
    private string Mode => (server.ValuesOf("--tls").LastOrDefault()
        ?? (config.InFile.Contains("nbd.tls") ? config.Nbd.Tls : "")).ToUpperInvariant();

    /// <summary>Returns a line for each obstacle, with its remedy.</summary>
    public List<string> Find()
    {
        List<string> lines = [];
        if (server.Options.Contains("--proxied")) { lines.Add("it does not start with --proxied: remove that"); }
        // A server for all images has never had TLS, and does not read the setting.
        if (Mode is "AUTO" or "OFF" && !server.Options.Contains("--all"))
        {
            lines.Add("it does not start with auto or off as --tls or nbd.tls: remove that");
        }
        List<string> sockets = server.ValuesOf("--socket"), listen = server.ValuesOf("--listen");
        if (sockets.Count + listen.Count == 0) { listen.AddRange(config.Nbd.Listen); }
        foreach (string text in listen)
        {
            if (text.Contains('/', StringComparison.Ordinal)) { sockets.Add(text); }
            else if (NetAddress.TryParse(text.Trim(), PortDefault, out NetAddress? at)) { AddAddress(lines, at); }
        }
        bool hasGroup = server.ValuesOf("--socket-group").Count > 0;
        foreach (string path in sockets.Where(path => !hasGroup && IsShared(path)))
        {
            lines.Add($"other users may use the socket {HostFiles.Printable(path)}, and would be refused: if they "
                + "need it, add --socket-group GROUP");
        }
        return lines;
    }

    private void AddAddress(List<string> lines, NetAddress at)
    {
        bool admitsPlainText = !_hasKeys || Mode is "OFF" or "OFFER";
        if (!IPAddress.IsLoopback(at.Address) && admitsPlainText && _trusted.IsEmpty)
        {
            lines.Add($"other machines are served at {at} without TLS, and would be refused: give them keys of "
                + $"--tls-dir, or add {TrustedNetworks.OptionName} ADDR/BITS");
        }
        if (Mode is "REQUIRE") { return; }
        foreach (string user in StrangersAt(at))
        {
            lines.Add($"user {user} is connected to {at}, and would be refused without TLS: use --socket PATH "
                + $"--socket-group GROUP, or add {TrustedNetworks.OptionName} 127.0.0.0/8");
        }
    }

    private bool IsShared(string socket) => Libc.stat(server.PathOf(socket), out FileStatus status) == 0
        && ((UnixFileMode)status.Mode & (UnixFileMode.GroupWrite | UnixFileMode.OtherWrite)) != 0;

    /// <summary>Returns the ids of the other users who are connected to an address over loopback.</summary>
    private SortedSet<string> StrangersAt(NetAddress at)
    {
        SortedSet<string> users = new(StringComparer.Ordinal);
        string own = server.User;
        foreach (string row in (server.Read("net/tcp") + server.Read("net/tcp6")).Split('\n'))
        {
            string[] words = row.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            if (words is not [_, string local, string remote, Established, _, _, _, string user, ..]) { continue; }
            NetAddress to = AddressOf(remote);
            bool isClient = to.Port == at.Port && (at.IsWildcard || to.Address.Equals(at.Address));
            bool isAdmitted = user == "0" || user == own || _trusted.Contains(AddressOf(local).Address);
            if (isClient && IPAddress.IsLoopback(to.Address) && !isAdmitted) { _ = users.Add(user); }
        }
        return users;
    }

    /// <summary>Reads 0100007F:2A39 as 127.0.0.1:10809. The kernel prints an address as words of 32 bits.</summary>
    private static NetAddress AddressOf(string text)
    {
        string[] parts = text.Split(':');
        IPAddress address = new([.. Convert.FromHexString(parts[0]).Chunk(4).SelectMany(Enumerable.Reverse)]);
        return new NetAddress(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address,
            ushort.Parse(parts[1], NumberStyles.HexNumber, CultureInfo.InvariantCulture));
    }
}
