namespace Fastblock.Storage.Device;

/// <summary>What a command asks of the device that it opens.</summary>
internal sealed class DeviceAccess
{
    /// <summary>True if the device must refuse writes and discards.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>Number of reactors that will work on the device.</summary>
    public int Reactors { get; init; } = 1;

    /// <summary>SPDK: true if a disk that no IOMMU confines may be used.</summary>
    public bool AllowsNoIommu { get; init; }

    /// <summary>SPDK: size of the blob that is made if it does not exist; 0 = none is made.</summary>
    public long NewBlobBytes { get; init; }

    /// <summary>SPDK: true if the blobstore for a new blob may replace data that is no blobstore.</summary>
    public bool MayOverwrite { get; init; }
}
