using System;

namespace Fastblock.Storage.Label;

/// <summary>State bits of a shard superblock.</summary>
[Flags]
internal enum SuperblockFlags : uint
{
    None = 0,

    /// <summary>The log was closed cleanly: it ends exactly at the durable batch.</summary>
    CleanEnd = 1,

    /// <summary>Lost log records were found, and the damage is not acknowledged yet.</summary>
    LogDamaged = 2,

    /// <summary>A release up to 0.4.0 had yet to choose the format of this new shard. The migration clears it.
    /// </summary>
    FormatOpen = 4,

    /// <summary>An opening has cut off a tail with records, and the doubts about them are not stored yet.</summary>
    TailCut = 8,
}
