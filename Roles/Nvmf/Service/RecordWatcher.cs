using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Nvmf.Target;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Nvmf.Service;

/// <summary>Keeps a gateway as the cluster's map wants it: its subsystems, the sizes of their volumes, and the
/// addresses of all gateways.</summary>
/// <param name="only">The only subsystem, without any record; null = those of the map.</param>
/// <param name="own">Addresses of this gateway, for as long as the map has none.</param>
internal sealed class RecordWatcher(Reactor reactor, MonClient mon, Gateway gateway, NvmfMetrics metrics,
    SecretWatcher secrets, ServedEpoch served, SubsystemInfo? only, IReadOnlyList<PortRecord> own)
    : IMapListener, IRunnable
{
    /// <summary>Port numbers of each gateway.</summary>
    private const int PortsOfGateway = 256;

    private bool _isQueued;

    public void Start()
    {
        mon.AddListener(this);
        Run();
    }

    public void Stop() => mon.RemoveListener(this);

    public void OnMapChanged(ClusterMap map, MapDelta delta)
    {
        served.OnMapChanged(map, delta);
        // At once: a volume that has just come here must not serve a host that is shut out.
        foreach (ImageId image in delta.Reservations) { SetReservation(map, image); }
        if (delta.Full)
        {
            foreach (GatewayVolume volume in gateway.Volumes) { SetReservation(map, volume.Image); }
        }
        bool concerns = delta.Full || delta.Subsystems.Count > 0 || delta.Gateways.Count > 0 || delta.Pools.Count > 0
            || delta.Images.Exists(id => only is not null || map.Fabrics.Has(id, isSnapshot: false)
                || map.Fabrics.Has(id, isSnapshot: true));
        if (concerns) { RunSoon(); }
    }

    public void RunSoon()
    {
        if (_isQueued) { return; }
        _isQueued = true;
        reactor.Enqueue(this);
    }

    public void Run()
    {
        _isQueued = false;
        IReadOnlyCollection<SubsystemInfo> subsystems = only is null ? mon.Map.Fabrics.Subsystems : [only];
        gateway.Serve(subsystems, only is null ? PortsOf(mon.Map.Fabrics) : own);
        served.OnApplied();
        SetReservations(); // for volumes that are new here
        secrets.Follow();
        metrics.Follow();
    }

    /// <summary>Applies a reservation, or the end of its record, which counts as a change of this map.</summary>
    private void SetReservation(ClusterMap map, ImageId image)
    {
        ReservationInfo now = map.Fabrics.ReservationOf(image);
        gateway.SetReservation(now.Changed == default ? now with { Changed = map.Epoch } : now);
    }

    private void SetReservations()
    {
        foreach (ReservationInfo one in mon.Map.Fabrics.Reservations) { gateway.SetReservation(one); }
    }

    private IReadOnlyList<PortRecord> PortsOf(FabricsMap fabrics)
    {
        List<PortRecord> ports = [];
        foreach (GatewayInfo one in fabrics.Gateways)
        {
            int number = (int)one.Number * PortsOfGateway;
            for (int i = 0; i < (one.IsStopped ? 0 : one.Addresses.Count + one.RdmaAddresses.Count); i++)
            {
                bool isRdma = i >= one.Addresses.Count;
                NetAddress address = isRdma ? one.RdmaAddresses[i - one.Addresses.Count] : one.Addresses[i];
                if (++number % PortsOfGateway != 0) { ports.Add(new PortRecord((ushort)number, address, isRdma)); }
            }
        }
        return ports.Count > 0 ? ports : own;
    }
}
