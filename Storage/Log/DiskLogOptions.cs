using Fastblock.Native.Base;

namespace Fastblock.Storage.Log;

/// <summary>Limits of a log in memory. The simulator makes them tiny.</summary>
internal sealed record DiskLogOptions
{
    /// <summary>Maximum device writes in flight, at least 2. Later records gather for the next one (group
    /// commit).</summary>
    public int MaxWritesInFlight { get; init; } = 4;

    /// <summary>Maximum writes that are being gathered, waiting or in flight. Beyond it appends return Again. This is
    /// enough for everything that the reactor's buffers can hold. A refused entry would be sent again by its peer,
    /// which would first have to read it back from its device. Slots are made when they are first needed.</summary>
    public int WriteSlots { get; init; } = 64;

    /// <summary>Largest device write: two of the largest entries. A larger one gains
    /// nothing and delays what follows.</summary>
    public int MaxWriteBytes { get; init; } = (int)(Units.MiB + (64 * Units.KiB));

    /// <summary>Size below which a payload goes to the data region at the same time as its record, on a shard that
    /// writes once. The record of a larger one follows its payload, unless the device has a write cache: that would
    /// cost a flush for each payload.</summary>
    public int HashedBelowBytes { get; init; } = (int)(64 * Units.KiB);

    /// <summary>Payload bytes of recent entries that stay in memory for followers that are a little behind. They are
    /// counted by the capacity of the retained buffers, which are missing from the reactor's pool.</summary>
    public long CacheBytes { get; init; } = 4 * Units.MiB;

    /// <summary>Entries whose payload buffers can be retained at once.</summary>
    public int CacheEntries { get; init; } = 4096;

    /// <summary>Bytes of recent entries' headers and checksums kept in memory.</summary>
    public int HeaderCacheBytes { get; init; } = (int)(2 * Units.MiB);

    /// <summary>Writes of the log from one prewrite to the next, at least (<see cref="LogPrewriter"/>).</summary>
    public int WritesPerPrewrite { get; init; } = 32;

    /// <summary>Cleaning begins when fewer segments than this are free; 0 = half of all.</summary>
    public int CleanBelowSegments { get; init; }

    /// <summary>True if each batch repeats those before it (<see cref="LogEchoes"/>). Tests of
    /// lost records switch it off.</summary>
    public bool Echoes { get; init; } = true;

    /// <summary>Time without appends after which a batch without records is written. It says that everything before it
    /// is durable, so that bit rot in the last batches can be told apart from a torn tail. 0 = never.</summary>
    public long SealAfterNanos { get; init; } = 50 * Units.NanosPerMilli;
}
