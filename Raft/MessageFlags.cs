using System;

namespace Fastblock.Raft;

/// <summary>Details of a <see cref="RaftMessage"/>. Values are on the wire.</summary>
[Flags]
internal enum MessageFlags : byte
{
    None = 0,

    /// <summary>Replies: refused. AppendReply: the entry at Index did not match, or the
    /// sender's term is newer.</summary>
    Reject = 1,

    /// <summary>VoteRequest: the leader itself asked for this election and has given up its lease.</summary>
    Transfer = 2,

    /// <summary>AppendReply: the entries match, but this replica has no room for them.</summary>
    NoRoom = 4,

    /// <summary>AppendReply: this replica's state is incomplete; only a transfer of the whole state helps.</summary>
    NeedsState = 8,

    /// <summary>AppendReply: this replica was created to join the group and knows no configuration yet.</summary>
    Joining = 16,

    /// <summary>Append: an entry of the leader's own term is committed, so a majority follows its log.</summary>
    Ready = 32,

    /// <summary>Append: the leader has a majority without the receiver, which may therefore refuse entries before its
    /// room is used up. Set and read by the host.</summary>
    Spare = 64,

    /// <summary>Vote and pre-vote requests: the candidate has met a doubtful vote. Their replies: the vote is doubtful;
    /// with Reject, the sender abstains.</summary>
    Doubt = 128,
}
