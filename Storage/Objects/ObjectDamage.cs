namespace Fastblock.Storage.Objects;

/// <summary>Kinds of damage to a stored object.</summary>
internal enum ObjectDamage : byte
{
    /// <summary>The record cannot be decoded.</summary>
    BadRecord,

    /// <summary>The record names space that another object has, or that does not exist.</summary>
    DoubleReference,

    /// <summary>The checksum page does not match the sum in the record, or cannot be read.</summary>
    BadCrcPage,

    /// <summary>A block does not match its checksum.</summary>
    BadBlock,

    /// <summary>Space is marked as used, but no record names it.</summary>
    Leak,

    /// <summary>A block could not be read from the device.</summary>
    Unreadable,

    /// <summary>The place page does not match the sum in the record, or cannot be read.</summary>
    BadPlacePage,

    /// <summary>A history page, or a block that only snapshots have, is damaged.</summary>
    BadHistory,
}
