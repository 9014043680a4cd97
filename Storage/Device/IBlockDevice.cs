using Fastblock.Native.Base;

namespace Fastblock.Storage.Device;

/// <summary>Seam 3: a block device, or the part of one that belongs to a shard. Offsets and lengths are
/// multiples of 4096, memory is aligned to 4096. Completions come inside the reactor's loop on the thread
/// that submitted, in any order.</summary>
internal unsafe interface IBlockDevice
{
    /// <summary>Size in bytes, a multiple of 4096; fixed while open.</summary>
    long SizeBytes { get; }

    /// <summary>Returns the size that the device would have if it were opened now; from any thread.</summary>
    long MeasureSize() => SizeBytes;

    /// <summary>True if a durable write costs more than a plain one. Several writes then share a flush.</summary>
    bool HasWriteCache => true;

    /// <summary>True if the first write of a block costs more than later ones.</summary>
    bool GainsByPrewrites => false;

    /// <summary>Starts the request, or queues it when the device's queue is full: never fails, never completes before
    /// it returns. The request and its memory belong to the device until <see cref="IoRequest.OnCompleted"/>.</summary>
    void Submit(IoRequest request);

    /// <summary>Returns the address of the contents at <paramref name="offsetBytes"/>, for a device that is memory.
    /// Valid while the device is open, for reading only. Null = the contents must be read by requests.</summary>
    byte* ContentsAt(long offsetBytes) => null;

    /// <summary>Measures the free space beneath a device that is not fully allocated. A write that finds no space there
    /// waits until there is some.</summary>
    DeviceRoom MeasureRoom() => default;

    /// <summary>Reads the kernel's counts for the disk beneath the device; null = there are none.</summary>
    DiskStats? ReadDiskStats() => null;

    /// <summary>Allocates storage for a range that must always be writable, if it has none yet.</summary>
    /// <returns>None; NoSpace = too little is left for that; NotSupported = the device cannot do it.</returns>
    Errno Reserve(long offsetBytes, long lengthBytes) => Errno.None;
}
