using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Client.Images;

/// <summary>An open image, as front ends see it. Belongs to one reactor's thread.</summary>
internal interface IImage
{
    /// <summary>pool/image, for humans.</summary>
    string Name { get; }

    /// <summary>Current size in bytes, a multiple of 512; may change while the image is open.</summary>
    long SizeBytes { get; }

    bool IsReadOnly { get; }

    /// <summary>The newest record of the image, with its settings; null = it is in no cluster.</summary>
    ImageInfo? Info => null;

    /// <summary>Size of the sectors that a front end offers: 512 or 4,096.</summary>
    int SectorBytes => Info?.SectorBytes ?? Units.SectorBytes;

    /// <summary>Size up to which a write is atomic, in bytes; 0 = unknown. See
    /// <see cref="ImageClient.AtomicBytes"/>.</summary>
    long AtomicBytes => 0;

    /// <summary>Starts an I/O of any alignment down to 512 bytes. Never fails and never completes from within the call:
    /// the listener gets every outcome. Until then the I/O and its buffers belong to the image.</summary>
    void Submit(ImageIo io);

    /// <summary>True if an I/O that has just failed is to be submitted again: the image is being opened anew.</summary>
    bool TakesAgain(Errno status) => false;

    /// <summary>True if writes may wait for a limit or for room.</summary>
    bool MayDelayWrites => false;

    /// <summary>Starts the I/Os that wait for a limit now.</summary>
    void Hurry() { }

    /// <summary>Ends the abandoned I/Os that wait for a limit with Canceled, from within the call. Those that wait for
    /// room end by themselves, instead of their next attempt. Urgent I/Os that wait for a limit start.</summary>
    void Withdraw() { }

    /// <summary>Lifts the limits for good, on all cores, for a front end that stops. Writes that wait for room end with
    /// ShutDown after their next attempt.</summary>
    void EndWaits() { }
}
