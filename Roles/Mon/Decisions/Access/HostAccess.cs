using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Decisions.Keys;
using Fastblock.Roles.Shared.Cluster;
using Case = Fastblock.Net.Proto.ControlRequest.CommandOneofCase;

namespace Fastblock.Roles.Mon.Decisions.Access;

/// <summary>Says which commands of administrators are a host's own: those that concern nothing but its OSDs, monitor,
/// gateway and keys. None of them can be forced. It is asked for the rows of <see cref="Demands"/> with
/// <see cref="Also.OwnHost"/>.</summary>
internal static class HostAccess
{
    /// <returns>Null unless the key has both the right and the name of a host.</returns>
    public static string? HostOf(ClientInfo key) => key.Has(AuthRight.Host) ? HostClients.HostOf(key.Name) : null;

    public static bool IsOwn(ClusterMap map, ControlRequest request, ClientInfo key)
    {
        if (HostOf(key) is not { } host) { return false; }
        return request.CommandCase switch
        {
            Case.HostJoin => request.HostJoin.Host == host,
            Case.OsdNew => request.OsdNew.Host == host && !IsOthers(map, host, request.OsdNew),
            Case.OsdMark => request.OsdMark.Ids.Concat(request.OsdMark.ClearRestored).All(IsOwnOsd),
            Case.OsdRemove => request.OsdRemove is { Force: false, AllowDataLoss: false, Running: false }
                && IsOwnOsd(request.OsdRemove.Id),
            Case.OsdRemake => request.OsdRemake is { AllowLessSafety: false, Successor: not null }
                && IsOwnOsd(request.OsdRemake.Id),
            Case.MonAdd => MayAddMonitor(map.Cluster!, key)
                && NetAddress.TryParse(request.MonAdd.Address, 0, out NetAddress? address)
                && address.ToString() == key.MonAddress,
            Case.MonRemove => !request.MonRemove.Force
                && map.Cluster!.FindMon(mon => mon.Id.Value == request.MonRemove.Id) is { } monitor
                && monitor.Address.ToString() == key.MonAddress,
            Case.GatewayForget => request.GatewayForget.Name == host,
            Case.AuthRemove => request.AuthRemove.Name == key.Name
                || request.AuthRemove.Name == HostClients.WorkerOf(map.Clients, host)?.Name,
            _ => false,
        };

        bool IsOwnOsd(uint id) => map.TryGetOsd(new OsdId(id), out OsdInfo? osd) && osd.Host == host;
    }

    private static bool MayAddMonitor(ClusterInfo cluster, ClientInfo host) =>
        host.NewMon > 0 && !HostCommands.HasSpentMonitor(cluster, host) && HostClients.LacksMonitors(cluster);

    /// <summary>True if the device is that of another host's OSD. An OSD that was made on a machine with the name of
    /// this host is its own, although it may have got the failure domain of the other OSDs there.</summary>
    private static bool IsOthers(ClusterMap map, string host, OsdNewRequest request) =>
        UuidBytes.TryRead(request.DeviceUuid, out Guid device)
        && map.Osds.Exists(osd => osd.Device == device && osd.Host != host && osd.PlacedOn != host);
}
