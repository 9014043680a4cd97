using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Net;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.Access;

/// <summary>The networks whose peers a front end serves although they prove nothing. Apart from these, it serves only
/// root and its own user without a proof. Immutable.</summary>
internal sealed class TrustedNetworks
{
    public const string OptionName = "--trust-network";

    /// <summary>Help of the setting trust_network.</summary>
    public const string SettingHelp =
        "Networks, as ADDR/BITS, in which every machine and user is served without a key.";

    public static readonly TrustedNetworks None = new([]);

    private readonly Subnet[] _networks;

    private TrustedNetworks(Subnet[] networks) => _networks = networks;

    public bool IsEmpty => _networks.Length == 0;

    /// <summary>Makes the option of a front end's command. It wins over the setting.</summary>
    /// <param name="section">Section of the front end's settings, such as "nbd".</param>
    public static Option<string[]> CreateOption(string section) => new(OptionName)
    {
        Description = "Serve every machine and user in this network without a key; may be given several times. "
            + $"Default: [{section}] trust_network.",
        HelpName = "ADDR/BITS",
    };

    /// <summary>Returns the networks of the option, or those of the setting if the option is not given. Throws an
    /// <see cref="OperatorException"/> if one is not a network.</summary>
    public static TrustedNetworks Of(string[]? option, IReadOnlyList<string> setting) =>
        Parse(option is { Length: > 0 } ? option : setting);

    /// <summary>Throws an <see cref="OperatorException"/> if a text is not a network.</summary>
    public static TrustedNetworks Parse(IEnumerable<string> texts)
    {
        List<Subnet> networks = [];
        foreach (string text in texts)
        {
            if (!Subnet.TryParse(text, out Subnet? network))
            {
                throw new OperatorException(ExitCode.Usage, $"{OptionName}: {WhyNot(text)}");
            }
            networks.Add(network);
        }
        return new TrustedNetworks([.. networks]);
    }

    /// <summary>Checks one text of the setting.</summary>
    /// <returns>Null if it is a network.</returns>
    public static string? WhyNot(string text) =>
        Subnet.TryParse(text, out _) ? null : $"'{text}' is not a network (write 10.0.0.0/24 or fd00::/64)";

    /// <param name="address">Null = the peer has no address.</param>
    public bool Contains(IPAddress? address)
    {
        if (address is null) { return false; }
        IPAddress plain = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        return Array.Exists(_networks, network => network.Contains(plain));
    }

    /// <summary>True if the peer of an accepted socket need not prove anything: it is in one of the networks, or the
    /// kernel names it as root or the user of this process. Ask at once, since the kernel forgets a closed
    /// peer.</summary>
    public bool Admits(int socket) => Contains(LocalPeer.AddressOf(socket)) || LocalPeer.IsRootOrOwnUser(socket);

    public override string ToString() => string.Join<Subnet>(", ", _networks);
}
