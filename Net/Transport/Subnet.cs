using System;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Fastblock.Net.Transport;

/// <summary>An IPv4 or IPv6 network. Text form: 10.0.0.0/24 or fd00::/64.</summary>
/// <param name="First">Address whose bits after the prefix are zero.</param>
internal sealed record Subnet(IPAddress First, int Prefix)
{
    /// <summary>Returns the network that has an address.</summary>
    public static Subnet Of(IPAddress address, int prefix)
    {
        byte[] bytes = address.GetAddressBytes();
        for (int i = 0; i < bytes.Length; i++)
        {
            bytes[i] &= (byte)((0xFF00 >> Math.Clamp(prefix - (8 * i), 0, 8)) & 0xFF);
        }
        return new Subnet(new IPAddress(bytes), prefix);
    }

    /// <summary>Parses a network. Any of its addresses may stand before the slash, as 'ip address' prints
    /// them.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out Subnet? subnet)
    {
        subnet = null;
        if (text.Split('/') is not [string start, string length] || !IPAddress.TryParse(start, out IPAddress? address)
            || !int.TryParse(length, NumberStyles.None, CultureInfo.InvariantCulture, out int prefix))
        {
            return false;
        }
        // The runtime reads "10.1" as 10.0.0.1.
        bool isSound = address.AddressFamily is AddressFamily.InterNetwork
            ? prefix <= 32 && start.Split('.').Length == 4 : prefix <= 128 && start[0] != '[';
        subnet = isSound ? Of(address, prefix) : null;
        return isSound;
    }

    public bool Contains(IPAddress address) =>
        address.AddressFamily == First.AddressFamily && Of(address, Prefix) == this;

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{First}/{Prefix}");
}
