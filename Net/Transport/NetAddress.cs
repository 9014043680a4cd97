using System;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;

namespace Fastblock.Net.Transport;

/// <summary>An IPv4 or IPv6 address with a port. Text form: 127.0.0.1:7000 or [::1]:7000.</summary>
internal sealed record NetAddress(IPAddress Address, ushort Port)
{
    /// <summary>Stands before an address at which NVMe hosts connect over RDMA.</summary>
    public const string RdmaScheme = "rdma://";

    /// <summary>Parses an address; <paramref name="defaultPort"/> is used if the text names none.</summary>
    public static bool TryParse(string text, ushort defaultPort, [NotNullWhen(true)] out NetAddress? address)
    {
        address = null;
        if (IsPortAlone(text) || HasPortWithoutBrackets(text) || !IPEndPoint.TryParse(text, out IPEndPoint? endPoint))
        {
            return false;
        }
        bool hasPort = text.StartsWith('[') ? text.Contains("]:", StringComparison.Ordinal)
            : text.Split(':').Length == 2;
        address = new NetAddress(endPoint.Address, hasPort ? (ushort)endPoint.Port : defaultPort);
        return true;
    }

    /// <summary>True for a bare number such as 7300, which the runtime reads as the address 0.0.28.132.</summary>
    private static bool IsPortAlone(string text) => text.AsSpan().IndexOfAny(".:") < 0;

    /// <summary>True for an IPv6 address whose last part looks like a port, such as ::1:7300. Which one is meant is
    /// unclear.</summary>
    private static bool HasPortWithoutBrackets(string text)
    {
        int last = text.LastIndexOf(':');
        return last > 0 && text[0] != '[' && text.Length - last == 5
            && ushort.TryParse(text.AsSpan(last + 1), NumberStyles.None, CultureInfo.InvariantCulture, out ushort port)
            && port >= 1024 && text[..last].Contains(':', StringComparison.Ordinal)
            && IPAddress.TryParse(text.AsSpan(0, last), out _);
    }

    /// <summary>True for 0.0.0.0 or [::], which serve to listen on all addresses but not to connect.</summary>
    public bool IsWildcard => Address.Equals(IPAddress.Any) || Address.Equals(IPAddress.IPv6Any);

    public override string ToString() => new IPEndPoint(Address, Port).ToString();
}
