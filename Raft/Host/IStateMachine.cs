using Fastblock.Native.Base;
using Fastblock.Raft.Host.Wire;
using Fastblock.Storage.Log.Records;

namespace Fastblock.Raft.Host;

/// <summary>The state machine by which a role applies a group's entries. Every call comes on the group's reactor, in
/// log order; none may block or throw.
/// <para>Reserve and OnDropped are called in the middle of a step (Reserve also from within
/// <see cref="RaftGroup.TryPropose"/>) and must not call the group. Every other call comes from the host's own turn in
/// the loop, never from within a call of the role.</para></summary>
internal interface IStateMachine
{
    /// <summary>Reserves the space that applying an entry will need; called before the entry is appended, on the leader
    /// and on followers. Any status but None refuses the append, and the entry is not acknowledged. After a restart it
    /// is called again for the entries in the log above the applied index, and the status is ignored. The leader
    /// comes the same way as followers, so an implementation reads the entry's header from its bytes.</summary>
    Errno Reserve(in EntryView entry);

    /// <summary>Offers a payload a permanent place outside of the log. Called
    /// after <see cref="Reserve"/>.</summary>
    /// <returns>False if the payload goes into the log.</returns>
    bool TryAllocateDirect(in EntryView entry, out LogLocation at)
    {
        at = default;
        return false;
    }

    /// <summary>Takes a place back: the entry was not appended, and nothing was written there.</summary>
    void ReturnDirect(LogLocation at, int blocks) { }

    /// <summary>Gives back the room of an appended entry that will never be applied, because a newer leader
    /// cut it off. Newest first.</summary>
    void OnDropped(in EntryView entry);

    /// <summary>Applies a committed entry: each index once, in order. Must succeed. Only entries of kind Data are
    /// passed. Apply must not call TryPropose; keep follow-up work for <see cref="OnIteration"/>.</summary>
    void Apply(in AppliedEntry entry);

    /// <summary>True on a leader that has applied too much that is not durable here yet. It applies more
    /// only when that is durable.</summary>
    bool WaitsForLog => false;

    /// <summary>True while no entry may be applied. <see cref="RaftGroup.ResumeApplying"/> follows.</summary>
    bool IsPaused => false;

    /// <summary>True if a state transfer would leave out removed data that the entries after an index still bring. A
    /// follower that has no room for those may have room for the state.</summary>
    bool HasRemovedSince(LogIndex index) => false;

    /// <summary>True if the role judges reads by <see cref="IReadWaiter.OnUncommitted"/>.</summary>
    bool ReadsWithoutCommit => false;

    /// <summary>Shows an entry that the role's stored state already covers and that the log still holds, in
    /// order, while the group is opened. For roles whose data refer to payloads in the log. The entry's other
    /// effects are in the stored state.</summary>
    void Replay(in AppliedEntry entry) { }

    /// <summary>Called when this node starts or stops leading. A new leader may propose at once, but answers no read
    /// before <see cref="OnLeaderReady"/>.</summary>
    void OnLeadership(bool leader, Term term);

    /// <summary>Called when this leader's first entry is committed and everything up to it is
    /// applied: reads may begin.</summary>
    void OnLeaderReady(Term term);

    /// <summary>Called on the leader when the log no longer reaches back to the end of
    /// <paramref name="peer"/>'s log. The role must pin the log with <see cref="RaftGroup.PinLog"/>, hand its
    /// state over, and then call <see cref="RaftGroup.OnStateTransferEnded"/>. Repeated about every election timeout
    /// while the peer needs the state.</summary>
    /// <param name="peerLast">Highest index up to which the peer's log may equal this one.</param>
    void OnNeedsStateTransfer(NodeId peer, LogIndex peerLast);

    /// <summary>Called when the log needs room. Make the state up to <paramref name="upTo"/> (applied) durable without
    /// those entries, then call <see cref="RaftGroup.ReleaseLog"/>. Repeated while the log waits.</summary>
    void OnReleaseWanted(LogIndex upTo);

    /// <summary>Called when damage to the log lost records that this group may have held. The replica has stopped
    /// voting and acknowledging; the role reports it.</summary>
    void OnCorrupted();

    /// <summary>Called when a majority has committed entries that differ from this replica's. The replica can no longer
    /// take part, and must be recreated. Repeated while it exists, in the middle of the group's turn.</summary>
    void OnDiverged() { }

    /// <summary>Called at the end of a loop iteration in which entries were applied or
    /// the leadership changed.</summary>
    void OnIteration();
}
