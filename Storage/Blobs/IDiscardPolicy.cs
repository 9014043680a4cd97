namespace Fastblock.Storage.Blobs;

/// <summary>What a <see cref="DeviceTrimmer"/> must know of its shard.</summary>
internal interface IDiscardPolicy
{
    /// <summary>True if clients use the device, and the freed space is not needed elsewhere.</summary>
    bool AreClientsFirst { get; }

    /// <summary>Returns the number of freed units that writes will probably need again.</summary>
    long CountSpareAus(bool areClientsFirst);
}
