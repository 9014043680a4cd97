using System;

namespace Fastblock.Net.Codec;

/// <summary>Flags of a <see cref="DataReply"/>. Unknown bits are ignored.</summary>
[Flags]
internal enum DataReplyFlags : byte
{
    None = 0,

    /// <summary><see cref="DataReply.LeaderHint"/> names an OSD.</summary>
    HasHint = 1,

    /// <summary>Read: every block of the range is a hole. No payload and no CRCs are
    /// sent, and the bytes are zeros.</summary>
    Zeroes = 2,

    /// <summary>The sender has passed the request on. <see cref="DataReply.LeaderHint"/> names the OSD that has
    /// answered, unless the status is NotLeader.</summary>
    Forwarded = 4,

    /// <summary>With NotLeader: the sender is shunned, and serves no reads as a follower.</summary>
    Shunned = 8,

    /// <summary>With Again: the PG makes no progress. The client sends one request at a time until it does.</summary>
    Stalled = 16,

    /// <summary>With Again: too many requests of the image wait for their turn. The client sends the shard fewer at a
    /// time.</summary>
    Crowded = 32,

    /// <summary>BlockMap of a live image: the PG knows that the clone was flattened.</summary>
    Flat = 128,
}
