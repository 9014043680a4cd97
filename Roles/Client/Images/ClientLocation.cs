using Fastblock.Native.Linux;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Client.Images;

/// <summary>Location of a client, in the host and rack names that OSDs report.</summary>
/// <param name="Rack">Empty = unknown: no OSD is near.</param>
internal sealed record ClientLocation(string Host, string Rack)
{
    /// <summary>Neither the same host nor the same rack.</summary>
    public const int Elsewhere = 2;

    /// <summary>0 = the same host, 1 = the same rack, else <see cref="Elsewhere"/>.</summary>
    /// <param name="aliases">This location in the map of a limited key; null = the monitors have told none.</param>
    public int DistanceTo(OsdInfo osd, PlaceAliases? aliases)
    {
        if (HostName.IsNameOf(osd.Host, Host) || aliases?.Hosts.Contains(osd.Host) is true) { return 0; }
        bool isSameRack = osd.Rack == Rack || osd.Rack == aliases?.Rack;
        return Rack.Length > 0 && isSameRack ? 1 : Elsewhere;
    }
}
