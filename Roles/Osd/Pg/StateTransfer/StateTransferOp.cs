namespace Fastblock.Roles.Osd.Pg.StateTransfer;

/// <summary>Steps of a state transfer, leader to follower. Values are on the wire.</summary>
internal enum StateTransferOp : byte
{
    None = 0,

    /// <summary>Begins to hand over the state at (index, term): the follower marks its replica as incomplete.</summary>
    Begin = 1,

    /// <summary>Some of the sessions at that index.</summary>
    Sessions = 2,

    /// <summary>The next part of the list of objects, in order. The follower answers which of them it wants, and
    /// deletes the objects that the list does not name.</summary>
    Objects = 3,

    /// <summary>Blocks of one object; the last part makes it valid.</summary>
    Data = 4,

    /// <summary>Ends the state transfer: the follower's state is complete, and its log begins after the
    /// index.</summary>
    End = 5,

    /// <summary>Some of the lost ranges. They follow the objects, so they lack each trimmed object that the list has
    /// lacked.</summary>
    LostRanges = 27,
}
