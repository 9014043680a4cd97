using System.Net;
using System.Net.Sockets;
using Fastblock.Net.Transport;

namespace Fastblock.Roles.Shared.Hosting;

/// <summary>Finds the address of this machine on the way to another one. Asks the
/// kernel's routes; nothing is sent.</summary>
internal static class LocalRoute
{
    /// <returns>The same address if it is this machine's own; null if there is no route.</returns>
    public static IPAddress? SourceTo(NetAddress target)
    {
        try
        {
            using Socket socket = new(target.Address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(new IPEndPoint(target.Address, target.Port == 0 ? 1 : target.Port));
            return (socket.LocalEndPoint as IPEndPoint)?.Address;
        }
        catch (SocketException)
        {
            return null;
        }
    }

    /// <summary>True if a server at the address takes a connection within two seconds.</summary>
    public static bool IsListening(NetAddress target)
    {
        try
        {
            using Socket socket = new(target.Address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.SendTimeout = 2000; // Linux applies it to connect
            socket.Connect(new IPEndPoint(target.Address, target.Port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    /// <summary>True for every address of this machine. All loopback addresses are its own,
    /// whichever one it sends from.</summary>
    public static bool IsOwn(NetAddress address) =>
        IPAddress.IsLoopback(address.Address) || address.Address.Equals(SourceTo(address));
}
