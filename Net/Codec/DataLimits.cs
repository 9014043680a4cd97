using Fastblock.Native.Base;
using Fastblock.Net.Transport;

namespace Fastblock.Net.Codec;

/// <summary>Bounds of data messages. DataLimitsTests asserts how they relate.</summary>
internal static class DataLimits
{
    /// <summary>Maximum number of blocks that one read or write may touch: a full payload.</summary>
    public const int MaxBlocks = NetLimits.MaxPayloadBytes / Units.BlockBytes;

    /// <summary>Size of the largest object in bytes. Offsets within an object have 32 bits, and a block map of a
    /// whole one fits in a reply.</summary>
    public const int MaxObjectBytes = (int)(32 * Units.MiB);

    /// <summary>Largest bitmap in a BlockMap reply, in bytes: one bit per block of the largest object.</summary>
    public const int MaxMapBytes = MaxObjectBytes / Units.BlockBytes / 8;

    /// <summary>Number of sequences of one session and PG that may be unfinished at once. A request with sequence &gt;=
    /// lowest unfinished + this is answered Again. The replicated duplicate table has one bit for each.</summary>
    public const int SessionWindow = 1024;

    /// <summary>Maximum other writers that an OpenSession names. Fences count as writers for a moment.</summary>
    public const int MaxFellows = 24;

    /// <summary>Returns the number of blocks that [offset, offset + length) touches.</summary>
    public static int TouchedBlocks(uint offsetBytes, uint lengthBytes) => lengthBytes == 0 ? 0
        : (int)(((ulong)offsetBytes + lengthBytes + Units.BlockBytes - 1) / Units.BlockBytes
            - offsetBytes / Units.BlockBytes);
}
