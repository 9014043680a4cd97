using System;
using System.Collections.Generic;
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
            lines.Add($"it does not serve at {at} without TLS: use --listen 127.0.0.1 if no other machine needs it, "
                + $"or give those keys of --tls-dir, or add {TrustedNetworks.OptionName} ADDR/BITS");
        }
        if (Mode is "REQUIRE") { return; }
        foreach (string user in LoopbackUsers.StrangersAt(server, at, _trusted))
        {
            lines.Add($"user {user} is connected to {at}, and would be refused without TLS: use --socket PATH "
                + $"--socket-group GROUP, or add {TrustedNetworks.OptionName} 127.0.0.0/8");
        }
    }

    private bool IsShared(string socket) => Libc.stat(server.PathOf(socket), out FileStatus status) == 0
        && ((UnixFileMode)status.Mode & (UnixFileMode.GroupWrite | UnixFileMode.OtherWrite)) != 0;
}
