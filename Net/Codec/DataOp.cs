
namespace Fastblock.Net.Codec;

/// <summary>Operation of a <see cref="DataRequest"/>. Values are on the wire.</summary>
internal enum DataOp : byte
{
    None = 0,

    /// <summary>Makes (image, owner generation) the owner session of this PG; logged.
    /// Repeating it is harmless.</summary>
    OpenSession = 1,

    /// <summary>Ends the session; logged. Its unfinished requests are never applied afterwards.</summary>
    CloseSession = 2,

    Read = 3,
    Write = 4,

    /// <summary>The range reads as zeros afterwards; whole blocks give their space back.</summary>
    Discard = 5,

    /// <summary>The same as <see cref="Discard"/>: the range reads as zeros afterwards and gives space back.</summary>
    WriteZeroes = 6,

    /// <summary>Asks which blocks of the range have data. The answer is a bitmap.</summary>
    BlockMap = 7,

    /// <summary>Writes a part of one block if its present contents are the expected ones. The comparison and the write
    /// are one step: no other change of the block comes between them.</summary>
    CompareAndWrite = 8,

    /// <summary>Writes whole blocks of a clone if all of them are still inherited; otherwise the answer is Differs. It
    /// changes no contents, so it needs neither a session nor a stamp.</summary>
    Fill = 9,

    /// <summary>The whole blocks of the range inherit no longer. A clone's discard begins with it.</summary>
    Mask = 10,

    /// <summary>Finishes a sequence without a change, so that no copy of its request is applied afterwards. Only in a
    /// cluster whose blocks have sums: older versions know neither the request nor its entry.</summary>
    Cancel = 11,

    /// <summary>Logs the epoch of the map in which readers have lost the image, so that a replica that lacks this map
    /// refuses them, too. Needs no session. Only in a cluster with the level of 0.5.0.</summary>
    Withdraw = 12,

    /// <summary>Asks which objects of the image hold data, from a given one on. The payload of the answer is a list.
    /// </summary>
    ListObjects = 16,
}
