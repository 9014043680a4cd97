using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Nvmf.Wire;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Nvmf.Target;

/// <summary>The cluster as a gateway needs it. Called on the first core.</summary>
internal interface IVolumeBackend
{
    /// <summary>Describes an image; null = there is none, or none that can be served.</summary>
    VolumeDescription? Describe(in NamespaceInfo volume);

    /// <summary>Opens an image for reading, on all cores.</summary>
    /// <returns>The volume, or the reason for the failure.</returns>
    ReactorTask<(IVolume? Volume, ImageOpenResult Result)> OpenAsync(NamespaceInfo volume);

    /// <summary>True if another gateway is registered for the same subsystems. One that is down may be
    /// restarting.</summary>
    bool HasOtherGateway => false;

    /// <summary>Returns the part of the gateway's connections for the subsystems of a pool; null if the gateway serves
    /// one image or one host.</summary>
    TenantPart? PartOf(PoolId pool) => null;

    /// <summary>Asks for a change of a reservation. A backend may have none.</summary>
    /// <returns>The status for the host, and the reservation as it is now; null = unchanged.</returns>
    async ReactorTask<(ushort Status, ReservationInfo? Now)> ReserveAsync(ImageId image, Guid host,
        ReservationChange change)
    {
        await ReactorTask.Completed;
        return (NvmeStatus.InvalidOpcode, null);
    }

    /// <summary>Makes all PGs refuse the reads of gateways that have missed a reservation. A backend without other
    /// gateways has nothing to do.</summary>
    /// <param name="epoch">Of a map that has the reservation.</param>
    /// <returns>False if some PG may still serve them.</returns>
    async ReactorTask<bool> FenceReadsAsync(ImageId image, Epoch epoch) => true;

    /// <param name="Name">pool/image, for humans.</param>
    internal sealed record VolumeDescription(string Name, Guid Uuid, long SizeBytes, bool IsReadOnly)
    {
        /// <summary>Size whose multiples no atomic write may cross; 0 = unknown. Known before the image is open: some
        /// hosts reject a volume of which it changes.</summary>
        public long AtomicBytes { get; init; }

        /// <inheritdoc cref="GatewayVolume.WithdrawnAt"/>
        public ulong? WithdrawnAt { get; init; }
    }
}
