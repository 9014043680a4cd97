using Fastblock.Roles.Nvmf.Wire;
using Fastblock.Roles.Shared.HostKeys;

namespace Fastblock.Roles.Nvmf.Target;

/// <summary>Place of a connection in its controller, as agreed by ICReq and Connect.</summary>
/// <param name="QueueId">0 = the admin queue.</param>
/// <param name="Entries">Commands that may be in flight.</param>
/// <param name="HasFlowControl">False if the host does not look at the head of its queue: reads then need no separate
/// response.</param>
/// <param name="ConnectCid">Number of the Connect command.</param>
/// <param name="Secrets">Secrets that the host has to know; null = it is believed.</param>
internal readonly record struct QueueSeat(NvmfController Controller, ushort QueueId, int Entries, bool HasFlowControl,
    ushort ConnectCid, WireOptions Wire, HostSecrets? Secrets = null)
{
    /// <summary>True if the host has to prove who it is before any other command.</summary>
    public bool NeedsProof => Secrets?.Host is not null;
}
