using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Net;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Access;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>Finds the local users that a running front end serves without any proof.</summary>
internal static class LoopbackUsers
{
    /// <summary>State of a connection in /proc/net/tcp.</summary>
    private const string Established = "01";

    /// <summary>Returns the ids of the other users who are connected to an address over loopback.</summary>
    public static SortedSet<string> StrangersAt(FrontEndLine server, NetAddress at, TrustedNetworks trusted)
    {
        SortedSet<string> users = new(StringComparer.Ordinal);
        string own = server.User;
        foreach (string row in (server.Read("net/tcp") + server.Read("net/tcp6")).Split('\n'))
        {
            string[] words = row.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            if (words is not [_, string local, string remote, Established, _, _, _, string user, ..]) { continue; }
            NetAddress to = AddressOf(remote);
            bool isClient = to.Port == at.Port && (at.IsWildcard || to.Address.Equals(at.Address));
            bool isAdmitted = user == "0" || user == own || trusted.Contains(AddressOf(local).Address);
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
