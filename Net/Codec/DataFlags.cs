using System;

namespace Fastblock.Net.Codec;

/// <summary>Flags of a <see cref="DataRequest"/>. All bits are in use.</summary>
[Flags]
internal enum DataFlags : byte
{
    None = 0,

    /// <summary>WriteZeroes only, from older clients: OSDs ignore it. Zeros that keep their
    /// space are sent as a Write.</summary>
    NoHole = 1,

    /// <summary>Fill only: a trim covers a part of the block, and waits for it. Older OSDs ignore it.</summary>
    ForTrim = NoHole,

    /// <summary>True if this request was sent before, perhaps to another OSD. For statistics: duplicates
    /// are known by their sequence.</summary>
    Resent = 2,

    /// <summary>Read only: a follower may serve the request, too.</summary>
    AnyReplica = 4,

    /// <summary>The image is a clone, and an ancestor may have data in the range. Holes that were never discarded are
    /// inherited.</summary>
    Inherits = 8,

    /// <summary>The sender gets no newer map. The OSD serves the request although the PG has changed since.</summary>
    OldMap = 16,

    /// <summary>A follower shall pass the request on to its leader.</summary>
    Forward = 32,

    /// <summary>The sender owns the image and reaches no monitor. The OSD tells the monitors that it lives. Needs the
    /// right to write.</summary>
    WithoutMonitors = 64,

    /// <summary>Discard and WriteZeroes: the clone was flattened. The PG ignores <see cref="Inherits"/> from now on,
    /// except for snapshots.</summary>
    Flat = 128,
}
