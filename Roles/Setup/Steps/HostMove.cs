using System;
using System.Collections.Generic;
using System.IO;
using System.Net;
using Fastblock.Native.Linux;
using Fastblock.Net.Transport;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Roles.Shared.Settings.Toml;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>Follows a host that has got another address: its configuration, its monitor and its list of monitors. The
/// note of the address changes last, so a command that was killed notices the move again.</summary>
internal static class HostMove
{
    /// <param name="old">The address that the host has joined with.</param>
    /// <param name="named">The network of --network; null = none is given.</param>
    /// <param name="elsewhere">Finds the network of a host that has left that of its configuration.</param>
    public static void Follow(ThisHost host, NetAddress old, string? named, Func<HostNetwork> elsewhere)
    {
        List<(IPAddress Address, int Prefix)> own = ListenPlace.Own();
        HostLayout files = host.Files;
        if (HostNetwork.Around(old.Address, own) is not null || !File.Exists(files.Config)) { return; }
        _ = ListenPlace.TryParse(ConfigReader.Load(files.Config).Osd.PublicAddress, 0, out ListenPlace? place);
        HostNetwork now = named is null && place?.Network is { } known && ListenPlace.OwnIn(known, own) is { } within
            ? new HostNetwork(known, within) : elsewhere();
        NetAddress address = old with { Address = now.Address };
        Subnet? left = place?.Network is { } network && !network.Contains(now.Address) ? network : null;
        host.Confirm($"{host.State.Host} has the address {now.Address} instead of {old.Address}: its servers restart"
            + (left is null ? "" : $", and {files.Config} names {now.Network} instead of {left}"));
        HostServers servers = host.Servers;
        List<Server> running = servers.Running(), served = host.State.FrontEnds;
        // A front end that was enabled by hand must come back, too.
        host.State.FrontEnds = [.. Array.FindAll([Server.Vhost, Server.Nvmf, Server.Map],
            one => running.Contains(one) || served.Contains(one))];
        host.State.Save();
        running.ForEach(servers.Stop);
        if (left is not null)
        {
            string text = SmallFile.ReadText(files.Config, TomlLimits.FileBytesMax);
            HostLayout.Write(files.Config, text.Replace($"\"{ListenPlace.TextOf(left, "")}",
                $"\"{ListenPlace.TextOf(now.Network, "")}", StringComparison.Ordinal),
                File.GetUnixFileMode(files.Config));
        }
        if (Path.Exists(servers.DeviceOf(Server.Mon)))
        {
            host.Run("mon", "move", "--device", servers.DeviceOf(Server.Mon), "--address", address.ToString());
            MonsFile.Write(files.Mons,
                MonsFile.Read(files.Mons).ConvertAll(mon => mon == old.ToString() ? address.ToString() : mon));
        }
        host.State.MonAddress = address.ToString();
        host.State.Save();
    }
}
