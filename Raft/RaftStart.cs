using Fastblock.Native.Base;

namespace Fastblock.Raft;

/// <summary>State of a node from before its start. All of it is durable.</summary>
internal sealed record RaftStart
{
    public Term Term { get; init; }
    public NodeId Vote { get; init; } = NodeId.None;

    /// <summary>The log as recovered. It belongs to the node from now on.</summary>
    public RaftLog Log { get; init; } = new();

    /// <summary>The configurations of that log: the stored one and those of the entries after it, committed or not.
    /// Null = <see cref="RaftConfig.Members"/>, with which the group was founded.</summary>
    public ConfigTrack? Configs { get; init; }

    /// <summary>Last index that is known to be committed: at least the log's base.</summary>
    public LogIndex Commit { get; init; }

    /// <summary>The preferred leader; None = any member.</summary>
    public NodeId Preferred { get; init; } = NodeId.None;

    /// <summary>True if the state machine's state is incomplete: a state transfer was interrupted.</summary>
    public bool NeedsState { get; init; }

    /// <summary>End of a log that covers all entries that were acknowledged here and lost since. The node votes as if
    /// its own log ended there, and does not campaign until it does. Default = nothing was lost.</summary>
    public LogEnd VoteFloor { get; init; }

    /// <summary>True if acknowledged entries may have been lost here. The node grants no vote
    /// until a state transfer has ended.</summary>
    public bool LostLog { get; init; }

    /// <summary>True if <see cref="VoteFloor"/> covers what was lost, so that the node votes all the same.</summary>
    public bool KnowsEnd { get; init; }

    /// <summary>What the node may have promised in tails of its log that were cut off.</summary>
    public Doubt Doubt { get; init; }

    /// <summary>Returns the start of a replica that is created to join a group, perhaps under the number of an
    /// earlier member. It must ignore leaders from before its predecessor was removed. It may vote only for logs that
    /// hold everything that its predecessor may have acknowledged. All of this must be durable before the replica takes
    /// part.</summary>
    /// <param name="reported">Term of a leader that has reported a committed configuration without this member.</param>
    /// <param name="index">Index of that configuration's entry.</param>
    public static RaftStart ToJoin(Term reported, LogIndex index) => new()
    {
        Term = Sabotage.Is(SabotageKind.JoinerWithoutTerm) ? default : reported,
        VoteFloor = Sabotage.Is(SabotageKind.JoinerVotes) ? default : new LogEnd(reported, index),
        Configs = new ConfigTrack(RaftMembers.Unknown),
    };
}
