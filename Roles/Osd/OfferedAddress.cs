using System;
using System.Collections.Generic;
using System.Net;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Osd;

/// <summary>An address that an OSD offers: the monitors tell it to clients and to other OSDs, which must
/// be able to connect there.</summary>
internal static class OfferedAddress
{
    /// <param name="what">"public address" or "cluster address"; also the name of its option.</param>
    /// <param name="sourceTo">This machine's address on the route to another one; null if there is no route.</param>
    public static NetAddress Check(string text, string what, IReadOnlyList<NetAddress> mons,
        Func<NetAddress, IPAddress?> sourceTo)
    {
        NetAddress address = ListenPlace.Here(text, 0, what).First;
        if (address.IsWildcard)
        {
            throw new OperatorException(ExitCode.Usage,
                $"{what} {address}: no peer can connect there; give the address that others reach this OSD by");
        }
        if (!IPAddress.IsLoopback(address.Address)) { return address; }
        foreach (NetAddress mon in mons)
        {
            if (IPAddress.IsLoopback(mon.Address) || sourceTo(mon) is not { } own || own.Equals(mon.Address))
            {
                continue;
            }
            throw new OperatorException(ExitCode.Usage,
                $"{what} {address}: only this machine can connect there, and the monitor {mon} is on another one; "
                + $"give --{what.Replace(' ', '-')} {new NetAddress(own, address.Port)}, or another address that "
                + $"the others reach this OSD by");
        }
        return address;
    }
}
