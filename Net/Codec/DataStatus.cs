namespace Fastblock.Net.Codec;

/// <summary>Outcome of a <see cref="DataRequest"/>. Values are on the wire. Outcomes marked "again" are temporary: the
/// client repeats the same request (same session, same sequence) for ever.</summary>
internal enum DataStatus : byte
{
    /// <summary>Read: the payload is right. Otherwise: the change is durable on a majority and
    /// visible to every later read.</summary>
    Ok = 0,

    /// <summary>Again, elsewhere: this OSD does not lead the PG. The reply may name the leader.</summary>
    NotLeader = 1,

    /// <summary>Again, after the map of <see cref="DataReply.Epoch"/> or later has arrived: the PG changed.</summary>
    StaleEpoch = 2,

    /// <summary>Final: another owner has taken the image over; its generation is in
    /// <see cref="DataReply.OwnerGeneration"/>.</summary>
    StaleOwner = 3,

    /// <summary>Final: no such session in this PG; it was closed or has expired.</summary>
    UnknownSession = 4,

    /// <summary>Final for this request: nothing was written because there is no room.</summary>
    NoSpace = 5,

    /// <summary>Again with new checksums: the payload did not match them on arrival.</summary>
    BadChecksum = 6,

    /// <summary>Final: the range is outside the object or the image.</summary>
    OutOfRange = 7,

    /// <summary>Again, a little later: no quorum yet, or the window or the log is full.</summary>
    Again = 8,

    /// <summary>Again, elsewhere: this OSD (this shard) holds no replica of the PG.</summary>
    NoSuchPg = 9,

    /// <summary>Final: the request is malformed (a bug of the client).</summary>
    Invalid = 10,

    /// <summary>Final: the OSD does not know the operation.</summary>
    NotSupported = 11,

    /// <summary>Final: these blocks are damaged where they are read.</summary>
    Io = 12,

    /// <summary>Final: the image is being or has been deleted.</summary>
    NoSuchImage = 13,

    /// <summary>Final: the present contents are not the expected ones. This request never writes anything.</summary>
    Differs = 14,

    /// <summary>Final: the client's key has no right to do this.</summary>
    NotPermitted = 15,

    /// <summary>Final: the snapshot was removed, or was never taken.</summary>
    NoSuchSnapshot = 16,

    /// <summary>Again, after a Fill: the request needs the contents of a block that a clone inherits.</summary>
    Inherited = 17,

    /// <summary>Again, elsewhere: the object is not in this PG. See <see cref="DataReply.Depth"/>.</summary>
    WrongPg = 25,

    Last = WrongPg,
}
