using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.Settings;

/// <summary>The place where a server listens, in a form that is right for all hosts and all servers of a host. A
/// network stands for this machine's address in it, and a range of ports for the first free one:
/// 10.0.0.0/24:7400-7499, [fd00::/64]:7400. A plain address is a place, too.</summary>
/// <param name="Network">Null = <paramref name="First"/> has the address.</param>
internal sealed record ListenPlace(NetAddress First, ushort LastPort, Subnet? Network)
{
    public static bool TryParse(string text, ushort defaultPort, [NotNullWhen(true)] out ListenPlace? place)
    {
        place = null;
        int dash = text.LastIndexOf('-');
        ushort last = 0;
        if (dash > 0
            && ushort.TryParse(text.AsSpan(dash + 1), NumberStyles.None, CultureInfo.InvariantCulture, out last))
        {
            (text, defaultPort) = (text[..dash], 0);
        }
        else { dash = -1; }
        Subnet? network = null;
        if (text.IndexOf('/', StringComparison.Ordinal) is > 0 and int slash)
        {
            int end = text.IndexOfAny([':', ']'], slash) is > 0 and int found ? found : text.Length;
            bool lacksBrackets = text[0] != '[' && end < text.Length && text.AsSpan(0, slash).Contains(':');
            if (lacksBrackets || !Subnet.TryParse(text[..end].TrimStart('['), out network)) { return false; }
            text = text[..slash] + text[end..];
        }
        if (!NetAddress.TryParse(text, defaultPort, out NetAddress? first)
            || (dash > 0 && (first.Port == 0 || last < first.Port)))
        {
            return false;
        }
        place = new ListenPlace(first, dash > 0 ? last : first.Port, network);
        return true;
    }

    /// <summary>Parses a place, and puts this machine's address in the place of a network.</summary>
    /// <param name="what">Name of the setting, for errors.</param>
    public static ListenPlace Here(string text, ushort defaultPort, string what)
    {
        if (!TryParse(text.Trim(), defaultPort, out ListenPlace? place)) { throw MonNames.NoAddress(text, what); }
        if (place.Network is not { } network) { return place; }
        // Not a usage error, which a service manager would not retry: the address may come a moment after the boot.
        IPAddress own = OwnIn(network, Own()) ?? throw new OperatorException(ExitCode.Failed,
            $"{what}: this machine has no address in {network}; 'ip address' shows those that it has");
        return new ListenPlace(new NetAddress(own, place.First.Port), place.LastPort, null);
    }

    /// <summary>Returns the text of a place in a network.</summary>
    /// <param name="ports">One port, or a range.</param>
    public static string TextOf(Subnet network, string ports) =>
        network.First.GetAddressBytes().Length == 4 ? $"{network}:{ports}" : $"[{network}]:{ports}";

    /// <inheritdoc cref="OwnAddresses.TryList"/>
    public static List<(IPAddress Address, int Prefix)> Own()
    {
        Errno error = OwnAddresses.TryList(out List<(IPAddress, int)> own);
        return error is Errno.None ? own
            : throw OperatorException.FromErrno(error, "the addresses of this machine cannot be listed");
    }

    /// <returns>The first of the addresses that lies in the network; null = none does.</returns>
    public static IPAddress? OwnIn(Subnet network, List<(IPAddress Address, int Prefix)> own)
    {
        foreach ((IPAddress address, int _) in own)
        {
            if (network.Contains(address)) { return address; }
        }
        return null;
    }
}
