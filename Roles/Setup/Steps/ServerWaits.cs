using System;
using System.IO;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>Waits until a server that was started does its work. A server that gives up ends the wait, with its log.
/// </summary>
internal static class ServerWaits
{
    public static void ForMonitor(ThisHost host, uint id) => host.Cluster.Until($"mon.{id}", async session =>
    {
        host.Servers.RequireAlive(Server.Mon);
        ControlReply reply = await host.Cluster.AskAsync(session, new ControlRequest { Status = new StatusRequest() });
        foreach (MonStatus mon in reply.StatusResult.Mons)
        {
            if (mon.Id != id) { continue; }
            // For a moment the leader still counts the process before this one.
            return mon.State is MonRecordState.MonJoining ? "it has not caught up; the others must reach its port"
                : !mon.InQuorum || !Listens(host, mon.Address) ? "it does not take part yet" : null;
        }
        // Monitors on an old store, to which no OSD reports, may never have heard of it.
        if (reply.StatusResult.PgsActive == 0) { return "the cluster does not know it"; }
        // With another one that was removed, it would elect a leader and keep a second map.
        host.Servers.Stop(Server.Mon);
        throw new OperatorException(ExitCode.Failed, $"the cluster does not have mon.{id}, which is stopped now. If "
            + $"it was removed, delete {host.Servers.DeviceOf(Server.Mon)}");
    });

    /// <param name="bootsBefore">The count of the OSD's boots that the new process exceeds.</param>
    public static void ForOsd(ThisHost host, Server server, uint id, ulong bootsBefore) =>
        host.Cluster.Until($"osd.{id}", async session =>
        {
            host.Servers.RequireAlive(server);
            ClusterMap map = await host.Cluster.MapAsync(session);
            return map.TryGetOsd(new OsdId(id), out OsdInfo? osd) && osd.Up && osd.Boots > bootsBefore ? null
                : "it is not up yet: see its log. If all monitors have changed while it was off, "
                    + "run 'fastblock join --mon ADDRESS'";
        });

    /// <summary>Waits for the management socket, which a front end opens last. systemd has waited already.</summary>
    public static void ForFrontEnd(ThisHost host, Server server)
    {
        if (host.Servers is not DetachedServers detached) { return; }
        if (server == Server.Worker)
        {
            detached.RequireAlive(server); // its start has waited
            return;
        }
        long deadline = Environment.TickCount64 + (long)HostSetup.Patience.TotalMilliseconds;
        while (!Answers(detached.SocketOf(server)))
        {
            detached.RequireAlive(server);
            if (Environment.TickCount64 > deadline)
            {
                throw new OperatorException(ExitCode.Timeout,
                    $"{host.Doing}: {server.Name} has not become ready: see its log in {host.Files.Logs}");
            }
            Thread.Sleep(20);
        }
    }

    /// <summary>True if this host's monitor has opened its port. systemd has waited for that.</summary>
    private static bool Listens(ThisHost host, string address)
    {
        if (host.Servers is not DetachedServers || !NetAddress.TryParse(address, 0, out NetAddress? own))
        {
            return true;
        }
        using Socket socket = new(own.Address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        return Connects(socket, new IPEndPoint(own.Address, own.Port));
    }

    private static bool Answers(string path)
    {
        using Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        return Path.Exists(path) && Connects(socket, new UnixDomainSocketEndPoint(path));
    }

    private static bool Connects(Socket socket, EndPoint address)
    {
        try
        {
            socket.Connect(address);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
