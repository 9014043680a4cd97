using System.Collections.Generic;
using System.Net;
using Fastblock.Net.Transport;

namespace Fastblock.Roles.Nvmf.Pages;

/// <summary>The TCP ports that a gateway has on all addresses of its machine. Its record names one of those addresses,
/// which a host on another network may not reach. A host does reach the address at which it asks.</summary>
internal sealed class WildcardPorts
{
    private readonly List<(NetAddress Listened, NetAddress Recorded)> _ports = [];

    /// <param name="listened">0.0.0.0 or [::], with the port.</param>
    /// <param name="recorded">Stands for it in the gateway's record.</param>
    public void Add(NetAddress listened, NetAddress recorded) => _ports.Add((listened, recorded));

    /// <summary>Returns the ports of all gateways as a host is told them.</summary>
    /// <param name="asked">Address at which the host has connected; null = unknown.</param>
    public List<PortRecord> Replace(IReadOnlyList<PortRecord> ports, IPAddress? asked)
    {
        List<PortRecord> told = [.. ports];
        foreach ((NetAddress listened, NetAddress recorded) in _ports)
        {
            if (listened.Address.AddressFamily != asked?.AddressFamily) { continue; }
            int at = told.FindIndex(port => !port.IsRdma && port.Address == recorded);
            if (at < 0) { continue; }
            PortRecord own = told[at] with { Address = recorded with { Address = asked } };
            // A port of both families has the same address twice in the record.
            _ = told.RemoveAll(port => !port.IsRdma && port.Address == recorded);
            told.Insert(at, own);
        }
        return told;
    }
}
