namespace Fastblock.Storage.Log.Records;

/// <summary>Kinds of records; the values are on disk.</summary>
internal enum LogRecordKind : byte
{
    None = 0,

    /// <summary>One entry of a group.</summary>
    Entry = 1,

    /// <summary>An atomic batch of the key-value store.</summary>
    Kv = 2,

    /// <summary>The group restarts after the base; everything before is dead.</summary>
    GroupReset = 3,

    /// <summary>The group's entries up to the base are gone; later ones stay. Written by the cleaner.</summary>
    SnapshotMetadata = 4,

    /// <summary>The group no longer exists.</summary>
    GroupRemove = 5,

    /// <summary>A run of earlier batches is lost, and the owners have dealt with it. Such a record is never copied:
    /// the gap is freed with the record's own segment or before.</summary>
    LostBatches = 6,
}
