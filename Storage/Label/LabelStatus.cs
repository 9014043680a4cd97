namespace Fastblock.Storage.Label;

/// <summary>Outcome of formatting or opening a device or a shard's part of it.</summary>
internal enum LabelStatus : byte
{
    Ok,

    /// <summary>Format: the device already has a valid label.</summary>
    AlreadyFormatted,

    /// <summary>Open: no valid label anywhere.</summary>
    NotFormatted,

    /// <summary>There is a label, but its copies do not match their checksums.</summary>
    Damaged,

    WrongCluster,

    /// <summary>Another kind of node, another OSD or monitor.</summary>
    WrongNode,

    UnknownVersion,

    /// <summary>Made by a newer program with a feature that this one must not ignore.</summary>
    UnknownFeature,

    /// <summary>Too small for the geometry, or smaller than it was when it was formatted.</summary>
    TooSmall,

    /// <summary>Bad options (shard count, sizes).</summary>
    Invalid,

    Io,
}
