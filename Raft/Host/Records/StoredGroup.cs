using Fastblock.Native.Base;

namespace Fastblock.Raft.Host.Records;

/// <summary>A group that was found on this node's disk.</summary>
/// <param name="Members">The configuration in force where its log begins, or <see cref="RaftMembers.Unknown"/>.</param>
/// <param name="MembersIndex">Index of the entry that brought the configuration.</param>
/// <param name="Recovering">True if the state is incomplete: the node stopped during a
/// state transfer, or records were lost.</param>
/// <param name="LostLog"><see cref="RaftStart.LostLog"/>.</param>
/// <param name="VoteFloor"><see cref="RaftStart.VoteFloor"/>.</param>
internal sealed record StoredGroup(PgId Id, GroupConfig Config, RaftMembers Members, LogIndex MembersIndex,
    bool Recovering, bool LostLog, LogEnd VoteFloor)
{
    /// <inheritdoc cref="RaftStart.KnowsEnd"/>
    public bool KnowsEnd { get; init; }

    /// <inheritdoc cref="RaftStart.Doubt"/>
    public Doubt Doubt { get; init; }

    /// <summary>True if the replica no longer takes part: its group continued as another incarnation.</summary>
    public bool IsSuspended { get; init; }

    /// <summary>Term in which the incarnation began, if the hard state may not have been
    /// written yet; 0 = it was written.</summary>
    public Term RefoundedAt { get; init; }
}
