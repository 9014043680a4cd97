using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Mon.Decisions;

/// <summary>The commands of administrators that a host may give, too: those that concern nothing but its own OSDs,
/// monitor, gateway and keys, and what a restart needs. None of them can be forced.</summary>
internal static class HostAccess
{
    public static bool Allows(ClusterMap map, ControlRequest request, ClientInfo client)
    {
        if (!client.Has(AuthRight.Host) || HostClients.HostOf(client.Name) is not { } host) { return false; }
        return request.CommandCase switch
        {
            ControlRequest.CommandOneofCase.HostJoin => request.HostJoin.Host == host,
            ControlRequest.CommandOneofCase.OsdNew => request.OsdNew.Host == host
                && !IsOthers(map, host, request.OsdNew),
            ControlRequest.CommandOneofCase.OsdMark =>
                AreOwn(map, host, [.. request.OsdMark.Ids, .. request.OsdMark.ClearRestored]),
            ControlRequest.CommandOneofCase.OsdRemove =>
                request.OsdRemove is { Force: false, AllowDataLoss: false, Running: false }
                && AreOwn(map, host, [request.OsdRemove.Id]),
            ControlRequest.CommandOneofCase.OsdRemake =>
                request.OsdRemake is { AllowLessSafety: false, Successor: not null }
                && AreOwn(map, host, [request.OsdRemake.Id]),
            ControlRequest.CommandOneofCase.MonAdd => client.NewMon > 0 && !HasSpentMonitor(map.Cluster!, client)
                && HostClients.LacksMonitors(map.Cluster!)
                && NetAddress.TryParse(request.MonAdd.Address, 0, out NetAddress? address)
                && address.ToString() == client.MonAddress,
            ControlRequest.CommandOneofCase.MonRemove => !request.MonRemove.Force
                && IsOwnMonitor(map, client, request.MonRemove.Id),
            ControlRequest.CommandOneofCase.Turn => true,
            ControlRequest.CommandOneofCase.GatewayForget => request.GatewayForget.Name == host,
            ControlRequest.CommandOneofCase.AuthRemove => request.AuthRemove.Name == client.Name
                || request.AuthRemove.Name == HostClients.WorkerOf(map.Clients, host)?.Name,
            _ => RequestRules.Of(request.CommandCase).Right is CommandRight.SeeStatus or CommandRight.SeeServers,
        };
    }

    /// <summary>True if a host's right to add a monitor has ended: its monitor has joined, or others have taken the
    /// places. A new monitor gets all secrets of the cluster, so the right must not last.</summary>
    public static bool HasSpentMonitor(ClusterInfo cluster, ClientInfo host)
    {
        if (host.NewMon == 0) { return false; }
        MonInfo? own = cluster.FindMon(mon => mon.Address.ToString() == host.MonAddress);
        return own is null ? MonsFile.MembersOf(cluster).Count >= HostClients.Monitors
            : own.State is MonRecordState.MonMember && own.Id.Value >= host.NewMon;
    }

    /// <summary>True if the device is that of another host's OSD. An OSD that was made on a machine with the name of
    /// this host is its own, although it may have got the failure domain of the other OSDs there.</summary>
    private static bool IsOthers(ClusterMap map, string host, OsdNewRequest request) =>
        UuidBytes.TryRead(request.DeviceUuid, out Guid device)
        && map.Osds.Exists(osd => osd.Device == device && osd.Host != host && osd.PlacedOn != host);

    private static bool AreOwn(ClusterMap map, string host, uint[] osds)
    {
        foreach (uint id in osds)
        {
            if (!map.TryGetOsd(new OsdId(id), out OsdInfo? osd) || osd.Host != host) { return false; }
        }
        return true;
    }

    private static bool IsOwnMonitor(ClusterMap map, ClientInfo client, uint id)
    {
        foreach (MonInfo mon in map.Cluster!.Mons)
        {
            if (mon.Id.Value == id) { return mon.Address.ToString() == client.MonAddress; }
        }
        return false;
    }
}
