using System.Collections.Generic;
using System.Net;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>A network, and this host's address in it.</summary>
internal sealed record HostNetwork(Subnet Network, IPAddress Address)
{
    /// <summary>Returns the network that an option names. An address stands for the network of its interface.
    /// </summary>
    /// <param name="own">The addresses of this host.</param>
    public static HostNetwork Named(string text, string option, List<(IPAddress Address, int Prefix)> own)
    {
        bool isAddress = IPAddress.TryParse(text, out IPAddress? address);
        if (!Subnet.TryParse(text, out Subnet? network) && !isAddress)
        {
            throw new OperatorException(ExitCode.Usage, $"{option} '{text}' is not a network: write 10.0.0.0/24");
        }
        HostNetwork? found = network is null ? Around(address!, own)
            : ListenPlace.OwnIn(network, own) is { } first ? new HostNetwork(network, first) : null;
        return found is not null && !found.Address.IsIPv6LinkLocal && found.Network.Prefix > 0 ? found
            : throw new OperatorException(ExitCode.Usage,
                $"{option} {text} is none of this host's networks, which are: {Show(Usable(own))}");
    }

    /// <summary>Returns the only network of this host. IPv6 counts only if there is no IPv4.</summary>
    public static HostNetwork Only(List<(IPAddress Address, int Prefix)> own)
    {
        List<HostNetwork> all = Usable(own);
        List<HostNetwork> four = all.FindAll(one => one.Address.GetAddressBytes().Length == 4);
        return (four.Count > 0 ? four : all) is [HostNetwork only] ? only : throw new OperatorException(ExitCode.Usage,
            $"say with --network which network the cluster uses; this host has: {Show(all)}");
    }

    /// <summary>Returns the network of the interface that has an address; null = none has.</summary>
    public static HostNetwork? Around(IPAddress address, List<(IPAddress Address, int Prefix)> own)
    {
        foreach ((IPAddress one, int prefix) in own)
        {
            if (one.Equals(address)) { return new HostNetwork(Subnet.Of(one, prefix), one); }
        }
        return null;
    }

    /// <summary>Lists the networks in which other machines can reach this one.</summary>
    private static List<HostNetwork> Usable(List<(IPAddress Address, int Prefix)> own)
    {
        List<HostNetwork> usable = [];
        foreach ((IPAddress address, int prefix) in own)
        {
            bool isLocal = IPAddress.IsLoopback(address) || address.IsIPv6LinkLocal
                || address.GetAddressBytes() is [169, 254, _, _];
            if (!isLocal && !usable.Exists(other => other.Network.Contains(address)))
            {
                usable.Add(new HostNetwork(Subnet.Of(address, prefix), address));
            }
        }
        return usable;
    }

    private static string Show(List<HostNetwork> networks) =>
        networks.Count == 0 ? "none" : string.Join(", ", networks.ConvertAll(one => one.Network.ToString()));
}
